//! Payment by one-time code (product §3 付费): the payer is asked at the province that the code names; from there on it
//! goes as any order.
//!
//! ```text
//!  code ─▶ home by its digits ─▶ whose, from which account ─┬─ here: PlaceOrder, order and payment in one step
//!                                                           └─ elsewhere: PlaceOrder ─▶ home is asked, with the code
//! ```
//!
//! The same request again is answered before the code is looked at: by then it is used.

use mpss_domain::fulfilment::payment_codes::Presenter;
use mpss_domain::{AccountSelector, Channel, Outcome, ProductId, ProvinceId, Purchase, Refusal, Reply, State, Verb};
use mpss_routing::CodeOwner;
use mpss_secrets::code_digits::CodeDigits;

use super::payment::Proof;
use super::{Serving, result_name};
use crate::caller::{Caller, CallerRequest};
use crate::request_error::{RequestError, accepted};

/// A purchase that is paid by a code.
#[derive(Debug, Clone)]
pub struct OrderByCode {
    /// Id of a product of this province.
    pub product: ProductId,
    /// Quantity.
    pub quantity: u32,
    /// The code.
    pub code: CodeDigits,
    /// The province the buyer is in now.
    pub location: ProvinceId,
}

impl Serving {
    /// Takes an order that is paid by a code; as [`Serving::place_order`].
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn place_by_code(&self, request: CallerRequest, ask: OrderByCode) -> Result<Reply, RequestError> {
        let result = self.take_by_code(request, ask).await;
        metrics::counter!("mpss_purchases_total", "way" => "code", "result" => result_name(&result)).increment(1);
        result
    }

    async fn take_by_code(&self, request: CallerRequest, ask: OrderByCode) -> Result<Reply, RequestError> {
        let look = |state: &State| {
            let sp = state.product(ask.product).map(|product| product.terms().sp);
            (request.id.and_then(|id| state.first_answer(id)), sp)
        };
        self.context.replica.recall_answer(request.id).await?;
        let (first, sp) = self.context.replica.read(look);
        if let Some(first) = first {
            return self.seen_to(accepted(first)?, ask.code).await;
        }
        let sp = sp.ok_or(RequestError::refused(Refusal::ProductNotFound))?;
        let owner = self.owner_of(&request.caller, &ask.code, Presenter::Sp(sp)).await?;
        let here = self.context.province;
        let home = ask.code.home();
        let epoch = self.context.replica.read(|state| state.plan().epoch);
        let code = (home == here).then(|| self.context.pins.as_ref().map(|safe| safe.payment_code(&ask.code)));
        let purchase = Purchase {
            msisdn: owner.msisdn,
            home,
            epoch,
            location: ask.location,
            product: ask.product,
            quantity: ask.quantity,
            account: AccountSelector::Id(owner.account),
            channel: Channel::Pos,
            verdict: None,
            kind: mpss_domain::PurchaseKind::Code(code.flatten()),
        };
        let verb = Verb::PlaceOrder(purchase);
        let taken = self.context.propose(&request, verb).await?;
        self.seen_to(accepted(taken)?, ask.code).await
    }

    /// Waits for the payment of an order that is taken.
    async fn seen_to(&self, taken: Reply, code: CodeDigits) -> Result<Reply, RequestError> {
        match taken.outcome {
            Outcome::Order(_) if code.home() == self.context.province => self.paid_here(taken).await,
            Outcome::Order(order) => self.ask_home_to_pay(order, taken, Proof::Code(code)).await,
            _ => Ok(taken),
        }
    }

    async fn owner_of(&self, caller: &Caller, code: &CodeDigits, by: Presenter) -> Result<CodeOwner, RequestError> {
        let home = code.home();
        if home == self.context.province {
            let row = self.home.whose_code(caller, by, code).await?;
            return Ok(CodeOwner { msisdn: row.msisdn, account: row.account });
        }
        if !self.context.is_connected(home) {
            return Err(RequestError::not_connected(home));
        }
        match self.context.dispatch.whose_code(home, code.reveal()).await {
            Ok(owner) => owner.map_err(RequestError::refused),
            // It was a question: nothing can have happened.
            Err(error) => {
                tracing::warn!(%home, %error, "whose code it is could not be asked");
                Err(RequestError::Unavailable(format!("province {home} does not say whose code it is")))
            }
        }
    }
}
