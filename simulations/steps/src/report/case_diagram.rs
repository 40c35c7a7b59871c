//! The sequence diagram of a case. All nodes of a province share one lifeline.

use std::collections::BTreeSet;

use mpss_diagrams::sequence::{Arrow, Banner, Diagram, Event, Lifeline};
use mpss_domain::ProvinceId;

use super::timeline::{Entry, Timeline};
use crate::result::{CaseResult, Message, Party, StepStatus};

/// Returns the party of the lifeline on which `party` is drawn.
fn merged(party: &Party) -> Party {
    match party {
        Party::Node { province, .. } => Party::Node { province: province.clone(), replica: 0 },
        other => other.clone(),
    }
}

/// Returns the messages of `case` that pass from one lifeline to another.
pub(super) fn drawn_messages(case: &CaseResult) -> Vec<&Message> {
    case.messages.iter().filter(|message| merged(&message.from) != merged(&message.to)).collect()
}

/// Returns the names of the province with this code, such as `广东 Guangdong`, or the code if there is no such province.
pub(super) fn province_name(code: &str) -> String {
    let province = code.parse::<ProvinceId>().ok();
    province.map_or_else(|| code.to_owned(), |province| format!("{} {}", province.name_zh(), province.name_en()))
}

/// Returns the caption and the name of a party.
#[must_use]
pub fn party_name(party: &Party) -> (String, String) {
    let (chinese, english) = match party {
        Party::Node { province, replica: 0 } => return (province_name(province), format!("MPSS {province}")),
        Party::Node { province, replica } => return (province_name(province), format!("MPSS {province}-{replica}")),
        Party::Subscriber => ("用户", "Subscriber"),
        Party::Staff => ("工作人员", "Staff"),
        Party::VoiceGateway => ("语音网关", "IVR"),
        Party::Upp => ("统一支付平台", "UPP"),
        Party::Ismp => ("业务管理平台", "ISMP"),
        Party::Bank => ("银行", "Bank"),
        Party::RechargePlatform => ("充值平台", "Recharge"),
        Party::Smsc => ("短信中心", "SMSC"),
        Party::Isag => ("业务接入网关", "ISAG"),
        Party::Sp => ("商户", "SP"),
    };
    (chinese.to_owned(), english.to_owned())
}

/// Returns the diagram of a case. The position of a code in `provinces` selects the province's colour.
pub(super) fn diagram(timeline: &Timeline<'_>, provinces: &[&str]) -> Diagram {
    let messages = drawn_messages(timeline.case);
    let parties: BTreeSet<Party> =
        messages.iter().flat_map(|message| [merged(&message.from), merged(&message.to)]).collect();
    let index_of = |party: &Party| parties.range(..merged(party)).count();
    let mut entries = timeline.entries.iter().peekable();
    let mut events = Vec::new();
    for message in messages {
        let sent_ms = message.sent_ms.saturating_sub(timeline.origin_ms);
        // Within a millisecond, a step follows the messages that the step before has caused, and precedes its own request.
        let may_begin_step = !message.is_response && !matches!(message.from, Party::Node { .. });
        while let Some((at_ms, entry)) =
            entries.next_if(|next| next.0 < sent_ms || (next.0 == sent_ms && may_begin_step))
        {
            events.push((*at_ms, banner(entry)));
        }
        let arrow = Arrow {
            from: index_of(&message.from),
            to: index_of(&message.to),
            text: message.text.clone(),
            is_response: message.is_response,
            transit_ms: message.arrived_ms.map(|arrived_ms| arrived_ms.saturating_sub(message.sent_ms)),
        };
        events.push((sent_ms, Event::Message(arrow)));
    }
    events.extend(entries.map(|(at_ms, entry)| (*at_ms, banner(entry))));
    Diagram {
        description: format!("sequence diagram of the {}", timeline.name()),
        lifelines: parties.iter().map(|party| lifeline(party, provinces)).collect(),
        events,
        faults: timeline.faults.clone(),
    }
}

/// Returns the lifeline of a party. The position of a code in `provinces` selects the province's colour.
#[must_use]
pub fn lifeline(party: &Party, provinces: &[&str]) -> Lifeline {
    let (caption, name) = party_name(party);
    let province = match party {
        Party::Node { province, .. } => provinces.iter().position(|code| *code == province.as_str()),
        _ => None,
    };
    Lifeline { name, caption, province, ..Lifeline::default() }
}

fn banner(entry: &Entry<'_>) -> Event {
    match entry {
        Entry::Step(step) if step.status == StepStatus::Failed => {
            Event::Banner(Banner::Failed, format!("✕ {} · {}", step.line, step.text))
        }
        Entry::Step(step) if step.status == StepStatus::Given => {
            Event::Banner(Banner::Passed, format!("= {} · {}", step.line, step.text))
        }
        Entry::Step(step) => Event::Banner(Banner::Passed, format!("✓ {} · {}", step.line, step.text)),
        Entry::Fault { chinese, english } => Event::Banner(Banner::Fault, format!("▲ {chinese} {english}")),
    }
}
