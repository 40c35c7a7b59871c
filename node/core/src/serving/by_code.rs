//! Payment by one-time code (付费). The payer is looked up in the province that the code identifies; the
//! rest is an ordinary order.
//!
//! ```text
//!  code ─▶ home by its digits ─▶ owner and account ─┬─ local: PlaceOrder, order and payment in one step
//!                                                   └─ remote: PlaceOrder ─▶ payment request to home, with the code
//! ```
//!
//! A retried request is recognized before the code is looked up, because by then the code is used.

use mpss_domain::base::ids::TerminalId;
use mpss_domain::compliance::tills::TillSale;
use mpss_domain::{
    AccountSelector, Channel, Command, Money, OrderReference, Outcome, ProductId, Purchase, Refusal, Reply, State,
};
use mpss_routing::CodeOwner;
use mpss_routing::dispatch::PaymentSlot;
use mpss_secrets::code_digits::CodeDigits;

use super::location::{Buyer, Location, Presence};
use super::payment::PayerCredential;
use super::{Serving, result_name};
use crate::caller::{Caller, CallerRequest};
use crate::request_error::{RequestError, accepted};

/// A till's sale, which is paid by a code.
#[derive(Debug, Clone)]
pub struct OrderByCode {
    /// Id of a product of this province.
    pub product: ProductId,
    /// The payment code.
    pub code: CodeDigits,
    /// The till.
    pub terminal: TerminalId,
    /// The till's number for the sale.
    pub reference: Box<OrderReference>,
    /// An open amount, in fen; `None` for the price.
    pub amount: Option<Money>,
}

impl Serving {
    /// Places an order that is paid by a code. Otherwise like [`Serving::place_order`].
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn place_by_code(&self, request: CallerRequest, params: OrderByCode) -> Result<Reply, RequestError> {
        let timer = self.context.service_levels.time_purchase(&*self.context.env.clock);
        let result = self.try_place_by_code(request, params).await;
        timer.finish(&result);
        metrics::counter!("mpss_purchases_total", "route" => "code", "result" => result_name(&result)).increment(1);
        result
    }

    async fn try_place_by_code(&self, request: CallerRequest, params: OrderByCode) -> Result<Reply, RequestError> {
        let slot = self.payment_slot(params.code.home())?;
        let query =
            |state: &State| (request.id.and_then(|id| state.stored_reply(id)), state.product(params.product).is_some());
        self.context.replica.recall_response(request.id).await?;
        let (first, has_product) = self.context.replica.read(query);
        if let Some(first) = first {
            return self.complete_payment(accepted(first)?, params.code, slot).await;
        }
        if !has_product {
            return Err(RequestError::refused(Refusal::ProductNotFound));
        }
        let owner = self.owner_of(&request.caller, &params.code).await?;
        let here = self.context.province;
        let home = params.code.home();
        let buyer = Buyer {
            msisdn: owner.msisdn,
            home,
            product: params.product,
            location: Location::unclaimed(here),
            confirms_later: false,
        };
        let location = self.locate(&request, buyer).await?.province_or(home);
        let epoch = self.context.replica.read(|state| state.plan().epoch);
        let code = (home == here).then(|| self.context.pins.as_ref().map(|cipher| cipher.payment_code(&params.code)));
        let purchase = Purchase {
            msisdn: owner.msisdn,
            home,
            epoch,
            location,
            product: params.product,
            quantity: 1,
            amount: params.amount,
            reference: Some(params.reference),
            account: AccountSelector::Id(owner.account),
            channel: Channel::Pos,
            password_check: None,
            kind: mpss_domain::PurchaseKind::Till(Box::new(TillSale {
                terminal: params.terminal,
                code: code.flatten(),
            })),
        };
        let command = Command::PlaceOrder(purchase);
        let placed = self.context.propose(&request, command).await?;
        self.complete_payment(accepted(placed)?, params.code, slot).await
    }

    /// Completes the payment of a placed order.
    async fn complete_payment(
        &self,
        placed: Reply,
        code: CodeDigits,
        slot: Option<PaymentSlot>,
    ) -> Result<Reply, RequestError> {
        match placed.outcome {
            Outcome::Order(_) if code.home() == self.context.province => self.paid_here(placed).await,
            Outcome::Order(order) => {
                // `apply` has accepted the buyer's location.
                let presence = Presence::In(self.context.province);
                self.request_payment(order, placed, PayerCredential::Code(code), presence, slot).await
            }
            _ => Ok(placed),
        }
    }

    async fn owner_of(&self, caller: &Caller, code: &CodeDigits) -> Result<CodeOwner, RequestError> {
        let home = code.home();
        if home == self.context.province {
            let row = self.home.code_owner(caller, None, code).await?;
            return Ok(CodeOwner { msisdn: row.msisdn, account: row.account });
        }
        if !self.context.is_connected(home) {
            return Err(RequestError::not_connected(home));
        }
        match self.context.dispatch.code_owner(home, code.reveal()).await {
            Ok(owner) => owner.map_err(RequestError::refused),
            // This was only a lookup, so it cannot have had an effect.
            Err(error) => {
                tracing::warn!(%home, %error, "cannot look up the owner of a payment code");
                Err(RequestError::Unavailable(format!("province {home} did not return the owner of the payment code")))
            }
        }
    }
}
