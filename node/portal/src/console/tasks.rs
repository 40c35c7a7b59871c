//! The tasks of administration: users, tokens, channels, nodes, provinces and the number plan.

use mpss_client::number_plan::PlanCheck;
use mpss_domain::State;
use mpss_domain::staff::{Holder, Permission, Role};
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::form::Fields;
use mpss_pages::labels::role_name;
use mpss_pages::lang::Lang;
use mpss_pages::layout::FormError;
use mpss_pages::task::input::{self, Input, choice, fixed, lines, number, text};
use mpss_pages::task::{Options, Scope, Task};
use serde::Deserialize;
use serde_json::{Value, json};

/// The most kept blocks that the result of a check lists.
const KEPT_BLOCKS_MAX: usize = 200;

pub(crate) fn tasks() -> Vec<Task> {
    [user_tasks(), token_tasks(), node_tasks(), province_tasks(), number_tasks()].into_iter().flatten().collect()
}

/// Returns what a role allows.
pub(super) fn role_summary(lang: Lang, role: Role) -> &'static str {
    let (zh, en) = match role {
        Role::Operator => {
            ("维护节点、号段表和渠道，处理告警，发起策略修改", "nodes, the number plan, channels, alarms and policies")
        }
        Role::Security => {
            ("管理人员、角色和令牌，复核渠道与商户密钥", "users, roles and tokens; approves channels and keys")
        }
        Role::Reviewer => ("办理商户和集团客户入网，审核商品", "admits merchants and companies, and reviews products"),
        Role::Service1 => {
            ("查询用户和订单，受理工单和挂失，发起退款", "subscribers, orders and work orders; requests refunds")
        }
        Role::Service2 => {
            ("一线客服的工作，并可复核退款、裁定争议", "as tier 1; approves refunds and decides disputes")
        }
        Role::Finance => {
            ("对账、结算和出款，修改费率，复核策略", "reconciliation, settlement and fees; approves policies")
        }
        Role::Auditor => {
            ("只读查看全部业务和审计日志，不能兼任其他角色", "reads everything and the audit log; has no other role")
        }
        Role::Sp => ("管理本商户的商品、订单和结算", "one merchant's products, orders and settlements"),
        Role::National => ("管理各省连接，发布号段表和全国策略", "provinces, the number plan and national policies"),
        Role::Monitor => ("只读取监控指标、集群状态和告警", "reads only metrics, the cluster and alarms"),
        Role::Corporate => ("管理本集团的成员、代付规则和账单", "one company's members, coverage and statements"),
        Role::Compliance => {
            ("处置风险事件，维护黑名单，生成监管报表", "risk cases, the blocklist and regulatory reports")
        }
    };
    lang.t(zh, en)
}

