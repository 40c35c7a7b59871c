//! Types and requests for the statements (对账单) of payer accounts. Amounts are in yuan.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// The covered amount of each fee item, in yuan.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PayerStatementItems {
    /// The monthly fee.
    #[schema(example = "59.00")]
    pub monthly: String,
    /// Calls.
    #[schema(example = "12.40")]
    pub voice: String,
    /// SMS and MMS.
    #[schema(example = "0.00")]
    pub messages: String,
    /// Mobile data.
    #[schema(example = "0.00")]
    pub data: String,
    /// Roaming.
    #[schema(example = "0.00")]
    pub roaming: String,
    /// Value-added services.
    #[schema(example = "0.00")]
    pub value_added: String,
}

/// The totals of a payer account's statement.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PayerStatementSummary {
    /// The cycle.
    #[schema(example = "2026-11")]
    pub cycle: String,
    /// `provisional` until the amount due is fixed, then `unpaid`, `overdue` or `settled`.
    #[schema(example = "settled")]
    pub status: String,
    /// The first day whose credits are listed.
    #[schema(format = Date, example = "2026-11-05")]
    pub from_day: String,
    /// The last day whose credits are listed. The amount due is collected on the next day.
    #[schema(format = Date, example = "2026-12-04")]
    pub upto_day: String,
    /// The day of the last attempt to collect.
    #[schema(format = Date, example = "2026-12-12")]
    pub due_on: String,
    /// Number of phone bills and corrections.
    pub bills: u32,
    /// The covered amounts.
    pub items: PayerStatementItems,
    /// The sum of the items, in yuan.
    #[schema(example = "71.40")]
    pub covered: String,
    /// The part paid from bonuses, in yuan.
    #[schema(example = "20.00")]
    pub from_bonus: String,
    /// The part paid from prepaid money, in yuan.
    #[schema(example = "0.00")]
    pub from_prepaid: String,
    /// Chargebacks and other adjustments, in yuan; negative in the customer's favour. The file lists each.
    #[schema(example = "0.00")]
    pub adjustments: String,
    /// The amount of the collection, in yuan: what is covered on credit, plus adjustments. A negative one is paid out.
    #[schema(example = "51.40")]
    pub amount_due: String,
    /// The settlement; absent while the statement is provisional.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "N20260101120000000-44-00001")]
    pub settlement_id: Option<String>,
}

/// The statements of a payer account.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PayerStatementList {
    /// The statements, newest first. The first is that of the open cycle.
    pub statements: Vec<PayerStatementSummary>,
}

/// The covered part of one phone bill, or a correction of it, whose amounts may be negative.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PayerStatementLine {
    /// The member's number, which is masked for staff, or the number of a corporate product.
    #[schema(example = "18912345678")]
    pub number: String,
    /// The month of the bill.
    #[schema(example = "2026-11")]
    pub period: String,
    /// The id of the credit to the phone bill, which an adjustment of it quotes.
    pub reference: String,
    /// The day on which the payer account was charged.
    #[schema(format = Date, example = "2026-12-02")]
    pub day: String,
    /// The covered amounts.
    pub items: PayerStatementItems,
    /// The sum of the items, in yuan.
    #[schema(example = "71.40")]
    pub covered: String,
    /// The part paid from bonuses, in yuan.
    #[schema(example = "20.00")]
    pub from_bonus: String,
    /// The part paid from prepaid money, in yuan.
    #[schema(example = "0.00")]
    pub from_prepaid: String,
    /// The part that is collected, in yuan.
    #[schema(example = "51.40")]
    pub amount_due: String,
}

/// A statement with one page of its lines.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PayerStatementResponse {
    /// The totals of the whole statement.
    pub statement: PayerStatementSummary,
    /// The lines, in the order in which they were charged.
    pub lines: Vec<PayerStatementLine>,
    /// `true` if lines of this page are lost. The totals include them.
    pub incomplete: bool,
    /// The cursor of the next page; absent on the last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// Lists the statements of a payer account.
pub fn statements(customer: &str, payer: &str) -> Request<PayerStatementList> {
    Request::at("GET", &["corporate-customers", customer, "payer-accounts", payer, "statements"])
}

/// Reads a statement with one page of its lines.
pub fn statement(customer: &str, payer: &str, cycle: &str, cursor: Option<&str>) -> Request<PayerStatementResponse> {
    Request::at("GET", &["corporate-customers", customer, "payer-accounts", payer, "statements", cycle])
        .optional_query("cursor", cursor)
}

/// Downloads a statement. The response is CSV.
pub fn statement_file(customer: &str, payer: &str, cycle: &str) -> Request {
    Request::at("GET", &["corporate-customers", customer, "payer-accounts", payer, "statements", cycle, "file"])
}
