//! Messages between provinces about disputes. Each carries the sender's current state, so it may be repeated.

use mpss_domain::support::disputes::DisputeOutcome;
use mpss_domain::{Effect, State};
use serde::{Deserialize, Serialize};

use crate::context::Context;
use crate::request_error::RequestError;
use crate::self_service::messages::send;

/// Path of [`DisputeMessage`].
pub const DISPUTES_PATH: &str = "/peer/v1/disputes";
/// Path of [`ChargebackMessage`].
pub const CHARGEBACKS_PATH: &str = "/peer/v1/chargebacks";

/// The serving province's report of a dispute, for the buyer's home province.
#[derive(Debug, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the fields are those of `DisputeNotice`")]
pub struct DisputeMessage {
    pub dispute_id: String,
    pub order_id: String,
    pub payment_id: String,
    pub sp_id: String,
    pub version: u32,
    pub is_chargeback: bool,
    pub status: String,
    pub outcome: Option<String>,
    pub amount_fen: i64,
    pub awarded_fen: i64,
    pub deadline_ms: u64,
    pub reason: String,
}

/// The home province's report of a chargeback, for the serving province.
#[derive(Debug, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the fields are those of `RecordChargeback`")]
pub struct ChargebackMessage {
    pub difference_id: String,
    pub order_id: String,
    pub outstanding_fen: i64,
}

/// Sends the report that `effect` asks for, once. Does nothing if its dispute or difference is gone.
///
/// # Errors
/// Those of [`send`], except a final refusal, which a repetition would not change.
pub(crate) async fn report(context: &Context, effect: &Effect) -> Result<(), RequestError> {
    let sent = match *effect {
        Effect::ReportDispute { dispute, home } => {
            let read = |state: &State| state.dispute(dispute).map(|row| row.notice());
            let Some(notice) = context.replica.read(read) else { return Ok(()) };
            let message = DisputeMessage {
                dispute_id: dispute.to_string(),
                order_id: notice.order.to_string(),
                payment_id: notice.payment.to_string(),
                sp_id: notice.sp.to_string(),
                version: notice.version,
                is_chargeback: notice.is_chargeback,
                status: notice.status.name().to_owned(),
                outcome: notice.outcome.map(DisputeOutcome::name).map(str::to_owned),
                amount_fen: notice.amount.as_fen(),
                awarded_fen: notice.awarded.as_fen(),
                deadline_ms: notice.deadline.0,
                reason: notice.reason,
            };
            send(context, home, DISPUTES_PATH, &message).await
        }
        Effect::ReportChargeback { difference, serving } => {
            let Some(report) = context.replica.read(|state| state.chargeback_report(difference)) else { return Ok(()) };
            let message = ChargebackMessage {
                difference_id: difference.to_string(),
                order_id: report.order.to_string(),
                outstanding_fen: report.outstanding.as_fen(),
            };
            send(context, serving, CHARGEBACKS_PATH, &message).await
        }
        _ => return Ok(()),
    };
    match sent {
        Err(RequestError::Refused { refusal, .. }) if !refusal.is_transient() => {
            tracing::warn!(?effect, code = refusal.code(), "the other province has refused a report");
            Ok(())
        }
        sent => sent.map(drop),
    }
}
