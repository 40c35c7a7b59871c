//! The links in the console's sidebar.

use mpss_domain::staff::Permission::{
    AlarmRead, ApplicationRead, ApprovalRead, AuditRead, BooksRead, GroupRead, IncidentRefund, OrderList, ProductRead,
    ProductReview, SpReview, StatisticsRead, UserRead,
};
use mpss_pages::navigation::Audience::{All, AllWith, Merchants, Staff, StaffWith};
use mpss_pages::navigation::{Link, Section};
use mpss_pages::routes::{
    ALARMS, APPLICATIONS, AUDIT, CLUSTER, HELP, HOME, INCIDENTS, KEYS, MERCHANT_REVIEWS, MERCHANTS, NATION,
    NUMBER_PLAN, ORDERS, PENDING_APPROVALS, POLICIES, PRODUCTS, REVIEW, SERVICE_LEVELS, SETTLEMENT, SP_DISPUTES,
    SP_HOME, SP_KEYS, SP_PRODUCTS, SP_STANDING, SP_SUPPORT, SP_TERMINALS, SP_TICKETS, SP_TILL, SP_WEBHOOKS, STATISTICS,
    TOKENS, USERS,
};

pub(crate) const LINKS: &[Link] = &[
    Link::new(Section::Start, HOME, Staff, "home", "总览", "Overview"),
    Link::new(Section::Start, SP_HOME, Merchants, "home", "总览", "Overview"),
    Link::new(Section::Till, SP_TILL, Merchants, "card_sale", "收银台", "Till"),
    Link::new(Section::Till, SP_TICKETS, Merchants, "ticketing", "检票", "Tickets"),
    Link::new(Section::Till, SP_TERMINALS, Merchants, "code", "终端与收款码", "Tills and signs"),
    Link::new(Section::Merchants, SP_PRODUCTS, Merchants, "shopping", "我的商品", "My products"),
    Link::new(Section::Orders, "/sp/orders", Merchants, "orders", "订单", "Orders"),
    Link::new(Section::Service, SP_DISPUTES, Merchants, "difference", "争议", "Disputes"),
    Link::new(Section::Finance, SETTLEMENT, Merchants, "transfer", "结算", "Settlement"),
    Link::new(Section::Integration, SP_WEBHOOKS, Merchants, "message", "通知记录", "Webhooks"),
    Link::new(Section::Service, SP_SUPPORT, Merchants, "phone", "工单", "Work orders"),
    Link::new(Section::Integration, SP_KEYS, Merchants, "key", "密钥", "Keys"),
    Link::new(Section::Administration, SP_STANDING, Merchants, "shield", "资质与限额", "Licence and limits"),
    Link::new(Section::Start, STATISTICS, Merchants, "chart", "业务统计", "Statistics"),
    Link::new(Section::Orders, ORDERS, StaffWith(OrderList), "orders", "订单", "Orders"),
    Link::new(Section::Orders, INCIDENTS, StaffWith(IncidentRefund), "orders", "批量退款", "Incident refunds"),
    Link::new(Section::Approvals, PENDING_APPROVALS, AllWith(ApprovalRead), "check", "待复核", "Pending approvals"),
    Link::new(Section::Help, HELP, All, "book", "帮助中心", "Help"),
    Link::new(Section::Monitoring, CLUSTER, StaffWith(GroupRead), "servers", "集群", "Cluster"),
    Link::new(Section::Monitoring, NATION, StaffWith(GroupRead), "globe", "全国", "Nation"),
    Link::new(Section::Monitoring, ALARMS, StaffWith(AlarmRead), "alarm", "告警", "Alarms"),
    Link::new(Section::Start, STATISTICS, StaffWith(StatisticsRead), "chart", "业务统计", "Statistics"),
    Link::new(Section::Start, SERVICE_LEVELS, StaffWith(BooksRead), "clock", "服务质量", "Service levels"),
    Link::new(Section::Merchants, MERCHANTS, StaffWith(ProductRead), "shopping", "商户", "Merchants"),
    Link::new(Section::Merchants, PRODUCTS, StaffWith(ProductRead), "grid", "商品", "Products"),
    Link::new(Section::Merchants, REVIEW, StaffWith(ProductReview), "ticketing", "商品审核", "Product review"),
    Link::new(
        Section::Merchants,
        APPLICATIONS,
        StaffWith(ApplicationRead),
        "document",
        "商户入驻",
        "Merchant admission",
    ),
    Link::new(Section::Merchants, MERCHANT_REVIEWS, StaffWith(SpReview), "calendar", "定期复审", "Periodic reviews"),
    Link::new(Section::Administration, USERS, StaffWith(UserRead), "user", "人员", "Users"),
    Link::new(Section::Administration, TOKENS, StaffWith(UserRead), "card_sale", "令牌与渠道", "Tokens and channels"),
    Link::new(Section::Administration, NUMBER_PLAN, StaffWith(BooksRead), "phone", "号段表", "Number plan"),
    Link::new(Section::Administration, POLICIES, StaffWith(BooksRead), "sliders", "策略", "Policies"),
    Link::new(Section::Administration, KEYS, StaffWith(GroupRead), "key", "密钥与证书", "Keys and certificates"),
    Link::new(Section::Administration, AUDIT, StaffWith(AuditRead), "shield", "审计日志", "Audit log"),
];
