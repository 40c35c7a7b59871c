//! Waits for an idle province, for workloads that move the clocks from one day to the next.

use std::time::Duration;

use mpss_domain::accounting::days::DayStatus;
use mpss_domain::rails::call::Subject;
use mpss_domain::{BusinessDay, ProvinceId, State};
use mpss_runtime::Clock;

use crate::country::Country;
use crate::oracle::finality::open_in;
use crate::oracle::month::{CERTIFIED, Failure, WORK};

/// Time at which a day's work starts, in ms after midnight. It precedes `positions_due`, so no province is late.
pub(super) const MORNING_MS: u64 = 5 * 3_600_000;
/// Interval between polls, and their maximum number. The last query for a recharge card is sent after 500 s.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const POLLS_MAX: u32 = 3_000;
/// Timeout of a read, during which the node may crash.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// Waits until yesterday is certified and the province has nothing to do, and returns its state.
pub(super) async fn idle_state(country: &Country, province: ProvinceId) -> Result<Box<State>, Failure> {
    let today = country.calendar().now_in(province).business_day();
    let mut failure = (WORK, "no leader responds".to_owned());
    for _ in 0..POLLS_MAX {
        let replica = country.leader(province).and_then(|name| country.context(&name)).map(|node| node.replica);
        if let Some(replica) = replica {
            let read = replica.read_linearizable(move |state: &State| copy_if_idle(state, today));
            match tokio::time::timeout(READ_TIMEOUT, Box::pin(read)).await {
                Ok(Ok(Ok(state))) => return Ok(state),
                Ok(Ok(Err(pending))) => failure = pending,
                _ => {}
            }
        }
        country.clock().sleep(POLL_INTERVAL).await;
    }
    Err(failure)
}

/// Returns a copy of the state, or the first work that is pending.
fn copy_if_idle(state: &State, today: BusinessDay) -> Result<Box<State>, Failure> {
    if state.open_day() < today || state.first_day_before(DayStatus::Certified).is_some() {
        return Err((CERTIFIED, "yesterday is not certified".to_owned()));
    }
    let pending = if let Some(run) = state.next_to_match() {
        Some(format!("the file of {} of {} is not matched", run.counterparty, run.day))
    } else if let Some(file) = state.next_bill_file() {
        Some(format!("bill file {} has {} undecided bills", file.number, file.remaining()))
    } else if state.is_applying_cash() || state.next_timer().is_some_and(|due| due <= state.now().plus_ms(1)) {
        Some("a timer is due".to_owned())
    } else {
        // Only a statement ends the call of a payout.
        let call = state.calls().find(|call| !call.phase.is_final() && !matches!(call.subject, Subject::Payout(_)));
        call.map(|call| format!("{} is {}", call.id, call.phase.name())).or_else(|| open_in("leader", state).pop())
    };
    pending.map_or_else(|| Ok(Box::new(state.clone())), |what| Err((WORK, what)))
}
