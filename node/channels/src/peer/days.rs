//! The clearing days in a response, under which the calling province records its own entries (accounting 2).

use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::AnyId;
use mpss_domain::cold::ColdRef;
use mpss_domain::{PaymentId, Reply, State};
use mpss_routing::notes::NamedDays;
use mpss_routing::wire::PeerResponse;
use serde::Serialize;

use super::{HandlerResult, PeerState, json_response};

/// The subject of another province's request.
#[derive(Debug, Clone, Copy)]
pub(super) enum Subject {
    /// A payment, its status or its capture.
    Payment(PaymentId),
    /// A reversal or refund of a payment.
    Return(PaymentId, AnyId),
    /// A transfer or a prize.
    Credit(AnyId),
}

impl Subject {
    /// Returns the name of the row that holds the days.
    fn name(self) -> ColdRef {
        match self {
            Self::Payment(payment) | Self::Return(payment, _) => payment.into(),
            Self::Credit(event) => ColdRef::Id(event),
        }
    }

    /// Returns the clearing days. They are the same for every repetition of the request.
    pub(super) fn days(self, state: &State) -> NamedDays {
        let (payment, event) = match self {
            Self::Payment(payment) => (None, AnyId::of(payment)),
            Self::Return(payment, event) => (Some(payment), event),
            Self::Credit(event) => (None, event),
        };
        let days = state.clearing_days(payment, Some(event));
        let capture_by = if let Self::Payment(payment) = self { state.capture_by(payment) } else { None };
        let rest = if let Self::Payment(payment) = self { state.returned_rest(payment) } else { None };
        NamedDays {
            rest_day: state.clearing_days(None, rest).event.map(|day| day.to_string()),
            capture_by_ms: capture_by.map(|at| at.0),
            clearing_day: days.event.map(|day| day.to_string()),
            purchase_day: days.purchase.map(|day| day.to_string()),
        }
    }
}

/// The wire format of a response with its clearing days.
#[derive(Serialize)]
pub(super) struct DatedResponse {
    #[serde(flatten)]
    pub(super) response: PeerResponse,
    #[serde(flatten)]
    pub(super) days: NamedDays,
}

impl PeerState {
    /// Returns the response to a request about `subject`, with its clearing days as of the log entry that decided it.
    pub(super) async fn dated_response(&self, subject: Subject, result: Result<Reply, RequestError>) -> HandlerResult {
        let response = self.response(result)?;
        let days = self
            .context
            .replica
            .read_at_with_cold(response.log_index, subject.name(), |state| subject.days(state))
            .await;
        // The request was applied, so a failure here must be reported as unknown, never as not applied.
        Ok(json_response(&DatedResponse { days: days.map_err(|_| RequestError::Unknown)?, response }))
    }
}
