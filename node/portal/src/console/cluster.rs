//! The province's replicas, queues and external links (source §11). The page works without a leader.

use mpss_client::{NodeHealth, StorageResponse, TopologyNode, TopologyState, byte_size, endpoints};
use mpss_domain::LogTime;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::CLUSTER;
use mpss_pages::subjects::{queue_name, system_name};

use super::health::{Group, Replica, days_left, link_status, since, since_caption};

/// An item that has waited this long in a queue is highlighted, in ms.
const OLD_ITEM_MS: u64 = 300_000;
/// The query parameter with the number of the voter whose replacement is shown.
const REPLACE: &str = "replace";

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::GroupRead)?;
    let (lang, group) = (request.lang, request.or_error_page(Group::read(&request).await)?);
    let topology = request.or_error_page(request.api().call(endpoints::topology()).await)?;
    let place = |replica: &Replica| topology.nodes.iter().find(|known| known.node == replica.node).cloned();
    let mut page = PageBuilder::named(&request, CLUSTER);
    page.live();
    let next = group.unused_number.to_string();
    page.task_buttons(&["add_learner"], &[("node", &next)]);
    for replica in group.replicas.iter().filter(|replica| replica.is_down()) {
        page.warning(&down_warning(lang, replica.node, since(place(replica).as_ref(), TopologyState::Down)));
    }

    let voters = || group.replicas.iter().filter(|replica| replica.votes);
    let (up, all) = (voters().filter(|replica| !replica.is_down()).count(), voters().count());
    let spare = match up.checked_sub(all / 2 + 1) {
        Some(0) => Cell::badge(lang.t("再有一个节点故障即停止服务", "One more failure stops service"), Tone::Warn),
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
    ]);
    let replaced = request.query.get(REPLACE).parse::<u64>().ok();
    if let Some(old) = group.replicas.iter().find(|replica| replica.votes && Some(replica.node) == replaced) {
        add_replacement(&mut page, &group, old.node);
    }
    page.columns(|page| {
        for replica in &group.replicas {
            add_replica(page, &group, replica, place(replica).as_ref());
        }
    });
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

/// Returns the path of a node's page.
pub(super) fn node_path(node: u64) -> String {
    format!("{CLUSTER}/nodes/{node}")
}

pub(super) fn node_name(lang: Lang, node: u64) -> String {
    format!("{} {node}", lang.t("节点", "Node"))
}

fn down_warning(lang: Lang, node: u64, since: Option<String>) -> String {
    let (zh, en) = since.map(|time| (format!("自 {time} 起"), format!(" since {time}"))).unwrap_or_default();
    lang.t(
        format!("节点 {node} {zh}无法连接，请启动或替换该节点。"),
        format!("Node {node} has been unreachable{en}. Start it, or replace it."),
    )
}

