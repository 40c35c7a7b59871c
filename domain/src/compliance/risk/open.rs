//! The opening of risk cases, and the entries in their history. Nothing here notifies the subject.

use crate::base::ids::{RecordPosition, WorkOrderId};
use crate::base::time::DAY_MS;
use crate::compliance::risk::hit::{EVIDENCE_MAX, Hit, RiskFinding, Transaction};
use crate::compliance::risk::{CaseAction, CaseStatus, RiskCase, RiskSubject};
use crate::state::State;
use crate::support::notes::SystemNote;
use crate::support::work_orders::automatic;

/// Records that a transaction of `subject` matched a blocklist entry that only alerts.
pub(crate) fn raise_blocklist_alert(state: &mut State, subject: RiskSubject, entry: u64) {
    let at = state.now;
    let position = RecordPosition::new(state.index, 0);
    let finding = RiskFinding::BlocklistAlert(entry);
    raise(state, &Hit { at, position, since: at, subject, finding, evidence: Vec::new(), is_update: false });
}

/// Counts a hit, and opens a case unless the subject is ignored or the last case of the pattern covers the hit.
///
/// Only the times of the transactions and of the staff's decisions count, so a late hit has the same effect as a
/// prompt one.
pub(super) fn raise(state: &mut State, hit: &Hit) {
    let (pattern, subject) = (hit.finding.pattern(), hit.subject);
    state.entry.digest.feed(hit);
    state.compliance.risk.counts[pattern as usize].hits += u64::from(!hit.is_update);
    let last = state.risk_cases_of(subject).filter(|case| case.pattern == pattern).last();
    if let Some((id, closed_at, last_hit_at)) = last.map(|case| (case.id, case.closed_at, case.last_hit_at)) {
        if closed_at.is_none_or(|closed_at| hit.at < closed_at) {
            join(state.compliance.risk.cases.get_mut(&id).expect("just found"), hit);
            return;
        }
        // The decision has already covered some of these transactions.
        if hit.since <= last_hit_at {
            return;
        }
    }
    if hit.is_update || state.ignored_until(subject, hit.at).is_some() {
        return;
    }
    let due = state.now.plus_ms(u64::from(state.compliance.policy.risk.deadline_days) * DAY_MS);
    let id = automatic::open_for_compliance(state, hit.finding.sentence(), due);
    let case = RiskCase {
        id,
        pattern,
        subject,
        status: CaseStatus::Open,
        finding: hit.finding,
        evidence: hit.evidence.clone(),
        hits: 1,
        first_hit_at: hit.at,
        last_hit_at: hit.at,
        closed_at: None,
        decided_at: None,
        receipt: None,
        ignored: None,
    };
    let rows = &mut state.compliance.risk;
    rows.counts[pattern as usize].cases[CaseStatus::Open as usize] += 1;
    rows.by_subject.insert((subject, id), ());
    rows.cases.insert(id, case);
}

/// Adds a hit to its case. Smaller figures do not replace larger ones, or a subject could make the case look harmless.
fn join(case: &mut RiskCase, hit: &Hit) {
    if !hit.is_update {
        (case.hits, case.last_hit_at) = (case.hits.saturating_add(1), hit.at);
    }
    if hit.finding.size() > case.finding.size() {
        case.finding = hit.finding;
    }
    let key = |row: &Transaction| (row.at, row.kind, row.id);
    case.evidence.retain(|known| hit.evidence.iter().all(|new| key(new) != key(known)));
    case.evidence.extend(&hit.evidence);
    case.evidence.sort_by_key(|row| row.at);
    case.evidence.drain(..case.evidence.len().saturating_sub(EVIDENCE_MAX));
}

/// Adds a measure to the history of a case. Does nothing if there is no such case.
pub(crate) fn note_action(state: &mut State, id: WorkOrderId, action: CaseAction) {
    if state.risk_case(id).is_none() {
        return;
    }
    let fixed = |zh: &str, en: &str| (zh.to_owned(), en.to_owned());
    let (zh, en) = match action {
        CaseAction::Blocked(entry) => {
            (format!("已加入黑名单，条目编号 {entry}。"), format!("Blocklist entry {entry} was added."))
        }
        CaseAction::Frozen => fixed("已冻结全部账户。", "All accounts were frozen."),
        CaseAction::Unfrozen => fixed("已解除冻结。", "The freeze was lifted."),
        CaseAction::Suspended => fixed("已暂停该商户。", "The merchant was suspended."),
        CaseAction::Ignored(0) => fixed("已恢复对该对象的监测。", "The subject is no longer ignored."),
        CaseAction::Ignored(days) => {
            (format!("{days} 天内不再对该对象生成风险事件。"), format!("The subject is ignored for {days} days."))
        }
    };
    automatic::note_internally(state, id, SystemNote { zh, en });
}
