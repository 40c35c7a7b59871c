//! Permission table (source §9.1.1): for each operation, the roles that may initiate it and, under maker-checker,
//! approve it. Stopping something needs one user; restarting it or moving money needs two.
//!
//! `apply` reads this table, so changing the row of a command's permission needs a new state version.

use super::Role::{self, *};
use CallerType::*;
use Flag::*;

/// A type of caller that has no role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallerType {
    /// An unauthenticated caller; the request itself may carry a password or a code.
    Anonymous,
    /// A subscriber with a session, restricted to their own data.
    Subscriber,
    /// A channel (渠道) with its token.
    Channel,
    /// A channel that accepts cash.
    Agent,
    /// An SP, the bank, the ISMP, the UPP, the SMSC or a voice gateway, authenticated by its signature.
    Partner,
    /// A node of this province, authenticated by its certificate.
    Replica,
    /// A till with its own token, restricted to its own sales.
    Terminal,
}

impl CallerType {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        ["anonymous", "subscriber", "channel", "agent", "partner", "replica", "terminal"][self as usize]
    }
}

/// A special treatment of a permission.
#[derive(Debug, PartialEq, Eq)]
enum Flag {
    /// Tokens cannot have the permission. For approvals, for creating credentials, and for locking out other callers.
    UsersOnly,
    /// A read is written to the audit log before it is served. For personal data and the audit log itself.
    AuditedRead,
    /// The rule runs at once, and opens an approval request itself if its maker's daily total reaches a threshold.
    FromThreshold,
}

/// A row of the permission table.
#[derive(Debug)]
pub struct PermissionRule {
    /// Stable name of the permission.
    pub name: &'static str,
    /// Roles that may initiate the operation; [`Role::Sp`] and [`Role::Corporate`] only for the user's own
    /// company.
    pub makers: &'static [Role],
    /// Roles that may approve the operation; empty if it needs no checker.
    pub checkers: &'static [Role],
    /// Caller types without a role that may perform the operation.
    pub caller_types: &'static [CallerType],
    flags: &'static [Flag],
    /// Title in Chinese.
    pub zh: &'static str,
    /// Title in English.
    pub en: &'static str,
}

macro_rules! permissions {
    ($($permission:ident $name:literal $makers:tt => $checkers:tt $caller_types:tt $flags:tt $zh:literal $en:literal;)*) => {
        /// A permission.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Permission { $(#[doc = $en] $permission,)* }

        impl Permission {
            /// All permissions, in table order.
            pub const ALL: &'static [Self] = &[$(Self::$permission,)*];

            /// Returns the row of the permission table.
            #[must_use]
            pub const fn rule(self) -> &'static PermissionRule {
                match self {
                    $(Self::$permission => &PermissionRule { name: $name, makers: &$makers, checkers: &$checkers, caller_types: &$caller_types, flags: &$flags, zh: $zh, en: $en },)*
                }
            }
        }
    };
}

const EVERY_ROLE: [Role; 11] = Role::OF_USERS;
/// A corporate customer's administrator has nothing to do with SPs, and makes no request that awaits approval.
const STAFF_AND_SPS: [Role; 10] =
    [Operator, Security, Reviewer, Service1, Service2, Finance, Auditor, Sp, National, Compliance];

