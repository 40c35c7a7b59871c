//! Staff users, the tokens of scripts and channels, and the nodes' keys and certificates.

use std::collections::BTreeMap;

use mpss_client::{KeyVersions, NodeKeys, Token, UserInfo, encoded, endpoints};
use mpss_domain::LogTime;
use mpss_domain::staff::{Permission, Role};
use mpss_pages::builder::{Cell, Form, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::role_name;
use mpss_pages::lang::Lang;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{AUDIT, KEYS, MERCHANTS, TOKENS, USERS};
use mpss_pages::subjects;
use mpss_values::UserStatus;

use super::changes::{self, LastChanges};
use super::health;
use super::tasks::role_summary;

fn role_names(lang: Lang, names: &[impl ToString]) -> String {
    let held = Role::ALL.into_iter().filter(|role| names.iter().any(|name| name.to_string() == role.name()));
    held.map(|role| role_name(lang, role)).collect::<Vec<_>>().join(lang.t("、", ", "))
}

/// Returns `name` as a link to its page below `list`.
fn name_link(list: &str, name: &str) -> Cell {
    Cell::text(name).link(format!("{list}/{}", encoded(name)))
}

async fn all_users(request: &PageRequest) -> Result<Vec<UserInfo>, ErrorPage> {
    request.require_staff(Permission::UserRead)?;
    request.or_error_page(request.api().all_pages(endpoints::users(), |page| (page.users, page.next_cursor)).await)
}

/// Returns the button that suspends an active user.
fn suspension(user: &UserInfo, request: &PageRequest, back: &str) -> Option<Form> {
    let form = request.row_action("suspend_user", back, &[("id", user.name.as_str())])?;
    let consequence = request.t(
        "该人员的会话和令牌立即失效。停用运维人员或安全管理员须经复核。",
        "The user's sessions and tokens end immediately. Suspending an operator or a security officer needs a checker.",
    );
    (user.status != UserStatus::Suspended).then(|| form.confirm(request.t("停用", "Suspend"), consequence))
}

/// Returns the company account. That of a built-in user is a random placeholder, which is not shown.
fn company_account(user: &UserInfo, lang: Lang) -> &str {
    let account = user.grant.company_account.as_deref().unwrap_or_default();
    if account.starts_with("built-in:") { lang.t("内置", "Built-in") } else { account }
}

/// Returns the merchant or corporate customer of an external user.
fn employer(request: &PageRequest, user: &UserInfo) -> Cell {
    let name = |id: &str| Cell::text(subjects::name(request, id));
    let merchant = user.grant.sp_id.as_deref().map(|sp| name(sp).link(format!("{MERCHANTS}/{}", encoded(sp))));
    merchant.or_else(|| user.grant.corporate_id.as_deref().map(name)).unwrap_or_default()
}

/// Returns the name of a key in the settings.
fn key_name(lang: Lang, name: &str) -> String {
    let (zh, en) = match name {
        "disk" => ("磁盘加密", "Disk encryption"),
        "password" => ("支付密码摘要", "Password hashing"),
        "password_encryption" => ("支付密码传输", "Password encryption"),
        "portal" => ("网页会话", "Web sessions"),
        "tickets" => ("票券签名", "Tickets"),
        "vault" => ("卡密与敏感数据", "Vault"),
        system => return subjects::system_name(lang, system),
    };
    lang.t(zh, en).to_owned()
}

async fn all_tokens(request: &PageRequest) -> Result<Vec<Token>, ErrorPage> {
    request.require_staff(Permission::UserRead)?;
    request.or_error_page(request.api().all_pages(endpoints::tokens(), |page| (page.tokens, page.next_cursor)).await)
}

fn token_headings(lang: Lang) -> [&'static str; 6] {
    lang.t(
        ["持有方", "每日现金限额", "来源地址", "最近使用", "有效期至", "状态"],
        ["Holder", "Daily cash limit", "Allowed from", "Last used", "Expires", "Status"],
    )
}

/// Returns the values for [`token_headings`].
fn token_cells(token: &Token, lang: Lang) -> [Cell; 6] {
    let holder =
        token.maker.as_deref().map_or_else(|| Cell::text(lang.t("渠道", "Channel")), |maker| name_link(USERS, maker));
    let from = if token.from.is_empty() { lang.t("不限", "Anywhere").to_owned() } else { token.from.join(", ") };
    let status = if token.valid {
        Cell::status(lang, "valid")
    } else {
        Cell::badge(lang.t("已失效", "No longer valid"), Tone::Warn)
    };
    [
        holder.caption(role_names(lang, &token.roles)),
        Cell::yuan_if_any(token.daily_limit.unwrap_or_default()),
        Cell::text(from),
        Cell::time(token.used_at),
        Cell::time(token.until),
        status,
    ]
}

/// Returns the button, which leads to the list because a revoked token has no page.
fn revocation(token: &Token, request: &PageRequest) -> Option<Form> {
    let form = request.row_action("revoke_token", TOKENS, &[("id", token.name.as_str())]).filter(|_| token.valid)?;
    let consequence = request.t("使用该令牌的请求立即被拒绝。", "Requests with this token are rejected immediately.");
    Some(form.confirm(request.t("吊销", "Revoke"), consequence))
}

pub(super) async fn users(request: PageRequest) -> PageResult {
    let mut users = all_users(&request).await?;
    users.retain(|user| request.matches_search(&[&user.name, &role_names(request.lang, &user.grant.roles)]));
    let mut page = PageBuilder::named(&request, USERS);
    page.task_buttons(&["add_user", "add_merchant_user", "add_company_user"], &[]);
    page.form(Form::search(&request, USERS, request.t("用户名或角色", "User name or role")));
    let last = LastChanges::read(&mut page, "user").await;
    let headings = [
        request.t("用户名", "User"),
        request.t("工号", "Staff number"),
        request.t("角色", "Roles"),
        request.t("所属单位", "Organization"),
        request.t("状态", "Status"),
        request.t("操作", "Actions"),
    ];
    let table = page.listing(last.table(request.lang, headings), users, |user: UserInfo| {
        let cells = [
            name_link(USERS, &user.name).caption(company_account(&user, request.lang)),
            Cell::count(user.staff_number),
            Cell::text(role_names(request.lang, &user.grant.roles)),
            employer(&request, &user),
            user.status.badge(request.lang),
            page.actions(suspension(&user, &request, USERS).as_slice()),
        ];
        last.row(&user.name, cells)
    });
    page.table_or(table, request.t("没有符合条件的人员。", "No matching users."));
    Ok(page.render(None))
}

/// Shows one user with the tokens that the user has created.
pub(super) async fn user(request: PageRequest) -> PageResult {
    let found = all_users(&request).await?.into_iter().find(|user| user.name == request.id());
    let Some(user) = found else { return Ok(request.not_found()) };
    let (lang, path) = (request.lang, format!("{USERS}/{}", encoded(&user.name)));
    let mut page = PageBuilder::new(&request, &format!("{} · {}", lang.t("人员", "User"), user.name), &path);
    page.task_buttons(&["set_roles", "invite_user"], &[("id", user.name.as_str())]);
    if request.can(Permission::AuditRead) {
        page.quiet_button(lang.t("操作记录", "Activity"), format!("{AUDIT}?user={}", encoded(&user.name)));
    }
    page.facts(vec![
        (lang.t("状态", "Status"), user.status.badge(lang)),
        (lang.t("工号", "Staff number"), Cell::text(user.staff_number)),
        (lang.t("角色", "Roles"), Cell::text(role_names(lang, &user.grant.roles))),
        (lang.t("所属单位", "Organization"), employer(&request, &user)),
        (lang.t("企业账号", "Company account"), Cell::text(company_account(&user, lang))),
        (lang.t("手机号码", "Phone number"), Cell::maybe(user.grant.msisdn.as_deref())),
    ]);
    changes::add_last(&mut page, "user", &user.name).await;
    if let Some(form) = suspension(&user, &request, &path) {
        page.form(form);
    } else if request.can(Permission::UserFactor) {
        page.hint(lang.t("如需恢复该人员，请点击“重置登录”。", "To lift the suspension, reset the sign-in."));
    }
    page.heading(lang.t("角色与职责", "Roles and duties"));
    let held = Role::ALL.into_iter().filter(|role| user.grant.roles.iter().any(|name| name.as_str() == role.name()));
    page.list(
        held.map(|role| (Cell::text(role_name(lang, role)).caption(role_summary(lang, role)), Cell::default()))
            .collect(),
    );
    let mut tokens = all_tokens(&request).await?;
    tokens.retain(|token| token.maker.as_ref() == Some(&user.name));
    page.heading(lang.t("令牌", "Tokens"));
    add_tokens(&mut page, tokens, &LastChanges::default());
    Ok(page.render(None))
}

pub(super) async fn tokens(request: PageRequest) -> PageResult {
    let mut tokens = all_tokens(&request).await?;
    tokens.retain(|token| request.matches_search(&[&token.name, token.maker.as_deref().unwrap_or_default()]));
    let mut page = PageBuilder::named(&request, TOKENS);
    page.task_buttons(&["add_channel", "create_token"], &[]);
    page.form(Form::search(&request, TOKENS, request.t("名称或持有方", "Name or holder")));
    let last = LastChanges::read(&mut page, "token").await;
    add_tokens(&mut page, tokens, &last);
    Ok(page.render(None))
}

/// Adds `tokens` as the list of the page.
fn add_tokens(page: &mut PageBuilder<'_>, tokens: Vec<Token>, last: &LastChanges) {
    let (request, lang) = (page.request, page.layout.lang);
    let headings = [lang.t("名称", "Name")].into_iter().chain(token_headings(lang)).chain([lang.t("操作", "Actions")]);
    let table = page.listing(last.table(lang, headings), tokens, |token: Token| {
        let revoke = page.actions(revocation(&token, request).as_slice());
        last.row(
            &token.name,
            [name_link(TOKENS, &token.name)].into_iter().chain(token_cells(&token, lang)).chain([revoke]),
        )
    });
    page.table_or(table, lang.t("没有符合条件的令牌。", "No matching tokens."));
}

/// Shows the token of one script or channel.
pub(super) async fn token(request: PageRequest) -> PageResult {
    let found = all_tokens(&request).await?.into_iter().find(|token| token.name == request.id());
    let Some(token) = found else { return Ok(request.not_found()) };
    let (lang, path) = (request.lang, format!("{TOKENS}/{}", encoded(&token.name)));
    let kind = if token.maker.is_some() { lang.t("令牌", "Token") } else { lang.t("渠道", "Channel") };
    let mut page = PageBuilder::new(&request, &format!("{kind} · {}", token.name), &path);
    if token.daily_limit.is_some() {
        page.task_buttons(&["set_channel", "renew_channel"], &[("id", token.name.as_str())]);
    }
    page.facts(token_headings(lang).into_iter().zip(token_cells(&token, lang)).collect());
    changes::add_last(&mut page, "token", &token.name).await;
    if let Some(form) = revocation(&token, &request) {
        page.form(form);
    }
    Ok(page.render(None))
}

pub(super) async fn keys(request: PageRequest) -> PageResult {
    request.require_staff(Permission::GroupRead)?;
    let group = request.or_error_page(health::Group::read(&request).await)?;
    let mut page = PageBuilder::named(&request, KEYS);
    page.heading(request.t("证书", "Certificates"));
    page.table_or(group.certificates(request.lang), request.t("未启用 TLS。", "TLS is not configured."));

    // The nodes and their start times, by key, version, fingerprint and whether it is in use.
    let mut holders = BTreeMap::<(String, String, String, bool), Vec<(u64, u64)>>::new();
    let (api, mut responding) = (request.api(), 0_usize);
    for replica in &group.replicas {
        let found: Option<(NodeKeys, u64)> = match &replica.report {
            Some(report) => {
                let response = Box::pin(api.call(endpoints::node_keys_of(replica.node))).await;
                response.ok().map(|keys| (keys, report.health.started_at_ms))
            }
            None => None,
        };
        let Some((NodeKeys { keys, .. }, started_at_ms)) = found else {
            let node = replica.node;
            page.warning(&request.t(
                format!("节点 {node} 未响应，本页不含该节点的密钥和证书。"),
                format!("Node {node} does not respond, so its keys and certificates are missing."),
            ));
            continue;
        };
        responding += 1;
        for (name, KeyVersions { in_use, versions }) in keys {
            for (version, fingerprint) in versions {
                let is_in_use = version == in_use;
                let nodes = holders.entry((name.clone(), version, fingerprint, is_in_use)).or_default();
                nodes.push((replica.node, started_at_ms));
            }
        }
    }
    let mut table = Table::new([
        request.t("密钥", "Key"),
        request.t("编号", "Number"),
        request.t("指纹", "Fingerprint"),
        request.t("状态", "Status"),
        request.t("所在节点", "On nodes"),
        request.t("加载时间", "Loaded since"),
    ]);
    for ((name, version, fingerprint, is_in_use), nodes) in holders {
        let numbers: Vec<_> = nodes.iter().map(|(node, _)| node.to_string()).collect();
        let since_ms = nodes.iter().map(|(_, started_at_ms)| *started_at_ms).min().filter(|ms| *ms > 0);
        table.row([
            Cell::text(key_name(request.lang, &name)),
            Cell::count(version),
            Cell::text(fingerprint),
            Cell::status(request.lang, if is_in_use { "in_use" } else { "accepted" }),
            Cell::text(numbers.join(", ")).highlighted(nodes.len() < responding),
            since_ms.map(|ms| Cell::time(LogTime(ms))).unwrap_or_default(),
        ]);
    }
    page.heading(request.t("密钥", "Keys"));
    page.table_or(table, request.t("未配置密钥。", "No keys are configured."));
    page.list(vec![(Cell::with_code(request.t(
        "节点在启动时加载密钥，仅部分节点持有的密钥高亮显示。私钥不离开节点，因此须在节点上轮换密钥（`mpss secrets rotate`）和续期证书（`mpss ca`）。",
        "A node loads its keys when it starts; a key that only some nodes have is highlighted. Private keys never leave a node, so rotate keys (`mpss secrets rotate`) and renew certificates (`mpss ca`) there.",
    )), Cell::default())]);
    Ok(page.render(None))
}
