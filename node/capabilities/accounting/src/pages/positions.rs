//! Inter-province net positions and deferred netting (accounting 6.3).

use std::collections::BTreeSet;

use mpss_domain::accounting::clearing::ClearingKind;
use mpss_domain::accounting::days::{Day, Position};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::staff::Permission;
use mpss_domain::{Money, ProvinceId};
use mpss_pages::builder::{Cell, PageBuilder, ROWS, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::routes::DIFFERENCES;

/// Returns the net receivable of `province`.
pub fn net(pairs: &[Position], province: ProvinceId) -> Money {
    pairs.iter().filter_map(|pair| pair.seen_by(province)).map(|(_, owes, is_owed)| is_owed - owes).sum()
}

/// Adds the position matrix. The national platform has every pair; a province has only its own.
pub(super) fn show(console: &Console<'_>, page: &mut PageBuilder<'_>, row: &Day) {
    let name = |province: &ProvinceId| console.request.province_name(&province.to_string());
    let netting = console.state.netting(row.cut.day);
    let pairs = netting.map_or(&row.positions, |netting| &netting.pairs);
    let provinces: BTreeSet<_> = pairs.iter().flat_map(|pair| [pair.one, pair.other]).collect();

    let owed = provinces.iter().map(name).map(|name| console.t(format!("应付{name}"), format!("Owes {name}")));
    let headings = [console.t("省", "Province").to_owned()].into_iter().chain(owed);
    let mut table = Table::new(headings.chain([console.t("应收净额", "Net receivable").to_owned()]));
    for &province in &provinces {
        let owes = provinces.iter().map(|other| {
            let days = pairs.iter().filter_map(|pair| pair.seen_by(province)).filter(|(peer, ..)| peer == other);
            days.map(|(_, owes, _)| owes).reduce(|sum, owes| sum + owes).map_or_else(|| Cell::count(""), Cell::yuan)
        });
        table.row([Cell::text(name(&province))].into_iter().chain(owes).chain([Cell::yuan(net(pairs, province))]));
    }
    let sum = Cell::yuan(provinces.iter().map(|province| net(pairs, *province)).sum::<Money>());
    table.total(
        [Cell::text(console.t("合计", "Total"))]
            .into_iter()
            .chain(provinces.iter().map(|_| Cell::default()))
            .chain([sum]),
    );
    page.section(console.t("省际清算", "Inter-province positions"), table);
    if netting.is_none() && !pairs.is_empty() {
        page.hint(console.t(
            "仅含与本省的往来；全国平台有完整数据。",
            "Only positions with this province are shown. The national platform has the full data.",
        ));
    }

    let mut earlier = Table::new([
        console.t("发生日", "Day of origin"),
        console.t("省", "Province"),
        console.t("对方省", "Other province"),
        console.t("应付净额", "Net payable"),
    ]);
    for pair in pairs.iter().filter(|pair| pair.from_day < row.cut.day) {
        earlier.row([
            Cell::day(pair.from_day),
            Cell::text(name(&pair.one)),
            Cell::text(name(&pair.other)),
            Cell::yuan(pair.one_owes - pair.other_owes),
        ]);
    }
    page.section(console.t("其中：以前日期顺延", "Included from deferred days"), earlier);

    let later: Vec<_> = netting.map_or(&row.deferred, |netting| &netting.absent).iter().map(name).collect();
    if !later.is_empty() {
        let later = later.join(console.t("、", ", "));
        page.note(
            &console.t(format!("顺延至以后日期清算：{later}。"), format!("Netting deferred to a later day: {later}.")),
        );
    }
    for (one, other) in
        netting.iter().flat_map(|netting| &netting.differing).map(|(one, other)| (name(one), name(other)))
    {
        page.warning(&console.t(
            format!("{one}与{other}的流水不一致，暂缓清算。"),
            format!("The records of {one} and {other} do not match; netting is on hold."),
        ));
    }
    let mut disagreements =
        Table::new([console.t("对方省", "Province"), console.t("交易及处理", "Transaction and resolution")]);
    for (peer, description) in row.disagreements.iter().take(ROWS) {
        disagreements.row([Cell::text(name(peer)), disagreement(console, description)]);
    }
    let all = row.disagreements.len();
    page.section(
        &console.t(format!("省际差异（共 {all} 笔）"), format!("Inter-province mismatches ({all})")),
        disagreements,
    );
}

/// Puts a day's record of a mismatch, such as `ours_only purchase ID 4.00: parked as ID`, into words.
fn disagreement(console: &Console<'_>, record: &str) -> Cell {
    let in_words = || {
        let (event, outcome) = record.split_once(": ")?;
        let [class, kind, id, amount] = event.split(' ').collect::<Vec<_>>()[..] else { return None };
        let class = Class::from_name(class)?.label(console.lang);
        let kind = ClearingKind::from_name(kind)?.label(console.lang);
        let difference = outcome.strip_prefix("parked as ")?;
        let text = format!("{class} · {kind} ¥{amount} · {}", console.t("已挂账", "in suspense"));
        let link = console.request.can(Permission::AccountingRead).then(|| format!("{DIFFERENCES}/{difference}"));
        Some(Cell::text(text).link_if(link).caption(id))
    };
    in_words().unwrap_or_else(|| Cell::text(record))
}