/// Returns the roles for which `is_offered` holds, each with what it allows.
fn roles(is_offered: fn(&Scope<'_>, Role) -> bool) -> Input {
    let options = Options::new(move |scope| {
        let lang = scope.lang;
        let described = |role: Role| {
            let label = format!("{}{}{}", role_name(lang, role), lang.t("：", ": "), role_summary(lang, role));
            (role.name().to_owned(), label)
        };
        Role::ALL.into_iter().filter(|role| is_offered(scope, *role)).map(described).collect()
    });
    let name = |scope: &Scope<'_>, value: &str| Some(role_name(scope.lang, role_named(value)?).to_owned());
    input::checkboxes("roles", "角色", "Roles", options.labelled_by(name))
}

fn role_named(name: &str) -> Option<Role> {
    Role::ALL.into_iter().find(|role| role.name() == name)
}

fn employee_roles() -> Input {
    roles(|scope, role| match role {
        Role::National => scope.request.portal.province().is_national(),
        role => !matches!(role, Role::Sp | Role::Corporate | Role::Monitor),
    })
    .check(check_roles)
}

fn check_roles(names: &Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let chosen: Vec<_> = names.as_array().into_iter().flatten().filter_map(|name| role_named(name.as_str()?)).collect();
    let lang = scope.lang;
    let conflicts = |one: Role| {
        let others = chosen.iter().filter(|other| one.conflicts_with(**other));
        others.map(|other| format!("“{}”", role_name(lang, *other))).collect::<Vec<_>>()
    };
    // Of equal ones, `max_by_key` returns the last.
    let worst = chosen.iter().rev().map(|role| (*role, conflicts(*role))).max_by_key(|(_, others)| others.len());
    let Some((one, others)) = worst.filter(|(_, others)| !others.is_empty()) else { return Ok(()) };
    let one = role_name(lang, one);
    let others = others.join(lang.t("、", " or "));
    let text = lang.t(
        format!("按职责分离要求，“{one}”与{others}不能由同一人担任，请重新勾选。"),
        format!("Duties are separated, so a user who is “{one}” cannot also be {others}."),
    );
    Err(FormError::new("roles", &text, mpss_domain::Refusal::RolesConflict.code()))
}

/// Returns the input of a new name of a user, a token or a channel.
fn new_name(zh: &str, en: &str, example: &str) -> Input {
    let zh_rule = format!("1 至 32 位小写字母、数字、连字符或下划线，如 {example}。");
    let en_rule = format!("1 to 32 lower-case letters, digits, hyphens or underscores, such as {example}.");
    let is_valid = |name: &str| mpss_api::names::name("id", name).is_ok();
    text("id", zh, en).chars_max(32).hint(&zh_rule, &en_rule).checked_rule(
        ErrorCode::InvalidId,
        is_valid,
        zh_rule,
        en_rule,
    )
}

fn user() -> Input {
    choice("id", "人员", "User", Options::staff_users())
}

fn own_number() -> Input {
    // The masked number on file is not parsed while it is unchanged.
    input::phone("msisdn", "本人手机号码", "Own phone number").optional().hint(
        "用于回避：该人员不能经办或复核涉及此号码的业务。",
        "The user cannot request or approve anything that concerns this number.",
    )
}

fn company_account() -> Input {
    text("company_account", "统一认证账号", "Company account")
        .optional()
        .hint(
            "填写后，该人员可通过企业统一认证登录。",
            "The user can then sign in with the company's identity provider.",
        )
        .shown_if(|scope| !scope.request.portal.settings().operator.oidc.issuer.is_empty())
}

fn user_tasks() -> Vec<Task> {
    let adding = |task: Task| task.inputs([new_name("登录名", "User name", "zhangwei")]).receipt(add_invitation);
    let company = || choice("corporate_id", "集团客户", "Company", Options::companies());
    vec![
        adding(Task::new("add_user", "新增人员", "Add a user"))
            .inputs([employee_roles(), own_number(), company_account()]),
        adding(Task::new("add_user", "新增商户账号", "Add a merchant's user").named("add_merchant_user"))
            .inputs([input::merchant("sp_id"), roles(|_, role| role == Role::Sp).initial(json!([Role::Sp.name()]))]),
        adding(Task::new("add_user", "新增集团管理员", "Add a company's administrator").named("add_company_user"))
            .inputs([company(), roles(|_, role| role == Role::Corporate).initial(json!([Role::Corporate.name()]))]),
        Task::new("set_roles", "变更角色", "Edit roles")
            .subject(user())
            .edits_state(Permission::UserRead, current_grant)
            .inputs([
                employee_roles().shown_if(|scope| scope.current["sp_id"].is_null() && scope.current["corporate_id"].is_null()),
                input::merchant("sp_id").shown_if(|scope| !scope.current["sp_id"].is_null()),
                company().shown_if(|scope| !scope.current["corporate_id"].is_null()),
                own_number(),
                company_account(),
            ]),
        Task::new("invite_user", "重置登录", "Reset the sign-in")
            .subject(user())
            .intro(
                "用于忘记密码、更换或丢失手机（无法获取动态码）、邀请过期或恢复已停用的人员。提交后生成新的邀请链接。",
                "Use this for a forgotten password, a lost authenticator, an expired invitation or a suspended user. It makes a new invitation.",
            )
            .warning(
                "复核通过后，该人员的密码、会话和令牌全部失效，须重新激活。",
                "On approval, the user's password, sessions and tokens are revoked, and the user must enrol again.",
            )
            .receipt(add_invitation),
        Task::new("suspend_user", "停用人员", "Suspend the user").subject(user()).done("已停用该人员。", "The user was suspended."),
    ]
}

fn current_grant(state: &State, link: &Fields) -> Option<Value> {
    let grant = &state.staff_user(link.get("id").parse().ok()?)?.grant;
    Some(json!({
        "roles": grant.roles.iter().map(|role| role.name()).collect::<Vec<_>>(),
        "sp_id": grant.sp.map(|id| id.to_string()),
        "corporate_id": grant.corporate.map(|id| id.to_string()),
        "msisdn": grant.msisdn.map(mpss_domain::Msisdn::masked),
        "company_account": grant.company_account,
    }))
}

fn add_invitation(page: &mut PageBuilder<'_>, response: &Value) {
    let request = page.request;
    let Some(path) = response["secret"].as_str() else { return };
    page.note(request.t(
        "邀请链接仅显示这一次，请现在复制并发给本人。复核通过后一天内有效，激活码由复核人另行告知本人。",
        "This invitation is shown only once: copy it now, and send it to the user. It is valid for a day after the approval. The checker gives the user the activation code.",
    ));
    let origin = request.own_origin();
    page.codes(vec![format!("{}{path}", origin.unwrap_or_default())]);
    if origin.is_some() {
        page.hint(request.t("单击链接即可全选，再复制。", "Click the link to select it, and then copy it."));
    } else {
        page.hint(request.t("请在链接前加上本控制台的网址。", "Put the address of this console before the link."));
    }
}

fn validity() -> Input {
    number("days", "有效期", "Valid for").unit("天", "days").range(1..=730).initial(json!(365))
}

fn sources() -> Input {
    lines(text("from", "允许的来源地址", "Allowed addresses"))
        .blank("不限", "Anywhere")
        .hint(
            "IP 地址或网段，如 10.44.9.7 或 10.44.9.0/24。",
            "Addresses or networks, such as 10.44.9.7 or 10.44.9.0/24.",
        )
        .rule("每行须为一个 IP 地址或网段，最多 16 行。", "Each line must be an address or a network; at most 16.")
}

fn cash_limit() -> Input {
    input::yuan("daily_limit", "每日现金充值限额", "Daily cash limit")
        .blank("不受理现金", "Takes no cash")
        .hint("仅现金代理点填写。", "Only a cash agent has one.")
}

fn channel() -> Input {
    let options = Options::new(|scope| {
        let names = scope.request.read_local(Permission::UserRead, |state| {
            let channels = state.tokens().filter(|token| matches!(token.created.holder, Holder::Channel { .. }));
            Some(channels.map(|token| token.created.name.to_string()).collect::<Vec<_>>())
        });
        names.into_iter().flatten().map(|name| (name.clone(), name)).collect()
    });
    choice("id", "渠道", "Channel", options)
}

fn current_channel(state: &State, link: &Fields) -> Option<Value> {
    let created = &state.token(link.get("id").parse().ok()?)?.created;
    let Holder::Channel { daily_cash_limit } = created.holder else { return None };
    let limit = daily_cash_limit.is_positive().then(|| daily_cash_limit.to_string());
    Some(json!({ "daily_limit": limit, "from": created.from }))
}

fn check_name_is_free(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let name = body["id"].as_str().and_then(|name| name.parse().ok());
    let text = scope.lang.t("该名称已被使用，请换一个。", "This name is in use. Choose another one.");
    let taken = scope.request.read_local(Permission::UserRead, |state| state.token(name?).map(drop));
    taken.map_or(Ok(()), |()| Err(FormError::new("id", text, ErrorCode::InvalidId.code())))
}

fn keep_channel_terms(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let terms = scope.request.read_local(Permission::UserRead, |state| current_channel(state, scope.link));
    let text = scope.lang.t("该渠道不存在或已被吊销。", "This channel does not exist, or was revoked.");
    let terms = terms.ok_or_else(|| FormError::new("", text, mpss_domain::Refusal::TokenNotFound.code()))?;
    for field in ["daily_limit", "from"] {
        body[field] = terms[field].clone();
    }
    Ok(())
}

fn token_tasks() -> Vec<Task> {
    let replacing = |task: Task| {
        task.subject(channel()).warning(
            "提交后生成新令牌。复核通过时旧令牌立即失效，请先与渠道约定切换时间。",
            "This makes a new token, and the old one ends on approval. Agree on the time with the channel first.",
        )
    };
    let own_roles =
        roles(|scope, role| scope.request.principal.as_ref().is_some_and(|user| role.is_delegable_by(&user.roles)));
    vec![
        Task::new("create_token", "创建脚本令牌", "Create a token for a script")
            .intro(
                "令牌供脚本或监控系统以您的名义调用接口。如您已有同名令牌，旧令牌立即失效。",
                "A script or a monitoring system calls the API with it in your name. It replaces your token of the same name.",
            )
            .replaces_nothing()
            .inputs([new_name("令牌名称", "Name", "nightly"), own_roles, validity(), sources()]),
        Task::new("set_channel", "新增渠道或代理点", "Add a channel or an agent")
            .named("add_channel")
            .intro(
                "渠道是代用户开户的外部系统，如营业厅系统或手机客户端。设有现金限额的渠道还可办理现金充值。",
                "A channel, such as a service counter or an app, opens accounts for subscribers. With a cash limit, it also takes top-ups in cash.",
            )
            .replaces_nothing()
            .inputs([new_name("渠道名称", "Name", "counter-7"), cash_limit(), validity(), sources()])
            .finish(check_name_is_free),
        replacing(Task::new("set_channel", "修改渠道", "Edit the channel"))
            .edits_state(Permission::UserRead, current_channel)
            .inputs([cash_limit(), sources(), validity().fresh()]),
        replacing(Task::new("set_channel", "更换令牌或续期", "Replace or renew the token").named("renew_channel"))
            .replaces_nothing()
            .inputs([validity()])
            .finish(keep_channel_terms),
        Task::new("revoke_token", "吊销令牌", "Revoke the token")
            .subject(text("id", "令牌名称", "Token"))
            .done("已吊销该令牌。", "The token was revoked."),
    ]
}

fn node_tasks() -> Vec<Task> {
    let node = || number("node", "节点", "Node");
    let change = |name: &'static str, zh: &str, en: &str| {
        Task::new("change_members", zh, en).named(name).inputs([fixed("change", json!(name))])
    };
    let members = Options::new(|scope| {
        let named = |node: u64| (node.to_string(), super::cluster::node_name(scope.lang, node));
        scope.request.portal.members().into_iter().map(named).collect()
    });
    vec![
        change("drain", "排空节点", "Drain the node").subject(node()).done("已开始排空该节点。", "The node was told to drain."),
        change("undrain", "恢复节点服务", "Resume the node").subject(node()).done("该节点已恢复服务。", "The node has resumed service."),
        change("transfer_leadership", "切换主节点", "Transfer the leadership")
            .subject(node())
            .done("已切换主节点。", "The leadership was transferred."),
        change("add_learner", "添加节点", "Add a node")
            .intro(
                "请先在新机器上用此编号、空的数据目录和与其他节点相同的密钥启动节点。新节点先同步数据，不参与投票。",
                "First start the node with this number, an empty data directory and the keys of the other nodes. It copies the data, and does not vote yet.",
            )
            .inputs([
                number("node", "新节点编号", "Number of the new node").hint("不能使用用过的编号。", "A number is never used twice."),
                text("raft_address", "节点间通信地址", "Address for other nodes")
                    .hint("主机和端口，如 10.44.0.4:8082。", "Host and port, such as 10.44.0.4:8082."),
                input::url("http_url", "业务接口地址", "URL of its public API")
                    .hint("如 https://10.44.0.4:8080。", "Such as https://10.44.0.4:8080."),
            ])
            .repeated_after_approval(),
        change("change_voters", "调整投票节点", "Change the voters")
            .intro(
                "勾选今后参与投票的全部节点，建议 3 个或 5 个。原投票节点如未勾选，将退出集群。",
                "Select all nodes that vote from now on, best three or five. A voter that you leave out leaves the cluster.",
            )
            .inputs([input::checkboxes("voters", "投票节点", "Voters", members)])
            .repeated_after_approval(),
        change("remove_learner", "移除节点", "Remove the node")
            .subject(node())
            .warning("该节点不再同步数据，其编号不能再用。", "The node copies no more data, and its number cannot be used again.")
            .repeated_after_approval(),
        Task::new("start_backup", "立即备份", "Back up now")
            .subject(node())
            .done("已开始备份，完成后“最近备份”随之更新。", "The backup has begun. “Last backup” shows when it is done."),
        Task::new("start_scrub", "校验数据", "Check the data")
            .subject(node())
            .done("已开始校验，完成后“最近校验”随之更新。", "The scrub has begun. “Last scrub” shows when it is done."),
        Task::new("test_alarms", "发送测试告警", "Send a test alarm").done(
            "测试告警即将发出，约一分钟后自动清除。请确认值班渠道已收到。",
            "A test alarm follows, and clears itself after a minute. Check that the people on call get it.",
        ),
    ]
}

