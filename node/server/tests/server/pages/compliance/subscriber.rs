//! The subscriber's pages for real names, tills, step-up authentication, automatic limits and disclosures.

use mpss_core::home::ConfirmBinding;
use mpss_domain::compliance::disclosures::AgreementText;
use mpss_domain::compliance::tills::{TerminalKind, TerminalTerms};
use mpss_domain::policy::ApplyPolicy;
use mpss_domain::rails::funding::Card;
use mpss_domain::{Effect, EffectId, SmsContent};
use mpss_partners::identity::Citizen;
use mpss_secrets::code_digits::CodeDigits;

use super::*;

const NAME: &str = "欧阳晓岚";
const ID_NUMBER: &str = "440106199003077318";
const PASSWORD: (&str, &str) = ("payment_password", TEST_PASSWORD);
const AWAITS_CODE: &str = "data-status=\"awaiting_confirmation\"";

/// Opens a site whose policy has the keys and values of `words`.
async fn site_with(words: &str) -> Site {
    let site = Box::pin(Site::open()).await;
    let command = Command::ApplyPolicy(Box::new(ApplyPolicy::of(words)));
    assert_eq!(site.node.propose(command).await.outcome, Outcome::Done);
    site
}

fn balance(site: &Site) -> Money {
    let wallet = |state: &State| state.subscriber(local(1)).unwrap().accounts.into_iter().flatten().next().unwrap();
    site.node.context.replica.read(|state| state.account(wallet(state)).unwrap().available)
}

/// Returns the code of the newest step-up SMS, plus `offset`.
fn step_up_code(site: &Site, offset: u32) -> String {
    let code = site.node.context.replica.read(|state| {
        let codes = state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
            Effect::Sms {
                content:
                    SmsContent::ConfirmStepUp { code, .. }
                    | SmsContent::ConfirmTransfer { code, .. }
                    | SmsContent::ConfirmWithdrawal { code, .. },
                ..
            } => Some(*code),
            _ => None,
        });
        codes.last()
    });
    format!("{:06}", (code.unwrap() + offset) % 1_000_000)
}

/// Returns the text between the first `start` and the next `end`.
fn between<'a>(page: &'a str, start: &str, end: &str) -> &'a str {
    let (_, rest) = page.split_once(start).unwrap_or_else(|| panic!("no {start}: {page}"));
    rest.split_once(end).unwrap().0
}

/// Submits a transfer to the second subscriber.
async fn transfer(browser: &mut Browser<'_>, amount: &str) -> PageResponse {
    let payee = local(2).to_string();
    let page = format!("/transfer?payee_msisdn={payee}&amount={amount}");
    browser.submit(&page, "/transfer", &[("payee_msisdn", payee.as_str()), ("amount", amount), PASSWORD]).await
}

/// Loads the page that renews itself, and returns the digits of its code.
async fn shown_code(browser: &mut Browser<'_>, url: &str) -> String {
    let page = browser.assert_contains(url, &["http-equiv=\"refresh\"", "viewBox=\"0 0 154 40\"", "¥200.00"]).await;
    between(&page, "</div>\n<b>", "</b>").replace(' ', "")
}

