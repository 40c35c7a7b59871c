//! The day-end close: every day's status; of one day K1 to K9, the trial balance at its cut, and its certificate (accounting 6).

use data_encoding::HEXLOWER;
use mpss_domain::BusinessDay;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::days::{Check, Day, DayStatus};
use mpss_domain::staff::Act;

use super::desk::Desk;
use super::names::{self, Named};
use super::{positions, suspense};
use crate::routes::DAYS;
use crate::sheet::{Cell, Sheet, Table, Tone};
use crate::visit::{Shown, Visit};

/// What K1 to K9 compare (accounting 6.2).
const CHECKS: [(&str, &str); 9] = [
    ("借贷发生额相等", "Debits equal credits"),
    ("钱包余额变动与话单一致", "Wallet movements match CDRs"),
    ("渠道待清算与流水一致", "Channel clearing matches its entries"),
    ("应付款与未结算明细一致", "Payables match unsettled entries"),
    ("省际往来与未清算流水一致", "Inter-province accounts match uncleared entries"),
    ("挂账、出款在途与明细一致", "Suspense and payouts in transit match their items"),
    ("准备金、奖池、税款与明细一致", "Reserves, prize pools and tax match their subledgers"),
    ("话单连续且均已出文件（条）", "All CDRs are filed, without gaps (records)"),
    ("无超时未结的交易（笔）", "No overdue open transactions (items)"),
];

/// Where a day stands; a check that fails is worse than one that is still to come.
pub(super) fn status(desk: &Desk<'_>, day: BusinessDay) -> Cell {
    match desk.state.day(day) {
        Some(row) if row.status == DayStatus::Cut && row.report.is_some() => {
            Cell::badge(desk.t("核对未通过", "Check failed"), Tone::Bad)
        }
        Some(row) => row.status.badge(desk.lang),
        None if day == desk.today() => DayStatus::Open.badge(desk.lang),
        None => Cell::default(),
    }
}

/// How many numbers there are from the first to the last.
fn count((first, last): (u64, u64)) -> u64 {
    (last + 1).saturating_sub(first)
}

pub(super) async fn list(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::DayRead).await?;
    let mut sheet = desk.main_sheet(DAYS);
    sheet.hint(desk.t(
        "每日零点日切，随后自动完成核对（K1–K9）、省际清算并签发轧账证书。",
        "The daily cut-off is at midnight. Checks K1 to K9, inter-province netting and the certificate follow automatically.",
    ));
    let mut all: Vec<_> = desk.state.days().map(|row| row.cut.day).chain([desk.today()]).collect();
    all.reverse();
    let (days, paged) = sheet.part_of(all);
    let mut table = Table::new([
        desk.t("日期", "Date"),
        desk.t("状态", "Status"),
        desk.t("核对通过", "Checks passed"),
        desk.t("话单条数", "CDRs"),
        desk.t("省际应收净额", "Net due from provinces"),
        desk.t("挂账余额", "Suspense balance"),
    ]);
    for day in days {
        let figures = desk.state.day(day).map(|row| {
            let passed = row.report.as_ref().map(|report| report.checks.iter().filter(|check| check.ok).count());
            [
                Cell::count(passed.map_or_else(String::new, |passed| format!("{passed} / {}", CHECKS.len()))),
                Cell::count(count(row.cut.cdrs)),
                Cell::money_if_any(positions::net(&row.positions, visit.portal.context.province)),
                suspense::with_side(&desk, row.suspense),
            ]
        });
        table.row(
            [Cell::day(day).to(format!("{DAYS}/{day}")), status(&desk, day)]
                .into_iter()
                .chain(figures.unwrap_or_default()),
        );
    }
    sheet.table(table);
    sheet.pages(paged);
    Ok(sheet.shown(None))
}

pub(super) async fn show(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::DayRead).await?;
    let day = desk.named(|state, day| (day == state.open_day() || state.day(day).is_some()).then_some(day))?;
    let mut sheet = desk.sheet(&format!("{} · {day}", desk.t("日终轧账", "Day-end close")), &format!("{DAYS}/{day}"));
    match desk.state.day(day) {
        Some(row) => show_close(&desk, &mut sheet, row),
        None => {
            sheet.note(desk.t("该日尚未日切，以下为当前账面。", "This day is still open. Current balances are shown."))
        }
    }
    show_books(&desk, &mut sheet, day);
    Ok(sheet.shown(None))
}

