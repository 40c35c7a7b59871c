//! Bill enquiry (缴费) at the bill's SP, before any money moves.
//!
//! ```text
//!  query   number ─▶ SP ─▶ due, with amount │ paid │ unknown
//!  pay     number, amount as the payer saw it ─▶ SP: still due, same amount? ─▶ PlaceOrder
//!                                                  └─ no ─▶ refused, no money moved
//! ```
//!
//! The SP makes the final decision on the delivery notification, which names the bill. If the bill was paid elsewhere
//! after the query, the SP refuses the order and it is reversed.

use mpss_domain::base::ids::BillNumber;
use mpss_domain::cold::NaturalKey;
use mpss_domain::fulfilment::bills::{Bill, BillCustomer};
use mpss_domain::products::{Application, ProductStatus};
use mpss_domain::{Money, OrderId, OrderStatus, ProductId, Refusal, SpId, State};
use mpss_gateways::sp::{BillQuery, BillResponse, BillStatus};
use mpss_secrets::sp_digest::sp_digest;

use super::Serving;
use crate::caller::CallerRequest;
use crate::request_error::RequestError;

/// Maximum length of an SP's customer number, in bytes.
const CUSTOMER_BYTES_MAX: usize = 64;

/// The current status of a bill.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BillDetails {
    /// Whether the bill is due, paid or unknown.
    pub status: BillStatus,
    /// Amount due, in fen; `None` when nothing is due.
    pub amount: Option<Money>,
    /// Name of the customer, as the SP shows it to payers.
    pub payer: Option<String>,
    /// Billing period, in the SP's format.
    pub period: Option<String>,
    /// The customer, which is stable from bill to bill. `None` if the SP does not identify one.
    pub customer: Option<BillCustomer>,
    /// `true` while an order in this province is paying the bill.
    pub being_paid: bool,
}

/// A prepared bill query and the SP that it goes to.
struct Enquiry {
    sp: SpId,
    url: String,
    query: BillQuery,
    /// The local order that is paying or has paid the bill, with its status.
    held: Option<(OrderId, OrderStatus)>,
    /// The reason why the product is currently not on sale.
    off_sale: Option<Refusal>,
}

impl Serving {
    /// Queries the SP of `product` about a bill.
    ///
    /// # Errors
    /// [`RequestError::Refused`] if the product is not on sale or is not a bill payment; [`RequestError::Unavailable`]
    /// if the SP gives no usable response, or too many queries await it.
    pub async fn query_bill(&self, product: ProductId, number: BillNumber) -> Result<BillDetails, RequestError> {
        self.context.replica.read_linearizable(|_| ()).await?;
        let enquiry = self.read_bill(product, number, |state| prepare_enquiry(state, product, number)).await??;
        enquiry.off_sale.map_or(Ok(()), |refusal| Err(RequestError::refused(refusal)))?;
        // Any caller can ask, so half of the window is kept for payments.
        self.bill_details(enquiry, self.context.settings.sp.bill_queries_in_flight_max.div_ceil(2)).await
    }

    /// Checks that the bill is still as the payer saw it, and returns it with the customer that the SP names. A retried
    /// request is not checked again, because it gets its original reply.
    ///
    /// Refusals that `apply` will make are left to it, so that they are stored with the request id. The amount is
    /// checked regardless, because the cause of the refusal may be gone by the time the command is applied.
    ///
    /// # Errors
    /// Those errors of [`Serving::query_bill`] that `apply` would not report itself, and [`Refusal::BillPaid`],
    /// [`Refusal::PriceChanged`], `bill_not_found`.
    pub(super) async fn check_bill(
        &self,
        request: &CallerRequest,
        product: ProductId,
        bill: Bill,
    ) -> Result<Bill, RequestError> {
        let query = |state: &State| {
            (!request.id.is_some_and(|id| state.knows_request(id)))
                .then(|| prepare_enquiry(state, product, bill.number))
        };
        self.context.replica.recall_response(request.id).await?;
        let Some(Ok(enquiry)) = self.read_bill(product, bill.number, query).await? else { return Ok(bill) };
        let off_sale = enquiry.off_sale;
        self.verify_bill(enquiry, bill).await.map_err(|error| off_sale.map_or(error, RequestError::refused))
    }

