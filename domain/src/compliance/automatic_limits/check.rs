//! The invariants of automatic limits.

use crate::compliance::automatic_limits::WINDOW_DAYS_MAX;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Checks that every history is bounded and has a subscriber, that the grades add up, and that the next scan has a
/// timer.
pub(crate) fn check_automatic_limits(state: &State) -> Result<(), String> {
    let (rows, mut by_grade) = (&state.compliance.automatic_limits, [0; 4]);
    for (msisdn, history) in rows.histories.iter() {
        let is_ordered = history.purchases.is_sorted_by(|one, next| one.0 < next.0)
            && history.locks.is_sorted_by(|one, next| one < next);
        // The window, today, and a hold from before the window that has just been captured.
        let is_bounded = history.purchases.len().max(history.locks.len()) <= usize::from(WINDOW_DAYS_MAX) + 2;
        if !is_ordered || !is_bounded || state.subscriber(msisdn).is_none() {
            return Err(format!("the history of {} is unordered, too long, or has no subscriber", msisdn.masked()));
        }
        if let Some(assessment) = history.assessment {
            by_grade[assessment.grade as usize] += 1;
        }
    }
    if by_grade != rows.by_grade {
        return Err(format!("the grades are counted as {:?}, but are {by_grade:?}", rows.by_grade));
    }
    let has_timer =
        rows.scan.is_some_and(|scan| state.timers.get(&Timer::new(scan.due, TimerKind::LimitScan)).is_some());
    if !has_timer && (rows.scan.is_some() || state.compliance.policy.automatic_limits.enabled) {
        return Err("automatic limits have no timer for their next scan".to_owned());
    }
    Ok(())
}
