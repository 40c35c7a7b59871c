//! A subscriber's page: the problems first, each with its next step, and then the details.

use futures::future::join_all;
use mpss_api::ApiProblem;
use mpss_client::encoded;
use mpss_client::support::subscriber_view::{
    self, AccountOverview, RecentPurchase, RejectedPurchase, RejectedPurchases, SmsOverview, SubscriberOverview,
    SubscriberPurchases,
};
use mpss_client::support::why::{Explanation, explain_order};
use mpss_compliance::pages::{deciding_rule, subscriber_sections};
use mpss_corporate::pages::staff::coverage;
use mpss_domain::staff::Permission;
use mpss_domain::{LogTime, Msisdn};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table, Tone};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::{china_time, yuan};
use mpss_pages::orders::in_language;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{HELP, ORDERS, SUBSCRIBERS};
use mpss_support::pages::{recovery, work_orders};
use mpss_values::{AccountStatus, FreezeOrigin, Language, OrderStatus, SmsStatus, Yuan};

use super::{account, former_owners, transactions};

/// Age up to which the newest failed purchase is shown at the top, in ms.
const RECENT_MS: u64 = 3 * 86_400_000;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at("/service/subscribers/{id}").get(show),
        Page::at("/service/subscribers/{id}/rejections").get(show_rejections),
        Page::at("/service/subscribers/{id}/former-owners").get(former_owners::show),
        Page::at("/service/accounts/{id}").get(account::show),
    ]
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::SubscriberRead)?;
    let msisdn = Msisdn::parse_lenient(request.id()).ok_or_else(|| request.not_found())?;
    let (number, api) = (msisdn.to_string(), request.api());
    let title = format!("{} {}", request.t("用户", "Subscriber"), msisdn.masked());
    let mut page = PageBuilder::new(&request, &title, &format!("{SUBSCRIBERS}/{number}"));

    let mut amount = request.query.non_empty("amount");
    let query: Vec<_> = amount.map(|amount| ("amount", amount)).into_iter().collect();
    let mut overview = Box::pin(api.call(subscriber_view::overview(&number).query(&query))).await;
    // A mistyped amount must not hide the subscriber.
    let mut problem = overview.as_ref().err().filter(|problem| problem.field.as_deref() == Some("amount")).cloned();
    if problem.is_some() {
        (amount, overview) = (None, Box::pin(api.call(subscriber_view::overview(&number))).await);
    }
    let has_no_account = overview.as_ref().is_err_and(|problem| problem.code == "subscriber_not_found");
    let has_home_answered = overview.is_ok() || has_no_account;
    // Only agents are known to other provinces.
    let everywhere = has_home_answered && request.can(Permission::LossReport);
    let purchases = Box::pin(read_purchases(&request, &number, everywhere)).await;

    let recovery = match &overview {
        Ok(overview) => {
            add_buttons(&mut page, overview, &number);
            Some(Box::pin(api.call(mpss_client::support::recovery::recovery(&number))).await)
        }
        Err(_) => None,
    };
    former_owners::add_button(&mut page, msisdn);
    recovery::add_caller_status(&mut page, msisdn);
    if let Some(Ok(status)) = &recovery {
        recovery::add_tasks(&mut page, msisdn, status);
    }
    page.heading(request.t("当前状况", "Right now"));
    match &overview {
        Ok(overview) => add_problems(&mut page, overview, amount),
        Err(_) if has_no_account => page.warning(request.t(
            "该号码尚未开通任何账户，无法支付。用户可通过门户、短信或语音开户。",
            "This number has no account, so it cannot pay. The caller can open one on the portal, by SMS or by voice.",
        )),
        Err(other) => {
            page.note(request.t(
                "未能读取该号码的账户，以下仅为本省记录的失败购买。",
                "The accounts of this number could not be read. Only this province's failed purchases follow.",
            ));
            problem = Some(other.clone());
        }
    }
    if let Ok(found) = &purchases {
        // Only the record of a rejection names the policy that decided it.
        let rejections = match found.purchases.iter().any(|row| row.status == OrderStatus::Declined) {
            true => Box::pin(api.call(subscriber_view::rejections(&number))).await.ok(),
            false => None,
        };
        add_last_failure(&mut page, &found.purchases, &rejections.map(|all| all.rejections).unwrap_or_default());
    }
    if let Ok(overview) = &overview {
        add_accounts(&mut page, overview, &number);
        Box::pin(subscriber_sections(&mut page, &number)).await;
        Box::pin(transactions::add_prizes(&mut page, &number)).await;
    }
    if let Some(status) = &recovery {
        recovery::add_status(&mut page, status);
    }
    if has_home_answered {
        Box::pin(coverage::subscriber_section(&request, &mut page, &number)).await;
        Box::pin(work_orders::subscriber_section(&request, &mut page, &number)).await;
    }
    page.heading(request.t("最近的购买", "Recent purchases"));
    match &purchases {
        Ok(found) => add_purchases(&mut page, found, everywhere),
        Err(problem) => page.warning(request.t(&problem.detail_zh, &problem.detail)),
    }
    if let Ok(overview) = &overview {
        add_sms(&mut page, &overview.sms);
    }
    Ok(page.render(problem.as_ref()))
}

