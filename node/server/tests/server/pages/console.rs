//! The staff console: lists, forms, search and live refresh.

use super::forms::between;
use super::staff::site;
use super::*;

#[tokio::test(start_paused = true)]
async fn only_voter_is_offered_a_replacement_and_cannot_be_drained() {
    let (site, _) = site().await;
    let mut browser = site.staff_user("wei").await;
    let page = browser.assert_contains("/cluster", &["href=\"/cluster?replace=1\""]).await;
    assert!(!page.contains("/tasks/drain") && !page.contains("Replace node 1"), "{page}");
    browser.assert_contains("/cluster?replace=1", &["Replace node 1", "Add node 2 as a learner"]).await;
    let refused = browser.edit("/tasks/drain?node=1", &[]).await;
    refused.assert_error(422, "cluster_change_refused");
    assert_eq!(site.node.context.drain.since_ms(), None);
}

#[tokio::test(start_paused = true)]
async fn disconnected_province_is_listed_with_its_reason_and_a_button_to_connect() {
    let (site, _) = site().await;
    let _actors = site.node.actors().await;
    let mut browser = site.staff_user("wei").await;
    let page = browser.assert_contains("/nation", &["/tasks/disconnect_province"]).await;
    assert!(!page.contains("Disconnected provinces") && !page.contains("tile cut"), "{page}");
    browser.edit("/tasks/disconnect_province", &[("id", "51"), ("reason", "suspected fraud")]).await;
    let expected = ["Disconnected provinces", "51 Sichuan", "suspected fraud", "/tasks/connect_province"];
    let page = browser.assert_contains("/nation", &expected).await;
    assert!(page.contains("<title>Sichuan: Disconnected</title>") && page.contains("tile cut"), "{page}");
    browser.edit("/tasks/connect_province", &[("id", "51"), ("reason", "cleared")]).await;
    browser.assert_contains("/nation", &["Reconnection awaits approval"]).await;
    browser
        .assert_contains(
            "/operator/approvals",
            &["51 Sichuan", "suspected fraud", "New business with this province resumes"],
        )
        .await;
}

#[tokio::test(start_paused = true)]
async fn list_is_sorted_across_pages_and_exported_whole() {
    let (site, _) = site().await;
    for number in 0..54 {
        site.sp(&format!("shop {number:02}")).await;
    }
    site.sp("=shop").await;
    let mut browser = site.staff_user("wei").await;
    let names = |html: &str| between(html, "\">shop ", "<");
    let first = browser.assert_contains("/merchants?q=shop&sort=-1", &["1–50 of 55", "name or ID: shop ×"]).await;
    assert_eq!(names(&first)[..2], ["53", "52"]);
    assert!(first.contains("aria-sort=\"descending\"><a href=\"/merchants?q=shop&#38;sort=1\""), "{first}");
    let second = browser.assert_contains("/merchants?q=shop&sort=-1&page=2", &["51–55 of 55"]).await;
    assert_eq!(names(&second), ["03", "02", "01", "00"]);

    let file = browser.assert_contains("/merchants?q=shop&sort=1&format=csv", &[]).await;
    let lines: Vec<_> = file.lines().collect();
    assert_eq!(lines[0], "\u{feff}Merchant,Merchant (note),Products on sale,Risk grade,Onboarded,Status");
    assert!(lines.len() == 56 && lines[1].starts_with("'=shop,S") && lines[1].contains(",0,,"), "{file}");
}

