//! Finance overview: key figures, alerts, tasks and reconciliation status by day.

use std::collections::BTreeSet;

use mpss_client::AlarmInfo;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::{Difference, DifferenceStatus};
use mpss_domain::accounting::reconciliation::RunStatus;
use mpss_domain::alarms::AlarmCode;
use mpss_domain::staff::{ApprovalRequest, ApprovalStatus, Permission, Role};
use mpss_domain::{BusinessDay, Money, State};
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::console::Console;
use mpss_pages::lang::Lang;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{
    ALARMS, CASH, CDR_FILES, CUSTODY, DAYS, DIFFERENCES, OVERVIEW, PENDING_APPROVALS, RUNS, SETTLEMENTS, SUSPENSE,
};

use super::{days, payouts, run, settlements, upload};

/// Number of days in the grid, including the open day.
const GRID_DAYS: u32 = 7;

pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(build(&Console::open(&request, Permission::AccountingRead).await?).render(None))
}

pub(super) fn build<'a>(console: &Console<'a>) -> PageBuilder<'a> {
    let (state, today) = (&console.state, console.today());
    let mut page =
        console.page(&console.t(format!("对账工作台 · {today}"), format!("Reconciliation · {today}")), OVERVIEW);
    let is_pending =
        |row: &&ApprovalRequest| row.status == ApprovalStatus::Pending && row.approvers.contains(&Role::Finance);
    let makers: Vec<_> = state.approval_requests().filter(is_pending).map(|row| row.maker.to_string()).collect();
    let payable: mpss_domain::Money = payouts::payable(state).map(|row| row.payout).sum();
    let unapplied = state.open_differences().filter(|row| is_unapplied_entry(state, row)).count();
    page.figures(vec![
        (
            console.t("未平账差错", "Unresolved differences"),
            Cell::count(state.open_differences().count() - unapplied).link(DIFFERENCES),
        ),
        (console.t("未认款流水", "Unapplied entries"), Cell::count(unapplied).link(CASH)),
        (console.t("挂账余额", "Suspense balance"), super::suspense::balance(console).link(SUSPENSE)),
        (console.t("待复核", "Pending approval"), Cell::count(makers.len()).link(PENDING_APPROVALS)),
        (console.t("待出款", "Pending payouts"), Cell::yuan(payable).link(SETTLEMENTS)),
    ]);

    add_alarms(console, &mut page);
    add_tasks(console, &mut page, &makers);
    add_grid(console, &mut page);
    if console.request.can(Permission::ReconUpload) {
        page.heading(console.t("上传对账文件", "Upload a reconciliation file"));
        page.form(upload::form(console));
    }
    page
}

/// Returns true for the remainder of an entry that *Cash application* lists, which omits withdrawn entries.
fn is_unapplied_entry(state: &State, row: &Difference) -> bool {
    state.statement_entry(row.id).is_some_and(|entry| entry.amount != Money::ZERO)
}

