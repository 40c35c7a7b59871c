//! Purchases by product code. The home province receives the request, and the province in the code places the order.

use mpss_domain::accounts::Language;
use mpss_domain::command::{ClosePhoneOrder, OpenPhoneOrder};
use mpss_domain::number_plan::visibility::visible;
use mpss_domain::orders::OrderEvent;
use mpss_domain::orders::by_phone::PhoneOrder;
use mpss_domain::products::{Application, ProductStatus};
use mpss_domain::sms::reply::{Offer, SmsReply};
use mpss_domain::{
    AccountKind, AccountSelector, Channel, Command, Money, Msisdn, Order, Outcome, ProductCode, ProvinceId, Refusal,
    Reply, Request, State,
};
use mpss_runtime::BoxFuture;
use mpss_secrets::password::authorization::PayerProof;

use super::messages::{MessageResult, OFFERS_PATH, ORDERS_PATH, OfferMessage, OrderMessage, send};
use super::{OperationResult, SelfService};
use crate::caller::CallerRequest;
use crate::home::authorization::{AgreedPayment, PaymentSubject, phone_order_key};
use crate::request_error::{RequestError, accepted};
use crate::serving::{Location, OrderKind, PlaceOrder, Serving};

/// Maximum length of a title or a name from another province, in characters.
const NAME_CHARS_MAX: usize = 100;

/// A request to buy a product by its code.
#[derive(Debug, Clone)]
pub struct OrderByProductCode {
    /// The buyer's number.
    pub msisdn: Msisdn,
    /// The product's code.
    pub product: ProductCode,
    /// Number of units.
    pub quantity: u32,
    /// The total that the buyer has agreed to.
    pub amount: Money,
    /// The account to debit; `None` for the default account.
    pub kind: Option<AccountKind>,
    /// The buyer's password in the home province, and its authorization in any other.
    pub proof: PayerProof,
    /// SMS or voice.
    pub channel: Channel,
    /// The province that first received the request.
    pub received_in: ProvinceId,
}

/// Returns the offer of one of this province's products to a subscriber of `home`. The subscriber's location is checked
/// only at purchase.
///
/// # Errors
/// The refusal that an order would get, also for a bill or shipped goods, which need more input than a phone's keys.
pub fn offer_of(state: &State, code: ProductCode, home: ProvinceId) -> Result<Offer, Refusal> {
    let product = state.product_by_code(code).and_then(|id| state.product(id)).ok_or(Refusal::ProductNotFound)?;
    if product.status != ProductStatus::Published {
        return Err(Refusal::ProductNotPublished);
    }
    let terms = product.terms();
    let sp = state.sp(terms.sp).filter(|sp| !sp.suspended).ok_or(Refusal::SpSuspended)?;
    visible(terms.scope, state.province(), home, state.province()).map_err(Refusal::NotVisible)?;
    match terms.application {
        Application::BillPayment => Err(Refusal::BillNeeded),
        Application::Shopping => Err(Refusal::RecipientNeeded),
        _ => Ok(Offer { code, title: terms.title.clone(), merchant: sp.name.clone(), price: terms.price }),
    }
}

/// Returns `true` if an order's reversal began before it was paid.
fn is_abandoned(order: &Order) -> bool {
    let mut until_paid = order.timeline.iter().take_while(|entry| !matches!(entry.event, OrderEvent::Paid));
    until_paid.any(|entry| matches!(entry.event, OrderEvent::ReversalRequested(..)))
}

