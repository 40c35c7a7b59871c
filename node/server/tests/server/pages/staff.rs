//! Reviewer and merchant pages.

use mpss_core::staff::built_in;
use mpss_domain::command;

use super::*;

/// Starts a portal whose first merchant has the built-in merchant user.
pub(super) async fn site() -> (Site, SpId) {
    let site = Site::open().await;
    let sp = site.sp("first").await;
    built_in::add_sp_user(&site.node.context, sp).await.unwrap();
    (site, sp)
}

/// Signs a built-in user in with one click, and follows the redirect to `/operator`.
pub(super) async fn sign_in(browser: &mut Browser<'_>, name: &str) -> PageResponse {
    let response = browser.submit("/operator/sign-in", "/operator/sign-in", &[("built_in", name)]).await;
    if response.location.is_empty() { response } else { browser.get(&response.location).await }
}

#[tokio::test(start_paused = true)]
async fn one_click_sign_in_and_its_sessions_are_invalid_in_production() {
    let (mut site, _) = site().await;
    let mut browser = site.browser();
    assert!(browser.get("/operator/sign-in").await.text.contains(r#"name="built_in" value="hua""#));
    sign_in(&mut browser, "nobody").await.assert_error(422, "sign_in_refused");
    assert_eq!(sign_in(&mut browser, "hua").await.location, "/overview");
    let session = browser.cookies["mpss-44-staff"].clone();

    site.switch_to_production();
    let mut browser = site.browser();
    browser.cookies.extend(["mpss-44-staff", "__Host-mpss-44-staff"].map(|name| (name.to_owned(), session.clone())));
    browser.get("/review").await.assert_error(401, "not_signed_in");
    assert!(!browser.get("/operator/sign-in").await.text.contains("built_in"));
    sign_in(&mut browser, "hua").await.assert_error(422, "sign_in_refused");
}

#[tokio::test(start_paused = true)]
async fn sign_in_returns_to_the_requested_page_of_this_site_only() {
    let (site, _) = site().await;
    let mut browser = site.browser();
    let form = "/operator/sign-in?mpss-next=%2Foperator%2Fapprovals%3Fid%3D1";
    let next = browser.get(form).await.field("mpss-next");
    for (next, expected) in [(next.as_str(), "/operator/approvals?id=1"), ("//example.com", "/operator")] {
        let response = browser.submit(form, "/operator/sign-in", &[("built_in", "chen"), ("mpss-next", next)]).await;
        assert_eq!(response.location, expected);
    }
    // The queue of a customer-service user includes the other provinces, and the fake one does not respond.
    browser.assert_contains("/operator/approvals", &["No response from Sichuan"]).await;
}

#[tokio::test(start_paused = true)]
async fn node_page_plots_the_use_of_resources_with_their_limits() {
    let (site, _) = site().await;
    let context = &site.node.context;
    let used = mpss_client::ResourceUse {
        cpu_ms: 375,
        cpu_limit_ms: 3_000,
        memory_bytes: Some(300 << 20),
        memory_limit_bytes: Some(16 << 30),
        disk_bytes: Some(90 << 30),
        disk_limit_bytes: Some(100 << 30),
    };
    let earlier = mpss_domain::LogTime(context.env.clock.wall_ms() - 2 * 3_600_000);
    context.alarms.with_resources(|resources| {
        resources.cpu_limit_millicores = Some(1_500);
        resources.history.record(earlier, used);
    });
    let mut browser = site.staff_user("wei").await;
    browser.assert_contains("/cluster", &["/cluster/nodes/1"]).await;
    let plotted = ["Average use 12.5%", "Highest use 300 MiB, Limit 16 GiB", "In use 90 GiB, Capacity 100 GiB"];
    browser.assert_contains("/cluster/nodes/1?span=day", &plotted).await;
    let hour = browser.assert_contains("/cluster/nodes/1", &["cores available: 1.5"]).await;
    assert!(!hour.contains(plotted[0]));
}

#[tokio::test(start_paused = true)]
async fn node_page_shows_the_tasks_of_a_node_with_the_failed_one_first() {
    let (site, _) = site().await;
    let _actors = site.node.actors().await;
    let supervisor = &site.node.context.env.supervisor;
    let task = || supervisor.tasks().into_iter().find(|task| task.name == "timekeeper").unwrap();
    assert!(supervisor.inject_panic(task().branch, task().name));
    mpss_test_province::eventually("the task has failed", || task().failures == 1).await;
    let page = site.staff_user("wei").await.assert_contains("/cluster/nodes/1?tasks=1", &["The node stops"]).await;
    let first_row = page.split_once("Last failure").unwrap().1.split("</tr>").nth(1).unwrap();
    assert!(first_row.contains("timekeeper") && first_row.contains("Restarted"), "{first_row}");
}

#[tokio::test(start_paused = true)]
async fn cluster_page_shows_the_leader_to_operators_only() {
    let (site, _) = site().await;
    site.staff_user("wei").await.assert_contains("/cluster", &["Leader"]).await;
    site.staff_user("hua").await.get("/cluster").await.assert_error(404, "not_found");
}

#[tokio::test(start_paused = true)]
async fn reviewer_cannot_approve_own_upload() {
    let (site, sp) = site().await;
    let (own, others) = (site.upload(sp, "own", "hua").await, site.upload(sp, "others", "lucy").await);
    let mut browser = site.browser();
    browser.get("/review").await.assert_error(401, "not_signed_in");
    assert_eq!(sign_in(&mut browser, "hua").await.location, "/overview");
    let [own_id, others_id] = [own, others].map(|id| id.to_string());
    let approve = |id| [("id", id), ("version", "1"), ("back", "/review")];
    assert!(!browser.get("/review?q=own").await.text.contains("/tasks/approve_product"));
    let refused = browser.submit("/review", "/tasks/approve_product", &approve(own_id.as_str())).await;
    assert_eq!(refused.status, StatusCode::UNPROCESSABLE_ENTITY, "{}", refused.text);
    refused.assert_error(422, "decided_by_maker");
    let done = browser.submit("/review", "/tasks/approve_product", &approve(others_id.as_str())).await;
    assert_eq!(done.location, "/review?done=approve_product", "{}", done.text);
    browser.assert_contains(&done.location, &["The product was approved."]).await;
    browser.submit("/review", "/tasks/publish_product", &[("id", &others_id)]).await;
    let status = |id| site.node.context.replica.read(|state| state.product(id).unwrap().status.name().to_owned());
    assert_eq!((status(own), status(others)), ("in_review".to_owned(), "published".to_owned()));
    browser.submit("/merchants", "/tasks/suspend_sp", &[("id", &sp.to_string())]).await;
    assert!(site.node.context.replica.read(|state| state.sp(sp).unwrap().suspended));
    // Reviewers have no merchant pages.
    browser.get("/sp").await.assert_error(404, "not_found");
    for path in ["/review", "/review/applications", "/merchants"] {
        assert_eq!(browser.get(path).await.status, StatusCode::OK, "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn merchant_sees_only_own_products_and_orders() {
    let (site, sp) = site().await;
    let other = site.sp("second").await;
    let (own, others) = (site.upload(sp, "own thing", "zhu").await, site.upload(other, "other thing", "lucy").await);
    for product in [own, others] {
        site.node
            .propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None }))
            .await;
        site.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
    }
    let mut buyer = site.signed_in(1).await;
    let (first, second) = (buyer.buy(own).await, buyer.buy(others).await);
    let mut browser = site.browser();
    assert_eq!(sign_in(&mut browser, "zhu").await.location, "/sp");
    let products = browser.get("/sp/products").await.text;
    assert!(products.contains("own thing") && !products.contains("other thing"), "{products}");
    let orders = browser.get("/sp/orders").await.text;
    let id = |path: &str| path.rsplit('/').next().unwrap().to_owned();
    assert!(orders.contains(&id(&first)) && !orders.contains(&id(&second)), "{orders}");
    assert!(orders.contains("Rows: 1<"), "{orders}");
    assert!(!orders.contains(&local(1).to_string()), "the buyer's number is masked");
    assert!(!browser.get("/sp/orders?status=refunded").await.text.contains(&id(&first)));
    assert!(!browser.get("/sp/orders?to=2020-01-01").await.text.contains(&id(&first)));
    browser.get(&format!("/sp/products/{others}")).await.assert_error(404, "not_found");
    let before = site.node.commands();
    let form = [("title", "mine now"), ("application", "lottery"), ("scope", "local"), ("price", "1.00")];
    for task in ["change_product", "resubmit_product", "withdraw_product", "delete_product", "approve_product"] {
        let refused = browser.submit("/sp", &format!("/tasks/{task}"), &[("id", &others.to_string())]).await;
        assert!(refused.status.is_client_error() && !refused.text.contains("other thing"), "{task}: {}", refused.text);
    }
    browser.get("/review").await.assert_error(404, "not_found");
    assert_eq!(site.node.commands(), before, "nothing moved");
    for path in ["/sp/settlement", "/sp/keys"] {
        assert_eq!(browser.get(path).await.status, StatusCode::OK, "{path}");
    }
    let uploaded = browser.edit("/tasks/upload_product?back=/sp/products", &form).await;
    assert_eq!(uploaded.location, "/sp/products?done=upload_product", "{}", uploaded.text);
    assert!(browser.get("/sp/products").await.text.contains("mine now"));
    let wrong = [("title", "x"), ("application", "lottery"), ("scope", "local"), ("price", "free")];
    assert_eq!(browser.edit("/tasks/upload_product", &wrong).await.status.as_u16(), 400);
}

#[tokio::test(start_paused = true)]
async fn review_list_supports_search_and_shows_errors_inline() {
    let (site, sp) = site().await;
    let (tea, _) = (site.upload(sp, "herbal tea", "lucy").await, site.upload(sp, "boat trip", "lucy").await);
    let mut browser = site.browser();
    sign_in(&mut browser, "hua").await;
    let all = browser.get("/review").await.text;
    assert!(
        all.contains("herbal tea") && all.contains("boat trip") && all.contains("first"),
        "with the merchant: {all}"
    );
    let found = browser.get("/review?q=TEA+first").await.text;
    assert!(found.contains("herbal tea") && !found.contains("boat trip"), "{found}");
    let tea = tea.to_string();
    let refused = browser.submit("/review", "/tasks/reject_product", &[("id", &tea)]).await;
    assert!(refused.text.contains("herbal tea"), "the product is named: {}", refused.text);
    refused.assert_error(400, "missing_field");
    browser.submit("/review", "/tasks/reject_product", &[("id", &tea), ("reason", "no price on the cup")]).await;
    assert!(browser.get("/review?list=rejected").await.text.contains("no price on the cup"));
    browser.submit("/merchants", "/tasks/suspend_sp", &[("id", &sp.to_string())]).await;
    assert!(browser.get("/review").await.text.contains("Merchant suspended"));
}

#[tokio::test(start_paused = true)]
async fn long_list_is_paginated() {
    let (site, sp) = site().await;
    for number in 0..56 {
        site.upload(sp, &format!("thing {number:02}"), "lucy").await;
    }
    let mut browser = site.browser();
    sign_in(&mut browser, "hua").await;
    let (first, second) = (browser.get("/review?q=thing").await.text, browser.get("/review?q=thing&page=2").await.text);
    assert!(first.contains("/review?q=thing&#38;page=2") && first.contains("thing 55") && !first.contains("thing 05"));
    assert!(second.contains("thing 05") && !second.contains("thing 55"), "{second}");
}

#[tokio::test(start_paused = true)]
async fn merchant_refunds_and_exports_own_orders() {
    let (site, sp) = site().await;
    let _actors = site.node.actors().await;
    let (own, others) = (site.upload(sp, "=1+1", "lucy").await, site.node.product(Scope::Local).await);
    let review = command::ReviewProduct { product: own, rejected: None, version: None };
    site.node.propose(Command::ReviewProduct(review)).await;
    site.node.propose(Command::PublishProduct(command::PublishProduct { product: own })).await;
    let mut buyer = site.signed_in(1).await;
    let [own, others] = [buyer.buy(own).await, buyer.buy(others).await].map(|path| format!("/sp{path}"));
    let id = own.rsplit('/').next().unwrap().parse().unwrap();
    let delivered = |state: &State| (state.order(id)?.status.name() == "delivered").then_some(());
    site.node.until("it is delivered", delivered).await;
    let mut browser = site.browser();
    sign_in(&mut browser, "zhu").await;
    assert!(browser.get("/sp/orders").await.text.contains(&own));
    browser.get(&others).await.assert_error(404, "not_found");
    let refund = async |browser: &mut Browser<'_>, path: &str| {
        let id = path.rsplit('/').next().unwrap();
        let form = [("id", id), ("back", path), ("amount", "0.40"), ("reason", "half a cup")];
        browser.submit(&format!("/tasks/refund_order?id={id}"), "/tasks/refund_order", &form).await
    };
    assert_eq!(refund(&mut browser, &others).await.status, 404);
    let refunded = refund(&mut browser, &own).await;
    assert!(refunded.location.starts_with(&own), "{}", refunded.text);
    let page = browser.get(&own).await.text;
    assert!(page.contains("¥0.40") && page.contains("amount=0.60"), "what is left: {page}");
    let file = browser.get("/sp/orders?status=refunded&format=csv").await.text;
    let lines: Vec<_> = file.lines().collect();
    assert_eq!(lines.len(), 2, "{file}");
    assert!(lines[1].contains("'=1+1") && lines[1].contains(",0.40,"), "no formula: {file}");

    site.node.evict_all().await;
    let mut browser = site.browser();
    sign_in(&mut browser, "zhu").await;
    for path in ["/sp/orders".to_owned(), format!("/sp/orders?q={id}")] {
        assert!(browser.get(&path).await.text.contains(&own), "{path}, once it has left memory");
    }
    assert_eq!(browser.get("/sp/orders?status=refunded&format=csv").await.text, file);
    assert!(browser.get(&own).await.text.contains("¥0.40"));
    browser.get(&others).await.assert_error(404, "not_found");
}

