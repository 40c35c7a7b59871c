//! The provinces: their links, the money that moves between them, and the last netting (source §11). The national
//! platform sees all pairs of provinces, and a province its own.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use mpss_accounting::pages::{days, positions};
use mpss_client::StatisticsResponse;
use mpss_client::approvals::ApprovalResponse;
use mpss_client::{LinkHealth, NationStatus, Request, TopologyDisconnection};
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, LogTime, Money, ProvinceId};
use mpss_pages::builder::{Cell, Field, Flow, LinkState, PageBuilder, ProvinceMap, Tab, Table, Tone};
use mpss_pages::console::Console;
use mpss_pages::labels::province_name;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{DAYS, NATION, PENDING_APPROVALS};

use super::health::{Group, link_status};
use super::{groups, sales};

/// Number of flows in the table beside the map.
const FLOWS_MAX: usize = 10;
/// The operations of this page.
const DISCONNECT: &str = "disconnect_province";
const CONNECT: &str = "connect_province";
const REMOVE: &str = "remove_province";

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::GroupRead).await?;
    let lang = console.lang;
    let here = request.portal.province();
    let mut page = PageBuilder::named(&request, NATION);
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

    if let Some((label, link)) = request.task_link(DISCONNECT, NATION, &[]) {
        page.quiet_button(label, link);
    }
    let mut approvals: Vec<ApprovalResponse> = Vec::new();
    if !console.state.own_disconnections().is_empty() {
        approvals = Box::pin(request.api().call(Request::at("GET", &["approvals"]))).await.unwrap_or_default();
    }
    add_disconnections(&console, &mut page, &approvals);

    let flows = flows(&mut page, day).await;
    let nation = groups::read(&mut page).await;
    let group = request.or_error_page(Group::read(&request).await)?;
    let reported = group.leading().into_iter().flat_map(|health| &health.provinces);
    let links: BTreeMap<ProvinceId, &LinkHealth> =
        reported.filter_map(|link| Some((link.name.parse().ok()?, link))).collect();
    let sum = |is_wanted: &dyn Fn(&Flow) -> bool| {
        Cell::fen(flows.iter().filter(|flow| is_wanted(flow)).map(|flow| flow.fen).sum())
    };
    let is_down =
        |province| links[&province].is_up == Some(false) || groups::colour(&nation, province) == Some(LinkState::Down);
    let down = links.keys().filter(|province| is_down(**province)).count();
    let working = Cell::count(format!("{} / {}", links.len() - down, links.len())).highlighted(down > 0);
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
    page.figures(roaming.into_iter().chain([national, (lang.t("运行正常", "Working"), working)]).collect());

    let state = |province| match links.get(&province) {
        _ if province == here => LinkState::Own,
        _ if console.state.directory().is_removed(province) => LinkState::NotConnected,
        _ if console.state.own_disconnections().contains_key(&province) => LinkState::Disconnected,
        Some(_) if console.state.check_connected(province).is_err() => LinkState::Disconnected,
        Some(link) if link.is_up == Some(false) => LinkState::Down,
        Some(_) => groups::colour(&nation, province).unwrap_or(LinkState::Up),
        None => LinkState::NotConnected,
    };
    let total = flows.iter().map(|flow| flow.fen).sum();
    let rows = flows.iter().take(FLOWS_MAX).map(|flow| {
        let [home, serving] = [flow.home, flow.serving].map(|code| Cell::text(province_name(lang, code)));
        [home, serving, Cell::fen(flow.fen).share(flow.fen, total)]
    });
    let headings = [lang.t("归属省", "Home"), lang.t("受理省", "Serving"), lang.t("成交金额", "Sales")];
    page.columns(|page| {
        page.map(ProvinceMap::new(lang, state, &flows));
        page.panel(&lang.t(format!("{day} 省际交易"), format!("Between provinces on {day}")), None, |page| {
            page.table_or(
                Table::new(headings).with_rows(rows),
                lang.t("没有省际交易。", "No purchases between provinces."),
            );
        });
    });
    groups::add_table(&mut page, &nation);
    add_provinces(&console, &mut page, &links, &nation);
    Ok(page.render(None))
}

/// Adds the national platform's overview: the nation's sales, its last close, the map, and what needs attention.
pub(super) async fn add_overview(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    let lang = console.lang;
    let nation = groups::read(page).await;
    let sold = sales_between(page, console.today(), "nation").await;
    if let Some(sold) = &sold {
        page.figures(sales::key_figures(lang, Some(&sold.total), |_| None));
    }
    let mut figures = vec![
        (lang.t("运行正常的省份", "Provinces working"), groups::share(&nation, |group| !group.failing)),
        (
            lang.t("数据已同步的省份", "Provinces up to date"),
            groups::share(&nation, |group| group.publication == nation.publication),
        ),
    ];
    if let Some(day) = console.state.days().last().map(|day| day.cut.day) {
        let certified =
            groups::share(&nation, |group| group.certified_day.as_deref() >= Some(day.to_string().as_str()));
        figures.push((lang.t("已轧账的省份", "Provinces certified"), certified.caption(day.to_string())));
        if let Some(netting) = console.state.netting(day).filter(|_| console.request.can(Permission::DayRead)) {
            let all = console.state.province_records().keys().map(|province| positions::net(&netting.pairs, *province));
            let net = Cell::yuan(all.filter(|net| net.is_positive()).sum::<Money>()).caption(day.to_string());
            figures.push((lang.t("省际清算净额", "Net clearing"), net.link(format!("{DAYS}/{day}"))));
        }
    }
    page.figures(figures);
    let state = |province| groups::colour(&nation, province).unwrap_or(LinkState::NotConnected);
    let flows = largest_first(sold.as_slice());
    page.columns(|page| {
        page.map(ProvinceMap::new(lang, state, &flows[..flows.len().min(FLOWS_MAX)]));
        groups::add_attention(page, &nation);
    });
}

