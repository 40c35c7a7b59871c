//! A subscriber is debited only in the home province, according to the national platform's number plan. No plan takes
//! an account's block from its province, and in the end all groups have the same plan.

use std::sync::Arc;

use mpss_domain::state::journal::JournalBody;
use mpss_domain::{Msisdn, NumberPlan, ProvinceId};

use super::{Observation, Property};

#[derive(Default)]
pub(super) struct DebitsAtHome {
    /// The platform's newest plan, or the first one of a province until the platform has one.
    plan: Option<Arc<NumberPlan>>,
}

/// Returns the province of the range that contains the number's first seven digits.
fn home_in(plan: &NumberPlan, msisdn: Msisdn) -> Option<ProvinceId> {
    let prefix = u32::try_from(msisdn.number() / 10_000).ok()?;
    let (mut low, mut high) = (0, plan.ranges.len());
    while low < high {
        let middle = low.midpoint(high);
        let range = &plan.ranges[middle];
        if prefix < range.first {
            high = middle;
        } else if prefix > range.last {
            low = middle + 1;
        } else {
            return Some(range.province);
        }
    }
    None
}

impl Property for DebitsAtHome {
    fn name(&self) -> &'static str {
        "only the home province debits"
    }

    fn clause(&self) -> &'static str {
        "source §4.2: the home province debits"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let (province, entry) = match seen {
            Observation::Applied { province, entry, first: true, .. } => (*province, entry),
            _ => return Vec::new(),
        };
        if entry.state.plan().epoch > 0 && (province.is_national() || self.plan.is_none()) {
            self.plan = Some(entry.state.plan().clone());
        }
        let Some(plan) = &self.plan else { return Vec::new() };
        let debited = entry.journal.iter().filter_map(|record| match &record.body {
            JournalBody::Posted { statement: Some(line), .. } if line.amount.is_negative() => {
                entry.state.account(line.account)
            }
            _ => None,
        });
        let away = debited.filter(|account| home_in(plan, account.msisdn) != Some(province));
        away.map(|account| {
            format!("{province} debited {}, whose home is elsewhere under plan {}", account.msisdn, plan.epoch)
        })
        .collect()
    }

    fn check_final(&mut self, rest: &super::FinalState<'_>) -> Vec<String> {
        let Some(plan) = &self.plan else { return Vec::new() };
        let check = |state: &mpss_domain::State| {
            let province = state.province();
            let stranded = state.accounts().find(|account| home_in(plan, account.msisdn) != Some(province));
            let stranded = stranded.map(|account| format!("{} is stranded in {province}", account.msisdn));
            stranded.or_else(|| {
                (state.plan() != plan).then(|| format!("{province} has another number plan than the platform"))
            })
        };
        let leaders = rest.country.plan().provinces.iter().filter_map(|province| rest.country.leader(*province));
        leaders.filter_map(|leader| rest.country.read(&leader, check)?).collect()
    }
}
