//! Finance approval queue (maker-checker): adjustments, settlements and agreement changes, approved singly or in bulk.

use axum::response::Response;
use mpss_api::{ActChange, ApiProblem};
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::{Adjustment, AdjustmentStatus};
use mpss_domain::accounting::settlement::{Settlement, SettlementStatus};
use mpss_domain::staff::{Act, ActStatus, AskedAct};
use mpss_domain::{Money, Refusal, State, Verb};
use serde::de::IgnoredAny;
use serde_json::json;

use super::console::{Console, refusal_problem, selected_ids};
use super::{adjustment, statement};
use crate::builder::{Cell, Form, PageBuilder, ROWS, Table};
use crate::request::{PageRequest, PageResult};
use crate::routes::APPROVALS;

/// Items pending approval, oldest first.
pub(super) struct PendingApprovals<'a> {
    adjustments: Vec<&'a Adjustment>,
    settlements: Vec<&'a Settlement>,
    terms: Vec<&'a AskedAct>,
}

impl<'a> PendingApprovals<'a> {
    pub(super) fn of(state: &'a State) -> Self {
        let is_of_terms =
            |row: &&AskedAct| row.status == ActStatus::Waiting && row.case(state).act == Act::AgreementMake;
        Self {
            adjustments: state.adjustments().filter(|row| row.status == AdjustmentStatus::Proposed).collect(),
            settlements: state.settlements().filter(|row| row.status == SettlementStatus::Drawn).collect(),
            terms: state.asked_acts().filter(is_of_terms).collect(),
        }
    }

    /// Returns the maker of each item.
    pub(super) fn makers(&self) -> Vec<String> {
        let rows = self.adjustments.iter().map(|row| &row.by).chain(self.settlements.iter().map(|row| &row.by));
        rows.cloned().chain(self.terms.iter().map(|row| row.maker.to_string())).collect()
    }
}

