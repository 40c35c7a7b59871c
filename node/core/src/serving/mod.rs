//! Operations of the serving province, which takes orders from subscribers of any province.
//!
//! ```text
//!  local   PlaceOrder with the password's verification result: order and payment in one step
//!  remote  PlaceOrder ─▶ order `paying`, payment id issued ─▶ request to home ─▶ RecordPayment
//!                              └─ if this node crashes or the response is lost, the leader's
//!                                 effect worker finds the order and resolves it
//! ```
//!
//! `apply` decides whether an order is allowed, so that a retry gets the same refusal. The lookups here only determine
//! the route.

use std::time::Duration;

use mpss_domain::command;
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::fulfilment::shipping::Recipient;
use mpss_domain::orders::ReversalReason;
use mpss_domain::orders::confirmation::ConfirmationRequest;
use mpss_domain::{
    AccountSelector, Channel, Command, Money, Msisdn, OrderId, OrderReference, Outcome, PasswordCheck, ProductId,
    ProvinceId, Purchase, Refusal, Reply,
};
use mpss_routing::Route;
use mpss_secrets::password::authorization::PayerProof;

use crate::caller::CallerRequest;
use crate::context::Context;
use crate::home::Home;
use crate::home::password_check::{Owner, propose_bound};
use crate::password_request::PasswordRequest;
use crate::recipients;
use crate::request_error::{RequestError, accepted};

mod bills;
mod by_code;
mod charges;
mod location;
mod password_encryption;
mod payment;
mod settling;

pub use bills::BillDetails;
pub use by_code::OrderByCode;
pub use charges::ChargeRequest;
use location::Buyer;
pub use location::Location;
use payment::PayerCredential;
pub(crate) use payment::{confirmation_message, product_note};

/// Time that a reversal or refund waits for the home province's acknowledgement, so that the response is usually final.
const SETTLING_WAIT: Duration = Duration::from_secs(2);

/// Time that an order waits for the rail, so that the response usually states whether it is paid.
const RAIL_WAIT: Duration = Duration::from_secs(5);

/// The serving-province service of a node.
#[derive(Clone)]
pub struct Serving {
    context: Context,
    home: Home,
}

/// A request to place an order.
#[derive(Debug, Clone)]
pub struct PlaceOrder {
    /// The buyer's number.
    pub msisdn: Msisdn,
    /// Id of a product of this province.
    pub product: ProductId,
    /// Quantity.
    pub quantity: u32,
    /// An open amount, in fen; `None` for the price.
    pub amount: Option<Money>,
    /// The SP's own number for the order.
    pub reference: Option<Box<OrderReference>>,
    /// The account to debit.
    pub account: AccountSelector,
    /// The buyer's password, or its authorization. `None` for a bill paid without one, and for a purchase confirmed by SMS.
    pub password: Option<PayerProof>,
    /// The channel of the request.
    pub channel: Channel,
    /// The location of the request.
    pub location: Location,
    /// Kind of purchase, and its data.
    pub kind: OrderKind,
}

/// Kind of purchase, and its data.
#[derive(Debug, Clone)]
pub enum OrderKind {
    /// A plain purchase without further data.
    Plain,
    /// The bill to pay, as the payer saw it.
    Bill(Bill),
    /// The recipient of a shipped product, and the total in fen if the buyer has stated it.
    Recipient(Recipient, Option<Money>),
    /// The payer confirms by SMS instead of giving a password.
    Consent {
        /// If `true`, the money is only held.
        reserve: bool,
    },
    /// A plain purchase that is refused unless its total is this amount.
    Quoted(Money),
    /// A payment at this printed sign.
    Sign(mpss_domain::base::ids::TerminalId),
}

/// The buyer's password input.
struct PasswordInput {
    /// `true` if no password was given: a bill paid without one, or a purchase confirmed by SMS.
    is_absent: bool,
    /// The payment password, until it is sent to the home province.
    password: Option<PayerProof>,
}

/// Route of a purchase by this replica's number plan.
#[derive(Debug, Clone, Copy)]
struct OrderRoute {
    home: ProvinceId,
    epoch: u64,
    /// `local`, `roaming`, `national`, or `refused` if `apply` will refuse the order.
    name: &'static str,
}

impl Serving {
    /// Creates the service.
    #[must_use]
    pub fn new(context: Context, home: Home) -> Self {
        Self { context, home }
    }