#[tokio::test(start_paused = true)]
async fn rejected_transfer_leads_to_the_identity_check_which_echoes_no_document() {
    let site = site_with("persons.starting_tier=anonymous persons.spending.enabled=true").await;
    let citizen = Citizen { name: NAME.to_owned(), sources: 3, msisdns: vec![local(1).to_string()], valid_until: None };
    site.node.identity.set_citizen(ID_NUMBER, citizen);
    site.node.open(local(2), Money::ZERO).await;
    let mut browser = site.signed_in(1).await;
    let refused = transfer(&mut browser, "5").await;
    refused.assert_error(422, "identity_required");
    assert!(refused.text.contains("id=\"remedy\" href=\"/identity\""), "{}", refused.text);
    let before = ["data-tier=\"anonymous\"", "cannot send transfers", "3 of the outside sources", "¥1,000.00"];
    browser.assert_contains("/identity", &before).await;

    let is_echoed = |page: &str| ["晓岚", "李四", "19900307"].iter().any(|secret| page.contains(secret));
    for (name, number, status, code, shown) in [
        (NAME, "440106199003077319", 400, "invalid_value", "id=\"id_number-wrong\">This ID number is not valid"),
        ("李四", ID_NUMBER, 422, "identity_differs", "Attempts left today: 4"),
    ] {
        let page = browser.submit("/identity", "/identity", &[("full_name", name), ("id_number", number)]).await;
        page.assert_error(status, code);
        assert!(page.text.contains(shown) && !is_echoed(&page.text), "{}", page.text);
    }
    let form = [("full_name", NAME), ("id_number", ID_NUMBER), ("valid_until", "2040-01-31")];
    let url = browser.submit("/identity", "/identity", &form).await.location;
    let after = ["is confirmed", "data-tier=\"basic\"", "**岚", "2040-01-31", "5 of the outside sources", "3 did so"];
    assert!(!is_echoed(&browser.assert_contains(&url, &after).await));
    assert_eq!(transfer(&mut browser, "5").await.status, StatusCode::SEE_OTHER);
    browser.language = "zh";
    browser.assert_contains("/identity", &["Ⅱ类账户", "您已通过3个"]).await;
    site.browser().get("/identity").await.assert_error(401, "not_signed_in");
}