#[tokio::test(start_paused = true)]
async fn user_is_added_with_a_checker_and_suspended_from_the_list() {
    let (site, _) = site().await;
    let (mut maker, mut checker) = (site.staff_user("an").await, site.staff_user("bao").await);
    let form = [("id", "new"), ("roles", "reviewer"), ("roles", "service_1"), ("purpose", "joins on Monday")];
    let wrong = maker.edit("/tasks/add_user", &[&form[1..], &[("id", "New!")]].concat()).await;
    wrong.assert_error(400, "invalid_id");
    assert!(wrong.text.contains("value=\"reviewer\" checked"), "the input is kept: {}", wrong.text);
    let added = maker.edit("/tasks/add_user", &form).await;
    assert!(added.text.contains(&format!("<code>http://{HOST}/operator/enrol?name=new")), "{}", added.text);
    checker.assert_contains("/operator/approvals", &["joins on Monday", "Reviewer, Customer service, tier 1"]).await;
    checker.approve(&site.pending_requests()[0]).await;
    maker.assert_contains("/users?q=new", &["Customer service, tier 1", "Reviewer", "Invited"]).await;

    let suspend = |back| [("id", "new"), ("back", back)];
    let done = maker.submit("/users", "/tasks/suspend_user", &suspend("/users")).await.location;
    assert_eq!(done, "/users?done=suspend_user");
    maker.assert_contains(&done, &["The user was suspended."]).await;
    maker.assert_contains("/users?q=new", &["Suspended"]).await;
    for foreign in ["//evil.test", "/\\evil.test", "https://evil.test", "/\t/evil.test"] {
        let response = maker.submit("/users", "/tasks/suspend_user", &suspend(foreign)).await;
        assert!(response.location.is_empty() && !response.text.contains("evil.test"), "{foreign}");
    }
}

#[tokio::test(start_paused = true)]
async fn user_who_has_lost_the_authenticator_gets_a_new_invitation_with_a_checker() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("an").await;
    let mut checker = site.staff_user("bao").await;
    maker.edit("/tasks/add_user", &[("id", "new"), ("roles", "reviewer")]).await;
    checker.approve(&site.pending_requests()[0]).await;
    maker.assert_contains("/users/new", &["/tasks/invite_user?"]).await;
    let reset = maker.edit("/tasks/invite_user?id=new", &[("purpose", "lost phone")]).await;
    assert!(reset.text.contains("/operator/enrol?name=new"), "{}", reset.text);
    checker.assert_contains("/operator/approvals", &["lost phone"]).await;
    checker.approve(&site.pending_requests()[0]).await;
    assert!(site.pending_requests().is_empty());
}

#[tokio::test(start_paused = true)]
async fn invitation_has_no_host_that_the_browser_has_not_confirmed() {
    let (site, sp) = site().await;
    let mut maker = site.staff_user("an").await;
    let task = format!("/tasks/add_merchant_user?sp_id={sp}");
    maker.origin = Some("https://evil.test".to_owned());
    maker.edit(&task, &[("id", "new")]).await.assert_error(403, "form_token_invalid");
    maker.origin = None;
    let added = maker.edit(&task, &[("id", "new")]).await;
    assert!(added.text.contains("<code>/operator/enrol?name=new"), "{}", added.text);
    site.staff_user("bao").await.assert_contains("/operator/approvals", &[">first<", ">Merchant<"]).await;
}

#[tokio::test(start_paused = true)]
async fn new_user_with_a_grouped_phone_number_is_accepted() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("an").await;
    for (name, number) in [("one", "133 1234 5678"), ("two", "+86 133-1234-5679")] {
        let added = maker.edit("/tasks/add_user", &[("id", name), ("roles", "reviewer"), ("msisdn", number)]).await;
        assert!(added.text.contains(&format!("/operator/enrol?name={name}")), "{}", added.text);
    }
}

#[tokio::test(start_paused = true)]
async fn new_user_with_several_faults_gets_all_errors_at_once() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("an").await;
    maker.assert_contains("/tasks/add_user?lang=zh", &["<small>1 至 32 位小写字母"]).await;
    let form = [("id", "张伟"), ("roles", "operator"), ("roles", "finance"), ("msisdn", "133")];
    let page = maker.edit("/tasks/add_user", &form).await.text;
    for name in ["id", "roles", "msisdn"] {
        assert!(page.contains(&format!("id=\"{name}-wrong\"")), "{name}: {page}");
    }
}

#[tokio::test(start_paused = true)]
async fn conflicting_roles_are_named() {
    let (site, _) = site().await;
    let form = [("id", "new"), ("roles", "operator"), ("roles", "finance")];
    let refused = site.staff_user("an").await.edit("/tasks/add_user?lang=zh", &form).await;
    assert!(refused.text.contains("“省运维”与“财务”不能由同一人担任"), "{}", refused.text);
    let form = [("id", "new"), ("roles", "reviewer"), ("roles", "finance"), ("roles", "auditor")];
    let refused = site.staff_user("an").await.edit("/tasks/add_user?lang=zh", &form).await;
    assert!(refused.text.contains("”、“"), "{}", refused.text);
}

