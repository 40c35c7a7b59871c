//! Reservations (预留): a confirmed hold, of which the SP later charges all or a part.

use mpss_domain::command::{ChargeReservation, ReservedPart};
use mpss_domain::orders::OrderEvent;
use mpss_domain::{AccountStatus, Money, Order, OrderId, OrderStatus, Outcome, Refusal};

use super::step::{Step, require};

/// Time that an SP has to charge a reservation, in ms.
const RESERVED_MS: u64 = 3_600_000;

impl Step<'_> {
    /// Marks an order as reserved until its time, or that of its hold, ends.
    pub(super) fn reserved(&mut self, id: OrderId) {
        self.event(id, OrderEvent::Reserved);
        let order = self.order_mut(id).clone();
        let limit = self.hold_limit(&order).map(|_| self.delivery_limit(&order));
        let expiry = self.after_ms(RESERVED_MS);
        let order = self.order_mut(id);
        order.deliver_by = limit.unwrap_or(order.deliver_by);
        order.wait_deadline = limit.map_or(expiry, |limit| limit.min(expiry));
    }

    /// Checks, in order: order, status, amount, SP, the payer's account, whole sets of cards, reference. A partial charge
    /// is captured at once, and a full one on delivery.
    pub(super) fn charge_reservation(&mut self, charge: &ChargeReservation) -> Result<Outcome, Refusal> {
        let id = charge.order;
        let order = self.known_order(id)?;
        require(!matches!(order.status, OrderStatus::Reversing | OrderStatus::Reversed), Refusal::AlreadyReversed)?;
        require(order.status == OrderStatus::Reserved, Refusal::WrongOrderStatus)?;
        let (quantity, amount) = self.part_of(&order, charge.part)?;
        self.check_sp_active(order.sp)?;
        let is_local = order.home == self.province;
        if is_local {
            self.check_chargeable(&order)?;
        } else {
            charge.home_check.unwrap_or(Err(Refusal::WrongOrderStatus))?;
        }
        let rest = order.amount - amount;
        let details = self.details_mut(id).clone();
        require(rest == Money::ZERO || details.cards.is_none(), Refusal::WholeUnitsOnly)?;
        if let Some(&reference) = charge.reference.as_deref().filter(|_| details.reference.is_none()) {
            let other = self.order_with_reference(order.sp, reference);
            require(other.is_none(), Refusal::ReferenceUsed(other))?;
            self.details_mut(id).reference = Some(reference);
        }

        self.end_wait(id);
        let row = self.order_mut(id);
        row.quantity = quantity;
        row.amount = amount;
        self.event(id, OrderEvent::Charged(amount));
        if is_local {
            if rest.is_positive() {
                self.capture(order.payment, amount);
            }
            self.paid(id);
        } else {
            self.memory.uncaptured.insert(id);
            if rest.is_positive() {
                self.request_capture(id, rest);
            }
            self.book_payment(id);
        }
        Ok(Outcome::Order(id))
    }

    /// Returns the quantity and the amount of a part. Without an open amount, it is whole units.
    fn part_of(&self, order: &Order, part: ReservedPart) -> Result<(u32, Money), Refusal> {
        let unit = i128::from(order.amount.as_fen() / i64::from(order.quantity));
        let fen = match part {
            ReservedPart::All => order.amount.as_fen().into(),
            ReservedPart::Units(units) => unit * i128::from(units),
            ReservedPart::Amount(amount) => amount.as_fen().into(),
        };
        require(fen > 0 && fen <= order.amount.as_fen().into(), Refusal::AmountOutOfRange)?;
        let amount = Money::fen(fen as i64);
        if self.terms_of(order).has_open_amount {
            return Ok((1, amount));
        }
        require(fen % unit == 0, Refusal::AmountNotOpen).map(|()| ((fen / unit) as u32, amount))
    }

    fn check_chargeable(&self, order: &Order) -> Result<(), Refusal> {
        let account = self.payment(order.payment).and_then(|payment| self.account(payment.account?));
        let account = account.ok_or(Refusal::PaymentNotFound)?;
        require(self.before.former_owner_of(account.id).is_none(), Refusal::AccountClosed)?;
        require(!matches!(account.status, AccountStatus::Frozen { .. }), Refusal::AccountFrozen)
    }
}
