//! The day at a glance: is everything in, what is wrong, and what waits for whom.

use std::collections::BTreeSet;

use mpss_channels::http::ApiProblem;
use mpss_core::accounting::alarms;
use mpss_domain::BusinessDay;
use mpss_domain::accounting::balancing::DifferenceStatus;
use mpss_domain::accounting::reconciliation::RunStatus;
use mpss_domain::accounting::{Alarm, AlarmCode, Counterparty};
use mpss_domain::staff::Act;

use super::approvals::Waiting;
use super::desk::Desk;
use super::names::Named;
use super::{days, payouts, run, settlements, upload};
use crate::routes::{APPROVALS, CDR_FILES, CUSTODY, DAYS, DIFFERENCES, RUNS, SETTLEMENTS, SUSPENSE, TODAY};
use crate::sheet::{Cell, Sheet, Table, Tone};
use crate::visit::{Shown, Visit};

/// Days in the grid, the open one among them.
const GRID_DAYS: u32 = 7;

pub(super) async fn show(visit: Visit) -> Shown {
    Ok(page(&Desk::open(&visit, Act::AccountingRead).await?, None))
}

pub(super) fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> axum::response::Response {
    let (state, today) = (&desk.state, desk.today());
    let mut sheet = desk.sheet(&desk.t(format!("工作台 · {today}"), format!("Overview · {today}")), TODAY);
    upload::explain(desk, &mut sheet, why);
    let waiting = Waiting::of(state);
    let payable = payouts::payable(state).map(|row| row.payout).sum();
    sheet.figures(vec![
        (desk.t("未平账差错", "Unresolved differences"), Cell::count(state.open_differences().count()).to(DIFFERENCES)),
        (desk.t("挂账余额", "Suspense balance"), super::suspense::balance(desk).to(SUSPENSE)),
        (desk.t("待复核", "Pending approval"), Cell::count(waiting.makers().len()).to(APPROVALS)),
        (desk.t("待出款", "Pending payouts"), Cell::money(payable).to(SETTLEMENTS)),
    ]);

    show_alarms(desk, &mut sheet);
    show_work(desk, &mut sheet, &waiting);
    show_grid(desk, &mut sheet);
    if desk.visit.may(Act::ReconUpload) {
        sheet.heading(desk.t("上传对账文件", "Upload a reconciliation file"));
        sheet.form(upload::form(desk));
    }
    sheet.shown(why)
}

/// One line for each cause, with the oldest few of it.
fn show_alarms(desk: &Desk<'_>, sheet: &mut Sheet<'_>) {
    let mut all = alarms::holding(&desk.visit.portal.context);
    all.sort_by_key(|alarm| (alarm.code, alarm.since));
    let line = |same: &[Alarm]| {
        let code = same[0].code;
        let page = match code {
            AlarmCode::CdrReceiptMissing | AlarmCode::CdrFileDiffers if desk.visit.may(Act::CdrRead) => Some(CDR_FILES),
            AlarmCode::SuspenseOld => Some(SUSPENSE),
            AlarmCode::SpOwes => Some(SETTLEMENTS),
            AlarmCode::CloseFailed | AlarmCode::ClearingDiffers | AlarmCode::ProvinceExposed => Some(DAYS),
            AlarmCode::CustodyShort => Some(CUSTODY),
            _ => None,
        };
        let about: Vec<_> = same.iter().take(3).map(|alarm| about(desk, alarm)).collect();
        let more = if same.len() > about.len() { " …" } else { "" };
        let what = Cell::text(code.called(desk.lang)).over(about.join(" · ") + more);
        (page.into_iter().fold(what, Cell::to), Cell::badge(&same.len().to_string(), Tone::Bad))
    };
    if !all.is_empty() {
        sheet.heading(desk.t("告警", "Alerts"));
        sheet.list(all.chunk_by(|one, next| one.code == next.code).map(line).collect());
    }
}

/// What an alarm concerns, with counterparties by their names.
fn about(desk: &Desk<'_>, alarm: &Alarm) -> String {
    let text = &alarm.about;
    if alarm.code == AlarmCode::CdrReceiptMissing {
        return desk.t(format!("第 {text} 号文件"), format!("File {text}"));
    }
    // Who owes the missing money is on the page that the alarm leads to.
    let text = text.split_once(';').filter(|_| alarm.code == AlarmCode::CustodyShort).map_or(&**text, |(sum, _)| sum);
    let named =
        |word: &str| word.trim_end_matches(':').parse().map_or_else(|_| word.to_owned(), |party| desk.party(&party));
    text.split(' ').map(named).collect::<Vec<_>>().join(" ")
}

