//! Staff users, the tokens of scripts and channels, and the nodes' keys and certificates.

use std::collections::BTreeMap;

use mpss_api_types::{UserRoles, endpoints};
use mpss_domain::LogTime;
use mpss_domain::staff::{Permission, Role};
use serde::Deserialize;

use super::changes::LastChanges;
use super::health;
use crate::builder::{Cell, Form, PageBuilder, Table};
use crate::labels::role_name;
use crate::lang::Lang;
use crate::request::{PageRequest, PageResult};
use crate::routes::{KEYS, MERCHANTS, TOKENS, USERS};

#[derive(Deserialize)]
struct User {
    name: String,
    staff_number: u32,
    status: String,
    grant: UserRoles,
}

#[derive(Deserialize)]
struct Token {
    name: String,
    valid: bool,
    maker: Option<String>,
    roles: Vec<String>,
    daily_limit: Option<String>,
    from: Vec<String>,
    until: String,
    used_at: String,
}

#[derive(Deserialize)]
struct NodeKeys {
    keys: BTreeMap<String, KeyVersions>,
}

#[derive(Deserialize)]
struct KeyVersions {
    in_use: String,
    versions: BTreeMap<String, String>,
}

fn role_names(lang: Lang, names: &[String]) -> String {
    let held = Role::ALL.into_iter().filter(|role| names.iter().any(|name| name == role.name()));
    held.map(|role| role_name(lang, role)).collect::<Vec<_>>().join(lang.t("、", ", "))
}

pub(super) async fn users(request: PageRequest) -> PageResult {
    request.require_staff(Permission::UserRead)?;
    let mut users: Vec<User> = request.or_error_page(request.api().call(endpoints::users().cast()).await)?;
    users.retain(|user| request.matches_search(&[&user.name, &role_names(request.lang, &user.grant.roles)]));
    let mut page = PageBuilder::named(&request, USERS);
    page.operation_buttons(&["add_user"], &[]);
    page.form(Form::search(&request, USERS, request.t("用户名或角色", "User name or role")));
    let last = LastChanges::read(&mut page, "user").await;
    let headings = [
        request.t("用户名", "User"),
        request.t("工号", "Staff number"),
        request.t("角色", "Roles"),
        request.t("所属商户", "Merchant"),
        request.t("状态", "Status"),
        request.t("操作", "Actions"),
    ];
    let table = last.table(request.lang, headings);
    let table = page.listing(table, users, |User { name, staff_number, status, grant }| {
        let (roles, sp) = (grant.roles.join(","), grant.sp_id.unwrap_or_default());
        let (account, msisdn) = (grant.company_account.unwrap_or_default(), grant.msisdn.unwrap_or_default());
        let current = [
            ("id", name.as_str()),
            ("roles", &roles),
            ("sp_id", &sp),
            ("company_account", &account),
            ("msisdn", &msisdn),
        ];
        let change = request.operation_link("set_roles", USERS, &current);
        let invite = request.row_action("invite_user", USERS, &current[..1]).map(|form| {
            let consequence = request.t(
                "复核通过后，该人员的密码、会话和令牌全部失效，须重新激活。",
                "On approval, the user's password, sessions and tokens are revoked, and the user must enrol again.",
            );
            form.confirm(request.t("重新邀请", "Invite again"), consequence)
        });
        let suspend = request.row_action("suspend_user", USERS, &current[..1]).map(|form| {
            let consequence =
                request.t("该人员的会话和令牌立即失效。", "The user's sessions and tokens end immediately.");
            form.confirm(request.t("停用", "Suspend"), consequence)
        });
        let forms: Vec<_> = invite.into_iter().chain(suspend.filter(|_| status != "suspended")).collect();
        let cells = [
            Cell::text(&name).caption(&account),
            Cell::count(staff_number),
            Cell::text(role_names(request.lang, &grant.roles)).link_if(change.map(|(_, link)| link)),
            Cell::text(&sp).link(format!("{MERCHANTS}/{sp}")),
            Cell::status(request.lang, &status),
            page.actions(&forms),
        ];
        last.row(&name, cells)
    });
    page.table_or(table, request.t("没有符合条件的人员。", "No matching users."));
    Ok(page.render(None))
}