fn province_tasks() -> Vec<Task> {
    let about = |task: Task, is_disconnected: bool| {
        let provinces = Options::provinces().only(move |scope, code| {
            let here = scope.request.portal.province();
            let can_work = |state: &State| {
                let province = code.parse().ok().filter(|province| *province != here)?;
                (state.own_disconnections().contains_key(&province) == is_disconnected).then_some(())
            };
            scope.request.read_local(Permission::GroupRead, can_work).is_some()
        });
        task.subject(choice("id", "省份", "Province", provinces)).inputs([text("reason", "原因", "Reason")])
    };
    vec![
        about(Task::new("disconnect_province", "断开省际连接", "Disconnect a province"), false)
            .warning(
                "与该省之间的新业务立即被拒绝，在途业务继续完成。恢复连接须经复核。",
                "New business with this province is refused at once. Accepted business finishes. Connecting again needs a checker.",
            )
            .done("已断开该省。", "The province was disconnected."),
        about(Task::new("connect_province", "恢复省际连接", "Connect a province again"), true),
        about(Task::new("remove_province", "省份退网", "Remove a province"), true).warning(
            "复核通过后，各平台不再访问该省，未完成的退款和清算随之停止。",
            "After a checker's approval, no group calls this province, so its open refunds and clearing stop.",
        ),
    ]
}

