//! A model of the rules for payment institutions, and the properties that compare it with the journal, the decisions,
//! the risk cases and the disks. The workload checks them while the provinces are idle.
//!
//! The model shares no code with the state machine and reads no figure from the active policy. It knows the persons,
//! the SMS codes and the sales at tills from the workload.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;
use mpss_domain::accounts::Tier;
use mpss_domain::compliance::risk::{Pattern, RiskCase, RiskSubject};
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{BusinessDay, JournalRecord, LogTime, Money, Msisdn, ProvinceId, State};

use super::attacks::Label;
use super::month::Failure;
use crate::country::Country;
use crate::tally::Tally;

pub(crate) const CAPS: Label = ("a person spends up to the limit, and no more", "compliance 2.1 and 2.2");
pub(crate) const STEP_UP: Label =
    ("exactly the large and the frequent debits need an SMS code", "compliance 1.4 and 3.1");
pub(crate) const VELOCITY: Label = ("exactly the debits above the velocity limit are refused", "compliance 3.1");
pub(crate) const BLOCKED: Label = ("a listed person pays with no number", "compliance 3.2");
const VERSIONS: Label = ("a decision names the policy of its log time", "compliance 1.2 and 7.1");
pub(crate) const TILLS: Label = ("a till and its customer agree", "compliance 5.2");
const SIGNS: Label = ("payments at signs stay within their daily limit", "compliance 5.3");
pub(crate) const STORIES: Label = ("each suspicious story is raised once", "compliance 3.3, 3.4 and 7.4");
const ENCRYPTED: Label = ("no name or ID number is on a disk", "compliance 2.2");
pub(super) const ALL: [Label; 9] = [CAPS, STEP_UP, VELOCITY, BLOCKED, VERSIONS, TILLS, SIGNS, STORIES, ENCRYPTED];

/// The differences from `payment-institution`. Most of them let a few requests reach a limit or complete a pattern.
pub(crate) const SCALED_POLICY: &str = r#"
[persons.spending]
basic_yearly = "1200.00"
[risk]
settle_ms = 1000
[risk.many_to_one]
payers = 4
[risk.merchant_refunds]
refunds = 3
percent = 1
[risk.fake_trade]
buyers = 1
[merchants]
profile_required = false
[tills]
has_barcode_licence = true
[disclosures.fees]
enabled = true
[disclosures.fees.pay_per_use]
ppm = 6000
"#;
/// The change that becomes active under load.
pub(crate) const POLICY_CHANGE: &str = "[step_up]\nsms_above_daily = \"600.00\"\n";

/// The amount above which a debit needs a code.
const CODE_ABOVE: Money = Money::yuan(1_000);
/// The day's total above which a debit needs a code, before and after [`POLICY_CHANGE`].
const CODE_ABOVE_DAILY: [Money; 2] = [Money::yuan(1_000), Money::yuan(600)];
/// The window of the velocity limits, in ms.
const WINDOW_MS: u64 = 600_000;
/// The amount up to which the velocity limits do not apply.
const EXEMPT_UP_TO: Money = Money::yuan(10);
/// The number of debits in the window that need no code.
const DEBITS_WITHOUT_CODE: usize = 10;
/// The maximum number of debits in the window.
pub(crate) const DEBITS_MAX: usize = 20;
const SIGN_DAILY: Money = Money::yuan(500);

/// The name of every person.
pub(crate) const NAME: &str = "欧阳晓岚";
/// The district and the year of birth in every ID number.
pub(crate) const ID_PREFIX: &str = "9901011987";

/// Returns the spending limit of a tier. A run ends within one year.
pub(crate) const fn cap_of(tier: Tier) -> Money {
    match tier {
        Tier::Anonymous => Money::yuan(1_000),
        Tier::Basic => Money::yuan(1_200),
        Tier::Full => Money::yuan(200_000),
    }
}

/// A citizen whose numbers were verified.
#[derive(Debug, Clone)]
pub(crate) struct Person {
    pub(crate) numbers: Vec<Msisdn>,
    pub(crate) tier: Tier,
}

/// A risk case: its pattern, its subject's numbers or SP id, and its number of hits.
pub(crate) type Case = (Pattern, String, u32);

/// What the workload has done.
#[derive(Default)]
pub(crate) struct Model {
    pub(crate) persons: Vec<Person>,
    /// The log time from which [`POLICY_CHANGE`] applies.
    pub(crate) changed_at: LogTime,
    /// The version of each province's policy before that.
    pub(crate) versions: BTreeMap<ProvinceId, u32>,
    /// Ids of the orders and transfers whose payer has sent the right code.
    pub(crate) confirmed: BTreeSet<String>,
    /// The numbers that pay only at signs.
    pub(crate) sign_payers: BTreeSet<String>,
    /// The numbers that pay only at tills, each with the sum of the sales that the tills regard as paid.
    pub(crate) till_totals: BTreeMap<String, Money>,
    /// The cases that each province must have.
    pub(crate) stories: BTreeMap<ProvinceId, BTreeSet<Case>>,
}