/// Adds the buttons that lead to the statement of the default account, and to the rejected purchases.
fn add_buttons(page: &mut PageBuilder<'_>, overview: &SubscriberOverview, number: &str) {
    let request = page.request;
    let accounts = &overview.accounts;
    if let Some(main) = accounts.iter().find(|account| account.is_default).or(accounts.first()) {
        page.button(request.t("交易明细", "Statement"), account::link(request, &main.account_id, number));
    }
    let rejections = request.link(&format!("{SUBSCRIBERS}/{number}/rejections"), &[("amount", ""), ("failed_at", "")]);
    page.quiet_button(request.t("被拒绝的购买", "Rejected purchases"), rejections.trim_end_matches('?'));
}

/// Reads the recent purchases, and asks for the reason of each failed order. A rejection fully explains only a refusal.
async fn read_purchases(
    request: &PageRequest,
    number: &str,
    everywhere: bool,
) -> Result<SubscriberPurchases, ApiProblem> {
    let api = &request.api();
    let query = [("everywhere", if everywhere { "true" } else { "false" })];
    let mut found = api.call(subscriber_view::purchases(number).query(&query)).await?;
    let mut requests = Vec::new();
    for row in &mut found.purchases {
        // A row without a title is of a province that has not answered.
        let is_refused = row.status == OrderStatus::Declined && row.explanation.is_some();
        let is_unexplained = has_failed(row) && !is_refused && row.title.is_some();
        let Some(why) = row.order_id.as_deref().filter(|_| is_unexplained).map(explain_order) else { continue };
        requests.push(async move {
            row.explanation = api.call(why).await.ok().map(|why| why.explanation).or(row.explanation.take())
        });
    }
    join_all(requests).await;
    Ok(found)
}

fn has_failed(row: &RecentPurchase) -> bool {
    matches!(row.status, OrderStatus::Declined | OrderStatus::Expired | OrderStatus::Reversing | OrderStatus::Reversed)
}

