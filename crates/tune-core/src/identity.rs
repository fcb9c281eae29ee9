//! Which configuration something belongs to. A configuration is the same one wherever it is checked out, so what tells is
//! committed with it: its name, or where it lies in its repository. One that has neither is known by its folder.

use crate::text::is_nearly;

/// What names a configuration.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Identity {
    /// The `name` in its `tune` block.
    pub name: Option<String>,
    /// The first commit of its repository and the folder in it; `None` outside of a repository, and in a shallow clone.
    pub origin: Option<String>,
    /// The machine and the folder that it lies in, `laptop:/home/me/lab`; `None` in a shallow clone.
    pub folder: Option<String>,
}

/// What two identities say of each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kinship {
    /// They are two configurations.
    Other,
    /// One of them says too little.
    Unknown,
    /// They are one configuration.
    Same,
}

impl Identity {
    /// Returns what a ledger says. It has the folder only where nothing else tells, or each checkout would write it anew.
    #[must_use]
    pub fn carried(&self) -> Self {
        Self { folder: self.folder.clone().filter(|_| self.name.is_none() && self.origin.is_none()), ..self.clone() }
    }

    /// Returns whether a damaged ledger is another configuration's, though a letter of what it `told` may be wrong.
    pub fn is_certainly_not(&self, told: &Self) -> bool {
        let mut pairs =
            [(&self.name, &told.name), (&self.origin, &told.origin), (&self.folder, &told.folder)].into_iter();
        let is_near = pairs.find_map(|(own, told)| Some(is_nearly(own.as_ref()?, told.as_ref()?)));
        self.kinship(told) == Kinship::Other && is_near != Some(true)
    }

    /// Returns whether nothing but a folder tells two apart.
    pub fn differs_by_folder(&self, other: &Self) -> bool {
        let bare = |it: &Self| Self { folder: None, ..it.clone() };
        self.kinship(other) == Kinship::Other && bare(self).kinship(&bare(other)) == Kinship::Unknown
    }

    /// Returns whether two identities are those of one configuration. A name that both have decides, because somebody
    /// chose it.
    pub fn kinship(&self, other: &Self) -> Kinship {
        let both = |own: &Option<String>, other: &Option<String>| Some(own.as_ref()? == other.as_ref()?);
        // What is only a folder is not what has a name or a repository, wherever that lies.
        let is_folder = |it: &Self| it.carried().folder.is_some();
        let by_folder = || match both(&self.folder, &other.folder) {
            _ if !is_folder(self) && !is_folder(other) => None,
            None if *self == Self::default() || *other == Self::default() => None,
            same => Some(same == Some(true)),
        };
        match both(&self.name, &other.name).or_else(|| both(&self.origin, &other.origin)).or_else(by_folder) {
            Some(true) => Kinship::Same,
            Some(false) => Kinship::Other,
            None => Kinship::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_decides_and_then_the_place_in_the_repository() {
        let identity = |name: &str, origin: &str| {
            let given = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
            Identity { name: given(name), origin: given(origin), folder: None }
        };
        let kinship = |own: (&str, &str), other: (&str, &str)| {
            let (own, other) = (identity(own.0, own.1), identity(other.0, other.1));
            assert_eq!(own.kinship(&other), other.kinship(&own));
            own.kinship(&other)
        };
        assert_eq!(kinship(("a", ""), ("a", "1:x")), Kinship::Same);
        assert_eq!(kinship(("a", "1:x"), ("a", "2:y")), Kinship::Same);
        assert_eq!(kinship(("a", "1:x"), ("b", "1:x")), Kinship::Other);
        assert_eq!(kinship(("", "1:x"), ("a", "1:x")), Kinship::Same);
        assert_eq!(kinship(("", "1:x"), ("", "1:y")), Kinship::Other);
        assert_eq!(kinship(("a", ""), ("", "1:x")), Kinship::Unknown);
        assert_eq!(kinship(("", ""), ("", "")), Kinship::Unknown);
    }

    #[test]
    fn without_either_the_folder_tells() {
        let at = |folder: &str| Identity { folder: Some(folder.to_owned()), ..Identity::default() };
        let named = |folder: &str| Identity { name: Some("a".to_owned()), ..at(folder) };
        for (other, kinship) in [
            (at("m:/a"), Kinship::Same),
            (named("m:/a"), Kinship::Same),
            (at("m:/b"), Kinship::Other),
            (named("m:/b"), Kinship::Other),
            (named("m:/b").carried(), Kinship::Other),
            (Identity::default(), Kinship::Unknown),
        ] {
            assert_eq!([at("m:/a").kinship(&other), other.kinship(&at("m:/a"))], [kinship; 2], "{other:?}");
        }
    }
}
