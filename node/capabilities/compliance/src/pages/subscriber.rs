//! The sections of compliance on the staff's page of a subscriber.

use mpss_client::compliance::automatic_limits::{self, AutomaticLimitResponse};
use mpss_client::compliance::persons::{self, PersonInfo, PersonStatusResponse};
use mpss_client::compliance::{blocklist, risk};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::{china_time, yuan};
use mpss_pages::orders::in_language;
use mpss_pages::work_orders::Names;
use mpss_values::{IdDocumentStatus, SpendingPeriod, Tier};

use crate::pages::cases;

const TIERS: Names = Names(&[("anonymous", "Ⅰ类", "Ⅰ"), ("basic", "Ⅱ类", "Ⅱ"), ("full", "Ⅲ类", "Ⅲ")]);

/// Adds the identity and the automatic limit of the subscriber `number`, and the blocklist entries and risk cases that
/// the user may see.
pub async fn subscriber_sections(page: &mut PageBuilder<'_>, number: &str) {
    let (request, lang) = (page.request, page.layout.lang);
    let api = request.api();
    page.heading(lang.t("实名认证", "Identity"));
    match api.call(persons::identity(number)).await {
        Ok(status) => add_identity(page, &status),
        Err(problem) => page.warning(lang.t(problem.detail_zh.as_str(), problem.detail.as_str())),
    }
    if let Ok(limits) = api.call(automatic_limits::of_subscriber(number)).await {
        add_automatic_limit(page, &limits);
    }
    let confidential = lang.t("以上内容不得向用户透露。", "Do not disclose this to the subscriber.");
    if request.can(Permission::BlocklistRead)
        && let Ok(found) = api.call(blocklist::entries(&[("msisdn", number), ("status", "active")])).await
        && !found.entries.is_empty()
    {
        page.section(lang.t("黑名单", "Blocklist entries"), crate::pages::blocklist::table(lang, &found.entries));
        page.hint(confidential);
    }
    if request.can(Permission::RiskCaseRead)
        && let Ok(found) = api.call(risk::risk_cases(&[("msisdn", number), ("limit", "10")])).await
        && !found.cases.is_empty()
    {
        page.section(lang.t("最近的风险事件", "Recent risk cases"), cases::table(request, &found.cases));
        page.hint(confidential);
    }
    if let Some((label, link)) = request.task_link("add_blocklist_entry", &page.layout.here, &[("msisdn", number)]) {
        page.quiet_button(label, link);
    }
}

fn add_identity(page: &mut PageBuilder<'_>, status: &PersonStatusResponse) {
    let (request, lang) = (page.request, page.layout.lang);
    let tier = Cell::text(TIERS.of(lang, status.tier.name())).caption(status.tier.label(lang));
    let mut facts = vec![(lang.t("账户类别", "Account class"), tier)];
    match &status.person {
        Some(person) => facts.extend(person_facts(lang, person)),
        None => facts
            .push((lang.t("身份信息", "Name and document"), Cell::badge(lang.t("未认证", "Not verified"), Tone::Warn))),
    }
    facts.extend(crate::pages::identity::link(request, &status.customer_code).filter(|_| status.person.is_some()));
    if let Some(spending) = &status.spending {
        let name = match spending.period {
            SpendingPeriod::Year => lang.t("本年余额支付：已用 / 限额", "Spent from the balance this year / limit"),
            _ => lang.t("累计余额支付：已用 / 限额", "Spent from the balance in total / limit"),
        };
        let note = match spending.transfers_allowed {
            true => lang.t("按该客户在本省的全部号码合计", "Summed over the person's numbers in the province"),
            false => lang.t("该类别不能转账", "This class cannot send transfers"),
        };
        facts.push((name, Cell::text(format!("{} / {}", yuan(spending.used), yuan(spending.limit))).caption(note)));
    }
    if status.attempts_left == Some(0) {
        let locked = Cell::badge(lang.t("失败次数过多，今日已锁定", "Locked for today after failed checks"), Tone::Bad);
        facts.push((lang.t("在线认证", "Online verification"), locked));
    }
    page.facts(facts);
    if status.tier != Tier::Full && request.can(Permission::IdDocumentRecord) {
        if status.online_checks {
            let (basic, full) = (status.basic_sources, status.full_sources);
            page.hint(&lang.t(
                format!("用户可在门户完成实名认证：{basic} 个渠道核验通过为Ⅱ类，{full} 个为Ⅲ类。"),
                format!("The subscriber can verify the identity on the portal: {basic} sources earn class Ⅱ, and {full} class Ⅲ."),
            ));
        }
        page.hint(lang.t(
            "本人持身份证到归属省营业厅可办理Ⅲ类：先点击“核验身份”并填写营业厅，再申请面对面实名核验。",
            "A visit to an outlet of the home province earns class Ⅲ. Use “Check identity” and name the outlet; the in-person verification is then offered.",
        ));
    }
}

