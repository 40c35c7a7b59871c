//! What each role finds by clicks: the sidebar and its tabs, the start page's buttons and its help; and the way from a
//! link through the sign-in to its page.

use mpss_domain::accounts::Language;
use mpss_domain::staff::{Actor, Principal, Role};
use mpss_pages::lang::Lang;
use mpss_pages::navigation::sidebar;

use super::staff::site;
use super::*;

/// A built-in user of each role that a province's own staff can have.
const STAFF: [(&str, Role); 8] = [
    ("an", Role::Security),
    ("mei", Role::Service1),
    ("chen", Role::Service2),
    ("wei", Role::Operator),
    ("hua", Role::Reviewer),
    ("cai", Role::Finance),
    ("gui", Role::Compliance),
    ("shen", Role::Auditor),
];

/// Returns the targets of the links between `start` and the next `end`; none if the page lacks `start`.
fn links(page: &str, start: &str, end: &str) -> Vec<String> {
    let part = page.split_once(start).and_then(|(_, rest)| rest.split(end).next()).unwrap_or_default();
    let targets = part.split("href=\"").skip(1).filter_map(|rest| rest.split('"').next());
    targets.filter(|target| target.starts_with('/')).map(|target| target.replace("&#38;", "&")).collect()
}

fn user_with(roles: Vec<Role>) -> Principal {
    let name = "someone".parse().unwrap();
    Principal {
        actor: Actor::User(name),
        name,
        sp: roles.contains(&Role::Sp).then(|| "S20260101120000000-44-00001".parse().unwrap()),
        corporate: roles.contains(&Role::Corporate).then(|| "F20260101120000000-44-00001".parse().unwrap()),
        roles,
        msisdn: None,
        channel: None,
        work_order: None,
    }
}

#[test]
fn every_combination_of_roles_has_at_most_twelve_entries_with_all_its_pages() {
    let entries = |roles: Vec<Role>| sidebar(SITE_MAP.links(), Lang::Chinese, &user_with(roles), "");
    let pages = |roles| Vec::from_iter(entries(roles).into_iter().flat_map(|entry| entry.pages).map(|page| page.path));
    for selection in 1..1_u32 << Role::OF_USERS.len() {
        let roles = Role::OF_USERS.into_iter().enumerate().filter(|(bit, _)| selection >> bit & 1 == 1);
        let roles: Vec<_> = roles.map(|(_, role)| role).collect();
        if roles.iter().any(|one| roles.iter().any(|other| one.conflicts_with(*other))) {
            continue;
        }
        assert!(entries(roles.clone()).len() <= 12, "{roles:?}");
        let mut all = pages(roles.clone());
        all.sort_unstable();
        let of_each_role = BTreeSet::from_iter(roles.iter().flat_map(|role| pages(vec![*role])));
        assert_eq!(all, Vec::from_iter(of_each_role), "{roles:?}");
    }
    let starts = [Role::Service1, Role::Compliance, Role::Finance, Role::Sp, Role::Corporate];
    let expected = ["/service", "/compliance", "/overview", "/sp", "/corporate/my"];
    assert_eq!(starts.map(|role| pages(vec![role])[0]), expected);
}

