//! Work orders in responses, reduced to what their reader may see.

use mpss_api::attachments;
use mpss_client::support::Bilingual;
use mpss_client::support::work_orders::{
    WorkOrderEntry as EntryResponse, WorkOrderEscalation, WorkOrderHandling, WorkOrderResponse,
};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::support::work_orders::{
    ActionKind, Audience, Author, Content, Customer, EntryKind, EscalationReason, Participant, Queue, WorkOrder,
    WorkOrderEntry, WorkOrderStatus,
};
use mpss_domain::{LogTime, State};
use mpss_values::{SecondLineResult, WorkOrderAuthor, WorkOrderCustomer, WorkOrderKind};

/// Maximum length of a summary, in characters.
const SUMMARY_CHARS_MAX: usize = 60;

/// Returns a work order without its history, or `None` if it does not exist for `reader`.
pub(super) fn summary(state: &State, row: &WorkOrder, reader: &Participant, now: LogTime) -> Option<WorkOrderResponse> {
    let audience = state.work_order_audience(row, reader)?;
    let (is_staff, is_party) = (audience == Audience::Internal, audience != Audience::Merchant);
    let is_merchant = matches!(reader.customer(), Some(Customer::Merchant(_)));
    let time = |at: Option<LogTime>| at.filter(|_| is_party).map(Into::into);
    let first_text = row.entries_for(audience).find_map(|entry| match (&entry.content, entry.kind) {
        (_, EntryKind::Assigned | EntryKind::Linked) => None,
        (Content::Text(text), _) => Some(Bilingual::new(shortened(text), shortened(text))),
        (Content::System(note), _) => Some(Bilingual::new(shortened(&note.zh), shortened(&note.en))),
        _ => None,
    });
    let customer = match row.customer {
        Some(Customer::Subscriber(_)) => WorkOrderCustomer::Subscriber,
        Some(Customer::Merchant(_)) => WorkOrderCustomer::Merchant,
        None => WorkOrderCustomer::None,
    };
    Some(WorkOrderResponse {
        work_order_id: row.id.into(),
        province: state.province().into(),
        // A merchant must not learn that a buyer is suspected of fraud.
        kind: if is_party { row.kind.into() } else { WorkOrderKind::Question },
        status: row.status.into(),
        channel: row.channel.into(),
        customer: if is_party { customer } else { WorkOrderCustomer::Subscriber },
        summary: first_text.unwrap_or_else(|| Bilingual::new("来电转人工", "Call for an agent")),
        msisdn: row.msisdn.filter(|_| !is_merchant).map(Into::into),
        order_id: row.order.map(Into::into),
        sp_id: row.sp.map(Into::into),
        sp_name: row.sp.and_then(|id| state.sp(id)).map(|sp| sp.name.clone()),
        dispute_id: row.dispute.map(Into::into),
        topic: row.topic.map(Into::into),
        opened_at: row.opened_at.into(),
        updated_at: row.entries_for(audience).last().map_or(row.opened_at, |entry| entry.at).into(),
        reply_due: row.reply_due.into(),
        replied_at: time(row.replied_at),
        resolution_due: row.resolution_due.into(),
        call_back_due: time(row.call_back_due),
        closes_at: time(row.timer.filter(|_| row.status == WorkOrderStatus::Solved)),
        rating: row.rating.filter(|_| is_party),
        handling: is_staff.then(|| handling(state, row, now)),
        entries: Vec::new(),
        actions: Vec::new(),
    })
}

/// Like [`summary`], with the entries and the actions of `reader`.
pub(super) fn with_history(
    state: &State,
    row: &WorkOrder,
    reader: &Participant,
    now: LogTime,
) -> Option<WorkOrderResponse> {
    let audience = state.work_order_audience(row, reader)?;
    let entries = row.entries_for(audience).zip(1..).map(|(one, number)| entry(state, one, number, audience));
    let actions = ActionKind::ALL.iter().filter(|action| state.check_work_order_action(row, reader, **action).is_ok());
    Some(WorkOrderResponse {
        entries: entries.collect(),
        actions: actions.map(Into::into).collect(),
        ..summary(state, row, reader, now)?
    })
}