#[tokio::test(start_paused = true)]
async fn channel_keeps_its_limit_and_addresses_when_it_is_edited_or_renewed() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("wei").await;
    let mut checker = site.staff_user("an").await;
    let new = [("id", "hall"), ("daily_limit", "5000"), ("from", "10.44.9.0/24")];
    for (task, changes, shown) in [
        ("/tasks/add_channel", &new[..], "¥5,000.00"),
        ("/tasks/set_channel?id=hall", &[("daily_limit", "8000")], "¥5,000.00"),
        ("/tasks/renew_channel?id=hall", &[("days", "30")], "30 days"),
    ] {
        let sent = maker.edit(task, changes).await;
        assert!(sent.text.contains("shown only once"), "{task}: {}", sent.text);
        checker.assert_contains("/operator/approvals", &[shown]).await;
        checker.approve(&site.pending_requests()[0]).await;
    }
    maker.assert_contains("/tokens/hall", &["¥8,000.00", "10.44.9.0/24"]).await;
    maker.edit("/tasks/add_channel", &new).await.assert_error(400, "invalid_id");
}

#[tokio::test(start_paused = true)]
async fn downloaded_number_plan_passes_its_check_and_an_error_names_its_line_in_chinese() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("wei").await;
    let plan = maker.assert_contains("/number-plan/file", &["first_prefix"]).await;
    let checked = maker.edit("/tasks/check_number_plan?lang=zh", &[("file", &plan)]).await;
    assert!(checked.text.contains("0 个万号段将改变"), "{}", checked.text);
    let ports = "msisdn,operator,date\n189,china-mobile,2020-01-01\n";
    for (task, file, error) in [
        ("install_number_plan", plan.replacen("china-telecom", "dianxin", 1), "行：运营商名称有误"),
        ("upload_port_file", ports.to_owned(), "第 2 行：号码须为"),
    ] {
        let refused = maker.edit(&format!("/tasks/{task}?lang=zh"), &[("file", &file)]).await;
        assert!(refused.text.contains(error), "{}", refused.text);
    }
}

#[tokio::test(start_paused = true)]
async fn token_is_found_from_its_makers_page_and_revoked_on_its_own() {
    let (site, _) = site().await;
    let form = [("id", "books"), ("roles", "finance"), ("days", "1")];
    let created = site.staff_user("cai").await.edit("/tasks/create_token", &form).await;
    assert!(created.text.contains("shown only once"), "{}", created.text);
    let (mut officer, link) = (site.staff_user("an").await, "href=\"/tokens/books\"");
    officer.assert_contains("/users/cai", &[link, "/tasks/set_roles?id=cai"]).await;
    assert!(!officer.assert_contains("/users/mei", &[]).await.contains(link));
    let page = officer.assert_contains("/tokens/books", &["href=\"/users/cai\"", ">Valid<"]).await;
    assert!(page.contains("value=\"/tokens\""), "the button returns to the list: {page}");
    officer.submit("/tokens/books", "/tasks/revoke_token", &[("id", "books")]).await;
    assert!(!officer.assert_contains("/tokens", &[]).await.contains(link));

    officer.get("/users/unknown").await.assert_error(404, "not_found");
    let mut merchant = site.staff_user("zhu").await;
    for path in ["/users/cai", "/tokens/books"] {
        merchant.get(path).await.assert_error(404, "not_found");
    }
}

#[tokio::test(start_paused = true)]
async fn operation_needs_its_permission_and_the_merchants_own_record() {
    let (site, _) = site().await;
    let (other, mut merchant) = (site.sp("second").await, site.staff_user("zhu").await);
    let before = site.node.commands();
    for operation in ["suspend_user", "decide_approval", "place_order", "get_sp"] {
        let response = merchant.submit("/sp/keys", &format!("/tasks/{operation}"), &[("id", "an")]).await;
        response.assert_error(404, "not_found");
    }
    assert_eq!(site.node.commands(), before);
    let foreign = merchant.get(&format!("/tasks/get_sp?run=1&id={other}")).await;
    assert!(foreign.status == StatusCode::NOT_FOUND && !foreign.text.contains(">second<"), "{}", foreign.text);
}

