//! 购买, placing an order (source §4.2, §6.3).
//!
//! ```text
//!  local home      checks ─▶ debit, order, payment, SMS and delivery request in one step,
//!                            or a refusal that creates no order
//!  remote home     checks ─▶ order in `paying`; request to home ─▶ RecordPayment ─▶ delivery request
//!  from the vault  as above, and the same step reserves the cards; delivered once paid
//! ```
//!
//! All checks run before any money moves, in the following order. The state machine first checks the request id
//! ([`Refusal::DuplicateRequest`]). The serving province then checks:
//!
//! 1. quantity and amount, including the maximum number of cards per order and the product's maximum bill amount:
//!    [`Refusal::AmountOutOfRange`]. A free product is sold one unit at a time, and is never reserved. An open amount
//!    is for one unit too.
//! 2. the number: [`Refusal::UnknownNumber`], [`Refusal::ForeignOperator`], [`Refusal::NotHome`]
//! 3. the product: [`Refusal::ProductNotFound`]; at a till or a sign, [`sales::check_sale`];
//!    [`Refusal::ReferenceUsed`]; [`Refusal::ProductNotPublished`]; the stated amount: [`check_amount`]
//! 4. its SP: [`Refusal::SpSuspended`], [`Refusal::TransactionNotAllowed`]
//! 5. the scope: [`Refusal::NotVisible`]; the amount that the buyer expects: [`Refusal::PriceChanged`];
//!    then the limits of the SP's grade: [`Refusal::SpLimitExceeded`], [`Refusal::PasswordNeeded`]
//! 6. the vault's stock: [`Refusal::OutOfStock`], or [`Refusal::PasswordNeeded`] if it is too low to await a
//!    confirmation; the bill: [`Refusal::BillNeeded`], [`Refusal::NotForBills`],
//!    [`Refusal::BillBeingPaid`], [`Refusal::BillPaid`]; the recipient: [`Refusal::RecipientNeeded`],
//!    [`Refusal::ProductNotShippable`]; with a payment code, [`Refusal::BarcodeLicenceMissing`] and
//!    the product's kind: [`Refusal::NotPayPerUse`]; the SP's
//!    backlog: [`Refusal::SpBusy`]; the draw of a bet: [`Refusal::DrawClosed`]; the connection to another home
//!    province: [`Refusal::ProvinceDisconnected`], and its backlog: [`Refusal::ProvinceBusy`]
//!
//! The home province then runs [`payer::check_payer`], for local and remote orders alike. With a payment code,
//! [`payment_codes::present::check_code`] replaces step 7. Up to that step, a number without an account gets the same
//! refusals as any other.
//!
//! 7. the password: [`Refusal::PasswordLocked`], [`Refusal::PasswordChanged`], [`Refusal::WrongPassword`]; for a bill
//!    without a password: [`Refusal::PasswordLocked`], [`Refusal::PasswordNeeded`], which also replaces steps 9 to 11
//! 8. the account: [`Refusal::AccountNotFound`], [`Refusal::AccountKindUnsupported`]
//! 9. the blocklist; the account's status: [`Refusal::AccountPending`], [`Refusal::AccountFrozen`], [`Refusal::AccountClosed`]
//! 10. the account's limits, or for a bill the bill limits: [`Refusal::PerPaymentLimitExceeded`], then
//!     [`Refusal::DailyLimitExceeded`], which also limits the number of free orders; the automatic limit; the
//!     spending limits of the person
//! 11. funds: [`Refusal::InsufficientFunds`]; the cooling-off period: [`Refusal::RestrictedAfterReset`],
//!     [`Refusal::LimitAfterResetExceeded`]; step-up and velocity: [`Refusal::StepAtCounter`], [`Refusal::TooFrequent`],
//!     [`Refusal::StepUpUnavailable`], [`Refusal::SimTooNew`]. An order that needs an SMS code then awaits its
//!     confirmation, which repeats steps 7 to 11.
//!
//! At a sign, [`Refusal::SignLimitExceeded`] comes last.