/// Returns the sales between different provinces on `day`, largest first.
async fn flows(page: &mut PageBuilder<'_>, day: BusinessDay) -> Vec<Flow> {
    let areas: &[&str] = if page.request.portal.province().is_national() { &["nation"] } else { &["province", "away"] };
    let mut sold = Vec::new();
    for area in areas {
        let Some(statistics) = sales_between(page, day, area).await else { break };
        sold.push(statistics);
    }
    largest_first(&sold)
}

/// Returns the sales of `area` by home and serving province, and warns of the provinces that are missing.
async fn sales_between(page: &mut PageBuilder<'_>, day: BusinessDay, area: &str) -> Option<StatisticsResponse> {
    let request = page.request;
    let statistics =
        sales::read(page, &[("rows", "home"), ("columns", "serving"), ("to", &day.to_string()), ("area", area)])
            .await?;
    if !statistics.missing_provinces.is_empty() {
        let missing: Vec<_> = statistics.missing_provinces.iter().map(|code| request.province_name(code)).collect();
        let missing = missing.join(request.t("、", ", "));
        page.warning(&request.t(
            format!("以下省份未响应，其销售未计入：{missing}。"),
            format!("Sales in {missing} are missing: no response."),
        ));
    }
    Some(statistics)
}

fn largest_first(sold: &[StatisticsResponse]) -> Vec<Flow> {
    let flows = sold.iter().flat_map(|statistics| &statistics.cells).filter_map(|cell| {
        let [home, serving] = &cell.keys[..] else { return None };
        Some(Flow { home: home.parse().ok()?, serving: serving.parse().ok()?, fen: sales::amount(&cell.figures) })
    });
    let mut flows: Vec<_> = flows.collect();
    flows.retain(|flow| flow.home != flow.serving && flow.fen > 0);
    flows.sort_by_key(|flow| Reverse(flow.fen));
    flows
}

/// Returns the form that disconnects `province` or connects it again, or an empty cell if the user may not.
fn action(page: &PageBuilder<'_>, operation: &str, province: &str) -> Cell {
    let (request, lang) = (page.request, page.request.lang);
    let (label, consequence) = if operation == CONNECT {
        (
            lang.t("恢复连接", "Connect"),
            lang.t("须经另一人复核后生效。", "This takes effect when a checker approves it."),
        )
    } else if operation == REMOVE {
        (
            lang.t("退网", "Remove"),
            lang.t(
                "复核通过后，各平台不再访问该省，未完成的退款和清算随之停止。",
                "After a checker's approval, no group calls this province, so its open refunds and clearing stop.",
            ),
        )
    } else if request.portal.province().is_national() {
        let consequence = lang.t(
            "该省与全国平台及其他各省之间的新业务将被拒绝，在途业务继续完成。恢复连接须经复核。",
            "New business between this province and all others is refused. Accepted business finishes. Connecting again needs a checker.",
        );
        (lang.t("断开", "Disconnect"), consequence)
    } else {
        let consequence = lang.t(
            "本省与该省之间的新业务将立即被拒绝，在途业务继续完成。恢复连接须经复核。",
            "New business with this province is refused at once. Accepted business finishes. Connecting again needs a checker.",
        );
        (lang.t("断开", "Disconnect"), consequence)
    };
    let Some(form) = request.row_action(operation, NATION, &[("id", province)]) else { return Cell::default() };
    page.actions(&[form.field(Field::text("reason", lang.t("原因", "Reason")).required()).confirm(label, consequence)])
}

