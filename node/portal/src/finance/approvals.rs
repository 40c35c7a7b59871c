//! What waits for a second person: adjustments, settlements and changes of terms; one by one, or as a list with its sum.

use axum::response::Response;
use mpss_channels::http::{ActChange, ApiProblem};
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::{Adjustment, AdjustmentStatus};
use mpss_domain::accounting::settlement::{Settlement, SettlementStatus};
use mpss_domain::staff::{Act, ActStatus, AskedAct};
use mpss_domain::{Money, Refusal, State, Verb};
use serde_json::json;

use super::desk::{Desk, picked, problem};
use super::{adjustment, statement};
use crate::routes::APPROVALS;
use crate::sheet::{Cell, Form, ROWS, Sheet, Table};
use crate::view::Anything;
use crate::visit::{Shown, Visit};

/// Everything that waits, the oldest first.
pub(super) struct Waiting<'a> {
    adjustments: Vec<&'a Adjustment>,
    settlements: Vec<&'a Settlement>,
    terms: Vec<&'a AskedAct>,
}

impl<'a> Waiting<'a> {
    pub(super) fn of(state: &'a State) -> Self {
        let is_of_terms =
            |row: &&AskedAct| row.status == ActStatus::Waiting && row.case(state).act == Act::AgreementMake;
        Self {
            adjustments: state.adjustments().filter(|row| row.status == AdjustmentStatus::Proposed).collect(),
            settlements: state.settlements().filter(|row| row.status == SettlementStatus::Drawn).collect(),
            terms: state.asked_acts().filter(is_of_terms).collect(),
        }
    }

    /// The maker of each.
    pub(super) fn makers(&self) -> Vec<String> {
        let rows = self.adjustments.iter().map(|row| &row.by).chain(self.settlements.iter().map(|row| &row.by));
        rows.cloned().chain(self.terms.iter().map(|row| row.maker.to_string())).collect()
    }
}

/// The buttons of a checker; the maker `by` can only withdraw.
pub(super) fn offer(desk: &Desk<'_>, sheet: &mut Sheet<'_>, form: Form, by: &str) {
    if desk.is_maker(by) {
        sheet.note(desk.t("该事项由您提交，须由他人复核。", "You submitted this, so another user must approve it."));
        sheet.form(form.rejecting(desk.t("撤回", "Withdraw")));
    } else {
        sheet.form(form.approving(desk.t("通过", "Approve")).rejecting(desk.t("驳回", "Reject")));
    }
}

pub(super) async fn show(visit: Visit) -> Shown {
    Ok(page(&Desk::open(&visit, Act::AccountingRead).await?, None))
}

fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> Response {
    let (mut sheet, waiting) = (desk.main_sheet(APPROVALS), Waiting::of(&desk.state));
    if waiting.makers().is_empty() {
        sheet.nothing(desk.t("暂无待复核事项。", "Nothing is awaiting approval."));
    }
    let is_mine_to_check = |act, by: &str| desk.visit.may(act) && !desk.is_maker(by);

    let (mine, other_adjustments): (Vec<_>, Vec<_>) =
        waiting.adjustments.iter().copied().partition(|row| is_mine_to_check(Act::ReconApprove, &row.by));
    let listed = &mine[..mine.len().min(ROWS)];
    let sums = listed.iter().map(|row| (row.id.to_string(), row.fen())).collect();
    let form = Form::post(format!("{APPROVALS}/adjustments")).about(adjustment::table(desk, listed.iter().copied()));
    show_list(desk, &mut sheet, (desk.t("调账", "Adjustments"), mine.len()), form, sums);

    let (mine, other_settlements): (Vec<_>, Vec<_>) =
        waiting.settlements.iter().copied().partition(|row| is_mine_to_check(Act::SettlementApprove, &row.by));
    let listed = &mine[..mine.len().min(ROWS)];
    let sums = listed.iter().map(|row| (row.id.to_string(), row.payout + row.expected)).collect();
    let form = Form::post(format!("{APPROVALS}/settlements")).about(statement::table(desk, listed.iter().copied()));
    show_list(desk, &mut sheet, (desk.t("结算单", "Settlements"), mine.len()), form, sums);

    waiting.terms.iter().take(ROWS).for_each(|row| show_change(desk, &mut sheet, row));
    let others = adjustment::table(desk, other_adjustments.into_iter().take(ROWS));
    sheet.section(desk.t("等待他人复核的调账", "Adjustments awaiting another approver"), others);
    let others = statement::table(desk, other_settlements.into_iter().take(ROWS));
    sheet.section(desk.t("等待他人复核的结算单", "Settlements awaiting another approver"), others);
    sheet.shown(why)
}

