//! The merchant's till page, terminals and printed signs.

use mpss_client::endpoints;
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_core::staff::built_in::add_sp_user;
use mpss_domain::AccountId;

use super::*;

/// A merchant with a product for at most one yuan, and a customer with ten yuan.
struct Shop {
    site: Site,
    product: String,
    account: AccountId,
}

impl Shop {
    async fn open(public_url: &str) -> Self {
        let site = Site::open_with(|settings| public_url.clone_into(&mut settings.portal.public_url)).await;
        let product = Self::new_merchant(&site).await;
        let account = site.node.open(local(1), Money::yuan(10)).await;
        Self { site, product, account }
    }

    /// Makes the built-in merchant user a user of a new merchant, and returns that merchant's product.
    async fn new_merchant(site: &Site) -> String {
        let product = site.node.open_amount_product(Scope::Local).await;
        Self::adopt(site, product).await
    }

    /// Makes the built-in merchant user a user of the merchant that sells `product`.
    async fn adopt(site: &Site, product: mpss_domain::ProductId) -> String {
        let sp = site.node.context.replica.read(|state| state.product(product).unwrap().terms().sp);
        add_sp_user(&site.node.context, sp).await.unwrap();
        product.to_string()
    }

    /// Registers a terminal, and returns its id.
    async fn register(&self, browser: &mut Browser<'_>, kind: &str) -> String {
        let form = [("name", "fruit stall"), ("kind", kind), ("product_id", self.product.as_str())];
        let response = browser.submit("/sp/terminals", "/sp/terminals", &form).await;
        assert_eq!(response.status, StatusCode::SEE_OTHER, "{}", response.text);
        response.location.split(['/', '?']).nth(3).unwrap().to_owned()
    }

    /// Issues a payment code of the customer.
    async fn code(&self, key: &str) -> String {
        let node = &self.site.node;
        let options = HttpOptions::new(&node.context.settings.http, Arc::new(String::new));
        let client = api(node.context.clone(), node.home.clone(), node.serving.clone(), options)
            .as_caller(Caller::new(CallerIdentity::Subscriber(local(1)), AuthMethod::Session), None);
        let call = endpoints::issue_payment_code(&self.account.to_string(), "20.00", TEST_PASSWORD).with_key(key);
        client.call(call).await.unwrap().payment_code
    }

    fn balance(&self) -> String {
        self.site.node.context.replica.read(|state| state.account(self.account).unwrap().available.to_string())
    }
}

/// Returns the URL that the form of the till page at `page` posts to, or that of its `action` for the same sale.
fn next_sale(page: &str, action: &str) -> String {
    let (path, query) = page.split_once('?').unwrap();
    format!("{path}{action}?sale={}", query.split('&').find_map(|pair| pair.strip_prefix("next=")).unwrap())
}

/// Charges at the till page at `page`, and returns the URL of the result.
async fn charge(browser: &mut Browser<'_>, page: &str, amount: &str, code: &str) -> String {
    let response = browser.submit(page, &next_sale(page, ""), &[("amount", amount), ("payment_code", code)]).await;
    assert_eq!(response.status, StatusCode::SEE_OTHER, "{}", response.text);
    response.location
}

