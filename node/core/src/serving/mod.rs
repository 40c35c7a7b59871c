//! The serving side: takes orders, whoever's subscriber buys.
//!
//! ```text
//!  local      PlaceOrder with the password's verdict: order and payment in one step
//!  elsewhere  PlaceOrder ─▶ order `paying`, payment id issued ─▶ home is asked ─▶ RecordPayment
//!                                 └─ whatever happens to this node or the answer: the leader's
//!                                    effect worker finds the order and resolves it
//! ```
//!
//! Whether the order may be taken at all is decided by `apply`, so that the same request gets the
//! same refusal; what is looked up here only says whom to ask.

use std::time::Duration;

use mpss_domain::command;
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::fulfilment::shipping::Recipient;
use mpss_domain::orders::ReversalReason;
use mpss_domain::orders::confirmation::ConfirmationRequest;
use mpss_domain::{
    AccountSelector, Channel, LogTime, Money, Msisdn, OrderId, Outcome, PasswordVerdict, ProductId, ProvinceId,
    Purchase, Refusal, Reply, Verb,
};
use mpss_routing::Route;
use mpss_secrets::password::PaymentPassword;

use crate::caller::CallerRequest;
use crate::context::Context;
use crate::home::Home;
use crate::home::judging::{Owner, propose_judged};
use crate::request_error::{RequestError, accepted};

mod bills;
mod by_code;
mod charges;
mod password_way;
mod payment;
mod settling;

pub use bills::BillStanding;
pub use by_code::OrderByCode;
pub use charges::AskCharge;
use payment::Proof;
pub(crate) use payment::{confirmation_message, goods_note};

/// How long the answer to a reversal or refund waits for the home province's acknowledgement, so that
/// the usual answer is final.
const SETTLING_WAIT: Duration = Duration::from_secs(2);

/// How long the answer to an order waits for whoever has the buyer's money, so that the usual answer says
/// whether it is paid.
const RAIL_WAIT: Duration = Duration::from_secs(5);

/// The serving side of a node.
#[derive(Clone)]
pub struct Serving {
    context: Context,
    home: Home,
}

/// A purchase.
#[derive(Debug, Clone)]
pub struct PlaceOrder {
    /// The buyer's number.
    pub msisdn: Msisdn,
    /// Id of a product of this province.
    pub product: ProductId,
    /// Quantity.
    pub quantity: u32,
    /// The account to debit.
    pub account: AccountSelector,
    /// The buyer's payment password; `None` for a bill that is to go without, and when the buyer is asked by text.
    pub password: Option<PaymentPassword>,
    /// The door.
    pub channel: Channel,
    /// The province the buyer is in now.
    pub location: ProvinceId,
    /// Kind of purchase, and its data.
    pub with: PurchaseKind,
}

/// Kind of purchase, and its data.
#[derive(Debug, Clone)]
pub enum PurchaseKind {
    /// Nothing.
    Nothing,
    /// The bill it pays, as the payer saw it.
    Bill(Bill),
    /// Recipient of the goods.
    Recipient(Recipient),
    /// The payer is asked by text; there is no password.
    Consent {
        /// The money is only set aside.
        reserve: bool,
    },
}

/// The buyer's password or code, as typed.
struct Typed {
    /// Nothing: a bill that is to go without, or the buyer is asked by text.
    without: bool,
    /// The payment password, until it is on its way.
    password: Option<PaymentPassword>,
}

/// Route of a purchase by this replica's number plan.
#[derive(Debug, Clone, Copy)]
struct Way {
    home: ProvinceId,
    epoch: u64,
    /// `local`, `roaming`, `national`, or `refused` when `apply` is going to refuse it.
    name: &'static str,
}

impl Serving {
    /// The serving side of a node.
    #[must_use]
    pub fn new(context: Context, home: Home) -> Self {
        Self { context, home }
    }

