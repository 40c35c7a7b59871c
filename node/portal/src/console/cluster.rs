//! The province's replicas, queues and external links (source §11). The page works without a leader.

use mpss_api_types::{NodeHealth, StorageResponse, byte_size};
use mpss_domain::LogTime;
use mpss_domain::staff::Permission;

use super::health::{Group, Replica, days_left, duration, link_status};
use crate::builder::{Cell, PageBuilder, Table, Tone};
use crate::labels::label;
use crate::lang::Lang;
use crate::request::{PageRequest, PageResult};
use crate::routes::CLUSTER;

/// An item that has waited this long in a queue is highlighted, in ms.
const OLD_ITEM_MS: u64 = 300_000;

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::GroupRead)?;
    let (lang, group) = (request.lang, request.or_error_page(Group::read(&request).await)?);
    let mut page = PageBuilder::named(&request, CLUSTER);
    page.live();
    let next = group.unused_number.to_string();
    page.operation_buttons(&["change_members", "start_scrub"], &[("change", "add_learner"), ("node", &next)]);

    let voters = || group.replicas.iter().filter(|replica| replica.votes);
    let (up, all) = (voters().filter(|replica| !replica.is_down()).count(), voters().count());
    let spare = match up.checked_sub(all / 2 + 1) {
        Some(0) => Cell::badge(lang.t("再故障一个即停止服务", "One more failure stops service"), Tone::Warn),
        Some(spare) => {
            Cell::badge(&lang.t(format!("可容忍 {spare} 个节点故障"), format!("{spare} more may fail")), Tone::Good)
        }
        None => Cell::badge(lang.t("不足多数，已停止服务", "No majority: service has stopped"), Tone::Bad),
    };
    let leader = group.leader.map_or_else(|| lang.t("无", "None").to_owned(), |node| node_name(lang, node));
    page.figures(vec![
        (lang.t("在线投票节点", "Voters up"), Cell::count(format!("{up} / {all}")).highlighted(up < all)),
        (lang.t("容错能力", "Fault tolerance"), spare),
        (lang.t("主节点", "Leader"), Cell::text(leader)),
        (lang.t("任期", "Term"), Cell::count(group.term)),
    ]);
    page.columns(|page| group.replicas.iter().for_each(|replica| add_replica(page, &group, replica)));
    if let Some(health) = group.leading() {
        page.columns(|page| {
            page.panel(lang.t("队列", "Queues"), None, |page| {
                page.table_or(queues(lang, health), lang.t("所有队列均为空。", "All queues are empty."));
            });
            page.panel(lang.t("外部系统", "External systems"), None, |page| {
                page.table_or(links(lang, health), lang.t("未配置外部系统。", "No external systems are configured."));
            });
        });
    }
    Ok(page.render(None))
}

pub(super) fn node_name(lang: Lang, node: u64) -> String {
    format!("{} {node}", lang.t("节点", "Node"))
}

fn add_replica(page: &mut PageBuilder<'_>, group: &Group, replica: &Replica) {
    let (request, lang, node) = (page.request, page.layout.lang, replica.node.to_string());
    let silence = replica.silent_ms.filter(|_| replica.is_down()).map(|ms| duration(lang, ms));
    let silence = silence.map(|time| lang.t(format!("已失联 {time}"), format!("silent for {time}")));
    let mut facts = vec![
        (lang.t("状态", "Status"), replica.status(lang).caption(silence.unwrap_or_default())),
        (lang.t("地址", "Address"), Cell::text(&replica.raft_address)),
        (lang.t("落后日志条数", "Entries behind"), Cell::maybe(replica.lag)),
    ];
    facts.extend(replica.report.iter().flat_map(|report| details(lang, report, replica)));
    let may_lead = replica.votes && !replica.is_down() && group.leader.is_some_and(|leader| leader != replica.node);
    let transfer = request.row_action("change_members", CLUSTER, &[("change", "transfer_leadership"), ("node", &node)]);
    page.panel(&format!("{} · {}", node_name(lang, replica.node), label(lang, &replica.role)), None, |page| {
        page.facts(facts);
        if let Some(form) = transfer.filter(|_| may_lead) {
            let consequence = lang.t("切换期间写入会短暂暂停。", "Writes pause briefly during the transfer.");
            page.form(form.confirm(lang.t("设为主节点", "Make leader"), consequence));
        }
    });
}

