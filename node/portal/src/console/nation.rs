//! The provinces: their links, the money that moves between them, and the last netting (source §11). The national
//! platform sees all pairs of provinces, and a province its own.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use mpss_api_types::LinkHealth;
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, LogTime, Money, ProvinceId};

use super::health::{Group, link_status};
use super::sales;
use crate::builder::{Cell, Flow, LinkState, PageBuilder, ProvinceMap, Tab, Table, Tone};
use crate::finance::console::Console;
use crate::finance::{days, positions};
use crate::labels::province_name;
use crate::request::{PageRequest, PageResult};
use crate::routes::{DAYS, NATION};

/// Number of flows in the table beside the map.
const FLOWS_MAX: usize = 10;

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::GroupRead).await?;
    let (lang, here, mut page) = (console.lang, request.portal.context.province, PageBuilder::named(&request, NATION));
    page.live();
    let day = request.query.get("day").parse().unwrap_or(console.today());
    let tab = |label, other: BusinessDay| Tab {
        label,
        count: None,
        link: format!("{NATION}?day={other}"),
        is_current: other == day,
    };
    page.tabs(vec![
        tab(lang.t("今天", "Today"), console.today()),
        tab(lang.t("昨天", "Yesterday"), console.days_ago(1)),
    ]);

    let flows = flows(&mut page, day).await;
    let group = request.or_error_page(Group::read(&request).await)?;
    let reported = group.leading().into_iter().flat_map(|health| &health.provinces);
    let links: BTreeMap<ProvinceId, &LinkHealth> =
        reported.filter_map(|link| Some((link.name.parse().ok()?, link))).collect();
    let sum = |is_wanted: &dyn Fn(&Flow) -> bool| {
        Cell::fen(flows.iter().filter(|flow| is_wanted(flow)).map(|flow| flow.fen).sum())
    };
    let down = links.values().filter(|link| link.is_up == Some(false)).count();
    let reachable = Cell::count(format!("{} / {}", links.len() - down, links.len())).highlighted(down > 0);
    let roaming = if here.is_national() {
        vec![(lang.t("省际漫游成交", "Roaming sales"), sum(&|flow| !flow.serving.is_national()))]
    } else {
        vec![
            (lang.t("漫入成交（外省用户在本省）", "Roaming sales to visitors"), sum(&|flow| flow.serving == here)),
            (
                lang.t("漫出成交（本省用户在外省）", "Roaming purchases elsewhere"),
                sum(&|flow| flow.home == here && !flow.serving.is_national()),
            ),
        ]
    };
    let national = (lang.t("全国性业务成交", "National products"), sum(&|flow| flow.serving.is_national()));
    page.figures(roaming.into_iter().chain([national, (lang.t("连接正常", "Links up"), reachable)]).collect());

    let state = |province| match links.get(&province) {
        _ if province == here => LinkState::Own,
        Some(link) if link.is_up == Some(false) => LinkState::Down,
        Some(_) => LinkState::Up,
        None => LinkState::NotConnected,
    };
    let total = flows.iter().map(|flow| flow.fen).sum();
    let rows = flows.iter().take(FLOWS_MAX).map(|flow| {
        let [home, serving] = [flow.home, flow.serving].map(|code| Cell::text(province_name(lang, code)));
        [home, serving, Cell::fen(flow.fen).share(flow.fen, total)]
    });
    let headings = [lang.t("归属省", "Home"), lang.t("销售省", "Serving"), lang.t("成交金额", "Sales")];
    page.columns(|page| {
        page.map(ProvinceMap::new(lang, state, &flows));
        page.panel(&lang.t(format!("{day} 省际交易"), format!("Between provinces on {day}")), None, |page| {
            page.table_or(
                Table::new(headings).with_rows(rows),
                lang.t("没有省际交易。", "No purchases between provinces."),
            );
        });
    });
    add_provinces(&console, &mut page, &links);
    Ok(page.render(None))
}

