//! Wallets that the UPP keeps: migration and opening.

use mpss_core::home::Home;
use mpss_gateways::upp_account::UppRail;
use mpss_partners::upp_accounts::{UppAccounts, VirtualAccount};

use super::*;

/// Returns a site with a UPP that has no accounts.
async fn site_with_upp(change: fn(&mut Settings)) -> (Site, UppAccounts) {
    let mut site = Site::open_with(|settings| settings.http.subscriber_requests_per_second = 0).await;
    let upp = UppAccounts::new(1, vec![vec![7; 32]]);
    change(Arc::make_mut(&mut site.node.context.settings));
    site.node.context.rails.upp = Some(Arc::new(UppRail::new(Arc::new(upp.clone()))));
    site.node.home = Home::new(site.node.context.clone());
    (site.router, site.staff) = Site::routers(&site.node, site.node.context.clone());
    (site, upp)
}

#[tokio::test(start_paused = true)]
async fn migration_form_moves_the_owners_wallet_and_pages_show_the_upp_balance() {
    let (site, upp) = site_with_upp(|_| {}).await;
    let _actors = site.node.actors().await;
    let wallet = site.node.open(local(1), Money::yuan(50)).await;
    let (path, password) = (format!("/accounts/{wallet}/migration"), [("payment_password", TEST_PASSWORD)]);
    let mut browser = site.browser();
    browser.sign_in(local(1), TEST_PASSWORD).await;
    assert!(browser.get("/accounts").await.text.contains(&path));
    browser.submit("/accounts", &path, &password).await.assert_error(422, "account_not_found");

    upp.book.lock().set_account(local(1), VirtualAccount { balance_fen: 725, ..VirtualAccount::default() });
    let mut stranger = site.signed_in(2).await;
    stranger.submit("/accounts", &path, &password).await.assert_error(404, "not_found");
    browser.submit("/accounts", &path, &[("payment_password", "591837")]).await.assert_error(422, "wrong_password");
    assert!(!site.node.context.replica.read(|state| state.is_kept_by_upp(wallet)));

    let moved = browser.submit("/accounts", &path, &password).await;
    assert_eq!(moved.location, "/accounts", "{}", moved.text);
    let is_swept =
        |state: &State| state.account(wallet).unwrap().available + state.in_flight_to_upp(wallet) == Money::ZERO;
    site.node.until("the sweep", |state| is_swept(state).then_some(())).await;
    for page in ["/", "/accounts", &format!("/accounts/{wallet}")] {
        let text = browser.get(page).await.text;
        assert!(text.contains("¥57.25") && !text.contains(&path), "{page}: {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn missing_upp_account_is_reported_only_with_the_right_code() {
    let (site, upp) = site_with_upp(|settings| settings.upp.virtual_accounts = "upp".into()).await;
    let mut browser = site.browser();
    assert_eq!(browser.request_code(local(1)).await.status, StatusCode::OK);
    let code = site.opening_codes(local(1))[0];
    browser.enter_code(local(1), code + 1, TEST_PASSWORD).await.assert_error(422, "wrong_code");
    browser.enter_code(local(1), code, TEST_PASSWORD).await.assert_error(422, "account_not_found");

    upp.book.lock().set_account(local(1), VirtualAccount::default());
    assert_eq!(browser.enter_code(local(1), code, TEST_PASSWORD).await.location, "/accounts");
}
