//! The marked texts of a configuration as a person sees them: harmless for the terminal, without passwords, and no wider
//! than the screen, however long a line is.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use miette::{MietteError, MietteSpanContents, SourceCode, SourceSpan, SpanContents};
use tune_config::Source;
use tune_core::{secret, text};

use super::literals::{self, Hidden};

/// Two marks are shown in one piece of text when at most so many lines would be left out between them.
const MOST_BETWEEN: usize = 4;
/// What stands on the left of a text: the number of its line, and a bar.
const GUTTER: usize = 10;
/// So much of a line that is too long is shown before its first mark.
const BEFORE: usize = 12;
/// A word of a message that is longer than this is a value that nobody wants to read.
const LONGEST_WORD: usize = 200;
/// So much of it is shown.
const SHOWN_OF_WORD: usize = 60;

/// Every text that something is shown of, made harmless once: a file may have as many mistakes as lines.
#[derive(Default)]
pub(super) struct Texts {
    masked: BTreeMap<(*const Source, Hidden), Arc<Source>>,
    known: BTreeMap<*const Source, Rc<Text>>,
}

/// A text as it is shown. It knows where its lines are, which miette would count from the start for every mark.
#[derive(Debug)]
pub(super) struct Text {
    source: Arc<Source>,
    name: String,
    harmless: String,
    /// How many characters are left out at the start of a line, by the line.
    cut: BTreeMap<usize, usize>,
}

impl Texts {
    /// Returns a text to show marks of, and where these are in it.
    pub(super) fn of(
        &mut self,
        (source, hidden): (&Arc<Source>, Hidden),
        marks: &[Range<usize>],
        screen: usize,
    ) -> (Rc<Text>, Vec<Range<usize>>) {
        // Before a line is cut: the name of a secret may be in the part that is left out.
        let masked = || Arc::new(Source::new(source.name.clone(), literals::masked(&source.text, hidden)));
        let source = &*self.masked.entry((Arc::as_ptr(source), hidden)).or_insert_with(masked);
        let room = screen.saturating_sub(GUTTER).max(2 * BEFORE);
        if let Some((text, marks)) = narrowed(source, marks, room) {
            return (Rc::new(text), marks);
        }
        let new = || Text {
            source: source.clone(),
            name: text::visible(&source.name, 200),
            harmless: harmless(&source.text),
            cut: BTreeMap::new(),
        };
        (self.known.entry(Arc::as_ptr(source)).or_insert_with(|| Rc::new(new())).clone(), marks.to_vec())
    }
}

/// Returns a text with the same lines, of which only those around the marks hold anything, and no more than fits; `None`
/// where all of them fit.
fn narrowed(source: &Source, marks: &[Range<usize>], room: usize) -> Option<(Text, Vec<Range<usize>>)> {
    let around = |mark: &Range<usize>| {
        let last = source.line(mark.end.saturating_sub(1).max(mark.start));
        source.line(mark.start).saturating_sub(1)..=last + 1
    };
    let line = |number: usize| {
        let whole = source.lines(number, number);
        whole.start..whole.start + source.text[whole].trim_end_matches(['\n', '\r']).len()
    };
    let is_long = |number: usize| line(number).len() > room;
    if !marks.iter().flat_map(around).any(is_long) {
        return None;
    }
    let last = marks.iter().flat_map(around).max().unwrap_or(0);
    let (mut text, mut cut) = (String::new(), BTreeMap::new());
    let mut moved: Vec<Range<usize>> = marks.iter().map(|_| 0..0).collect();
    for number in 0..=last {
        if marks.iter().any(|mark| around(mark).contains(&number)) {
            let whole = line(number);
            let here = marks.iter().filter(|mark| mark.start <= whole.end && mark.end >= whole.start);
            let first = here.map(|mark| mark.start.max(whole.start)).min().unwrap_or(whole.start);
            let shown = window(&source.text, &whole, first, room);
            let begins = text.len() + if shown.start > whole.start { '…'.len_utf8() } else { 0 };
            if shown.start > whole.start {
                text.push('…');
                cut.insert(number, source.text[whole.start..shown.start].chars().count() - 1);
            }
            text.push_str(&source.text[shown.clone()]);
            if shown.end < whole.end {
                text.push('…');
            }
            let place = |byte: usize| begins + byte.clamp(shown.start, shown.end) - shown.start;
            for (mark, moved) in marks.iter().zip(&mut moved) {
                if whole.contains(&mark.start) || mark.start == whole.end {
                    moved.start = place(mark.start);
                }
                if (whole.start..=whole.end).contains(&mark.end) {
                    moved.end = place(mark.end);
                }
            }
        }
        text.push('\n');
    }
    for mark in &mut moved {
        mark.end = mark.end.max(mark.start);
    }
    let (name, harmless) = (text::visible(&source.name, 200), harmless(&text));
    Some((Text { source: Arc::new(Source::new(source.name.clone(), text)), name, harmless, cut }, moved))
}