/// Returns the sales between different provinces on `day`, largest first.
async fn flows(page: &mut PageBuilder<'_>, day: BusinessDay) -> Vec<Flow> {
    let (request, day, mut flows) = (page.request, day.to_string(), Vec::new());
    let areas: &[&str] =
        if request.portal.context.province.is_national() { &["nation"] } else { &["province", "away"] };
    for area in areas {
        let query = [("rows", "home"), ("columns", "serving"), ("to", &day), ("area", area)];
        let Some(statistics) = sales::read(page, &query).await else { break };
        if !statistics.missing_provinces.is_empty() {
            let missing: Vec<_> = statistics.missing_provinces.iter().map(|code| request.province_name(code)).collect();
            let missing = missing.join(request.t("、", ", "));
            page.warning(&request.t(
                format!("以下省份未响应，其销售未计入：{missing}。"),
                format!("Sales in {missing} are missing: no response."),
            ));
        }
        flows.extend(statistics.cells.iter().filter_map(|cell| {
            let [home, serving] = &cell.keys[..] else { return None };
            Some(Flow { home: home.parse().ok()?, serving: serving.parse().ok()?, fen: sales::amount(&cell.figures) })
        }));
    }
    flows.retain(|flow| flow.home != flow.serving && flow.fen > 0);
    flows.sort_by_key(|flow| Reverse(flow.fen));
    flows
}

/// Adds each connected province with its link and its part in the close of the last day that is cut.
fn add_provinces(console: &Console<'_>, page: &mut PageBuilder<'_>, links: &BTreeMap<ProvinceId, &LinkHealth>) {
    let (lang, here) = (console.lang, console.request.portal.context.province);
    let last = console.state.days().last().filter(|_| console.request.can(Permission::DayRead));
    let netting = last.and_then(|day| console.state.netting(day.cut.day));
    let close = |province: ProvinceId| {
        let day = last?;
        let (pairs, absent) =
            netting.map_or((&day.positions, &day.deferred), |netting| (&netting.pairs, &netting.absent));
        let status = match absent.contains(&province) {
            true => Cell::badge(lang.t("顺延清算", "Deferred"), Tone::Warn),
            false if province == here || netting.is_some() => days::status(console, day.cut.day),
            false => Cell::default(),
        };
        let net: Money = positions::net(pairs, province);
        Some([Cell::money_if_any(net), status.link(format!("{DAYS}/{}", day.cut.day))])
    };
    let day = last.map(|day| format!(" {}", day.cut.day)).unwrap_or_default();
    let mut table = Table::new([
        lang.t("省", "Province").to_owned(),
        lang.t("连接", "Link").to_owned(),
        lang.t("状态起始时间", "Since").to_owned(),
        format!("{}{day}", lang.t("应收净额", "Net receivable")),
        format!("{}{day}", lang.t("日终轧账", "Day-end close")),
    ]);
    let own = [Cell::badge(LinkState::Own.label(lang), Tone::Plain), Cell::default()];
    let others = links.iter().map(|(province, link)| {
        (
            *province,
            [link_status(lang, link), link.is_up.map(|_| Cell::time(LogTime(link.since_ms))).unwrap_or_default()],
        )
    });
    for (province, link) in [(here, own)].into_iter().chain(others) {
        let name = Cell::text(format!("{province} {}", province_name(lang, province)));
        table.row([name].into_iter().chain(link).chain(close(province).unwrap_or_default()));
    }
    page.section(lang.t("各省状态", "Provinces"), table);
    page.hint(lang.t(
        "接入或断开一个省需要根 CA 的私钥，因此不在控制台办理：接入用 mpss ca sign 和 mpss join nation，断开用 mpss ca revoke。",
        "Connecting and disconnecting a province need the root CA's key, so the console does neither: use mpss ca sign and mpss join nation, or mpss ca revoke.",
    ));
}
