//! Bill enquiry (缴费) at the bill's SP, before anything moves (product specification §3).
//!
//! ```text
//!  query   number ─▶ SP ─▶ due, how much │ paid │ unknown
//!  pay     number, amount as the payer saw it ─▶ SP: still due, the same? ─▶ PlaceOrder
//!                                                  └─ no ─▶ refused, nothing moved
//! ```
//!
//! The SP has the last word with the delivery notice, which names the bill: a bill that was paid somewhere
//! else between question and notice is refused there and reversed.

use mpss_domain::base::ids::BillNumber;
use mpss_domain::fulfilment::bills::{Bill, BillCustomer};
use mpss_domain::products::{Application, ProductStatus};
use mpss_domain::{Money, OrderId, OrderStatus, ProductId, Refusal, SpId, State};
use mpss_gateways::sp::{BillAnswer, BillQuery, BillStatus};
use mpss_secrets::sp_digest::sp_digest;

use super::Serving;
use crate::caller::CallerRequest;
use crate::request_error::RequestError;

/// Bytes of an SP's number of a customer at most.
const CUSTOMER_BYTES_MAX: usize = 64;

/// A bill as it stands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BillStanding {
    /// Whether it is due, paid or unknown.
    pub status: BillStatus,
    /// Amount due, in fen; `None` when nothing is due.
    pub amount: Option<Money>,
    /// Name of the customer, as the SP shows it to payers.
    pub payer: Option<String>,
    /// Billing period, as its SP writes it.
    pub period: Option<String>,
    /// Whose bills these are, the same from bill to bill; `None` when the SP does not say.
    pub customer: Option<BillCustomer>,
    /// An order here is paying it.
    pub being_paid: bool,
}

/// A bill query, and the SP it goes to.
struct Asked {
    sp: SpId,
    url: String,
    query: BillQuery,
    /// The order here that has it, and whether it has paid it.
    held: Option<(OrderId, OrderStatus)>,
    /// Why its product is not sold at present.
    off_sale: Option<Refusal>,
}

impl Serving {
    /// Asks the SP of a product about a bill.
    ///
    /// # Errors
    /// [`RequestError::Refused`] when the product is not sold or is no bill payment; [`RequestError::Unavailable`] when
    /// the SP gives no usable answer.
    pub async fn query_bill(&self, product: ProductId, number: BillNumber) -> Result<BillStanding, RequestError> {
        let look = |state: &State| asked(state, product, number);
        let asked = self.context.replica.read_linearizable(look).await??;
        asked.off_sale.map_or(Ok(()), |refusal| Err(RequestError::refused(refusal)))?;
        self.standing(asked).await
    }

    /// The bill, when it is still as the payer saw it, with the customer that its SP names. A request that was answered
    /// before is not looked at again: it gets its first answer.
    ///
    /// What the rules are going to refuse is for them to refuse, so that it is remembered with the request. Its amount is
    /// checked all the same: by the time of the log entry the obstacle may be gone.
    ///
    /// # Errors
    /// Those of [`Serving::query_bill`] that the log would not give itself, and [`Refusal::BillPaid`],
    /// [`Refusal::PriceChanged`], `bill_not_found`.
    pub(super) async fn check_bill(
        &self,
        request: &CallerRequest,
        product: ProductId,
        bill: Bill,
    ) -> Result<Bill, RequestError> {
        let look = |state: &State| {
            (!request.id.is_some_and(|id| state.knows_request(id))).then(|| asked(state, product, bill.number))
        };
        self.context.replica.recall_answer(request.id).await?;
        let Some(Ok(asked)) = self.context.replica.read(look) else { return Ok(bill) };
        let off_sale = asked.off_sale;
        self.confirmed(asked, bill).await.map_err(|error| off_sale.map_or(error, RequestError::refused))
    }

    /// The bill as its SP has named it: to the order here that has it, or else now.
    async fn confirmed(&self, asked: Asked, bill: Bill) -> Result<Bill, RequestError> {
        if let Some((order, _)) = asked.held
            && let Some(known) = self.context.replica.read_about(&[order.into()], |state| state.bill_of(order)).await?
        {
            return if known.amount == bill.amount {
                Ok(known)
            } else {
                Err(RequestError::refused(Refusal::PriceChanged))
            };
        }
        let standing = self.standing(asked).await?;
        match (standing.status, standing.amount) {
            (BillStatus::Due, Some(amount)) if amount == bill.amount => {
                Ok(Bill { customer: standing.customer, ..bill })
            }
            (BillStatus::Due, _) => Err(RequestError::refused(Refusal::PriceChanged)),
            (BillStatus::Paid, _) => Err(RequestError::refused(Refusal::BillPaid)),
            (BillStatus::Unknown, _) => Err(RequestError::Malformed {
                code: "bill_not_found",
                field: "bill_number",
                what: "the SP knows no bill with this number".into(),
            }),
        }
    }

    async fn standing(&self, asked: Asked) -> Result<BillStanding, RequestError> {
        let answer = self.context.sps.bill(&asked.url, asked.query).await.map_err(|error| {
            tracing::warn!(%error, "an SP did not say what a bill comes to");
            RequestError::Unavailable("the SP of this bill does not answer".into())
        })?;
        let BillAnswer { status, amount, payer, period, customer } = answer;
        let amount = amount.filter(|_| status == BillStatus::Due);
        let amount = amount.map(|text| crate::amount::parse_amount(&text)).transpose();
        // An amount that is none is no answer.
        let amount =
            amount.map_err(|_| RequestError::Unavailable("the SP of this bill gives no usable amount".into()))?;
        if status == BillStatus::Due && !amount.is_some_and(Money::is_positive) {
            return Err(RequestError::Unavailable("the SP of this bill gives no amount".into()));
        }
        let held = asked.held.map(|(_, status)| status);
        let status = if held == Some(OrderStatus::Delivered) { BillStatus::Paid } else { status };
        let being_paid = held.is_some_and(|held| held != OrderStatus::Delivered);
        // Too long or empty it names nobody.
        let customer = customer.filter(|word| (1..=CUSTOMER_BYTES_MAX).contains(&word.len()));
        let customer = customer.map(|word| BillCustomer::new(sp_digest("mpss-bill-customer", asked.sp, &word)));
        Ok(BillStanding { status, amount, payer, period, customer, being_paid })
    }
}

fn asked(state: &State, product: ProductId, number: BillNumber) -> Result<Asked, RequestError> {
    let row = state.product(product).ok_or(RequestError::refused(Refusal::ProductNotFound))?;
    let terms = row.terms();
    let sp = state.sp(terms.sp).ok_or(RequestError::refused(Refusal::SpSuspended))?;
    let unpublished = (row.status != ProductStatus::Published).then_some(Refusal::ProductNotPublished);
    let off_sale = unpublished.or(sp.suspended.then_some(Refusal::SpSuspended));
    if terms.application != Application::BillPayment {
        return Err(RequestError::refused(off_sale.unwrap_or(Refusal::NotForBills)));
    }
    let held = state.bill_payer(sp.id, number).zip(state.bill_standing(sp.id, number));
    let query =
        BillQuery { sp_id: sp.id.to_string(), product_id: product.to_string(), bill_number: number.to_string() };
    Ok(Asked { sp: sp.id, url: sp.notice_url.clone(), query, held, off_sale })
}
