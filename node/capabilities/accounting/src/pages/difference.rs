//! Difference page: both records side by side, and the possible resolutions (accounting 3.5).

use axum::http::StatusCode;
use mpss_domain::accounting::balancing::{Difference, DifferenceStatus, Resolution, Side};
use mpss_domain::accounting::clearing::ClearingKind;
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::staff::Permission;
use mpss_domain::{Money, Msisdn};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::{Labelled, consequence};
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{CASH, DIFFERENCES, ORDERS, RUNS};
use mpss_pages::task::input::{self, Input};

use super::{adjustment, differences, suspense};

pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(build(&Console::open(&request, Permission::AccountingRead).await?)?.render(None))
}

pub(super) async fn decide(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::ReconAdjust).await?;
    let read = |field, input: Input| input.read(&request, &request.form).map(|value| Some((field, value)));
    let party = match Resolution::from_name(request.form.get("resolution")) {
        Some(Resolution::ChargeSp) => read("sp_id", merchant()),
        Some(Resolution::ChargeWallet) => read("msisdn", subscriber()),
        _ => Ok(None),
    };
    let party = match party {
        Ok(party) => party,
        Err(error) => return Ok(build(&console)?.render_with(StatusCode::BAD_REQUEST, Some(error))),
    };
    let adjusted = differences::adjust(&console, &[request.id()], party).await;
    adjusted.or_else(|problem| Ok(build(&console)?.render(Some(&problem))))
}

/// Returns the choice of the merchant for an item that has none.
fn merchant() -> Input {
    input::merchant("sp_id").optional().hint("仅在计入商户账户时选择。", "Only when posting to a merchant account.")
}

/// Returns the input for the subscriber of a withdrawal that a restore has lost.
fn subscriber() -> Input {
    input::phone("msisdn", "提现用户的手机号码", "Phone number of the subscriber who withdrew it").optional().hint(
        "仅在计入用户钱包时填写。请先向对方核实该笔入账的用户。",
        "Only when posting to a wallet. Ask the counterparty which subscriber it credited.",
    )
}

fn build<'a>(console: &Console<'a>) -> Result<PageBuilder<'a>, ErrorPage> {
    let (lang, row) = (console.lang, console.lookup(|state, id| state.difference(id))?);
    let here = format!("{DIFFERENCES}/{}", row.id);
    let mut page = console.page(&format!("{} · {}", row.class.label(lang), console.party(&row.counterparty)), &here);
    page.figures(vec![
        (console.t("差额（对方减我方）", "Difference (theirs − ours)"), Cell::yuan(row.fen)),
        (console.t("挂账", "In suspense"), suspense::with_side(console, row.item)),
        (console.t("状态", "Status"), row.status.badge(lang)),
    ]);
    if row.status == DifferenceStatus::NeedsReview {
        page.note(console.t(
            "该差错处理后，对方更正了文件，请重新核查。",
            "The counterparty corrected its file after this difference was resolved. Please recheck it.",
        ));
    }
    if row.class == Class::Chargeback && row.item.is_negative() {
        page.note(console.t(
            "银行已将款项退回持卡人。如向银行申诉，请选择追讨；申诉成功后本项自动平账。",
            "The bank has returned this money to the cardholder. Claim it if you contest the chargeback; a reversal then clears this item.",
        ));
    }
    page.table(sides(console, row));
    if console.state.statement_entry(row.id).is_some() {
        if row.fen != Money::ZERO && !row.status.is_final() {
            page.note(console.t(
"银行流水通常通过认款处理，非本公司款项应退回汇款人。确实无法查明的，方可核销。",
"Normally you apply a statement entry, or return it to its sender if it is not ours. Write it off only as a last resort.",
));
        }
        let label = console.t("认款：结算单、出款或科目", "Apply to a settlement, a payout or an account");
        page.links(vec![Cell::text(label).link(format!("{CASH}/{}", row.id))]);
    }

    let order = row.order.map(|order| match console.request.can(Permission::OrderRead) {
        true => Cell::text(order).link(format!("{ORDERS}/{order}")),
        false => Cell::text(order),
    });
    let late = (row.class == Class::LateAcceptance).then(|| {
        let pays = console.state.terms_on(&row.counterparty, row.day).pays_late_acceptance;
        if pays {
            console.t("逾期受理仍予结算", "Late acceptances are paid")
        } else {
            console.t("逾期受理不予结算", "Late acceptances are not paid")
        }
    });
    page.facts(vec![
        (console.t("订单", "Order"), order.unwrap_or_default()),
        (console.t("用户", "Subscriber"), Cell::maybe(console.state.subscriber_of_difference(row).map(Msisdn::masked))),
        (console.t("商户", "Merchant"), Cell::maybe(row.sp.map(|sp| console.sp_name(sp)))),
        (
            console.t("对方文件显示", "Counterparty result"),
            Cell::maybe((row.class == Class::InDoubt).then(|| row.doubt_outcome.label(lang))),
        ),
        (console.t("协议约定", "Agreement"), Cell::maybe(late)),
        (console.t("追讨期限", "Claim due"), Cell::maybe(row.claim_due)),
        (console.t("发现时间", "Detected at"), Cell::time(row.since)),
        (
            console.t("对账批次", "Run"),
            row.run.map(|run| Cell::text(run).link(format!("{RUNS}/{run}"))).unwrap_or_default(),
        ),
        (console.t("差错编号", "Difference ID"), Cell::text(row.id)),
    ]);

    if console.request.can(Permission::ReconAdjust) {
        add_resolution_form(console, &mut page, row, &here);
    }
    let about = |other: &&mpss_domain::accounting::balancing::Adjustment| {
        other.decisions.iter().any(|(decision, _)| decision.difference == row.id)
    };
    page.section(
        console.t("调账记录", "Adjustments"),
        adjustment::table(console, console.state.adjustments().filter(about)),
    );
    Ok(page)
}