/// Adds the approve and reject buttons. The maker `by` gets only a withdraw button.
pub(super) fn add_decision_form(console: &Console<'_>, page: &mut PageBuilder<'_>, form: Form, by: &str) {
    if console.is_maker(by) {
        page.note(console.t("该事项由您提交，须由他人复核。", "You submitted this, so another user must approve it."));
        page.form(form.rejecting(console.t("撤回", "Withdraw")));
    } else {
        page.form(form.approving(console.t("通过", "Approve")).rejecting(console.t("驳回", "Reject")));
    }
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(render(&Console::open(&request, Act::AccountingRead).await?, None))
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> Response {
    let (mut page, pending) = (console.nav_page(APPROVALS), PendingApprovals::of(&console.state));
    if pending.makers().is_empty() {
        page.empty_state(console.t("暂无待复核事项。", "Nothing is awaiting approval."));
    }
    let is_mine_to_check = |act, by: &str| console.request.can(act) && !console.is_maker(by);

    let (mine, other_adjustments): (Vec<_>, Vec<_>) =
        pending.adjustments.iter().copied().partition(|row| is_mine_to_check(Act::ReconApprove, &row.by));
    let listed = &mine[..mine.len().min(ROWS)];
    let sums = listed.iter().map(|row| (row.id.to_string(), row.fen())).collect();
    let form =
        Form::post(format!("{APPROVALS}/adjustments")).with_table(adjustment::table(console, listed.iter().copied()));
    add_bulk_approval(console, &mut page, (console.t("调账", "Adjustments"), mine.len()), form, sums);

    let (mine, other_settlements): (Vec<_>, Vec<_>) =
        pending.settlements.iter().copied().partition(|row| is_mine_to_check(Act::SettlementApprove, &row.by));
    let listed = &mine[..mine.len().min(ROWS)];
    let sums = listed.iter().map(|row| (row.id.to_string(), row.payout + row.expected)).collect();
    let form =
        Form::post(format!("{APPROVALS}/settlements")).with_table(statement::table(console, listed.iter().copied()));
    add_bulk_approval(console, &mut page, (console.t("结算单", "Settlements"), mine.len()), form, sums);

    pending.terms.iter().take(ROWS).for_each(|row| add_agreement_change(console, &mut page, row));
    let others = adjustment::table(console, other_adjustments.into_iter().take(ROWS));
    page.section(console.t("等待他人复核的调账", "Adjustments awaiting another approver"), others);
    let others = statement::table(console, other_settlements.into_iter().take(ROWS));
    page.section(console.t("等待他人复核的结算单", "Settlements awaiting another approver"), others);
    page.render(problem)
}

/// Adds a list with one approve button. The form carries the row ids, so items submitted after rendering are not
/// approved.
fn add_bulk_approval(
    console: &Console<'_>,
    page: &mut PageBuilder<'_>,
    (heading, all): (&str, usize),
    form: Form,
    rows: Vec<(String, Money)>,
) {
    if rows.is_empty() {
        return;
    }
    let (count, sum) = (rows.len(), Cell::money(rows.iter().map(|(_, amount)| *amount).sum()).plain_text());
    page.heading(heading);
    if all > count {
        page.hint(
            &console
                .t(format!("共 {all} 项，以下为最早的 {count} 项。"), format!("Showing the oldest {count} of {all}.")),
        );
    }
    let label = match count {
        1 => console.t(format!("通过：{sum}"), format!("Approve: {sum}")),
        _ => console.t(format!("全部通过：{count} 项，合计 {sum}"), format!("Approve all {count}: {sum}")),
    };
    page.form(form.hidden("id", rows.into_iter().map(|(id, _)| id)).approving(&label));
}

/// Returns the title of an agreement change and the API path that approves it.
fn subject(console: &Console<'_>, row: &AskedAct) -> Option<(String, Vec<String>)> {
    let (what, owner, path): (_, _, &[&str]) = match &row.verb() {
        Verb::SetAgreement(new) => (
            console.t("协议变更", "Agreement change"),
            console.party(&new.counterparty),
            &["agreements", &new.counterparty.to_string()],
        ),
        Verb::SetFeePlan(new) => (
            console.t("费率变更", "Fee plan change"),
            console.sp_name(new.sp),
            &["sps", &new.sp.to_string(), "fee-plan"],
        ),
        Verb::SetLayout(new) => {
            (console.t("文件格式变更", "File format change"), new.name.to_string(), &["layouts", &new.name.to_string()])
        }
        Verb::SetPayoutAccount(new) => (
            console.t("收款账户变更", "Payout account change"),
            console.party(&new.counterparty),
            &["agreements", &new.counterparty.to_string(), "payout-account"],
        ),
        Verb::SetAccountingPolicy(_) => {
            let here = console.party(&Counterparty::Province(console.request.portal.context.province));
            (console.t("账务策略变更", "Accounting policy change"), here, &["accounting-policy"])
        }
        _ => return None,
    };
    Some((format!("{what} · {owner}"), path.iter().map(|part| (*part).to_owned()).collect()))
}

fn add_agreement_change(console: &Console<'_>, page: &mut PageBuilder<'_>, row: &AskedAct) {
    let Some((title, _)) = subject(console, row) else { return };
    let (case, maker, until) =
        (row.case(&console.state), row.maker.to_string(), Cell::time(row.lapses_at).plain_text());
    page.heading(&title);
    page.hint(
        &console.t(format!("经办人 {maker}，{until} 前有效。"), format!("Submitted by {maker}; expires at {until}.")),
    );
    let mut table =
        Table::new([console.t("条款", "Term"), console.t("变更前", "Current"), console.t("变更后", "Proposed")])
            .side_by_side();
    for ActChange { field, before, after } in ActChange::between([&case.before, &case.after]) {
        let shown = |value: &str| super::agreements::value(console, &field, value);
        table.row([
            super::agreements::name(console, &field),
            shown(&before),
            shown(&after).highlighted(!before.is_empty()),
        ]);
    }
    page.table(table);
    if console.request.can(Act::AgreementApprove) {
        add_decision_form(console, page, Form::post(format!("{APPROVALS}/terms")).hidden("id", [row.id]), &maker);
    }
}

pub(super) async fn adjustments(request: PageRequest) -> PageResult {
    decide_all(&request, Act::ReconApprove, "adjustments").await
}

pub(super) async fn settlements(request: PageRequest) -> PageResult {
    decide_all(&request, Act::SettlementApprove, "settlements").await
}

/// Decides each selected item independently. A rejected request does not block the others; the first error is shown.
async fn decide_all(request: &PageRequest, act: Act, of: &str) -> PageResult {
    let (console, mut first_refusal) = (Console::open(request, act).await?, None);
    for id in request.or_error_page(selected_ids(request))? {
        first_refusal = first_refusal.or(console.decide(of, id).await.err());
    }
    match first_refusal {
        None => Ok(request.redirect(APPROVALS)),
        Some(problem) => Ok(render(&Console::open(request, act).await?, Some(&problem))),
    }
}

pub(super) async fn terms(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Act::AgreementApprove).await?;
    let decided = async {
        let id = request.form.get("id");
        let row = id.parse().ok().and_then(|id| console.state.asked_act(id));
        let (_, path) =
            row.and_then(|row| subject(&console, row)).ok_or_else(|| refusal_problem(Refusal::ActNotFound))?;
        let path: Vec<_> = path.iter().map(String::as_str).chain(["approval"]).collect();
        console.change(&path, json!({ "decision": request.form.get("decision"), "act_id": id })).await
    };
    Ok(decided.await.map_or_else(|problem| render(&console, Some(&problem)), |IgnoredAny| request.redirect(APPROVALS)))
}
