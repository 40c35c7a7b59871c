//! The supervision of merchants (compliance 4): a merchant's own standing, the staff's pages, and the parts that the
//! pages for applications and products show.

pub use crate::api::merchants::words::WordList;
use mpss_client::ApplicationResponse;
use mpss_client::compliance::merchants::{SpProfile, SpStandingResponse};
use mpss_domain::sps::admission::RiskGrade;
use mpss_domain::{BusinessDay, LogTime, Money, SpId, State};
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::layout::per_cent;
use mpss_pages::page::Page;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::{APPLICATIONS, MERCHANT_REVIEWS, SP_STANDING};
use mpss_values as values;
use mpss_values::{DocumentKind, Yuan};

mod standing;
mod supervision;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(SP_STANDING).get(standing::show),
        Page::at(MERCHANT_REVIEWS).get(supervision::due_reviews),
        Page::at("/merchants/{id}/supervision").get(supervision::show),
    ]
}

fn today(request: &PageRequest) -> BusinessDay {
    LogTime(request.portal.now_ms()).business_day()
}

fn grade(lang: Lang, grade: Option<values::RiskGrade>) -> Cell {
    Cell::text(grade.map_or_else(|| lang.t("未评定", "Not graded").to_owned(), |grade| grade.name().to_uppercase()))
}

fn days(lang: Lang, days: u16) -> Cell {
    Cell::text(lang.t(format!("{days} 天"), format!("{days} {}", if days == 1 { "day" } else { "days" })))
}

/// Returns the names of the settlement terms that a grade proposes.
fn term_names(lang: Lang) -> [&'static str; 3] {
    lang.t(["准备金比例", "准备金留存期", "付款账期"], ["Reserve", "Reserve held for", "Payout delay"])
}

/// Formats the settlement terms of [`term_names`].
fn term_values(lang: Lang, reserve_ppm: u32, reserve_days: u16, delay_days: u16) -> [Cell; 3] {
    [Cell::text(per_cent(reserve_ppm.into())), days(lang, reserve_days), Cell::text(format!("T+{delay_days}"))]
}

/// Returns the prohibited words in a product's title, highlighted; empty if it has none. Merchants must not see them.
pub fn flag(lang: Lang, words: &WordList<'_>, title: &str) -> Cell {
    let found = words.matches(title);
    Cell::text(found.join(lang.t("、", ", "))).highlighted(!found.is_empty())
}

/// Returns a table of the limits and the proposed settlement terms of each risk grade.
pub fn grade_table(lang: Lang, state: &State) -> Table {
    let policy = &state.compliance_policy().merchants;
    let limits = lang.t(["风险等级", "单价上限", "每日收款限额"], ["Risk grade", "Maximum price", "Daily limit"]);
    let mut table = Table::new(limits.into_iter().chain(term_names(lang)));
    let limit = |limit: Option<Money>| limit.map_or_else(|| Cell::text(lang.t("不限", "No limit")), Cell::yuan);
    for (index, row) in RiskGrade::ALL.into_iter().enumerate() {
        let daily_max = policy.limits.daily_max[index].filter(|_| policy.limits.enabled);
        let cells = [grade(lang, Some(row.into())), limit(state.admission_policy().price_max(row)), limit(daily_max)];
        let terms = &policy.proposed_terms;
        let terms = term_values(lang, terms.reserve_ppm[index], terms.reserve_days[index], terms.delay_days[index]);
        table.row(cells.into_iter().chain(terms));
    }
    table
}

/// Adds the business profile of an application, and marks what the applicant has not stated. Only staff may see it.
pub fn add_profile(page: &mut PageBuilder<'_>, profile: &SpProfile) {
    let lang = page.request.lang;
    let missing = || Cell::badge(lang.t("未填写", "Not stated"), Tone::Warn);
    let text = |value: Option<&str>| value.map_or_else(missing, Cell::text);
    let sales =
        profile.expected_monthly_sales.as_ref().and_then(|sales| sales.value().ok()).map_or_else(missing, Cell::yuan);
    page.facts(vec![
        (lang.t("统一社会信用代码", "Unified social credit code"), text(profile.credit_code.as_deref())),
        (lang.t("所属行业", "Trade"), text(profile.trade.as_deref())),
        (lang.t("预计月交易额", "Expected monthly sales"), sales),
        (lang.t("风险评估", "Risk assessment"), text(profile.risk_assessment.as_deref())),
    ]);
}

