//! The parts of every role's start page: buttons for its everyday tasks, and the work that waits for the user.

use mpss_domain::staff::Role;

use crate::builder::{Cell, PageBuilder, Tone};
use crate::routes::{
    AGREEMENTS, ALARMS, APPLICATIONS, AUDIT, BACKTESTS, CASH, CLUSTER, DAYS, DIFFERENCES, DISPUTES, LEDGER, MERCHANTS,
    NATION, NUMBER_PLAN, ORDERS, OVERVIEW, POLICIES, REGULATOR_REPORTS, REVIEW, RISK_CASES, SERVICE, SETTLEMENT,
    SETTLEMENTS, SP_TICKETS, SP_TILL, STATISTICS, TOKENS, USERS, WORK_ORDERS,
};

/// Returns the URL, and the Chinese and English label, of each everyday task of a role, the most frequent first.
const fn everyday_tasks(role: Role) -> &'static [(&'static str, &'static str, &'static str)] {
    match role {
        Role::Service1 | Role::Service2 => &[
            ("/service/work-orders/new", "新建工单", "New work order"),
            (WORK_ORDERS, "接听来电与处理工单", "Take calls and handle work orders"),
            (DISPUTES, "处理争议", "Handle disputes"),
            (ORDERS, "查找订单", "Find orders"),
        ],
        Role::Compliance => &[
            (RISK_CASES, "认定风险事件", "Decide risk cases"),
            ("/tasks/add_blocklist_entry", "加入黑名单", "Add to the blocklist"),
            ("/tasks/search_person", "按身份证号码查找", "Find by ID number"),
            (BACKTESTS, "回测监测规则", "Backtest the rules"),
            (REGULATOR_REPORTS, "生成监管报表", "Generate a regulatory report"),
        ],
        Role::Finance => &[
            (OVERVIEW, "上传对账文件", "Upload a reconciliation file"),
            (DIFFERENCES, "处理差错", "Resolve differences"),
            (CASH, "认款", "Apply cash"),
            (SETTLEMENTS, "结算与出款", "Settle and pay out"),
            (AGREEMENTS, "修改协议与费率", "Change agreements and fees"),
            (DAYS, "查看日终轧账", "Check the day-end close"),
            ("/tasks/upload_phone_bill_file?back=/corporate/bill-files", "导入话费账单", "Import a bill file"),
        ],
        Role::Reviewer => &[
            (REVIEW, "审核商品", "Review products"),
            (APPLICATIONS, "办理商户入驻", "Admit a merchant"),
            (MERCHANTS, "查找商户", "Find a merchant"),
            ("/corporate", "办理集团客户业务", "Serve a corporate customer"),
        ],
        Role::Operator => &[
            (ALARMS, "处理告警", "Handle alarms"),
            (CLUSTER, "维护或更换节点", "Maintain or replace a node"),
            (ORDERS, "查看订单列表", "See the list of orders"),
            (POLICIES, "修改限额与策略", "Change limits and policies"),
            (MERCHANTS, "查找商户", "Find a merchant"),
            (NUMBER_PLAN, "更新号段表", "Update the number plan"),
        ],
        Role::National => &[
            (NATION, "查看各省状态", "Check the provinces"),
            (ALARMS, "处理告警", "Handle alarms"),
            (POLICIES, "向全国发布策略", "Publish a policy"),
            (NUMBER_PLAN, "更新号段表", "Update the number plan"),
        ],
        Role::Security => &[
            ("/tasks/add_user?back=/users", "新增人员", "Add a user"),
            (USERS, "变更角色或重置登录", "Change roles or reset a sign-in"),
            (TOKENS, "吊销令牌", "Revoke a token"),
        ],
        Role::Auditor => &[
            (AUDIT, "查询审计日志", "Search the audit log"),
            (ORDERS, "查找订单", "Find orders"),
            (SERVICE, "查询用户", "Find a subscriber"),
            (LEDGER, "查看总账", "Read the ledger"),
            (STATISTICS, "查看业务统计", "Read the statistics"),
        ],
        Role::Sp => &[
            ("/sp/orders", "查单与退款", "Find or refund an order"),
            (SP_TILL, "收款", "Take a payment"),
            (SP_TICKETS, "检票", "Check a ticket"),
            ("/tasks/upload_product?back=/sp/products", "添加商品", "Add a product"),
            (SETTLEMENT, "查看结算", "See settlements"),
        ],
        Role::Corporate => &[
            ("/corporate/my/members/new", "添加成员", "Add a member"),
            ("/corporate/my/member-file", "批量导入成员", "Upload members"),
            ("/corporate/my/statements", "下载对账单", "Download a statement"),
            ("/tasks/create_token", "创建接口令牌", "Create a token for a script"),
        ],
        Role::Monitor => &[],
    }
}

impl PageBuilder<'_> {
    /// Adds a button for each everyday task of the user's roles.
    pub fn everyday_tasks(&mut self) {
        let request = self.request;
        let roles = request.principal.iter().flat_map(|user| &user.roles);
        let mut tasks: Vec<&(&str, &str, &str)> = Vec::new();
        for task in roles.flat_map(|role| everyday_tasks(*role)) {
            if tasks.iter().all(|known| known.0 != task.0) {
                tasks.push(task);
            }
        }
        self.card("everyday", |page| {
            page.heading(request.t("常用操作", "Everyday tasks"));
            page.button_row(|page| {
                tasks.iter().for_each(|(url, zh, en)| page.links(vec![Cell::text(request.t(zh, en)).link(*url)]));
            });
        });
    }

    /// Adds the panel of the work that waits for the user: the name, the URL and the length of each queue.
    pub fn waiting_work(&mut self, queues: Vec<(&str, &str, usize)>) {
        let lang = self.layout.lang;
        let waiting = queues.into_iter().filter(|(.., count)| *count > 0);
        let rows: Vec<_> = waiting
            .map(|(name, url, count)| (Cell::text(name).link(url), Cell::badge(&count.to_string(), Tone::Warn)))
            .collect();
        self.panel(lang.t("我的待办", "My tasks"), None, |page| match rows.is_empty() {
            true => page.empty_state(lang.t("暂无待办事项。", "No pending tasks.")),
            false => page.list(rows),
        });
    }
}
