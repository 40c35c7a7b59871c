//! The addition, removal and expiry of blocklist entries. None of them notifies the listed party.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::base::customer_code::PublicCode;
use crate::base::ids::WorkOrderId;
use crate::base::refusal::Refusal;
use crate::base::time::DAY_MS;
use crate::compliance::blocklist::{
    BlocklistDecision, BlocklistEntry, BlocklistMode, BlocklistStatus, BlocklistTarget, DAYS_MAX, PER_PARTY_MAX, Party,
    queries,
};
use crate::compliance::risk::{CaseAction, open};
use crate::fulfilment::lottery::awards;
use crate::nation::{Subject, feed};
use crate::number_plan::home_check;
use crate::rails::funding::FundingSource;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Adds an entry to the blocklist. Runs in the province of the target, or at the national platform for all provinces.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AddBlocklistEntry {
    /// The party.
    pub target: BlocklistTarget,
    /// The effect.
    pub mode: BlocklistMode,
    /// The time from the approval to the expiry, in days.
    pub days: u16,
    /// The reason, which customer service can read.
    pub reason: String,
    /// The risk case that has led to the entry.
    pub case: Option<WorkOrderId>,
}

/// Removes an active entry from the blocklist.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RemoveBlocklistEntry {
    /// The entry's number.
    pub entry: u64,
    /// The reason.
    pub reason: String,
}

/// Returns the case of a change that concerns `target`. A number appears only as the customer, which is masked.
fn case_of(state: &State, target: BlocklistTarget, reason: &str) -> Case {
    let about = match target {
        BlocklistTarget::Number(_) => "blocklist".to_owned(),
        BlocklistTarget::Person(code) => state.public_code(code).to_string(),
        BlocklistTarget::NationalCode(code) => code.to_string(),
        BlocklistTarget::IdNumber(key) => key.reference(),
        BlocklistTarget::Card(account) => account.to_string(),
        BlocklistTarget::Sp(sp) => sp.to_string(),
    };
    let case = Case::new(Permission::BlocklistSet, about).customers(state.blocklist_numbers(target));
    Case { reason: Some(reason.to_owned()), ..case }
}

impl StaffCommand for AddBlocklistEntry {
    fn case(&self, state: &State) -> Case {
        let mut case = case_of(state, self.target, &self.reason);
        case.about.extend(self.case.map(|id| id.to_string()));
        case.after(json!({ "days": self.days, "kind": self.target.kind(), "mode": self.mode.name() }))
    }
}

impl StaffCommand for RemoveBlocklistEntry {
    fn case(&self, state: &State) -> Case {
        let Some(entry) = state.blocklist_entry(self.entry) else {
            return Case::new(Permission::BlocklistSet, "blocklist");
        };
        let describe = |status: BlocklistStatus| -> Value {
            json!({ "entry": entry.number, "kind": entry.target.kind(), "mode": entry.mode.name(), "status": status.name() })
        };
        let case = case_of(state, entry.target, &self.reason);
        case.before(describe(entry.status(state.now))).after(describe(BlocklistStatus::Removed))
    }
}

fn decision(state: &State, reason: &str) -> BlocklistDecision {
    let checker = state.entry.approval.map(|(_, checker)| checker.to_string());
    BlocklistDecision { at: state.now, reason: reason.to_owned(), maker: state.entry.actor_name(), checker }
}

/// Adds an entry, which applies from the next command on.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`] for the days; [`Refusal::BlocklistTargetUnknown`];
/// [`Refusal::RiskCaseNotFound`]; [`Refusal::BlocklistFull`].
pub(crate) fn add_entry(state: &mut State, command: &AddBlocklistEntry) -> Result<Outcome, Refusal> {
    let &AddBlocklistEntry { target, days, case, .. } = command;
    if !(1..=DAYS_MAX).contains(&days) {
        return Err(Refusal::AmountOutOfRange);
    }
    // The platform can replace the national codes, which must not end this province's own entries.
    let known = match target {
        BlocklistTarget::NationalCode(code) => state.provincial_code(PublicCode::National(code)),
        _ => None,
    };
    let party = queries::party_of(state, known.map_or(target, BlocklistTarget::Person))
        .ok_or(Refusal::BlocklistTargetUnknown)?;
    // Only the home province sees all of a number's payments.
    if let BlocklistTarget::Number(msisdn) = target
        && !state.province.is_national()
    {
        home_check::check_home_is_here(state, msisdn).map_err(|_| Refusal::BlocklistTargetUnknown)?;
    }
    if case.is_some_and(|case| state.risk_case(case).is_none()) {
        return Err(Refusal::RiskCaseNotFound);
    }
    let (rows, entries_max) = (&state.compliance.blocklist, state.compliance.policy.blocklist.entries_max as usize);
    if rows.entries.len() >= entries_max + rows.national_count as usize
        || rows.active_of(&[party], state.now).len() >= PER_PARTY_MAX
    {
        return Err(Refusal::BlocklistFull);
    }

    // All checks have passed; nothing below may fail.
    let link = if let BlocklistTarget::Card(account) = target { state.link(account) } else { None };
    let last_four = match link.map(|link| link.source) {
        Some(FundingSource::Card(card)) => Some(card.last_four),
        _ => None,
    };
    let number = insert(state, command, party, last_four);
    if let Some(case) = case {
        open::note_action(state, case, CaseAction::Blocked(number));
    }
    Ok(Outcome::Done)
}