fn add_replica(page: &mut PageBuilder<'_>, group: &Group, replica: &Replica, place: Option<&TopologyNode>) {
    let request = page.request;
    let lang = page.layout.lang;
    let node = replica.node.to_string();
    let (is_down, is_draining) = (replica.is_down(), since(place, TopologyState::Draining).is_some());
    let views = group.leading().map_or(&[][..], |health| &health.replicas[..]);
    let lag_ms = views.iter().find(|view| view.node == replica.node).and_then(|view| view.lag_ms);
    let lag = replica.lag().map(|entries| lang.t(format!("{entries} 条"), format!("{entries} entries")));
    let lag_time = lag_ms.filter(|_| lag.is_some()).map(|ms| lang.duration(ms));
    let lag = lag.unwrap_or_else(|| lang.t("未知", "Unknown").to_owned());
    let mut facts = vec![
        (lang.t("状态", "Status"), replica.status(lang, place)),
        (
            lang.t("站点", "Site"),
            Cell::maybe(place.and_then(|place| place.site.as_deref()).filter(|site| *site != "default")),
        ),
        (lang.t("地址", "Address"), Cell::text(&replica.raft_address)),
        (lang.t("同步延迟", "Lag"), Cell::text(lag).caption(lag_time.unwrap_or_default())),
    ];
    facts.extend(replica.report.iter().flat_map(|report| details(lang, report)));

    let action = |change: &'static str, label: &'static str, consequence: &'static str| {
        let form = request.row_action(change, CLUSTER, &[("node", node.as_str())]);
        form.map(|form| form.confirm(label, consequence))
    };
    let mut forms = Vec::new();
    if replica.votes && !is_down && !is_draining && group.leader.is_some_and(|leader| leader != replica.node) {
        let consequence = lang.t("切换期间写入会短暂暂停。", "Writes pause briefly during the transfer.");
        forms.extend(action("transfer_leadership", lang.t("设为主节点", "Make leader"), consequence));
    }
    if !is_down && is_draining {
        let consequence =
            lang.t("该节点恢复就绪，重新受理请求。", "The node reports that it is ready and takes clients again.");
        forms.extend(action("undrain", lang.t("恢复服务", "Resume"), consequence));
    } else if !is_down && group.replicas.len() > 1 {
        let consequence = lang.t(
            "该节点将报告未就绪并移交主节点角色，宽限期过后拒绝新的业务请求，但仍参与复制和投票。",
            "The node reports that it is not ready, hands over the leadership and, after a grace period, refuses clients. It still replicates and votes.",
        );
        forms.extend(action("drain", lang.t("排空", "Drain"), consequence));
    }
    let button =
        |task, label| request.row_action(task, CLUSTER, &[("node", node.as_str())]).map(|form| form.quiet(label));
    if let Some(report) = &replica.report {
        forms.extend(
            button("start_backup", lang.t("立即备份", "Back up now")).filter(|_| report.health.backup.is_some()),
        );
        forms.extend(button("start_scrub", lang.t("校验数据", "Check the data")));
    }
    let voters = group.replicas.iter().filter(|other| other.votes || other.node == replica.node);
    let voters = voters.map(|voter| voter.node.to_string()).collect::<Vec<_>>().join(",");
    let promotion = request.task_link("change_voters", CLUSTER, &[("voters", &voters)]);
    let promotion = promotion.filter(|_| !replica.votes && !is_down);
    let promotion = promotion.map(|(_, link)| Cell::text(lang.t("参与投票…", "Let it vote…")).link(link));
    let removal = request.task_link("remove_learner", CLUSTER, &[("node", node.as_str())]);
    let link = removal.map(|(_, removal)| {
        if replica.votes {
            Cell::text(lang.t("替换…", "Replace…")).link(format!("{CLUSTER}?{REPLACE}={node}"))
        } else {
            Cell::text(lang.t("移除…", "Remove…")).link(removal)
        }
    });
    let resources_link = Cell::text(lang.t("资源用量", "Resources")).link(node_path(replica.node));
    let role = if is_down { label(lang, "unreachable") } else { replica.role.label(lang) };
    page.panel(&format!("{} · {role}", node_name(lang, replica.node)), Some(node_path(replica.node)), |page| {
        page.facts(facts);
        page.button_row(|page| {
            for form in forms {
                page.form(form);
            }
            page.links([resources_link].into_iter().chain(promotion).chain(link).collect());
        });
    });
}

/// Adds the steps that replace voter `old`, with links to the forms of those that are possible now.
fn add_replacement(page: &mut PageBuilder<'_>, group: &Group, old: u64) {
    let request = page.request;
    let lang = page.layout.lang;
    let new = group.unused_number.to_string();
    let back = format!("{CLUSTER}?{REPLACE}={old}");
    let link = |text: String, task: &str, values: &[(&str, &str)]| {
        request.task_link(task, &back, values).map(|(_, link)| Cell::text(text).link(link))
    };
    let text = lang.t(format!("添加学习节点 {new}"), format!("Add node {new} as a learner"));
    let mut steps = Vec::from_iter(link(text, "add_learner", &[("node", new.as_str())]));
    for learner in group.replicas.iter().filter(|replica| !replica.votes && !replica.is_down()) {
        let kept = group.replicas.iter().filter(|replica| replica.votes && replica.node != old);
        let voters = kept.chain([learner]).map(|voter| voter.node.to_string()).collect::<Vec<_>>().join(",");
        let node = learner.node;
        let text =
            lang.t(format!("由节点 {node} 接替节点 {old}"), format!("Let node {node} vote in place of node {old}"));
        steps.extend(link(text, "change_voters", &[("voters", voters.as_str())]));
    }
    page.panel(&lang.t(format!("替换节点 {old}"), format!("Replace node {old}")), None, |page| {
        page.note(lang.t(
            "先在新机器上用未使用过的编号、空的数据目录和与其他节点相同的密钥启动节点，将其添加为学习节点；同步完成后，再由它接替原节点投票。两次变更都须复核。",
            "Start a node on the new machine with an unused number, an empty data directory and the keys of the other nodes. Add it as a learner and, once it is up to date, let it vote in place of the old node. Both changes need a checker.",
        ));
        page.links(steps);
    });
}