    /// Runs `query` on a state that has the order which has paid the bill, even if that was evicted.
    async fn read_bill<R>(
        &self,
        product: ProductId,
        number: BillNumber,
        query: impl FnOnce(&State) -> R,
    ) -> Result<R, RequestError> {
        let replica = &self.context.replica;
        let sp = replica.read(|state| state.product(product).map(|row| row.terms().sp));
        let name = sp.map(|sp| NaturalKey::Bill(sp, number).into());
        Ok(replica.read_with_cold(name.as_slice(), query).await?)
    }

    /// Verifies `bill` against the local order that already has it, or else by querying the SP.
    async fn verify_bill(&self, enquiry: Enquiry, bill: Bill) -> Result<Bill, RequestError> {
        if let Some((order, _)) = enquiry.held
            && let Some(known) =
                self.context.replica.read_with_cold(&[order.into()], |state| state.bill_of(order)).await?
        {
            return if known.amount == bill.amount {
                Ok(known)
            } else {
                Err(RequestError::refused(Refusal::PriceChanged))
            };
        }
        let details = self.bill_details(enquiry, self.context.settings.sp.bill_queries_in_flight_max).await?;
        match (details.status, details.amount) {
            (BillStatus::Due, Some(amount)) if amount == bill.amount => Ok(Bill { customer: details.customer, ..bill }),
            (BillStatus::Due, _) => Err(RequestError::refused(Refusal::PriceChanged)),
            (BillStatus::Paid, _) => Err(RequestError::refused(Refusal::BillPaid)),
            (BillStatus::Unknown, _) => Err(RequestError::Malformed {
                code: "bill_not_found",
                field: "bill_number",
                detail: "the SP has no bill with this number".into(),
            }),
        }
    }

    async fn bill_details(&self, enquiry: Enquiry, max: usize) -> Result<BillDetails, RequestError> {
        let _slot = self.context.bill_queries.try_take(enquiry.sp, max).ok_or_else(|| {
            RequestError::Unavailable(format!(
                "{max} queries await the SP of this bill (sp.bill_queries_in_flight_max)"
            ))
        })?;
        let response = self.context.sps.bill(&enquiry.url, enquiry.query).await.map_err(|error| {
            tracing::warn!(%error, "a bill query to an SP failed");
            RequestError::Unavailable("the SP of this bill is not responding".into())
        })?;
        let BillResponse { status, amount, payer, period, customer } = response;
        let amount = amount.filter(|_| status == BillStatus::Due);
        let amount = amount.map(|text| crate::amount::parse_amount(&text)).transpose();
        // A response with an invalid amount counts as no response.
        let amount =
            amount.map_err(|_| RequestError::Unavailable("the SP of this bill returned an invalid amount".into()))?;
        if status == BillStatus::Due && !amount.is_some_and(Money::is_positive) {
            return Err(RequestError::Unavailable("the SP of this bill returned no amount".into()));
        }
        let held = enquiry.held.map(|(_, status)| status);
        let status = if held == Some(OrderStatus::Delivered) { BillStatus::Paid } else { status };
        let being_paid = held.is_some_and(|held| held != OrderStatus::Delivered);
        // An empty or overlong customer number is ignored.
        let customer = customer.filter(|number| (1..=CUSTOMER_BYTES_MAX).contains(&number.len()));
        let customer = customer.map(|number| BillCustomer::new(sp_digest("mpss-bill-customer", enquiry.sp, &number)));
        Ok(BillDetails { status, amount, payer, period, customer, being_paid })
    }
}

fn prepare_enquiry(state: &State, product: ProductId, number: BillNumber) -> Result<Enquiry, RequestError> {
    let row = state.product(product).ok_or(RequestError::refused(Refusal::ProductNotFound))?;
    let terms = row.terms();
    let sp = state.sp(terms.sp).ok_or(RequestError::refused(Refusal::SpSuspended))?;
    let unpublished = (row.status != ProductStatus::Published).then_some(Refusal::ProductNotPublished);
    let off_sale = unpublished.or(sp.suspended.then_some(Refusal::SpSuspended));
    if terms.application != Application::BillPayment {
        return Err(RequestError::refused(off_sale.unwrap_or(Refusal::NotForBills)));
    }
    let held = state.bill_payer(sp.id, number).zip(state.bill_status(sp.id, number));
    let query =
        BillQuery { sp_id: sp.id.to_string(), product_id: product.to_string(), bill_number: number.to_string() };
    Ok(Enquiry { sp: sp.id, url: sp.webhook_url.clone(), query, held, off_sale })
}
