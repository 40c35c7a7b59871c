//! Reviewer and merchant pages.

use mpss_domain::command;

use super::*;

pub(super) const PASSWORD: &str = "a long password of rita's";

fn person(role: &str, sp: &str) -> PersonSettings {
    let password_hash = mpss_secrets::long_password::hash(PASSWORD, &OsRandom);
    PersonSettings { password_hash, role: role.to_owned(), sp: sp.to_owned() }
}

/// Starts a portal with a reviewer, two finance users, an auditor and a user of the first merchant.
pub(super) async fn site() -> (Site, SpId) {
    let mut site = Site::open().await;
    let sp = site.sp("first").await;
    let mut settings = (*site.trial.context.settings).clone();
    let rita = person("reviewer", "");
    for (name, role) in [("rita", "reviewer"), ("mei", "finance"), ("lan", "finance"), ("shen", "auditor")] {
        settings.portal_people.insert(name.to_owned(), PersonSettings { role: role.to_owned(), ..rita.clone() });
    }
    settings.portal_people.insert("sam".to_owned(), person("sp", &sp.to_string()));
    site.trial.context.settings = Arc::new(settings);
    let options = HttpOptions::new(&site.trial.context.settings.door, Arc::new(String::new));
    let (context, home, serving) = (site.trial.context.clone(), site.trial.home.clone(), site.trial.serving.clone());
    let (_, _, inside) = router_and_client(context.clone(), home, serving, options);
    site.router = router(context, inside).unwrap().0;
    (site, sp)
}

pub(super) async fn sign_in(browser: &mut Browser<'_>, name: &str, password: &str) -> PageResponse {
    browser.submit("/people/sign-in", "/people/sign-in", &[("name", name), ("password", password)]).await
}

#[tokio::test(start_paused = true)]
async fn wrong_passwords_lock_a_name() {
    let (site, _) = site().await;
    let mut browser = site.browser();
    for name in ["rita", "nobody"] {
        for _ in 0..5 {
            sign_in(&mut browser, name, "wrong").await.assert_error(422, "wrong_name_or_password");
        }
        sign_in(&mut browser, name, PASSWORD).await.assert_error(429, "too_many_attempts");
    }
    assert_eq!(sign_in(&mut browser, "sam", PASSWORD).await.location, "/sp");
}