/// A debit of a wallet.
struct Debit {
    /// The id of the order or the transfer.
    id: String,
    at: LogTime,
    amount: Money,
}

/// A number's debits on one day, and its debits in the window of the velocity limits.
#[derive(Debug, Clone, Copy, Default)]
struct Usage {
    total: Money,
    recent: usize,
}

/// The spending of one number.
#[derive(Default)]
struct Wallet {
    /// The debits that are not reversed.
    debits: Vec<Debit>,
    /// The highest usage of each day. A reversal can lower the usage between the request for a code and the reply.
    peaks: BTreeMap<BusinessDay, Usage>,
}

impl Wallet {
    fn spent(&self) -> Money {
        self.debits.iter().map(|debit| debit.amount).sum()
    }

    fn usage(&self, at: LogTime) -> Usage {
        let of_day = self.debits.iter().filter(|debit| debit.at.business_day() == at.business_day());
        let recent = self.debits.iter().filter(|debit| debit.amount > EXEMPT_UP_TO && at < debit.at.plus_ms(WINDOW_MS));
        Usage { total: of_day.map(|debit| debit.amount).sum(), recent: recent.count() }
    }
}

/// Returns the risk cases in `state`, sorted.
pub(crate) fn cases_in(state: &State) -> Vec<Case> {
    let subject = |case: &RiskCase| match case.subject {
        RiskSubject::Sp(sp) => sp.to_string(),
        _ => state.risk_numbers(case).iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
    };
    let mut cases: Vec<Case> = state.risk_cases().map(|case| (case.pattern, subject(case), case.hits)).collect();
    cases.sort();
    cases
}

impl Model {
    /// Checks the debits and the decisions of an idle province, and counts them in `tally`.
    pub(crate) fn check(
        &self,
        country: &Country,
        province: ProvinceId,
        state: &State,
        tally: &Tally,
    ) -> Result<(), Failure> {
        let mut wallets = BTreeMap::new();
        country.oracles().expected(province, |data| {
            data.records.iter().try_for_each(|row| self.follow(&mut wallets, state, &row.record, tally))
        })?;
        for (number, paid) in &self.till_totals {
            let Some(msisdn) = number.parse::<Msisdn>().ok().filter(|msisdn| state.subscriber(*msisdn).is_some())
            else {
                continue;
            };
            let spent = wallets.get(&msisdn).map_or(Money::ZERO, Wallet::spent);
            if spent != *paid {
                return Err((TILLS, format!("{number} has paid {spent}, but the tills have sold for {paid}")));
            }
        }
        self.check_versions(province, state, tally)
    }

    /// Applies a journal record to the wallets of the persons.
    fn follow(
        &self,
        wallets: &mut BTreeMap<Msisdn, Wallet>,
        state: &State,
        record: &JournalRecord,
        tally: &Tally,
    ) -> Result<(), Failure> {
        let JournalBody::Posted { reason, statement: Some(line), .. } = &record.body else { return Ok(()) };
        let Some(msisdn) = state.account(line.account).map(|account| account.msisdn) else { return Ok(()) };
        let Some(person) = self.persons.iter().find(|person| person.numbers.contains(&msisdn)) else { return Ok(()) };
        let id = match reason {
            PostingReason::Purchase(order) | PostingReason::Reversal(order) => order.to_string(),
            PostingReason::Transfer(transfer) | PostingReason::TransferReturned(transfer) => transfer.to_string(),
            _ => return Ok(()),
        };
        let wallet = wallets.entry(msisdn).or_default();
        if !line.amount.is_negative() {
            // The credit of a transfer matches no debit of its payee.
            wallet.debits.retain(|debit| debit.id != id);
            return Ok(());
        }
        let what = format!("{id} debits {msisdn} by {} at {}", -line.amount, record.at);
        let debit = Debit { id, at: record.at, amount: -line.amount };
        self.add_debit(wallet, debit, tally).map_err(|(label, why)| (label, format!("{what}, {why}")))?;

        let total = wallet.usage(record.at).total;
        if total > SIGN_DAILY && self.sign_payers.contains(&msisdn.to_string()) {
            return Err((SIGNS, format!("{what}, which makes {total} at signs")));
        }
        let spent: Money = person.numbers.iter().filter_map(|number| wallets.get(number)).map(Wallet::spent).sum();
        let is_forbidden = person.tier == Tier::Anonymous && matches!(reason, PostingReason::Transfer(_));
        if spent > cap_of(person.tier) || is_forbidden {
            return Err((CAPS, format!("{what}, which makes {spent} for a person of the tier {}", person.tier.name())));
        }
        Ok(())
    }

