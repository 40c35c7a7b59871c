//! Day-end close pages: status by day, checks K1 to K9, trial balance and certificate (accounting 6).

use data_encoding::HEXLOWER;
use mpss_api::ApiProblem;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::days::{Check, Day, DayStatus};
use mpss_domain::ledger::TrialBalanceLine;
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, State};
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::console::{Console, party_name};
use mpss_pages::labelled;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::DAYS;

use super::{positions, suspense};

/// Labels of checks K1 to K9 (accounting 6.2).
const CHECKS: [(&str, &str); 9] = [
    ("借贷发生额相等", "Debits equal credits"),
    ("钱包余额变动与话单一致", "Wallet movements match CDRs"),
    ("通道待清算与流水一致", "Rail clearing matches its entries"),
    ("应付款与未结算明细一致", "Payables match unsettled entries"),
    ("省际往来与未清算流水一致", "Inter-province accounts match uncleared entries"),
    ("挂账、出款在途与明细一致", "Suspense and payouts in transit match their items"),
    ("准备金、奖池、税款与明细一致", "Reserves, prize pools and tax match their subledgers"),
    ("话单连续且均已出文件（条）", "All CDRs are filed, without gaps (records)"),
    ("无超时未结的交易（笔）", "No overdue open transactions (items)"),
];

/// Returns the status badge of a day, distinguishing failed from pending checks.
pub fn status(console: &Console<'_>, day: BusinessDay) -> Cell {
    match console.state.day(day) {
        Some(row) if row.status == DayStatus::Cut && row.report.is_some() => {
            Cell::badge(console.t("核对未通过", "Check failed"), Tone::Bad)
        }
        Some(row) => row.status.badge(console.lang),
        None if day == console.today() => DayStatus::Open.badge(console.lang),
        None => Cell::default(),
    }
}

/// Returns the length of an inclusive range.
fn count((first, last): (u64, u64)) -> u64 {
    (last + 1).saturating_sub(first)
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::DayRead).await?;
    let mut page = console.nav_page(DAYS);
    page.hint(console.t(
        "每日零点日切，随后自动完成核对（K1–K9）、省际清算并签发轧账证书。",
        "The daily cut-off is at midnight. Checks K1 to K9, inter-province netting and the certificate follow automatically.",
    ));
    let mut all: Vec<_> = console.state.days().map(|row| row.cut.day).chain([console.today()]).collect();
    all.reverse();
    let table = Table::new([
        console.t("日期", "Date"),
        console.t("状态", "Status"),
        console.t("核对通过", "Checks passed"),
        console.t("话单条数", "CDRs"),
        console.t("省际应收净额", "Net due from provinces"),
        console.t("挂账余额", "Suspense balance"),
    ]);
    let table = page.listing(table, all, |day| {
        let figures = console.state.day(day).map(|row| {
            let passed = row.report.as_ref().map(|report| report.checks.iter().filter(|check| check.ok).count());
            [
                Cell::count(passed.map_or_else(String::new, |passed| format!("{passed} / {}", CHECKS.len()))),
                Cell::count(console.state.skipped_cdrs().count(row.cut.cdrs.0..=row.cut.cdrs.1)),
                Cell::yuan_if_any(positions::net(&row.positions, request.portal.province())),
                suspense::with_side(&console, row.suspense),
            ]
        });

        [Cell::day(day).link(format!("{DAYS}/{day}")), status(&console, day)]
            .into_iter()
            .chain(figures.unwrap_or_default())
    });
    page.table(table);
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::DayRead).await?;
    let day = console.lookup(|state, day| (day == state.open_day() || state.day(day).is_some()).then_some(day))?;
    let lines = console.state.balances_at(day).await;
    let lines = request.or_error_page(lines.map_err(ApiProblem::from))?;
    let mut page =
        console.page(&format!("{} · {day}", console.t("日终轧账", "Day-end close")), &format!("{DAYS}/{day}"));
    match console.state.day(day) {
        Some(row) => add_close(&console, &mut page, row),
        None => page
            .note(console.t("该日尚未日切，以下为当前账面。", "This day is still open. Current balances are shown.")),
    }
    add_trial_balance(&console, &mut page, lines);
    Ok(page.render(None))
}

