//! Queries for terminals, their sales and the subscribers' allowances.

use crate::base::ids::{IssuedId, Msisdn, OrderId, SpId, TerminalId};
use crate::base::money::Money;
use crate::base::order_reference::OrderReference;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::tills::{Allowance, SaleRecord, SignIn, Terminal};
use crate::state::State;

impl State {
    /// Returns a till or a sign, unless it was blocked more than 30 days ago.
    #[must_use]
    pub fn terminal(&self, id: TerminalId) -> Option<&Terminal> {
        self.compliance.tills.terminals.get(&id)
    }

    /// Returns the device whose token has this digest, unless it is blocked.
    #[must_use]
    pub fn terminal_with(&self, digest: &[u8; 32]) -> Option<TerminalId> {
        self.compliance.tills.by_digest.get(digest).copied()
    }

    /// Returns an SP's tills and signs that were registered after the one with the id `after`, oldest first.
    pub fn terminals_of(&self, sp: SpId, after: Option<TerminalId>) -> impl Iterator<Item = &Terminal> {
        let first = TerminalId::from_bits(after.map_or(0, |id| id.bits().saturating_add(1)));
        let keys = self.compliance.tills.by_sp.iter_from((sp, first)).map(|(key, ())| *key);
        keys.take_while(move |key| key.0 == sp).filter_map(move |key| self.terminal(key.1))
    }

    /// Returns the till or sign at which an order was placed.
    #[must_use]
    pub fn terminal_of(&self, order: OrderId) -> Option<TerminalId> {
        let rows = &self.compliance.tills.of_order;
        if rows.is_empty() { None } else { rows.get(&order).copied() }
    }

    /// Returns `true` if an order was placed at a printed sign.
    #[must_use]
    pub fn is_at_sign(&self, order: OrderId) -> bool {
        self.terminal_of(order).and_then(|id| self.terminal(id)).is_some_and(|row| row.terms.kind.is_sign())
    }

    /// Returns what a till's reference stands for. `None` if the sale has not arrived, was refused without an order, or
    /// is past its retention. The caller must have loaded the rows of [`crate::cold::NaturalKey::Reference`].
    #[must_use]
    pub fn till_sale(&self, terminal: TerminalId, reference: OrderReference) -> Option<SaleRecord> {
        let order = self.order_by_reference(self.terminal(terminal)?.terms.sp, reference);
        match order.filter(|order| self.terminal_of(order.id) == Some(terminal)) {
            Some(order) => Some(SaleRecord::Placed(order.id)),
            None => self.compliance.tills.cancelled.get(&(terminal, reference)).map(|()| SaleRecord::Cancelled),
        }
    }

    /// Returns the retained sales of a terminal that are older than `before`, newest first.
    pub fn sales_at(&self, terminal: TerminalId, before: Option<OrderId>) -> impl Iterator<Item = OrderId> {
        let first = before.map_or(0, |id| (!id.bits()).saturating_add(1));
        let rows = self.compliance.tills.recent.iter_from((terminal, first));
        rows.take_while(move |(key, _)| key.0 == terminal).map(|(key, ())| OrderId::from_bits(!key.1))
    }

    /// Returns what remains of a subscriber's allowance on `day`, in fen.
    #[must_use]
    pub fn allowance_left(&self, msisdn: Msisdn, allowance: Allowance, day: BusinessDay) -> Money {
        let policy = &self.compliance.policy.tills;
        let limit = match allowance {
            Allowance::PasswordFree => policy.password_free_daily,
            Allowance::Signs => policy.sign_daily,
        };
        let used = self.compliance.tills.used.get(&(day, (msisdn, allowance))).copied().unwrap_or(Money::ZERO);
        (limit - used).max(Money::ZERO)
    }

    /// Returns `true` unless the subscriber has turned password-free codes off.
    #[must_use]
    pub fn allows_password_free(&self, msisdn: Msisdn) -> bool {
        let mut accounts = self.subscriber(msisdn).into_iter().flat_map(|row| row.accounts).flatten();
        accounts.all(|account| self.compliance.tills.password_only.get(&account).is_none())
    }

    /// Returns the end of the period in which the session that began at `session` gets codes without the password, if
    /// it includes `now`. A sign-out and a change of the password, the SIM or the owner end it.
    #[must_use]
    pub fn password_free_until(&self, msisdn: Msisdn, session: LogTime, now: LogTime) -> Option<LogTime> {
        let (version, today) = (self.subscriber(msisdn)?.credential.session_version(), now.business_day());
        let rows = &self.compliance.tills.sign_ins;
        let SignIn { until, version: at_sign_in, session: renewed } =
            *rows.get(&(today.next(), msisdn)).or_else(|| rows.get(&(today, msisdn)))?;
        // A stolen session must not profit from its owner's next sign-in.
        let own_end = session.plus_ms(self.compliance.policy.tills.password_free_ms);
        let until = if renewed == Some(session) { until } else { until.min(own_end) };
        (now < until && at_sign_in == version && self.allows_password_free(msisdn)).then_some(until)
    }
}