/// Adds the disconnections that this province and the national platform have made, if there are any. `approvals` are
/// the pending requests that the user may read.
fn add_disconnections(console: &Console<'_>, page: &mut PageBuilder<'_>, approvals: &[ApprovalResponse]) {
    let request = console.request;
    let lang = console.lang;
    let all = TopologyDisconnection::all(&console.state);
    let portal = &console.request.portal;
    let here = portal.province().into();
    if all.iter().any(|row| row.province == here) {
        page.warning(lang.t(
            "全国平台已断开本省，所有新的省际业务均被拒绝，省内业务不受影响。",
            "The national platform has disconnected this province. All new business with other provinces is refused; local business continues.",
        ));
    }
    let mut table = Table::new(lang.t(
        ["省份", "决定方", "断开时间", "操作人", "原因", "操作"],
        ["Province", "Decided in", "Since", "By", "Reason", "Action"],
    ));
    for row in &all {
        let subject = format!("province:{}", row.province);
        let pending = approvals.iter().find(|approval| {
            approval.permission == Permission::ProvinceConnect.rule().name && approval.about.contains(&subject)
        });
        let next_step = match pending {
            _ if row.decided_in != here => Cell::default(),
            Some(approval) => Cell::badge(lang.t("恢复连接待复核", "Reconnection awaits approval"), Tone::Warn)
                .link(format!("{PENDING_APPROVALS}?id={}", approval.approval_id)),
            None => action(page, CONNECT, &row.province),
        };
        let name = Cell::text(format!("{} {}", row.province, request.province_name(&row.province)));
        let is_removed = row.province.parse().is_ok_and(|province| console.state.directory().is_removed(province));
        table.row([
            if is_removed { name.caption(lang.t("已退网", "Removed")) } else { name },
            Cell::text(request.province_name(&row.decided_in)),
            Cell::time(row.since),
            Cell::text(&row.by),
            Cell::text(&row.reason),
            next_step,
        ]);
    }
    page.section(lang.t("已断开的省份", "Disconnected provinces"), table);
}

/// Adds each known province with its link and its part in the close of the last day that is cut.
fn add_provinces(
    console: &Console<'_>,
    page: &mut PageBuilder<'_>,
    links: &BTreeMap<ProvinceId, &LinkHealth>,
    nation: &NationStatus,
) {
    let lang = console.lang;
    let here = console.request.portal.province();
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
        let net: Money = if here.is_national() || province == here {
            positions::net(pairs, province)
        } else {
            let own = pairs.iter().filter_map(|pair| pair.seen_by(here));
            own.filter(|(peer, ..)| *peer == province).map(|(_, owes, is_owed)| is_owed - owes).sum()
        };
        Some([Cell::yuan_if_any(net), status.link(format!("{DAYS}/{}", day.cut.day))])
    };
    let day = last.map(|day| format!(" {}", day.cut.day)).unwrap_or_default();
    let may_disconnect = console.request.can(Permission::ProvinceDisconnect);
    let own_name = province_name(lang, here);
    let net_heading = if here.is_national() {
        lang.t("应收净额", "Net receivable").to_owned()
    } else {
        lang.t(format!("应付{own_name}净额"), format!("Net owed to {own_name}"))
    };
    let headings = [
        lang.t("省份", "Province").to_owned(),
        lang.t("连接", "Link").to_owned(),
        lang.t("状态起始时间", "Since").to_owned(),
        format!("{net_heading}{day}"),
        format!("{}{day}", lang.t("日终轧账", "Day-end close")),
        lang.t("省际业务", "Business").to_owned(),
    ];
    let mut table = Table::new(headings.into_iter().chain(may_disconnect.then(|| lang.t("操作", "Action").to_owned())));
    let own = [Cell::badge(LinkState::Own.label(lang), Tone::Plain), Cell::default()];
    let others = links.iter().map(|(province, link)| {
        // A link has the result of the last business call, which may be older than the outage.
        if let Some(outage) = groups::outage(console.request, nation, *province) {
            return (*province, outage);
        }
        (
            *province,
            [link_status(lang, link), link.is_up.map(|_| Cell::time(LogTime(link.since_ms))).unwrap_or_default()],
        )
    });
    for (province, link) in [(here, own)].into_iter().chain(others) {
        let name = Cell::text(format!("{province} {}", province_name(lang, province)));
        let business = match console.state.check_connected(province) {
            _ if province == here => Cell::default(),
            Ok(()) => Cell::badge(lang.t("正常", "Connected"), Tone::Good),
            Err(_) => Cell::badge(lang.t("已断开", "Disconnected"), Tone::Bad),
        };
        let is_offered = province != here && !console.state.own_disconnections().contains_key(&province);
        let operation =
            if is_offered { Some(DISCONNECT) } else { (here.is_national() && province != here).then_some(REMOVE) };
        let button = operation.map(|operation| action(page, operation, &province.to_string())).unwrap_or_default();
        let cells = [name].into_iter().chain(link).chain(close(province).unwrap_or_default());
        table.row(cells.chain([business]).chain(may_disconnect.then_some(button)));
    }
    page.section(lang.t("链路与清算", "Links and clearing"), table);
    if !here.is_national() && last.is_some() {
        page.hint(&lang.t(
            format!("净额为负表示{own_name}应付该省；{own_name}一行为合计。"),
            format!("A negative amount is what {own_name} owes that province. The row of {own_name} has the total."),
        ));
    }
    page.list(vec![(Cell::with_code(lang.t(
        "断开仅暂停新业务。省份入网（`mpss ca sign`、`mpss ca join`）和吊销省级证书（`mpss ca revoke`）须使用根 CA 私钥，请通过命令行办理。",
        "A disconnection stops only new business. Admitting a province (`mpss ca sign`, `mpss ca join`) and revoking its certificates (`mpss ca revoke`) need the root CA's key.",
    )), Cell::default())]);
}
