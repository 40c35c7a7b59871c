//! SP-initiated purchases, and purchases without the password (product §5, 6.3.1). The payer is asked by text at home,
//! and the code pays.
//!
//! ```text
//!  home here       PlaceOrder ─▶ awaiting_confirmation, the text is sent ─▶ Confirm pays
//!  home elsewhere  PlaceOrder ─▶ awaiting_confirmation ─▶ the effect worker has home ask, and finds out what came of it
//! ```

use std::time::Duration;

use mpss_domain::command;
use mpss_domain::orders::ReversalReason;
use mpss_domain::{
    AccountSelector, Channel, Msisdn, OrderId, OrderStatus, ProductId, ProvinceId, Refusal, Reply, SpId, State, Verb,
};

use super::{PlaceOrder, PurchaseKind, Serving};
use crate::caller::CallerRequest;
use crate::request_error::RequestError;
use crate::wait_for_state::wait_for_state;

/// A charge that an SP asks for.
#[derive(Debug, Clone)]
pub struct AskCharge {
    /// Id of the SP.
    pub sp: SpId,
    /// Id of a product of this SP.
    pub product: ProductId,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// Quantity.
    pub quantity: u32,
    /// The account to debit.
    pub account: AccountSelector,
    /// The door.
    pub channel: Channel,
    /// The province the subscriber is in now.
    pub location: ProvinceId,
    /// The money is only set aside, until [`Serving::charge_reservation`] takes it.
    pub reserve: bool,
}

impl Serving {
    /// Has a subscriber asked to pay an SP. The order waits for the subscriber's word when this returns.
    ///
    /// # Errors
    /// [`Refusal::ProductNotFound`] also for another SP's product; and see [`RequestError`].
    pub async fn ask_charge(&self, request: CallerRequest, ask: AskCharge) -> Result<Reply, RequestError> {
        let AskCharge { sp, product, msisdn, quantity, account, channel, location, reserve } = ask;
        let look = |state: &State| state.product(product).map(|product| product.terms().sp);
        if self.context.replica.read_linearizable(look).await? != Some(sp) {
            return Err(RequestError::refused(Refusal::ProductNotFound));
        }
        let with = PurchaseKind::Consent { reserve };
        let order = PlaceOrder { msisdn, product, quantity, account, password: None, channel, location, with };
        self.place_order(request, order).await
    }

    /// Where an order stands once its subscriber has said yes or no and the system that holds the money has answered;
    /// `None` when that takes longer.
    pub async fn until_decided(&self, order: OrderId, patience: Duration) -> Option<OrderStatus> {
        let decided = |state: &State| {
            let status = state.order(order)?.status;
            let open = matches!(status, OrderStatus::Created | OrderStatus::AwaitingConfirmation | OrderStatus::Paying);
            (!open).then_some(status)
        };
        wait_for_state(&self.context, patience, decided).await
    }

    /// Charges so many pieces of what is reserved; the others are given up.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn charge_reservation(
        &self,
        request: CallerRequest,
        order: OrderId,
        quantity: u32,
    ) -> Result<Reply, RequestError> {
        let verb = Verb::ChargeReservation(command::ChargeReservation { order, quantity });
        self.propose(&request, verb).await
    }

    /// Gives up what is reserved.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn release_reservation(&self, request: CallerRequest, order: OrderId) -> Result<Reply, RequestError> {
        self.reverse_order(request, order, ReversalReason::SpAsked, String::new()).await
    }
}
