//! The phone bill at an online charging system (OCS, 在线计费系统), which is reached by Diameter credit control.
//!
//! An OCS has no queries, and detects a repeated request only briefly, if at all. The engine therefore sends it each
//! credit once ([`RailProfile::detects_repeats`](crate::rails::RailProfile::detects_repeats)), and its daily file
//! decides the calls without a response.

use crate::accounting::balancing::DoubtOutcome;
use crate::base::ids::{AccountId, CallId, PaymentId, RailName};
use crate::base::time::LogTime;
use crate::orders::payment::PaymentStatus;
use crate::rails::call::{Call, CallStep};
use crate::rails::funding::FundingSource;
use crate::rails::policy::ChargingSystem;
use crate::state::State;

/// Maximum time between the last moment for a capture and the end of its grant, in ms. The capture needs it to arrive.
const CAPTURE_MARGIN_MS: u64 = 10_000;

impl State {
    /// Returns the rail of new payments from a phone bill, and of new prizes and withdrawals to one.
    #[must_use]
    pub fn phone_bill_rail(&self) -> RailName {
        match self.policy_rows.rails.phone_bill {
            ChargingSystem::Ismp => RailName::Communication,
            ChargingSystem::Ocs => RailName::Ocs,
        }
    }

    /// Returns the rail for an account's new payments and credits, or `None` for stored value that is kept here.
    #[must_use]
    pub fn rail_of(&self, account: AccountId) -> Option<RailName> {
        Some(match self.link(account)?.source {
            FundingSource::PhoneBill(_) => self.phone_bill_rail(),
            FundingSource::Card(card) => card.rail(),
            FundingSource::Upp => RailName::Upp,
        })
    }

    /// Returns the last moment for the capture of a held payment, or `None` if its provider has set no limit.
    #[must_use]
    pub fn capture_by(&self, payment: PaymentId) -> Option<LogTime> {
        let capture_by = self.rail_payment(payment)?.capture_by?;
        (self.payment(payment)?.status == PaymentStatus::Reserved).then_some(capture_by)
    }

    /// Returns `true` for a refund that waits until a file has decided its capture in doubt. Other providers decline the
    /// refund of a capture that they have not executed, but the OCS would pay it.
    #[must_use]
    pub fn awaits_capture_outcome(&self, call: &Call) -> bool {
        !call.phase.is_final() && refunds_undecided_capture(self, call)
    }
}

/// Returns `true` for a refund at the OCS whose capture is not listed yet, or is listed with another amount.
pub(crate) fn refunds_undecided_capture(state: &State, call: &Call) -> bool {
    let capture = call.original.as_ref().filter(|original| original.step == CallStep::Capture);
    call.is_sent_once()
        && call.subject.payment().is_some()
        && capture.and_then(|capture| state.doubt_of(capture.call)).is_some_and(|row| {
            matches!(row.doubt_outcome, DoubtOutcome::Unknown | DoubtOutcome::Disputed) && !row.status.is_final()
        })
}

/// Returns the last moment for the capture of a grant that is valid for `valid_ms`. The time counts from the request,
/// because the response may have been delayed.
pub(crate) fn capture_by(hold: &Call, valid_ms: u64) -> LogTime {
    let usable_ms = valid_ms - CAPTURE_MARGIN_MS.min(valid_ms / 4);
    LogTime(hold.first_sent_at.0.saturating_add(usable_ms))
}

/// Returns the call whose id names the Diameter session of `call`. A hold and the calls that end it share a session, and
/// each credit has its own.
#[must_use]
pub fn session_call(call: &Call) -> CallId {
    let ends_hold = matches!(call.step, CallStep::Capture | CallStep::Release | CallStep::Undo);
    call.original.as_ref().filter(|_| ends_hold).map_or(call.id, |hold| hold.call)
}

/// Returns the call that a Session-Id names in its last field.
#[must_use]
pub fn call_of_session(session_id: &str) -> Option<CallId> {
    last_field(session_id).parse().ok()
}

/// Returns the last field of a Session-Id, or all of any other id.
pub(crate) fn last_field(session_id: &str) -> &str {
    session_id.rsplit_once(';').map_or(session_id, |(_, last)| last)
}
