//! The banner above every staff page: the alarms that need attention now.

use mpss_api_types::{AlarmInfo, AlarmState};
use mpss_core::context::Context;
use mpss_domain::alarms::Severity;
use mpss_domain::staff::{Permission, Principal};

use crate::labels::Tone;
use crate::lang::Lang;
use crate::layout::Notice;
use crate::routes::ALARMS;

/// Maximum number of lines.
const NOTICES_MAX: usize = 3;
/// Alarms that announce a failure, and are therefore shown at any severity.
const EARLY_WARNINGS: [&str; 2] = ["certificate_expiring", "upgrade_incomplete"];

/// Returns one notice for each kind of critical or major alarm, as this node last knew them.
pub(crate) fn notices(context: &Context, lang: Lang, user: &Principal) -> Vec<Notice> {
    if !user.may_initiate(Permission::AlarmRead) {
        return Vec::new();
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
        let objects = same.iter().take(NOTICES_MAX).map(|alarm| alarm.object.as_str());
        let is_urgent = |alarm: &&AlarmInfo| alarm.severity >= Severity::Major && alarm.state == AlarmState::Open;
        Notice {
            tone: if same.iter().any(is_urgent) { Tone::Bad } else { Tone::Warn },
            title: lang.t(&same[0].title_zh, &same[0].title).clone(),
            detail: objects.chain((same.len() > NOTICES_MAX).then_some("…")).collect::<Vec<_>>().join(", "),
            link: ALARMS.to_owned(),
        }
    };
    let mut notices: Vec<_> = kinds.iter().take(NOTICES_MAX).map(notice).collect();
    if let Some(more) = kinds.len().checked_sub(NOTICES_MAX).filter(|more| *more > 0) {
        let title = lang.t(format!("另有 {more} 类告警"), format!("{more} more"));
        notices.push(Notice { tone: Tone::Warn, title, detail: String::new(), link: ALARMS.to_owned() });
    }
    notices
}
