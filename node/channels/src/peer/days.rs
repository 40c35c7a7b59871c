//! The days that an answer names, so that the asking province writes its lines under them (accounting 2).

use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::AnyId;
use mpss_domain::cold::Name;
use mpss_domain::{PaymentId, Reply, State};
use mpss_routing::notes::NamedDays;
use mpss_routing::wire::PeerAnswer;
use serde::Serialize;

use super::{Answer, PeerDoor, json_answer};

/// What another province has asked about.
#[derive(Debug, Clone, Copy)]
pub(super) enum About {
    /// A payment, its fate or its capture.
    Payment(PaymentId),
    /// A reversal or refund of a payment.
    Undoing(PaymentId, AnyId),
    /// A transfer or a prize.
    Credit(AnyId),
}

impl About {
    /// The row that has its days.
    fn name(self) -> Name {
        match self {
            Self::Payment(payment) | Self::Undoing(payment, _) => payment.into(),
            Self::Credit(event) => Name::Id(event),
        }
    }

    /// The same however often it is asked.
    pub(super) fn days(self, state: &State) -> NamedDays {
        let (payment, event) = match self {
            Self::Payment(payment) => (None, AnyId::of(payment)),
            Self::Undoing(payment, event) => (Some(payment), event),
            Self::Credit(event) => (None, event),
        };
        let days = state.clearing_days(payment, Some(event));
        NamedDays {
            clearing_day: days.event.map(|day| day.to_string()),
            purchase_day: days.purchase.map(|day| day.to_string()),
        }
    }
}

/// An answer with its days, as it goes over the wire.
#[derive(Serialize)]
pub(super) struct Dated {
    #[serde(flatten)]
    pub(super) answer: PeerAnswer,
    #[serde(flatten)]
    pub(super) days: NamedDays,
}

impl PeerDoor {
    /// The answer to a message about `about`, with the days as of the entry that has decided it.
    pub(super) async fn dated_answer(&self, about: About, result: Result<Reply, RequestError>) -> Answer {
        let answer = self.answer(result)?;
        let days = self.context.replica.read_at_about(answer.log_index, about.name(), |state| about.days(state)).await;
        // It is decided: the other province must ask again, and not take it for undone.
        Ok(json_answer(&Dated { days: days.map_err(|_| RequestError::Unknown)?, answer }))
    }
}
