//! The national blocklist. A province stores each of the platform's entries as one of its own.

use std::cmp::Reverse;

use crate::alarms::{Alarm, AlarmCode};
use crate::base::ids::Msisdn;
use crate::base::time::{DAY_MS, LogTime};
use crate::compliance::blocklist::{
    BlocklistDecision, BlocklistEntry, BlocklistMode, BlocklistTarget, DAYS_MAX, NationalEntry, PER_PARTY_MAX, Party,
    change, queries,
};
use crate::state::State;

/// Maximum number of copies: the most entries that a platform's policy can allow.
const COPIES_MAX: u32 = 1_000_000;

fn decision(state: &State, number: u64) -> BlocklistDecision {
    let reason = format!("全国黑名单第{number}条 / Entry {number} of the national blocklist");
    BlocklistDecision { at: state.now, reason, maker: "province:00".to_owned(), checker: None }
}

/// Replaces the copy of the platform's entry `number`.
pub(crate) fn receive(state: &mut State, number: u64, published: Option<NationalEntry>) {
    let rows = &mut state.compliance.blocklist;
    rows.unconfirmed.remove(&number);
    if let Some(copy) = rows.copies.get(&number).copied() {
        if published.is_some() && national_entry(state, copy) == published {
            return;
        }
        state.compliance.blocklist.copies.remove(&number);
        if let Some(entry) = state.blocklist_entry(copy).filter(|entry| entry.is_indexed()) {
            let removed = (state.now < entry.until).then(|| decision(state, number));
            let entry = BlocklistEntry { removed, ..entry.clone() };
            change::end(state, entry);
        }
    }
    let Some(NationalEntry { target, mode, until }) = published.filter(|entry| state.now < entry.until) else { return };
    let Some(party) = party_here(state, target) else { return };
    // The extra day allows for the platform's clock.
    let until = until.min(state.now.plus_ms(u64::from(DAYS_MAX + 1) * DAY_MS));
    let has_notice = mode != BlocklistMode::Alert && (matches!(party, Party::Sp(_)) || !count_immediate(state));
    let entry = BlocklistEntry {
        number: state.compliance.blocklist.last + 1,
        target,
        last_four: None,
        mode,
        until,
        case: None,
        is_freeze: false,
        is_national: true,
        notice_until: has_notice.then(|| state.policy_rows.nation.notice_end(state.now)),
        added: decision(state, number),
        removed: None,
        parties: Vec::new(),
        due: until,
    };
    state.compliance.blocklist.copies.insert(number, entry.number);
    change::store(state, entry, party);
}

/// Counts an entry that applies without notice. Returns `false` if today's number is used up.
fn count_immediate(state: &mut State) -> bool {
    let today = state.now.business_day();
    let (day, count) = &mut state.compliance.blocklist.immediate;
    *count = if *day == today { count.saturating_add(1) } else { 1 };
    *day = today;
    *count <= state.policy_rows.nation.immediate_entries_daily
}

/// Starts the notice periods again that were running when the platform was disconnected.
pub(crate) fn renew_notices(state: &mut State, disconnected_at: LogTime) {
    let renewal = &mut state.compliance.blocklist.renewal;
    if renewal.until <= disconnected_at {
        renewal.interrupted_at = disconnected_at;
    }
    renewal.until = state.policy_rows.nation.notice_end(state.now);
}

/// Returns the alarm about entries in their notice period. It names the newest, so an acknowledgement hides no later one.
pub(crate) fn announcement(state: &State, now: LogTime) -> Option<Alarm> {
    let rows = &state.compliance.blocklist;
    let (Reverse(number), first_end) = rows.announced.first()?;
    let until = Some(rows.renewal.end_of(*first_end)).filter(|until| now < *until)?;
    let about = format!("national blocklist entries up to number {number} apply in full by {until}");
    Some(Alarm::new(AlarmCode::BlocklistAnnounced, format!("blocklist-entry:{number}"), about, now))
}

/// Returns the party of a published target, unless it is another province's SP or exceeds what a platform can list.
fn party_here(state: &State, target: BlocklistTarget) -> Option<Party> {
    let party = match target {
        BlocklistTarget::Number(msisdn) => Party::Number(Msisdn::new(msisdn.number())?),
        BlocklistTarget::NationalCode(_) | BlocklistTarget::Sp(_) => queries::party_of(state, target)?,
        BlocklistTarget::Person(_) | BlocklistTarget::IdNumber(_) | BlocklistTarget::Card(_) => return None,
    };
    let rows = &state.compliance.blocklist;
    // During a reload, the old copies stand beside the new ones and the province's own entries.
    (rows.national_count < COPIES_MAX && rows.active_of(&[party], state.now).len() < 3 * PER_PARTY_MAX).then_some(party)
}

/// Notes that the platform sends all its entries again. The copies apply in the meantime.
pub(crate) fn begin_reload(state: &mut State) {
    let rows = &mut state.compliance.blocklist;
    rows.unconfirmed = rows.copies.clone();
}

/// Ends the copies of entries that a restore of the platform has lost, which its staff could never remove.
pub(crate) fn end_reload(state: &mut State) {
    while let Some((&number, _)) = state.compliance.blocklist.unconfirmed.first() {
        receive(state, number, None);
    }
}

/// Returns the published form of an entry, unless it has ended.
pub(crate) fn national_entry(state: &State, number: u64) -> Option<NationalEntry> {
    let entry = state.blocklist_entry(number).filter(|entry| entry.is_indexed())?;
    Some(NationalEntry { target: entry.target, mode: entry.mode, until: entry.until })
}

/// Returns `true` if this province's own staff have listed a number of the block that begins with `first`.
pub(crate) fn has_listed_number_in_block(state: &State, first: Msisdn) -> bool {
    let keys = state.compliance.blocklist.active.iter_from((Party::Number(first), 0)).map(|(key, ())| *key);
    keys.take_while(|(party, _)| matches!(party, Party::Number(msisdn) if msisdn.prefix() == first.prefix()))
        .any(|(_, number)| state.blocklist_entry(number).is_some_and(|entry| !entry.is_national))
}