/// Returns what a replica reports about itself.
fn details(lang: Lang, report: &StorageResponse) -> Vec<(&'static str, Cell)> {
    let (health, disk) = (&report.health, &report.health.disk);
    let ago = |ms: u64| {
        let age = lang.duration(ms - ms % 1_000);
        if ms < 1_000 {
            lang.t("刚刚", "Just now").to_owned()
        } else {
            lang.t(format!("{age}前"), format!("{age} ago"))
        }
    };
    let memory = health.memory.as_ref().map(|memory| {
        Cell::text(byte_size(memory.resident_bytes)).share(memory.resident_bytes.into(), memory.limit_bytes.into())
    });
    let until_full = disk.hours_until_full.map(|hours| lang.duration(hours.saturating_mul(3_600_000)));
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
    let scrubbed = report.scrub.iter().filter_map(|part| part.finished_at).max();
    let unrepaired: usize = report.scrub.iter().map(|part| part.unrepaired.len()).sum();
    let damage = (unrepaired > 0)
        .then(|| lang.t(format!("{unrepaired} 处损坏未能修复"), format!("Unrepaired damage: {unrepaired}")));
    let failures: u64 = health.tasks.iter().map(|task| task.failures).sum();
    let sign = if health.clock_ahead_ms < 0 { "-" } else { "" };
    let expiry = health.certificates.iter().map(|certificate| certificate.days_left).min();
    vec![
        (lang.t("内存占用", "Memory"), memory.unwrap_or_default()),
        (lang.t("磁盘可用", "Disk free"), free.share(disk.free_bytes.into(), disk.total_bytes.unwrap_or(0).into())),
        (
            lang.t("落盘耗时 P99", "Sync time, p99"),
            Cell::maybe(disk.sync_p99_ms.map(|ms| format!("≤ {}", lang.duration(ms)))),
        ),
        (lang.t("流水", "Journal"), Cell::text(byte_size(report.journal.bytes)).caption(rebuilt.unwrap_or_default())),
        (lang.t("最近快照", "Last snapshot"), Cell::maybe(health.snapshot_age_ms.map(ago))),
        (lang.t("最近备份", "Last backup"), backup),
        (
            lang.t("最近校验", "Last scrub"),
            scrubbed.map(Cell::time).unwrap_or_default().caption(damage.unwrap_or_default()),
        ),
        (lang.t("证书剩余天数", "Certificate days left"), expiry.map(days_left).unwrap_or_default()),
        (
            lang.t("时钟偏差", "Clock offset"),
            Cell::text(format!("{sign}{}", lang.duration(health.clock_ahead_ms.unsigned_abs()))),
        ),
        (lang.t("任务异常次数", "Task failures"), Cell::count(failures).highlighted(failures > 0)),
        (lang.t("软件版本", "Build"), Cell::text(&health.build_version)),
        (lang.t("启动时间", "Started"), Cell::time(LogTime(health.started_at_ms))),
    ]
}

fn queues(lang: Lang, health: &NodeHealth) -> Table {
    let rows = health.queues.iter().filter(|queue| queue.count > 0).map(|queue| {
        let age = queue.oldest_age_ms.unwrap_or(0);
        [
            Cell::text(queue_name(lang, &queue.name)),
            Cell::count(queue.count),
            Cell::duration(lang, age).highlighted(age > OLD_ITEM_MS),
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
        let time = link.is_up.map(|_| Cell::time(LogTime(link.since_ms)).plain_text());
        [
            Cell::text(system_name(lang, &link.name)),
            link_status(lang, link).caption(since_caption(lang, time)),
            Cell::count(link.calls),
            Cell::count(link.unanswered).highlighted(link.unanswered > 0),
        ]
    }))
}
