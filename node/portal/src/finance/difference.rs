//! One difference: both sides beside each other, what it is about, and the ways in which it can be decided (accounting 3.5).

use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_domain::accounting::balancing::{Difference, DifferenceStatus, Side, Way};
use mpss_domain::accounting::lines::LineKind;
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::staff::Act;
use mpss_domain::{Money, Msisdn};

use super::desk::Desk;
use super::names::{Named, consequence};
use super::{adjustment, differences, suspense};
use crate::routes::{DIFFERENCES, ORDERS, RUNS};
use crate::sheet::{Cell, Field, Form, Sheet, Table};
use crate::visit::{Refused, Shown, Visit};

pub(super) async fn show(visit: Visit) -> Shown {
    page(&Desk::open(&visit, Act::AccountingRead).await?, None)
}

pub(super) async fn decide(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::ReconAdjust).await?;
    differences::adjust(&desk, &[visit.id()]).await.or_else(|why| page(&desk, Some(&why)))
}

fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> Result<Response, Refused> {
    let (lang, row) = (desk.lang, desk.named(|state, id| state.difference(id))?);
    let here = format!("{DIFFERENCES}/{}", row.id);
    let mut sheet = desk.sheet(&format!("{} · {}", row.class.called(lang), desk.party(&row.counterparty)), &here);
    sheet.figures(vec![
        (desk.t("差额（对方减我方）", "Difference (theirs − ours)"), Cell::money(row.fen)),
        (desk.t("挂账", "In suspense"), suspense::with_side(desk, row.item)),
        (desk.t("状态", "Status"), row.status.badge(lang)),
    ]);
    if row.status == DifferenceStatus::ToLookAt {
        sheet.note(desk.t(
            "该差错处理后，对方更正了文件，请重新核查。",
            "The counterparty corrected its file after this difference was resolved. Please recheck it.",
        ));
    }
    sheet.table(sides(desk, row));

    let order = row.order.map(|order| match desk.visit.may(Act::OrderLook) {
        true => Cell::text(order).to(format!("{ORDERS}/{order}")),
        false => Cell::text(order),
    });
    let late = (row.class == Class::LateAcceptance).then(|| {
        let pays = desk.state.terms_on(&row.counterparty, row.day).pays_late_acceptance;
        if pays {
            desk.t("逾期受理仍予结算", "Late acceptances are paid")
        } else {
            desk.t("逾期受理不予结算", "Late acceptances are not paid")
        }
    });
    sheet.facts(vec![
        (desk.t("订单", "Order"), order.unwrap_or_default()),
        (desk.t("用户", "Subscriber"), Cell::maybe(row.msisdn.map(Msisdn::masked))),
        (desk.t("商户", "Merchant"), Cell::maybe(row.sp.map(|sp| desk.sp_name(sp)))),
        (
            desk.t("对方文件显示", "Counterparty result"),
            Cell::maybe((row.class == Class::InDoubt).then(|| row.verdict.called(lang))),
        ),
        (desk.t("协议约定", "Agreement"), Cell::maybe(late)),
        (desk.t("追讨期限", "Claim due"), Cell::maybe(row.claim_due)),
        (desk.t("发现时间", "Detected at"), Cell::time(row.since)),
        (desk.t("对账批次", "Run"), row.run.map(|run| Cell::text(run).to(format!("{RUNS}/{run}"))).unwrap_or_default()),
        (desk.t("差错编号", "Difference ID"), Cell::text(row.id)),
    ]);

    if desk.visit.may(Act::ReconAdjust) {
        show_ways(desk, &mut sheet, row, &here);
    }
    let about = |other: &&mpss_domain::accounting::balancing::Adjustment| {
        other.decisions.iter().any(|(decision, _)| decision.difference == row.id)
    };
    sheet.section(desk.t("调账记录", "Adjustments"), adjustment::table(desk, desk.state.adjustments().filter(about)));
    Ok(sheet.shown(why))
}

/// What a side says of how it ended.
pub(super) fn side_status(desk: &Desk<'_>, side: &Side) -> String {
    let (zh, en) = match side.status.as_str() {
        "done" => ("成功", "Succeeded"),
        "failed" | "declined" => ("失败", "Failed"),
        "open" => ("处理中", "Pending"),
        "superseded" => ("已放弃", "Abandoned"),
        other => (other, other),
    };
    desk.t(zh, en).to_owned()
}

