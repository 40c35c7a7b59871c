//! Construction and writing of CDRs. CDR numbers are assigned only here.

use crate::accounting::cdrs::{Cdr, CdrKind, Goods, Source, files};
use crate::accounts::AccountKind;
use crate::base::ids::{AnyId, AwardId, IssuedId, Msisdn, PaymentId};
use crate::base::money::Money;
use crate::orders::Order;
use crate::rails::call::Call;
use crate::rails::funding::FundingSource;
use crate::state::State;
use crate::state::journal::JournalBody;

impl State {
    /// Returns the product details for the CDRs of an order accepted by this province.
    #[must_use]
    pub fn goods_of(&self, order: &Order) -> Option<Goods> {
        let &Order { sp, quantity, channel, scope, location, .. } = order;
        let application = self.terms_of(order)?.application;
        Some(Goods { sp, product: order.product.id, quantity, application, channel, scope, location })
    }
}

/// Returns a stored-value CDR with all optional fields empty.
pub(crate) fn plain(state: &State, kind: CdrKind, msisdn: Msisdn, amount: Money) -> Cdr {
    Cdr {
        number: 0,
        kind,
        asked_at: state.now,
        msisdn,
        other: None,
        account: AccountKind::StoredValue,
        source: Source::Wallet,
        amount,
        tax: Money::ZERO,
        order: None,
        payment: None,
        event: None,
        goods: None,
        of_upp: false,
        serving: state.province,
        billing: None,
        call: None,
        reference: String::new(),
        outside: String::new(),
        reason: String::new(),
    }
}

impl Cdr {
    /// Sets the transfer, top-up or prize, and derives the request time and serving province from its id.
    pub(crate) fn about(self, id: impl IssuedId) -> Self {
        let serving = id.province().unwrap_or(self.serving);
        Self { event: Some(AnyId::of(id)), asked_at: id.issued_at(), serving, ..self }
    }

    /// Fills in the details of a payment, or of its reversal or refund.
    pub(crate) fn for_payment(mut self, state: &State, id: PaymentId) -> Self {
        let notes = &state.entry.notes;
        (self.payment, self.asked_at) = (Some(id), id.issued_at());
        self.serving = id.province().unwrap_or(self.serving);
        self.order = self.order.or_else(|| state.payment(id)?.order);
        let order = || self.order.and_then(|order| state.order(order));
        self.goods = match notes.goods {
            Some((payment, goods)) if payment == id => Some(goods),
            _ if self.serving == state.province => order().and_then(|order| state.goods_of(order)),
            _ => state.accounting.cdrs.goods.get(&id).copied(),
        };
        if self.kind == CdrKind::Reversal {
            let noted = notes.reason.filter(|(payment, _)| *payment == id).map(|(_, reason)| reason);
            let reason = noted.or_else(|| Some(order()?.reversal()?.1));
            reason.map_or("", |reason| reason.name()).clone_into(&mut self.reason);
        }
        if self.goods.is_none()
            && let Some(number) = state.rails.upp.numbers.get(&id).copied().or(notes.upp)
        {
            (self.of_upp, self.outside) = (true, number.to_string());
        }
        self
    }

    /// Fills in the details of a prize, including the withheld tax.
    pub(crate) fn for_prize(self, state: &State, id: AwardId) -> Self {
        let noted = state.entry.notes.tax.filter(|(award, _)| *award == id).map(|(_, tax)| tax);
        let tax =
            state.award(id).map(|award| award.tax).or(noted).or_else(|| state.accounting.cdrs.taxes.get(&id).copied());
        let order = state.prize(id).map(|prize| prize.order);
        let goods = order.and_then(|order| state.goods_of(state.order(order)?));
        Self { tax: tax.unwrap_or_default(), order, goods, ..self.about(id) }
    }

    /// Fills in the call that moved money into or out of stored value.
    pub(crate) fn through(self, call: &Call) -> Self {
        Self { source: Source::Rail(call.rail), call: Some(call.id), reference: call.reference.clone(), ..self }
    }

    /// Fills in the call and the external account on which it moved money.
    pub(crate) fn outside_by(self, state: &State, call: &Call) -> Self {
        let account = state.account(call.account).map_or(self.account, |account| account.kind);
        let billing = match state.link(call.account).map(|link| &link.means) {
            Some(FundingSource::PhoneBill(billing)) => Some(*billing),
            _ => None,
        };
        Self { account, billing, ..self.through(call) }
    }
}

/// Numbers and journals the CDR that `make` returns.
pub(crate) fn charge(state: &mut State, make: impl FnOnce(&State) -> Cdr) {
    let cdr = make(state);
    let rows = &mut state.accounting.cdrs;
    rows.last += 1;
    rows.wallets += i128::from(cdr.wallet_change().as_fen());
    rows.open = Some((rows.open.map_or(state.now, |(first, _)| first), state.now));
    state.entry.record(None, JournalBody::Charged(Box::new(Cdr { number: rows.last, ..cdr })));
    files::end_if_full(state);
}
