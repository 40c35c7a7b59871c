//! Net positions between provinces as a table of who owes whom, and what was held back (accounting 6.3).

use std::collections::BTreeSet;

use mpss_domain::accounting::days::{Day, Position};
use mpss_domain::{Money, ProvinceId};

use super::desk::Desk;
use crate::sheet::{Cell, ROWS, Sheet, Table};

/// What the others owe `province`, less what it owes them.
pub(super) fn net(pairs: &[Position], province: ProvinceId) -> Money {
    pairs.iter().filter_map(|pair| pair.seen_by(province)).map(|(_, owes, is_owed)| is_owed - owes).sum()
}

/// The national platform has every pair; a province has its own.
pub(super) fn show(desk: &Desk<'_>, sheet: &mut Sheet<'_>, row: &Day) {
    let name = |province: &ProvinceId| desk.visit.province_name(&province.to_string());
    let netting = desk.state.netting(row.cut.day);
    let pairs = netting.map_or(&row.positions, |netting| &netting.pairs);
    let provinces: BTreeSet<_> = pairs.iter().flat_map(|pair| [pair.one, pair.other]).collect();

    let owed = provinces.iter().map(name).map(|name| desk.t(format!("应付{name}"), format!("Owes {name}")));
    let heads = [desk.t("省", "Province").to_owned()].into_iter().chain(owed);
    let mut table = Table::new(heads.chain([desk.t("应收净额", "Net receivable").to_owned()]));
    for &province in &provinces {
        let owes = provinces.iter().map(|other| {
            let pair = pairs.iter().filter_map(|pair| pair.seen_by(province)).find(|(peer, ..)| peer == other);
            pair.map_or_else(|| Cell::count(""), |(_, owes, _)| Cell::money(owes))
        });
        table.row([Cell::text(name(&province))].into_iter().chain(owes).chain([Cell::money(net(pairs, province))]));
    }
    let sum = Cell::money(provinces.iter().map(|province| net(pairs, *province)).sum());
    table.total(
        [Cell::text(desk.t("合计", "Total"))].into_iter().chain(provinces.iter().map(|_| Cell::default())).chain([sum]),
    );
    sheet.section(desk.t("省际清算", "Inter-province positions"), table);
    if netting.is_none() && !pairs.is_empty() {
        sheet.hint(desk.t(
            "仅含与本省的往来；全国平台有完整数据。",
            "Only positions with this province are shown. The national platform has the full data.",
        ));
    }

    let later: Vec<_> = netting.map_or(&row.deferred, |netting| &netting.absent).iter().map(name).collect();
    if !later.is_empty() {
        let later = later.join(desk.t("、", ", "));
        sheet.note(
            &desk.t(format!("顺延至以后日期清算：{later}。"), format!("Netting deferred to a later day: {later}.")),
        );
    }
    for (one, other) in
        netting.iter().flat_map(|netting| &netting.differing).map(|(one, other)| (name(one), name(other)))
    {
        sheet.warning(&desk.t(
            format!("{one}与{other}的流水不一致，暂缓清算。"),
            format!("The records of {one} and {other} do not match; netting is on hold."),
        ));
    }
    let mut disagreements =
        Table::new([desk.t("对方省", "Province"), desk.t("交易及处理", "Transaction and resolution")]);
    for (peer, what) in row.disagreements.iter().take(ROWS) {
        disagreements.row([Cell::text(name(peer)), Cell::text(what)]);
    }
    let all = row.disagreements.len();
    sheet.section(
        &desk.t(format!("省际差异（共 {all} 笔）"), format!("Inter-province mismatches ({all})")),
        disagreements,
    );
}