fn show_close(desk: &Desk<'_>, sheet: &mut Sheet<'_>, row: &Day) {
    let (day, range) = (row.cut.day, |numbers: (u64, u64)| {
        Cell::maybe((count(numbers) > 0).then(|| format!("{} – {}", numbers.0, numbers.1)))
    });
    let certificate = row.certificate.map(|digest| {
        let link = Cell::text(desk.t("下载（JWS）", "Download (JWS)")).to(format!("{DAYS}/{day}/certificate"));
        link.over(format!("SHA-256 {}", HEXLOWER.encode(&digest)))
    });
    sheet.facts(vec![
        (desk.t("状态", "Status"), status(desk, day)),
        (desk.t("日切时间", "Cut-off time"), Cell::time(row.cut_at)),
        (desk.t("日志序号", "Log entries"), range(row.cut.entries)),
        (desk.t("话单序号", "CDR numbers"), range(row.cut.cdrs)),
        (desk.t("话单文件", "CDR files"), range(row.cut.files)),
        (desk.t("轧账证书", "Certificate"), certificate.unwrap_or_default()),
    ]);

    let mut checks = Table::new([
        desk.t("核对项", "Check"),
        desk.t("账面数", "Ledger"),
        desk.t("核对数", "Control total"),
        desk.t("结果", "Result"),
    ]);
    for (Check { number, ok, books, other, detail }, (zh, en)) in
        row.report.iter().flat_map(|report| &report.checks).zip(CHECKS)
    {
        let figure = |value: i128| (if *number >= 8 { Cell::count(value) } else { Cell::fen(value) }).marked(!ok);
        let result = if *ok {
            Cell::badge(desk.t("通过", "Passed"), Tone::Good)
        } else {
            Cell::badge(desk.t("未通过", "Failed"), Tone::Bad)
        };
        checks.row([
            Cell::text(format!("K{number} {}", desk.t(zh, en))).over(detail),
            figure(*books),
            figure(*other),
            result,
        ]);
    }
    sheet.heading(desk.t("日终核对", "Checks"));
    sheet.table_or(checks, desk.t("正在核对。", "Checks are running."));
    positions::show(desk, sheet, row);
}

/// An account by its name, and whose it is.
pub(super) fn account(desk: &Desk<'_>, name: &str) -> String {
    let Some((kind, whose)) = name.split_once(':') else { return names::account(name, desk.lang).to_owned() };
    let whose = match whose {
        "upp" => "UPP".to_owned(),
        "bank_real_time" => desk.t("银行实时扣款", "Bank (real-time debit)").to_owned(),
        "bank_pre_freeze" => desk.t("银行预授权", "Bank (pre-authorization)").to_owned(),
        "communication" => desk.party(&Counterparty::Ismp),
        "recharge" => desk.party(&Counterparty::Recharge),
        other => other.parse().map_or_else(|_| desk.visit.province_name(other), |sp| desk.sp_name(sp)),
    };
    format!("{} · {whose}", names::account(kind, desk.lang))
}

fn show_books(desk: &Desk<'_>, sheet: &mut Sheet<'_>, day: BusinessDay) {
    sheet.heading(desk.t("试算平衡表", "Trial balance"));
    let Some(lines) = desk.state.books_at(day) else {
        return sheet.nothing(desk.t(
            "账面仅保留 40 天，余额见轧账证书。",
            "Trial balances are kept for 40 days. See the certificate for this day's balances.",
        ));
    };
    let sides = |debit: i128, credit: i128| [(debit - credit).max(0), (credit - debit).max(0)];
    let total = lines
        .iter()
        .map(|line| sides(line.debit, line.credit))
        .fold([0; 2], |sum, one| [sum[0] + one[0], sum[1] + one[1]]);
    let (lines, paged) = sheet.part_of(lines);
    let mut table = Table::new([
        desk.t("科目", "Account"),
        desk.t("借方余额", "Debit balance"),
        desk.t("贷方余额", "Credit balance"),
    ]);
    for line in lines {
        let amounts = sides(line.debit, line.credit).map(|fen| if fen == 0 { Cell::count("") } else { Cell::fen(fen) });
        table.row([Cell::text(account(desk, &line.name)).over(&line.name)].into_iter().chain(amounts));
    }
    table.total([Cell::text(desk.t("全部科目合计", "All accounts"))].into_iter().chain(total.map(Cell::fen)));
    sheet.table_or(table, desk.t("尚无账务。", "No postings yet."));
    sheet.pages(paged);
}

pub(super) async fn certificate(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::DayRead).await?;
    let name = format!("certificate-{}-{}.json", visit.portal.context.province, visit.id());
    desk.download(&["accounting", "days", visit.id(), "certificate"], &[], &name).await
}
