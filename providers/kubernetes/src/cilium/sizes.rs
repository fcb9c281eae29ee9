//! The maps whose size can be set: what each is called by a configuration, by Cilium's chart, by its agents and by the kernel.

use tune_core::item::{ItemKey, Raw};

/// One setting of all agents.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Size {
    /// As a configuration has it.
    pub(crate) name: &'static str,
    /// As `cilium-config` has it.
    pub(crate) key: &'static str,
    /// As the chart has it, below `bpf`.
    pub(crate) value: &'static str,
    /// The maps in the kernel, of which a node has at least one. Empty where there are many, or where other settings count too.
    pub(crate) maps: &'static [&'static str],
    /// What the agent starts with.
    pub(crate) least: u64,
    pub(crate) most: u64,
}

const MOST: u64 = 1 << 24;

pub(crate) static SIZES: [Size; 7] = [
    Size {
        name: "ct_tcp",
        key: "bpf-ct-global-tcp-max",
        value: "ctTcpMax",
        maps: &["cilium_ct4_global", "cilium_ct6_global"],
        least: 1 << 10,
        most: MOST,
    },
    Size {
        name: "ct_any",
        key: "bpf-ct-global-any-max",
        value: "ctAnyMax",
        maps: &["cilium_ct_any4_global", "cilium_ct_any6_global"],
        least: 1 << 10,
        most: MOST,
    },
    Size {
        name: "nat",
        key: "bpf-nat-global-max",
        value: "natMax",
        maps: &["cilium_snat_v4_external", "cilium_snat_v6_external"],
        least: 1 << 10,
        most: MOST,
    },
    Size {
        name: "neigh",
        key: "bpf-neigh-global-max",
        value: "neighMax",
        maps: &["cilium_nodeport_neigh4", "cilium_nodeport_neigh6"],
        least: 1,
        most: MOST,
    },
    Size { name: "policy", key: "bpf-policy-map-max", value: "policyMapMax", maps: &[], least: 1 << 8, most: 1 << 16 },
    Size { name: "lb", key: "bpf-lb-map-max", value: "lbMapMax", maps: &[], least: 1, most: MOST },
    // The part of the memory, and no number of entries.
    Size {
        name: "ratio",
        key: "bpf-map-dynamic-size-ratio",
        value: "mapDynamicSizeRatio",
        maps: &[],
        least: 0,
        most: 1,
    },
];

/// The tables of connections and of translated addresses, whose sizes depend on each other.
pub(crate) const CT_TCP: &str = "bpf-ct-global-tcp-max";
pub(crate) const CT_ANY: &str = "bpf-ct-global-any-max";
pub(crate) const NAT: &str = "bpf-nat-global-max";

impl Size {
    /// Returns the setting that an item is.
    pub(crate) fn of(item: &ItemKey) -> Option<&'static Self> {
        let key = item.0.rsplit('/').next()?;
        SIZES.iter().find(|size| size.key == key)
    }

    /// Returns whether it is a part of the memory.
    pub(crate) fn is_ratio(&self) -> bool {
        self.name == "ratio"
    }
}

/// Returns the one form of all texts that mean the same.
pub(crate) fn canonical(text: &str) -> String {
    let text = text.trim();
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite());
    number.map_or_else(|| text.to_owned(), |number| number.to_string())
}

/// The same for a form of an item.
pub(crate) fn canonical_form(raw: &Raw) -> Raw {
    match raw {
        Raw::Text(text) => Raw::Text(canonical(text)),
        Raw::Absent | Raw::File(_) | Raw::Secret(_) => raw.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_compared_by_what_they_mean() {
        // Charts print large numbers as Go does.
        assert_eq!(canonical("1.048576e+06"), canonical("1048576"));
        assert_eq!(canonical("0.002500"), canonical("0.0025"));
        assert_ne!(canonical("0.0025"), canonical("0.025"));
        assert_eq!(canonical("many"), "many");
    }
}
