//! How business days pass in a drawn scenario. A run has one calendar, because each moves the clocks in its own way.

use std::ops::RangeInclusive;

use super::Draw;
use crate::scenario::{Compliance, Corporate, CustomerService, FaultKind, Month, PROVINCES_MAX, Rule, Target, named};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Calendar {
    /// The run stays within one morning.
    OneDay,
    /// Days end amid the traffic, and finance staff reconcile and settle them.
    Midnights,
    /// More than a week passes while a province is cut off.
    LongCut,
    /// The days of `[customer_service]`.
    CustomerService,
    /// The last days of `[month]`, and their run-off.
    Month,
    /// The months of `[corporate]`.
    Corporate,
    /// The day of `[compliance]`.
    Compliance,
}

/// Each calendar with its share of the seeds, in percent.
pub(super) const CALENDARS: [(Calendar, u64); 7] = [
    (Calendar::OneDay, 50),
    (Calendar::Midnights, 24),
    (Calendar::LongCut, 5),
    (Calendar::CustomerService, 6),
    (Calendar::Month, 6),
    (Calendar::Corporate, 5),
    (Calendar::Compliance, 4),
];

impl Calendar {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::OneDay => "one-day",
            Self::Midnights => "midnights",
            Self::LongCut => "long-cut",
            Self::CustomerService => "customer-service",
            Self::Month => "month",
            Self::Corporate => "corporate",
            Self::Compliance => "compliance",
        }
    }

    /// Returns the numbers of provinces with which the calendar works.
    pub(super) const fn provinces(self) -> RangeInclusive<usize> {
        match self {
            Self::OneDay | Self::Midnights | Self::Month => 1..=PROVINCES_MAX,
            Self::LongCut | Self::CustomerService | Self::Compliance => 2..=PROVINCES_MAX,
            Self::Corporate => 1..=1,
        }
    }
}

impl Draw<'_> {
    /// Adds the keys of the calendar.
    pub(super) fn days(&mut self) {
        let random = self.random.named("days");
        let scenario = &mut self.scenario;
        match self.calendar {
            Calendar::OneDay => {}
            Calendar::Midnights => {
                let midnights = &mut scenario.calendar.midnights_ms;
                midnights.push(10_000);
                midnights.extend(random.chance(400_000).then_some(20_000));
                scenario.workload.seconds = 10 * midnights.len() as u64 + 4;
                scenario.workload.pause_ms[1] *= midnights.len() as u64;
                scenario.calendar.skew_ms = random.between(0, 4_000);
            }
            Calendar::LongCut => {
                let at_ms = vec![random.between(1_000, 3_000)];
                let targets = scenario.provinces().into_iter().skip(1).map(Target::Province).collect();
                let rule = Rule { at_ms, targets, every_ms: None, ..Rule::default_for(FaultKind::LongCut, 1) };
                scenario.faults.rules.push(rule);
                scenario.workload.weights.transfer = 800;
                // A client retries across the jumps, so the duplicate window must be longer than they are.
                scenario.policy.push_str("accounts.duplicate_window_ms = 864_000_000\n");
            }
            Calendar::CustomerService => {
                let first_day = format!("2026-01-{:02}", random.between(6, 12));
                scenario.customer_service = Some(CustomerService { first_day, opening_days: 1 });
            }
            Calendar::Month => {
                let whole = named("month").and_then(Result::ok).and_then(|scenario| scenario.month);
                let whole = whole.expect("the built-in scenario has a month");
                let last_days = Some(*random.pick(&[3, 4, 5]));
                scenario.month = Some(Month { last_days, has_corrections: true, ..whole });
                // The agent and the SPs would owe money that the books of the bank do not have.
                scenario.workload.weights.top_up = 0;
            }
            Calendar::Corporate => {
                scenario.corporate = Some(Corporate { months: *random.pick(&[1, 2]), members: 4, restore: false });
                scenario.topology.hot_ms = 0;
            }
            Calendar::Compliance => {
                scenario.compliance = Some(Compliance { days: 1, rounds: 1, burst: 20, purchases: 4 });
                scenario.topology.hot_ms = 0;
            }
        }
        if scenario.has_own_days() {
            scenario.workload.subscribers = 2;
            scenario.workload.seconds = 10;
            scenario.workload.turns_a_day = if self.calendar == Calendar::Compliance { 12 } else { 7 };
        }
    }
}