/// Adds the reasons why a purchase of `amount`, or of any amount, would be refused now, and other unusual states.
fn add_problems(page: &mut PageBuilder<'_>, overview: &SubscriberOverview, amount: Option<&str>) {
    let (lang, accounts) = (page.layout.lang, &overview.accounts);
    if let Some(at) = overview.loss_reported_at.map(|at| china_time(at, 16)) {
        page.warning(&lang.t(
            format!("该号码已于 {at} 挂失。解除挂失前须核验身份并经复核。"),
            format!("The phone was reported lost at {at}. Lifting the report needs an identity check and a checker."),
        ));
    }
    // A closed account is a problem only if there is no other.
    let has_open = accounts.iter().any(|account| account.status != AccountStatus::Closed);
    let relevant = accounts.iter().filter(|account| account.status != AccountStatus::Closed || !has_open);
    let (mut refused, mut usable) = (Vec::<(&Explanation, Vec<&AccountOverview>)>::new(), Vec::new());
    for account in relevant {
        let Some(refusal) = &account.refusal else {
            let name = account.kind.label(lang);
            let payable = yuan(account.payable);
            usable.push(lang.t(format!("{name}（最多 {payable}）"), format!("{name} (up to {payable})")));
            continue;
        };
        match refused.iter_mut().find(|(known, _)| known.cause == refusal.cause) {
            Some((_, same)) => same.push(account),
            None => refused.push((refusal, vec![account])),
        }
    }
    let sum = amount
        .and_then(|amount| mpss_core::amount::parse_amount(amount).ok())
        .map_or_else(String::new, |amount| format!(" {}", yuan(amount)));
    for (position, (refusal, accounts)) in refused.into_iter().enumerate() {
        let names: Vec<&str> = accounts.iter().map(|account| account.kind.label(lang)).collect();
        let names = names.join(lang.t("、", ", "));
        let title = lang.t(format!("{names}：现在无法支付{sum}"), format!("{names}: cannot pay{sum} now"));
        let frozen = accounts.iter().filter_map(|account| freeze(lang, account).map(|how| (&account.kind, how)));
        let facts = frozen.map(|(kind, how)| (lang.t("冻结情况", "Freeze"), Cell::text(how).caption(kind.label(lang))));
        add_explanation(page, &format!("refusal-{position}"), &title, refusal, facts.collect());
    }
    if !usable.is_empty() {
        let usable = usable.join(lang.t("、", ", "));
        page.note(&lang.t(format!("现在可以支付{sum}：{usable}。"), format!("Can pay{sum} now: {usable}.")));
    }
    add_notices(page, overview);
}

/// Adds the states that do not stop every purchase, but that a caller may ask about.
fn add_notices(page: &mut PageBuilder<'_>, overview: &SubscriberOverview) {
    let lang = page.layout.lang;
    if let Some(until) = overview.restricted_until.map(|until| china_time(until, 16)) {
        page.note(&lang.t(
            format!("支付密码刚重置、解锁或号码刚过户。{until} 之前不能用银行卡支付或绑定新卡，累计支付金额也受限。"),
            format!("After a password reset, an unlock or a change of owner, total spending is capped and bank cards blocked until {until}."),
        ));
    }
    let (wrong, max) = (overview.password_failures, overview.password_failures_max);
    if wrong > 0 {
        page.note(&lang.t(
            format!("今日已输错支付密码 {wrong} 次，累计 {max} 次将锁定至次日零点。"),
            format!("Wrong payment passwords today: {wrong}. After {max}, the password is locked until midnight."),
        ));
    }
    if overview.has_new_sim {
        page.note(lang.t(
            "该号码 24 小时内补换过 SIM 卡，暂不能通过回复短信确认购买。请向用户确认是否本人办理。",
            "The SIM was replaced in the last 24 hours, so a reply by SMS cannot confirm a purchase. Ask whether the caller replaced it.",
        ));
    }
    if overview.sms.first().is_some_and(|newest| newest.status == SmsStatus::Failed) {
        page.note(lang.t(
            "最近一条短信未能送达。请用户确认手机已开机、未停机，且未拦截短信。",
            "The last SMS was not delivered. Ask whether the phone is on and in service, and whether it blocks messages.",
        ));
    }
}

/// Adds the failed purchase whose time is in the query, or else the newest one if it is recent.
fn add_last_failure(page: &mut PageBuilder<'_>, purchases: &[RecentPurchase], rejections: &[RejectedPurchase]) {
    let request = page.request;
    let since = LogTime(request.portal.now_ms().saturating_sub(RECENT_MS)).into();
    let chosen = request.query.non_empty("failed_at");
    let is_shown =
        |row: &&RecentPurchase| has_failed(row) && chosen.map_or(row.at >= since, |at| at.parse() == Ok(row.at));
    let Some(row) = purchases.iter().find(is_shown) else { return };
    let Some(explanation) = &row.explanation else { return };
    let mut facts = vec![
        (request.t("商品", "Product"), product(request, row)),
        (request.t("金额", "Amount"), row.amount.map_or_else(Cell::default, Cell::yuan)),
        (request.t("时间", "Time"), Cell::time(row.at)),
    ];
    if let Some(found) = rejections.iter().find(|it| it.purchase.at == row.at && it.purchase.order_id == row.order_id) {
        facts.push(deciding_rule(request, &found.recorded_in, found.policy_version, found.rule.as_deref()));
    }
    let (zh, en) =
        chosen.map_or(("最近一次失败的购买", "Last failed purchase"), |_| ("失败的购买", "Failed purchase"));
    let (zh, en) = if row.is_transfer { ("失败的转账", "Failed transfer") } else { (zh, en) };
    add_explanation(page, "last-failure", request.t(zh, en), explanation, facts);
}

