//! The roles that the user of the demo can take.

use mpss_domain::staff::Role;

use super::subscribers::{LOCAL, TRAVELLER};

/// How a role signs in.
#[derive(Debug, Clone, Copy)]
pub(super) enum Identity {
    /// At the console, as a staff user with this name and role.
    Staff(&'static str, Role),
    /// At the portal of the home province, as the subscriber with this index.
    Subscriber(usize),
    /// Not at all: the subscriber with this index buys in another province with her number and payment password.
    Visitor(usize),
}

/// A role of the demo.
#[derive(Debug, Clone, Copy)]
pub(super) struct DemoRole {
    /// Its name in links and tests.
    pub(super) key: &'static str,
    /// The code of the province whose pages it uses.
    pub(super) province: u8,
    pub(super) identity: Identity,
    /// Its name, in Chinese and English.
    pub(super) name: [&'static str; 2],
    /// What it can do, in Chinese and English.
    pub(super) purpose: [&'static str; 2],
}

/// All roles, in the order in which they are shown.
pub(super) const ROLES: [DemoRole; 20] = [
    DemoRole {
        key: "operator",
        province: 44,
        identity: Identity::Staff("zhang", Role::Operator),
        name: ["运维", "Operator"],
        purpose: ["广东的销售、集群和告警", "Guangdong's sales, cluster and alarms"],
    },
    DemoRole {
        key: "second-operator",
        province: 44,
        identity: Identity::Staff("liu", Role::Operator),
        name: ["运维复核", "Second operator"],
        purpose: ["复核恢复连接和集群成员变更", "Approves reconnections and membership changes"],
    },
    DemoRole {
        key: "national",
        province: 0,
        identity: Identity::Staff("zheng", Role::National),
        name: ["全国平台", "National"],
        purpose: ["省际漫游和清算", "Roaming and clearing between provinces"],
    },
    DemoRole {
        key: "national-checker",
        province: 0,
        identity: Identity::Staff("luo", Role::National),
        name: ["全国复核", "National checker"],
        purpose: ["复核全国平台的恢复连接", "Approves the national platform's reconnections"],
    },
    DemoRole {
        key: "finance",
        province: 44,
        identity: Identity::Staff("qian", Role::Finance),
        name: ["财务经办", "Finance maker"],
        purpose: ["对账、处理差错、出款", "Reconciles, resolves differences, pays out"],
    },
    DemoRole {
        key: "checker",
        province: 44,
        identity: Identity::Staff("zhou", Role::Finance),
        name: ["财务复核", "Finance checker"],
        purpose: ["复核结算单和调账", "Approves settlements and adjustments"],
    },
    DemoRole {
        key: "agent",
        province: 44,
        identity: Identity::Staff("su", Role::Service1),
        name: ["一线客服", "Agent"],
        purpose: ["广东：查询用户、处理工单、挂失", "Guangdong's subscribers and work orders"],
    },
    DemoRole {
        key: "supervisor",
        province: 44,
        identity: Identity::Staff("tang", Role::Service2),
        name: ["客服复核", "Service checker"],
        purpose: ["广东：复核退款和争议裁定", "Approves Guangdong's refunds and dispute decisions"],
    },
    DemoRole {
        key: "second-line",
        province: 0,
        identity: Identity::Staff("gao", Role::Service2),
        name: ["二线客服", "Second line"],
        purpose: ["全国：升级工单、争议、密码重置复核", "Escalations, disputes and password resets"],
    },
    DemoRole {
        key: "reviewer",
        province: 44,
        identity: Identity::Staff("feng", Role::Reviewer),
        name: ["审核员", "Reviewer"],
        purpose: ["审核商品，管理商户", "Reviews products, manages merchants"],
    },
    DemoRole {
        key: "compliance",
        province: 44,
        identity: Identity::Staff("kong", Role::Compliance),
        name: ["合规专员", "Compliance officer"],
        purpose: ["风险事件、黑名单和监管报表", "Risk cases, the blocklist and reports"],
    },
    DemoRole {
        key: "compliance-checker",
        province: 44,
        identity: Identity::Staff("meng", Role::Compliance),
        name: ["合规复核", "Compliance checker"],
        purpose: ["复核可疑交易报告和黑名单", "Approves reports and blocklist entries"],
    },
    DemoRole {
        key: "security",
        province: 44,
        identity: Identity::Staff("han", Role::Security),
        name: ["安全管理员", "Security"],
        purpose: ["用户、角色和令牌", "Users, roles and tokens"],
    },
    DemoRole {
        key: "security-checker",
        province: 44,
        identity: Identity::Staff("cao", Role::Security),
        name: ["安全复核", "Security checker"],
        purpose: ["复核新增人员和角色变更", "Approves new users and changes of roles"],
    },
    DemoRole {
        key: "auditor",
        province: 44,
        identity: Identity::Staff("yang", Role::Auditor),
        name: ["审计员", "Auditor"],
        purpose: ["只读查看账务和审计日志", "Reads the ledger and the audit log"],
    },
    DemoRole {
        key: "merchant",
        province: 44,
        identity: Identity::Staff("xu", Role::Sp),
        name: ["商户", "Merchant"],
        purpose: ["珠江文旅的商品、订单和结算", "珠江文旅: products, orders, payouts"],
    },
    DemoRole {
        key: "company",
        province: 44,
        identity: Identity::Staff("hong", Role::Corporate),
        name: ["集团管理员", "Company administrator"],
        purpose: ["示例物流的成员、预存和对账单", "示例物流: members, prepayments, statements"],
    },
    DemoRole {
        key: "subscriber",
        province: 44,
        identity: Identity::Subscriber(LOCAL),
        name: ["广东用户", "Guangdong wallet"],
        purpose: ["陈静：购物、充值、转账", "陈静 buys, tops up and transfers"],
    },
    DemoRole {
        key: "roaming",
        province: 44,
        identity: Identity::Visitor(TRAVELLER),
        name: ["未登录的访客", "Guest"],
        purpose: ["李娜不登录，在广东的网站购物", "李娜 buys on Guangdong's site without signing in"],
    },
    DemoRole {
        key: "traveller",
        province: 11,
        identity: Identity::Subscriber(TRAVELLER),
        name: ["北京用户", "Beijing wallet"],
        purpose: ["李娜：在广东漫游，在北京扣款", "李娜 roams in Guangdong and pays at home"],
    },
];
