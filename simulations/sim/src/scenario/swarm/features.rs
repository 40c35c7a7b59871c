//! The features and policies that a seed may draw.

use super::Draw;
use super::calendars::Calendar::{self, Compliance, Corporate, CustomerService, LongCut, Midnights, Month, OneDay};
use crate::scenario::{Attacks, Scenario};
use crate::workload::Flow;
use crate::world::SeededRandom;

const ANY: &[Calendar] = &[OneDay, Midnights, LongCut, CustomerService, Month, Corporate, Compliance];
/// The month's bank books only the money that its own workload announces, and charges card payments back.
const NO_MONTH: &[Calendar] = &[OneDay, Midnights, LongCut, CustomerService, Corporate, Compliance];
/// The calendars without a workload of their own, whose requests would have to succeed.
pub(super) const RANDOM: &[Calendar] = &[OneDay, Midnights, LongCut];
/// The policy for payment institutions admits only SPs with a profile and tills with a licence.
const NO_COMPLIANCE: &[Calendar] = &[OneDay, Midnights, LongCut, CustomerService, Month, Corporate];

/// A part of the product that only some runs use.
pub(super) struct Feature {
    pub(super) name: &'static str,
    /// The chance that a seed has it, if its calendar is one of `calendars`.
    percent: u32,
    pub(super) calendars: &'static [Calendar],
    flows: &'static [Flow],
    configure: fn(&mut Scenario, &SeededRandom),
}

const fn flows(name: &'static str, percent: u32, calendars: &'static [Calendar], flows: &'static [Flow]) -> Feature {
    Feature { name, percent, calendars, flows, configure: |_, _| {} }
}

pub(super) const FEATURES: &[Feature] = &[
    flows("phone-bill", 35, ANY, &[Flow::Bill]),
    flows("bank-card", 35, NO_MONTH, &[Flow::Card]),
    flows("bank-top-ups", 20, ANY, &[Flow::BankTopUp]),
    flows("recharge-cards", 20, ANY, &[Flow::Recharge]),
    flows("upp-orders", 20, ANY, &[Flow::Upp]),
    // The flow changes the policy, whose versions the compliance workload counts.
    flows("awards", 25, &[OneDay, Midnights, LongCut, CustomerService, Corporate], &[Flow::Award]),
    // The corporate workload sells the same cards.
    flows("pin-cards", 12, &[OneDay, Midnights, LongCut, CustomerService, Month, Compliance], &[Flow::Cards]),
    flows("tickets", 12, ANY, &[Flow::Tickets]),
    flows("bills", 12, ANY, &[Flow::Bills]),
    flows("shopping", 12, ANY, &[Flow::Shopping]),
    flows("draws", 12, ANY, &[Flow::Bets]),
    flows("payment-codes", 12, NO_COMPLIANCE, &[Flow::Codes]),
    flows("sp-charges", 20, ANY, &[Flow::SpCharge]),
    flows("disputes", 20, NO_MONTH, &[Flow::Dispute]),
    flows("incidents", 15, ANY, &[Flow::Incident]),
    flows("leavers", 15, RANDOM, &[Flow::Leave]),
    flows("migrations", 12, RANDOM, &[Flow::Migrate]),
    flows("imports", 8, RANDOM, &[Flow::Import]),
    Feature {
        configure: |scenario, _| scenario.topology.hot_ms = 1_000,
        ..flows("old-orders", 20, &[OneDay, Midnights, LongCut, CustomerService], &[Flow::Repeat, Flow::Forgery])
    },
    // The refund of an evicted bet may wait a tick for its row. The state without eviction, with which the properties
    // compare, cannot wait with it. This follows `old-orders`, whose setting it overrides.
    Feature {
        configure: |scenario, _| scenario.topology.hot_ms = 0,
        ..flows("cancelled-draws", 12, RANDOM, &[Flow::CancelDraw])
    },
    Feature {
        configure: |scenario, random| scenario.topology.ocs = some_provinces(scenario, random),
        ..flows("ocs", 15, RANDOM, &[Flow::Bill])
    },
    Feature {
        configure: |scenario, random| scenario.topology.upp_accounts = some_provinces(scenario, random),
        ..flows("upp-accounts", 20, RANDOM, &[])
    },
    Feature {
        configure: |scenario, random| {
            scenario.workload.attacks = *random.pick(&[Attacks::Basic, Attacks::All, Attacks::Takeover]);
        },
        ..flows("attacks", 25, &[OneDay], &[])
    },
];