/// Stores an entry that applies to `party`, and returns its number.
pub(super) fn insert(state: &mut State, command: &AddBlocklistEntry, party: Party, last_four: Option<String>) -> u64 {
    let &AddBlocklistEntry { target, mode, days, ref reason, case } = command;
    let (number, until) = (state.compliance.blocklist.last + 1, state.now.plus_ms(u64::from(days) * DAY_MS));
    let added = decision(state, reason);
    let entry = BlocklistEntry {
        number,
        target,
        last_four,
        mode,
        until,
        case,
        is_freeze: matches!(party, Party::Customer(_)),
        is_national: false,
        notice_until: None,
        added,
        removed: None,
        parties: Vec::new(),
        due: until,
    };
    store(state, entry, party);
    number
}

pub(super) fn store(state: &mut State, entry: BlocklistEntry, party: Party) {
    let number = entry.number;
    state.entry.digest.feed(&(&entry, party));
    state.timers.insert(Timer::new(entry.due, TimerKind::BlocklistEntry(number)), ());
    let rows = &mut state.compliance.blocklist;
    rows.last = number;
    rows.national_count += u32::from(entry.is_national);
    if let Some(until) = entry.notice_until {
        rows.announced.insert(Reverse(number), until);
    }
    rows.entries.insert(number, entry);
    rows.attach(number, party);
    feed::publish(state, Subject::BlocklistEntry(number));
}

/// Removes an entry. It stays readable until the end of its retention.
///
/// # Errors
/// [`Refusal::BlocklistEntryNotFound`], [`Refusal::BlocklistEntryEnded`]; for a national entry,
/// [`Refusal::PublishedByPlatform`] unless its notice period is running or this province has disconnected the platform.
pub(crate) fn remove_entry(state: &mut State, command: &RemoveBlocklistEntry) -> Result<Outcome, Refusal> {
    let entry = state.blocklist_entry(command.entry).ok_or(Refusal::BlocklistEntryNotFound)?;
    if entry.status(state.now) != BlocklistStatus::Active {
        return Err(Refusal::BlocklistEntryEnded);
    }
    if entry.is_national && !state.is_in_notice(entry, state.now) && !state.distrusts_platform() {
        return Err(Refusal::PublishedByPlatform);
    }
    let entry = BlocklistEntry { removed: Some(decision(state, &command.reason)), ..entry.clone() };
    end(state, entry);
    Ok(Outcome::Done)
}

/// Ends an entry that has expired, or drops one at the end of its retention.
pub(crate) fn on_timer(state: &mut State, timer: Timer, number: u64) {
    state.timers.remove(&timer);
    let rows = &mut state.compliance.blocklist;
    let entry = rows.entries.remove(&number).expect("a blocklist timer has an entry");
    if entry.is_indexed() {
        end(state, entry);
    } else {
        rows.national_count -= u32::from(entry.is_national);
        for party in entry.parties {
            rows.by_party.remove(&(party, number));
        }
    }
}

/// Stores an entry outside the active index, starts its retention, and retries the prizes that it has held back.
pub(super) fn end(state: &mut State, mut entry: BlocklistEntry) {
    let (number, target) = (entry.number, entry.target);
    state.timers.remove(&Timer::new(entry.due, TimerKind::BlocklistEntry(number)));
    entry.due = state.now.plus_ms(u64::from(state.compliance.policy.blocklist.retention_days) * DAY_MS);
    state.timers.insert(Timer::new(entry.due, TimerKind::BlocklistEntry(number)), ());
    state.entry.digest.feed(&entry);
    for party in &entry.parties {
        state.compliance.blocklist.active.remove(&(*party, number));
    }
    state.compliance.blocklist.announced.remove(&Reverse(number));
    state.compliance.blocklist.entries.insert(number, entry);
    feed::publish(state, Subject::BlocklistEntry(number));
    for msisdn in state.blocklist_numbers(target) {
        awards::credit::wake_prizes(state, msisdn);
    }
}
