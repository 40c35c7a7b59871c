//! Maps Parlay X Payment operations to SP-initiated purchases, reservations and refunds. Business rules stay in
//! `apply`.
//!
//! The SP's `referenceCode` is the idempotency key: with the same content it gets the same response, with
//! other content it is refused. `reserveAmount` has no reference code, so its key is the header's `transactionId` or,
//! without one, its time stamp. The `referenceCode` of a charge is also the reference of its order.

use mpss_core::caller::{Caller, CallerRequest};
use mpss_core::request_error::{RequestError, accepted};
use mpss_core::serving::ChargeRequest;
use mpss_domain::cold::{ColdRef, NaturalKey};
use mpss_domain::command::ReservedPart;
use mpss_domain::orders::OrderEvent;
use mpss_domain::{
    AccountSelector, Channel, Money, Msisdn, Order, OrderId, OrderReference, Outcome, ProductId, Reply, Request, State,
};
use mpss_gateways::isag_sps::IsagSp;
use mpss_http::validation::field::QUANTITY_MAX;
use sha2::{Digest, Sha256};

use super::IsagParts;
use super::fault::{Code, Fault, unknown};
use super::header::RequestHeader;
use super::operation::{Charge, Operation};
use super::purchases::PurchaseStatus;

/// Context of one payment request: the authenticated SP and its SOAP header.
pub(super) struct Charging<'a> {
    pub(super) isag: &'a IsagParts,
    pub(super) sp: &'a IsagSp,
    pub(super) header: &'a RequestHeader,
    pub(super) caller: Caller,
}

