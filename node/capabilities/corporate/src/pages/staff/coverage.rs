//! The company that pays for a number, as customer service and the subscriber see it.

use mpss_client::corporate::members::{self, SubscriberCoverageResponse};
use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{CorporateId, Msisdn, Refusal};
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::layout::yuan;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::{CORPORATE, HELP};

use super::super::labels;

/// Adds the coverage of `number` to customer service's page of a subscriber, if it has one.
pub async fn subscriber_section(request: &PageRequest, page: &mut PageBuilder<'_>, number: &str) {
    let (lang, found) = (request.lang, request.api().call(members::subscriber_coverage(number)).await);
    if found.as_ref().is_err_and(|problem| problem.code == Refusal::CoverageNotFound.code()) {
        return;
    }
    page.heading(lang.t("集团代付", "Corporate pay"));
    let SubscriberCoverageResponse { corporate_id, corporate_name, coverage } = match found {
        Ok(found) => found,
        Err(problem) => return page.note(lang.t(&problem.detail_zh, &problem.detail)),
    };
    // Staff reach only the customers of their own province.
    let is_local =
        corporate_id.parse::<CorporateId>().ok().and_then(IssuedId::province) == Some(request.portal.province());
    let reason =
        lang.t("单位欠费或业务已暂停，话费由用户自付", "The company is overdue or suspended, so the member pays");
    let status = labels::coverage_status(lang, &coverage).caption(if coverage.paused { reason } else { "" });
    let mut facts = vec![
        (
            lang.t("代付单位", "Paid by"),
            Cell::text(corporate_name).link_if(is_local.then(|| format!("{CORPORATE}/{corporate_id}"))),
        ),
        (lang.t("状态", "Status"), status),
        (lang.t("代付规则", "Coverage rule"), Cell::text(labels::rule(lang, &coverage))),
        (lang.t("起始月份", "Since"), Cell::text(&coverage.since)),
    ];
    facts.extend(coverage.used.iter().map(|bill| {
        let caption = format!("{} · {}", bill.period, labels::name(lang, bill.status.name()));
        (lang.t("已代付", "Company's part"), Cell::text(yuan(bill.amount)).caption(caption))
    }));
    let article = Cell::text(lang.t("查看知识库文章", "Read the help article")).link(format!("{HELP}/corporate-pay"));
    facts.push((lang.t("参考", "More"), article));
    page.facts(facts);
    let ids = [("id", corporate_id.as_str()), ("msisdn", number)];
    if let Some(form) = request.row_action("remove_member", &page.layout.here, &ids).filter(|_| is_local) {
        let consequence = lang.t(
            "自本月账单起由用户自付，并短信通知用户。用户也可以自行发送短信 TC 退出。",
            "The member pays from this month's bill on, and is told by SMS. The member can also leave by sending TC.",
        );
        page.form(form.confirm(lang.t("取消代付", "End coverage"), consequence));
    }
}

/// Returns the sentences that tell a signed-in subscriber who pays the phone bill and how to end that.
pub async fn notice(request: &PageRequest, msisdn: Msisdn) -> Option<String> {
    // Most subscribers have no coverage, and their page makes no further request.
    request.read_own(|state, own| state.coverage(BilledNumber::Mobile(own)).map(drop))?;
    let found = request.api().call(members::subscriber_coverage(&msisdn.to_string())).await.ok()?;
    let lang = request.lang;
    let name = &found.corporate_name;
    let short_code = &request.portal.settings().smpp.source;
    let rule = labels::rule(lang, &found.coverage);
    let paused =
        if found.coverage.paused { lang.t("代付目前已暂停。", " This is paused at present.") } else { "" };
    Some(lang.t(
        format!("您的话费由{name}代付，代付范围：{rule}。{paused}如需退出，请发送短信 TC 到 {short_code}。"),
        format!("{name} pays for your phone bill. Covered: {rule}.{paused} To end this, send TC to {short_code}."),
    ))
}
