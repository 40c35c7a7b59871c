//! The condition of the groups, as the overview and the page of the nation show it.

use mpss_client::{GroupStatus, NationStatus, endpoints};
use mpss_domain::ProvinceId;
use mpss_domain::alarms::AlarmCode;
use mpss_pages::builder::{Cell, LinkState, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::layout::china_time;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::NATION;
use mpss_values::GroupCondition;

/// Maximum number of groups in the panel of those that need attention.
const ATTENTION_MAX: usize = 8;

/// Returns the condition of all groups, or adds a warning and returns none.
pub(super) async fn read(page: &mut PageBuilder<'_>) -> NationStatus {
    let request = page.request;
    Box::pin(request.api().call(endpoints::nation())).await.unwrap_or_else(|_| {
        page.warning(request.t(
            "全国平台无响应或多数节点故障，各省运行状态未知。省内业务和漫游业务不受影响。",
            "The national platform does not respond or has no quorum, so the provinces' condition is unknown. Local and roaming sales continue.",
        ));
        NationStatus::default()
    })
}

/// Returns the colour of a province on the map, or `None` if the platform has no record of it.
pub(super) fn colour(nation: &NationStatus, province: ProvinceId) -> Option<LinkState> {
    let group = nation.groups.iter().find(|group| group.province == province.into())?;
    Some(match group.condition {
        _ if group.failing => LinkState::Down,
        GroupCondition::Healthy => LinkState::Up,
        GroupCondition::Disconnected => LinkState::Disconnected,
        _ => LinkState::Degraded,
    })
}

fn provinces(nation: &NationStatus) -> impl Iterator<Item = &GroupStatus> {
    nation.groups.iter().filter(|group| group.province != ProvinceId::NATIONAL.into())
}

/// Returns the number of provinces for which `holds` is true, out of all.
pub(super) fn share(nation: &NationStatus, holds: impl Fn(&GroupStatus) -> bool) -> Cell {
    let all = provinces(nation).count();
    let count = provinces(nation).filter(|group| holds(group)).count();
    Cell::count(format!("{count} / {all}")).highlighted(count < all)
}

fn badge(request: &PageRequest, group: &GroupStatus) -> Cell {
    let tone = match group.condition {
        _ if group.failing => Tone::Bad,
        GroupCondition::Healthy => Tone::Good,
        _ => Tone::Warn,
    };
    Cell::badge(group.condition.label(request.lang), tone)
}

/// Returns the condition of a province that is down, and the time since which it has been.
pub(super) fn outage(request: &PageRequest, nation: &NationStatus, province: ProvinceId) -> Option<[Cell; 2]> {
    let group = nation.groups.iter().find(|group| group.province == province.into())?;
    Some([badge(request, group), Cell::time(group.down_since?)])
}

fn alarm_title(request: &PageRequest, group: &GroupStatus) -> Option<String> {
    let name = group.worst_alarm.as_deref()?;
    let rule = AlarmCode::ALL.iter().map(|code| code.rule()).find(|rule| rule.name == name);
    Some(rule.map_or(name, |rule| request.t(rule.zh, rule.en)).to_owned())
}

/// Describes what a group has not taken from the platform.
fn departures(request: &PageRequest, nation: &NationStatus, group: &GroupStatus) -> Vec<String> {
    let counts = [
        (nation.publication.saturating_sub(group.publication), request.t("待同步数据：", "Publications behind: ")),
        (group.blocks_waiting.into(), request.t("待迁出号段：", "Blocks to release: ")),
        (group.differing_keys.len() as u64, request.t("不一致的策略项：", "Policy keys that differ: ")),
    ];
    counts.into_iter().filter(|(count, _)| *count > 0).map(|(count, label)| format!("{label}{count}")).collect()
}

/// Returns the groups, those in the worst condition first.
fn worst_first(nation: &NationStatus) -> Vec<&GroupStatus> {
    let mut groups: Vec<_> = nation.groups.iter().collect();
    groups.sort_by_key(|group| (!group.failing, group.condition == GroupCondition::Healthy));
    groups
}

/// Adds the groups that are not healthy, each with its causes.
pub(super) fn add_attention(page: &mut PageBuilder<'_>, nation: &NationStatus) {
    let request = page.request;
    let mut groups = worst_first(nation);
    groups.retain(|group| group.condition != GroupCondition::Healthy || !group.differing_keys.is_empty());
    let row = |group: &&GroupStatus| {
        let GroupStatus { nodes, nodes_up, .. } = group;
        let nodes = (nodes_up < nodes).then(|| {
            request.t(format!("{nodes} 个节点中 {nodes_up} 个在线"), format!("{nodes_up} of {nodes} nodes up"))
        });
        let since = group
            .down_since
            .map(|at| china_time(at, 16))
            .map(|at| request.t(format!("自 {at} 起"), format!("Since {at}")));
        let causes =
            [since, nodes, alarm_title(request, group)].into_iter().flatten().chain(departures(request, nation, group));
        (
            Cell::text(request.province_name(&group.province)).caption(causes.collect::<Vec<_>>().join(" · ")),
            badge(request, group),
        )
    };
    let title = request.t(format!("需要关注（{}）", groups.len()), format!("Needs attention ({})", groups.len()));
    page.panel(&title, Some(NATION.to_owned()), |page| match groups.is_empty() {
        true => page.empty_state(request.t("没有省份报告异常。", "No province reports a problem.")),
        false => page.list(groups.iter().take(ATTENTION_MAX).map(row).collect()),
    });
}

/// Adds the last report of each group.
pub(super) fn add_table(page: &mut PageBuilder<'_>, nation: &NationStatus) {
    let request = page.request;
    let table = Table::new(request.t(
        ["省份", "状态", "在线节点", "最严重告警", "软件版本", "全国数据", "最近轧账日"],
        ["Province", "Condition", "Nodes up", "Worst alarm", "Release", "National data", "Last certified day"],
    ));
    let rows = worst_first(nation).into_iter().map(|group| {
        [
            Cell::text(format!("{} {}", group.province, request.province_name(&group.province))),
            badge(request, group),
            if group.nodes == 0 {
                Cell::default()
            } else {
                Cell::text(format!("{} / {}", group.nodes_up, group.nodes))
            },
            Cell::text(alarm_title(request, group).unwrap_or_default()),
            Cell::text(&group.release),
            match departures(request, nation, group).join(" · ") {
                departures if departures.is_empty() => Cell::text(request.t("已同步", "Up to date")),
                departures => Cell::text(departures).highlighted(true),
            },
            group.certified_day.as_ref().map(Cell::text).unwrap_or_default(),
        ]
    });
    page.section(request.t("运行状态", "Health"), table.with_rows(rows));
}
