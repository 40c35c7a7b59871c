//! Condition of the simulated network: partitions, and loss and delay by link.

use std::collections::BTreeMap;

/// Messages that a condition applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConditionScope {
    /// All messages.
    All,
    /// Messages from or to one machine.
    Machine(String),
}

/// A temporary degradation of the network. Rates are in parts per million.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    /// Messages that the condition applies to.
    pub scope: ConditionScope,
    /// Minimum and maximum added latency, in ms.
    pub delay_ms: (u64, u64),
    /// Rate of lost messages.
    pub lost: u32,
    /// Rate of duplicated messages.
    pub duplicated: u32,
    /// Rate of messages that may overtake earlier ones, because the connection broke and was reopened.
    pub reordered: u32,
    /// Rate of messages with a flipped bit. Applies only between replicas.
    pub corrupted: u32,
}

impl Condition {
    /// Returns a condition that has no effect on the messages.
    #[must_use]
    pub const fn fair(scope: ConditionScope) -> Self {
        Self { scope, delay_ms: (0, 0), lost: 0, duplicated: 0, reordered: 0, corrupted: 0 }
    }
}

/// The combined conditions of one link.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct LinkConditions {
    pub(super) delay_ms: (u64, u64),
    pub(super) lost: u32,
    pub(super) duplicated: u32,
    pub(super) reordered: u32,
    pub(super) corrupted: u32,
}

impl LinkConditions {
    /// Returns the conditions of a healthy local network.
    pub(super) fn fair() -> Self {
        Self { delay_ms: (0, 1), ..Self::default() }
    }
}

/// All active conditions and cuts.
#[derive(Debug, Default)]
pub(super) struct Conditions {
    active: BTreeMap<u64, Condition>,
    /// Number of faults that cut each one-directional link.
    cuts: BTreeMap<(String, String), u32>,
    next: u64,
}

impl Conditions {
    pub(super) fn begin(&mut self, condition: Condition) -> u64 {
        self.next += 1;
        self.active.insert(self.next, condition);
        self.next
    }

    pub(super) fn end(&mut self, number: u64) {
        self.active.remove(&number);
    }

    pub(super) fn cut(&mut self, from: &str, to: &str) {
        *self.cuts.entry((from.to_owned(), to.to_owned())).or_default() += 1;
    }

    pub(super) fn join(&mut self, from: &str, to: &str) {
        let link = (from.to_owned(), to.to_owned());
        if let Some(cuts) = self.cuts.get_mut(&link) {
            *cuts -= 1;
            if *cuts == 0 {
                self.cuts.remove(&link);
            }
        }
    }

    pub(super) fn is_cut(&self, from: &str, to: &str) -> bool {
        !self.cuts.is_empty() && self.cuts.contains_key(&(from.to_owned(), to.to_owned()))
    }

    /// Combines the conditions that apply from `from` to `to`: delays add up, and the highest of each rate applies.
    pub(super) fn between(&self, from: &str, to: &str) -> LinkConditions {
        let mut link = LinkConditions::fair();
        for condition in self.active.values() {
            let applies = match &condition.scope {
                ConditionScope::All => true,
                ConditionScope::Machine(machine) => machine == from || machine == to,
            };
            if applies {
                link.delay_ms.0 += condition.delay_ms.0;
                link.delay_ms.1 += condition.delay_ms.1;
                link.lost = link.lost.max(condition.lost);
                link.duplicated = link.duplicated.max(condition.duplicated);
                link.reordered = link.reordered.max(condition.reordered);
                link.corrupted = link.corrupted.max(condition.corrupted);
            }
        }
        link
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_cut_twice_heals_after_both_faults_end() {
        let mut conditions = Conditions::default();
        conditions.cut("a", "b");
        conditions.cut("a", "b");
        conditions.join("a", "b");
        assert!(conditions.is_cut("a", "b") && !conditions.is_cut("b", "a"));
        conditions.join("a", "b");
        conditions.join("a", "b");
        assert!(!conditions.is_cut("a", "b"));
    }

    #[test]
    fn overlapping_conditions_add_delays_and_take_highest_rate() {
        let mut conditions = Conditions::default();
        let all = conditions.begin(Condition { lost: 5, delay_ms: (1, 4), ..Condition::fair(ConditionScope::All) });
        conditions.begin(Condition { lost: 9, ..Condition::fair(ConditionScope::Machine("a".to_owned())) });
        let link = conditions.between("b", "a");
        assert_eq!((link.lost, link.delay_ms), (9, (1, 5)));
        assert_eq!(conditions.between("b", "c").lost, 5);
        conditions.end(all);
        assert_eq!(conditions.between("b", "c"), LinkConditions::fair());
    }
}