    /// Places an order and pays it: in one step for a local subscriber, otherwise by a request to the home province
    /// while the caller waits. The order may still be `paying` on return, in which case the leader resolves it. If the
    /// home province is unreachable, the order is `reversing`: a reversal is queued, which prevents a late debit.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn place_order(&self, request: CallerRequest, mut params: PlaceOrder) -> Result<Reply, RequestError> {
        let timer = self.context.service_levels.time_purchase(&*self.context.env.clock);
        // Moved out, so that it is zeroized once it is verified or encrypted, not only when the response is sent.
        let mut input = PasswordInput { is_absent: params.password.is_none(), password: params.password.take() };
        let mut bound =
            PasswordRequest::new(&self.context, request, Owner::Number(params.msisdn), input.password.as_ref());
        loop {
            let result = self.route_and_place(&bound.request, &mut params, &mut input).await;
            let is_final = bound.is_final(&self.context, &result, input.password.as_ref()).await;
            let result = match is_final {
                Ok(true) => result,
                Ok(false) => continue,
                Err(error) => Err(error),
            };
            timer.finish(&result);
            return result;
        }
    }

    async fn route_and_place(
        &self,
        request: &CallerRequest,
        params: &mut PlaceOrder,
        input: &mut PasswordInput,
    ) -> Result<Reply, RequestError> {
        if let OrderKind::Bill(bill) = params.kind {
            params.kind = OrderKind::Bill(self.check_bill(request, params.product, bill).await?);
        }
        let order_route = self.resolve_route(params)?;
        let first = self.try_place(request, params, input, order_route).await;
        let result = match first {
            // This replica's number plan was outdated when the route was chosen.
            Err(RequestError::Refused { refusal: Refusal::NotHome, .. }) => {
                self.context.replica.read_linearizable(|_| ()).await?;
                self.try_place(request, params, input, self.resolve_route(params)?).await
            }
            result => result,
        };
        let counter = match (order_route.name, result_name(&result)) {
            // Literal labels need no allocation.
            ("local", "accepted") => {
                metrics::counter!("mpss_purchases_total", "route" => "local", "result" => "accepted")
            }
            (route, result) => metrics::counter!("mpss_purchases_total", "route" => route, "result" => result),
        };
        counter.increment(1);
        result
    }

    async fn try_place(
        &self,
        request: &CallerRequest,
        params: &PlaceOrder,
        input: &mut PasswordInput,
        order_route: OrderRoute,
    ) -> Result<Reply, RequestError> {
        let &PlaceOrder { msisdn, product, quantity, account, channel, location, .. } = params;
        let OrderRoute { home, epoch, .. } = order_route;
        let confirms_later = matches!(params.kind, OrderKind::Consent { .. });
        let presence = self.locate(request, Buyer { msisdn, home, product, location, confirms_later }).await?;
        // The order of a buyer who is away is placed like any other, and the home province refuses it after checking the
        // password. An earlier refusal would tell anyone where the subscriber is.
        let location = presence.province_or(if confirms_later { home } else { self.context.province });
        let without_password = input.is_absent;
        let kind = match &params.kind {
            OrderKind::Plain => command::PurchaseKind::Plain,
            &OrderKind::Quoted(amount) => command::PurchaseKind::Quoted(amount),
            &OrderKind::Sign(sign) => command::PurchaseKind::Sign(sign),
            &OrderKind::Bill(bill) => command::PurchaseKind::Bill { bill: Box::new(bill), without_password },
            OrderKind::Recipient(to, quoted) => {
                command::PurchaseKind::Shipped(Box::new(recipients::encrypt(&self.context, msisdn, to)?), *quoted)
            }
            &OrderKind::Consent { reserve } => {
                command::PurchaseKind::Confirmed(ConfirmationRequest { code: self.home.six_digits(), reserve })
            }
        };
        let build = |check: Option<PasswordCheck>| {
            Command::PlaceOrder(Purchase {
                msisdn,
                home,
                epoch,
                location,
                product,
                quantity,
                amount: params.amount,
                reference: params.reference.clone(),
                account,
                channel,
                password_check: check,
                kind: kind.clone(),
            })
        };
        if matches!(params.kind, OrderKind::Consent { .. })
            && (home == self.context.province || self.is_connected(home))
        {
            // The subscriber has minutes to reply, so do not wait here.
            return self.propose(request, build(None)).await;
        }
        if home == self.context.province {
            let placed = match &input.password {
                // Only another province gets an authorization, so the two have different number plans.
                Some(PayerProof::Authorization(_)) => return Err(RequestError::refused(Refusal::NotHome)),
                Some(PayerProof::Password(password)) => {
                    let build = |check| build(Some(check));
                    let owner = Owner::Number(msisdn);
                    propose_bound(&self.context, request, owner, password.clone(), build).await?
                }
                None => self.propose(request, build(None)).await?,
            };
            return self.paid_here(placed).await;
        }
        if !self.is_connected(home) {
            // Do not record an order that could never complete.
            return Err(RequestError::not_connected(home));
        }
        let slot = self.payment_slot(home)?;
        // Fetch the key before recording anything: without it the payment could not be sent.
        let home_key = match input.password {
            Some(PayerProof::Password(_)) => self.key_for_request(request, home).await?,
            _ => None,
        };
        let placed = self.propose(request, build(None)).await?;
        let proof = match input.password.take() {
            Some(PayerProof::Password(password)) => PayerCredential::Password(password, home_key, home),
            Some(PayerProof::Authorization(text)) => {
                // It is no secret, and a repeated request is checked with it.
                input.password = Some(PayerProof::Authorization(text.clone()));
                PayerCredential::Authorization(text)
            }
            None if input.is_absent => PayerCredential::Bill,
            // An earlier attempt has sent the password, and the leader resolves its payment.
            None => return Ok(placed),
        };
        match placed.outcome {
            Outcome::Order(order) => self.request_payment(order, placed, proof, presence, slot).await,
            _ => Ok(placed),
        }
    }

    fn is_connected(&self, home: ProvinceId) -> bool {
        self.context.is_connected(home)
    }

    /// Finds the buyer's home province by this replica's number plan.
    fn resolve_route(&self, params: &PlaceOrder) -> Result<OrderRoute, RequestError> {
        let here = self.context.province;
        self.context.replica.read(|state| {
            let plan = state.plan();
            if plan.epoch == 0 {
                return Err(RequestError::Unavailable("no number plan is installed yet".into()));
            }
            let scope = state.product(params.product).map(|product| product.terms().scope);
            let route =
                scope.map(|scope| mpss_routing::route(plan, params.msisdn, here, scope, params.location.unverified()));
            Ok(match route {
                Some(Ok(Route::Local { epoch })) => OrderRoute { home: here, epoch, name: "local" },
                Some(Ok(Route::Roaming { home, epoch })) => OrderRoute { home, epoch, name: "roaming" },
                Some(Ok(Route::National { home, epoch })) => OrderRoute { home, epoch, name: "national" },
                Some(Err(_)) | None => {
                    let home = plan.home_of(params.msisdn).unwrap_or(here);
                    OrderRoute { home, epoch: plan.epoch, name: "refused" }
                }
            })
        })
    }

    /// Reverses an order. Returns when the money is back, or after a timeout while the reversal is still in flight. The
    /// reversal is retried until the home province acknowledges it.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn reverse_order(
        &self,
        request: CallerRequest,
        order: OrderId,
        reason: ReversalReason,
        note: String,
    ) -> Result<Reply, RequestError> {
        let reply =
            self.propose(&request, Command::ReverseOrder(command::ReverseOrder { order, reason, note })).await?;
        Ok(self.settled_reversal(order, reply).await)
    }

    /// Reverses an order if `amount` is all of it and it can still be reversed, and refunds `amount` otherwise. Waits like
    /// [`Self::reverse_order`] and [`Self::refund_order`].
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn reverse_or_refund(
        &self,
        request: CallerRequest,
        order: OrderId,
        amount: Money,
        note: String,
    ) -> Result<Reply, RequestError> {
        let command = Command::ReverseOrRefundOrder(command::RefundOrder { order, amount, note });
        let reply = self.propose(&request, command).await?;
        match reply.outcome {
            Outcome::Order(_) => Ok(self.settled_reversal(order, reply).await),
            Outcome::Refund(_, refund) => self.settled_refund(order, refund, reply).await,
            _ => Ok(reply),
        }
    }

    /// Refunds `amount` of an order. Returns when the money is back or the home province has refused, or after a
    /// timeout.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn refund_order(
        &self,
        request: CallerRequest,
        order: OrderId,
        amount: Money,
        note: String,
    ) -> Result<Reply, RequestError> {
        let reply = self.propose(&request, Command::RefundOrder(command::RefundOrder { order, amount, note })).await?;
        match reply.outcome {
            Outcome::Refund(_, refund) => self.settled_refund(order, refund, reply).await,
            _ => Ok(reply),
        }
    }

    async fn propose(&self, request: &CallerRequest, command: Command) -> Result<Reply, RequestError> {
        accepted(self.context.propose(request, command).await?)
    }

    /// Returns the home-province service of the same node.
    #[must_use]
    pub fn home(&self) -> &Home {
        &self.home
    }
}

/// Returns the metric label for a result.
fn result_name(result: &Result<Reply, RequestError>) -> &'static str {
    match result {
        Ok(_) => "accepted",
        Err(RequestError::Refused { refusal, .. }) => refusal.code(),
        Err(RequestError::Malformed { code, .. }) => code,
        Err(RequestError::CredentialEnded(_)) => "credential_invalid",
        Err(RequestError::Busy { .. }) => "busy",
        Err(RequestError::Unavailable(_)) => "unavailable",
        Err(RequestError::DiskSpaceLow) => "disk_space_low",
        Err(RequestError::ApprovalPending { .. }) => "waiting",
        Err(RequestError::EncryptionKey(_)) => "encryption_key_unavailable",
        Err(RequestError::Unknown) => "unknown",
        Err(RequestError::RecordLost) => "record_lost",
    }
}

#[cfg(test)]
mod tests;