#[tokio::test(start_paused = true)]
async fn merchant_submits_an_open_amount_and_finds_its_order_by_reference() {
    // It looks like a phone number, which the API masks for staff.
    const REFERENCE: &str = "13800138000";
    let (site, sp) = site().await;
    let _actors = site.node.actors().await;
    let mut browser = site.browser();
    sign_in(&mut browser, "zhu").await;
    let form = [
        ("title", "fare"),
        ("application", "pay_per_use"),
        ("scope", "local"),
        ("price", "5.00"),
        ("open_amount", "true"),
    ];
    assert_eq!(browser.edit("/tasks/upload_product", &form).await.status, StatusCode::OK);
    let mut reviewer = site.browser();
    sign_in(&mut reviewer, "hua").await;
    reviewer.assert_contains("/review?q=fare", &["Open amount, at most"]).await;
    let uploaded = |state: &State| {
        state.products().find(|row| row.terms().sp == sp && row.terms().has_open_amount).map(|row| row.id)
    };
    let product = site.node.context.replica.read(uploaded).unwrap();
    site.node.propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    site.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
    site.node.open(local(1), Money::yuan(10)).await;
    let purchase = mpss_core::serving::PlaceOrder {
        amount: Some(Money::fen(123)),
        reference: Some(Box::new(REFERENCE.parse().unwrap())),
        ..mpss_test_province::purchase(local(1), product, TEST_PASSWORD)
    };
    let placed = Box::pin(site.node.serving.place_order(site.node.request(), purchase)).await.unwrap();
    let Outcome::Order(id) = placed.outcome else { panic!("{placed:?}") };
    site.node.until("it is delivered", |state| state.order(id)?.was_delivered().then_some(())).await;

    site.node.evict_all().await;
    let mut browser = site.browser();
    sign_in(&mut browser, "zhu").await;
    let page = format!("/sp/orders/{id}");
    browser.assert_contains(&format!("/sp/orders?q={REFERENCE}"), &[&page, "¥1.23"]).await;
    browser.assert_contains(&page, &[REFERENCE]).await;
    assert!(browser.get("/sp/orders?format=csv").await.text.contains(&format!(",'{REFERENCE},")));
}

#[tokio::test(start_paused = true)]
async fn merchant_adds_and_revokes_keys() {
    let (site, sp) = site().await;
    let task = format!("/tasks/set_sp_key?id={sp}");
    let mut browser = site.browser();
    sign_in(&mut browser, "zhu").await;
    let public = "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb";
    let key = |public| [("key_id", "2026-a"), ("algorithm", "ed25519"), ("public_key", public)];
    browser.edit(&task, &key("26b4")).await.assert_error(400, "invalid_value");
    let requested = browser.edit(&task, &key(public)).await;
    browser.assert_contains(&requested.location, &[public]).await;
    let approval_id = site.node.context.replica.read(|state| state.approval_requests().next().unwrap().id);
    let mut checker = site.browser();
    sign_in(&mut checker, "an").await;
    checker
        .submit("/operator/approvals", &format!("/operator/approvals/{approval_id}"), &[("decision", "approve")])
        .await;
    assert!(browser.get("/sp/keys").await.text.contains(">Valid<"));
    browser.submit("/sp/keys", "/tasks/revoke_sp_key", &[("id", &sp.to_string()), ("key_id", "2026-a")]).await;
    assert!(browser.get("/sp/keys").await.text.contains("Revoked"));
}
