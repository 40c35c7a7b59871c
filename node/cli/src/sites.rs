//! The placement of a group's voters across sites.

use std::collections::BTreeMap;

/// Returns a warning if a majority of the group's `voters` is at one site. `sites` has one name for each voter whose
/// site is known.
pub(super) fn majority_warning<'a>(sites: impl IntoIterator<Item = &'a str>, voters: usize) -> Option<String> {
    let mut counts = BTreeMap::<&str, usize>::new();
    for site in sites {
        *counts.entry(site).or_default() += 1;
    }
    let (site, count) = counts.into_iter().find(|(_, count)| voters > 1 && count * 2 > voters)?;
    Some(format!(
        "the site \"{site}\" has {count} of {voters} voters, so its loss needs a restore; use three sites, and name them in node.site"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_majority_at_one_site_is_reported() {
        let warning = |sites: &str, voters| majority_warning(sites.split(' '), voters);
        for (sites, voters) in [("a b c", 3), ("a a b b c", 5), ("a a", 5), ("a a b c", 4), ("a", 1)] {
            assert_eq!(warning(sites, voters), None, "{sites}");
        }
        for (sites, voters, text) in [("a b b", 3, "\"b\" has 2 of 3"), ("a a a b", 5, "\"a\" has 3 of 5")] {
            assert!(warning(sites, voters).is_some_and(|warning| warning.contains(text)), "{sites}");
        }
    }
}