/// Returns the label of one side's transaction status.
pub(super) fn side_status(console: &Console<'_>, side: &Side) -> String {
    let (zh, en) = match side.status.as_str() {
        "done" => ("成功", "Succeeded"),
        "failed" | "declined" => ("失败", "Failed"),
        "open" => ("处理中", "Pending"),
        "superseded" => ("已放弃", "Abandoned"),
        other => (other, other),
    };
    console.t(zh, en).to_owned()
}

/// Compares both records field by field and highlights mismatches.
fn sides(console: &Console<'_>, row: &Difference) -> Table {
    let fields = |side: &Side| {
        let kind = ClearingKind::from_name(&side.kind).map_or(side.kind.as_str(), |kind| kind.label(console.lang));
        let amount = |money| if row.class == Class::BillingRejected { Cell::default() } else { Cell::yuan(money) };
        [
            Cell::text(kind),
            amount(side.amount),
            amount(side.fee),
            Cell::text(side_status(console, side)),
            Cell::maybe(side.day),
            Cell::text(&side.our_id),
            Cell::text(&side.their_id),
            side.time.map(Cell::time).unwrap_or_default(),
            Cell::maybe((side.line != 0).then_some(side.line)),
            Cell::text(&side.note),
        ]
    };
    // Ids, times and line numbers differ even between matching records, so they are not compared.
    let names = [
        (console.t("交易类型", "Type"), true),
        (console.t("金额", "Amount"), true),
        (console.t("手续费", "Fee"), true),
        (console.t("状态", "Status"), true),
        (console.t("账务日期", "Business date"), true),
        (console.t("我方流水号", "Our reference"), false),
        (console.t("对方流水号", "Their reference"), false),
        (console.t("时间", "Time"), false),
        (console.t("行号", "Line"), false),
        (console.t("备注", "Remark"), false),
    ];
    let of = |side: Option<&Side>| {
        let mut absent: [Cell; 10] = Default::default();
        absent[0] = Cell::text(console.t("无此记录", "No record")).highlighted(true);
        side.map_or(absent, fields)
    };

    let has_both = row.ours.is_some() && row.theirs.is_some();
    let mut table = Table::new(["", console.t("我方", "Ours"), console.t("对方", "Theirs")]).side_by_side();
    for (((name, is_compared), ours), theirs) in
        names.into_iter().zip(of(row.ours.as_deref())).zip(of(row.theirs.as_deref()))
    {
        if has_both && is_compared && ours.plain_text() != theirs.plain_text() {
            table.row([Cell::text(format!("{name} ≠")), ours.highlighted(true), theirs.highlighted(true)]);
        } else if !ours.is_empty() || !theirs.is_empty() {
            table.row([Cell::text(name), ours, theirs]);
        }
    }
    table
}

fn add_resolution_form(console: &Console<'_>, page: &mut PageBuilder<'_>, row: &Difference, here: &str) {
    let mut resolutions = differences::possible_resolutions(console, row);
    // An item without a merchant may still belong to one, for example a repaid debt.
    let needs_merchant =
        !resolutions.is_empty() && row.sp.is_none() && row.item != Money::ZERO && console.state.sps().next().is_some();
    if needs_merchant && !resolutions.contains(&Resolution::ChargeSp) {
        resolutions.push(Resolution::ChargeSp);
    }
    let needs_subscriber = !resolutions.is_empty() && console.state.needs_subscriber(row);
    if needs_subscriber && !resolutions.contains(&Resolution::ChargeWallet) {
        resolutions.push(Resolution::ChargeWallet);
    }
    if resolutions.is_empty() {
        return;
    }

    let submitted = &console.request.form;
    let resolutions = resolutions
        .into_iter()
        .map(|resolution| (resolution.name(), resolution.label(console.lang), consequence(resolution, console.lang)))
        .collect();
    let mut form = Form::post(here).field(
        Field::radio("resolution", console.t("处理方式", "Resolution"), resolutions).value(submitted.get("resolution")),
    );
    if needs_merchant {
        form = form.field(merchant().field(console.request, submitted));
    }
    if needs_subscriber {
        form = form.field(subscriber().field(console.request, submitted));
    }
    let from = Cell::yuan(console.state.terms_on(&row.counterparty, console.today()).approval_from).plain_text();
    page.heading(console.t("差错处理", "Resolve"));
    page.hint(&console.t(
        format!("24 小时内累计金额达到 {from} 须由他人复核。"),
        format!("Another user must approve once your total within 24 hours reaches {from}."),
    ));
    let note = Field::text("note", console.t("说明", "Note")).value(submitted.get("note")).required();
    page.form(form.field(note).button(console.t("提交", "Submit")));
}