/// Adds a card with a sentence, its `facts`, and the next steps.
fn add_explanation(
    page: &mut PageBuilder<'_>,
    id: &str,
    title: &str,
    explanation: &Explanation,
    mut facts: Vec<(&'static str, Cell)>,
) {
    let (request, lang) = (page.request, page.layout.lang);
    let article = Cell::text(lang.t("查看知识库文章", "Read the help article"));
    facts.extend([
        (lang.t("告知用户", "Tell the caller"), Cell::text(in_language(request, &explanation.customer_action))),
        (
            lang.t("客服处理", "Your next step"),
            Cell::maybe(explanation.staff_action.as_ref().map(|step| in_language(request, step))),
        ),
        (lang.t("参考", "More"), article.link(format!("{HELP}/{}", encoded(&explanation.article)))),
    ]);
    page.card(id, |page| {
        page.heading(title);
        page.warning(in_language(request, &explanation.sentence));
        page.facts(facts);
    });
}

/// Says which party has frozen an account, and until when.
fn freeze(lang: Lang, account: &AccountOverview) -> Option<String> {
    let name = account.frozen_by_name.as_deref().map_or_else(String::new, |name| format!(" ({name})"));
    let by = match account.frozen_by? {
        FreezeOrigin::Subscriber => {
            lang.t("用户本人冻结，可凭支付密码解冻", "Frozen by the subscriber, who can undo it with the password")
        }
        FreezeOrigin::Bank => lang.t("银行冻结，只能由银行解冻", "Frozen by the bank, and only the bank can undo it"),
        FreezeOrigin::LossReport => lang.t("因挂失冻结", "Frozen by the loss report"),
        _ => lang.t("客服冻结", "Frozen by customer service"),
    };
    let until = account.frozen_until.map(|until| china_time(until, 16));
    let until = until.map_or_else(String::new, |at| lang.t(format!("；{at} 自动解冻"), format!("; ends at {at}")));
    Some(format!("{by}{name}{until}"))
}

fn add_accounts(page: &mut PageBuilder<'_>, overview: &SubscriberOverview, number: &str) {
    let (request, lang) = (page.request, page.layout.lang);
    let rows = overview.accounts.iter().map(|account| {
        let statement = self::account::link(request, &account.account_id, number);
        let card = account.card_last_four.as_deref().map_or_else(String::new, |digits| format!(" ****{digits}"));
        let default = if account.is_default { lang.t("（默认）", " (default)") } else { "" };
        let name = Cell::text(format!("{}{card}{default}", account.kind.label(lang)));
        let unless_zero = |amount: Yuan, text: String| if amount == Yuan::ZERO { String::new() } else { text };
        let held = account.held.unwrap_or(Yuan::ZERO);
        let bills = format!("{} / {}", yuan(account.bills_today), yuan(account.bill_daily_limit));
        [
            name.link(statement).caption(lang.t("点击查看交易明细", "Opens the statement")),
            account.status.badge(lang).caption(freeze(lang, account).unwrap_or_default()),
            (account.balance.map_or_else(Cell::default, Cell::yuan)).caption(unless_zero(
                held,
                lang.t(format!("另有 {} 预留", yuan(held)), format!("and {} on hold", yuan(held))),
            )),
            Cell::yuan(account.payable),
            Cell::yuan(account.per_payment_limit),
            Cell::count(format!("{} / {}", yuan(account.used_today), yuan(account.daily_limit))).caption(unless_zero(
                account.bills_today,
                lang.t(format!("缴费另计 {bills}"), format!("Bills: {bills}")),
            )),
        ]
    });
    let table = Table::new([
        lang.t("账户", "Account"),
        lang.t("状态", "Status"),
        lang.t("余额", "Balance"),
        lang.t("当前可付", "Can pay now"),
        lang.t("单笔限额", "Limit per payment"),
        lang.t("今日已用 / 日限额", "Used today / daily limit"),
    ]);
    page.section(lang.t("账户", "Accounts"), table.with_rows(rows));
    let label_of_amount = lang.t("试算：现在支付多少元", "Check a purchase of (yuan)");
    let amount = Field::amount("amount", label_of_amount).value(request.query.get("amount")).view_option();
    page.form(Form::get(page.layout.here.clone()).field(amount).button(lang.t("试算", "Check")));
    let change_tier = request.task_link("record_tier", &page.layout.here, &[("msisdn", number)]);
    let (caption, link) = change_tier.unzip();
    let tier = Cell::text(overview.tier.label(lang)).link_if(link).caption(caption.unwrap_or_default());
    page.facts(vec![
        (lang.t("实名等级", "Real-name tier"), tier),
        (lang.t("归属省", "Home province"), Cell::text(request.province_name(&overview.home_province))),
        (lang.t("客户编码", "Customer code"), Cell::text(&overview.customer_code)),
        (
            lang.t("短信语言", "Language of SMS"),
            Cell::text(if overview.language == Language::English {
                lang.t("英文", "English")
            } else {
                lang.t("中文", "Chinese")
            }),
        ),
    ]);
}

/// Returns the product of a purchase, with a link to its order or, without one, to its explanation.
fn product(request: &PageRequest, row: &RecentPurchase) -> Cell {
    let title = match (&row.title, row.quantity) {
        (Some(title), Some(quantity @ 2..)) => format!("{title} ×{quantity}"),
        (Some(title), _) => title.clone(),
        (None, _) if row.is_transfer => request.t("手机转账", "Transfer").to_owned(),
        (None, _) if row.at_upp => request.t("统一支付平台订单", "Order at the UPP").to_owned(),
        (None, _) => row.order_id.as_deref().unwrap_or(request.t("未知商品", "Unknown product")).to_owned(),
    };
    let link = row.order_id.as_deref().map(|id| request.record_link(ORDERS, id));
    let link =
        link.or_else(|| has_failed(row).then(|| request.link(&request.path, &[("failed_at", &row.at.to_string())])));
    Cell::text(title).link_if(link).caption(row.sp_name.as_deref().unwrap_or_default())
}

fn add_purchases(page: &mut PageBuilder<'_>, found: &SubscriberPurchases, everywhere: bool) {
    let (request, lang) = (page.request, page.layout.lang);
    page.missing_provinces(&found.missing_provinces);
    if found.incomplete {
        page.warning(lang.t(
            "部分历史记录无法读取，列表可能不完整。",
            "Some records could not be read, so purchases may be missing.",
        ));
    }
    let rows = found.purchases.iter().map(|row| {
        let place = [
            Some(request.province_name(&row.serving_province)),
            row.channel.map(|channel| channel.label(lang).to_owned()),
        ];
        let reason = row.explanation.as_ref().map(|explanation| in_language(request, &explanation.sentence));
        let account = row.account_kind.map(|kind| kind.label(lang));
        [
            product(request, row),
            Cell::time(row.at).caption(place.into_iter().flatten().collect::<Vec<_>>().join(" · ")),
            row.amount.map_or_else(Cell::default, Cell::yuan).caption(account.unwrap_or_default()),
            row.status.badge(lang).caption(reason.unwrap_or_default()),
        ]
    });
    let headings = [
        lang.t("商品", "Product"),
        lang.t("时间与受理地", "Time and place"),
        lang.t("金额", "Amount"),
        lang.t("结果", "Result"),
    ];
    page.table_or(Table::new(headings).with_rows(rows), lang.t("最近没有购买记录。", "No recent purchases."));
    page.hint(if everywhere {
        lang.t(
            "含漫游和全国业务。点击商品查看订单或失败原因；更早的记录请点击账户查看明细。",
            "Includes roaming and national purchases. A product links to its details, and an account to its statement.",
        )
    } else {
        lang.t("仅含本省掌握的记录。", "Only this province's records are shown.")
    });
}

async fn show_rejections(request: PageRequest) -> PageResult {
    request.require_staff(Permission::SubscriberRead)?;
    let msisdn = Msisdn::parse_lenient(request.id()).ok_or_else(|| request.not_found())?;
    let number = msisdn.to_string();
    // Only agents are known to other provinces.
    let everywhere = request.can(Permission::LossReport).then_some("true");
    let call = subscriber_view::rejections(&number).optional_query("everywhere", everywhere);
    let found = request.or_error_page(request.api().call(call).await)?;
    let title = format!("{} {}", request.t("被拒绝的购买", "Rejected purchases of"), msisdn.masked());
    let mut page = PageBuilder::new(&request, &title, &format!("{SUBSCRIBERS}/{number}/rejections"));
    page.quiet_button(request.t("← 返回用户", "← Subscriber"), request.record_link(SUBSCRIBERS, &number));
    add_rejections(&mut page, &found);
    Ok(page.render(None))
}

fn add_rejections(page: &mut PageBuilder<'_>, found: &RejectedPurchases) {
    let (request, lang) = (page.request, page.layout.lang);
    page.missing_provinces(&found.missing_provinces);
    let rows = found.rejections.iter().map(|rejection| {
        let row = &rejection.purchase;
        let (_, rule) =
            deciding_rule(request, &rejection.recorded_in, rejection.policy_version, rejection.rule.as_deref());
        let place = rejection.location.as_deref().map(|province| request.province_name(province));
        let reason = row.explanation.as_ref().map(|explanation| in_language(request, &explanation.sentence));
        let account = row.account_kind.map(|kind| kind.label(lang));
        let used = rejection.used.map(yuan).map(|used| lang.t(format!("已用 {used}"), format!("Used: {used}")));
        [
            // Only the subscriber's page can explain a purchase that has no order.
            product(request, row).link_if(row.order_id.as_deref().map(|id| request.record_link(ORDERS, id))),
            Cell::time(row.at).caption(place.unwrap_or_default()),
            row.amount.map_or_else(Cell::default, Cell::yuan).caption(account.unwrap_or_default()),
            Cell::maybe(reason),
            rejection.limit.map_or_else(Cell::default, Cell::yuan).caption(used.unwrap_or_default()),
            rule,
        ]
    });
    let headings = lang.t(
        ["商品", "时间与所在地", "金额", "原因", "限额或可用余额", "拒绝依据"],
        ["Product", "Time and location", "Amount", "Reason", "Limit or balance", "Deciding rule"],
    );
    let placeholder = lang.t("最近 30 天没有被拒绝的购买。", "No rejected purchases in the last 30 days.");
    page.table_or(Table::new(headings).with_rows(rows), placeholder);
}

fn add_sms(page: &mut PageBuilder<'_>, messages: &[SmsOverview]) {
    let lang = page.layout.lang;
    let rows = messages.iter().map(|sms| {
        let status = match sms.status {
            SmsStatus::Superseded => Cell::badge(lang.t("已过期，未发送", "Expired unsent"), Tone::Warn),
            other => other.badge(lang),
        };
        [
            Cell::text(sms.topic.label(lang)),
            Cell::time(sms.at),
            status.caption(sms.reason.as_deref().unwrap_or_default()),
        ]
    });
    let table = Table::new([lang.t("类别", "Topic"), lang.t("时间", "Time"), lang.t("状态", "Status")]);
    page.heading(lang.t("最近的短信", "Recent SMS"));
    page.table_or(
        table.with_rows(rows),
        lang.t(
            "没有短信记录。已送达的普通短信可能只保留几分钟。",
            "No records. Those of routine delivered SMS may be kept only for minutes.",
        ),
    );
    page.hint(lang.t("短信可能含验证码，因此不显示内容。", "The text is not shown, because it may contain a code."));
}