#[tokio::test(start_paused = true)]
async fn each_role_can_open_exactly_the_pages_in_its_sidebar_and_tabs() {
    let (site, _) = site().await;
    let _actors = site.node.actors().await;
    let mut users = BTreeMap::new();
    for name in STAFF.map(|(name, _)| name).into_iter().chain(["zhu"]) {
        let mut browser = site.staff_user(name).await;
        let entries = links(&browser.assert_contains("/help", &[]).await, "<nav", "</nav>");
        assert!((6..=12).contains(&entries.len()), "{name}: {entries:?}");
        let mut reached = BTreeSet::from_iter(entries.clone());
        for entry in entries {
            reached.extend(links(&browser.assert_contains(&entry, &[]).await, "id=\"pages\"", "</ul>"));
        }
        users.insert(name, (browser, reached));
    }
    let all: BTreeSet<_> = users.values().flat_map(|(_, reached)| reached.clone()).collect();
    assert!(all.len() > 45, "{all:?}");
    for (name, (mut browser, reached)) in users {
        refill_rate_limits().await;
        browser.language = if name.len() == 3 { "en" } else { "zh" };
        for path in &all {
            let response = browser.get(path).await;
            assert_eq!(response.status.as_u16(), if reached.contains(path) { 200 } else { 404 }, "{name} {path}");
            // The pages that list the records of all provinces warn that Sichuan, which does not run, is missing. The
            // reports warn that the default policy does not name the operator.
            let expected = ["from Sichuan", "四川暂无响应", "The operator has no name", "尚未填写运营机构名称"];
            for alert in response.text.split("class=\"alert\"").skip(1).filter_map(|rest| rest.split("</").next()) {
                assert!(expected.iter().any(|text| alert.contains(text)) || !reached.contains(path), "{path}: {alert}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn buttons_of_a_start_page_and_links_of_a_roles_articles_open_for_that_role() {
    let (site, _) = site().await;
    let _actors = site.node.actors().await;
    let help = KnowledgeBase::default();
    for (name, role) in STAFF.into_iter().chain([("zhu", Role::Sp)]) {
        let mut browser = site.staff_user(name).await;
        let start = browser.get("/operator").await.location;
        let mut targets = links(&browser.assert_contains(&start, &[]).await, "id=\"everyday\"", "</section>");
        assert!(targets.len() >= 2, "{name}: {targets:?}");
        let own = Vec::from_iter(help.articles(Language::English, &[role]).into_iter().filter(|it| !it.is_public()));
        assert!(own.len() >= 2, "{name}");
        targets.extend(own.iter().flat_map(|article| article.links()).map(|(_, target)| target));
        for target in BTreeSet::from_iter(targets) {
            assert_eq!(browser.get(&target).await.status, StatusCode::OK, "{name} {target}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn staff_articles_are_shown_only_to_their_roles() {
    let (mut site, _) = site().await;
    let article = "/help/replace-a-node";
    let search = "/help?q=replace+node";
    let page = site.staff_user("wei").await.assert_contains(search, &[article]).await;
    assert!(!page.contains("/help/bank-card"), "{page}");
    site.staff_user("wei").await.assert_contains(article, &["<a href=\"/cluster\">"]).await;
    for name in ["zhu", "cai", "mei"] {
        let mut browser = site.staff_user(name).await;
        browser.get(article).await.assert_error(404, "not_found");
        assert!(!browser.assert_contains(search, &[]).await.contains(article), "{name}");
    }
    // `Browser` sends a path that both sites have to the console.
    site.staff = site.router.clone();
    site.browser().get(article).await.assert_error(404, "not_found");
    assert!(!site.browser().assert_contains("/help", &[]).await.contains("Your tasks"));
}

#[tokio::test(start_paused = true)]
async fn every_page_of_the_console_shows_the_sign_in_form_that_leads_back_to_it() {
    let (mut site, _) = site().await;
    site.switch_to_production();
    let public = ["/", "/operator", "/operator/sign-in", "/operator/enrol", "/operator/sso", "/operator/sso/callback"];
    for page in mpss_portal::pages(&SITE_MAP, mpss_pages::portal::Site::Staff) {
        let is_asset = [".css", ".js"].iter().any(|end| page.path.ends_with(end));
        let is_runbook = page.path.starts_with("/alarms/runbooks");
        if is_asset || is_runbook || public.contains(&page.path) || !page.methods.contains(&axum::http::Method::GET) {
            continue;
        }
        let segments = page.path.split('/').map(|segment| if segment.starts_with('{') { "1" } else { segment });
        let url = format!("{}?id=M1", Vec::from_iter(segments).join("/"));
        let response = site.browser().get(&url).await;
        assert_eq!(response.status, StatusCode::UNAUTHORIZED, "{url}");
        assert!(response.text.contains("name=\"one_time_code\""), "{url}");
        assert_eq!(response.field("mpss-next"), url);
    }
}

#[tokio::test(start_paused = true)]
async fn link_survives_a_wrong_password_an_expired_form_and_an_expired_session() {
    let (site, _) = site().await;
    let link = "/operator/approvals?id=M1";
    let form = "/operator/sign-in";
    let mut browser = site.browser();
    let wrong = browser.submit(link, form, &[("name", "chen"), ("password", "wrong"), ("mpss-next", link)]).await;
    assert_eq!(wrong.field("mpss-next"), link);
    let stale = browser.post(form, &[("form_token", "expired"), ("mpss-next", link)]).await;
    stale.assert_error(403, "form_token_invalid");
    assert_eq!(stale.field("mpss-next"), link);
    for (next, expected) in [
        (link, link),
        ("https://evil.test", "/operator"),
        ("/\\evil.test", "/operator"),
        ("/\t/evil.test", "/operator"),
    ] {
        refill_rate_limits().await;
        assert_eq!(browser.submit(form, form, &[("built_in", "chen"), ("mpss-next", next)]).await.location, expected);
    }

    // The session ends while a form is open.
    let new = "/service/work-orders/new";
    let token = browser.get(new).await.field("form_token");
    browser.cookies.clear();
    let refused = browser.post(new, &[("form_token", &token), ("name", "entered")]).await;
    refused.assert_error(403, "form_token_invalid");
    assert_eq!(refused.field("mpss-next"), new);
    assert!(refused.text.contains("nothing was changed") && !refused.text.contains("\"entered\""), "{}", refused.text);
}

#[tokio::test(start_paused = true)]
async fn wallet_link_shows_the_sign_in_form_and_then_its_page() {
    let mut site = Site::open().await;
    site.switch_to_production();
    site.node.open(local(1), Money::yuan(1)).await;
    let mut browser = site.browser();
    let link = "/orders?before=2026-01-01";
    let form = browser.get(link).await;
    form.assert_error(401, "not_signed_in");
    assert!(form.text.contains("name=\"payment_password\""), "{}", form.text);
    let number = local(1).to_string();
    let next = form.field("mpss-next");
    let fields = [("msisdn", number.as_str()), ("payment_password", TEST_PASSWORD), ("mpss-next", &next)];
    assert_eq!(browser.submit(link, "/sign-in", &fields).await.location, link);
}

#[tokio::test(start_paused = true)]
async fn cross_site_link_is_reloaded_although_another_cookie_arrives() {
    let (site, _) = site().await;
    let request = Request::get("/operator/approvals?id=M1")
        .header("cookie", "balancer=7")
        .header("sec-fetch-site", "cross-site")
        .header("sec-fetch-mode", "navigate");
    let response = site.staff.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
    assert!(!response.headers().contains_key("set-cookie"));
    let page = response.into_body().collect().await.unwrap().to_bytes();
    assert!(String::from_utf8_lossy(&page).contains("url=/operator/approvals?id=M1"));
}