impl SelfService {
    /// Places an order for one of this province's products.
    ///
    /// # Errors
    /// [`RequestError`] if the order is refused or cannot be committed.
    pub fn sell(
        &self,
        request: CallerRequest,
        order: OrderByProductCode,
    ) -> BoxFuture<'_, Result<Reply, RequestError>> {
        Box::pin(async move {
            let OrderByProductCode { msisdn, product, quantity, amount, kind, proof, channel, received_in } = order;
            let found = self.context.replica.read_linearizable(move |state| state.product_by_code(product)).await?;
            let params = PlaceOrder {
                msisdn,
                product: found.ok_or(RequestError::refused(Refusal::ProductNotFound))?,
                quantity,
                amount: None,
                reference: None,
                account: kind.map_or(AccountSelector::Default, AccountSelector::Kind),
                password: Some(proof),
                channel,
                location: Location::unclaimed(received_in),
                kind: OrderKind::Quoted(amount),
            };
            let reply = Serving::new(self.context.clone(), self.home.clone()).place_order(request, params).await?;
            let Outcome::Order(id) = reply.outcome else { return Ok(reply) };
            let query = move |state: &State| state.order(id).is_some_and(is_abandoned);
            if self.context.replica.read_at_with_cold(reply.index, id, query).await.unwrap_or(false) {
                let refusal = Refusal::Unresolved;
                return Err(RequestError::Refused { refusal, order: Some(id), replayed: reply.replayed });
            }
            Ok(reply)
        })
    }

    pub(super) async fn offer(&self, buyer: Msisdn, code: ProductCode) -> Result<OperationResult, RequestError> {
        let here = self.context.province;
        if code.province() == here {
            let found = self.context.replica.read_linearizable(move |state| offer_of(state, code, here)).await?;
            return Ok(OperationResult::Reply(SmsReply::Offer(found.map_err(RequestError::refused)?)));
        }
        let message = OfferMessage { msisdn: buyer.to_string(), product_code: code.to_string() };
        let short = |text: String| text.chars().filter(|letter| !letter.is_control()).take(NAME_CHARS_MAX).collect();
        Ok(OperationResult::Reply(match send(&self.context, code.province(), OFFERS_PATH, &message).await {
            Ok(MessageResult::Offer { title, merchant, price_fen: fen })
                if (0..=Money::REQUEST_MAX.as_fen()).contains(&fen) =>
            {
                SmsReply::Offer(Offer { code, title: short(title), merchant: short(merchant), price: Money::fen(fen) })
            }
            Err(refused @ RequestError::Refused { .. }) => return Err(refused),
            _ => SmsReply::Unavailable,
        }))
    }

    /// Buys a product of any province. Once an order is recorded here, the state machine reports its end by SMS.
    pub(super) async fn buy(
        &self,
        request: CallerRequest,
        order: OrderByProductCode,
        language: Language,
    ) -> Result<OperationResult, RequestError> {
        if order.product.province() != self.context.province {
            return Box::pin(self.buy_elsewhere(request, order, language)).await;
        }
        match self.sell(request, order).await {
            Err(RequestError::Refused { refusal, order: Some(_), replayed }) => {
                Ok(OperationResult::NotBought { refusal, replayed })
            }
            result => result.map(OperationResult::Applied),
        }
    }

    /// Opens an order, sends it to the seller's province, and closes it. The result depends only on whether this province
    /// has accepted the payment in between, so it is certain even if the seller does not respond.
    async fn buy_elsewhere(
        &self,
        request: CallerRequest,
        order: OrderByProductCode,
        language: Language,
    ) -> Result<OperationResult, RequestError> {
        let OrderByProductCode { msisdn, product, amount, .. } = order;
        let serving = product.province();
        let id = request.id.expect("an SMS or a step of a call has a request id");
        let authorization = match order.proof {
            PayerProof::Password(password) => {
                let account = order.kind.map_or(AccountSelector::Default, AccountSelector::Kind);
                let agreed = AgreedPayment { account, amount, subject: PaymentSubject::PhoneOrder };
                self.home.authorize(&request.caller, id.key, msisdn, &password, serving, agreed).await?
            }
            PayerProof::Authorization(text) => text,
        };
        let message = OrderMessage {
            offer: OfferMessage { msisdn: msisdn.to_string(), product_code: product.to_string() },
            request_id: format!("{:032x}", id.key),
            quantity: order.quantity,
            amount_fen: amount.as_fen(),
            account_kind: order.kind.map(|kind| kind.name().to_owned()),
            authorization,
            channel: order.channel.name().to_owned(),
            received_in: order.received_in.to_string(),
        };
        let key = phone_order_key(msisdn, serving, id.key);
        let open = OpenPhoneOrder { key, order: PhoneOrder { msisdn, language, product, amount } };
        let opened = accepted(self.context.propose(&request, Command::OpenPhoneOrder(open)).await?)?;
        let reason = match send(&self.context, serving, ORDERS_PATH, &message).await {
            Err(RequestError::Refused { refusal, .. }) => refusal,
            _ => Refusal::Unresolved,
        };
        let is_spoken = order.channel == Channel::Ivr;
        let closing = CallerRequest::new(request.caller, Request { key: !id.key, ..id });
        let close = Command::ClosePhoneOrder(ClosePhoneOrder { key, reason, is_spoken });
        match self.context.propose(&closing, close).await {
            Ok(Reply { outcome: Outcome::PhoneOrderRefused(refusal), replayed, .. }) => {
                Ok(OperationResult::NotBought { refusal, replayed })
            }
            // The gateway repeats the step. An SMS must not fail: a late redelivery could count as a second order, and
            // the order's timer sends the reply.
            Err(error) if is_spoken => Err(error),
            _ => Ok(OperationResult::Applied(opened)),
        }
    }
}
