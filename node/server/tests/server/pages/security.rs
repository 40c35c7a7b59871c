//! Sessions, CSRF protection, headers and escaping.

use mpss_domain::command;

use super::*;

#[tokio::test(start_paused = true)]
async fn forged_form_is_rejected_without_effect() {
    let site = Site::open().await;
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    let shown = browser.get(&format!("/products/{product}")).await;
    let (token, id) = (shown.field("form_token"), shown.field("request_id"));
    let mut other = site.signed_in(2).await;
    let foreign = other.get("/accounts").await.field("form_token");
    let path = format!("/products/{product}/buy");
    let rest = [("request_id", id.as_str()), ("how", "password"), ("payment_password", TEST_PASSWORD)];
    let before = site.node.commands();
    for wrong in ["", &foreign, &token[1..]] {
        let form: Vec<_> = rest.into_iter().chain([("form_token", wrong)]).collect();
        browser.post(&path, &form).await.assert_error(403, "form_token_invalid");
    }
    let form: Vec<_> = rest.into_iter().chain([("form_token", token.as_str())]).collect();
    for origin in ["http://evil.test", "null", "http://portal.test.evil.test"] {
        browser.origin = Some(origin.to_owned());
        browser.post(&path, &form).await.assert_error(403, "form_token_invalid");
    }
    assert_eq!(site.node.commands(), before, "nothing moved");
    // Old phones send no `Origin`; the CSRF token suffices.
    browser.origin = None;
    assert_eq!(browser.post(&path, &form).await.status, StatusCode::SEE_OTHER);
}

#[tokio::test(start_paused = true)]
async fn cookies_are_host_only_and_http_only() {
    for (secure, prefix) in [(true, "__Host-mpss-44-"), (false, "mpss-44-")] {
        let mut site = Site::open().await;
        if secure {
            site.switch_to_production();
        }
        site.node.open(local(1), Money::yuan(1)).await;
        let mut browser = site.browser();
        let response = browser.sign_in(local(1), TEST_PASSWORD).await;
        let cookie = response.set_cookies.iter().find(|cookie| cookie.contains("subscriber=")).unwrap();
        assert!(cookie.starts_with(prefix) && cookie.contains("; Secure") == secure, "{cookie}");
        for flag in ["; HttpOnly", "; SameSite=Strict", "; Path=/"] {
            assert!(cookie.contains(flag), "{cookie}");
        }
        assert!(!cookie.contains(&local(1).to_string()), "the cookie is encrypted");
        let page = browser.get("/accounts").await;
        assert_eq!(page.cache, "no-store");
        assert!(page.policy.starts_with("default-src 'none'; style-src 'self'"), "{}", page.policy);
        browser.submit("/accounts", "/sign-out", &[]).await;
        browser.get("/accounts").await.assert_error(401, "not_signed_in");
    }
}

#[tokio::test(start_paused = true)]
async fn session_is_invalid_after_timeout_key_change_or_password_change() {
    let site = Site::open().await;
    let mut browser = site.signed_in(1).await;
    let (cookie, value) = browser.cookies.iter().find(|(name, _)| name.ends_with("subscriber")).unwrap();
    let (cookie, value) = (cookie.clone(), value.clone());
    let (keys, settings) = (SessionKeys::new(&[0x8d; 32]), &site.node.context.settings.portal);
    let session = keys.decrypt(&cookie, &value).unwrap();
    let now = session.used_ms;
    let identity = || Identity::Subscriber { msisdn: local(1).number(), version: 1 };
    for (used, started_at, valid) in [
        (now, now, true),
        (now - settings.idle_ms + 5_000, now - settings.idle_ms + 5_000, true),
        (now - settings.idle_ms - 1, now - settings.idle_ms - 1, false),
        (now, now - settings.session_ms - 1, false),
    ] {
        let mut old = Session::begin(identity(), started_at, &OsRandom);
        old.used_ms = used;
        browser.cookies.insert(cookie.clone(), keys.encrypt(&cookie, &old, &OsRandom));
        let response = browser.get("/accounts").await;
        assert_eq!(response.status.is_success(), valid, "{used} {started_at}: {}", response.text);
    }
    let forged = SessionKeys::new(&[0x8e; 32]).encrypt(&cookie, &session, &OsRandom);
    let moved = keys.encrypt("mpss-44-guest", &session, &OsRandom);
    for wrong in [forged, moved, value[1..].to_owned(), String::new()] {
        browser.cookies.insert(cookie.clone(), wrong);
        browser.get("/accounts").await.assert_error(401, "not_signed_in");
    }
    browser.cookies.insert(cookie.clone(), value);
    assert_eq!(browser.get("/accounts").await.status, StatusCode::OK);
    let account = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().accounts);
    let change = mpss_core::home::ChangeAccount {
        account: account.into_iter().flatten().next().unwrap(),
        password: mpss_test_province::password(TEST_PASSWORD),
        new_password: Some(mpss_test_province::password("480213")),
        per_payment_limit: None,
        daily_limit: None,
    };
    site.node.home.change_account(site.node.request(), change).await.unwrap();
    browser.get("/accounts").await.assert_error(401, "not_signed_in");
}

