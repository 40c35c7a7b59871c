//! The sidebar of the staff console. The permission table determines which links a user sees.

use mpss_domain::staff::Permission::{self, *};
use mpss_domain::staff::{Principal, Role};

use crate::lang::Lang;
use crate::routes::*;

/// The users who see a link.
#[derive(Clone, Copy)]
enum Audience {
    /// Every signed-in user.
    All,
    /// Every user who has this permission.
    AllWith(Permission),
    /// The operator's own users.
    Staff,
    /// Those of them who have this permission.
    StaffWith(Permission),
    /// Customer-service agents.
    Agents,
    /// Staff other than agents who have this permission.
    OthersWith(Permission),
    /// The users of a merchant.
    Merchants,
    /// The administrators of a corporate customer.
    Companies,
}

use Audience::{Agents, All, AllWith, Companies, Merchants, OthersWith, Staff, StaffWith};

/// Path, audience, icon, Chinese and English name.
type Link = (&'static str, Audience, &'static str, &'static str, &'static str);

/// The sections, each with its Chinese and English title. A user's first link is their start page.
const SECTIONS: &[(&str, &str, &[Link])] = &[
    (
        "",
        "",
        &[
            (SERVICE, Agents, "phone", "用户查询", "Find a subscriber"),
            (COMPLIANCE, StaffWith(RiskCaseHandle), "shield", "合规工作台", "Compliance overview"),
            (HOME, Staff, "home", "总览", "Overview"),
            (SP_HOME, Merchants, "home", "总览", "Overview"),
            (SP_TILL, Merchants, "card_sale", "收银台", "Till"),
            (SP_TERMINALS, Merchants, "code", "终端与收款码", "Tills and signs"),
            (SP_PRODUCTS, Merchants, "shopping", "我的商品", "My products"),
            ("/sp/orders", Merchants, "orders", "订单", "Orders"),
            (SP_DISPUTES, Merchants, "difference", "争议", "Disputes"),
            (SETTLEMENT, Merchants, "transfer", "结算", "Settlement"),
            (SP_WEBHOOKS, Merchants, "message", "通知记录", "Webhooks"),
            (SP_SUPPORT, Merchants, "phone", "工单", "Work orders"),
            ("/sp/keys", Merchants, "key", "密钥", "Keys"),
            (SP_STANDING, Merchants, "shield", "资质与限额", "Licence and limits"),
            (STATISTICS, Merchants, "chart", "业务统计", "Statistics"),
            (COMPANY, Companies, "home", "总览", "Overview"),
            ("/corporate/my/members", Companies, "user", "成员", "Members"),
            ("/corporate/my/member-file", Companies, "document", "批量导入", "Upload members"),
            ("/corporate/my/products", Companies, "grid", "集团产品", "Corporate products"),
            ("/corporate/my/statements", Companies, "orders", "对账单", "Statements"),
            (PENDING_APPROVALS, AllWith(ApprovalRead), "check", "待复核", "Pending approvals"),
            (HELP, All, "book", "帮助中心", "Help"),
        ],
    ),
    (
        "客户服务",
        "Customer service",
        &[
            (SERVICE, OthersWith(SubscriberRead), "phone", "用户查询", "Find a subscriber"),
            (WORK_ORDERS, StaffWith(WorkOrderRead), "message", "工单", "Work orders"),
            (DISPUTES, StaffWith(DisputeRead), "difference", "争议", "Disputes"),
            (INCIDENTS, StaffWith(IncidentRefund), "back", "批量退款", "Incident refunds"),
        ],
    ),
    (
        "合规",
        "Compliance",
        &[
            (RISK_CASES, StaffWith(RiskCaseRead), "alarm", "风险事件", "Risk cases"),
            (RISK_RULES, StaffWith(RiskCaseRead), "chart", "监测规则", "Monitoring rules"),
            (BACKTESTS, StaffWith(RiskCaseRead), "back", "规则回测", "Backtests"),
            (BLOCKLIST, StaffWith(BlocklistRead), "cross", "黑名单", "Blocklist"),
            (POLICY_FILE, StaffWith(BooksRead), "sliders", "策略文件", "Policy file"),
            (REGULATOR_REPORTS, StaffWith(RegulatorReportRead), "download", "监管报表", "Regulatory reports"),
            (SERVICE_AGREEMENTS, StaffWith(RegulatorReportRead), "document", "服务协议", "Service agreement"),
        ],
    ),
    (
        "运行监控",
        "Monitoring",
        &[
            (CLUSTER, StaffWith(GroupRead), "servers", "集群", "Cluster"),
            (NATION, StaffWith(GroupRead), "globe", "全国", "Nation"),
            (ALARMS, StaffWith(AlarmRead), "alarm", "告警", "Alarms"),
            (STATISTICS, StaffWith(StatisticsRead), "chart", "业务统计", "Statistics"),
            (SERVICE_LEVELS, StaffWith(BooksRead), "clock", "服务质量", "Service levels"),
        ],
    ),
    (
        "商户管理",
        "Merchants",
        &[
            (MERCHANTS, StaffWith(ProductRead), "shopping", "商户", "Merchants"),
            (PRODUCTS, StaffWith(ProductRead), "grid", "商品", "Products"),
            (REVIEW, StaffWith(ProductReview), "ticketing", "商品审核", "Product review"),
            (APPLICATIONS, StaffWith(ProductReview), "document", "商户申请", "Merchant applications"),
            (MERCHANT_REVIEWS, StaffWith(SpReview), "calendar", "定期复审", "Periodic reviews"),
        ],
    ),
    (
        "集团代付",
        "Corporate pay",
        &[
            (CORPORATE, StaffWith(CorporateRead), "user", "集团客户", "Corporate customers"),
            (BILL_FILES, StaffWith(PhoneBillRead), "orders", "话费账单", "Phone bill files"),
            (COLLECTIONS, StaffWith(CorporateRead), "bank", "托收", "Collections"),
        ],
    ),
    (
        "财务",
        "Finance",
        &[
            (OVERVIEW, StaffWith(AccountingRead), "grid", "对账工作台", "Reconciliation"),
            (DIFFERENCES, StaffWith(AccountingRead), "difference", "差错处理", "Differences"),
            (CASH, StaffWith(AccountingRead), "top_up", "认款", "Cash application"),
            (SUSPENSE, StaffWith(AccountingRead), "clock", "挂账", "Suspense"),
            (SETTLEMENTS, StaffWith(AccountingRead), "transfer", "结算", "Settlements"),
            (DAYS, StaffWith(DayRead), "calendar", "日终轧账", "Day-end close"),
            (CDR_FILES, StaffWith(CdrRead), "orders", "话单", "CDR files"),
            (CUSTODY, StaffWith(DayRead), "bank", "备付金", "Client funds"),
            (AGREEMENTS, StaffWith(AccountingRead), "document", "协议", "Agreements"),
            (LEDGER, StaffWith(AccountingRead), "book", "总账", "Ledger"),
            (REPORTS, StaffWith(AccountingRead), "download", "报表", "Reports"),
        ],
    ),
    (
        "系统管理",
        "Administration",
        &[
            (USERS, StaffWith(UserRead), "user", "人员", "Users"),
            (TOKENS, StaffWith(UserRead), "card_sale", "令牌与渠道", "Tokens and channels"),
            (NUMBER_PLAN, StaffWith(BooksRead), "phone", "号段表", "Number plan"),
            (POLICIES, StaffWith(BooksRead), "sliders", "策略", "Policies"),
            (KEYS, StaffWith(GroupRead), "key", "密钥与证书", "Keys and certificates"),
            (AUDIT, StaffWith(AuditRead), "shield", "审计日志", "Audit log"),
            (OPERATIONS, All, "menu", "全部操作", "All operations"),
        ],
    ),
];