#[tokio::test(start_paused = true)]
async fn password_free_code_survives_reloads_is_renewed_and_leads_to_its_order() {
    let site = site_with("tills.password_free_daily=900.00").await;
    let product = site.node.product_for(Application::PayPerUse, Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    // Codes are renewed at multiples of 45 s.
    site.node.advance_time(45_000 - site.node.context.env.clock.wall_ms() % 45_000).await;
    let url = browser.get("/pay-code").await.location;
    let first = shown_code(&mut browser, &url).await;
    let commands = site.node.commands();
    assert_eq!(shown_code(&mut browser, &url).await, first);
    assert_eq!(site.node.commands(), commands, "a reload only reads");
    site.node.advance_time(45_000).await;
    let second = shown_code(&mut browser, &url).await;
    assert_ne!(second, first);

    let code = CodeDigits::parse(&second).unwrap();
    let sale = site.node.till_sale(product, code).await;
    let outcome = Box::pin(site.node.serving.place_by_code(site.node.request(), sale)).await.unwrap().outcome;
    let Outcome::Order(order) = outcome else { panic!("{outcome:?}") };
    assert_eq!(browser.get(&url).await.location, format!("/orders/{order}"));
    let url = browser.get("/pay-code").await.location;
    assert_ne!(shown_code(&mut browser, &url).await, second);

    site.node.advance_time(600_000).await;
    let page = browser.assert_contains(&url, &["action=\"/pay-code\"", "Start a new period"]).await;
    assert!(!page.contains("class=\"bars\"") && !page.contains("http-equiv"), "{page}");
}

#[tokio::test(start_paused = true)]
async fn password_free_codes_are_turned_on_only_with_the_password() {
    let site = site_with("tills.password_free_daily=900.00").await;
    let mut browser = site.signed_in(1).await;
    assert_eq!(browser.submit("/pay-code?with=password", "/pay-code/disable", &[]).await.location, "/pay-code");
    let guess = browser.submit("/pay-code", "/pay-code/enable", &[("payment_password", "000001")]).await;
    guess.assert_error(422, "wrong_password");
    browser.assert_contains("/pay-code", &["Turn on", "¥900.00"]).await;
    browser.submit("/pay-code", "/pay-code/enable", &[PASSWORD]).await;
    let url = browser.get("/pay-code").await.location;
    shown_code(&mut browser, &url).await;
}

#[tokio::test(start_paused = true)]
async fn sign_is_paid_by_a_guest_and_after_a_sign_in_that_returns_to_it() {
    let site = site_with("tills.sign_daily=1.00").await;
    site.node.open(local(1), Money::yuan(50)).await;
    let product = site.node.open_amount_product(Scope::Local).await;
    let sp = site.node.context.replica.read(|state| state.product(product).unwrap().terms().sp);
    let kind = TerminalKind::Sign;
    let terms = TerminalTerms { sp, name: "east gate".to_owned(), kind, product, roaming_product: None };
    let outcome = site.node.propose(Command::RegisterTerminal(Box::new(terms))).await.outcome;
    let Outcome::Terminal(sign) = outcome else { panic!("{outcome:?}") };
    let path = format!("/pay/{sign}");
    let number = local(1).to_string();
    let mut guest = site.browser();
    assert_eq!(guest.get("/pay/nothing").await.status, StatusCode::NOT_FOUND);
    let form = |password| [("msisdn", number.as_str()), ("amount", "0.30"), ("payment_password", password)];
    guest.submit(&path, &path, &form("000001")).await.assert_error(422, "wrong_password");
    let order = guest.submit(&path, &path, &form(TEST_PASSWORD)).await.location;
    guest.assert_contains(&order, &["data-status=\"delivered\"", "¥0.30", "<dd>east gate</dd>"]).await;

    let mut browser = site.browser();
    let page = browser.assert_contains(&path, &["an SP", "east gate"]).await;
    let next = browser.get(between(&page, "id=\"sign-in\" href=\"", "\"")).await.field("mpss-next");
    let form = [("msisdn", number.as_str()), PASSWORD, ("mpss-next", next.as_str())];
    assert_eq!(browser.submit("/sign-in", "/sign-in", &form).await.location, path);
    assert_eq!(browser.get("/sign-in?mpss-next=//evil.test").await.location, "/");
    assert!(browser.submit(&path, &path, &[("amount", "0.70"), PASSWORD]).await.location.starts_with("/orders/"));
    let refused = browser.submit(&path, &path, &[("amount", "0.01"), PASSWORD]).await;
    refused.assert_error(422, "sign_limit_exceeded");
    assert!(refused.text.contains("href=\"/pay-code?with=password\""), "{}", refused.text);
    assert!(refused.text.contains("id=\"amount-wrong\""), "{}", refused.text);
    assert_eq!(balance(&site), Money::yuan(49));
}

#[tokio::test(start_paused = true)]
async fn product_with_an_open_amount_says_that_an_order_pays_the_full_price() {
    let site = site_with("tills.sign_daily=100.00").await;
    let product = site.node.open_amount_product(Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    browser.assert_contains(&format!("/products/{product}"), &["pays the full price shown"]).await;
    browser.buy(product).await;
    assert_eq!(balance(&site), Money::yuan(49));
}

#[tokio::test(start_paused = true)]
async fn form_that_is_shown_again_after_a_lost_answer_pays_once() {
    let site = site_with("tills.sign_daily=100.00").await;
    site.node.open(local(2), Money::ZERO).await;
    let product = site.node.open_amount_product(Scope::Local).await;
    let sp = site.node.context.replica.read(|state| state.product(product).unwrap().terms().sp);
    let kind = TerminalKind::Sign;
    let terms = TerminalTerms { sp, name: "east gate".to_owned(), kind, product, roaming_product: None };
    let outcome = site.node.propose(Command::RegisterTerminal(Box::new(terms))).await.outcome;
    let Outcome::Terminal(sign) = outcome else { panic!("{outcome:?}") };
    let sign_page = format!("/pay/{sign}");
    let payee = local(2).to_string();
    let mut browser = site.signed_in(1).await;
    for (path, left) in [(sign_page.as_str(), 49), ("/transfer", 48)] {
        let shown = browser.get(&sign_page).await;
        let (token, id) = (shown.field("form_token"), shown.field("request_id"));
        let form = [("form_token", token.as_str()), ("amount", "1"), ("payee_msisdn", payee.as_str())];
        let first = browser.post(path, &[form[0], form[1], form[2], ("request_id", id.as_str()), PASSWORD]).await;
        assert_eq!(first.status, StatusCode::SEE_OTHER, "{}", first.text);

        let without_password = browser.post(path, &[form[0], form[1], form[2], ("request_id", id.as_str())]).await;
        without_password.assert_error(400, "invalid_password");
        let id = without_password.field("request_id");
        let again = browser.post(path, &[form[0], form[1], form[2], ("request_id", id.as_str()), PASSWORD]).await;
        assert_eq!((again.location, balance(&site)), (first.location, Money::yuan(left)));
    }
}

#[tokio::test(start_paused = true)]
async fn stepped_up_purchase_and_transfer_are_paid_only_by_their_codes() {
    let site = site_with("step_up.enabled=true step_up.sms_above=0.50").await;
    let product = site.node.product(Scope::Local).await;
    let (mut browser, mut payee) = (site.signed_in(1).await, site.signed_in(2).await);
    let order = browser.buy(product).await;
    let confirm = format!("{order}/confirm");
    browser.assert_contains(&order, &[AWAITS_CODE, confirm.as_str()]).await;
    assert_eq!(balance(&site), Money::yuan(50));
    browser.submit(&order, &confirm, &[("code", step_up_code(&site, 0).as_str())]).await;
    assert_eq!(balance(&site), Money::yuan(49));

    for (decision, status, left) in [("refuse", "returned", 49), ("agree", "completed", 29)] {
        refill_rate_limits().await;
        let path = transfer(&mut browser, "20").await.location;
        let confirm = format!("{path}/confirm");
        let code = step_up_code(&site, 0);
        let wrong = step_up_code(&site, 1);
        let page = browser.assert_contains(&path, &[AWAITS_CODE, confirm.as_str()]).await;
        assert!(!page.contains("http-equiv"), "a reload would discard the code: {page}");
        let form = [("code", code.as_str()), ("decision", decision)];
        payee.submit("/accounts", &confirm, &form).await.assert_error(404, "not_found");
        browser.submit(&path, &confirm, &[("code", wrong.as_str())]).await.assert_error(422, "wrong_code");
        assert_eq!(browser.submit(&path, &confirm, &form).await.location, path);
        browser.assert_contains(&path, &[format!("data-status=\"{status}\"").as_str()]).await;
        assert_eq!(balance(&site), Money::yuan(left));
    }
}

#[tokio::test(start_paused = true)]
async fn accounts_page_explains_the_automatic_limit() {
    let site = site_with("automatic_limits.enabled=true").await;
    let page = site.signed_in(1).await.assert_contains("/accounts", &["¥0.00 / ¥500.00"]).await;
    let section = between(&page, "id=\"automatic-limit\"", "</section>");
    assert!(["D · 10%", "¥500.00", "¥5,000.00"].iter().all(|part| section.contains(part)), "{section}");
}

#[tokio::test(start_paused = true)]
async fn visitor_reads_the_disclosures_and_the_agreement_of_an_opening() {
    let site = site_with(
        "disclosures.operator.licence=Z2026044000019 disclosures.fees.enabled=true disclosures.fees.shopping.ppm=6000",
    )
    .await;
    let mut guest = site.browser();
    let parts = ["Z2026044000019", "<td>0.6%</td>", "No recent result", "id=\"privacy\"", "<td>¥5,000.00</td>"];
    guest.assert_contains("/about", &parts).await;
    guest.assert_contains("/open", &["href=\"/about/agreements/1\""]).await;
    let page = guest.assert_contains("/about/agreements/1", &["1. The parties.", "Active"]).await;
    assert!(!page.contains("action=\"/agreement\""), "{page}");
    guest.get("/about/agreements/2").await.assert_error(404, "service_agreement_not_found");
    guest.language = "zh";
    let page = guest.assert_contains("/about", &["客户备付金", "商户标准费率"]).await;
    assert!(!page.contains("Client money"), "{page}");
}

#[tokio::test(start_paused = true)]
async fn new_agreement_is_offered_at_each_sign_in_until_it_is_accepted() {
    let site = site_with("disclosures.operator.licence=Z2026044000019").await;
    let mut browser = site.signed_in(1).await;
    let text = |zh: &str, en: &str| AgreementText { zh: vec![zh.to_owned()], en: vec![en.to_owned()] };
    let (text, changes) = (text("新条款", "<i>New terms"), text("修改了挂失条款", "Loss reports"));
    let publication = command::PublishServiceAgreement { text, changes, first_day: None };
    site.node.propose(Command::PublishServiceAgreement(Box::new(publication))).await;
    browser.assert_contains("/", &["href=\"/agreement\""]).await;

    let (mut browser, number) = (site.browser(), local(1).to_string());
    let form = [("msisdn", number.as_str()), PASSWORD, ("mpss-next", "/orders")];
    let url = browser.submit("/sign-in", "/sign-in", &form).await.location;
    browser.assert_contains(&url, &["&#60;i&#62;New terms", "Loss reports", "id=\"later\" href=\"/orders\""]).await;
    let (shown, other) = (browser.get(&url).await.field("sha256"), "0".repeat(64));
    let stale = browser.submit(&url, "/agreement", &[("version", "2"), ("sha256", other.as_str())]).await;
    stale.assert_error(422, "service_agreement_changed");
    let form = [("version", "2"), ("sha256", shown.as_str()), ("mpss-next", "/orders")];
    assert_eq!(browser.submit(&url, "/agreement", &form).await.location, "/orders");
    browser.assert_contains("/agreement", &["at opening", "href=\"/about/agreements/2\""]).await;
    assert_eq!(site.browser().sign_in(local(1), TEST_PASSWORD).await.location, "/");
}

#[tokio::test(start_paused = true)]
async fn withdrawal_needs_an_identity_a_card_and_the_sms_code() {
    let site = Box::pin(Site::open()).await;
    let citizen = Citizen { name: NAME.to_owned(), sources: 3, msisdns: vec![local(1).to_string()], valid_until: None };
    site.node.identity.set_citizen(ID_NUMBER, citizen);
    let action = format!("/accounts/{}/withdraw", site.node.open(local(1), Money::yuan(500)).await);
    let mut browser = site.browser();
    browser.sign_in(local(1), TEST_PASSWORD).await;
    let without_card = browser.assert_contains("/accounts", &["You have no linked bank card"]).await;
    assert!(!without_card.contains(&action));
    let form = [("amount", "300"), PASSWORD];
    browser.submit("/accounts", &action, &form).await.assert_error(422, "identity_required");
    browser.submit("/identity", "/identity", &[("full_name", NAME), ("id_number", ID_NUMBER)]).await;
    browser.submit("/accounts", &action, &form).await.assert_error(422, "no_bank_account");

    let [bank, token, last_four] = ["01020000", "6212345600001234", "1234"].map(str::to_owned);
    let card = Card { bank, token, last_four, pre_freeze: false, bank_name: None };
    site.node.propose(Command::BindCard(command::BindCard { msisdn: local(1), card, code: 1 })).await;
    let password = mpss_test_province::password(TEST_PASSWORD);
    let binding = ConfirmBinding { msisdn: local(1), code: 1, password, per_payment_limit: None, daily_limit: None };
    site.node.home.confirm_binding(site.node.request(), binding).await.unwrap();
    let asked = browser.submit("/accounts", &action, &form).await;
    assert_eq!(asked.status, StatusCode::OK);
    assert!(asked.text.contains("name=\"sms_code\"") && asked.text.contains("value=\"300\""), "{}", asked.text);

    let [right, wrong] = [0, 1].map(|offset| step_up_code(&site, offset));
    browser
        .submit("/accounts", &action, &[form[0], PASSWORD, ("sms_code", &wrong)])
        .await
        .assert_error(422, "wrong_code");
    browser.submit("/accounts", &action, &[form[0], PASSWORD, ("sms_code", &right)]).await;
    browser.assert_contains("/accounts", &["Latest withdrawal", "Being paid"]).await;
    assert_eq!(balance(&site), Money::yuan(200));
}
