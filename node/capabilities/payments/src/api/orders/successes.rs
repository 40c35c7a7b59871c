//! The purchases that refill their sender's budgets.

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

/// A purchase that may succeed.
pub(super) struct PurchaseAttempt {
    source: Source,
    buyer: Msisdn,
    has_password: bool,
    is_sold_here: bool,
}

impl PurchaseAttempt {
    pub(super) fn new(api: &ApiParts, source: Source, order: &PlaceOrder) -> Self {
        let has_password = matches!(order.password, Some(PayerProof::Password(_)));
        Self { source, buyer: order.msisdn, has_password, is_sold_here: order.product.province() == Some(api.here()) }
    }

    /// Counts a success, unless the accepted order may still be declined for its password.
    pub(super) fn count_accepted(&self, api: &ApiParts, status: &AcceptedStatus) {
        if matches!(status, AcceptedStatus::Order(OrderStatus::Delivering | OrderStatus::Delivered))
            || self.has_password && self.is_sold_here && matches!(api.remote_home(self.buyer), Ok(None))
        {
            api.count_sale(self.source, self.buyer);
            if self.has_password {
                api.guesses.count_success(self.source, self.buyer);
            }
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