    /// Takes an order and sees to its payment: in one step when this is also home, else by asking the
    /// home province while the caller waits. The order may still be `paying` when this returns; it is
    /// then driven on by the leader. When the home province can not be reached the order is
    /// `reversing`: the reversal is stored and forwarded, so the payment can never be made later.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn place_order(&self, request: CallerRequest, mut ask: PlaceOrder) -> Result<Reply, RequestError> {
        if let PurchaseKind::Bill(bill) = ask.with {
            ask.with = PurchaseKind::Bill(self.check_bill(&request, ask.product, bill).await?);
        }
        // Kept apart, so that it is wiped once it is judged or sealed and not when the buyer is answered.
        let mut typed = Typed { without: ask.password.is_none(), password: ask.password.take() };
        let way = self.way(&ask)?;
        let first = self.take(&request, &ask, &mut typed, way).await;
        let result = match first {
            // The number plan changed between look and log: this replica's was the old one.
            Err(RequestError::Refused { refusal: Refusal::NotHome, .. }) => {
                self.context.replica.read_linearizable(|_| ()).await?;
                self.take(&request, &ask, &mut typed, self.way(&ask)?).await
            }
            result => result,
        };
        metrics::counter!("mpss_purchases_total", "way" => way.name, "result" => result_name(&result)).increment(1);
        result
    }

    async fn take(
        &self,
        request: &CallerRequest,
        ask: &PlaceOrder,
        typed: &mut Typed,
        way: Way,
    ) -> Result<Reply, RequestError> {
        let &PlaceOrder { msisdn, product, quantity, account, channel, location, .. } = ask;
        let Way { home, epoch, .. } = way;
        let code = self.home.six_digits();
        let without_password = typed.without;
        let verb = |verdict: Option<PasswordVerdict>| {
            let kind = match &ask.with {
                PurchaseKind::Nothing => command::PurchaseKind::Plain,
                &PurchaseKind::Bill(bill) => command::PurchaseKind::Bill { bill: Box::new(bill), without_password },
                PurchaseKind::Recipient(to) => command::PurchaseKind::Shipped(Box::new(to.clone())),
                &PurchaseKind::Consent { reserve } => {
                    command::PurchaseKind::Confirmed(ConfirmationRequest { code, reserve })
                }
            };
            Verb::PlaceOrder(Purchase {
                msisdn,
                home,
                epoch,
                location,
                product,
                quantity,
                account,
                channel,
                verdict,
                kind,
            })
        };
        if matches!(ask.with, PurchaseKind::Consent { .. })
            && (home == self.context.province || self.is_connected(home))
        {
            // The subscriber has minutes: nobody waits for the answer here.
            return self.propose(request, verb(None)).await;
        }
        if home == self.context.province {
            let taken = match &typed.password {
                Some(password) => {
                    let verb = |verdict| verb(Some(verdict));
                    let owner = Owner::Number(msisdn);
                    propose_judged(&self.context, request, owner, password.clone(), verb).await?
                }
                None => self.propose(request, verb(None)).await?,
            };
            return self.paid_here(taken).await;
        }
        if !self.is_connected(home) {
            // Nothing is recorded that could only wait for ever.
            return Err(RequestError::not_connected(home));
        }
        // Before anything is recorded: without the key nothing could be sent.
        let home_key = match typed.without {
            true => None,
            false => Some(self.key_for_request(request, home).await?),
        };
        let taken = self.propose(request, verb(None)).await?;
        let proof = match (typed.password.take(), home_key) {
            (Some(password), Some(key)) => Proof::Password(password, key, home),
            _ => Proof::Bill,
        };
        match taken.outcome {
            Outcome::Order(order) => self.ask_home_to_pay(order, taken, proof).await,
            _ => Ok(taken),
        }
    }

    fn is_connected(&self, home: ProvinceId) -> bool {
        self.context.is_connected(home)
    }

    /// Finds the buyer's home province by this replica's number plan.
    fn way(&self, ask: &PlaceOrder) -> Result<Way, RequestError> {
        let here = self.context.province;
        let wall = LogTime(self.context.seams.clock.wall_ms());
        self.context.replica.read(|state| {
            let (plan, at) = (state.plan(), state.now().max(wall));
            if plan.epoch == 0 {
                return Err(RequestError::Unavailable("no number plan is in force yet".into()));
            }
            let scope = state.product(ask.product).map(|product| product.terms().scope);
            let route = scope.map(|scope| mpss_routing::route(plan, at, ask.msisdn, here, scope, ask.location));
            Ok(match route {
                Some(Ok(Route::Local { epoch })) => Way { home: here, epoch, name: "local" },
                Some(Ok(Route::Roaming { home, epoch })) => Way { home, epoch, name: "roaming" },
                Some(Ok(Route::National { home, epoch })) => Way { home, epoch, name: "national" },
                Some(Err(_)) | None => {
                    let home = plan.home_of(ask.msisdn, at).map_or(here, |belonging| belonging.home);
                    Way { home, epoch: plan.epoch, name: "refused" }
                }
            })
        })
    }

    /// Reverses an order. Answers when the money is back, or after a bounded wait while the reversal
    /// is still on its way: it is stored and forwarded until the home province acknowledges it.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn reverse_order(
        &self,
        request: CallerRequest,
        order: OrderId,
        reason: ReversalReason,
        note: String,
    ) -> Result<Reply, RequestError> {
        let reply = self.propose(&request, Verb::ReverseOrder(command::ReverseOrder { order, reason, note })).await?;
        Ok(self.settled_reversal(order, reply).await)
    }

    /// Refunds an order, whole or in part. Answers when the money is back or the home province has
    /// refused, or after a bounded wait.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn refund_order(
        &self,
        request: CallerRequest,
        order: OrderId,
        amount: Money,
        note: String,
    ) -> Result<Reply, RequestError> {
        let reply = self.propose(&request, Verb::RefundOrder(command::RefundOrder { order, amount, note })).await?;
        match reply.outcome {
            Outcome::Refund(_, refund) => self.settled_refund(order, refund, reply).await,
            _ => Ok(reply),
        }
    }

    async fn propose(&self, request: &CallerRequest, verb: Verb) -> Result<Reply, RequestError> {
        accepted(self.context.propose(request, verb).await?)
    }

    /// The home side of the same node.
    #[must_use]
    pub fn home(&self) -> &Home {
        &self.home
    }
}

/// The word for a result, for metrics.
fn result_name(result: &Result<Reply, RequestError>) -> &'static str {
    match result {
        Ok(_) => "taken",
        Err(RequestError::Refused { refusal, .. }) => refusal.code(),
        Err(RequestError::Malformed { code, .. }) => code,
        Err(RequestError::Busy { .. }) => "busy",
        Err(RequestError::Unavailable(_)) => "unavailable",
        Err(RequestError::Waiting { .. }) => "waiting",
        Err(RequestError::SealKey(_)) => "seal_key_unavailable",
        Err(RequestError::Unknown) => "unknown",
    }
}

#[cfg(test)]
mod tests;
