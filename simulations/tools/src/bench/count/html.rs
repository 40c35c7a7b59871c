//! The counts as an HTML page.

use super::limits::CostLimits;
use super::{Counts, NodeCost};
use crate::bench::latency::figure;
use crate::bench::page::{Bar, Goal, Page, Section, bars};
use crate::bench::usage::processor;

impl Counts {
    /// Returns the page of these counts. Each limit is a goal.
    pub(super) fn page(&self, limits: Option<&CostLimits>) -> Page {
        let named = || self.limited.iter().map(|(name, count)| (*name, *count));
        let goals = named().filter_map(|(name, count)| Some(Goal::at_most(name, count, limits?.of(name)?, figure)));
        let others = [
            ("roaming_percent_of_local", self.roaming_percent_of_local),
            ("handshake_instructions", self.handshake_instructions),
        ];
        let all = named().chain(others.into_iter().filter_map(|(name, count)| Some((name, count?))));
        let mut sections = vec![Section {
            columns: vec!["Figure", "Counted"],
            rows: all.map(|(name, count)| vec![name.to_owned(), figure(count)]).collect(),
            ..Section::new(
                "Counts",
                "For one purchase with its webhook, SMS, receipt and CDR, or for one TLS handshake.",
            )
        }];
        if !self.nodes.is_empty() {
            sections.push(self.by_node("Instructions", "In user mode, without SHA-256.", |cost| cost.instructions));
            sections.push(self.by_node("Allocations", "Calls that allocate or reallocate.", |cost| cost.allocations));
        }
        Page {
            title: "MPSS benchmark: the cost of a purchase",
            settings: vec![("Processor", processor())],
            goals: goals.collect(),
            sections,
            ..Page::default()
        }
    }

    fn by_node(&self, title: &str, lead: &str, value_of: impl Fn(&NodeCost) -> u64) -> Section {
        let mut groups = Vec::new();
        for (run, nodes) in &self.nodes {
            let most = nodes.iter().map(&value_of).max();
            let bar = |cost: &NodeCost| {
                let (role, value) = (if cost.is_leader { ", leader" } else { "" }, value_of(cost));
                Bar { name: format!("{run}: {}{role}", cost.node), value, is_strong: Some(value) == most }
            };
            groups.push(nodes.iter().map(bar).collect::<Vec<_>>());
        }
        Section { plot: bars(title, &groups, None, figure), ..Section::new(title, lead) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::page::texts;

    #[test]
    fn page_has_each_count_with_its_limit_and_a_bar_for_each_node() {
        let cost =
            NodeCost { node: "44-1".to_owned(), is_leader: true, connections: 1, instructions: 9, allocations: 2 };
        let counts = Counts {
            limited: [("log_bytes", 1_200)].into(),
            nodes: [("local", vec![cost])].into(),
            ..Counts::default()
        };
        let limits: CostLimits = toml::from_str("log_bytes = [{ limit = 1000, reason = \"first\" }]").expect("limits");
        let page = counts.page(Some(&limits));
        assert_eq!(texts(&page, "td"), ["1 200", "≤ 1 000", "", "log_bytes", "1 200"]);
        assert_eq!(texts(&page, "span"), ["missed"]);
        assert_eq!(texts(&page, "text"), ["local: 44-1, leader", "9", "local: 44-1, leader", "2"]);
    }
}
