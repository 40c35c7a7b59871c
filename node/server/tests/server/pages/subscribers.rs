//! The subscriber's pages.

use super::*;

#[tokio::test(start_paused = true)]
async fn five_wrong_passwords_lock_the_number() {
    let site = Site::open().await;
    site.node.open(local(1), Money::yuan(50)).await;
    let mut browser = site.browser();
    for _ in 0..5 {
        browser.sign_in(local(1), "000001").await.assert_error(422, "wrong_password");
    }
    browser.sign_in(local(1), TEST_PASSWORD).await.assert_error(429, "password_locked");
    // An unregistered number gives the same error.
    browser.sign_in(local(2), TEST_PASSWORD).await.assert_error(422, "wrong_password");
    assert_eq!(browser.get("/accounts").await.status, StatusCode::UNAUTHORIZED);
}

#[tokio::test(start_paused = true)]
async fn resubmitted_checkout_creates_one_order() {
    let site = Site::open().await;
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    let shown = browser.get(&format!("/products/{product}")).await;
    let (token, id) = (shown.field("form_token"), shown.field("request_id"));
    let form = [
        ("form_token", token.as_str()),
        ("request_id", id.as_str()),
        ("quantity", "2"),
        ("how", "password"),
        ("payment_password", TEST_PASSWORD),
    ];
    let path = format!("/products/{product}/buy");
    let (first, second) = (browser.post(&path, &form).await, browser.post(&path, &form).await);
    assert_eq!(first.status, StatusCode::SEE_OTHER, "{}", first.text);
    assert_eq!(first.location, second.location);
    assert_eq!(site.orders(), 1);
    let balance = browser.get("/accounts").await.text;
    assert!(balance.contains("48.00"), "{balance}");
    // Resubmitting with another quantity keeps the first order and reports the conflict.
    let other = form.map(|(name, value)| (name, if name == "quantity" { "3" } else { value }));
    let rejected = browser.post(&path, &other).await;
    rejected.assert_error(422, "duplicate_request");
    assert!(
        rejected.text.contains("This form was already submitted") && rejected.field("request_id") != id,
        "{}",
        rejected.text
    );
    assert_eq!(site.orders(), 1);
    // A reloaded page has a new request id.
    browser.buy(product).await;
    assert_eq!(site.orders(), 2);
}

#[tokio::test(start_paused = true)]
async fn checkout_error_marks_field_and_keeps_input() {
    let site = Site::open().await;
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    let (page, path) = (format!("/products/{product}"), format!("/products/{product}/buy"));
    let wrong = [("quantity", "3"), ("how", "password"), ("payment_password", "864207")];
    let response = browser.submit(&page, &path, &wrong).await;
    response.assert_error(422, "wrong_password");
    assert!(
        response.text.contains("id=\"payment_password-wrong\"") && response.text.contains("value=\"3\""),
        "{}",
        response.text
    );
    assert!(!response.text.contains("864207"), "a password is never shown again");
    let too_expensive = [("quantity", "60"), ("how", "password"), ("payment_password", TEST_PASSWORD)];
    browser.submit(&page, &path, &too_expensive).await.assert_error(422, "insufficient_funds");
}

#[tokio::test(start_paused = true)]
async fn foreign_record_returns_404() {
    let site = Site::open().await;
    let product = site.node.product_for(Application::Ticketing, Scope::Local).await;
    let mut owner = site.signed_in(1).await;
    let order = owner.buy(product).await;
    assert_eq!(owner.get(&order).await.status, StatusCode::OK);
    let account = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().accounts);
    let account = account.into_iter().flatten().next().unwrap();
    let statement = format!("/accounts/{account}");
    assert_eq!(owner.get(&statement).await.status, StatusCode::OK);
    let mut other = site.signed_in(2).await;
    for path in [order.as_str(), statement.as_str()] {
        other.get(path).await.assert_error(404, "not_found");
        site.browser().get(path).await;
    }
    assert_eq!(site.browser().get(&order).await.status, StatusCode::NOT_FOUND);
    let before = site.node.commands();
    for path in [format!("{order}/cards"), format!("{order}/confirm"), format!("{statement}/freeze")] {
        let response =
            other.submit("/accounts", &path, &[("payment_password", TEST_PASSWORD), ("code", "123456")]).await;
        response.assert_error(404, "not_found");
    }
    assert_eq!(site.node.commands(), before, "nothing moved");
}