/// Returns the part of a line that is shown, so that it holds the start of its first mark.
fn window(text: &str, line: &Range<usize>, mark: usize, room: usize) -> Range<usize> {
    if line.len() <= room {
        return line.clone();
    }
    let start = if mark - line.start < room / 2 { line.start } else { text.floor_char_boundary(mark - BEFORE) };
    start..text.floor_char_boundary((start + room - 2).min(line.end))
}

impl SourceCode for Text {
    fn read_span<'a>(
        &'a self,
        span: &SourceSpan,
        before: usize,
        after: usize,
    ) -> Result<Box<dyn SpanContents<'a> + 'a>, MietteError> {
        let last_byte = span.offset() + span.len().saturating_sub(1);
        let line = self.source.line(span.offset());
        let first = line.saturating_sub(before);
        let last = self.source.line(last_byte) + after;
        let lines = self.source.lines(first, last);
        // Without lines before it, what is read starts with the mark itself.
        let (start, column) = match before {
            0 => {
                let cut = self.cut.get(&line).copied().unwrap_or(0);
                (span.offset(), self.source.position(span.offset()).1 - 1 + cut)
            }
            _ => (lines.start, 0),
        };
        let data = self.harmless.as_bytes().get(start..lines.end).ok_or(MietteError::OutOfBounds)?;
        let place = SourceSpan::from(start..lines.end);
        // This number only decides what is joined.
        let (name, n_lines) = (self.name.clone(), last - first + 1 + MOST_BETWEEN);
        Ok(Box::new(MietteSpanContents::new_named(name, data, place, first, column, n_lines)))
    }
}

/// Returns the text with everything that a terminal could obey replaced, byte for byte, so that places still fit.
fn harmless(text: &str) -> String {
    let is_plain = |c: char| matches!(c, '\n' | '\t' | ' '..='~');
    let keep = |c: char| is_plain(c) || text::visible(c.encode_utf8(&mut [0; 4]), 1) == c.to_string();
    let mut replaced = String::with_capacity(text.len());
    for c in text.chars() {
        if keep(c) {
            replaced.push(c);
        } else {
            replaced.extend(std::iter::repeat_n('?', c.len_utf8()));
        }
    }
    replaced
}

/// Returns a message without passwords, in which no value takes more room than it deserves.
pub(super) fn readable(message: &str) -> String {
    let short = |word: &str| match word.trim_end().chars().count() {
        count @ LONGEST_WORD.. => {
            let shown: String = word.chars().take(SHOWN_OF_WORD).collect();
            let end = &word[word.trim_end().len()..];
            format!("{shown}… ({count} characters){end}")
        }
        _ => word.to_owned(),
    };
    secret::masked_forms(message).split_inclusive(char::is_whitespace).map(short).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_huge_value_is_named_and_not_printed() {
        let said = readable(&format!("`{}` is no number\nof bytes", "9".repeat(1_000_000)));
        assert_eq!(said, format!("`{}… (1000002 characters) is no number\nof bytes", "9".repeat(59)));
    }

    #[test]
    fn only_the_part_of_a_long_line_is_shown_that_is_marked() {
        let text = format!("a = 1\nb = [{}, x]\nc = 2\n", "0, ".repeat(400_000));
        let source = Arc::new(Source::new("m.tune.hcl".to_owned(), text));
        let mark = source.text.find('x').unwrap();
        let (text, marks) =
            Texts::default().of((&source, Hidden::Secrets), std::slice::from_ref(&(mark..mark + 1)), 80);
        assert_eq!(&text.harmless[marks[0].clone()], "x");
        assert_eq!(text.harmless, "a = 1\n… 0, 0, 0, , x]\nc = 2\n");
        let read = text.read_span(&SourceSpan::from(marks[0].clone()), 0, 0).unwrap();
        assert_eq!((read.line(), read.column() + 1), (1, source.position(mark).1));
    }
}
