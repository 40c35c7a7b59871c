//! The links in the console's sidebar.

use mpss_domain::staff::Permission::{BlocklistRead, RegulatorReportRead, RiskCaseHandle, RiskCaseRead};
use mpss_pages::navigation::Audience::StaffWith;
use mpss_pages::navigation::{Link, Section};
use mpss_pages::routes::{
    BACKTESTS, BLOCKLIST, COMPLIANCE, REGULATOR_REPORTS, RISK_CASES, RISK_RULES, SERVICE_AGREEMENTS,
};

pub(crate) const LINKS: &[Link] = &[
    Link::new(
        Section::Compliance,
        COMPLIANCE,
        StaffWith(RiskCaseHandle),
        "shield",
        "合规工作台",
        "Compliance overview",
    ),
    Link::new(Section::Compliance, RISK_CASES, StaffWith(RiskCaseRead), "alarm", "风险事件", "Risk cases"),
    Link::new(Section::Compliance, RISK_RULES, StaffWith(RiskCaseRead), "chart", "监测规则", "Monitoring rules"),
    Link::new(Section::Compliance, BACKTESTS, StaffWith(RiskCaseRead), "back", "规则回测", "Backtests"),
    Link::new(Section::Compliance, BLOCKLIST, StaffWith(BlocklistRead), "cross", "黑名单", "Blocklist"),
    Link::new(
        Section::Compliance,
        REGULATOR_REPORTS,
        StaffWith(RegulatorReportRead),
        "download",
        "监管报表",
        "Regulatory reports",
    ),
    Link::new(
        Section::Compliance,
        SERVICE_AGREEMENTS,
        StaffWith(RegulatorReportRead),
        "document",
        "服务协议",
        "Service agreement",
    ),
];
