//! A visitor opens an account with a code that is sent by SMS.

use mpss_domain::{Effect, EffectId, SmsContent};

use super::*;

impl Site {
    /// Returns the opening codes that are queued for a number, oldest first.
    pub(super) fn opening_codes(&self, msisdn: Msisdn) -> Vec<u32> {
        self.node.context.replica.read(|state| {
            let codes = state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
                Effect::Sms { to, content: SmsContent::ConfirmOpening { code, .. }, .. } if *to == msisdn => {
                    Some(*code)
                }
                _ => None,
            });
            codes.collect()
        })
    }
}

impl Browser<'_> {
    pub(super) async fn request_code(&mut self, msisdn: Msisdn) -> PageResponse {
        self.submit("/open", "/open", &[("msisdn", &msisdn.to_string())]).await
    }

    /// Submits the form that opens a wallet. `again` is the repetition of the password.
    pub(super) async fn enter_code(&mut self, msisdn: Msisdn, code: u32, again: &str) -> PageResponse {
        let (number, code) = (msisdn.to_string(), format!("{:06}", code % 1_000_000));
        let form = [
            ("msisdn", number.as_str()),
            ("kind", "virtual"),
            ("code", code.as_str()),
            ("payment_password", TEST_PASSWORD),
            ("again", again),
        ];
        self.submit("/open", "/open", &form).await
    }
}

/// Returns a site in production mode on which an address may make `failures_max` wrong guesses.
async fn site_with_budget(failures_max: u32) -> Site {
    let mut site = Site::open_with(|settings| {
        (settings.http.address_failures_max, settings.http.subscriber_requests_per_second) = (failures_max, 0);
    })
    .await;
    site.switch_to_production();
    site
}

#[tokio::test(start_paused = true)]
async fn visitor_with_the_code_opens_a_wallet_and_is_signed_in() {
    let site = site_with_budget(0).await;
    let mut browser = site.browser();
    let (first, number) = (browser.get("/open").await, local(1).to_string());
    let (token, id) = (first.field("form_token"), first.field("request_id"));
    let form = [("form_token", token.as_str()), ("request_id", id.as_str()), ("msisdn", number.as_str())];
    for _ in 0..2 {
        let page = browser.post("/open", &form).await;
        assert!(page.text.contains("name=\"code\""), "{}", page.text);
    }
    let codes = site.opening_codes(local(1));
    assert_eq!(codes.len(), 1, "a reload sends no second SMS");

    browser.enter_code(local(1), codes[0], "591837").await.assert_error(422, "passwords_differ");
    browser.enter_code(local(1), codes[0] + 1, TEST_PASSWORD).await.assert_error(422, "wrong_code");
    assert!(site.node.context.replica.read(|state| state.subscriber(local(1)).is_none()));
    let opened = browser.enter_code(local(1), codes[0], TEST_PASSWORD).await;
    assert_eq!(opened.location, "/accounts", "{}", opened.text);
    assert!(browser.get("/accounts").await.text.contains("¥0.00"));
}

#[tokio::test(start_paused = true)]
async fn stranger_meets_the_same_daily_limits_with_or_without_an_account() {
    let site = site_with_budget(0).await;
    site.node.open(local(1), Money::ZERO).await;
    let mut browser = site.browser();
    for msisdn in [local(1), local(2)] {
        for _ in 0..5 {
            assert_eq!(browser.request_code(msisdn).await.status, StatusCode::OK);
        }
        assert!(browser.request_code(msisdn).await.text.contains("data-code=\"sms_limit_reached\""));
        let code = *site.opening_codes(msisdn).last().unwrap();
        for _ in 0..5 {
            browser.enter_code(msisdn, code + 1, TEST_PASSWORD).await.assert_error(422, "wrong_code");
        }
        assert!(browser.enter_code(msisdn, code, TEST_PASSWORD).await.text.contains("data-code=\"sms_codes_locked\""));
    }
    assert!(browser.request_code(visitor(1)).await.text.contains("data-code=\"not_home\""));
    assert!(site.opening_codes(visitor(1)).is_empty());
}

#[tokio::test(start_paused = true)]
async fn address_has_budgets_for_codes_and_guesses_across_numbers() {
    let site = site_with_budget(1).await;
    let mut browser = site.browser();
    for last in 1..=10 {
        assert_eq!(browser.request_code(local(last)).await.status, StatusCode::OK);
    }
    browser.request_code(local(11)).await.assert_error(429, "too_many_requests");
    assert!(site.opening_codes(local(11)).is_empty());

    browser.enter_code(local(11), 0, TEST_PASSWORD).await.assert_error(422, "wrong_code");
    browser.enter_code(local(12), 0, TEST_PASSWORD).await.assert_error(429, "too_many_requests");
}