use crate::accounts::payer::{Authorization, DebitContext};
use crate::accounts::{Language, payer};
use crate::base::ids::{EffectId, OrderId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::blocklist;
use crate::compliance::debit_facts::Purpose;
use crate::compliance::tills::{Allowance, allowances, sales};
use crate::controls::MovementKind;
use crate::controls::step::{MovementRequest, Party};
use crate::fulfilment::lottery::{Draw, draws};
use crate::fulfilment::pin_cards::reservation::CARDS_PER_ORDER_MAX;
use crate::fulfilment::{bills, payment_codes, pin_cards, shipping};
use crate::number_plan::home_check;
use crate::number_plan::visibility::{Scope, visible};
use crate::orders;
use crate::orders::by_phone::PhoneOrder;
use crate::orders::by_phone_steps;
use crate::orders::confirmation::StepUpSubject;
use crate::orders::confirmation::request::{PendingDebit, Reason};
use crate::orders::progress::TIMELINE_USUAL;
use crate::orders::{Channel, Order, OrderEvent, OrderStatus, Purchase, PurchaseKind, confirmation, debit, references};
use crate::partners::admission;
use crate::products::{ProductRef, ProductStatus, Terms};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::support::rejections;

/// The product data that an order needs: version, SP, scope and total amount.
#[derive(Clone, Copy)]
struct Quote {
    product: ProductRef,
    sp: SpId,
    scope: Scope,
    amount: Money,
    /// Whether the product is sold from the card vault.
    from_vault: bool,
    /// The draw of a bet; `None` for other products.
    draw: Option<Draw>,
}

/// Places an order.
///
/// # Errors
/// Those listed in the module documentation, in that order.
pub(crate) fn place_order(state: &mut State, purchase: &Purchase) -> Result<Outcome, Refusal> {
    let place = if purchase.home == state.province { place_local } else { place_remote };
    let placed = check_purchase(state, purchase).and_then(|quote| place(state, purchase, &quote));
    if let (PurchaseKind::Till(_), Ok(Outcome::Order(id))) = (&purchase.kind, &placed) {
        sales::shorten_wait(state, *id);
    }
    if let Ok(Outcome::Order(id)) = placed {
        follow_if_by_phone(state, purchase, id);
    }
    placed.inspect_err(|refusal| rejections::record::purchase_refused(state, purchase, *refusal))
}

/// Ensures that a local subscriber who has ordered by SMS or voice learns the result.
fn follow_if_by_phone(state: &mut State, purchase: &Purchase, id: OrderId) {
    if let (Channel::Sms | Channel::Ivr, &PurchaseKind::Quoted(amount)) = (purchase.channel, &purchase.kind)
        && let Some(product) = state.product_code(purchase.product)
    {
        let payment = state.order(id).expect("just placed").payment;
        let order = PhoneOrder { msisdn: purchase.msisdn, language: Language::default(), product, amount };
        by_phone_steps::follow(state, payment, order);
    }
}

/// Runs the serving province's checks (steps 1 to 6) and returns the quote.
fn check_purchase(state: &State, purchase: &Purchase) -> Result<Quote, Refusal> {
    let product = state.product(purchase.product);
    // Such a quantity is too large for any product, even at one fen.
    if purchase.quantity == 0 || i64::from(purchase.quantity) > Money::REQUEST_MAX.as_fen() {
        return Err(Refusal::AmountOutOfRange);
    }
    let amount = product.map(|product| {
        let terms = product.terms();
        let fits = match purchase.kind.bill() {
            Some(bill) => purchase.quantity == 1 && bill.amount <= terms.price,
            None => purchase.quantity == 1 || (purchase.amount.is_none() && !terms.has_open_amount),
        };
        purchase.total(terms).filter(|_| fits)
    });
    if let Some(amount) = amount {
        let amount = amount.ok_or(Refusal::AmountOutOfRange)?;
        let is_reservation = matches!(purchase.kind, PurchaseKind::Confirmed(terms) if terms.reserve);
        let is_stated = purchase.kind.bill().is_some() || purchase.amount.is_some();
        let may_be_free = purchase.quantity == 1 && !is_stated && !is_reservation;
        (if may_be_free { amount.check_price() } else { amount.check_request() })?;
    }
    let from_vault =
        product.is_some_and(|product| pin_cards::reservation::sells_from_vault(state, product.id, product.terms()));
    if from_vault && purchase.quantity > CARDS_PER_ORDER_MAX {
        return Err(Refusal::AmountOutOfRange);
    }
    if purchase.home.is_national() {
        return Err(Refusal::NotHome);
    }
    home_check::check_home(state, purchase.msisdn, purchase.home, purchase.epoch)?;
    let (Some(product), Some(Some(amount))) = (product, amount) else { return Err(Refusal::ProductNotFound) };
    let terminal = purchase.kind.terminal();
    if let Some(terminal) = terminal {
        sales::check_sale(state, terminal, purchase, product.terms())?;
    }
    let terms = product.terms();
    references::check_unused(state, terms.sp, purchase)?;
    if product.status != ProductStatus::Published {
        return Err(Refusal::ProductNotPublished);
    }
    check_amount(purchase, terms)?;
    MovementRequest { kind: MovementKind::Sale, payer: Party::Other, payee: Party::Merchant(terms.sp), amount }
        .check(state)?;
    visible(terms.scope, state.province, purchase.home, purchase.location).map_err(Refusal::NotVisible)?;
    if matches!(purchase.kind, PurchaseKind::Quoted(quoted) | PurchaseKind::Shipped(_, Some(quoted)) if quoted != amount)
    {
        return Err(Refusal::PriceChanged);
    }
    crate::compliance::merchants::limits::check_sale(state, terms.sp, purchase, amount)?;
    if from_vault && !pin_cards::reservation::has_in_stock(state, product.id, purchase.quantity) {
        return Err(Refusal::OutOfStock);
    }
    if from_vault
        && matches!(purchase.kind, PurchaseKind::Confirmed(_))
        && !pin_cards::reservation::may_reserve_unconfirmed(state, product.id, purchase.quantity)
    {
        return Err(Refusal::PasswordNeeded);
    }
    bills::queries::check_bill(state, terms, purchase.kind.bill().as_ref())?;
    shipping::steps::check_recipient(terms, purchase.kind.recipient())?;
    if !from_vault && terminal.is_none() {
        admission::check_sp(state, terms.sp, terms.delivery_deadline_ms)?;
    }
    Ok(Quote {
        product: ProductRef { id: product.id, version: product.versions.len() as u32 },
        sp: terms.sp,
        scope: terms.scope,
        amount,
        from_vault,
        draw: draws::open_draw(state, product.id, terms)?,
    })
}

/// Checks the amount that a purchase states against the terms that review has approved.
///
/// # Errors
/// With an open amount, [`Refusal::AmountNeeded`] if the seller states none, or [`Refusal::AmountAbovePrice`].
/// Otherwise [`Refusal::AmountNotOpen`] for any amount but the price, or [`Refusal::PriceChanged`] at a sign, whose page
/// has shown the price.
fn check_amount(purchase: &Purchase, terms: &Terms) -> Result<(), Refusal> {
    // A buyer who orders the product has chosen its price. A seller's omission must not take the maximum.
    if terms.has_open_amount && purchase.amount.is_none() && purchase.channel.is_seller_initiated() {
        return Err(Refusal::AmountNeeded);
    }
    match purchase.amount.filter(|amount| *amount != terms.price) {
        None => Ok(()),
        Some(amount) if terms.has_open_amount && amount < terms.price => Ok(()),
        Some(_) if terms.has_open_amount => Err(Refusal::AmountAbovePrice),
        Some(_) if matches!(purchase.kind, PurchaseKind::Sign(_)) => Err(Refusal::PriceChanged),
        Some(_) => Err(Refusal::AmountNotOpen),
    }
}

fn place_local(state: &mut State, purchase: &Purchase, quote: &Quote) -> Result<Outcome, Refusal> {
    let authorization = match purchase.kind {
        // The code is missing if the proposer assumed another home province; this refusal makes it retry.
        PurchaseKind::Till(ref sale) => Authorization::Code(sale.code.ok_or(Refusal::PasswordChanged)?, None),
        PurchaseKind::Bill { ref bill, without_password } => {
            Authorization::Bill(bill.customer, if without_password { None } else { Some(purchase.password()?) })
        }
        PurchaseKind::Plain | PurchaseKind::Shipped(..) | PurchaseKind::Quoted(_) | PurchaseKind::Sign(..) => {
            Authorization::Password(purchase.password()?)
        }
        PurchaseKind::Confirmed(terms) => {
            confirmation::request::check_confirmable(state, purchase.msisdn, quote.amount)?;
            let merchant = state.sp(quote.sp).expect("the purchase checks have looked up the SP").name.clone();
            return Ok(place_local_for_confirmation(state, purchase, quote, Reason::Consent(&merchant, terms)));
        }
    };
    let context = DebitContext::new(Purpose::Purchase, Party::Merchant(quote.sp));
    let payer = match payer::check_payer(state, purchase.msisdn, purchase.account, authorization, quote.amount, context)
    {
        Err(Refusal::SmsCodeNeeded) => {
            let subject = match &purchase.kind {
                PurchaseKind::Plain | PurchaseKind::Shipped(..) | PurchaseKind::Quoted(_) => StepUpSubject::Purchase,
                PurchaseKind::Bill { bill, .. } => StepUpSubject::Bill(bill.customer),
                // A confirmation would skip the rules of any other kind.
                _ => return Err(Refusal::StepUpUnavailable),
            };
            confirmation::request::check_step_up(state, purchase.msisdn)?;
            return Ok(place_local_for_confirmation(
                state,
                purchase,
                quote,
                Reason::StepUp { subject, reserve: false },
            ));
        }
        checked => checked?,
    };
    let is_at_sign = matches!(purchase.kind, PurchaseKind::Sign(..));
    if is_at_sign {
        allowances::check(state, purchase.msisdn, Allowance::Signs, quote.amount)?;
    }

    // All checks have passed; nothing below may fail.
    let mut order = new_order(state, purchase, quote);
    if let Authorization::Code(code, _) = authorization {
        payment_codes::present::use_code(state, code, order.payment, order.amount);
    }
    if is_at_sign {
        allowances::count(state, order.payment, order.msisdn, Allowance::Signs, order.amount);
    }
    orders::progress::order_event(state, &mut order, OrderEvent::Created);
    debit::pay_here(state, &mut order, payer, false);
    let id = order.id;
    state.orders.by_id.insert(id, order);
    Ok(Outcome::Order(id))
}

/// Places the order of a local buyer and requests the buyer's confirmation. All checks have passed.
fn place_local_for_confirmation(state: &mut State, purchase: &Purchase, quote: &Quote, reason: Reason<'_>) -> Outcome {
    let mut order = new_order(state, purchase, quote);
    let id = order.id;
    orders::progress::order_event(state, &mut order, OrderEvent::Created);
    orders::progress::order_event(state, &mut order, OrderEvent::ConfirmationRequested);
    let pending = PendingDebit {
        payment: order.payment,
        order: id,
        serving: state.province,
        msisdn: order.msisdn,
        account: order.account,
        amount: order.amount,
        epoch: order.epoch,
        title: debit::title_of(state, order.product),
    };
    state.orders.by_id.insert(id, order);
    confirmation::request::request_confirmation(state, pending, reason);
    Outcome::Order(id)
}

fn place_remote(state: &mut State, purchase: &Purchase, quote: &Quote) -> Result<Outcome, Refusal> {
    MovementRequest {
        kind: MovementKind::RoamingSale,
        payer: Party::Province(purchase.home),
        payee: Party::Merchant(quote.sp),
        amount: quote.amount,
    }
    .check(state)?;
    admission::check_province(state, purchase.home)?;

    // All checks have passed; nothing below may fail.
    let mut order = new_order(state, purchase, quote);
    let id = order.id;
    orders::progress::order_event(state, &mut order, OrderEvent::Created);
    if let PurchaseKind::Confirmed(terms) = purchase.kind {
        orders::progress::await_remote_confirmation(state, &mut order);
        if terms.reserve {
            state.orders.reservations.insert(id, ());
        }
        state.orders.by_id.insert(id, order);
        return Ok(Outcome::Order(id));
    }
    orders::progress::order_event(state, &mut order, OrderEvent::PaymentRequested);
    // The request handler contacts the home province immediately. The effect worker takes over only if no response has
    // been recorded by the takeover time.
    let takeover = state.now.plus_ms(state.policy.payment_takeover_ms);
    let resolve = Effect::ResolvePayment { order: id, home: order.home };
    order.pending_effect = state.add_effect_not_before(takeover, resolve);
    order.wait_deadline = state.now.plus_ms(state.policy.payment_timeout_ms);
    state.timers.insert(Timer::new(order.wait_deadline, TimerKind::PaymentTimeout(id)), ());
    state.orders.by_id.insert(id, order);
    Ok(Outcome::Order(id))
}

fn new_order(state: &mut State, purchase: &Purchase, quote: &Quote) -> Order {
    let (id, payment) = state.ids.issue_pair(state.now, state.province);
    let order = Order {
        id,
        payment,
        msisdn: purchase.msisdn,
        home: purchase.home,
        location: purchase.location,
        product: quote.product,
        sp: quote.sp,
        scope: quote.scope,
        quantity: purchase.quantity,
        amount: quote.amount,
        account: purchase.account,
        channel: purchase.channel,
        epoch: purchase.epoch,
        status: OrderStatus::Created,
        refunded: Money::ZERO,
        refund_pending: Money::ZERO,
        booked: false,
        deliver_by: LogTime(0),
        pending_effect: EffectId(0),
        wait_deadline: LogTime(0),
        timeline: Vec::with_capacity(TIMELINE_USUAL),
    };
    blocklist::hooks::alert_sp(state, quote.sp);
    if let Some(reference) = &purchase.reference {
        references::record(state, &order, **reference);
    }
    if quote.from_vault {
        pin_cards::reservation::reserve_cards(state, &order);
    }
    if let Some(draw) = quote.draw {
        draws::bet_on(state, &order, draw);
    }
    match &purchase.kind {
        PurchaseKind::Plain | PurchaseKind::Confirmed(_) | PurchaseKind::Quoted(_) => {}
        PurchaseKind::Bill { bill, .. } => bills::queries::hold_bill(state, &order, **bill),
        PurchaseKind::Shipped(recipient, _) => shipping::order_hooks::create_shipment(state, &order, recipient),
        PurchaseKind::Till(sale) => sales::record_sale(state, order.id, sale.terminal),
        PurchaseKind::Sign(sign) => sales::record_sale(state, order.id, *sign),
    }
    order
}