/// Field by field; what both sides say, and not alike, is marked.
fn sides(desk: &Desk<'_>, row: &Difference) -> Table {
    let fields = |side: &Side| {
        let kind = LineKind::named(&side.kind).map_or(side.kind.as_str(), |kind| kind.called(desk.lang));
        let amount = |money| if row.class == Class::BillingRejected { Cell::default() } else { Cell::money(money) };
        [
            Cell::text(kind),
            amount(side.amount),
            amount(side.fee),
            Cell::text(side_status(desk, side)),
            Cell::maybe(side.day),
            Cell::text(&side.our_id),
            Cell::text(&side.their_id),
            side.time.map(Cell::time).unwrap_or_default(),
            Cell::maybe((side.line != 0).then_some(side.line)),
            Cell::text(&side.note),
        ]
    };
    // Ids, times and numbers of lines are written differently on the two sides of lines that agree.
    let names = [
        (desk.t("交易类型", "Type"), true),
        (desk.t("金额", "Amount"), true),
        (desk.t("手续费", "Fee"), true),
        (desk.t("状态", "Status"), true),
        (desk.t("账务日期", "Business date"), true),
        (desk.t("我方流水号", "Our reference"), false),
        (desk.t("对方流水号", "Their reference"), false),
        (desk.t("时间", "Time"), false),
        (desk.t("行号", "Line"), false),
        (desk.t("备注", "Remark"), false),
    ];
    let of = |side: Option<&Side>| {
        let mut absent: [Cell; 10] = Default::default();
        absent[0] = Cell::text(desk.t("无此记录", "No record")).marked(true);
        side.map_or(absent, fields)
    };

    let has_both = row.ours.is_some() && row.theirs.is_some();
    let mut table = Table::new(["", desk.t("我方", "Ours"), desk.t("对方", "Theirs")]).side_by_side();
    for (((name, is_compared), ours), theirs) in
        names.into_iter().zip(of(row.ours.as_deref())).zip(of(row.theirs.as_deref()))
    {
        if has_both && is_compared && ours.words() != theirs.words() {
            table.row([Cell::text(format!("{name} ≠")), ours.marked(true), theirs.marked(true)]);
        } else if !ours.is_empty() || !theirs.is_empty() {
            table.row([Cell::text(name), ours, theirs]);
        }
    }
    table
}

fn show_ways(desk: &Desk<'_>, sheet: &mut Sheet<'_>, row: &Difference, here: &str) {
    let mut ways = differences::possible_ways(desk, row);
    // Money that names no merchant may be one's all the same: a debt that is paid in.
    let is_anybodys =
        !ways.is_empty() && row.sp.is_none() && row.item != Money::ZERO && desk.state.sps().next().is_some();
    if is_anybodys && !ways.contains(&Way::SpBears) {
        ways.push(Way::SpBears);
    }
    if ways.is_empty() {
        return;
    }

    let sent = &desk.visit.form;
    let ways = ways.into_iter().map(|way| (way.name(), way.called(desk.lang), consequence(way, desk.lang))).collect();
    let mut form =
        Form::post(here).field(Field::ways("way", desk.t("处理方式", "Resolution"), ways).filled(sent.get("way")));
    if is_anybodys {
        let sps = desk.state.sps().map(|sp| (sp.id.to_string(), sp.name.clone()));
        let label = desk.t("商户（计入商户账户时选择）", "Merchant (when posting to a merchant account)");
        form = form.field(
            Field::choice("sp_id", label, [Default::default()].into_iter().chain(sps)).filled(sent.get("sp_id")),
        );
    }
    let from = Cell::money(desk.state.terms_on(&row.counterparty, desk.today()).approval_from).words();
    sheet.heading(desk.t("差错处理", "Resolve"));
    sheet.hint(&desk.t(
        format!("金额达到 {from} 须由他人复核。"),
        format!("Amounts of {from} or more require approval by another user."),
    ));
    let note = Field::text("note", desk.t("说明", "Note")).filled(sent.get("note")).required();
    sheet.form(form.field(note).button(desk.t("提交", "Submit")));
}
