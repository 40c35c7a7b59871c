//! The banner above every staff page: the alarms that need attention now.

use mpss_client::{AlarmInfo, AlarmState};
use mpss_core::context::Context;
use mpss_domain::alarms::Severity;
use mpss_domain::staff::{Permission, Principal};

use crate::labels::Tone;
use crate::lang::Lang;
use crate::layout::Notice;
use crate::request::PageRequest;
use crate::routes::{ALARMS, CLUSTER, TASKS};
use crate::subjects;

/// Maximum number of lines.
const NOTICES_MAX: usize = 3;
/// Alarms that announce a failure, and are therefore shown at any severity.
const EARLY_WARNINGS: [&str; 2] = ["certificate_expiring", "upgrade_incomplete"];

/// Returns one notice for each kind of critical or major alarm, as this node last knew them, and one for
/// mixed state versions or builds.
pub(crate) fn notices(request: &PageRequest, user: &Principal) -> Vec<Notice> {
    let context = &request.portal.context;
    let lang = request.lang;
    let mut notices = recovery_steps(context, lang, user);
    if !user.may_initiate(Permission::AlarmRead) {
        return notices;
    }
    let (open, mut kinds) = (context.alarms.open(), Vec::<Vec<&AlarmInfo>>::new());
    let is_shown =
        |alarm: &&AlarmInfo| alarm.severity >= Severity::Major || EARLY_WARNINGS.contains(&alarm.name.as_str());
    for alarm in open.iter().filter(is_shown) {
        match kinds.iter_mut().find(|same| same[0].name == alarm.name) {
            Some(same) => same.push(alarm),
            None => kinds.push(vec![alarm]),
        }
    }
    let notice = |same: &Vec<&AlarmInfo>| {
        let objects =
            same.iter().take(NOTICES_MAX).map(|alarm| subjects::of_alarm(request, &alarm.object).replace('`', ""));
        let is_urgent = |alarm: &&AlarmInfo| alarm.severity >= Severity::Major && alarm.state == AlarmState::Open;
        Notice {
            tone: if same.iter().any(is_urgent) { Tone::Bad } else { Tone::Warn },
            title: lang.t(&same[0].title_zh, &same[0].title).clone(),
            detail: objects
                .chain((same.len() > NOTICES_MAX).then(|| "…".to_owned()))
                .collect::<Vec<_>>()
                .join(lang.t("、", ", ")),
            link: ALARMS.to_owned(),
        }
    };
    notices.extend(kinds.iter().take(NOTICES_MAX).map(notice));
    if let Some(more) = kinds.len().checked_sub(NOTICES_MAX).filter(|more| *more > 0) {
        let title = lang.t(format!("另有 {more} 类告警"), format!("{more} more"));
        notices.push(Notice { tone: Tone::Warn, title, detail: String::new(), link: ALARMS.to_owned() });
    }
    // The alarm is raised only after a day.
    if user.may_initiate(Permission::GroupRead) && !open.iter().any(|alarm| alarm.name == "upgrade_incomplete") {
        let newest = context.replica.versions().supported.into_iter().map(|(node, range)| (node, range.newest.0));
        let newest: Vec<(u64, u16)> = newest.collect();
        let builds: Vec<_> = newest.iter().filter_map(|(node, _)| Some((*node, build_of(context, *node)?))).collect();
        notices.extend(mixed_versions(lang, &newest).or_else(|| mixed_builds(lang, &builds)));
    }
    notices
}

/// Returns links to the tasks that end a restore or a quarantine, while they are due and `user` may do them.
fn recovery_steps(context: &Context, lang: Lang, user: &Principal) -> Vec<Notice> {
    let due = context.replica.read(|state| [state.closed_at().is_some(), !state.quarantine_alarms().is_empty()]);
    let steps = [
        (Permission::ProvinceOpen, "open_province", lang.t("恢复后开放业务", "Open the province")),
        (Permission::QuarantineRelease, "release_quarantine", lang.t("解除隔离", "Release the quarantine")),
    ];
    let open =
        steps.into_iter().zip(due).filter(|((permission, ..), is_due)| *is_due && user.may_initiate(*permission));
    let notice = |((_, task, title), _): ((_, &str, &str), _)| Notice {
        tone: Tone::Warn,
        title: title.to_owned(),
        detail: lang.t("处理完毕后，由此发起", "Request it here when the repair is complete").to_owned(),
        link: format!("{TASKS}/{task}"),
    };
    open.map(notice).collect()
}

/// Returns a notice that names the outdated nodes, if there are any. `newest` has each node's newest state version.
fn mixed_versions(lang: Lang, newest: &[(u64, u16)]) -> Option<Notice> {
    let highest = newest.iter().map(|(_, version)| *version).max()?;
    let outdated = newest.iter().filter(|(_, version)| *version < highest);
    let nodes = outdated.map(|(node, _)| node.to_string()).collect::<Vec<_>>().join(lang.t("、", ", "));
    (!nodes.is_empty()).then(|| Notice {
        tone: Tone::Warn,
        title: lang.t("节点版本不一致", "Mixed versions").to_owned(),
        detail: lang.t(format!("节点 {nodes} 尚未升级"), format!("Not yet upgraded: node {nodes}")),
        link: CLUSTER.to_owned(),
    })
}

/// Returns the build that a replica has last reported, if any.
fn build_of(context: &Context, node: u64) -> Option<String> {
    let build = if node == context.number {
        Some(context.alarms.health().build_version.clone())
    } else {
        context.alarms.with_table(|table, _| table.health_of(node).map(|health| health.build_version.clone()))
    };
    build.filter(|build| !build.is_empty())
}

/// Returns a notice with each node's build, unless all are the same.
fn mixed_builds(lang: Lang, builds: &[(u64, String)]) -> Option<Notice> {
    let (_, first) = builds.first()?;
    let describe =
        |(node, build): &(u64, String)| lang.t(format!("节点 {node}：{build}"), format!("Node {node}: {build}"));
    builds.iter().any(|(_, build)| build != first).then(|| Notice {
        tone: Tone::Warn,
        title: lang.t("节点版本不一致", "Mixed versions").to_owned(),
        detail: builds.iter().map(describe).collect::<Vec<_>>().join(lang.t("；", "; ")),
        link: CLUSTER.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mixed_versions_name_the_outdated_nodes() {
        let detail = |newest: &[(u64, u16)]| mixed_versions(Lang::English, newest).map(|notice| notice.detail);
        assert_eq!(detail(&[(1, 4), (2, 4)]), None);
        assert_eq!(detail(&[(1, 4), (2, 5), (3, 4)]).as_deref(), Some("Not yet upgraded: node 1, 3"));
    }

    #[test]
    fn mixed_builds_are_listed_by_node() {
        let detail = |second: &str| {
            mixed_builds(Lang::English, &[(1, "0.1.0".to_owned()), (2, second.to_owned())]).map(|notice| notice.detail)
        };
        assert_eq!(detail("0.1.0"), None);
        assert_eq!(detail("0.1.1").as_deref(), Some("Node 1: 0.1.0; Node 2: 0.1.1"));
    }
}