/// Returns what a replica reports about itself.
fn details(lang: Lang, report: &StorageResponse, replica: &Replica) -> Vec<(&'static str, Cell)> {
    let (health, disk) = (&report.health, &report.health.disk);
    let ago = |ms| lang.t(format!("{}前", duration(lang, ms)), format!("{} ago", duration(lang, ms)));
    let until_full = disk.hours_until_full.map(|hours| duration(lang, hours.saturating_mul(3_600_000)));
    let until_full = until_full.map(|time| lang.t(format!("预计 {time}后写满"), format!("full in about {time}")));
    let free =
        Cell::text(byte_size(disk.free_bytes)).highlighted(report.disk.low).caption(until_full.unwrap_or_default());
    let backup = match &health.backup {
        None => Cell::text(lang.t("未配置", "Not configured")),
        Some(backup) => Cell::text(backup.age_ms.map_or(lang.t("未完成", "Not finished").to_owned(), ago))
            .highlighted(backup.is_failing),
    };
    let rebuilt = (report.journal.missing_bytes > 0).then_some(report.journal.percent);
    let rebuilt = rebuilt.map(|percent| lang.t(format!("重建中 {percent}%"), format!("rebuilding, {percent}%")));
    let version =
        replica.newest_state_version.map(|version| format!("{} {version}", lang.t("状态版本", "state version")));
    let expiry = health.certificates.iter().map(|certificate| certificate.days_left).min();
    vec![
        (lang.t("磁盘可用", "Disk free"), free.share(disk.free_bytes.into(), disk.total_bytes.unwrap_or(0).into())),
        (
            lang.t("落盘耗时 P99", "Sync time, p99"),
            Cell::maybe(disk.sync_p99_ms.map(|ms| format!("≤ {}", duration(lang, ms)))),
        ),
        (lang.t("流水", "Journal"), Cell::text(byte_size(report.journal.bytes)).caption(rebuilt.unwrap_or_default())),
        (lang.t("最近快照", "Last snapshot"), Cell::maybe(health.snapshot_age_ms.map(ago))),
        (lang.t("最近备份", "Last backup"), backup),
        (lang.t("证书剩余天数", "Certificate days left"), expiry.map(days_left).unwrap_or_default()),
        (lang.t("时钟偏差", "Clock offset"), Cell::text(format!("{} ms", health.clock_ahead_ms))),
        (lang.t("版本", "Build"), Cell::text(&health.build_version).caption(version.unwrap_or_default())),
        (lang.t("启动时间", "Started"), Cell::time(LogTime(health.started_at_ms))),
    ]
}

fn queues(lang: Lang, health: &NodeHealth) -> Table {
    let rows = health.queues.iter().filter(|queue| queue.count > 0).map(|queue| {
        let age = queue.oldest_age_ms.unwrap_or(0);
        [
            Cell::text(&queue.name),
            Cell::count(queue.count),
            Cell::count(duration(lang, age)).highlighted(age > OLD_ITEM_MS),
        ]
    });
    Table::new([lang.t("队列", "Queue"), lang.t("积压", "Items"), lang.t("最长等待", "Oldest")]).with_rows(rows)
}

fn links(lang: Lang, health: &NodeHealth) -> Table {
    let headings = [
        lang.t("系统", "System"),
        lang.t("状态", "Status"),
        lang.t("近 5 分钟请求", "Calls in 5 min"),
        lang.t("无响应", "Unanswered"),
    ];
    Table::new(headings).with_rows(health.links.iter().map(|link| {
        let since = link.is_up.map(|_| Cell::time(LogTime(link.since_ms)).plain_text());
        [
            Cell::text(match link.name.as_str() {
                "recharge" => lang.t("充值平台", "Recharge platform").to_owned(),
                name if name.starts_with("bank") => name.replacen("bank", lang.t("银行", "Bank"), 1).replace('_', " "),
                name => name.to_uppercase(),
            }),
            link_status(lang, link).caption(since.unwrap_or_default()),
            Cell::count(link.calls),
            Cell::count(link.unanswered).highlighted(link.unanswered > 0),
        ]
    }))
}
