//! Route table types, and the paths that pages link to.

use axum::http::Method;
use axum::routing::MethodRouter;
use mpss_domain::staff::Permission;

use crate::portal::Portal;

pub(crate) const GET: &[Method] = &[Method::GET];
pub(crate) const POST: &[Method] = &[Method::POST];
pub(crate) const BOTH: &[Method] = &[Method::GET, Method::POST];

/// Route table: path, handler and allowed methods.
pub(crate) type Pages = Vec<(&'static str, MethodRouter<Portal>, &'static [Method])>;

pub(crate) const SIGN_IN: &str = "/operator/sign-in";
pub(crate) const NODE_STATUS: &str = "/operator/node";
pub(crate) const PENDING_APPROVALS: &str = "/operator/approvals";
pub(crate) const ALARMS: &str = "/alarms";
pub(crate) const SETTLEMENT: &str = "/sp/settlement";

pub(crate) const OVERVIEW: &str = "/finance";
pub(crate) const RUNS: &str = "/finance/runs";
pub(crate) const DIFFERENCES: &str = "/finance/differences";
pub(crate) const ADJUSTMENTS: &str = "/finance/differences/adjustments";
pub(crate) const ORDERS: &str = "/finance/differences/orders";
pub(crate) const CASH: &str = "/finance/cash";
pub(crate) const SUSPENSE: &str = "/finance/suspense";
pub(crate) const SETTLEMENTS: &str = "/finance/settlements";
pub(crate) const BALANCES: &str = "/finance/settlements/with";
pub(crate) const DAYS: &str = "/finance/days";
pub(crate) const CDR_FILES: &str = "/finance/cdr-files";
pub(crate) const CUSTODY: &str = "/finance/custody";
pub(crate) const AGREEMENTS: &str = "/finance/agreements";
pub(crate) const LEDGER: &str = "/finance/ledger";
pub(crate) const REPORTS: &str = "/finance/reports";

/// Finance navigation: path, required permission, Chinese and English label.
pub(crate) const FINANCE_NAV: [(&str, Permission, &str, &str); 11] = [
    (OVERVIEW, Permission::AccountingRead, "工作台", "Overview"),
    (DIFFERENCES, Permission::AccountingRead, "差错处理", "Differences"),
    (CASH, Permission::AccountingRead, "认款", "Cash application"),
    (SUSPENSE, Permission::AccountingRead, "挂账", "Suspense"),
    (SETTLEMENTS, Permission::AccountingRead, "结算", "Settlements"),
    (DAYS, Permission::DayRead, "日终轧账", "Day-end close"),
    (CDR_FILES, Permission::CdrRead, "话单", "CDR files"),
    (CUSTODY, Permission::DayRead, "备付金", "Client funds"),
    (AGREEMENTS, Permission::AccountingRead, "协议", "Agreements"),
    (LEDGER, Permission::AccountingRead, "总账", "Ledger"),
    (REPORTS, Permission::AccountingRead, "报表", "Reports"),
];
