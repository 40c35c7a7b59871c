//! Acts that wait for a second person, each with its consequences.

use mpss_channels::http::{ActBody, ApiProblem};
use mpss_domain::staff::Act;
use serde_json::json;

use crate::routes::WAITING;
use crate::sheet::{Cell, Form, Sheet, Table};
use crate::view::Anything;
use crate::visit::{Shown, Visit};
use crate::words::named;

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    visit.person_name().ok_or_else(|| visit.not_signed_in())?;
    let after = visit.query.said("after").map(|after| ("after", after));
    let acts: Vec<ActBody> = visit.told(visit.api().get(&["acts"], after.as_slice()).await)?;
    let decided: Option<ActBody> = match visit.query.said("decided") {
        Some(id) => visit.told(visit.api().get(&["acts", id], &[]).await)?,
        None => None,
    };
    let mut sheet = Sheet::new(visit, visit.t("待复核", "Pending approvals"), WAITING);
    if let Some(request) = decided {
        let status = named(visit.lang, if request.status == "done" { "approved" } else { &request.status });
        sheet.status(format!("{status} · {} · {}", title(visit, &request), request.about.join(" · ")));
        if let Some(code) = request.approver_code {
            sheet.figures(vec![(visit.t("激活码", "Activation code"), Cell::text(code))]);
            sheet.hint(visit.t(
                "请将此激活码直接告知被邀请人，切勿告知发起人。",
                "Give this code directly to the invited user, never to the requester.",
            ));
        }
    }
    if acts.is_empty() {
        sheet.nothing(visit.t("暂无待复核事项。", "Nothing is awaiting approval."));
    }
    for request in &acts {
        sheet.card(&request.act_id, |sheet| add_request(visit, sheet, request));
    }
    if let Some(last) = acts.get(ActBody::PAGE - 1) {
        sheet.links(vec![Cell::text(visit.t("下一页", "Next")).to(format!("{WAITING}?after={}", last.act_id))]);
    }
    Ok(sheet.shown(why))
}

fn title<'a>(visit: &Visit, request: &'a ActBody) -> &'a str {
    Act::named(&request.act).map_or(&request.act, |act| visit.t(act.rule().zh, act.rule().en))
}

/// Adds one approval request: what it would change, post and send, and the forms to decide it.
fn add_request(visit: &Visit, sheet: &mut Sheet<'_>, request: &ActBody) {
    sheet.heading(title(visit, request));
    let mut facts = vec![
        (visit.t("发起人", "Requested by"), Cell::text(&request.who)),
        (visit.t("事由", "Reason"), Cell::text(&request.reason)),
        (visit.t("操作对象", "Subject"), Cell::text(request.about.join(" · "))),
    ];
    for posting in &request.postings {
        let side = if posting.amount.starts_with('-') { visit.t("贷", "Credit") } else { visit.t("借", "Debit") };
        facts.push((side, Cell::yuan(posting.amount.trim_start_matches('-')).over(&posting.account)));
    }
    facts.extend(request.texts.iter().map(|text| (visit.t("短信", "SMS"), Cell::text(text))));
    facts.push((visit.t("有效期至", "Expires"), Cell::timestamp(&request.lapses_at)));
    facts.push((visit.t("申请编号", "Request ID"), Cell::text(&request.act_id)));
    sheet.facts(facts);
    if !request.changes.is_empty() {
        let heads = [visit.t("字段", "Field"), visit.t("变更前", "Current"), visit.t("变更后", "Proposed")];
        let mut table = Table::new(heads).side_by_side();
        for change in &request.changes {
            table.row([&change.field, &change.before, &change.after].map(Cell::text));
        }
        sheet.table(table);
    }

    let action = format!("{WAITING}/{}", request.act_id);
    match &request.refusal {
        Some(code) => sheet.refusal(code),
        None => sheet.form(Form::post(&action).approving(visit.t("通过", "Approve"))),
    }
    if request.refusal.as_deref() != Some("not_permitted") {
        sheet.form(Form::rejection(visit.lang, &action));
    }
}

pub(super) async fn decide(visit: Visit) -> Shown {
    let key = visit.told(visit.request_key(visit.person_name().ok_or_else(|| visit.not_signed_in())?))?;
    let body = json!({ "approved": visit.form.get("decision") == "approve", "reason": visit.form.said("reason") });
    match visit.api().post(&["acts", visit.id(), "decision"], &key, Some(&body)).await {
        Ok(Anything {}) => Ok(visit.goes_to(&format!("{WAITING}?decided={}", visit.id()))),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
