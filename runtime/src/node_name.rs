//! Node names, as they appear in certificates.

use std::fmt;

/// DNS suffix of all node names. The names are identities and are never resolved, so they survive address changes.
pub const DOMAIN: &str = "mpss.internal";

/// The name of one replica of a province, such as `n1.44.mpss.internal`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeName {
    /// GB/T 2260 province code; 0 for the national platform.
    pub province: u8,
    /// Replica number within the province.
    pub number: u64,
}

impl NodeName {
    /// Parses a name in canonical form. Returns `None` for any other form, including wildcards.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut labels = text.strip_prefix('n')?.split('.');
        let name = Self { number: labels.next()?.parse().ok()?, province: labels.next()?.parse().ok()? };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}.{:02}.{DOMAIN}", self.number, self.province)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_canonical_node_names_parse() {
        assert_eq!(NodeName::parse("n12.00.mpss.internal"), Some(NodeName { province: 0, number: 12 }));
        // The first of these satisfies the name constraint of province 44's CA.
        for other in ["n1.51.44", "n01.44", "n+1.44", "n1.044", "n1.0", "*.44", "N1.44", "n1.channel.44", "44"] {
            assert_eq!(NodeName::parse(&format!("{other}.{DOMAIN}")), None, "{other}");
        }
    }
}