#[tokio::test(start_paused = true)]
async fn reviewer_cannot_approve_own_upload() {
    let (site, sp) = site().await;
    let (own, others) = (site.upload(sp, "own", "rita").await, site.upload(sp, "others", "lucy").await);
    let mut browser = site.browser();
    browser.get("/desk").await.assert_error(401, "not_signed_in");
    assert_eq!(sign_in(&mut browser, "rita", PASSWORD).await.location, "/desk");
    let approve = [("decision", "approve")];
    let refused = browser.submit("/desk", &format!("/desk/goods/{own}/review"), &approve).await;
    assert_eq!(refused.status, StatusCode::UNPROCESSABLE_ENTITY, "{}", refused.text);
    refused.assert_error(422, "reviewed_by_uploader");
    let done = browser.submit("/desk", &format!("/desk/goods/{others}/review"), &approve).await;
    assert_eq!(done.location, "/desk", "{}", done.text);
    browser.submit("/desk", &format!("/desk/goods/{others}/publish"), &[]).await;
    let status = |id| site.trial.context.replica.read(|state| state.product(id).unwrap().status.name().to_owned());
    assert_eq!((status(own), status(others)), ("in_review".to_owned(), "published".to_owned()));
    browser.submit("/desk/sps", &format!("/desk/sps/{sp}/suspend"), &[]).await;
    assert!(site.trial.context.replica.read(|state| state.sp(sp).unwrap().suspended));
    // Reviewers have no merchant pages.
    browser.get("/sp").await.assert_error(404, "not_found");
    for path in ["/desk", "/desk/applications", "/desk/sps"] {
        assert_eq!(browser.get(path).await.status, StatusCode::OK, "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn merchant_sees_only_own_products_and_orders() {
    let (site, sp) = site().await;
    let other = site.sp("second").await;
    let (own, others) = (site.upload(sp, "own thing", "sam").await, site.upload(other, "other thing", "lucy").await);
    for product in [own, others] {
        site.trial
            .propose(Verb::ReviewProduct(command::ReviewProduct { product, rejected: None, by: "reviewer".into() }))
            .await;
        site.trial.propose(Verb::PublishProduct(command::PublishProduct { product })).await;
    }
    let mut buyer = site.signed_in(1).await;
    let (first, second) = (buyer.buy(own).await, buyer.buy(others).await);
    let mut browser = site.browser();
    assert_eq!(sign_in(&mut browser, "sam", PASSWORD).await.location, "/sp");
    let goods = browser.get("/sp").await.text;
    assert!(goods.contains("own thing") && !goods.contains("other thing"), "{goods}");
    let orders = browser.get("/sp/orders").await.text;
    let id = |path: &str| path.rsplit('/').next().unwrap().to_owned();
    assert!(orders.contains(&id(&first)) && !orders.contains(&id(&second)), "{orders}");
    assert!(!orders.contains(&local(1).to_string()), "the buyer's number is masked");
    assert!(!browser.get("/sp/orders?status=refunded").await.text.contains(&id(&first)));
    assert!(!browser.get("/sp/orders?day=2020-01-01").await.text.contains(&id(&first)));
    browser.get(&format!("/sp/goods/{others}")).await.assert_error(404, "not_found");
    let before = site.trial.commands();
    let form = [("title", "mine now"), ("application", "lottery"), ("scope", "local"), ("price", "1.00")];
    browser.submit("/sp", &format!("/sp/goods/{others}"), &form).await.assert_error(404, "not_found");
    browser.submit("/sp", &format!("/sp/goods/{others}/withdraw"), &[]).await.assert_error(404, "not_found");
    browser.get("/desk").await.assert_error(404, "not_found");
    browser.submit("/sp", &format!("/desk/goods/{own}/withdraw"), &[]).await.assert_error(404, "not_found");
    assert_eq!(site.trial.commands(), before, "nothing moved");
    for path in ["/sp/settlement", "/sp/keys"] {
        assert_eq!(browser.get(path).await.status, StatusCode::OK, "{path}");
    }
    let uploaded = browser.submit("/sp/upload", "/sp/goods", &form).await;
    assert_eq!(uploaded.location, "/sp", "{}", uploaded.text);
    assert!(browser.get("/sp").await.text.contains("mine now"));
    let wrong = [("title", "x"), ("application", "lottery"), ("scope", "local"), ("price", "free")];
    assert_eq!(browser.submit("/sp/upload", "/sp/goods", &wrong).await.status.as_u16(), 400);
}

#[tokio::test(start_paused = true)]
async fn review_list_supports_search_and_shows_errors_inline() {
    let (site, sp) = site().await;
    let (tea, _) = (site.upload(sp, "herbal tea", "lucy").await, site.upload(sp, "boat trip", "lucy").await);
    let mut browser = site.browser();
    sign_in(&mut browser, "rita", PASSWORD).await;
    let all = browser.get("/desk").await.text;
    assert!(
        all.contains("herbal tea") && all.contains("boat trip") && all.contains("first"),
        "with the merchant: {all}"
    );
    let found = browser.get("/desk?q=TEA+first").await.text;
    assert!(found.contains("herbal tea") && !found.contains("boat trip"), "{found}");
    let path = format!("/desk/goods/{tea}/review");
    let refused = browser.submit("/desk", &path, &[("decision", "reject")]).await;
    assert!(refused.text.contains("herbal tea"), "the page is still there: {}", refused.text);
    refused.assert_error(400, "missing_field");
    browser.submit("/desk", &path, &[("decision", "reject"), ("reason", "no price on the cup")]).await;
    assert!(browser.get("/desk?list=rejected").await.text.contains("no price on the cup"));
    browser.submit("/desk/sps", &format!("/desk/sps/{sp}/suspend"), &[]).await;
    assert!(browser.get("/desk").await.text.contains("Merchant suspended"));
}

#[tokio::test(start_paused = true)]
async fn long_list_is_paginated() {
    let (site, sp) = site().await;
    for number in 0..56 {
        site.upload(sp, &format!("thing {number:02}"), "lucy").await;
    }
    let mut browser = site.browser();
    sign_in(&mut browser, "rita", PASSWORD).await;
    let (first, second) = (browser.get("/desk?q=thing").await.text, browser.get("/desk?q=thing&page=2").await.text);
    assert!(first.contains("/desk?q=thing&#38;page=2") && first.contains("thing 55") && !first.contains("thing 05"));
    assert!(second.contains("thing 05") && !second.contains("thing 55"), "{second}");
}

#[tokio::test(start_paused = true)]
async fn merchant_refunds_and_exports_own_orders() {
    let (site, sp) = site().await;
    let _actors = site.trial.actors().await;
    let (own, others) = (site.upload(sp, "=1+1", "lucy").await, site.trial.product(Scope::Local).await);
    let review = command::ReviewProduct { product: own, rejected: None, by: "rita".into() };
    site.trial.propose(Verb::ReviewProduct(review)).await;
    site.trial.propose(Verb::PublishProduct(command::PublishProduct { product: own })).await;
    let mut buyer = site.signed_in(1).await;
    let [own, others] = [buyer.buy(own).await, buyer.buy(others).await].map(|path| format!("/sp{path}"));
    let id = own.rsplit('/').next().unwrap().parse().unwrap();
    let delivered = |state: &State| (state.order(id)?.status.name() == "delivered").then_some(());
    site.trial.until("it is delivered", delivered).await;
    let mut browser = site.browser();
    sign_in(&mut browser, "sam", PASSWORD).await;
    assert!(browser.get("/sp/orders").await.text.contains(&own));
    browser.get(&others).await.assert_error(404, "not_found");
    let form = [("amount", "0.40"), ("reason", "half a cup")];
    browser.submit("/sp/upload", &format!("{others}/refund"), &form).await.assert_error(404, "not_found");
    let refunded = browser.submit(&own, &format!("{own}/refund"), &form).await;
    assert_eq!(refunded.location, own, "{}", refunded.text);
    let page = browser.get(&own).await.text;
    assert!(page.contains("¥0.40") && page.contains("value=\"0.60\""), "what is left: {page}");
    let file = browser.get("/sp/orders.csv?status=partly_refunded").await.text;
    let lines: Vec<_> = file.lines().collect();
    assert_eq!(lines.len(), 2, "{file}");
    assert!(lines[1].contains("'=1+1") && lines[1].contains(",0.40,"), "no formula: {file}");

    site.trial.cool_down().await;
    let mut browser = site.browser();
    sign_in(&mut browser, "sam", PASSWORD).await;
    for path in ["/sp/orders".to_owned(), format!("/sp/orders?q={id}")] {
        assert!(browser.get(&path).await.text.contains(&own), "{path}, once it has left memory");
    }
    assert_eq!(browser.get("/sp/orders.csv?status=partly_refunded").await.text, file);
    assert!(browser.get(&own).await.text.contains("¥0.40"));
    browser.get(&others).await.assert_error(404, "not_found");
}

#[tokio::test(start_paused = true)]
async fn merchant_adds_and_revokes_keys() {
    let (site, _) = site().await;
    let mut browser = site.browser();
    sign_in(&mut browser, "sam", PASSWORD).await;
    let public = "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb";
    let key = |public| [("key_id", "2026-a"), ("algorithm", "ed25519"), ("public_key", public)];
    browser.submit("/sp/keys", "/sp/keys", &key("26b4")).await.assert_error(400, "invalid_value");
    assert_eq!(browser.submit("/sp/keys", "/sp/keys", &key(public)).await.location, "/sp/keys");
    assert!(browser.get("/sp/keys").await.text.contains("Valid"));
    assert_eq!(browser.submit("/sp/keys", "/sp/keys/end", &[("key_id", "2026-a")]).await.location, "/sp/keys");
    assert!(browser.get("/sp/keys").await.text.contains("Revoked"));
}
