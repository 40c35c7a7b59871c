//! The links in the console's sidebar.

use mpss_domain::staff::Permission::{AccountingRead, CdrRead, DayRead};
use mpss_pages::navigation::Audience::StaffWith;
use mpss_pages::navigation::{Link, Section};
use mpss_pages::routes::{
    AGREEMENTS, CASH, CDR_FILES, CUSTODY, DAYS, DIFFERENCES, LEDGER, OVERVIEW, REPORTS, SETTLEMENTS, SUSPENSE,
};

pub(crate) const LINKS: &[Link] = &[
    Link::new(Section::Reconciliation, OVERVIEW, StaffWith(AccountingRead), "grid", "对账工作台", "Reconciliation"),
    Link::new(Section::Reconciliation, DIFFERENCES, StaffWith(AccountingRead), "difference", "差错处理", "Differences"),
    Link::new(Section::Reconciliation, CASH, StaffWith(AccountingRead), "top_up", "认款", "Cash application"),
    Link::new(Section::Reconciliation, SUSPENSE, StaffWith(AccountingRead), "clock", "挂账", "Suspense"),
    Link::new(Section::Finance, SETTLEMENTS, StaffWith(AccountingRead), "transfer", "结算", "Settlements"),
    Link::new(Section::Reconciliation, DAYS, StaffWith(DayRead), "calendar", "日终轧账", "Day-end close"),
    Link::new(Section::Reconciliation, CDR_FILES, StaffWith(CdrRead), "orders", "话单", "CDR files"),
    Link::new(Section::Finance, CUSTODY, StaffWith(DayRead), "bank", "备付金", "Client funds"),
    Link::new(Section::Finance, AGREEMENTS, StaffWith(AccountingRead), "document", "协议与费率", "Agreements and fees"),
    Link::new(Section::Finance, LEDGER, StaffWith(AccountingRead), "book", "总账", "Ledger"),
    Link::new(Section::Finance, REPORTS, StaffWith(AccountingRead), "download", "报表", "Reports"),
];