/// Returns the start of a text's first line. It does not end within a number, which masking would no longer recognize.
fn shortened(text: &str) -> String {
    let start: String = text.chars().take_while(|letter| *letter != '\n').take(SUMMARY_CHARS_MAX).collect();
    if start.len() == text.len() {
        return start;
    }
    format!("{}…", start.trim_end_matches(|letter: char| letter.is_numeric() || " -".contains(letter)))
}

fn handling(state: &State, row: &WorkOrder, now: LogTime) -> WorkOrderHandling {
    let sellers = [row.sp.and_then(IssuedId::province), row.order.and_then(IssuedId::province)];
    let is_sold_elsewhere = sellers.into_iter().flatten().any(|province| province != state.province());
    let is_suggested = is_sold_elsewhere && row.queue == Queue::FirstLine && row.status.is_open();
    WorkOrderHandling {
        queue: row.queue.into(),
        assignee: row.assignee.map(|name| name.to_string()),
        escalation_reason: row.escalation.map(|open| open.reason.into()),
        pick_up_due: row.escalation.filter(|open| open.assignee.is_none()).map(|open| open.pick_up_due.into()),
        second_line_assignee: row.escalation.and_then(|open| open.assignee).map(|name| name.to_string()),
        second_line_result: second_line_result(row),
        suggested_escalation: is_suggested.then(|| EscalationReason::SpOfOtherProvince.into()),
        overdue: row.overdue(now).map(|(deadline, _)| deadline.into()).collect(),
    }
}

/// Returns the second line's answer or return, unless the first line has followed it up.
fn second_line_result(row: &WorkOrder) -> Option<SecondLineResult> {
    let result = row.entries_for(Audience::Internal).fold(None, |result, entry| match (entry.kind, &entry.author) {
        (EntryKind::Answered, _) => Some(SecondLineResult::Answered),
        (EntryKind::Returned, _) => Some(SecondLineResult::Returned),
        (EntryKind::Escalated | EntryKind::Solved | EntryKind::Called, _) => None,
        (EntryKind::Message, Author::Staff(_)) if entry.audience == Audience::Customer => None,
        _ => result,
    });
    result.filter(|_| row.status.is_open())
}

fn entry(state: &State, entry: &WorkOrderEntry, number: u32, reader: Audience) -> EntryResponse {
    let (author, staff) = match entry.author {
        Author::System => (WorkOrderAuthor::System, None),
        Author::Subscriber => (WorkOrderAuthor::Subscriber, None),
        Author::Merchant => (WorkOrderAuthor::Merchant, None),
        Author::Staff(name) if reader == Audience::Internal => (WorkOrderAuthor::Staff, Some(name.to_string())),
        Author::Staff(name) => (
            WorkOrderAuthor::Staff,
            Some(state.staff_number(name)).filter(|number| *number > 0).map(|number| number.to_string()),
        ),
    };
    let mut response = EntryResponse {
        number,
        at: entry.at.into(),
        kind: entry.kind.into(),
        author,
        staff,
        audience: entry.audience.into(),
        text: None,
        system_text: None,
        attachment: None,
        escalation: None,
    };
    match &entry.content {
        Content::Empty => {}
        Content::Text(text) => response.text = Some(text.clone()),
        Content::System(note) => response.system_text = Some(Bilingual::new(note.zh.clone(), note.en.clone())),
        Content::File(file) => response.attachment = Some(attachments::info(file)),
        Content::Escalation(escalation) => {
            response.escalation = Some(WorkOrderEscalation {
                reason: escalation.reason.into(),
                wanted: escalation.wanted.clone(),
                checked: escalation.checked.clone(),
            });
        }
    }
    response
}

#[cfg(test)]
mod tests {
    use super::shortened;

    #[test]
    fn summary_does_not_end_within_a_number() {
        let start = "x".repeat(50);
        assert_eq!(shortened(&format!("{start} 18912345678 is my number")), format!("{start}…"));
        assert_eq!(shortened("order 12"), "order 12");
    }
}
