//! Construction and writing of CDRs. CDR numbers are assigned only here.

use crate::accounting::cdrs::{Cdr, CdrKind, ProductDetails, Source, files};
use crate::accounts::AccountKind;
use crate::base::ids::{AnyId, AwardId, IssuedId, Msisdn, PaymentId};
use crate::base::money::Money;
use crate::orders::Order;
use crate::rails::call::Call;
use crate::rails::funding::FundingSource;
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::statistics::count;

impl State {
    /// Returns the product details for the CDRs of an order accepted by this province.
    #[must_use]
    pub fn product_details_of(&self, order: &Order) -> Option<ProductDetails> {
        let &Order { sp, quantity, channel, scope, location, .. } = order;
        let application = self.terms_of(order)?.application;
        Some(ProductDetails { sp, product: order.product.id, quantity, application, channel, scope, location })
    }
}

/// Returns a stored-value CDR with all optional fields empty.
pub(crate) fn plain(state: &State, kind: CdrKind, msisdn: Msisdn, amount: Money) -> Cdr {
    Cdr {
        number: 0,
        kind,
        requested_at: state.now,
        msisdn,
        other: None,
        account: AccountKind::StoredValue,
        source: Source::Wallet,
        amount,
        tax: Money::ZERO,
        order: None,
        payment: None,
        event: None,
        product_details: None,
        is_upp: false,
        serving: state.province,
        billing: None,
        call: None,
        reference: String::new(),
        external_id: String::new(),
        reason: String::new(),
    }
}

impl Cdr {
    /// Sets the transfer, top-up or prize, and derives the request time and serving province from its id.
    pub(crate) fn about(self, id: impl IssuedId) -> Self {
        let serving = id.province().unwrap_or(self.serving);
        Self { event: Some(AnyId::of(id)), requested_at: id.issued_at(), serving, ..self }
    }

    /// Fills in the details of a payment, or of its reversal or refund.
    pub(crate) fn for_payment(mut self, state: &State, id: PaymentId) -> Self {
        let notes = &state.entry.notes;
        (self.payment, self.requested_at) = (Some(id), id.issued_at());
        self.serving = id.province().unwrap_or(self.serving);
        self.order = self.order.or_else(|| state.payment(id)?.order);
        let order = || self.order.and_then(|order| state.order(order));
        self.product_details = match notes.product_details {
            Some((payment, product_details)) if payment == id => Some(product_details),
            _ if self.serving == state.province => order().and_then(|order| state.product_details_of(order)),
            _ => state.accounting.cdrs.product_details.get(&id).copied(),
        };
        if self.kind == CdrKind::Reversal {
            let noted = notes.reason.filter(|(payment, _)| *payment == id).map(|(_, reason)| reason);
            let reason = noted.or_else(|| Some(order()?.reversal()?.1));
            reason.map_or("", |reason| reason.name()).clone_into(&mut self.reason);
        }
        if self.product_details.is_none()
            && let Some(number) = state.rails.upp.numbers.get(&id).copied().or(notes.upp)
        {
            (self.is_upp, self.external_id) = (true, number.to_string());
        }
        self
    }

    /// Fills in the details of a prize, including the withheld tax.
    pub(crate) fn for_prize(self, state: &State, id: AwardId) -> Self {
        let noted = state.entry.notes.tax.filter(|(award, _)| *award == id).map(|(_, tax)| tax);
        let tax =
            state.award(id).map(|award| award.tax).or(noted).or_else(|| state.accounting.cdrs.taxes.get(&id).copied());
        let order = state.prize(id).map(|prize| prize.order);
        let product_details = order.and_then(|order| state.product_details_of(state.order(order)?));
        Self { tax: tax.unwrap_or_default(), order, product_details, ..self.about(id) }
    }

    /// Fills in the call that moved money into or out of stored value.
    pub(crate) fn via_call(self, call: &Call) -> Self {
        Self { source: Source::Rail(call.rail), call: Some(call.id), reference: call.reference.clone(), ..self }
    }

    /// Fills in the call and the external account on which it moved money.
    pub(crate) fn via_external(self, state: &State, call: &Call) -> Self {
        let account = state.account(call.account).map_or(self.account, |account| account.kind);
        let billing = match state.link(call.account).map(|link| link.source) {
            Some(FundingSource::PhoneBill(billing)) => Some(billing),
            _ => None,
        };
        Self { account, billing, ..self.via_call(call) }
    }
}

/// Numbers and journals the CDR that `make` returns.
pub(crate) fn charge(state: &mut State, make: impl FnOnce(&State) -> Cdr) {
    let cdr = make(state);
    count::charged(state, &cdr);
    let rows = &mut state.accounting.cdrs;
    rows.last += 1;
    rows.wallets += i128::from(cdr.wallet_change().as_fen());
    rows.open = Some((rows.open.map_or(state.now, |(first, _)| first), state.now));
    state.entry.record(None, JournalBody::Charged(Box::new(Cdr { number: rows.last, ..cdr })));
    files::close_if_full(state);
}