/// What whoever asks can do now, and what waits for somebody else.
fn show_work(desk: &Desk<'_>, sheet: &mut Sheet<'_>, waiting: &Waiting<'_>) {
    let (state, makers) = (&desk.state, waiting.makers());
    let own = makers.iter().filter(|by| desk.is_maker(by)).count();
    let undecided =
        state.open_differences().filter(|row| row.status != DifferenceStatus::Proposed && row.claim_due.is_none());
    let claims = state.open_differences().filter(|row| row.claim_due.is_some()).count();
    let due = state.parties().filter(|party| settlements::is_due(desk, &party.counterparty)).count();
    let lines = [
        (
            Some(Act::ReconApprove),
            desk.t("复核调账、结算单和协议变更", "Approve adjustments, settlements and agreements"),
            APPROVALS,
            makers.len() - own,
        ),
        (Some(Act::ReconAdjust), desk.t("处理差错", "Resolve differences"), DIFFERENCES, undecided.count()),
        (Some(Act::SettlementMake), desk.t("生成到期的结算单", "Create due settlements"), SETTLEMENTS, due),
        (
            Some(Act::PayoutRelease),
            desk.t("向银行发出出款指令", "Send payout instructions to the bank"),
            SETTLEMENTS,
            payouts::payable(state).count(),
        ),
        (None, desk.t("我已提交，等待他人复核", "Submitted by me, pending approval"), APPROVALS, own),
        (None, desk.t("已追讨，等待对方补款", "Claimed, awaiting counterparty payment"), SUSPENSE, claims),
        (
            None,
            desk.t("已发出款指令，等待银行对账单", "Payout sent, awaiting bank statement"),
            SETTLEMENTS,
            payouts::under_way(state),
        ),
    ];
    let (mut mine, mut others) = (Vec::new(), Vec::new());
    for (act, what, page, count) in lines.into_iter().filter(|(.., count)| *count > 0) {
        let (list, tone) = if act.is_some_and(|act| desk.visit.may(act)) {
            (&mut mine, Tone::Warn)
        } else {
            (&mut others, Tone::Plain)
        };
        list.push((Cell::text(what).to(page), Cell::badge(&count.to_string(), tone)));
    }

    if desk.visit.may(Act::ReconAdjust) {
        sheet.heading(desk.t("我的待办", "My tasks"));
        if mine.is_empty() {
            sheet.nothing(desk.t("暂无待办事项。", "No pending tasks."))
        } else {
            sheet.list(mine)
        }
    }
    if !others.is_empty() {
        sheet.heading(desk.t("待他人处理", "Waiting on others"));
        sheet.list(others);
    }
}

/// Counterparties by days; those with something open come first.
fn show_grid(desk: &Desk<'_>, sheet: &mut Sheet<'_>) {
    let state = &desk.state;
    let asked = desk.visit.query.get("until").parse().ok();
    let last = asked.map_or(desk.today(), |day: BusinessDay| day.min(desk.today()));
    let oldest = state.days().next().map_or(desk.today(), |day| day.cut.day).min(last);
    let first = BusinessDay(last.0.saturating_sub(GRID_DAYS - 1)).max(oldest);
    let shown: Vec<_> = (first.0..=last.0).rev().map(BusinessDay).collect();

    let with_runs = state.runs().filter(|run| (first..=last).contains(&run.day)).map(|run| &run.counterparty);
    // Merchants and agents are many, and most send no file.
    let active = state.parties().filter(|party| party.newest_day.0 >= first).map(|party| &party.counterparty);
    let channels = active.filter(|party| party.account().is_some() && party.class().is_none());
    let mut parties: Vec<_> = with_runs.chain(channels).collect::<BTreeSet<_>>().into_iter().collect();
    parties.sort_by_cached_key(|party| {
        let mut runs = shown.iter().filter_map(|day| state.run_of(party, *day));
        (
            party.class().is_some(),
            runs.all(|run| matches!(state.run_status(run), RunStatus::Matched | RunStatus::Closed)),
        )
    });

    let (parties, paged) = sheet.part_of(parties);
    let heads = shown.iter().map(|day| day.to_string().split_off(5));
    let mut grid = Table::new([desk.t("对账方", "Counterparty").to_owned()].into_iter().chain(heads));
    let closes = shown.iter().map(|day| days::status(desk, *day).to(format!("{DAYS}/{day}")));
    grid.row([Cell::text(desk.t("日终轧账", "Day-end close"))].into_iter().chain(closes));
    for party in parties {
        grid.row([Cell::text(desk.party(party))].into_iter().chain(shown.iter().map(|day| cell(desk, party, *day))));
    }
    sheet.heading(desk.t("对账与轧账", "Reconciliation and close"));
    sheet.table(grid);
    sheet.pages(paged);

    let at = |day: u32| format!("{TODAY}?until={}", BusinessDay(day));
    let newer = (last < desk.today()).then(|| Cell::text(desk.t("← 较新", "← Newer")).to(at(last.0 + GRID_DAYS)));
    let older = (first > oldest).then(|| Cell::text(desk.t("更早 →", "Older →")).to(at(first.0 - 1)));
    sheet.links(newer.into_iter().chain(older).collect());
}

fn cell(desk: &Desk<'_>, party: &Counterparty, day: BusinessDay) -> Cell {
    let Some(run) = desk.state.run_of(party, day) else { return Cell::default() };
    let open = desk.state.differences_of(run.id).filter(|row| !row.status.is_over()).count();
    let below = match (run.file().map(|file| file.lines), open) {
        (None, _) => String::new(),
        (Some(1), 0) => desk.t("1 笔", "1 record").to_owned(),
        (Some(lines), 0) => desk.t(format!("{lines} 笔"), format!("{lines} records")),
        (Some(_), open) => desk.t(format!("{open} 笔未平账"), format!("{open} unresolved")),
    };
    run::status(desk, run).to(format!("{RUNS}/{}", run.id)).over(below)
}