#[tokio::test(start_paused = true)]
async fn roaming_subscriber_buys_as_guest_but_cannot_sign_in() {
    let site = Site::open().await;
    let product = site.node.product(Scope::Roaming).await;
    let (number, mut browser) = (visitor(1).to_string(), site.browser());
    browser.sign_in(visitor(1), TEST_PASSWORD).await.assert_error(422, "not_home");
    let catalogue = browser.get(&format!("/?number={number}")).await;
    assert!(catalogue.text.contains(&product.to_string()) && catalogue.text.contains("Sichuan"), "{}", catalogue.text);
    let page = format!("/products/{product}?number={number}");
    let form = [("msisdn", number.as_str()), ("how", "password"), ("payment_password", TEST_PASSWORD)];
    let response = browser.submit(&page, &format!("/products/{product}/buy"), &form).await;
    assert_eq!(response.status, StatusCode::SEE_OTHER, "{}", response.text);
    assert_eq!(browser.get(&response.location).await.status, StatusCode::OK);
    assert_eq!(site.browser().get(&response.location).await.status, StatusCode::NOT_FOUND, "another browser");
    browser.get("/accounts").await.assert_error(401, "not_signed_in");
}

#[tokio::test(start_paused = true)]
async fn account_is_frozen_and_unfrozen_with_password() {
    let site = Site::open().await;
    let mut browser = site.signed_in(1).await;
    let account = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().accounts);
    let account = account.into_iter().flatten().next().unwrap();
    let freeze = format!("/accounts/{account}/freeze");
    browser.submit("/accounts", &freeze, &[("payment_password", "000001")]).await.assert_error(422, "wrong_password");
    let frozen = browser
        .submit("/accounts", &freeze, &[("payment_password", TEST_PASSWORD), ("unfreeze_on", "2099-01-02")])
        .await;
    assert_eq!(frozen.location, "/accounts", "{}", frozen.text);
    assert!(browser.get("/accounts").await.text.contains("2099-01-02 00:00:00"));
    let unfrozen = browser
        .submit("/accounts", &format!("/accounts/{account}/unfreeze"), &[("payment_password", TEST_PASSWORD)])
        .await;
    assert_eq!(unfrozen.location, "/accounts", "{}", unfrozen.text);
    assert!(browser.get("/accounts").await.text.contains("Active"));
}

#[tokio::test(start_paused = true)]
async fn frozen_account_is_disabled_at_checkout_without_fallback() {
    let site = Site::open().await;
    let product = site.node.product_for(Application::Ticketing, Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    let account = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().accounts);
    let account = account.into_iter().flatten().next().unwrap();
    browser.submit("/accounts", &format!("/accounts/{account}/freeze"), &[("payment_password", TEST_PASSWORD)]).await;
    let page = browser.get(&format!("/products/{product}")).await.text;
    let choice = page.split("<label").find(|part| part.contains("value=\"virtual\"")).expect("the account is there");
    assert!(choice.contains("disabled") && choice.contains("Frozen"), "{choice}");
    let chosen = page.lines().any(|line| line.contains("name=\"account_kind\"") && line.contains("checked"));
    assert!(!chosen, "nothing is chosen in its place: {page}");
    let form = [("how", "password"), ("payment_password", TEST_PASSWORD), ("account_kind", "virtual")];
    let response = browser.submit(&format!("/products/{product}"), &format!("/products/{product}/buy"), &form).await;
    assert!(response.status != StatusCode::SEE_OTHER && response.text.contains("account_frozen"), "{}", response.text);
}

#[tokio::test(start_paused = true)]
async fn cross_site_link_and_reloaded_post_target_reach_the_page() {
    let site = Site::open().await;
    let order = "/orders/O20261223000000000-44-00000";
    let mut guest = site.browser();
    guest.get(order).await.assert_error(404, "not_signed_in");
    guest.get("/orders/nothing").await.assert_error(404, "not_found");
    let reloaded = guest.get("/products/P1/buy").await;
    assert_eq!((reloaded.status, reloaded.location.as_str()), (StatusCode::SEE_OTHER, "/products/P1"));

    // Browsers send no cookies on cross-site navigation, so the page reloads itself to get them.
    let mut browser = site.signed_in(1).await;
    browser.cross_site = true;
    let linked = browser.get("/?lang=en").await;
    assert_eq!((linked.status, linked.set_cookies.len()), (StatusCode::OK, 0), "an open form stays valid");
    assert!(linked.text.contains("content=\"0;url=/?lang=en\""), "{}", linked.text);
    assert!(browser.get("/?lang=en").await.text.contains("Available balance"));
}

#[tokio::test(start_paused = true)]
async fn product_page_prompts_guest_for_number() {
    let site = Site::open().await;
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.browser();
    let prompt = browser.get(&format!("/products/{product}")).await;
    assert_eq!(prompt.status, StatusCode::OK);
    for (typed, status) in [("110", StatusCode::UNPROCESSABLE_ENTITY), (&local(1).to_string(), StatusCode::OK)] {
        let response = browser.get(&format!("/products/{product}?number={typed}")).await;
        assert_eq!(response.status, status, "{typed}: {}", response.text);
        assert_eq!(response.text.contains("type=\"tel\" name=\"number\""), typed == "110", "a field to type one");
    }
    assert!(prompt.text.contains("name=\"number\""), "{}", prompt.text);
}
