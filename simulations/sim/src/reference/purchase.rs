//! Purchases in the serving province (购买; source §4.2, §6.3). Refusals are checked in this order: quantity and amount,
//! number, product, terminal, reference, open amount, SP, scope, stock, bill, recipient, draw; then, for a local buyer,
//! the payer.

use mpss_domain::base::ids::{IssuedId, TerminalId};
use mpss_domain::compliance::tills::{SaleRecord, Terminal};
use mpss_domain::fulfilment::shipping::Shipment;
use mpss_domain::orders::OrderEvent;
use mpss_domain::orders::confirmation::StepUpSubject;
use mpss_domain::products::{Application, ProductRef, ProductStatus, Terms};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{
    Channel, Effect, EffectId, HiddenReason, LogTime, Money, Order, OrderId, OrderReference, OrderStatus, Outcome,
    ProvinceId, Purchase, PurchaseKind, Refusal, Scope, SpId,
};

use super::confirmations::Reason;
use super::orders::is_final;
use super::payer::Authorization;
use super::payments::Debit;
use super::pin_cards::CARDS_PER_ORDER_MAX;
use super::products::newest_terms;
use super::rows::OrderDetails;
use super::shipping::check_recipient;
use super::step::{Step, require};

/// Number of waiting orders below which no order is refused because its SP or home province is busy.
const ALWAYS_ADMITTED: usize = 64;

impl<'a> Step<'a> {
    pub(super) fn place_order(&mut self, purchase: &Purchase) -> Result<Outcome, Refusal> {
        let amount = self.total_of(purchase)?;
        let terms = self.check_sale(purchase, amount)?;
        let draw = self.open_draw(purchase.product, terms)?;
        let details = OrderDetails {
            reference: purchase.reference.as_deref().copied(),
            bill: purchase.kind.bill(),
            draw,
            terminal: purchase.kind.terminal(),
            shipment: purchase.kind.recipient().map(|to| Shipment {
                to: Some(to.clone()),
                sent: None,
                received_at: None,
            }),
            ..OrderDetails::default()
        };
        let id = if purchase.home == self.province {
            self.place_local(purchase, amount, details)?
        } else {
            self.place_remote(purchase, amount, details)?
        };
        // A till must have its answer in time.
        let answer_by = self.after_ms(self.before.compliance_policy().tills.answer_within_ms);
        let order = self.order_mut(id);
        if matches!(purchase.kind, PurchaseKind::Till(_)) && order.status == OrderStatus::Paying {
            order.wait_deadline = order.wait_deadline.min(answer_by);
        }
        Ok(Outcome::Order(id))
    }

    /// Returns the amount of a purchase. A quantity can be too large even for an unknown product.
    fn total_of(&self, purchase: &Purchase) -> Result<Money, Refusal> {
        let terms = self.before.product(purchase.product).map(newest_terms);
        let price = terms.map_or(Money::fen(1), |terms| terms.price);
        let bill = purchase.kind.bill().filter(|_| terms.is_some());
        let stated = bill.map(|bill| bill.amount).or(purchase.amount.filter(|_| terms.is_some()));
        let is_one_unit = stated.is_some() || terms.is_some_and(|terms| terms.has_open_amount);
        let is_reservation = matches!(purchase.kind, PurchaseKind::Confirmed(request) if request.reserve);
        let fen = i128::from(stated.unwrap_or(price).as_fen()) * i128::from(purchase.quantity);
        let is_free = price == Money::ZERO && purchase.quantity == 1 && stated.is_none() && !is_reservation;
        // The price of a bill product is the maximum amount of one bill.
        let is_valid = (fen > 0 || is_free)
            && fen <= i128::from(Money::REQUEST_MAX.as_fen())
            && (purchase.quantity == 1 || !is_one_unit)
            && bill.is_none_or(|bill| bill.amount <= price)
            && (purchase.quantity <= CARDS_PER_ORDER_MAX || !self.sells_from_vault(purchase.product));
        require(is_valid, Refusal::AmountOutOfRange)?;
        Ok(Money::fen(i64::try_from(fen).expect("at most what one request may move")))
    }