fn number_tasks() -> Vec<Task> {
    let plan = || {
        input::file("号段表文件（CSV）", "Number plan (CSV)").accept(".csv").hint(
            "须为完整的号段表。请在号段表页面下载现行文件，修改后上传。",
            "It must be the whole plan. Download the active one from the page of the number plan, and edit that.",
        )
    };
    vec![
        Task::new("check_number_plan", "检查号段表文件", "Check a number plan")
            .intro("检查文件格式，并列出仍有用户、不能迁移的号段。检查不会改变号段表。", "This checks the file, and lists the blocks that cannot move because they have subscribers. It changes nothing.")
            .inputs([plan()])
            .submit("检查", "Check")
            .done("文件格式正确。", "The file is valid.")
            .receipt(add_plan_check),
        Task::new("install_number_plan", "更新号段表", "Update the number plan")
            .intro("仍有用户的号段保留原归属省。提交后可看到变更的号段，复核通过后生效。", "A block that has subscribers keeps its home. The request lists the ranges that change, and awaits a checker.")
            .replaces_nothing()
            .inputs([plan()])
            .finish(|body, scope| {
                body["epoch"] = scope.request.read_local(Permission::BooksRead, |state| Some(state.plan().epoch + 1)).into();
                Ok(())
            }),
        Task::new("upload_port_file", "导入携号转网文件", "Import ported numbers")
            .warning("复核通过后，携出到其他运营商的用户将被销户。复核页面会显示其人数。", "On approval, the accounts of subscribers who have left for another operator are closed. The request shows their number.")
            .preface(|page, scope| {
                page.hint(scope.lang.t(
                    "文件首行为表头，其后每行依次为号码、携入的运营商和生效日期。外省号码自动跳过。示例：",
                    "After the header, each line has a number, its new operator and the date. Numbers of other provinces are skipped. For example:",
                ));
                let example = [mpss_routing::plan_file::PORTS_HEADER, "18912345678,china-mobile,2027-01-05"];
                page.codes(example.map(str::to_owned).into());
            })
            .inputs([input::file("携号转网文件（CSV）", "Port file (CSV)").accept(".csv")]),
    ]
}