#[tokio::test(start_paused = true)]
async fn sale_is_refused_corrected_paid_and_refunded_at_the_till() {
    let shop = Box::pin(Shop::open("")).await;
    let mut cashier = shop.site.staff_user("zhu").await;
    cashier.assert_contains("/sp/till", &["no web till"]).await;
    let till = format!("/sp/till/{}", shop.register(&mut cashier, "portal").await);
    assert_eq!(cashier.get("/sp/till").await.location, till);
    let (page, code) = (cashier.get(&till).await.location, shop.code("first").await);
    cashier.assert_contains(&page, &[&format!("action=\"{}\"", next_sale(&page, "")), "at most ¥1.00"]).await;

    let page = charge(&mut cashier, &page, "", &code).await;
    cashier.assert_contains(&page, &["data-status=\"invalid_amount\"", "Not paid"]).await;
    let page = charge(&mut cashier, &page, &code, "1").await;
    assert!(!page.contains(&code), "{page}");
    let page = charge(&mut cashier, &page, "1.01", &code).await;
    cashier.assert_contains(&page, &["data-status=\"amount_above_price\"", "value=\"1.01\""]).await;
    let forged = cashier.assert_contains(&page.replace("amount_above_price", "call+110"), &["not accepted"]).await;
    assert!(!forged.contains(">call 110"), "{forged}");
    assert_eq!(shop.balance(), "10.00");

    let paid = charge(&mut cashier, &page, "¥0.6", &code).await;
    let shown = cashier.assert_contains(&paid, &["data-status=\"paid\"", "¥0.60", &local(1).masked()]).await;
    assert!(!shown.contains(&local(1).to_string()) && !shown.contains(&code), "{shown}");
    assert_eq!(shop.balance(), "9.40");
    let orders = cashier.assert_contains("/sp/orders", &["href=\"/sp/orders/"]).await;
    let order = orders.split_once("href=\"/sp/orders/").unwrap().1.split_once('"').unwrap().0;
    cashier.assert_contains(&format!("/sp/orders/{order}"), &["Till or sign", "fruit stall"]).await;

    let refund = paid.replace('?', "/refund?");
    let too_much = cashier.submit(&paid, &refund, &[("amount", "0.61"), ("reason", "bruised")]).await;
    assert!(too_much.status.is_client_error() && too_much.text.contains("value=\"bruised\""), "{}", too_much.text);
    let done = cashier.submit(&paid, &refund, &[("amount", "0.10"), ("reason", "bruised")]).await.location;
    let shown = cashier.assert_contains(&done, &["data-status=\"partly_refunded\"", "value=\"0.50\""]).await;
    assert!(!shown.contains("<summary>Reverse"), "{shown}");
    assert_eq!(shop.balance(), "9.50");
    cashier.language = "zh";
    cashier.assert_contains(&done, &["退款已提交", "已部分退款"]).await;
}

#[tokio::test(start_paused = true)]
async fn code_pays_from_either_field_and_after_a_scanner_prefix() {
    let shop = Box::pin(Shop::open("")).await;
    let mut cashier = shop.site.staff_user("zhu").await;
    let till = format!("/sp/till/{}", shop.register(&mut cashier, "portal").await);
    let mut page = cashier.get(&till).await.location;
    for (amount, code, balance) in
        [("0.50", "]C0CODE", "9.50"), ("0.50CODE", "", "9.00"), ("1]Q1CODE", "", "8.00"), ("0.5CODE", "CODE", "7.50")]
    {
        let digits = shop.code(&format!("code-{}", balance.replace('.', ""))).await;
        page = charge(&mut cashier, &page, &amount.replace("CODE", &digits), &code.replace("CODE", &digits)).await;
        cashier.assert_contains(&page, &["data-status=\"paid\""]).await;
        assert_eq!(shop.balance(), balance, "{amount} {code}");
    }

    // Enter after the amount moves on to the code, and the sale keeps its reference.
    let asked = charge(&mut cashier, &page, "0.5", "").await;
    assert_eq!(next_sale(&asked, ""), next_sale(&page, ""));
    let shown =
        cashier.assert_contains(&asked, &["value=\"0.50\"", "inputmode=numeric autocomplete=off autofocus"]).await;
    assert!(!shown.contains("Not paid"), "{shown}");

    let other_wallet = "281234567890123456";
    let refused = charge(&mut cashier, &asked, &format!("0.50{other_wallet}"), "").await;
    assert!(!cashier.assert_contains(&refused, &["not a payment code"]).await.contains(other_wallet));
    assert_eq!(shop.balance(), "7.50");
}