/// Returns the URL of the scan with this digest, of a document of `application`.
pub fn scan_link(application: &str, sha256: &str) -> String {
    format!("{APPLICATIONS}/{application}/scan?sha256={sha256}")
}

/// Adds the documents of an application, with links to their scans.
pub fn add_documents(page: &mut PageBuilder<'_>, application: &ApplicationResponse) {
    let lang = page.request.lang;
    let headings =
        lang.t(["资质证件", "证件号码", "有效期至", "扫描件"], ["Document", "Number", "Valid until", "Scan"]);
    page.table(Table::new(headings).with_rows(application.documents.iter().map(|document| {
        let link = document.sha256.as_ref().map(|sha256| scan_link(&application.application_id, sha256));
        let caption = if link.is_some() { "" } else { lang.t("未上传", "Not uploaded") };
        [
            Cell::text(label(lang, &document.kind)),
            Cell::text(&*document.number),
            Cell::nowrap(&*document.valid_until),
            Cell::text(&*document.file).link_if(link).caption(caption),
        ]
    })));
}

/// Adds a notice if a licence of `sp` has expired or expires soon. Returns `true` if it has added one.
pub fn add_licence_notice(page: &mut PageBuilder<'_>, state: &State, sp: SpId) -> bool {
    let (lang, today) = (page.request.lang, today(page.request));
    let notice_days = state.compliance_policy().merchants.licences.notice_days.iter().copied().max().unwrap_or(0);
    let Some(licence) = state.licence_of(sp).filter(|row| row.valid_until.0 < today.0 + u32::from(notice_days)) else {
        return false;
    };
    let kind = DocumentKind::from(licence.kind).label(lang);
    let until = licence.valid_until;
    if until >= today {
        page.note(&lang.t(
            format!("{kind}有效期至 {until}，请在到期前更新。"),
            format!("{kind}: valid until {until}. It must be renewed by then."),
        ));
        return true;
    }
    let consequence = match licence.suspension_on {
        _ if state.is_suspended_for_licence(sp) => {
            lang.t("商户因此停用，证照更新后自动恢复。", " The merchant is suspended until it is renewed.").to_owned()
        }
        Some(day) => lang.t(
            format!("目前不能新增或上架商品；如不更新，自 {day} 起停用商户。"),
            format!(" No product can be added or published. Without a renewal, the merchant is suspended from {day}."),
        ),
        None => lang.t("请尽快更新。", " It must be renewed.").to_owned(),
    };
    page.warning(
        &lang.t(
            format!("{kind}已于 {until} 到期。{consequence}"),
            format!("{kind}: expired after {until}.{consequence}"),
        ),
    );
    true
}

/// Adds the grade, the limits, the status and the licence of a merchant.
fn add_standing(page: &mut PageBuilder<'_>, standing: &SpStandingResponse) {
    let lang = page.request.lang;
    let limit = |limit: Option<Yuan>| limit.map_or_else(|| Cell::text(lang.t("不限", "No limit")), Cell::yuan);
    let mut figures = vec![
        (lang.t("商户等级", "Grade"), grade(lang, standing.risk_grade)),
        (lang.t("单价上限", "Maximum price"), limit(standing.price_max)),
        (lang.t("每日收款限额", "Daily limit"), limit(standing.daily_limit)),
    ];
    if let (Some(sales), Some(daily)) = (&standing.sales_today, &standing.daily_limit) {
        let [part, whole] = [sales, daily].map(|amount| amount.fen().into());
        figures.push((lang.t("今日已用额度", "Used today"), Cell::yuan(sales).share(part, whole)));
    }
    page.figures(figures);
    let licence = standing.licence.as_ref().map_or_else(
        || Cell::text(lang.t("未登记", "None on file")),
        |licence| Cell::text(&licence.valid_until).highlighted(licence.expired).caption(licence.kind.label(lang)),
    );
    page.facts(vec![
        (lang.t("状态", "Status"), standing.status.badge(lang)),
        (lang.t("证照有效期至", "Licence valid until"), licence),
    ]);
}