/// Returns one province, or all.
fn some_provinces(scenario: &Scenario, random: &SeededRandom) -> Vec<String> {
    let all = &scenario.topology.provinces;
    if random.chance(300_000) { all.clone() } else { vec![random.pick(all).clone()] }
}

/// Lines of a policy file. Their limits are so low that the workload reaches them: a product costs 2.00, and a wallet
/// starts with 200.00.
pub(super) struct Policy {
    pub(super) name: &'static str,
    pub(super) calendars: &'static [Calendar],
    lines: &'static [&'static str],
}

/// The chance that a seed has a policy that suits its calendar.
const POLICY_PERCENT: u32 = 15;

pub(super) const POLICIES: &[Policy] = &[
    Policy {
        name: "low-limits",
        calendars: RANDOM,
        lines: &[
            r#"accounts.limits.virtual.basic.per_payment = "5.00""#,
            r#"accounts.limits.virtual.basic.daily = "16.00""#,
            r#"accounts.limits.communication.basic.per_payment = "4.00""#,
            r#"accounts.limits.communication.basic.daily = "6.00""#,
        ],
    },
    Policy { name: "full-wallets", calendars: RANDOM, lines: &[r#"accounts.limits.virtual.basic.balance = "200.00""#] },
    Policy {
        name: "short-timeouts",
        calendars: RANDOM,
        lines: &[
            "accounts.payment_takeover_ms = 2000",
            "accounts.payment_timeout_ms = 5000",
            "accounts.reversal_window_ms = 5000",
        ],
    },
    Policy { name: "step-up", calendars: RANDOM, lines: &["step_up.enabled = true", r#"step_up.sms_above = "5.00""#] },
    Policy {
        name: "velocity",
        calendars: RANDOM,
        lines: &[
            "step_up.velocity.enabled = true",
            "step_up.velocity.sms_above = 8",
            "step_up.velocity.refuse_above = 8",
            r#"step_up.velocity.exempt_up_to = "1.00""#,
        ],
    },
    Policy {
        name: "spending-limits",
        calendars: RANDOM,
        lines: &[
            "persons.spending.enabled = true",
            r#"persons.spending.anonymous_total = "10.00""#,
            r#"persons.spending.basic_yearly = "20.00""#,
        ],
    },
    Policy {
        name: "low-quotas",
        calendars: RANDOM,
        lines: &[
            "quotas.order_partial_refunds = 1",
            "quotas.subscriber_transfers_daily = 3",
            "quotas.subscriber_bank_requests_daily = 6",
        ],
    },
    Policy {
        name: "risk-patterns",
        calendars: NO_COMPLIANCE,
        lines: &["risk.enabled = true", "risk.settle_ms = 1000", "risk.fake_trade.orders = 4"],
    },
    Policy { name: "automatic-limits", calendars: RANDOM, lines: &["automatic_limits.enabled = true"] },
];

impl Draw<'_> {
    /// Draws the features and the policies.
    pub(super) fn features(&mut self) {
        let calendar = self.calendar;
        for feature in FEATURES.iter().filter(|feature| feature.calendars.contains(&calendar)) {
            let Some(random) = self.choose(feature.name, feature.percent) else { continue };
            // A feature that the command line asks for dominates the run.
            let weights = if self.constraints.has(feature.name) { [600, 1_200] } else { [200, 400] };
            for flow in feature.flows {
                *self.scenario.workload.weights.weight_mut(*flow) = *random.pick(&weights);
            }
            (feature.configure)(&mut self.scenario, &random);
            self.names.push(feature.name);
        }
        for policy in POLICIES.iter().filter(|policy| policy.calendars.contains(&calendar)) {
            if self.choose(policy.name, POLICY_PERCENT).is_some() {
                self.scenario.policy.extend(policy.lines.iter().flat_map(|line| [*line, "\n"]));
                self.names.push(policy.name);
            }
        }
    }
}