permissions! {
    // Variant "name" [makers] => [checkers] [caller types] [flags] "Chinese title" "English title"
    HealthRead "health.read" [] => [] [Anonymous] [] "健康检查" "Probe health";
    DocsRead "docs.read" [] => [] [Anonymous] [] "查看接口文档" "Read the API documentation and public keys";
    CatalogueRead "catalogue.read" [] => [] [Anonymous] [] "查看商品目录" "Read catalogue, bills, draws and number plan";
    AccountUse "account.use" [] => [] [Anonymous] [] "凭支付密码或验证码交易" "Use an account, by payment password or code";
    TicketCheck "ticket.check" [] => [] [Anonymous] [] "验票" "Check a ticket, by its code";
    AccountOpen "account.open" [] => [] [Subscriber, Channel] [] "开户" "Open an account";
    CashTopUp "account.top_up_cash" [] => [] [Agent] [] "现金充值" "Top up in cash, within the daily limit";
    OwnUse "own.use" [] => [] [Subscriber] [] "查看本人卡密与票券" "Read own PINs, tickets and bank balance; confirm receipt; link a card";
    PartnerCall "partner.call" [] => [] [Partner] [] "合作方调用" "Call as SP, bank, ISMP, UPP, SMSC or voice gateway";

    SubscriberRead "subscriber.read" [Service1, Service2, Finance, Auditor, Compliance] => [] [Subscriber] [AuditedRead] "查询用户" "Read a subscriber";
    SubscriberTier "subscriber.tier" [Service1, Service2] => [] [] [] "登记实名等级" "Record a real-name tier";
    FormerOwnerRead "former_owner.read" [Service1, Service2, Finance, Auditor, Compliance] => [] [] [AuditedRead] "查询原机主账户" "List the former owners of a number";
    BalanceClaim "former_owner.claim" [Service1, Service2] => [Finance] [] [] "余额认领" "Pay out a balance for its owner";
    OrderRead "order.read" [Service1, Service2, Finance, Auditor, Sp, Compliance] => [] [Subscriber] [AuditedRead] "查询订单" "Read an order";
    OrderList "order.list" [Service1, Service2, Finance, Auditor, Sp, Compliance, Operator, National] => [] [] [AuditedRead] "查询和导出订单列表" "List and export orders; their buyers also need order.read";
    OrderReverse "order.reverse" [Service1, Service2] => [Service2] [] [] "冲正" "Reverse an order";
    OrderRefund "order.refund" [Service1, Service2] => [Service2] [] [] "退款" "Refund an order";
    IncidentRefund "order.refund_incident" [Service1, Service2] => [Service2] [] [] "批量退款" "Refund the orders of an incident";
    OrderSettleDelivery "order.settle_delivery" [Service2] => [Operator] [] [] "代商户确认发货" "Record delivery for an unresponsive SP";
    OwnOrder "order.serve" [Sp] => [] [] [] "商户处理订单" "Deliver, ship, reverse or refund an SP's own order";
    RefundAdvance "order.refund_advance" [Sp] => [Finance] [] [FromThreshold] "垫付商户退款" "Refund beyond an SP's funds and exposure limit";

    ProductRead "product.read" [Operator, National, Security, Reviewer, Service1, Service2, Finance, Auditor, Compliance] => [] [] [] "查看商户与商品" "List SPs and products";
    SpRead "sp.read" STAFF_AND_SPS => [] [] [] "查看商户详情" "Read an SP, its keys, a product, its stock";
    ProductUpload "product.upload" [Reviewer, Sp] => [] [] [] "上传商品" "Upload or change a product";
    ProductReview "product.review" [Reviewer] => [] [] [UsersOnly] "审核商品" "Review another user's upload";
    ProductPublish "product.publish" [Reviewer, Sp] => [] [] [] "上架商品" "Publish a product";
    ProductWithdraw "product.withdraw" [Reviewer, Sp] => [] [] [] "下架商品" "Withdraw a product";
    ProductDelete "product.delete" [Reviewer, Sp] => [] [] [] "删除商品" "Delete a product";
    DrawSet "draw.set" [Reviewer, Sp] => [] [] [] "设置期次" "Set a lottery's draw";
    DrawReopen "draw.reopen" [Reviewer, Sp] => [Finance] [] [] "延期或重开期次" "Postpone or reopen a draw";
    DrawCancel "draw.cancel" [Reviewer, Sp] => [Finance] [] [] "取消期次并退款" "Cancel a draw and return its bets";
    CardsLoad "cards.load" [Reviewer, Sp] => [] [] [] "导入卡密" "Load PIN cards";

    ApplicationRead "sp_application.read" [Operator, Reviewer, Finance, Auditor, Compliance] => [] [] [AuditedRead] "查看入网申请" "Read SP applications";
    SpEnter "sp.enter" [Reviewer, Operator] => [] [] [] "录入入网申请" "Enter an SP's application";
    SpAdmit "sp.admit" [Reviewer] => [] [] [UsersOnly] "审核入网申请" "Decide an application that another user entered";
    SpAdd "sp.add" [Reviewer, Operator] => [Reviewer] [] [] "直接新增商户" "Add an SP without an application";
    SpDocument "sp.document" [Reviewer, Operator] => [Reviewer] [] [] "更新商户证照" "Renew an SP's document";
    SpSuspend "sp.suspend" [Reviewer, Operator, Service2] => [] [] [UsersOnly] "暂停商户" "Suspend an SP";
    SpResume "sp.resume" [Reviewer] => [Operator] [] [] "恢复商户" "Resume an SP";
    SpWebhook "sp.webhook" [Reviewer, Sp] => [Reviewer] [] [] "修改商户通知地址" "Change an SP's webhook URL";
    SpKeySet "sp_key.set" [Sp, Reviewer] => [Security] [] [] "设置商户密钥" "Set an SP's key";
    SpKeyRevoke "sp_key.revoke" [Sp, Reviewer, Security] => [] [] [] "停用商户密钥" "Revoke an SP's key";

    AwardRead "award.read" [Finance, Auditor, Sp] => [] [] [AuditedRead] "查看派奖与奖池" "Read an award or a prize pool";
    PoolIn "prize_pool.in" [Finance] => [Finance] [] [] "奖池注资" "Fund a prize pool";
    PoolOut "prize_pool.out" [Finance] => [Finance] [] [] "奖池提款" "Withdraw from a prize pool";
    AwardRequest "award.request" [Finance, Sp] => [Finance] [] [FromThreshold] "申请派奖" "Award a prize (approval from a threshold)";
    BooksRead "books.read" [Operator, National, Finance, Auditor, Compliance] => [] [] [] "查看账务与策略" "Read trial balance, clearing and policies";
    PolicySet "policy.set" [Operator, Finance] => [Finance] [] [] "修改策略" "Set a policy";

    PlanInstall "number_plan.install" [Operator, National] => [Operator, National] [] [] "更新号段表" "Install a number plan";
    NumberPort "number.port" [Operator, National] => [Operator, National] [] [] "导入携号转网文件" "Import a file of ported numbers";
    ImportCheck "import.check" [Operator] => [] [] [AuditedRead] "校验迁入数据" "Compare the rows of an import with the subscribers here";
    ImportStart "import.start" [Operator] => [Finance] [] [] "迁入旧系统数据" "Start an import from another system";
    ImportKeys "import.keys" [Operator] => [Security] [] [] "迁入商户密钥" "Allow an import to add the signing keys of SPs";
    ImportApply "import.apply" [Operator] => [] [] [] "执行数据迁入" "Send the pages of an approved import";
    ImportCancel "import.cancel" [Operator, Finance] => [] [] [] "取消数据迁入" "Stop the running import";
    GroupRead "group.read" [Operator, National, Auditor, Monitor] => [] [Replica] [] "查看集群" "Read the group's status";
    MetricsRead "metrics.read" [Operator, National, Auditor, Monitor] => [] [] [] "读取监控指标" "Read metrics";
    LeaderTransfer "leader.transfer" [Operator] => [] [Replica] [] "切换主节点" "Transfer leadership";
    GroupChange "group.change" [Operator] => [Operator, Security] [Replica] [] "变更集群成员" "Change the group's members";
    ProvinceDisconnect "province.disconnect" [Operator, National] => [] [] [UsersOnly] "断开省际连接" "Disconnect a province";
    ProvinceConnect "province.connect" [Operator, National] => [Operator, National] [] [] "恢复省际连接" "Connect a disconnected province again";
    ProvinceRemove "province.remove" [Operator, National] => [Operator, National] [] [UsersOnly] "省份退网" "At the national platform, remove a disconnected province";
    ScrubStart "storage.scrub" [Operator] => [] [] [] "启动数据巡检" "Start a scrub of a node's disks";
    LossAccept "storage.accept_loss" [Operator] => [Operator, Finance] [] [UsersOnly] "确认流水记录丢失" "Accept the loss of journal records";
    QuarantineRelease "quarantine.release" [Operator] => [Operator, Security] [] [UsersOnly] "解除隔离" "Release the quarantined commands and timers";
    ProvinceOpen "province.open" [Operator, National, Security] => [Operator, National, Security, Finance] [] [UsersOnly] "恢复后开放业务" "Open the province after a restore";
    AlarmRead "alarm.read" [Operator, National, Security, Finance, Auditor, Monitor, Compliance] => [] [] [] "查看告警" "Read alarms";
    AlarmAcknowledge "alarm.acknowledge" [Operator, National, Security, Finance] => [] [] [] "确认告警" "Acknowledge an alarm";
    AlarmTest "alarm.test" [Operator, National] => [] [] [] "发送测试告警" "Raise a test alarm";
    AlarmShare "alarm.share" [] => [] [Replica] [] "同步告警" "Exchange alarms with another replica";
    CaInstall "ca.install" [] => [] [Replica] [] "更新省级证书" "Install a certificate chain or a new CA at a node";
    SecretRotate "secret.rotate" [] => [] [Replica] [] "轮换密钥" "Re-encrypt the vault with the active key";

    SignIn "user.sign_in" [] => [] [Anonymous] [] "登录" "Sign in, or enrol by invitation";
    SignOut "user.sign_out" EVERY_ROLE => [] [] [UsersOnly] "退出登录" "Sign out everywhere";
    UserRead "user.read" [Security, Operator, Auditor] => [] [] [] "查看人员与令牌" "List users, tokens and channels";
    UserAdd "user.add" [Security] => [Security] [] [UsersOnly] "新增人员" "Add a user";
    UserRole "user.role" [Security] => [Security] [] [UsersOnly] "变更角色" "Set a user's roles";
    UserFactor "user.factor" [Security] => [Security] [] [UsersOnly] "重置登录凭据" "Reinvite a user, even a suspended one";
    UserSuspend "user.suspend" [Security, Operator] => [] [] [UsersOnly] "停用人员" "Suspend a user";
    PrivilegedSuspend "user.suspend_privileged" [Security, Operator] => [Security, Operator] [] [UsersOnly] "停用运维或安全管理员" "Suspend an operator or a security officer";
    UserRecover "user.recover" [] => [] [Replica] [] "紧急恢复登录" "Invite the first two users; from two nodes, reinvite any user";
    TokenCreate "token.create" EVERY_ROLE => [] [] [UsersOnly] "创建令牌" "Create a token with one's own roles";
    TokenRevoke "token.revoke" [Security, Operator] => [] [] [UsersOnly] "吊销令牌" "Revoke a token";
    ChannelSet "channel.set" [Operator] => [Security] [] [UsersOnly] "设置渠道" "Set a channel, with a new token";
    ChannelRevoke "channel.revoke" [Security, Operator] => [] [] [UsersOnly] "停用渠道" "Revoke a channel";
    ApprovalRead "approval.read" STAFF_AND_SPS => [] [] [] "查看复核事项" "Read approval requests that one has made or may approve";
    ApprovalDecide "approval.decide" STAFF_AND_SPS => [] [] [UsersOnly] "复核" "Approve or reject by this table; withdraw one's own";
    AuditRead "audit.read" [Auditor] => [] [] [AuditedRead] "查看审计日志" "Read the audit log";
    ResetWitness "audit.reset_witness" [Security] => [Security] [] [] "重新见证他省审计日志" "Reset the witnessed audit log of a restored province";
    AuditExport "audit.export" [Auditor] => [] [] [AuditedRead] "导出审计日志" "Read the audit log's checkpoints";

    AccountingRead "accounting.read" [Operator, Finance, Auditor] => [] [] [] "查看对账与结算" "Read runs, differences, suspense, terms, settlements and reports";
    DayRead "day.read" [Operator, National, Finance, Auditor, Compliance] => [] [] [] "查看轧账" "Read days, certificates, positions and custody";
    CdrRead "cdr.read" [Finance, Auditor] => [] [] [AuditedRead] "读取话单" "List and fetch CDR files";
    CdrClose "cdr.close" [Finance] => [] [] [] "截断话单文件" "Close the open CDR file now";
    CdrReceipt "cdr.receipt" [Finance] => [] [] [] "提交话单回执" "Submit billing's receipt for a CDR file";
    ReconUpload "recon.upload" [Finance, Sp] => [Finance] [] [FromThreshold] "上传对账文件" "Upload a counterparty's file (approval to replace a custody statement)";
    TransferResolve "transfer.resolve" [Finance] => [Finance] [] [] "处理未应答转账" "Complete or return a transfer that another province does not answer";
    PositionCorrect "position.correct" [Finance] => [Finance] [] [] "更正省际头寸" "Correct a position with another province that the daily comparison cannot repair";
    CashApply "cash.apply" [Finance] => [Finance] [] [] "认款或误入款退回" "Apply a statement entry, undo its application, or return it to its sender";
    ReconAdjust "recon.adjust" [Finance] => [Finance] [] [FromThreshold] "差错处理" "Resolve differences or reverse an adjustment (approval from a threshold)";
    AgreementSet "agreement.set" [Operator, Finance] => [Finance] [] [] "修改协议与费率" "Change an agreement, a fee plan, a layout, a payout account, the chart of accounts or the accounting policy";
    JournalPost "journal.post" [Finance] => [Finance] [] [] "手工凭证" "Post or reverse a manual journal entry";
    SettlementCreate "settlement.create" [Finance] => [Finance] [] [FromThreshold] "生成结算单" "Create a settlement (approval from a threshold)";
    PayoutRelease "payout.release" [Finance] => [] [] [AuditedRead] "出款" "Instruct payouts, read their file with its account numbers, record the bank's result";
    PayoutRepeat "payout.repeat" [Finance] => [Finance] [] [] "撤销或重新出款" "Cancel payouts, or instruct a returned payout again";
    PayoutResume "payout.resume" [Finance] => [Finance] [] [] "恢复出款" "Release the payouts that are held after a restore";
    FeeSweep "fee.sweep" [Finance] => [Finance] [] [] "手续费结转" "Transfer earned fees from custody to the company's own account";
    SpOwn "sp.own" [Sp] => [] [] [] "查看本商户结算" "Read an SP's own statements and settlements";

    StatisticsRead "statistics.read" [Operator, National, Finance, Auditor, Sp, Compliance] => [] [] [] "查看业务统计" "Read business statistics";
    StatisticsRebuild "statistics.rebuild" [Operator] => [] [] [] "重建业务统计" "Rebuild a node's statistics from its journal";

    Unmask "subscriber.unmask" [Service2, Auditor, Compliance] => [] [] [UsersOnly, AuditedRead] "查看完整号码" "See personal data unmasked, with a reason";

    WorkOrderRead "work_order.read" [Service1, Service2, Reviewer, Auditor, Sp, Compliance] => [] [Subscriber] [AuditedRead] "查询工单" "Read work orders";
    WorkOrderOpen "work_order.open" [Service1, Service2, Sp] => [] [Subscriber] [] "创建工单" "Open a work order";
    WorkOrderHandle "work_order.handle" [Service1, Service2, Reviewer, Sp, Compliance] => [] [Subscriber] [] "处理工单" "Reply to a work order, or change its status";
    CallTake "call.take" [Service1, Service2] => [] [] [UsersOnly] "接听转接来电" "Take transferred calls";

    LossReport "loss.report" [Service1, Service2] => [] [] [UsersOnly] "挂失" "Freeze all accounts of a lost phone";
    LossLift "loss.lift" [Service1, Service2] => [Service2] [] [UsersOnly] "解除挂失" "Lift a loss report after an identity check";
    IdentityCheck "identity.check" [Service1, Service2] => [] [] [UsersOnly] "核验身份" "Check a caller's answers to identity questions";
    IdDocumentRecord "identity.record" [Service1, Service2] => [Service2] [] [UsersOnly] "面对面实名核验" "Verify an identity with an ID document that was shown in person";
    PasswordReset "password.reset" [Service1, Service2] => [Service2] [] [UsersOnly] "重置支付密码" "Send a code for a new payment password";
    PasswordUnlock "password.unlock" [Service1, Service2] => [Service2] [] [UsersOnly] "解锁支付密码" "Unlock a payment password";

    DisputeRead "dispute.read" [Service1, Service2, Finance, Auditor, Sp, Compliance] => [] [Subscriber] [AuditedRead] "查询争议" "Read disputes";
    DisputeOpen "dispute.open" [Service1, Service2] => [] [Subscriber] [] "发起争议" "Open a dispute about an order";
    DisputeAnswer "dispute.answer" [Service1, Service2, Sp] => [] [Subscriber] [] "争议举证与申诉" "Answer a dispute, add evidence or appeal";
    DisputeDecide "dispute.decide" [Service2] => [Service2] [] [FromThreshold, UsersOnly] "裁定争议" "Decide a dispute";

    CorporateRead "corporate.read" [Reviewer, Finance, Auditor, Service1, Service2, Corporate] => [] [] [] "查看集团客户" "Read corporate customers, payer accounts, products and collections";
    CorporateAdmit "corporate.admit" [Reviewer] => [Finance] [] [] "集团客户开户" "Admit a corporate customer";
    CorporateChange "corporate.change" [Reviewer, Finance] => [Finance] [] [] "变更集团客户" "Resume or close a corporate customer, or replace its documents or its mandate";
    CorporateSuspend "corporate.suspend" [Reviewer, Finance, Service2] => [] [] [UsersOnly] "暂停集团客户" "Suspend a corporate customer";
    PayerSet "payer_account.set" [Reviewer, Finance] => [Finance] [] [] "设置付费账户" "Open or close a payer account, or change its limits";
    PayerPrepay "payer_account.prepay" [Finance, Corporate] => [Finance] [] [FromThreshold] "集团预存" "Prepay from the customer's bank account (approval unless its administrator asks)";
    CollectionRetry "collection.retry" [Finance, Corporate] => [] [] [] "重新托收" "Collect an overdue amount again";
    MemberRead "member.read" [Reviewer, Finance, Auditor, Service1, Service2, Corporate] => [] [] [AuditedRead] "查询集团成员" "Read members, their covered amounts, and statements";
    MemberSet "member.set" [Reviewer, Service2, Corporate] => [Reviewer, Service2] [] [FromThreshold] "设置代付关系" "Add or change members and corporate products (approval unless the customer's administrator asks)";
    MemberRemove "member.remove" [Reviewer, Service1, Service2, Corporate] => [] [] [] "取消代付关系" "End the coverage of a member or a corporate product";
    CorporateProductSet "corporate_product.set" [Reviewer, Service2] => [Reviewer, Service2] [] [] "登记集团产品" "Register, change or terminate a corporate product";
    PhoneBillImport "phone_bill.import" [Finance] => [Finance] [] [] "导入话费账单文件" "Import billing's monthly file";
    PhoneBillRead "phone_bill.read" [Finance, Auditor] => [] [] [AuditedRead] "查看话费账单文件" "Read bill files, their progress and the result of each line";
    PhoneBillCancel "phone_bill.cancel" [Finance] => [] [] [] "取消话费账单文件" "Cancel the undecided bills of a bill file";

    PolicyPublish "policy.publish" [Operator, National] => [Finance] [] [UsersOnly] "向全国发布策略" "At the national platform, publish a policy to all provinces";

    IdentityVerify "identity.verify" [] => [] [Subscriber] [] "在线实名认证" "Verify one's own identity online";
    PersonRead "person.read" [Service1, Service2, Auditor, Compliance] => [] [] [AuditedRead] "按客户识别编码查询客户" "Read a verified person";
    PersonSearch "person.search" [Compliance] => [] [] [UsersOnly] "按身份证号码查找客户" "Find a person by ID number";
    PersonAccess "person.access" [Compliance] => [Compliance] [] [UsersOnly] "申请查看身份信息" "Request access to a person's name and ID number";
    PersonUnmask "person.unmask" [Compliance] => [] [] [UsersOnly, AuditedRead] "查看完整身份信息" "Read a person's name and ID number, after that access is approved";

    RiskCaseRead "risk_case.read" [Compliance, Auditor] => [] [] [AuditedRead] "查询风险事件" "Read risk cases, the results of the rules, and backtests";
    RiskCaseHandle "risk_case.handle" [Compliance] => [] [] [UsersOnly] "处置风险事件" "Decide a risk case, or freeze or suspend its subject";
    RiskCaseReport "risk_case.report" [Compliance] => [Compliance] [] [UsersOnly] "登记可疑交易报告" "Record that a risk case was reported to the regulator";
    RiskCaseRelax "risk_case.relax" [Compliance] => [Compliance] [] [UsersOnly] "解除风险管控" "Unfreeze or ignore the subject of a risk case";
    RiskBacktest "risk.backtest" [Compliance] => [] [] [] "回测监测规则" "Run the suspicious patterns with other thresholds";

    TerminalRegister "terminal.register" [Sp] => [] [] [UsersOnly] "登记终端或收款码" "Register a till or a printed sign";
    TerminalBlock "terminal.block" [Sp, Reviewer, Security, Service2, Compliance] => [] [] [] "停用终端或收款码" "Block a till or a printed sign";
    TillUse "till.use" [Sp] => [] [Terminal] [] "终端收款" "Sell at a till; query and reverse its sales";

    SpGrade "sp.grade" [Reviewer, Compliance] => [Reviewer, Compliance] [] [] "调整商户风险等级" "Change an SP's risk grade";
    SpReview "sp.review" [Reviewer, Compliance] => [] [] [UsersOnly] "登记商户定期复审" "Record an SP's periodic review";

    BlocklistRead "blocklist.read" [Compliance, Service1, Service2, Auditor] => [] [] [AuditedRead] "查询黑名单" "Read the blocklist";
    BlocklistSet "blocklist.set" [Compliance] => [Compliance] [] [UsersOnly] "维护黑名单" "Add or remove a blocklist entry";

    ServiceAgreementPublish "service_agreement.publish" [Compliance] => [Compliance] [] [UsersOnly] "发布服务协议" "Publish a new version of the service agreement";
    RegulatorReportRead "regulator_report.read" [Compliance, Auditor] => [] [] [AuditedRead] "查看监管报表" "Read the regulator's monthly reports";
    RegulatorReportIssue "regulator_report.issue" [Compliance] => [] [] [] "生成监管报表" "Request an edition of the regulator's monthly report";
}

impl Permission {
    /// Returns `true` if every command with this permission requires approval, with no amount threshold.
    #[must_use]
    pub fn always_needs_approval(self) -> bool {
        !self.rule().checkers.is_empty() && !self.rule().flags.contains(&FromThreshold)
    }

    /// Returns `true` if a command with this permission spends a corporate customer's money. It runs at once for that
    /// customer's administrator, and requires approval for anyone else.
    #[must_use]
    pub const fn needs_approval_unless_administrator(self) -> bool {
        matches!(self, Self::MemberSet | Self::PayerPrepay)
    }

    /// Returns `true` if tokens cannot have this permission.
    #[must_use]
    pub fn needs_user(self) -> bool {
        self.rule().flags.contains(&UsersOnly)
    }

    /// Returns `true` if a read with this permission is written to the audit log before it is served.
    #[must_use]
    pub fn is_audited_read(self) -> bool {
        self.rule().flags.contains(&AuditedRead)
    }

    /// Returns the permission with this stable name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|permission| permission.rule().name == name)
    }
}
