//! One node of the group: plots of its CPU, memory and disk, and its tasks. The page works without a leader.

use mpss_client::{ResourceSpan, ResourceUse, ResourcesResponse, TaskHealth, byte_size, endpoints};
use mpss_domain::LogTime;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Chart, PageBuilder, Series, Tab, Table, Unit};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::CLUSTER;

use super::cluster::{node_name, node_path};
use super::health::Group;

/// The query parameter with the span of the plots.
const SPAN: &str = "span";
/// The query parameter that shows the tasks instead of the plots.
const TASKS: &str = "tasks";
/// A use of more than this share of its limit is highlighted, in hundredths of a percent.
const HIGH_USE: i128 = 8_000;

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::GroupRead)?;
    let lang = request.lang;
    let group = request.or_error_page(Group::read(&request).await)?;
    let Some(replica) = group.replicas.iter().find(|replica| replica.node.to_string() == request.id()) else {
        return Ok(request.not_found());
    };
    let asked = ResourceSpan::NAMES.into_iter().find(|(name, _)| *name == request.query.get(SPAN));
    let (span_name, span) = asked.unwrap_or(ResourceSpan::NAMES[0]);
    let shows_tasks = !request.query.get(TASKS).is_empty();
    let path = node_path(replica.node);
    let own_query = if shows_tasks { format!("{TASKS}=1") } else { format!("{SPAN}={span_name}") };
    let mut page = PageBuilder::new(&request, &node_name(lang, replica.node), &format!("{path}?{own_query}"));
    page.live();
    page.quiet_button(lang.t("返回集群", "Back to the cluster"), CLUSTER);

    let resources = match replica.report {
        Some(_) => request.api().call(endpoints::resources_of(replica.node, span_name)).await.ok(),
        None => None,
    };
    let Some((report, resources)) = replica.report.as_ref().zip(resources) else {
        page.warning(lang.t(
            "该节点无响应。资源用量保存在节点本机，节点恢复后即可查看。",
            "The node does not respond. It keeps its own history, which is shown again when it is back.",
        ));
        return Ok(page.render(None));
    };
    let started = Cell::time(LogTime(report.health.started_at_ms)).plain_text();
    let started = lang.t(format!("{started} 启动"), format!("started {started}"));
    let mut figures = vec![(lang.t("角色", "Role"), Cell::text(replica.role.label(lang)).caption(started))];
    figures.extend(current_use(lang, &resources));
    page.figures(figures);

    let labels = lang.t(["近 1 小时", "近 24 小时", "近 30 天"], ["Last hour", "Last 24 hours", "Last 30 days"]);
    let tabs = ResourceSpan::NAMES.into_iter().zip(labels).map(|((name, known), label)| Tab {
        label,
        count: None,
        link: format!("{path}?{SPAN}={name}"),
        is_current: known == span && !shows_tasks,
    });
    let label = lang.t("后台任务", "Tasks");
    let tasks_tab = Tab { label, count: None, link: format!("{path}?{TASKS}=1"), is_current: shows_tasks };
    page.tabs(tabs.chain([tasks_tab]).collect());
    if shows_tasks {
        page.table(tasks(lang, &report.health.tasks));
    } else {
        add_charts(&mut page, &resources, span);
    }
    Ok(page.render(None))
}

/// Returns `part` of `whole` in hundredths of a percent; `None` if `whole` is zero.
fn share(part: u64, whole: u64) -> Option<i128> {
    // The kernel counts CPU time in ticks, so a short sample can exceed its limit.
    (i128::from(part.min(whole)) * 10_000).checked_div(whole.into())
}