pub(super) async fn tokens(request: PageRequest) -> PageResult {
    request.require_staff(Permission::UserRead)?;
    let tokens: Vec<Token> = request.or_error_page(request.api().call(endpoints::tokens().cast()).await)?;
    let mut page = PageBuilder::named(&request, TOKENS);
    page.operation_buttons(&["create_token", "set_channel"], &[]);
    let last = LastChanges::read(&mut page, "token").await;
    let headings = [
        request.t("名称", "Name"),
        request.t("持有方", "Holder"),
        request.t("每日现金限额", "Daily cash limit"),
        request.t("来源地址", "Allowed from"),
        request.t("最近使用", "Last used"),
        request.t("有效期至", "Expires"),
        request.t("状态", "Status"),
        request.t("操作", "Actions"),
    ];
    let table = page.listing(last.table(request.lang, headings), tokens, |token| {
        let revoke = request.row_action("revoke_token", TOKENS, &[("id", &token.name)]).filter(|_| token.valid);
        let consequence =
            request.t("使用该令牌的请求立即被拒绝。", "Requests with this token are rejected immediately.");
        let revoke = revoke.map(|form| form.confirm(request.t("吊销", "Revoke"), consequence));
        let holder = Cell::text(token.maker.as_deref().unwrap_or(request.t("渠道", "Channel")));
        let from =
            if token.from.is_empty() { request.t("不限", "Anywhere").to_owned() } else { token.from.join(", ") };
        let cells = [
            Cell::text(&token.name),
            holder.caption(role_names(request.lang, &token.roles)),
            Cell::yuan_if_any(token.daily_limit.as_deref().unwrap_or_default()),
            Cell::text(from),
            Cell::timestamp(&token.used_at),
            Cell::timestamp(&token.until),
            Cell::status(request.lang, if token.valid { "valid" } else { "expired" }),
            page.actions(revoke.as_slice()),
        ];
        last.row(&token.name, cells)
    });
    page.table_or(table, request.t("暂无令牌。", "No tokens yet."));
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
                let response = Box::pin(api.call(endpoints::node_keys_of(replica.node).cast::<NodeKeys>())).await;
                response.ok().map(|keys| (keys, report.health.started_at_ms))
            }
            None => None,
        };
        let Some((NodeKeys { keys }, started_at_ms)) = found else {
            let node = replica.node;
            page.warning(&request.t(
                format!("节点 {node} 未响应，本页不含它的密钥和证书。"),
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
        request.t("版本", "Version"),
        request.t("指纹", "Fingerprint"),
        request.t("状态", "Status"),
        request.t("所在节点", "On nodes"),
        request.t("加载时间", "Loaded since"),
    ]);
    for ((name, version, fingerprint, is_in_use), nodes) in holders {
        let numbers: Vec<_> = nodes.iter().map(|(node, _)| node.to_string()).collect();
        let since_ms = nodes.iter().map(|(_, started_at_ms)| *started_at_ms).min().filter(|ms| *ms > 0);
        table.row([
            Cell::text(name),
            Cell::count(version),
            Cell::text(fingerprint),
            Cell::status(request.lang, if is_in_use { "in_use" } else { "accepted" }),
            Cell::text(numbers.join(", ")).highlighted(nodes.len() < responding),
            since_ms.map(|ms| Cell::time(LogTime(ms))).unwrap_or_default(),
        ]);
    }
    page.heading(request.t("密钥", "Keys"));
    page.table_or(table, request.t("未配置密钥。", "No keys are configured."));
    page.hint(request.t(
        "节点在启动时加载密钥；并非所有节点都持有的版本以高亮标出。私钥不离开节点，因此轮换密钥和续期证书须在节点上执行 mpss keys 和 mpss ca。",
        "A node loads its keys when it starts; a version that only some nodes have is highlighted. Private keys never leave a node, so rotate keys and renew certificates there, with mpss keys and mpss ca.",
    ));
    Ok(page.render(None))
}