    /// Checks a debit against the rules for one number, and adds it.
    fn add_debit(&self, wallet: &mut Wallet, debit: Debit, tally: &Tally) -> Result<(), Failure> {
        let at = debit.at;
        let amount = debit.amount;
        let has_code = self.confirmed.contains(&debit.id);
        let (before, is_limited) = (wallet.usage(at), amount > EXEMPT_UP_TO);
        let peak = wallet.peaks.get(&at.business_day()).copied().unwrap_or_default();
        let needs_code = |usage: Usage, daily: Money| {
            amount > CODE_ABOVE || usage.total + amount > daily || (is_limited && usage.recent >= DEBITS_WITHOUT_CODE)
        };
        let daily = CODE_ABOVE_DAILY[usize::from(at >= self.changed_at)];
        if is_limited && before.recent >= DEBITS_MAX {
            return Err((VELOCITY, format!("after {before:?}")));
        }
        if !has_code && needs_code(before, daily) {
            return Err((STEP_UP, format!("without a code after {before:?}")));
        }
        if has_code && !needs_code(peak, daily) {
            return Err((STEP_UP, format!("and has needed a code after at most {peak:?}")));
        }
        tally.count(if has_code { "debits with an SMS code" } else { "debits without an SMS code" });
        if has_code && !needs_code(peak, CODE_ABOVE_DAILY[0]) {
            tally.count("codes that only the new policy needs");
        }
        wallet.debits.push(debit);
        let after = wallet.usage(at);
        let peak = Usage { total: peak.total.max(after.total), recent: peak.recent.max(after.recent) };
        wallet.peaks.insert(at.business_day(), peak);
        Ok(())
    }

    /// Checks the versions in all payments, and in the rejections that the province still has of the persons.
    fn check_versions(&self, province: ProvinceId, state: &State, tally: &Tally) -> Result<(), Failure> {
        let mut decisions: Vec<(LogTime, u32)> = state.payments().map(|row| (row.at, row.policy_version)).collect();
        for &msisdn in self.persons.iter().flat_map(|person| &person.numbers) {
            decisions.extend(state.rejections_of(msisdn).map(|row| (row.at, row.policy_version)));
        }
        for (at, version) in decisions {
            let is_new = at >= self.changed_at;
            let expected = self.versions[&province] + u32::from(is_new);
            if version != expected {
                return Err((VERSIONS, format!("a decision at {at} names the version {version}, not {expected}")));
            }
            tally.count(if is_new { "decisions under the new policy" } else { "decisions under the old policy" });
        }
        Ok(())
    }

    /// Searches all files of a province's machines for the name and the ID numbers.
    pub(crate) fn check_disks(&self, country: &Country, province: ProvinceId, state: &State) -> Result<(), Failure> {
        let find = |needle: &[u8]| {
            country.names_of(province).into_iter().find_map(|machine| {
                let file = country.device(&machine).find_file(&|bytes: &[u8]| memmem::find(bytes, needle).is_some())?;
                Some(format!("{file} of {machine}"))
            })
        };
        for text in [NAME, ID_PREFIX] {
            if let Some(place) = find(text.as_bytes()) {
                return Err((ENCRYPTED, format!("{place} contains {text}")));
            }
        }
        // A digest is stored beside each ciphertext. If none is found, the files have a form that the search cannot read.
        let mut keys = self.persons.iter().filter_map(|person| state.person_of(person.numbers[0]));
        if !keys.any(|key| find(&key.0.to_le_bytes()).is_some()) {
            return Err((ENCRYPTED, "the search finds no digest of a person".to_owned()));
        }
        country.tally().add("disks searched for names", country.plan().replicas);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the property that the last of these debits violates. Each has its yuan and whether it was confirmed.
    fn violated(changed_at: u64, debits: &[(i64, bool)]) -> Option<Label> {
        let mut model = Model { changed_at: LogTime(changed_at), ..Model::default() };
        let (mut wallet, mut last) = (Wallet::default(), None);
        for (at, &(yuan, has_code)) in (0_u64..).zip(debits) {
            assert_eq!(last, None, "before debit {at}");
            model.confirmed.extend(has_code.then(|| at.to_string()));
            let debit = Debit { id: at.to_string(), at: LogTime(at), amount: Money::yuan(yuan) };
            last = model.add_debit(&mut wallet, debit, &Tally::new()).err().map(|(label, _)| label);
        }
        last
    }

    #[test]
    fn missing_or_needless_code_is_detected_under_the_policy_of_its_time() {
        assert_eq!(violated(9, &[(1_000, false), (1, true)]), None);
        assert_eq!(violated(9, &[(1_000, false), (1, false)]), Some(STEP_UP));
        assert_eq!(violated(9, &[(600, false), (1, true)]), Some(STEP_UP));
        assert_eq!(violated(1, &[(600, false), (1, true)]), None);
        assert_eq!(violated(1, &[(600, false), (1, false)]), Some(STEP_UP));
    }

    #[test]
    fn debit_above_the_velocity_limits_is_detected() {
        let mut debits = vec![(11, false); 11];
        assert_eq!(violated(99, &debits), Some(STEP_UP));
        debits.truncate(10);
        debits.extend([(11, true); 10]);
        debits.push((10, false));
        assert_eq!(violated(99, &debits), None);
        debits.push((11, true));
        assert_eq!(violated(99, &debits), Some(VELOCITY));
    }
}