#[tokio::test(start_paused = true)]
async fn change_of_roles_keeps_the_phone_number() {
    let (site, _) = site().await;
    let (mut maker, mut checker) = (site.staff_user("an").await, site.staff_user("bao").await);
    maker.edit("/tasks/add_user", &[("id", "new"), ("roles", "service_1"), ("msisdn", &local(9).to_string())]).await;
    checker.approve(&site.pending_requests()[0]).await;
    let query = between(&maker.assert_contains("/users/new", &[]).await, "/tasks/set_roles?", "\"").remove(0);
    maker.edit(&format!("/tasks/set_roles?{query}"), &[("roles", "service_2")]).await;
    checker.approve(&site.pending_requests()[0]).await;
    let grant = site.node.context.replica.read(|state| state.staff_user("new".parse().unwrap()).unwrap().grant.clone());
    assert_eq!((grant.roles[0].name(), grant.msisdn), ("service_2", Some(local(9))));
}

#[tokio::test(start_paused = true)]
async fn number_plan_is_installed_from_an_uploaded_file() {
    let (site, _) = site().await;
    let (mut maker, mut checker) = (site.staff_user("wei").await, site.staff_user("yun").await);
    let plan = "first_prefix,last_prefix,province,operator\n1330000,1330009,51,china-telecom\n";
    let page = "/tasks/install_number_plan";
    let response = maker.upload(page, &format!("{page}/upload"), &[], plan).await;
    assert!(response.location.starts_with("/operator/approvals?id="), "{}", response.text);
    checker.approve(&site.pending_requests()[0]).await;
    maker.assert_contains("/number-plan?q=13300051234", &["1330009", "Sichuan", "1–1 of 1"]).await;
}

#[tokio::test(start_paused = true)]
async fn search_recognizes_ids_numbers_and_names() {
    let (site, sp) = site().await;
    let product = site.node.product(Scope::Local).await;
    let order = site.signed_in(1).await.buy(product).await;
    let id = order.rsplit('/').next().unwrap();
    let payment = site.node.order(id.parse().unwrap()).payment;
    let (mut agent, mut operator) = (site.staff_user("mei").await, site.staff_user("wei").await);
    let search = |text: &str| format!("/search?for={}", encoded(text));
    assert_eq!(agent.get(&search(&id.to_lowercase())).await.location, format!("/operator{order}"));
    agent.assert_contains(&search(&payment.to_string()), &["read as a payment ID", &format!("/operator{order}")]).await;
    let subscriber = agent.get(&search(&format!("+86 {}", local(1)))).await.location;
    assert_eq!(subscriber, format!("/service/subscribers/{}", local(1)));
    site.staff_user("shen").await.assert_contains(&format!("/audit?user=mei&object={payment}"), &["1–1 of 1"]).await;
    agent.assert_contains(&search("FIRS"), &[&format!("/merchants/{sp}")]).await;
    agent.assert_contains("/search?q=FIRS", &[&format!("/merchants/{sp}")]).await;
    assert!(!agent.assert_contains("/search?q=", &["Enter an ID"]).await.contains(&format!("/merchants/{sp}")));
    for letter in ['B', 'C'] {
        let unknown = search(&format!("{letter}20260101120000000-44-00001"));
        agent.assert_contains(&unknown, &["This province has no such"]).await;
        operator.get(&unknown).await.assert_error(403, "not_permitted");
    }
    let shown = agent.get(&search(&product.to_string())).await.location;
    agent.assert_contains(&shown, &["a thing", "On sale"]).await;

    assert!(!operator.assert_contains(&search(&local(1).to_string()), &["Guangdong"]).await.contains(&subscriber));
    operator.assert_contains(&search(id), &["only these roles can open it"]).await;
    operator.get(&search(&payment.to_string())).await.assert_error(403, "not_permitted");
}