#[tokio::test(start_paused = true)]
async fn copied_cookies_are_invalid_after_sign_out() {
    let site = Site::open().await;
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    let mut other = site.signed_in(2).await;
    let mut guest = site.browser();
    let number = local(1).to_string();
    let form = [("msisdn", number.as_str()), ("how", "password"), ("payment_password", TEST_PASSWORD)];
    let order = guest.submit("/sign-in", &format!("/products/{product}/buy"), &form).await.location;
    let mut copy = Browser { cookies: browser.cookies.clone(), ..site.browser() };
    assert_eq!([copy.get("/accounts").await.status, guest.get(&order).await.status], [StatusCode::OK; 2]);

    browser.submit("/accounts", "/sign-out", &[]).await;
    browser.sign_in(local(1), TEST_PASSWORD).await;
    copy.get("/accounts").await.assert_error(401, "not_signed_in");
    guest.get(&order).await.assert_error(404, "not_signed_in");
    assert_eq!([browser.get("/accounts").await.status, other.get("/accounts").await.status], [StatusCode::OK; 2]);
}

#[tokio::test(start_paused = true)]
async fn user_content_is_escaped() {
    let site = Site::open().await;
    let seller = site.sp("<script>sells").await;
    let product = site.upload(seller, "<script>is sold", "alice").await;
    site.node.propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    site.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
    let mut browser = site.signed_in(1).await;
    for path in ["/".to_owned(), format!("/products/{product}"), "/?number=%22%3E%3Cscript%3E&lang=en".to_owned()] {
        let text = browser.get(&path).await.text;
        for shown in ["&#60;script&#62;sells", "&#60;script&#62;is sold"] {
            assert!(text.contains(shown) && !text.contains("<script"), "{path}: {text}");
        }
    }
    let text = site.browser().get("/?number=%22%3E%3Cscript%3E").await.text;
    assert!(text.contains("&#34;&#62;&#60;script&#62;") && !text.contains("<script"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn pages_have_no_scripts_or_external_resources() {
    let site = Site::open().await;
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    let order = browser.buy(product).await;
    let paths =
        ["/", "/accounts", "/sms", "/sign-in?x", "/nowhere", "/operator/sign-in", "/review", "/sp"].map(str::to_owned);
    for path in paths.into_iter().chain([order, format!("/products/{product}")]) {
        for (language, tag) in [("zh-CN,zh;q=0.9", "zh-CN"), ("en-GB", "en")] {
            browser.language = language;
            let response = browser.get(&path).await;
            if response.status == StatusCode::SEE_OTHER {
                continue;
            }
            let text = &response.text;
            assert!(text.starts_with("<!DOCTYPE html>") && text.contains(&format!("<html lang=\"{tag}\">")), "{path}");
            assert_eq!(text.matches("<h1>").count(), 1, "{path}");
            for (found, violation) in [
                (text.contains("<script"), "a script"),
                (text.contains(" style="), "an inline style"),
                (text.contains("javascript:") || text.contains(" onclick=") || text.contains(" onload="), "a handler"),
                (text.contains("http://") || text.contains("https://"), "something from elsewhere"),
                (text.contains("width="), "a fixed width"),
            ] {
                assert!(
                    !found || violation == "a fixed width" && text.contains("width=device-width"),
                    "{path} has {violation}"
                );
            }
        }
    }
    let style = browser.get("/portal.css").await;
    assert_eq!((style.status, style.text.as_str()), (StatusCode::OK, STYLE));
    let pixels = STYLE.split("px").filter_map(|before| {
        let digits: String = before.chars().rev().take_while(char::is_ascii_digit).collect();
        digits.chars().rev().collect::<String>().parse::<u32>().ok()
    });
    assert!(pixels.max().unwrap() <= 240, "nothing is wider than a small phone");
}

#[tokio::test(start_paused = true)]
async fn chosen_language_persists() {
    let site = Site::open().await;
    let mut browser = site.browser();
    assert!(browser.get("/?lang=zh").await.text.contains("<html lang=\"zh-CN\">"));
    assert!(browser.get("/").await.text.contains("<html lang=\"zh-CN\">"), "though the browser would like English");
}

#[tokio::test(start_paused = true)]
async fn requests_are_rate_limited_per_address() {
    let site = Site::open_with(|settings| settings.portal.address_requests_per_second = 1).await;
    let mut browser = site.browser();
    let mut refused = 0;
    for _ in 0..20 {
        refused += usize::from(browser.get("/").await.status == StatusCode::TOO_MANY_REQUESTS);
    }
    assert!(refused > 10, "{refused}");
}

#[tokio::test(start_paused = true)]
async fn form_without_cookies_returns_cookies_needed() {
    let site = Site::open().await;
    let mut browser = site.browser();
    let form = [("form_token", browser.get("/sign-in").await.field("form_token")), ("msisdn", local(1).to_string())];
    let form: Vec<_> = form.iter().map(|(name, value)| (*name, value.as_str())).collect();
    browser.cookies.clear();
    browser.post("/sign-in", &form).await.assert_error(403, "cookies_needed");
}

#[tokio::test(start_paused = true)]
async fn sign_in_and_checkout_share_the_failure_budget() {
    let site = Site::open_with(|settings| settings.http.address_failures_max = 2).await;
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    let form = [("how", "password"), ("payment_password", "000001")];
    let (page, path) = (format!("/products/{product}"), format!("/products/{product}/buy"));
    browser.submit(&page, &path, &form).await.assert_error(422, "wrong_password");
    site.browser().sign_in(local(1), "000001").await.assert_error(422, "wrong_password");
    site.browser().sign_in(local(1), TEST_PASSWORD).await.assert_error(429, "too_many_requests");
}