/// Returns the figures of the newest sample, each with its limit.
fn current_use(lang: Lang, resources: &ResourcesResponse) -> [(&'static str, Cell); 3] {
    let used = resources.latest;
    let figure =
        |cell: Cell, share: i128, limit: String| cell.highlighted(share > HIGH_USE).caption(limit).share(share, 10_000);
    let cpu = share(used.cpu_ms, used.cpu_limit_ms).zip(resources.cpu_limit_millicores).map(|(share, millicores)| {
        let cores = format!("{}.{:03}", millicores / 1_000, millicores % 1_000);
        let cores = cores.trim_end_matches('0').trim_end_matches('.');
        figure(
            Unit::Percent.cell(share),
            share,
            lang.t(format!("可用 {cores} 核"), format!("cores available: {cores}")),
        )
    });
    let size = |bytes: Option<u64>, limit: Option<u64>| {
        let (bytes, limit) = bytes.zip(limit)?;
        let caption = lang.t(format!("上限 {}", byte_size(limit)), format!("of {}", byte_size(limit)));
        Some(figure(Cell::count(byte_size(bytes)), share(bytes, limit)?, caption))
    };
    [
        (lang.t("处理器使用率", "CPU"), cpu.unwrap_or_default()),
        (lang.t("内存占用", "Memory"), size(used.memory_bytes, used.memory_limit_bytes).unwrap_or_default()),
        (lang.t("磁盘占用", "Disk"), size(used.disk_bytes, used.disk_limit_bytes).unwrap_or_default()),
    ]
}

fn add_charts(page: &mut PageBuilder<'_>, resources: &ResourcesResponse, span: ResourceSpan) {
    let lang = page.layout.lang;
    let label = |time: String| match span {
        // An axis shows only the time of a label that starts with a full date.
        ResourceSpan::Month => time["2026-".len()..].to_owned(),
        ResourceSpan::Hour | ResourceSpan::Day => time,
    };
    let times = resources.periods.iter().map(|period| china_time(period.from, "2026-11-23 10:00".len()));
    let labels: Vec<_> = times.map(label).collect();
    let series = |name: &str, value: fn(&ResourceUse) -> Option<i128>| -> Series {
        (name.to_owned(), resources.periods.iter().map(|period| value(&period.used)).collect())
    };
    let cpu = series(lang.t("平均使用率", "Average use"), |used| share(used.cpu_ms, used.cpu_limit_ms));
    let memory = series(lang.t("最高占用", "Highest use"), |used| used.memory_bytes.map(Into::into));
    let memory_limit = series(lang.t("内存上限", "Limit"), |used| used.memory_limit_bytes.map(Into::into));
    let disk = series(lang.t("已用空间", "In use"), |used| used.disk_bytes.map(Into::into));
    let disk_limit = series(lang.t("磁盘容量", "Capacity"), |used| used.disk_limit_bytes.map(Into::into));
    for (title, unit, bars, line) in [
        (lang.t("处理器", "CPU"), Unit::Percent, cpu, None),
        (lang.t("内存", "Memory"), Unit::Bytes, memory, Some(memory_limit)),
        (lang.t("磁盘", "Disk"), Unit::Bytes, disk, Some(disk_limit)),
    ] {
        page.heading(title);
        page.chart(Chart::new(lang, unit, (lang.t("时间", "Time"), &labels), &[bars], line.as_ref()));
    }
    page.hint(lang.t(
        "上限已计入容器或系统服务的资源限制；内存上限还会随主机上其他进程的用量而变化。磁盘指数据目录所在的文件系统。空白表示节点当时未运行。",
        "The limits include those of a container or a service, and that of memory varies with what other processes use. The disk is the file system of the data directory. In a gap, the node was not running.",
    ));
}

/// Returns the supervision tree, with the tasks that have failed first.
fn tasks(lang: Lang, tree: &[TaskHealth]) -> Table {
    let headings = [
        lang.t("分支", "Branch"),
        lang.t("任务", "Task"),
        lang.t("运行中", "Running"),
        lang.t("异常退出后", "After a failure"),
        lang.t("异常次数", "Failures"),
        lang.t("最近一次异常", "Last failure"),
    ];
    let mut tree: Vec<_> = tree.iter().collect();
    tree.sort_by_key(|task| std::cmp::Reverse(task.last_failure_ms));
    Table::new(headings).with_rows(tree.into_iter().map(|task| {
        let consequence = match task.branch.as_str() {
            _ if task.is_essential => lang.t("节点停止", "The node stops"),
            "requests" => lang.t("仅本次请求失败", "Only that request fails"),
            _ => lang.t("自动重启", "Restarted"),
        };
        [
            Cell::text(match task.branch.as_str() {
                "leader" => lang.t("主节点", "Leader"),
                "node" => lang.t("节点", "Node"),
                "replica" => lang.t("数据复制", "Replica"),
                "requests" => lang.t("请求处理", "Requests"),
                other => other,
            }),
            // The log and the metrics have the same name.
            Cell::with_code(format!("`{}`", task.name)),
            Cell::count(task.running),
            Cell::text(consequence),
            Cell::count(task.failures).highlighted(task.failures > 0),
            task.last_failure_ms.map(|ms| Cell::time(LogTime(ms))).unwrap_or_default(),
        ]
    }))
}
