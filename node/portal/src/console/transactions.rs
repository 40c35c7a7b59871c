//! What staff see of the records that have no page of their own: transfers, top-ups, awards and requests to link a card.

use mpss_api::ApiProblem;
use mpss_client::{Request, endpoints};
use mpss_domain::Refusal;
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::routes::{ACCOUNTS, ORDERS};
use mpss_values::{AwardStatus, OrderId, PhoneNumber, PrizeStatus, PrizeWaitReason, Timestamp, Yuan};
use serde::Deserialize;

/// A kind of record.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Transfer,
    TopUp,
    Award,
    BindingRequest,
}

#[derive(Deserialize)]
struct Award {
    status: AwardStatus,
    order_id: OrderId,
    msisdn: PhoneNumber,
    prize: Yuan,
    tax: Yuan,
    returned_because: Option<String>,
    at: Timestamp,
}

#[derive(Deserialize)]
struct Prizes {
    prizes: Vec<Prize>,
}

#[derive(Deserialize)]
struct Prize {
    order_id: OrderId,
    amount: Yuan,
    status: PrizeStatus,
    waits_for: Option<PrizeWaitReason>,
    at: Timestamp,
}

/// Adds the facts of the record `id`.
pub(super) async fn add(page: &mut PageBuilder<'_>, kind: Kind, id: &str) -> Result<(), ApiProblem> {
    let api = page.request.api();
    let lang = page.layout.lang;
    let statement =
        |id: &str| Cell::text(lang.t("查看交易明细", "Show the statement")).link(format!("{ACCOUNTS}/{id}"));
    let status = lang.t("状态", "Status");
    let time = lang.t("时间", "Time");
    let facts = match kind {
        Kind::Transfer => {
            let row = api.call(endpoints::transfer(id)).await?;
            let payee = Cell::text(&row.payee_msisdn).caption(page.request.province_name(&row.payee_home));
            vec![
                (status, row.status.badge(lang).caption(cause(lang, row.returned_because.as_deref()))),
                (lang.t("金额", "Amount"), Cell::yuan(row.amount)),
                (time, Cell::time(row.at)),
                (lang.t("付款人", "Payer"), Cell::text(&row.payer_msisdn)),
                (lang.t("收款人", "Payee"), payee),
                (lang.t("付款账户", "Payer's account"), statement(&row.payer_account_id)),
            ]
        }
        Kind::TopUp => {
            let row = api.call(endpoints::top_up(id)).await?;
            vec![
                (status, row.status.badge(lang).caption(cause(lang, row.refused_because.as_deref()))),
                (lang.t("金额", "Amount"), row.amount.map_or_else(Cell::default, Cell::yuan)),
                (time, Cell::time(row.at)),
                (lang.t("充值方式", "Method"), Cell::text(row.method.label(lang))),
                (lang.t("手机号码", "Phone number"), Cell::maybe(row.msisdn.as_ref())),
                (lang.t("账户", "Account"), statement(&row.account_id)),
            ]
        }
        Kind::Award => {
            let row: Award = api.call(Request::at("GET", &["awards", id])).await?;
            vec![
                (status, row.status.badge(lang).caption(cause(lang, row.returned_because.as_deref()))),
                (lang.t("税前奖金", "Prize before tax"), Cell::yuan(row.prize)),
                (lang.t("代扣税款", "Tax withheld"), Cell::yuan(row.tax)),
                (time, Cell::time(row.at)),
                (lang.t("中奖人", "Winner"), Cell::text(&row.msisdn)),
                (lang.t("投注订单", "Order of the bet"), order(&row.order_id)),
            ]
        }
        Kind::BindingRequest => {
            let row = api.call(endpoints::binding_request(id)).await?;
            let cause = row.refused_because.map_or("", |cause| cause.label(lang));
            vec![
                (status, row.status.badge(lang).caption(cause)),
                (lang.t("手机号码", "Phone number"), Cell::text(&row.msisdn)),
                (lang.t("银行卡", "Bank card"), Cell::text(format!("****{}", row.card_last_four)).caption(&row.bank)),
                (lang.t("有效期至", "Valid until"), Cell::time(row.until)),
            ]
        }
    };
    page.facts(facts);
    Ok(())
}

/// Adds the prizes that wait for the subscriber `number`, if there are any.
pub(super) async fn add_prizes(page: &mut PageBuilder<'_>, number: &str) {
    let lang = page.layout.lang;
    let call = Request::<Prizes>::at("GET", &["subscribers", number, "prizes"]);
    let Ok(found) = page.request.api().call(call).await else { return };
    let rows = found.prizes.iter().map(|prize| {
        let reason = prize.waits_for.map_or("", |reason| reason.label(lang));
        [
            order(&prize.order_id),
            Cell::time(prize.at),
            Cell::yuan(prize.amount),
            prize.status.badge(lang).caption(reason),
        ]
    });
    let headings = lang.t(["投注订单", "派奖时间", "奖金", "状态"], ["Order of the bet", "Awarded", "Prize", "Status"]);
    page.section(lang.t("尚未到账的奖金", "Prizes not credited yet"), Table::new(headings).with_rows(rows));
}

fn order(id: &str) -> Cell {
    Cell::text(id).link(format!("{ORDERS}/{id}"))
}

/// Returns the message of a refusal's code; empty without one.
fn cause(lang: Lang, code: Option<&str>) -> &'static str {
    let known = Refusal::LIST.iter().find(|refusal| Some(refusal.code) == code);
    known.map_or("", |refusal| lang.t(refusal.zh, refusal.en))
}
