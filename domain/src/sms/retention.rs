//! Retention of SMS delivery records: long enough to outlast the SMSC's receipt retries, and limited in number to cap
//! memory use.

use crate::base::time::LogTime;
use crate::sms;
use crate::state::State;

/// Retention of a delivery record after it becomes final, in ms of log time.
const RETENTION_MS: u64 = 3 * 86_400_000;

/// Maximum number of final delivery records; the oldest are pruned first.
const RECORDS_MAX: usize = 100_000;

/// Returns the log time at which [`prune_sms`] next has work, if any.
pub(crate) fn prune_sms_due(state: &State) -> Option<LogTime> {
    let sms = state.sms.by_final_time.first().map(|((end, _), ())| end.plus_ms(RETENTION_MS));
    [sms, sms::inbound::prune_inbound_due(state)].into_iter().flatten().min()
}

/// Removes expired delivery records and inbound records; up to `rows_max` of each.
pub(crate) fn prune_sms(state: &mut State, rows_max: usize) {
    for _ in 0..rows_max {
        let first = state.sms.by_final_time.first().map(|((end, _), ())| *end);
        if first.is_none_or(|end| end.plus_ms(RETENTION_MS) >= state.now) {
            break;
        }
        remove_oldest_record(state);
    }
    sms::inbound::prune_inbound(state, rows_max);
}

/// Removes the oldest final delivery records in excess of [`RECORDS_MAX`].
pub(crate) fn prune_excess_sms(state: &mut State) {
    while state.sms.by_final_time.len() > RECORDS_MAX {
        remove_oldest_record(state);
    }
}

fn remove_oldest_record(state: &mut State) {
    let sms = &mut state.sms;
    let Some((&(end, id), ())) = sms.by_final_time.first() else { return };
    sms.by_final_time.remove(&(end, id));
    sms::parts::remove_record(state, id);
}
