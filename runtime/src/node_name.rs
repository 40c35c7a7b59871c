//! The name of a node, as its certificate has it.

use std::fmt;

/// DNS domain of all names. They identify and are never resolved: a machine that moves keeps its name.
pub const DOMAIN: &str = "mpss.internal";

/// One replica of one province: `n1.44.mpss.internal`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeName {
    /// Code of GB/T 2260; 0 for the national platform.
    pub province: u8,
    /// Number of the replica inside its province.
    pub number: u64,
}

impl NodeName {
    /// Reads a name in its one spelling; `None` for every other name, wildcards included.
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
    fn a_name_has_one_spelling() {
        assert_eq!(NodeName::parse("n12.00.mpss.internal"), Some(NodeName { province: 0, number: 12 }));
        // The CA of 44 may issue the first of them.
        for other in ["n1.51.44", "n01.44", "n+1.44", "n1.044", "n1.0", "*.44", "N1.44", "n1.channel.44", "44"] {
            assert_eq!(NodeName::parse(&format!("{other}.{DOMAIN}")), None, "{other}");
        }
    }
}
