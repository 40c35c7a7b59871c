//! The public disclosures (信息披露), which need no sign-in.

use askama::Template;
use axum::http::StatusCode;
use mpss_client::compliance::disclosures::{self, DisclosureFee, DisclosuresResponse, ServiceAgreementResponse};
use mpss_pages::layout::{Layout, yuan};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::terms::per_cent;
use mpss_values::{AccountKind, CustodyCoverage, Day, DisclosureTopic, Yuan};

use super::agreement::{in_language, status_name};

#[derive(Template)]
#[template(path = "portal/subscriber/about.html")]
struct AboutPage {
    p: Layout,
    sections: Vec<Section>,
    agreements: Vec<Version>,
    /// The cursor of the older versions of the agreement.
    older: Option<String>,
    /// The version of the policy from which the figures come.
    version: u32,
    sha256: String,
}

/// A topic of the disclosures, with the figures that belong to it.
struct Section {
    topic: DisclosureTopic,
    title: String,
    paragraphs: Vec<String>,
    facts: Vec<(&'static str, String)>,
    tables: Vec<Table>,
}

struct Table {
    caption: String,
    columns: Vec<&'static str>,
    rows: Vec<Vec<String>>,
}

/// A version of the service agreement in the list.
struct Version {
    number: u16,
    status: &'static str,
    effective_on: Option<Day>,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let found = request.or_error_page(request.api().call(disclosures::disclosures()).await)?;
    let filters = Vec::from_iter(request.query.non_empty("cursor").map(|cursor| ("cursor", cursor)));
    let list = request.or_error_page(request.api().call(disclosures::agreements(&filters)).await)?;
    let p = request.layout(request.t("关于我们与信息披露", "About us and disclosures"), "/about");
    let sections = found.sections.iter().map(|section| Section {
        topic: section.topic,
        title: in_language(p.lang, &section.title).to_owned(),
        paragraphs: in_language(p.lang, &section.text).lines().map(str::to_owned).collect(),
        facts: facts(&p, &found, section.topic),
        tables: match section.topic {
            DisclosureTopic::Transactions => super::accounts::KINDS.map(|kind| limits(&p, &found, kind)).into(),
            DisclosureTopic::Fees if !found.fees.is_empty() => vec![fees(&p, &found.fees)],
            _ => Vec::new(),
        },
    });
    let sections = sections.collect();
    let version = |row: ServiceAgreementResponse| Version {
        number: row.version,
        status: status_name(request.lang, row.status),
        effective_on: row.effective_on,
    };
    let (agreements, older) = (list.versions.into_iter().map(version).collect(), list.next_cursor);
    let page = AboutPage { p, sections, agreements, older, version: found.version, sha256: found.sha256 };
    Ok(request.render(StatusCode::OK, &page))
}

/// Returns the facts of a topic, without those that the operator has not published.
fn facts(p: &Layout, found: &DisclosuresResponse, topic: DisclosureTopic) -> Vec<(&'static str, String)> {
    let operator = &found.operator;
    let hotline = (p.t("客服热线", "Hotline"), operator.hotline.as_str());
    let regulator = (p.t("监管机构", "Regulator"), operator.regulator.as_str());
    let last_check = p.t("最近一次核对", "Last check");
    let facts = match (topic, &found.custody) {
        (DisclosureTopic::Operator, _) => vec![
            (p.t("运营机构", "Operator"), in_language(p.lang, &operator.name)),
            (p.t("支付业务许可证", "Payment licence"), operator.licence.as_str()),
            (p.t("注册地址", "Address"), in_language(p.lang, &operator.address)),
            hotline,
        ],
        (DisclosureTopic::Custody, Some(custody)) => {
            let result = match custody.result {
                CustodyCoverage::Passed => p.t("足额覆盖", "Client money is covered"),
                CustodyCoverage::Failed => p.t("未足额覆盖", "Client money is not fully covered"),
                _ => p.t("尚无法确认", "Not confirmed yet"),
            };
            vec![(last_check, custody.day.as_str()), (p.t("核对结果", "Result"), result)]
        }
        (DisclosureTopic::Custody, None) => {
            vec![(last_check, p.t("暂无经银行对账单确认的结果", "No recent result is confirmed by a bank"))]
        }
        (DisclosureTopic::Complaints, _) => vec![hotline, regulator],
        (DisclosureTopic::Privacy, _) => {
            vec![(p.t("个人信息保护联系方式", "Privacy contact"), operator.privacy_contact.as_str())]
        }
        _ => Vec::new(),
    };
    facts.into_iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| (name, value.to_owned())).collect()
}

/// Returns the maximum limits of one kind of account, by tier.
fn limits(p: &Layout, found: &DisclosuresResponse, kind: AccountKind) -> Table {
    let mut columns = vec![p.t("实名等级", "Tier"), p.t("单笔上限", "Per payment"), p.t("每日上限", "Per day")];
    columns.extend((kind == AccountKind::StoredValue).then(|| p.t("余额上限", "Balance")));
    let rows = found.limits.iter().filter(|limit| limit.account_kind == kind).map(|limit| {
        let mut row = vec![p.label(limit.tier).to_owned(), yuan(limit.per_payment), yuan(limit.daily)];
        row.extend(limit.balance.map(yuan));
        row
    });
    Table { caption: p.label(kind).to_owned(), columns, rows: rows.collect() }
}

fn fees(p: &Layout, fees: &[DisclosureFee]) -> Table {
    let row = |fee: &DisclosureFee| {
        let rate = per_cent(i128::from(fee.ppm));
        vec![
            p.label(fee.application).to_owned(),
            if fee.fixed == Yuan::ZERO { rate } else { format!("{rate} + {}", yuan(fee.fixed)) },
            yuan(fee.min),
            fee.max.map_or_else(|| p.t("不限", "None").to_owned(), yuan),
        ]
    };
    let caption = if fees.iter().all(|fee| fee.returned_on_refund) {
        p.t("商户标准费率（退款时按比例退还）", "Standard merchant fees (a refund returns its part)")
    } else {
        p.t("商户标准费率（退款时不退还）", "Standard merchant fees (kept after a refund)")
    };
    Table {
        caption: caption.to_owned(),
        columns: vec![
            p.t("业务", "Service"),
            p.t("每笔费率", "Per order"),
            p.t("最低", "Minimum"),
            p.t("最高", "Maximum"),
        ],
        rows: fees.iter().map(row).collect(),
    }
}
