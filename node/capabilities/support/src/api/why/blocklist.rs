//! The blocklist entry behind a refusal, for the staff who may see it.

use mpss_api::api_request::ApiRequest;
use mpss_client::support::Bilingual;
use mpss_client::support::why::Explanation;
use mpss_domain::State;
use mpss_domain::compliance::blocklist::BlocklistTarget;

/// Describes the entry with this number, or returns `None` if the caller must not learn of it.
pub(super) fn describe(call: &ApiRequest, state: &State, number: Option<u64>) -> Option<Bilingual> {
    let (reader, entry) = (call.caller.principal()?, state.blocklist_entry(number?)?);
    let (zh, en) = match entry.target {
        _ if !state.may_see_blocklist_entry(reader, entry) => return None,
        BlocklistTarget::Number(_) => ("号码", "number"),
        BlocklistTarget::Person(_) | BlocklistTarget::IdNumber(_) | BlocklistTarget::NationalCode(_) => {
            ("客户本人", "person")
        }
        BlocklistTarget::Card(_) => ("银行卡", "card"),
        BlocklistTarget::Sp(_) => ("商户", "merchant"),
    };
    let number = entry.number;
    let until = entry.until.business_day();
    let reason = &entry.added.reason;
    Some(Bilingual::new(
        format!("命中黑名单第 {number} 条（对象：{zh}；到期日：{until}；原因：{reason}）"),
        format!("Blocklist entry {number} matched (about the {en}; expires on {until}; reason: {reason})"),
    ))
}

/// Begins the staff's next step with the entry that has caused the refusal, if the caller may see it.
pub(crate) fn with_entry(
    call: &ApiRequest,
    state: &State,
    number: Option<u64>,
    mut explanation: Explanation,
) -> Explanation {
    if let Some((entry, action)) = describe(call, state, number).zip(explanation.staff_action.as_mut()) {
        *action = Bilingual::new(format!("{}。{}", entry.zh, action.zh), format!("{}. {}", entry.en, action.en));
    }
    explanation
}