/// A titled group of links.
pub struct NavSection {
    /// Empty for the first section.
    pub(crate) title: &'static str,
    pub(crate) items: Vec<NavItem>,
}

/// A navigation link.
pub struct NavItem {
    /// The path of the linked page.
    pub path: &'static str,
    /// The text of the link.
    pub name: &'static str,
    pub(crate) icon: &'static str,
    /// True if the link leads to the current page or a parent of it.
    pub is_current: bool,
}

/// Returns the sidebar of `user` on the page at the path `here`.
pub(crate) fn sections(lang: Lang, user: &Principal, here: &str) -> Vec<NavSection> {
    let is_agent = user.has_any(&[Role::Service1, Role::Service2]);
    let is_shown = |(_, audience, ..): &&Link| match *audience {
        All => true,
        AllWith(permission) => user.may_initiate(permission),
        Staff => !user.is_external(),
        StaffWith(permission) => !user.is_external() && user.may_initiate(permission),
        Agents => !user.is_external() && is_agent,
        OthersWith(permission) => !user.is_external() && !is_agent && user.may_initiate(permission),
        Merchants => user.sp.is_some(),
        Companies => user.corporate.is_some(),
    };
    let current = current(links().filter(is_shown).map(|(path, ..)| *path), here);
    let item = |&(path, _, icon, zh, en): &Link| NavItem {
        path,
        name: lang.t(zh, en),
        icon,
        is_current: current == Some(path),
    };
    let all = SECTIONS.iter().map(|(zh, en, links)| NavSection {
        title: lang.t(zh, en),
        items: links.iter().filter(is_shown).map(item).collect(),
    });
    all.filter(|section| !section.items.is_empty()).collect()
}

/// Returns the longest of `paths` that is `here` or a parent of it.
pub(crate) fn current(paths: impl Iterator<Item = &'static str>, here: &str) -> Option<&'static str> {
    let contains = |path: &&str| here.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    paths.filter(contains).max_by_key(|path| path.len())
}

/// Returns the name of the page at `path` in the sidebar; empty if it has none.
pub(crate) fn name(lang: Lang, path: &str) -> &'static str {
    links().find(|(known, ..)| *known == path).map_or("", |(.., zh, en)| lang.t(zh, en))
}

fn links() -> impl Iterator<Item = &'static Link> {
    SECTIONS.iter().flat_map(|(.., links)| *links)
}