fn add_close(console: &Console<'_>, page: &mut PageBuilder<'_>, row: &Day) {
    let (day, range) = (row.cut.day, |numbers: (u64, u64)| {
        Cell::maybe((count(numbers) > 0).then(|| format!("{} – {}", numbers.0, numbers.1)))
    });
    let certificate = row.certificate.map(|digest| {
        let link = Cell::text(console.t("下载（JWS）", "Download (JWS)")).link(format!("{DAYS}/{day}/certificate"));
        link.caption(format!("SHA-256 {}", HEXLOWER.encode(&digest)))
    });
    page.facts(vec![
        (console.t("状态", "Status"), status(console, day)),
        (console.t("日切时间", "Cut-off time"), Cell::time(row.cut_at)),
        (console.t("日志序号", "Log entries"), range(row.cut.entries)),
        (console.t("话单序号", "CDR numbers"), range(row.cut.cdrs)),
        (console.t("话单文件", "CDR files"), range(row.cut.files)),
        (console.t("轧账证书", "Certificate"), certificate.unwrap_or_default()),
    ]);

    let mut checks = Table::new([
        console.t("核对项", "Check"),
        console.t("账面数", "Ledger"),
        console.t("核对数", "Control total"),
        console.t("结果", "Result"),
    ]);
    let mut diagnostics = Vec::new();
    for (Check { number, ok, books, other, detail }, (zh, en)) in
        row.report.iter().flat_map(|report| &report.checks).zip(CHECKS)
    {
        let figure = |value: i128| (if *number >= 8 { Cell::count(value) } else { Cell::fen(value) }).highlighted(!ok);
        let result = if *ok {
            Cell::badge(console.t("通过", "Passed"), Tone::Good)
        } else {
            Cell::badge(console.t("未通过", "Failed"), Tone::Bad)
        };
        let remark = match detail.split_once(" in flight: ").filter(|_| *ok) {
            Some((count, _)) => console.t(format!("{count} 笔在途"), format!("{count} in flight")),
            None if *ok && detail.starts_with("waived") => {
                console.t("记录丢失已获确认，本项免于核对", "Waived after an accepted loss of records").to_owned()
            }
            None => console.t(super::diagnostics::failed_subjects(detail), None).unwrap_or_default(),
        };
        match detail.split_once(" in flight: ").filter(|_| *ok) {
            Some((_, listed)) => diagnostics.push(format!("K{number} {}{listed}", console.t("在途：", "in flight: "))),
            None => diagnostics.extend((!detail.is_empty()).then(|| format!("K{number} {detail}"))),
        }
        checks.row([
            Cell::text(format!("K{number} {}", console.t(zh, en))).caption(remark),
            figure(*books),
            figure(*other),
            result,
        ]);
    }
    page.heading(console.t("日终核对", "Checks"));
    page.table_or(checks, console.t("正在核对。", "Checks are running."));
    if !diagnostics.is_empty() {
        page.hint(console.t("以下诊断信息供运维人员排查：", "Diagnostics for operators:"));
        page.codes(diagnostics);
    }
    positions::show(console, page, row);
}

/// Returns the label of a ledger account, including its owner.
pub fn account(console: &Console<'_>, name: &str) -> String {
    account_label(&console.state, console.request, name)
}

/// Like [`account`], with the names of owners from `state`.
pub(crate) fn account_label(state: &State, request: &PageRequest, name: &str) -> String {
    let lang = request.lang;
    let party = |party| party_name(state, lang, &party);
    let Some((kind, owner)) = name.split_once(':') else { return labelled::account(name, lang).to_owned() };
    if let Some((rail, bank)) = owner.split_once(':') {
        return format!("{} · {bank}", account_label(state, request, &format!("{kind}:{rail}")));
    }
    let owner = match owner {
        bank if matches!(kind, "bank_clearing" | "settlement_account") => bank.to_owned(),
        payer if kind.starts_with("corporate_") => {
            payer.parse().map_or_else(|_| payer.to_owned(), |id| party(Counterparty::Corporate(id)))
        }
        "upp" => "UPP".to_owned(),
        "bank_real_time" => lang.t("银行实时扣款", "Bank (real-time debit)").to_owned(),
        "bank_pre_freeze" => lang.t("银行预授权", "Bank (pre-authorization)").to_owned(),
        "communication" => party(Counterparty::Ismp),
        "ocs" => party(Counterparty::Ocs),
        "recharge" => party(Counterparty::Recharge),
        other => other.parse().map_or_else(|_| request.province_name(other), |sp| party(Counterparty::Sp(sp))),
    };
    format!("{} · {owner}", labelled::account(kind, lang))
}

fn add_trial_balance(console: &Console<'_>, page: &mut PageBuilder<'_>, lines: Vec<TrialBalanceLine>) {
    page.heading(console.t("试算平衡表", "Trial balance"));
    let sides = |debit: i128, credit: i128| [(debit - credit).max(0), (credit - debit).max(0)];
    let total = lines
        .iter()
        .map(|line| sides(line.debit, line.credit))
        .fold([0; 2], |sum, one| [sum[0] + one[0], sum[1] + one[1]]);
    let table = Table::new([
        console.t("科目", "Account"),
        console.t("借方余额", "Debit balance"),
        console.t("贷方余额", "Credit balance"),
    ]);
    let mut table = page.listing(table, lines, |line| {
        let amounts = sides(line.debit, line.credit).map(|fen| if fen == 0 { Cell::count("") } else { Cell::fen(fen) });
        [Cell::text(account(console, &line.name)).caption(console.state.chart_account(&line.name).code)]
            .into_iter()
            .chain(amounts)
    });
    table.total([Cell::text(console.t("全部科目合计", "All accounts"))].into_iter().chain(total.map(Cell::fen)));
    page.table_or(table, console.t("尚无账务。", "No postings yet."));
}

pub(super) async fn certificate(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::DayRead).await?;
    let name = format!("certificate-{}-{}.json", request.portal.province(), request.id());
    console.download(&["accounting", "days", request.id(), "certificate"], &[], &name).await
}