#[tokio::test(start_paused = true)]
async fn search_finds_tickets_request_ids_and_visitors_payments() {
    let (site, sp) = site().await;
    let _actors = site.node.actors().await;
    let product = site.node.product_for(Application::Ticketing, Scope::Local).await;
    let path = site.signed_in(1).await.buy(product).await;
    let order: mpss_domain::OrderId = path.rsplit('/').next().unwrap().parse().unwrap();
    site.node.until("the ticket is issued", |state| state.tickets_of(order).map(drop)).await;
    let key = mpss_http::validation::request_id::RequestKey::parse(b"c2b7-0017").unwrap().of_sp(sp).number();
    let mut purchase = mpss_domain::CommandEnvelope::from(Command::PlaceOrder(command::Purchase {
        msisdn: visitor(1),
        home: mpss_test_province::sichuan(),
        epoch: 1,
        location: mpss_test_province::guangdong(),
        product: site.node.product(Scope::Roaming).await,
        quantity: 1,
        amount: None,
        reference: None,
        account: mpss_domain::AccountSelector::Kind(mpss_domain::AccountKind::StoredValue),
        channel: mpss_domain::Channel::App,
        password_check: None,
        kind: command::PurchaseKind::Plain,
    }));
    purchase.request = Some(mpss_domain::Request { key, content: 7 });
    let reply = site.node.propose(purchase).await;
    let Outcome::Order(requested) = reply.outcome else { panic!("{reply:?}") };

    let (mut agent, mut operator) = (site.staff_user("mei").await, site.staff_user("wei").await);
    let (ticket, link) = (format!("/search?for={order}-1"), format!("/operator/orders/{requested}"));
    agent.assert_contains(&ticket, &["read as a ticket ID", "Valid", &format!("/operator{path}")]).await;
    agent.assert_contains(&format!("/search?for={order}-2"), &["no such ticket"]).await;
    operator.get(&ticket).await.assert_error(403, "not_permitted");
    let short = agent.get("/search?for=1892200110").await;
    short.assert_error(400, "invalid_msisdn");
    assert!(short.text.contains("id=\"for-wrong\">A mobile number has 11 digits, and this has 10."), "{}", short.text);
    agent.assert_contains("/search?for=c2b7-0017", &["request ID", &link]).await;
    assert!(!operator.assert_contains("/search?for=c2b7-0017", &[]).await.contains(&link));
    let elsewhere = agent.get("/search?for=O20260101120000000-51-00001").await;
    assert_eq!(elsewhere.location, "/operator/orders/O20260101120000000-51-00001");
    let missing = agent.get("/search?for=O20260101120000000-44-00001").await;
    assert!(
        missing.text.contains("read as an order ID") && missing.text.contains("order_not_found"),
        "{}",
        missing.text
    );

    let payment = site.node.order(requested).payment;
    agent.assert_contains(&format!("/search?for={payment}"), &[&link, "Sichuan"]).await;
    let mut auditor = site.staff_user("shen").await;
    for object in [requested.to_string(), payment.to_string()] {
        auditor.assert_contains(&format!("/audit?user=mei&object={object}"), &["1–1 of 1"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn audit_page_finds_a_change_by_user_and_permission() {
    let (site, sp) = site().await;
    let sp = sp.to_string();
    site.staff_user("hua").await.submit("/merchants", "/tasks/suspend_sp", &[("id", &sp)]).await;
    let mut auditor = site.staff_user("shen").await;
    auditor.assert_contains("/audit?user=hua&permission=sp.suspend", &[&sp, "1–1 of 1"]).await;
    auditor.assert_contains("/audit?user=lin&permission=sp.suspend", &["No matching records"]).await;
}

#[tokio::test(start_paused = true)]
async fn page_that_reads_the_state_is_audited_like_its_endpoint() {
    let (site, _) = site().await;
    let mut auditor = site.staff_user("shen").await;
    let records = "/audit?user=cai&permission=cdr.read";
    auditor.assert_contains(records, &["No matching records"]).await;
    site.staff_user("cai").await.assert_contains("/finance/cdr-files", &[]).await;
    auditor.assert_contains(records, &["1–1 of 1"]).await;
    auditor.assert_contains(&format!("{records}&format=csv"), &["/finance/cdr-files"]).await;
}

#[tokio::test(start_paused = true)]
async fn live_refresh_does_not_extend_the_session() {
    let (site, _) = site().await;
    let step = std::time::Duration::from_millis(mpss_core::staff::Session::IDLE_MS * 2 / 3);
    let (mut active, mut unattended) = (site.staff_user("wei").await, site.staff_user("yun").await);
    unattended.is_refresh = true;
    for expected in [[200, 200], [200, 401]] {
        tokio::time::advance(step).await;
        assert_eq!(
            [active.get("/cluster").await, unattended.get("/cluster").await].map(|page| page.status.as_u16()),
            expected
        );
    }
}