fn person_facts(lang: Lang, person: &PersonInfo) -> [(&'static str, Cell); 4] {
    let until = person.valid_until.as_deref().unwrap_or_else(|| lang.t("长期", "No expiry"));
    let validity = match person.document_status {
        IdDocumentStatus::Valid => Cell::text(until),
        IdDocumentStatus::Expired => {
            let day = person.lapses_on.as_ref();
            let note = day.map(|day| lang.t(format!("{day} 起按Ⅰ类管理"), format!("Class Ⅰ applies from {day}")));
            Cell::badge(&lang.t(format!("已于 {until} 到期"), format!("Expired on {until}")), Tone::Warn)
                .caption(note.unwrap_or_default())
        }
        _ => Cell::badge(&lang.t(format!("已于 {until} 到期"), format!("Expired on {until}")), Tone::Bad)
            .caption(lang.t("更新证件前按Ⅰ类管理", "Class Ⅰ applies until the document is renewed")),
    };
    let separator = lang.t("、", ", ");
    let sources: Vec<&str> = person.checks.iter().map(|check| check.source.label(lang)).collect();
    let last = person.checks.iter().map(|check| china_time(check.at, 16)).max().unwrap_or_default();
    [
        (lang.t("身份信息", "Name and document"), Cell::text(&person.name_masked).caption(&person.id_number_masked)),
        (lang.t("证件有效期", "Document valid until"), validity),
        (lang.t("核验渠道", "Confirmed by"), Cell::text(sources.join(separator)).caption(last)),
        (lang.t("名下号码", "The person's numbers"), Cell::text(person.numbers.join(separator))),
    ]
}

fn add_automatic_limit(page: &mut PageBuilder<'_>, limits: &AutomaticLimitResponse) {
    let Some(assessment) = &limits.assessment else { return };
    let (request, lang) = (page.request, page.layout.lang);
    let percent = assessment.percent;
    let share = lang.t(format!("实名等级日限额的 {percent}%"), format!("{percent}% of the tier's daily limit"));
    let score = assessment.score.as_ref().map(|score| {
        let months = score.months;
        let purchases = score.purchases;
        let locks = score.locked_days;
        let cases = score.confirmed_cases;
        Cell::text(score.points).caption(lang.t(
            format!("开户 {months} 个月 · 消费 {purchases} 笔 · 密码锁定 {locks} 天 · 已确认风险事件 {cases} 个"),
            format!("Months: {months} · purchases: {purchases} · days with a locked password: {locks} · confirmed cases: {cases}"),
        ))
    });
    page.heading(lang.t("自动限额", "Automatic limit"));
    page.facts(vec![
        (lang.t("等级", "Grade"), Cell::text(assessment.grade).caption(share)),
        (lang.t("评定日期", "Graded on"), Cell::text(&assessment.assessed_on)),
        (
            lang.t("告知用户的原因", "Reason given to the subscriber"),
            Cell::text(in_language(request, &assessment.reason_text)),
        ),
        (lang.t("评分（不得向用户透露）", "Score (confidential)"), score.unwrap_or_default()),
    ]);
    let rows = limits.accounts.iter().map(|account| {
        [
            Cell::text(account.kind.label(lang)),
            Cell::yuan(account.tier_limit),
            account.automatic_limit.map_or_else(Cell::default, Cell::yuan),
            Cell::yuan(account.own_limit),
            Cell::yuan(account.daily_limit).highlighted(true),
        ]
    });
    let headings = lang.t(
        ["账户", "实名等级限额", "自动限额", "用户自设限额", "实际日限额（取最低）"],
        ["Account", "Tier's limit", "Automatic limit", "Own limit", "Daily limit (the lowest)"],
    );
    page.table(Table::new(headings).with_rows(rows));
}
