//! Types and requests for the statements (对账单) of payer accounts. Amounts are in yuan.

use mpss_values::{Day, Month, PayerStatementStatus, SettlementId, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// The covered amount of each fee item, in yuan.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PayerStatementItems {
    /// The monthly fee.
    pub monthly: Yuan,
    /// Calls.
    pub voice: Yuan,
    /// SMS and MMS.
    pub messages: Yuan,
    /// Mobile data.
    pub data: Yuan,
    /// Roaming.
    pub roaming: Yuan,
    /// Value-added services.
    pub value_added: Yuan,
}

/// The totals of a payer account's statement.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PayerStatementSummary {
    /// The cycle.
    pub cycle: Month,
    /// `provisional` until the amount due is fixed, then `unpaid`, `overdue` or `settled`.
    pub status: PayerStatementStatus,
    /// The first day whose credits are listed.
    pub from_day: Day,
    /// The last day whose credits are listed. The amount due is collected on the next day.
    pub upto_day: Day,
    /// The day of the last attempt to collect.
    pub due_on: Day,
    /// Number of phone bills and corrections.
    pub bills: u32,
    /// The covered amounts.
    pub items: PayerStatementItems,
    /// The sum of the items, in yuan.
    pub covered: Yuan,
    /// The part paid from bonuses, in yuan.
    pub from_bonus: Yuan,
    /// The part paid from prepaid money, in yuan.
    pub from_prepaid: Yuan,
    /// Chargebacks and other adjustments, in yuan; negative in the customer's favour. The file lists each.
    pub adjustments: Yuan,
    /// The amount of the collection, in yuan: what is covered on credit, plus adjustments. A negative one is paid out.
    pub amount_due: Yuan,
    /// The settlement; absent while the statement is provisional.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settlement_id: Option<SettlementId>,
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
    #[schema(example = "189****5678")]
    pub number: String,
    /// The month of the bill.
    pub period: Month,
    /// The id of the credit to the phone bill, which an adjustment of it quotes.
    pub reference: String,
    /// The day on which the payer account was charged.
    pub day: Day,
    /// The covered amounts.
    pub items: PayerStatementItems,
    /// The sum of the items, in yuan.
    pub covered: Yuan,
    /// The part paid from bonuses, in yuan.
    pub from_bonus: Yuan,
    /// The part paid from prepaid money, in yuan.
    pub from_prepaid: Yuan,
    /// The part that is collected, in yuan.
    pub amount_due: Yuan,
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