    fn check_sale(&mut self, purchase: &Purchase, amount: Money) -> Result<&'a Terms, Refusal> {
        self.check_home(purchase.msisdn, purchase.home, purchase.epoch)?;
        let product = self.before.product(purchase.product).ok_or(Refusal::ProductNotFound)?;
        let terms = newest_terms(product);
        let terminal = purchase.kind.terminal();
        if let Some(terminal) = terminal {
            self.check_terminal(terminal, purchase, terms)?;
        }
        if let Some(other) = purchase.reference.as_deref().and_then(|used| self.order_with_reference(terms.sp, *used)) {
            // A till learns only of its own sales.
            let is_visible = terminal.is_none() || self.before.terminal_of(other) == terminal;
            return Err(Refusal::ReferenceUsed(is_visible.then_some(other)));
        }
        require(product.status == ProductStatus::Published, Refusal::ProductNotPublished)?;
        check_stated_amount(purchase, terms)?;
        self.check_sp_active(terms.sp)?;
        check_visible(terms.scope, self.province, purchase.home, purchase.location)?;
        if let PurchaseKind::Quoted(quoted) | PurchaseKind::Shipped(_, Some(quoted)) = purchase.kind {
            require(quoted == amount, Refusal::PriceChanged)?;
        }
        if self.sells_from_vault(product.id) {
            require(self.for_sale(product.id).len() >= purchase.quantity as usize, Refusal::OutOfStock)?;
        }
        // Unconfirmed orders may take only a part of the stock and of the SP's daily limit.
        let is_unconfirmed = matches!(purchase.kind, PurchaseKind::Confirmed(_));
        self.follow_refusal(|found| is_unconfirmed && found == Refusal::PasswordNeeded)?;
        self.check_bill(terms, purchase.kind.bill())?;
        check_recipient(terms, purchase.kind.recipient())?;
        self.follow_busy(Refusal::SpBusy, |order| order.status == OrderStatus::Delivering && order.sp == terms.sp)?;
        Ok(terms)
    }

    /// Follows the refusal for a busy partner. The model does not estimate throughput; it requires only that enough
    /// orders wait for that partner.
    fn follow_busy(&mut self, refusal: Refusal, is_waiting: impl Fn(&Order) -> bool) -> Result<(), Refusal> {
        let state = self.before;
        let waiting = || state.orders().filter(|order| is_waiting(order)).count();
        self.follow_refusal(|found| found == refusal && waiting() >= ALWAYS_ADMITTED)
    }

    /// Checks, in order: terminal, a reversal that has overtaken the sale, the product's SP and application.
    fn check_terminal(&self, id: TerminalId, purchase: &Purchase, terms: &Terms) -> Result<(), Refusal> {
        let is_sign = matches!(purchase.kind, PurchaseKind::Sign(_));
        let terminal = &self.usable_terminal(id, is_sign)?.terms;
        let sale = purchase.reference.as_deref().and_then(|reference| self.before.till_sale(id, *reference));
        require(sale != Some(SaleRecord::Cancelled), Refusal::SaleReversed)?;
        let is_on_sign = terminal.product == purchase.product || terminal.roaming_product == Some(purchase.product);
        require(terms.sp == terminal.sp && (is_on_sign || !is_sign), Refusal::ProductNotFound)?;
        require(terms.application == Application::PayPerUse, Refusal::NotPayPerUse)
    }

    pub(super) fn usable_terminal(&self, id: TerminalId, is_sign: bool) -> Result<&'a Terminal, Refusal> {
        let terminal = self.before.terminal(id).filter(|row| row.terms.kind.is_sign() == is_sign);
        let terminal = terminal.ok_or(Refusal::TerminalNotFound)?;
        require(terminal.blocked_at.is_none(), Refusal::TerminalBlocked).map(|()| terminal)
    }

    /// Returns the newest order of `sp` with a reference, if it is open or within the retention period.
    pub(super) fn order_with_reference(&self, sp: SpId, reference: OrderReference) -> Option<OrderId> {
        let mut newest_first = self.before.orders_before(LogTime(u64::MAX));
        let order =
            newest_first.find(|order| order.sp == sp && self.before.reference_of(order.id) == Some(reference))?;
        (!self.is_past_retention(order.id.issued_at()) || !is_final(order)).then_some(order.id)
    }

    fn place_local(&mut self, purchase: &Purchase, amount: Money, details: OrderDetails) -> Result<OrderId, Refusal> {
        // A node that sent neither a code nor a password check assumed another home province.
        let password = purchase.password_check.ok_or(Refusal::PasswordChanged);
        let (by, subject) = match &purchase.kind {
            PurchaseKind::Confirmed(request) => {
                self.check_confirmable(purchase.msisdn)?;
                let id = self.create_order(purchase, amount, details);
                self.event(id, OrderEvent::ConfirmationRequested);
                let sp = self.order_mut(id).sp;
                let merchant = self.before.sp(sp).map_or("", |sp| &sp.name);
                let debit = self.debit_of(id);
                self.request_confirmation(debit, Reason::Consent(merchant, *request));
                return Ok(id);
            }
            PurchaseKind::Till(sale) => (Authorization::Code(sale.code.ok_or(Refusal::PasswordChanged)?), None),
            PurchaseKind::Sign(_) => (Authorization::Password(password?), None),
            PurchaseKind::Bill { bill, without_password: true } => (Authorization::Bill(bill.customer, None), None),
            PurchaseKind::Bill { bill, .. } => {
                (Authorization::Bill(bill.customer, Some(password?)), Some(StepUpSubject::Bill(bill.customer)))
            }
            PurchaseKind::Plain | PurchaseKind::Shipped(..) | PurchaseKind::Quoted(_) => {
                (Authorization::Password(password?), Some(StepUpSubject::Purchase))
            }
        };
        let payer = self.check_payer(purchase.msisdn, purchase.account, by, amount)?;
        let step_up = self.follow_step_up(purchase.msisdn)?.zip(subject);
        let id = self.create_order(purchase, amount, details);
        if let Some((code, subject)) = step_up {
            self.event(id, OrderEvent::ConfirmationRequested);
            let debit = self.debit_of(id);
            self.request_confirmation(debit, Reason::StepUp { code, subject, reserve: false });
        } else {
            self.pay_here(id, payer, false);
        }
        Ok(id)
    }

    fn place_remote(&mut self, purchase: &Purchase, amount: Money, details: OrderDetails) -> Result<OrderId, Refusal> {
        let home = purchase.home;
        self.follow_busy(Refusal::ProvinceBusy, |order| order.status == OrderStatus::Paying && order.home == home)?;
        let id = self.create_order(purchase, amount, details);
        if let PurchaseKind::Confirmed(request) = purchase.kind {
            self.details_mut(id).is_reservation = request.reserve;
            self.await_remote_confirmation(id);
        } else {
            self.await_payment(id);
            let takeover = self.after_ms(self.before.policy().payment_takeover_ms);
            self.effects.push((takeover, Effect::ResolvePayment { order: id, home }));
        }
        Ok(id)
    }

    fn create_order(&mut self, purchase: &Purchase, amount: Money, mut details: OrderDetails) -> OrderId {
        let &Purchase { msisdn, home, epoch, location, quantity, account, channel, .. } = purchase;
        let product = self.before.product(purchase.product).expect("the sale was checked");
        let terms = newest_terms(product);
        let id = self.new_id(self.upcoming(|body| match body {
            JournalBody::OrderMoved { order, event: OrderEvent::Created } => Some(*order),
            _ => None,
        }));
        let order = Order {
            id,
            payment: self.new_id(self.found.state.order(id).map(|order| order.payment)),
            msisdn,
            home,
            location,
            product: ProductRef { id: product.id, version: product.versions.len() as u32 },
            sp: terms.sp,
            scope: terms.scope,
            quantity,
            amount,
            account,
            channel,
            epoch,
            status: OrderStatus::Created,
            refunded: Money::ZERO,
            refund_pending: Money::ZERO,
            booked: false,
            deliver_by: LogTime(0),
            pending_effect: EffectId(0),
            wait_deadline: LogTime(0),
            timeline: Vec::new(),
        };
        if self.sells_from_vault(product.id) {
            details.cards = Some(self.reserve_cards(&order));
        }
        self.rows.orders.insert(id, order);
        self.rows.order_details.insert(id, details);
        self.event(id, OrderEvent::Created);
        id
    }

    /// Returns the debit that a local order asks for.
    pub(super) fn debit_of(&mut self, id: OrderId) -> Debit {
        let order = self.order_mut(id).clone();
        let Order { payment, msisdn, account, amount, epoch, .. } = order;
        let title = self.terms_of(&order).title.clone();
        Debit { payment, order: id, serving: self.province, msisdn, account, amount, epoch, title }
    }
}