/// Source of a request's idempotency key, unique per SP.
enum Name<'a> {
    /// The SP's reference code.
    Reference(&'a str),
    /// The SP's transaction id.
    Transaction(&'a str),
    /// The time stamp of the header.
    TimeStamp(&'a str),
    /// The reservation to release, which is released only once.
    Release(OrderId),
}

impl Charging<'_> {
    /// Performs the operation and returns the value of the response's `result` element, if it has one.
    pub(super) async fn perform(&self, operation: &Operation) -> Result<Option<String>, Fault> {
        match operation {
            Operation::ChargeAmount { charge, reference, .. } => {
                let request = self.request(&Name::Reference(reference), operation);
                self.purchase(request, operation, charge).await.map(|_| None)
            }
            Operation::ReserveAmount { charge, .. } => {
                let name = match (&self.header.transaction, &self.header.time_stamp) {
                    (Some(transaction), _) => Name::Transaction(transaction),
                    (None, Some(at)) => Name::TimeStamp(at),
                    // Without a key, a retry would create a second reservation.
                    (None, None) => return Err(Fault::input("transactionId")),
                };
                let request = self.request(&name, operation);
                let reserved = self.purchase(request, operation, charge).await;
                // A reused key came from the header, because this operation has no reference code.
                let rename_part =
                    |fault| if fault == Fault::input("referenceCode") { Fault::input("transactionId") } else { fault };
                reserved.map(|order| Some(order.to_string())).map_err(rename_part)
            }
            Operation::RefundAmount { charge, reference, .. } => {
                self.refund(self.request(&Name::Reference(reference), operation), operation, charge).await?;
                Ok(None)
            }
            Operation::ChargeReservation { reservation, charge, reference } => {
                let (order, has_open_amount) = self.reserved(reservation).await?;
                if charge.code.as_ref().is_some_and(|code| *code != order.product.id.to_string()) {
                    return Err(Fault::input("charge.code"));
                }
                // All units of an order have the same price, even after some were released.
                let price = order.amount.as_fen() / i64::from(order.quantity.max(1));
                let part = match charge.amount {
                    Some(amount) if has_open_amount => ReservedPart::Amount(amount),
                    Some(amount) => ReservedPart::Units(quantity_of(Money::fen(price), Some(amount))?),
                    None => ReservedPart::All,
                };
                let request = self.request(&Name::Reference(reference), operation);
                let reference = order_reference(reference)?;
                or_fault(self.isag.purchases.capture(request, order.id, part, reference).await)?;
                Ok(None)
            }
            Operation::ReleaseReservation { reservation } => {
                let (order, _) = self.reserved(reservation).await?;
                let request = self.request(&Name::Release(order.id), operation);
                or_fault(self.isag.purchases.release(request, order.id).await)?;
                Ok(None)
            }
            Operation::ReserveAdditionalAmount { reservation } => {
                self.reserved(reservation).await?;
                // The subscriber confirmed one amount; a higher amount needs a new purchase.
                Err(Code::Policy.with(["additional_amount_not_offered"]))
            }
        }
    }

    /// Starts a purchase, or finds the one that this request started earlier, and waits for the subscriber's
    /// confirmation.
    async fn purchase(&self, request: CallerRequest, operation: &Operation, charge: &Charge) -> Result<OrderId, Fault> {
        let (Operation::ChargeAmount { user, .. } | Operation::ReserveAmount { user, .. }) = operation else {
            unreachable!("only these two start a purchase")
        };
        let payer = self.header.fee_address.as_deref().map(Msisdn::parse_lenient);
        if payer.is_some_and(|payer| payer != Some(user.0)) {
            // The payer must be the subscriber who confirms.
            return Err(Fault::input("FA"));
        }
        let named = charge.code.as_deref().or(self.header.product.as_deref());
        let product = match named {
            Some(code) => code.parse::<ProductId>().map_err(|_| Fault::input("charge.code")),
            None => Err(Code::Charging.with([])),
        };
        let product_id = product.as_ref().ok().copied();
        let read = |state: &State| {
            let terms = product_id.and_then(|id| state.product(id)).map(|found| found.terms());
            let price = terms.filter(|terms| terms.sp == self.sp.sp).map(|terms| (terms.price, terms.has_open_amount));
            (request.id.and_then(|id| state.stored_reply(id)), price)
        };
        self.isag.context.replica.recall_response(request.id).await.map_err(RequestError::from)?;
        let (first, price) = self.isag.context.replica.read(read);
        // A repeated request is not validated again, because the price may have changed.
        let reply = match first {
            Some(first) => first,
            None => {
                let product = product?;
                let (price, has_open_amount) = price.ok_or_else(|| Fault::input("charge.code"))?;
                let reference = match operation {
                    Operation::ChargeAmount { reference, .. } => Some(order_reference(reference)?),
                    _ => None,
                };
                let charge_request = ChargeRequest {
                    sp: self.sp.sp,
                    product,
                    msisdn: user.0,
                    quantity: if has_open_amount { 1 } else { quantity_of(price, charge.amount)? },
                    amount: charge.amount.filter(|_| has_open_amount),
                    reference,
                    account: AccountSelector::Default,
                    channel: Channel::Isag,
                    reserve: matches!(operation, Operation::ReserveAmount { .. }),
                };
                self.isag.purchases.begin(request, charge_request).await?
            }
        };
        let Outcome::Order(order) = accepted(reply)?.outcome else { return Err(unknown()) };
        match self.isag.purchases.decided(order, self.isag.context.settings.isag.confirm_timeout()).await {
            PurchaseStatus::Agreed => Ok(order),
            PurchaseStatus::Refused(refusal) => Err(refusal.into()),
            PurchaseStatus::Open => Err(unknown()),
        }
    }

    /// Refunds all or part of the charge that `charge.code` names, by order id or reference code. All of it within the
    /// reversal window is a reversal (source §6.5.3).
    async fn refund(&self, request: CallerRequest, operation: &Operation, charge: &Charge) -> Result<(), Fault> {
        let Operation::RefundAmount { user, .. } = operation else { unreachable!("only this gives money back") };
        let code = charge.code.as_deref().ok_or_else(|| Code::Charging.with([]))?;
        let order = self.charged(code).await?;
        if order.msisdn != user.0 {
            return Err(Fault::input("endUserIdentifier"));
        }
        let amount = charge.amount.unwrap_or(order.amount);
        let note = charge.description.clone().unwrap_or_else(|| "refundAmount".to_owned());
        let reply = self.isag.serving.reverse_or_refund(request, order.id, amount, note).await;
        let reply = or_fault(reply)?;
        let refund = match reply.outcome {
            // The home province cannot refuse a reversal, so it is certain even while it is in flight.
            Outcome::Order(_) => return Ok(()),
            Outcome::Refund(_, refund) => refund,
            _ => return Err(unknown()),
        };
        let is_refunded = |event| matches!(event, OrderEvent::Refunded(id, _) if id == refund);
        let refunded =
            |state: &State| state.order(order.id)?.timeline.iter().find(|entry| is_refunded(entry.event)).map(drop);
        let refunded = self.isag.context.replica.read_at_with_cold(reply.index, order.id, refunded).await;
        // A refund that is still in flight is unknown: the payer's home province may yet refuse it.
        if matches!(refunded, Ok(Some(()))) { Ok(()) } else { Err(unknown()) }
    }

    /// Returns this SP's order whose id or reference is `code`, or that a `chargeReservation` with this reference code
    /// has charged.
    async fn charged(&self, code: &str) -> Result<Order, Fault> {
        let sp = self.sp.sp;
        let id = code.parse::<OrderId>().ok();
        let reference = code.parse().ok();
        let key = self.key(&Name::Reference(code));
        let read = |state: &State| {
            let order = match id.or_else(|| state.order_of_request(key)) {
                Some(id) => state.order(id),
                None => state.order_by_reference(sp, reference?),
            };
            order.filter(|order| order.sp == sp).cloned()
        };
        let mut names = vec![id.map_or(ColdRef::Request(key), ColdRef::from)];
        names.extend(reference.map(|reference| ColdRef::from(NaturalKey::Reference(sp, reference))));
        let replica = &self.isag.context.replica;
        replica.read_linearizable(|_| ()).await.map_err(RequestError::from)?;
        let found = replica.read_with_cold(&names, read).await.map_err(RequestError::from)?;
        found.ok_or_else(|| Fault::input("charge.code"))
    }

    /// Returns the order of one of this SP's reservations, and whether its amount is open.
    async fn reserved(&self, reservation: &str) -> Result<(Order, bool), Fault> {
        let none = || Fault::input("reservationIdentifier");
        let id: OrderId = reservation.parse().map_err(|_| none())?;
        let sp = self.sp.sp;
        let read = |state: &State| {
            let order = state.order(id).filter(|order| order.sp == sp)?;
            Some((order.clone(), state.terms_of(order)?.has_open_amount))
        };
        let found =
            self.isag.context.replica.read_linearizable_with_cold(id, read).await.map_err(RequestError::from)?;
        found.ok_or_else(none)
    }

    fn request(&self, name: &Name<'_>, operation: &Operation) -> CallerRequest {
        let content = serde_json::to_vec(operation).expect("an operation can be written as JSON");
        // The header's product and payer are part of the request.
        let header = [&self.header.product, &self.header.fee_address].map(|field| field.clone().unwrap_or_default());
        let digest = digest(&[content.as_slice(), header[0].as_bytes(), header[1].as_bytes()]);
        let content = u64::from_be_bytes(digest[..8].try_into().expect("32 bytes"));
        let mut key = self.key(name);
        if matches!(name, Name::TimeStamp(_)) {
            // The time stamp has a resolution of one second, so the content distinguishes requests within a second.
            key = u128::from_be_bytes(self::digest(&[&key.to_be_bytes(), &digest])[..16].try_into().expect("32 bytes"));
        }
        CallerRequest::new(self.caller.clone(), Request { key, content })
    }

    fn key(&self, name: &Name<'_>) -> u128 {
        let released;
        let (kind, name) = match name {
            Name::Reference(code) => ("reference", *code),
            Name::Transaction(id) => ("transaction", *id),
            Name::TimeStamp(at) => ("time stamp", *at),
            Name::Release(order) => {
                released = order.to_string();
                ("release", released.as_str())
            }
        };
        let digest = digest(&[b"mpss-isag", self.sp.number.as_bytes(), kind.as_bytes(), name.as_bytes()]);
        u128::from_be_bytes(digest[..16].try_into().expect("32 bytes"))
    }
}

/// Returns the SHA-256 of length-prefixed `parts`.
pub(super) fn digest(parts: &[&[u8]]) -> [u8; 32] {
    let mut digest = Sha256::new();
    for part in parts {
        digest.update((part.len() as u64).to_be_bytes());
        digest.update(part);
    }
    digest.finalize().into()
}

/// Parses a reference code as the reference of an order.
fn order_reference(code: &str) -> Result<Box<OrderReference>, Fault> {
    code.parse().map(Box::new).map_err(|_| Fault::input("referenceCode"))
}

/// Converts a refusal or an error to a fault.
fn or_fault(reply: Result<Reply, RequestError>) -> Result<Reply, Fault> {
    Ok(reply.and_then(accepted)?)
}

/// Returns the quantity that `amount` buys at `price`; 1 if no amount is given, or if both are zero.
fn quantity_of(price: Money, amount: Option<Money>) -> Result<u32, Fault> {
    let Some(amount) = amount.filter(|amount| *amount != price) else { return Ok(1) };
    let (price, amount) = (price.as_fen(), amount.as_fen());
    let quantity = if price > 0 && amount % price == 0 { amount / price } else { 0 };
    let quantity = u32::try_from(quantity).ok().filter(|quantity| (1..=QUANTITY_MAX).contains(quantity));
    quantity.ok_or_else(|| Code::Charging.with([]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amount_must_be_a_multiple_of_the_price() {
        let quantity = |price, amount: Option<i64>| quantity_of(Money::fen(price), amount.map(Money::fen)).ok();
        assert_eq!(quantity(200, None), Some(1));
        assert_eq!(quantity(200, Some(200)), Some(1));
        assert_eq!(quantity(0, Some(0)), Some(1));
        assert_eq!(quantity(200, Some(600)), Some(3));
        assert_eq!(quantity(1, Some(1_000)), Some(QUANTITY_MAX));
        for (price, amount) in [(200, 100), (200, 300), (200, 0), (1, 1_001), (0, 100)] {
            assert_eq!(quantity(price, Some(amount)), None, "{price} {amount}");
        }
    }
}