/// Returns the page on which finance staff deal with an alarm, or `None` if it is not theirs.
fn page_of(console: &Console<'_>, code: AlarmCode) -> Option<&'static str> {
    use AlarmCode::*;
    Some(match code {
        CdrReceiptMissing | CdrFileDiffers if console.request.can(Permission::CdrRead) => CDR_FILES,
        SuspenseOld => SUSPENSE,
        ReturnWithoutReceipt => CASH,
        CollectionOverdue | CollectionHeld | RefundHeld | TransferUnanswered => ALARMS,
        SpOwes | ExposureHigh | SettlementLate | PayoutsHeld => SETTLEMENTS,
        CloseFailed | ClearingDiffers => DAYS,
        CustodyShort | CustodyDebitUnexplained | CustodyStatementGap => CUSTODY,
        CdrReceiptMissing | CdrFileDiffers | FileMissing | RunBlocked | InboxFileLeft | ClearingWithoutEvent
        | ResultDiffers | LogTimeJumped | DiskFailed | JournalLoss => ALARMS,
        _ => return None,
    })
}

/// Adds one row per accounting alarm, with its first three instances.
fn add_alarms(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    let open = console.request.portal.alarms().open();
    let line = |&code: &AlarmCode| {
        let same: Vec<_> = open.iter().filter(|alarm| alarm.name == code.name()).collect();
        let path = page_of(console, code).filter(|_| !same.is_empty())?;
        let about: Vec<_> = same.iter().take(3).map(|alarm| alarm_subject(console, code, alarm)).collect();
        let more = if same.len() > about.len() { " …" } else { "" };
        let title = Cell::text(console.t(code.rule().zh, code.rule().en)).caption(about.join(" · ") + more);
        Some((title.link(path), Cell::badge(&same.len().to_string(), Tone::Bad)))
    };
    let lines: Vec<_> = AlarmCode::ALL.iter().filter_map(line).collect();
    if !lines.is_empty() {
        page.heading(console.t("告警", "Alarms"));
        page.list(lines);
    }
}

/// Returns the subject of an alarm, with counterparty ids replaced by names.
fn alarm_subject(console: &Console<'_>, code: AlarmCode, alarm: &AlarmInfo) -> String {
    let text = &alarm.description;
    if code == AlarmCode::CdrReceiptMissing {
        return console.t(format!("第 {text} 号文件"), format!("File {text}"));
    }
    // The linked page lists the debtors.
    let text = text.split_once(';').filter(|_| code == AlarmCode::CustodyShort).map_or(&**text, |(sum, _)| sum);
    let named = |word: &str| match word.trim_end_matches(':').parse() {
        Ok(party) => Some(console.party(&party)),
        // The rest is a diagnosis in English, which the linked page has.
        Err(_) if console.lang == Lang::Chinese && word.contains(|letter: char| letter.is_ascii_lowercase()) => None,
        Err(_) => Some(word.to_owned()),
    };
    text.split(' ').map_while(named).collect::<Vec<_>>().join(" ")
}

/// Returns the open finance work: the permission that it needs, or `None` if it waits for another party; its name,
/// page and number of items.
pub fn tasks(console: &Console<'_>) -> [(Option<Permission>, &'static str, &'static str, usize); 6] {
    let state = &console.state;
    let undecided =
        state.open_differences().filter(|row| row.status != DifferenceStatus::Proposed && row.claim_due.is_none());
    let (unapplied, undecided): (Vec<_>, Vec<_>) = undecided.partition(|row| is_unapplied_entry(state, row));
    let claims = state.open_differences().filter(|row| row.claim_due.is_some()).count();
    let due = state.parties().filter(|party| settlements::is_due(console, &party.counterparty)).count();
    [
        (Some(Permission::ReconAdjust), console.t("处理差错", "Resolve differences"), DIFFERENCES, undecided.len()),
        (Some(Permission::CashApply), console.t("认领银行流水", "Apply statement entries"), CASH, unapplied.len()),
        (Some(Permission::SettlementCreate), console.t("生成到期的结算单", "Create due settlements"), SETTLEMENTS, due),
        (
            Some(Permission::PayoutRelease),
            console.t("向银行发出出款指令", "Send payout instructions to the bank"),
            SETTLEMENTS,
            payouts::payable(state).count(),
        ),
        (None, console.t("已追讨，等待对方补款", "Claimed, awaiting counterparty payment"), SUSPENSE, claims),
        (
            None,
            console.t("已发出款指令，等待银行对账单", "Payout sent, awaiting bank statement"),
            SETTLEMENTS,
            payouts::in_transit(state),
        ),
    ]
}

/// Adds the user's own tasks and those waiting on others. `makers` has the maker of each request that finance may
/// approve.
fn add_tasks(console: &Console<'_>, page: &mut PageBuilder<'_>, makers: &[String]) {
    let own = makers.iter().filter(|by| console.is_maker(by)).count();
    let approvals = [
        (
            Some(Permission::ReconAdjust),
            console.t("复核待审事项", "Decide pending approvals"),
            PENDING_APPROVALS,
            makers.len() - own,
        ),
        (None, console.t("我已提交，等待他人复核", "Submitted by me, pending approval"), PENDING_APPROVALS, own),
    ];
    let lines = approvals.into_iter().chain(tasks(console));
    let (mut mine, mut others) = (Vec::new(), Vec::new());
    for (permission, task_label, path, count) in lines.filter(|(.., count)| *count > 0) {
        let (list, tone) = if permission.is_some_and(|permission| console.request.can(permission)) {
            (&mut mine, Tone::Warn)
        } else {
            (&mut others, Tone::Plain)
        };
        list.push((Cell::text(task_label).link(path), Cell::badge(&count.to_string(), tone)));
    }

    if console.request.can(Permission::ReconAdjust) {
        page.heading(console.t("我的待办", "My tasks"));
        if mine.is_empty() {
            page.empty_state(console.t("暂无待办事项。", "No pending tasks."))
        } else {
            page.list(mine)
        }
    }
    if !others.is_empty() {
        page.heading(console.t("待他人处理", "Waiting on others"));
        page.list(others);
    }
}

/// Adds the grid of counterparties by days, unresolved ones first.
fn add_grid(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    let state = &console.state;
    let requested = console.request.query.get("until").parse().ok();
    let last = requested.map_or(console.today(), |day: BusinessDay| day.min(console.today()));
    let oldest = state.days().next().map_or(console.today(), |day| day.cut.day).min(last);
    let first = BusinessDay(last.0.saturating_sub(GRID_DAYS - 1)).max(oldest);
    let shown: Vec<_> = (first.0..=last.0).rev().map(BusinessDay).collect();

    let with_runs = state.runs_of_days(first..=last).into_iter().map(|run| &run.counterparty);
    // Merchants and agents are left out unless they have a run: most send no file.
    let active = state.parties().filter(|party| party.newest_day.0 >= first).map(|party| &party.counterparty);
    let channels = active.filter(|party| party.account().is_some() && party.class().is_none() && !party.is_corporate());
    let mut parties: Vec<_> = with_runs.chain(channels).collect::<BTreeSet<_>>().into_iter().collect();
    parties.sort_by_cached_key(|party| {
        let mut runs = shown.iter().filter_map(|day| state.run_of(party, *day));
        (
            party.class().is_some(),
            runs.all(|run| matches!(state.run_status(run), RunStatus::Matched | RunStatus::Closed)),
        )
    });

    let (parties, paged) = page.paginate(parties);
    let headings = shown.iter().map(|day| day.to_string().split_off(5));
    let mut grid = Table::new([console.t("对账方", "Counterparty").to_owned()].into_iter().chain(headings));
    let closes = shown.iter().map(|day| days::status(console, *day).link(format!("{DAYS}/{day}")));
    grid.row([Cell::text(console.t("日终轧账", "Day-end close"))].into_iter().chain(closes));
    for party in parties {
        grid.row(
            [Cell::text(console.party(party))].into_iter().chain(shown.iter().map(|day| cell(console, party, *day))),
        );
    }
    page.heading(console.t("对账与轧账", "Reconciliation and close"));
    page.table(grid);
    page.pagination(paged);

    let at = |day: u32| format!("{OVERVIEW}?until={}", BusinessDay(day));
    let newer =
        (last < console.today()).then(|| Cell::text(console.t("← 较新", "← Newer")).link(at(last.0 + GRID_DAYS)));
    let older = (first > oldest).then(|| Cell::text(console.t("更早 →", "Older →")).link(at(first.0 - 1)));
    page.links(newer.into_iter().chain(older).collect());
}

fn cell(console: &Console<'_>, party: &Counterparty, day: BusinessDay) -> Cell {
    let Some(run) = console.state.run_of(party, day) else { return Cell::default() };
    let open = console.state.differences_of(run.id).filter(|row| !row.status.is_final()).count();
    let below = match (run.file().map(|file| file.lines), open) {
        (None, _) => String::new(),
        (Some(1), 0) => console.t("1 笔", "1 record").to_owned(),
        (Some(lines), 0) => console.t(format!("{lines} 笔"), format!("{lines} records")),
        (Some(_), open) => console.t(format!("{open} 笔未平账"), format!("{open} unresolved")),
    };
    run::status(console, run).link(format!("{RUNS}/{}", run.id)).caption(below)
}