#[tokio::test(start_paused = true)]
async fn sale_whose_answer_was_lost_is_found_charged_once_and_reversed() {
    let shop = Box::pin(Shop::open("")).await;
    let mut cashier = shop.site.staff_user("zhu").await;
    let till = format!("/sp/till/{}", shop.register(&mut cashier, "portal").await);
    let page = cashier.get(&till).await.location;
    charge(&mut cashier, &page, "0.60", &shop.code("first").await).await;

    // The cashier reloads the form, or sends it again with the customer's new code.
    let found = cashier.get(&page).await.location;
    cashier.assert_contains(&found, &["data-status=\"paid\"", "<summary>Reverse"]).await;
    let code = shop.code("second").await;
    let again = cashier.submit(&found, &next_sale(&page, ""), &[("amount", "0.70"), ("payment_code", &code)]).await;
    let shown = cashier.assert_contains(&again.location, &["Check the earlier sale", "¥0.60"]).await;
    assert!(!shown.contains("result good"), "{shown}");
    assert_eq!(shop.balance(), "9.40");

    let reversed = cashier.submit(&found, &found.replace('?', "/reversal?"), &[]).await.location;
    cashier.assert_contains(&reversed, &["data-status=\"reversed\""]).await;
    assert_eq!(shop.balance(), "10.00");
}

#[tokio::test(start_paused = true)]
async fn paid_sale_that_is_reloaded_later_is_not_shown_as_a_success() {
    let shop = Box::pin(Shop::open("")).await;
    let mut cashier = shop.site.staff_user("zhu").await;
    let till = format!("/sp/till/{}", shop.register(&mut cashier, "portal").await);
    let page = cashier.get(&till).await.location;
    let paid = charge(&mut cashier, &page, "0.60", &shop.code("first").await).await;
    cashier.assert_contains(&paid, &["result good"]).await;

    let (page, time) = paid.split_once("&shown=").unwrap();
    let later = format!("{page}&shown={}", time.parse::<u64>().unwrap() - 6_000);
    let shown = cashier.assert_contains(&later, &["Earlier sale", "¥0.60", &next_sale(page, "/reversal")]).await;
    assert!(!shown.contains("result good"), "{shown}");
}

#[tokio::test(start_paused = true)]
async fn sale_that_is_reversed_before_it_arrives_takes_no_money() {
    let shop = Box::pin(Shop::open("")).await;
    let mut cashier = shop.site.staff_user("zhu").await;
    let till = format!("/sp/till/{}", shop.register(&mut cashier, "portal").await);
    let page = cashier.get(&till).await.location;
    let (sale, reversal) = (next_sale(&page, ""), next_sale(&page, "/reversal"));
    cashier.assert_contains(&page, &[&reversal]).await;
    let unknown = cashier.get(&sale).await.location;
    let shown = cashier.assert_contains(&unknown, &["data-status=\"unknown\"", &reversal]).await;
    assert!(!shown.contains("name=\"payment_code\""), "{shown}");

    let reversed = cashier.submit(&page, &reversal, &[]).await.location;
    cashier.assert_contains(&reversed, &["data-status=\"cancelled\"", "name=\"payment_code\""]).await;
    let code = shop.code("late").await;
    let late = cashier.submit(&reversed, &sale, &[("amount", "0.60"), ("payment_code", &code)]).await;
    cashier.assert_contains(&late.location, &["data-status=\"sale_reversed\""]).await;
    assert_eq!(shop.balance(), "10.00");
}

