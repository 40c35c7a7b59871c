//! The paths that pages link to.

/// The sign-in of staff and merchants.
pub const SIGN_IN: &str = "/operator/sign-in";
/// The enrolment of an invited user.
pub const ENROL: &str = "/operator/enrol";
/// The requests that await a checker.
pub const PENDING_APPROVALS: &str = "/operator/approvals";
/// The parent of the staff's order pages.
pub const ORDERS: &str = "/operator/orders";

/// The overview of the province.
pub const HOME: &str = "/overview";
/// The nodes of the province.
pub const CLUSTER: &str = "/cluster";
/// The path below which each task has its page.
pub const TASKS: &str = "/tasks";
/// The links to other provinces.
pub const NATION: &str = "/nation";
/// The alarms.
pub const ALARMS: &str = "/alarms";
/// The business statistics.
pub const STATISTICS: &str = "/statistics";
/// The service levels.
pub const SERVICE_LEVELS: &str = "/service-levels";
/// The console's search.
pub const SEARCH: &str = "/search";
/// The merchants.
pub const MERCHANTS: &str = "/merchants";
/// The products of all merchants.
pub const PRODUCTS: &str = "/merchants/products";
/// The users of the console.
pub const USERS: &str = "/users";
/// The API tokens.
pub const TOKENS: &str = "/tokens";
/// The number plan.
pub const NUMBER_PLAN: &str = "/number-plan";
/// The policies.
pub const POLICIES: &str = "/policies";
/// The keys.
pub const KEYS: &str = "/keys";
/// The audit log.
pub const AUDIT: &str = "/audit";
/// The changes that the audit log records.
pub const CHANGES: &str = "/audit/changes";

/// The review of products.
pub const REVIEW: &str = "/review";
/// The review of merchants' applications.
pub const APPLICATIONS: &str = "/review/applications";
/// The periodic reviews of merchants that are due.
pub const MERCHANT_REVIEWS: &str = "/merchants/reviews";

/// A merchant's start page.
pub const SP_HOME: &str = "/sp";
/// A merchant's disputes.
pub const SP_DISPUTES: &str = "/sp/disputes";
/// A merchant's products.
pub const SP_PRODUCTS: &str = "/sp/products";
/// A merchant's webhook log.
pub const SP_WEBHOOKS: &str = "/sp/webhooks";
/// A merchant's work orders.
pub const SP_SUPPORT: &str = "/sp/support";
/// A merchant's till page, and the parent of the page of each till.
pub const SP_TILL: &str = "/sp/till";
/// The page on which a merchant checks tickets.
pub const SP_TICKETS: &str = "/sp/tickets";
/// A merchant's signing keys.
pub const SP_KEYS: &str = "/sp/keys";
/// A merchant's tills and printed signs.
pub const SP_TERMINALS: &str = "/sp/terminals";
/// A merchant's licence, grade and limits.
pub const SP_STANDING: &str = "/sp/standing";
/// A merchant's settlements.
pub const SETTLEMENT: &str = "/sp/settlement";

/// The corporate customers, and the parent of each one's pages.
pub const CORPORATE: &str = "/corporate";
/// The start page of a corporate customer's administrator, and the parent of that customer's pages.
pub const COMPANY: &str = "/corporate/my";

/// Billing's monthly files of phone bills.
pub const BILL_FILES: &str = "/corporate/bill-files";
/// The collections from corporate customers.
pub const COLLECTIONS: &str = "/corporate/collections";

/// The start page of a compliance officer.
pub const COMPLIANCE: &str = "/compliance";
/// The risk cases.
pub const RISK_CASES: &str = "/compliance/cases";
/// The rules that open risk cases.
pub const RISK_RULES: &str = "/compliance/rules";
/// The backtests of those rules.
pub const BACKTESTS: &str = "/compliance/backtests";
/// The blocklist.
pub const BLOCKLIST: &str = "/compliance/blocklist";
/// The regulator's monthly reports.
pub const REGULATOR_REPORTS: &str = "/compliance/reports";
/// The versions of the service agreement.
pub const SERVICE_AGREEMENTS: &str = "/compliance/agreements";

/// The overview of reconciliation.
pub const OVERVIEW: &str = "/finance";
/// The reconciliation runs.
pub const RUNS: &str = "/finance/runs";
/// The differences that reconciliation has found.
pub const DIFFERENCES: &str = "/finance/differences";
/// The adjustments of differences.
pub const ADJUSTMENTS: &str = "/finance/differences/adjustments";
/// Cash application.
pub const CASH: &str = "/finance/cash";
/// The suspense items.
pub const SUSPENSE: &str = "/finance/suspense";
/// The settlements.
pub const SETTLEMENTS: &str = "/finance/settlements";
/// The parent of the pages with a counterparty's balance.
pub const BALANCES: &str = "/finance/settlements/with";
/// The day-end close.
pub const DAYS: &str = "/finance/days";
/// The CDR files.
pub const CDR_FILES: &str = "/finance/cdr-files";
/// The funds in custody.
pub const CUSTODY: &str = "/finance/custody";
/// The settlement agreements.
pub const AGREEMENTS: &str = "/finance/agreements";
/// The ledger.
pub const LEDGER: &str = "/finance/ledger";
/// The financial reports.
pub const REPORTS: &str = "/finance/reports";

/// The start page of customer service.
pub const SERVICE: &str = "/service";
/// The parent of the staff's subscriber pages.
pub const SUBSCRIBERS: &str = "/service/subscribers";
/// The parent of the staff's account pages.
pub const ACCOUNTS: &str = "/service/accounts";
/// The work orders.
pub const WORK_ORDERS: &str = "/service/work-orders";
/// The disputes.
pub const DISPUTES: &str = "/service/disputes";
/// The incidents.
pub const INCIDENTS: &str = "/service/incidents";
/// The knowledge base.
pub const HELP: &str = "/help";

/// Returns the URL of a payer account's page.
pub fn payer_link(customer: impl std::fmt::Display, payer: impl std::fmt::Display) -> String {
    format!("{CORPORATE}/{customer}/payer-accounts/{payer}")
}
