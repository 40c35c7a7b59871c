//! Route table types, and the paths that pages link to.

use axum::http::Method;
use axum::routing::MethodRouter;
use mpss_domain::staff::Act;

use crate::portal::Portal;

pub(crate) const GET: &[Method] = &[Method::GET];
pub(crate) const POST: &[Method] = &[Method::POST];
pub(crate) const BOTH: &[Method] = &[Method::GET, Method::POST];

/// Route table: path, handler and allowed methods.
pub(crate) type Pages = Vec<(&'static str, MethodRouter<Portal>, &'static [Method])>;

pub(crate) const SIGN_IN: &str = "/operator/sign-in";
pub(crate) const PENDING_APPROVALS: &str = "/operator/waiting";
pub(crate) const SETTLEMENT: &str = "/sp/settlement";

pub(crate) const OVERVIEW: &str = "/finance";
pub(crate) const RUNS: &str = "/finance/runs";
pub(crate) const DIFFERENCES: &str = "/finance/differences";
pub(crate) const ADJUSTMENTS: &str = "/finance/differences/adjustments";
pub(crate) const ORDERS: &str = "/finance/differences/orders";
pub(crate) const SUSPENSE: &str = "/finance/suspense";
pub(crate) const SETTLEMENTS: &str = "/finance/settlements";
pub(crate) const BALANCES: &str = "/finance/settlements/with";
pub(crate) const DAYS: &str = "/finance/days";
pub(crate) const CDR_FILES: &str = "/finance/cdr-files";
pub(crate) const CUSTODY: &str = "/finance/custody";
pub(crate) const AGREEMENTS: &str = "/finance/terms";
pub(crate) const REPORTS: &str = "/finance/reports";

/// Finance navigation: path, required permission, Chinese and English label.
pub(crate) const FINANCE_NAV: [(&str, Act, &str, &str); 9] = [
    (OVERVIEW, Act::AccountingRead, "工作台", "Overview"),
    (DIFFERENCES, Act::AccountingRead, "差错处理", "Differences"),
    (SUSPENSE, Act::AccountingRead, "挂账", "Suspense"),
    (SETTLEMENTS, Act::AccountingRead, "结算", "Settlements"),
    (DAYS, Act::DayRead, "日终轧账", "Day-end close"),
    (CDR_FILES, Act::CdrRead, "话单", "CDR files"),
    (CUSTODY, Act::DayRead, "备付金", "Client funds"),
    (AGREEMENTS, Act::AccountingRead, "协议", "Agreements"),
    (REPORTS, Act::AccountingRead, "报表", "Reports"),
];