fn add_plan_check(page: &mut PageBuilder<'_>, response: &Value) {
    let request = page.request;
    let lang = request.lang;
    let Ok(check) = PlanCheck::deserialize(response) else { return };
    let changed = check.changed_blocks;
    let kept = check.kept_blocks.len();
    page.paragraph(&lang.t(
        format!("现有号段中，{changed} 个万号段将改变归属省、改变运营商或被删除，其中 {kept} 个仍有用户，保留原归属。"),
        format!("Blocks that would move, change their operator or be dropped: {changed}. Of these, {kept} have subscribers and keep their home."),
    ));
    if !check.silent_provinces.is_empty() {
        let names: Vec<_> = check.silent_provinces.iter().map(|code| request.province_name(code)).collect();
        let names = names.join(lang.t("、", ", "));
        page.warning(&lang.t(
            format!("{names}暂无响应，其号段待该省自行核对后再迁移。"),
            format!("No response from {names}. Those blocks move once their province has checked them."),
        ));
    }
    let rows = check.kept_blocks.iter().take(KEPT_BLOCKS_MAX).map(|block| {
        [Cell::text(block.prefix), Cell::text(request.province_name(&block.province)), Cell::count(block.subscribers)]
    });
    let table = Table::new(lang.t(["号段", "归属省", "用户数"], ["Block", "Home province", "Subscribers"]));
    page.section(lang.t("保留原归属的号段", "Blocks that keep their home"), table.with_rows(rows));
    page.task_buttons(&["install_number_plan"], &[]);
}