#[tokio::test(start_paused = true)]
async fn token_of_a_device_is_shown_once_and_ends_with_its_block() {
    let shop = Box::pin(Shop::open("")).await;
    let mut merchant = shop.site.staff_user("zhu").await;
    let shown = merchant.get("/sp/terminals").await;
    let (form_token, request_id) = (shown.field("form_token"), shown.field("request_id"));
    let form = [
        ("form_token", form_token.as_str()),
        ("request_id", request_id.as_str()),
        ("name", "gate"),
        ("kind", "device"),
        ("product_id", shop.product.as_str()),
    ];
    let first = merchant.post("/sp/terminals", &form).await;
    assert_eq!((first.status, first.cache.as_str()), (StatusCode::OK, "no-store"), "{}", first.text);
    let token = first.text.split_once("<code>").unwrap().1.split_once('<').unwrap().0;
    let digest = mpss_secrets::staff_keys::digest(token);
    let device = || shop.site.node.context.replica.read(|state| state.terminal_with(&digest));
    let id = device().unwrap().to_string();
    let again = merchant.post("/sp/terminals", &form).await.text;
    assert!(again.contains("cannot be shown again") && again.contains(&id) && !again.contains("<code>"), "{again}");
    let page = format!("/sp/terminals/{id}");
    assert!(!merchant.assert_contains(&page, &["In use", "/tasks/block_terminal"]).await.contains(token));
    merchant.get(&format!("/sp/till/{id}")).await.assert_error(404, "not_found");

    let done = merchant.submit(&page, "/tasks/block_terminal", &[("id", &id), ("back", &page)]).await.location;
    let shown = merchant.assert_contains(&done, &["takes no more payments", ">Blocked<"]).await;
    assert!(!shown.contains("/tasks/block_terminal") && device().is_none(), "{shown}");
}

#[tokio::test(start_paused = true)]
async fn sign_is_printed_only_with_the_portals_address_and_until_it_is_blocked() {
    for public_url in ["https://pay.test/", ""] {
        let shop = Box::pin(Shop::open(public_url)).await;
        let fixed = shop.site.node.product_for(Application::PayPerUse, Scope::Local).await;
        let shop = Shop { product: Shop::adopt(&shop.site, fixed).await, ..shop };
        let mut merchant = shop.site.staff_user("zhu").await;
        let id = shop.register(&mut merchant, "sign").await;
        let sign = format!("/sp/terminals/{id}/sign");
        merchant.assert_contains(&format!("/sp/terminals/{id}"), &[&sign, "QR sign"]).await;
        let shown = merchant.assert_contains(&sign, &[]).await;
        let url = format!("https://pay.test/pay/{id}");
        for part in [url.as_str(), "Scan to pay ¥1.00", "<div class=\"code\"><svg", "fruit stall"] {
            assert_eq!(shown.contains(part), !public_url.is_empty(), "{part}: {shown}");
        }
        assert_eq!(shown.contains("portal.public_url"), public_url.is_empty(), "{shown}");
        merchant.submit(&sign, "/tasks/block_terminal", &[("id", &id)]).await;
        merchant.get(&sign).await.assert_error(422, "terminal_blocked");
    }
}

#[tokio::test(start_paused = true)]
async fn terminals_of_another_merchant_are_not_found() {
    let shop = Box::pin(Shop::open("https://pay.test")).await;
    let mut owner = shop.site.staff_user("zhu").await;
    let (till, sign) = (shop.register(&mut owner, "portal").await, shop.register(&mut owner, "sign").await);
    Shop::new_merchant(&shop.site).await;
    let (mut rival, code) = (shop.site.staff_user("zhu").await, shop.code("code").await);
    let list = rival.assert_contains("/sp/terminals", &["No tills or signs"]).await;
    assert!(!list.contains(&shop.product), "{list}");
    for path in [format!("/sp/till/{till}"), format!("/sp/terminals/{till}"), format!("/sp/terminals/{sign}/sign")] {
        rival.get(&path).await.assert_error(404, "terminal_not_found");
        shop.site.browser().get(&path).await.assert_error(401, "not_signed_in");
    }
    for action in ["", "/reversal", "/refund"] {
        let (path, form) =
            (format!("/sp/till/{till}{action}?sale=r1"), [("amount", "0.60"), ("payment_code", code.as_str())]);
        rival.submit("/sp/terminals", &path, &form).await.assert_error(404, "terminal_not_found");
    }
    assert_eq!(shop.balance(), "10.00");
}