/// A list that one button approves. The form names its rows, so that what has come since the page was drawn is not among them.
fn show_list(
    desk: &Desk<'_>,
    sheet: &mut Sheet<'_>,
    (heading, all): (&str, usize),
    form: Form,
    rows: Vec<(String, Money)>,
) {
    if rows.is_empty() {
        return;
    }
    let (count, sum) = (rows.len(), Cell::money(rows.iter().map(|(_, amount)| *amount).sum()).words());
    sheet.heading(heading);
    if all > count {
        sheet.hint(
            &desk.t(format!("共 {all} 项，以下为最早的 {count} 项。"), format!("Showing the oldest {count} of {all}.")),
        );
    }
    let label = match count {
        1 => desk.t(format!("通过：{sum}"), format!("Approve: {sum}")),
        _ => desk.t(format!("全部通过：{count} 项，合计 {sum}"), format!("Approve all {count}: {sum}")),
    };
    sheet.form(form.hidden("id", rows.into_iter().map(|(id, _)| id)).approving(&label));
}

/// The title of a change of terms, and the path of the API at which it is approved.
fn subject(desk: &Desk<'_>, row: &AskedAct) -> Option<(String, Vec<String>)> {
    let (what, whose, path): (_, _, &[&str]) = match &row.verb() {
        Verb::SetAgreement(new) => (
            desk.t("协议变更", "Agreement change"),
            desk.party(&new.counterparty),
            &["agreements", &new.counterparty.to_string()],
        ),
        Verb::SetFeePlan(new) => {
            (desk.t("费率变更", "Fee plan change"), desk.sp_name(new.sp), &["sps", &new.sp.to_string(), "fee-plan"])
        }
        Verb::SetLayout(new) => {
            (desk.t("文件格式变更", "File format change"), new.name.to_string(), &["layouts", &new.name.to_string()])
        }
        Verb::SetPayoutAccount(new) => (
            desk.t("收款账户变更", "Payout account change"),
            desk.party(&new.counterparty),
            &["agreements", &new.counterparty.to_string(), "payout-account"],
        ),
        Verb::SetAccountingPolicy(_) => {
            let here = desk.party(&Counterparty::Province(desk.visit.portal.context.province));
            (desk.t("账务策略变更", "Accounting policy change"), here, &["accounting-policy"])
        }
        _ => return None,
    };
    Some((format!("{what} · {whose}"), path.iter().map(|part| (*part).to_owned()).collect()))
}

fn show_change(desk: &Desk<'_>, sheet: &mut Sheet<'_>, row: &AskedAct) {
    let Some((title, _)) = subject(desk, row) else { return };
    let (case, maker, until) = (row.case(&desk.state), row.maker.to_string(), Cell::time(row.lapses_at).words());
    sheet.heading(&title);
    sheet.hint(
        &desk.t(format!("经办人 {maker}，{until} 前有效。"), format!("Submitted by {maker}; expires at {until}.")),
    );
    let mut table =
        Table::new([desk.t("条款", "Term"), desk.t("变更前", "Current"), desk.t("变更后", "Proposed")]).side_by_side();
    for ActChange { field, before, after } in ActChange::between([&case.before, &case.after]) {
        let shown = |value: &str| super::terms::value(desk, &field, value);
        table.row([super::terms::name(desk, &field), shown(&before), shown(&after).marked(!before.is_empty())]);
    }
    sheet.table(table);
    if desk.visit.may(Act::AgreementApprove) {
        offer(desk, sheet, Form::post(format!("{APPROVALS}/terms")).hidden("id", [row.id]), &maker);
    }
}

pub(super) async fn adjustments(visit: Visit) -> Shown {
    decide_all(&visit, Act::ReconApprove, "adjustments").await
}

pub(super) async fn settlements(visit: Visit) -> Shown {
    decide_all(&visit, Act::SettlementApprove, "settlements").await
}

/// Each is decided by itself: one that is refused keeps none of the others waiting, and stays on the page with the reason.
async fn decide_all(visit: &Visit, act: Act, of: &str) -> Shown {
    let (desk, mut first_refusal) = (Desk::open(visit, act).await?, None);
    for id in visit.told(picked(visit))? {
        first_refusal = first_refusal.or(desk.decide(of, id).await.err());
    }
    match first_refusal {
        None => Ok(visit.goes_to(APPROVALS)),
        Some(why) => Ok(page(&Desk::open(visit, act).await?, Some(&why))),
    }
}

pub(super) async fn terms(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AgreementApprove).await?;
    let decided = async {
        let id = visit.form.get("id");
        let row = id.parse().ok().and_then(|id| desk.state.asked_act(id));
        let (_, path) = row.and_then(|row| subject(&desk, row)).ok_or_else(|| problem(Refusal::ActNotFound))?;
        let path: Vec<_> = path.iter().map(String::as_str).chain(["approval"]).collect();
        desk.change(&path, json!({ "decision": visit.form.get("decision"), "act_id": id })).await
    };
    Ok(decided.await.map_or_else(|why| page(&desk, Some(&why)), |Anything {}| visit.goes_to(APPROVALS)))
}
