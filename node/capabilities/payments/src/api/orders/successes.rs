//! The purchases that refill their sender's failure budget.

use mpss_api::access::guesses::Source;
use mpss_api::api_state::ApiParts;
use mpss_core::serving::PlaceOrder;
use mpss_domain::Msisdn;
use mpss_domain::base::ids::IssuedId;
use mpss_routing::PeerReply;
use mpss_secrets::password::authorization::PayerProof;
use mpss_values::OrderStatus;
use serde::Deserialize;

use crate::api::batch::AcceptedStatus;

/// A purchase whose password may turn out to be right.
pub(super) struct PasswordAttempt {
    source: Source,
    /// `None` for a purchase without a password.
    buyer: Option<Msisdn>,
    is_sold_here: bool,
}

impl PasswordAttempt {
    pub(super) fn new(api: &ApiParts, source: Source, order: &PlaceOrder) -> Self {
        let buyer = matches!(order.password, Some(PayerProof::Password(_))).then_some(order.msisdn);
        Self { source, buyer, is_sold_here: order.product.province() == Some(api.here()) }
    }

    /// Counts a success, unless the accepted order may still be declined for its password.
    pub(super) fn count_accepted(&self, api: &ApiParts, status: &AcceptedStatus) {
        let Some(buyer) = self.buyer else { return };
        if matches!(status, AcceptedStatus::Order(OrderStatus::Delivering | OrderStatus::Delivered))
            || self.is_sold_here && matches!(api.remote_home(buyer), Ok(None))
        {
            api.guesses.count_success(self.source, buyer);
        }
    }

    /// Like [`Self::count_accepted`], for any reply of the selling province.
    pub(super) fn count_reply(&self, api: &ApiParts, reply: &PeerReply) {
        #[derive(Deserialize)]
        struct RemoteOrder {
            status: OrderStatus,
        }
        if let Ok(RemoteOrder { status }) = serde_json::from_slice(&reply.body) {
            self.count_accepted(api, &AcceptedStatus::Order(status));
        }
    }
}