fn check_stated_amount(purchase: &Purchase, terms: &Terms) -> Result<(), Refusal> {
    let is_by_seller = matches!(purchase.channel, Channel::Pos | Channel::Isag | Channel::Api);
    match purchase.amount {
        None => require(!(terms.has_open_amount && is_by_seller), Refusal::AmountNeeded),
        Some(stated) if terms.has_open_amount => require(stated <= terms.price, Refusal::AmountAbovePrice),
        // The page of a sign has shown the price.
        Some(stated) if matches!(purchase.kind, PurchaseKind::Sign(_)) => {
            require(stated == terms.price, Refusal::PriceChanged)
        }
        Some(stated) => require(stated == terms.price, Refusal::AmountNotOpen),
    }
}

/// Checks that a subscriber of `home` who is in `location` may buy a product of `owner`.
pub(super) fn check_visible(
    scope: Scope,
    owner: ProvinceId,
    home: ProvinceId,
    location: ProvinceId,
) -> Result<(), Refusal> {
    let own_subscriber = home == owner;
    let hidden = match scope {
        Scope::National => return Ok(()),
        Scope::Local => (!own_subscriber).then_some(HiddenReason::NotHomeSubscriber),
        Scope::Roaming if own_subscriber => Some(HiddenReason::VisitorsOnly),
        Scope::Roaming => (location != owner).then_some(HiddenReason::NotVisiting),
    };
    hidden.map_or(Ok(()), |because| Err(Refusal::NotVisible(because)))
}
