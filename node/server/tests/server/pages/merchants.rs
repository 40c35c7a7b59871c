//! A merchant's admission, and the everyday tasks about its products and tickets.

use mpss_core::staff::built_in::add_sp_user;
use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::staff::Factors;

use super::forms::{HtmlForm, between};
use super::staff::site;
use super::*;

const CREDIT_CODE: &str = "91350100M000100Y43";
const PHOTO: &str = "GIF89a licence";
const PERMIT: &str = "%PDF-1.7 permit";
const PUBLIC_KEY: &str = "26b40b8f93fff3d897112f7ebc582b232dbd72517d082fe83cfb30ddce43d1bb";

/// Returns a complete application whose licence is valid `until` that day.
pub(super) fn application(until: &str) -> Vec<(&str, &str)> {
    vec![
        ("name", "Corner Shop"),
        ("profile.credit_code", CREDIT_CODE),
        ("business_licence.valid_until", until),
        ("file.business_licence.scan", PHOTO),
        ("profile.trade", "tea"),
        ("profile.expected_monthly_sales", "300000"),
        ("profile.risk_assessment", "premises visited"),
        ("contact_name", "Li Lei"),
        ("contact_phone", "020-87654321"),
        ("webhook_url", "http://sp.example/"),
        ("settlement_bank", "ICBC"),
        ("settlement_account", "4402 7391 6005 8812"),
    ]
}

/// Returns the first link of `html` that begins with `start`.
#[track_caller]
fn link(html: &str, start: &str) -> String {
    let found = between(html, "href=\"", "\"").into_iter().find(|link| link.starts_with(start));
    found.unwrap_or_else(|| panic!("no link {start}: {html}"))
}

impl Browser<'_> {
    /// Submits the form with `changes` to which the page at `path` has a link, for the task `id`.
    async fn follow(&mut self, path: &str, id: &str, changes: &[(&str, &str)]) -> PageResponse {
        refill_rate_limits().await;
        let page = self.assert_contains(path, &[]).await;
        let response = self.edit(&link(&page, &format!("/tasks/{id}?")), changes).await;
        assert!(response.status.as_u16() < 400, "{id}: {}", response.text);
        response
    }

    /// Presses the button of the task `id` on the page at `path`.
    async fn press(&mut self, path: &str, id: &str) -> PageResponse {
        refill_rate_limits().await;
        let action = format!("action=\"/tasks/{id}\"");
        let page = self.assert_contains(path, &[&action]).await;
        let end = page.find(&action).unwrap();
        let end = end + page[end..].find("</form>").unwrap();
        let response = self.send_form(&HtmlForm::of(&page[..end]), &[]).await;
        assert_eq!(response.status, StatusCode::SEE_OTHER, "{id}: {}", response.text);
        response
    }
}

async fn approve_as(site: &Site, name: &str) {
    refill_rate_limits().await;
    let mut checker = Box::pin(site.staff_user(name)).await;
    checker.approve(&site.pending_requests()[0]).await;
    assert_eq!(site.pending_requests(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn admission_leads_from_the_application_to_the_first_sale() {
    let site = Site::open().await;
    let _actors = site.node.actors().await;
    let mut clerk = Box::pin(site.staff_user("hua")).await;
    let permit = [
        ("trade_permit", "true"),
        ("trade_permit.number", "B-1"),
        ("trade_permit.valid_until", "2098-01-31"),
        ("file.trade_permit.scan", PERMIT),
    ];
    let form = [application("2099-12-31"), permit.into()].concat();
    let entered = clerk.follow("/merchants", "request_sp_admission", &form).await.location;
    assert!(!clerk.assert_contains(&entered, &["another reviewer must"]).await.contains("approve_sp_application"));

    let mut reviewer = Box::pin(site.staff_user("lin")).await;
    let path = link(&reviewer.assert_contains("/review/applications", &[]).await, "/review/applications/L");
    let page = reviewer.assert_contains(&path, &[CREDIT_CODE, "4402739160058812", "B-1", "<img src=\"/review"]).await;
    let scans: Vec<_> = between(&page, "href=\"", "\"").into_iter().filter(|link| link.contains("/scan?")).collect();
    for (scan, content, media_type) in
        [(&scans[0], PHOTO, "image/gif"), (&scans[1], PERMIT, "application/octet-stream")]
    {
        let file = reviewer.get(scan).await;
        assert_eq!((file.text.as_str(), file.media_type.as_str()), (content, media_type));
    }
    let admitted = reviewer.follow(&path, "approve_sp_application", &[("risk_grade", "b")]).await.location;
    reviewer.assert_contains(&admitted, &["Admission: 5 to do"]).await;
    let path = admitted.split('?').next().unwrap();
    let sp: SpId = path.rsplit('/').next().unwrap().parse().unwrap();

    let mut finance = Box::pin(site.staff_user("cai")).await;
    let waiting = link(&finance.assert_contains("/overview", &["Set up new merchants"]).await, "/merchants?");
    finance.assert_contains(&waiting, &["Corner Shop"]).await;
    finance.follow(path, "set_agreement", &[("settle.delay_days", "2")]).await;
    finance.assert_contains(path, &["Awaits a checker"]).await;
    approve_as(&site, "jin").await;
    finance.follow(path, "set_fee_plan", &[("general.ppm", "0.6")]).await;
    approve_as(&site, "jin").await;
    assert!(!finance.assert_contains("/overview", &[]).await.contains("Set up new merchants"));

    let mut security = Box::pin(site.staff_user("an")).await;
    security.get(&scans[0]).await.assert_error(404, "not_found");
    security.follow(path, "add_merchant_user", &[("id", "corner")]).await;
    security.assert_contains(path, &["Awaits a checker"]).await;
    approve_as(&site, "bao").await;
    security.assert_contains(path, &["has not enrolled yet", "Admission: 3 to do"]).await;

    let name = "corner".parse().unwrap();
    let (invitation, _) = site.node.context.replica.read(|state| state.staff_user(name).unwrap().invitation.unwrap());
    let factors = Factors { encrypted: String::new(), recovery_codes: Vec::new() };
    site.node.propose(Command::Enrol(Box::new(command::Enrol { name, invitation, factors }))).await;
    security.assert_contains(path, &["Admission: 2 to do"]).await;

    // The built-in user can sign in without an authenticator.
    add_sp_user(&site.node.context, sp).await.unwrap();
    let mut merchant = Box::pin(site.staff_user("zhu")).await;
    merchant.get(&scans[0]).await.assert_error(404, "not_found");
    merchant.follow("/sp", "set_sp_key", &[("key_id", "2027-a"), ("public_key", PUBLIC_KEY)]).await;
    approve_as(&site, "an").await;
    let terms = [("title", "tea"), ("application", "pay_per_use"), ("scope", "local"), ("price", "1")];
    merchant.follow("/sp", "upload_product", &terms).await;
    let product_page = link(&reviewer.assert_contains(path, &["awaits a reviewer"]).await, "/merchants/products/G");
    reviewer.press(&product_page, "approve_product").await;
    merchant.press("/sp/products", "publish_product").await;
    merchant.assert_contains("/sp", &["Admission: 1 to do"]).await;

    let product = product_page.rsplit('/').next().unwrap().parse().unwrap();
    Box::pin(site.signed_in(1)).await.buy(product).await;
    let order = site.node.until("it is delivered", |state| state.first_sale(sp)).await;
    assert!(!merchant.assert_contains("/sp", &[]).await.contains("Admission:"));
    let complete =
        link(&reviewer.assert_contains("/review/applications?list=complete", &[]).await, "/review/applications/L");
    reviewer.assert_contains(&complete, &["Admission: complete", &order.to_string()]).await;

    // The checker of a renewal can open its scan.
    let renewal =
        [("document.number", "A-2"), ("document.valid_until", "2098-05-06"), ("file.document.scan", "%PDF-new")];
    let requested = clerk.follow(&complete, "renew_sp_document", &renewal).await.location;
    let page = reviewer.assert_contains(&requested, &["Corner Shop", CREDIT_CODE, "2098-05-06"]).await;
    let scan = between(&page, "href=\"", "\"").into_iter().rfind(|link| link.contains("/scan?")).unwrap();
    assert_eq!(reviewer.get(&scan).await.text, "%PDF-new");

    // The replaced scan remains evidence.
    let licence = |state: &State| state.application_of(sp).unwrap().documents[0].sha256.unwrap();
    let old = site.node.context.replica.read(licence);
    reviewer.approve(&site.pending_requests()[0]).await;
    assert!(site.node.context.replica.read(|state| licence(state) != old && state.blobs().any(|blob| blob == old)));
    reviewer.assert_contains(&complete, &["Replaced documents"]).await;
    assert_eq!(reviewer.get(&scans[0]).await.status, StatusCode::OK);
}

#[tokio::test(start_paused = true)]
async fn faulty_application_shows_the_error_beside_its_field() {
    let site = Site::open().await;
    let mut clerk = site.staff_user("wei").await;
    clerk.language = "zh";
    for (name, value, text) in [
        ("business_licence.valid_until", "2020-01-01", "已过期"),
        ("file.business_licence.scan", "MZ", "格式为 JPG"),
        ("file.business_licence.scan", "", "请选择文件"),
        ("profile.credit_code", "91350100M000100Y44", "18 位"),
        ("settlement_account", "1234", "8 至 32 位"),
        ("webhook_url", "shop", "网址"),
    ] {
        refill_rate_limits().await;
        let mut form = application("2099-12-31");
        form.iter_mut().find(|(known, _)| *known == name).unwrap().1 = value;
        let refused = clerk.edit("/tasks/request_sp_admission", &form).await;
        let error = between(&refused.text, &format!("id=\"{name}-wrong\">"), "<").concat();
        assert!(error.contains(text), "{name}: {error}: {}", refused.text);
        assert_eq!(refused.text.contains("文件未保留"), !name.ends_with("scan"), "{name}: {}", refused.text);
        assert_eq!(HtmlForm::of(&refused.text).value("contact_name"), "Li Lei");
    }
    assert_eq!(site.node.context.replica.read(|state| state.sp_applications().count()), 0);
}

#[tokio::test(start_paused = true)]
async fn application_with_several_faults_shows_all_and_marks_its_file_for_the_script() {
    let site = Site::open().await;
    let mut clerk = site.staff_user("wei").await;
    clerk.assert_contains("/tasks/request_sp_admission", &["<script src=\"/console.js"]).await;
    let faults =
        [("profile.credit_code", "9135"), ("business_licence.valid_until", "2020-01-01"), ("settlement_account", "1")];
    let mut form = application("2099-12-31");
    form.retain(|(name, _)| faults.iter().all(|(faulty, _)| faulty != name));
    form.extend(faults);
    let page = clerk.edit("/tasks/request_sp_admission", &form).await.text;
    for (name, _) in faults {
        assert!(page.contains(&format!("id=\"{name}-wrong\"")), "{name}: {page}");
    }
    let licence = between(&page, "name=\"file.business_licence.scan\"", "</label>").concat();
    assert!(licence.contains("class=\"wrong lost\">The file was not kept"), "{licence}");
    assert_eq!(page.matches("wrong lost").count(), 1, "no other file was chosen");
}

#[tokio::test(start_paused = true)]
async fn application_of_an_operator_is_linked_from_the_reviewers_approvals() {
    let site = Site::open().await;
    let mut clerk = Box::pin(site.staff_user("wei")).await;
    let entered = clerk.edit("/tasks/request_sp_admission", &application("2099-12-31")).await.location;
    assert!(!clerk.assert_contains(&entered, &["awaits a reviewer"]).await.contains("another reviewer"));
    let notice = "await your review: 1";
    assert!(!clerk.assert_contains("/operator/approvals", &[]).await.contains(notice));
    Box::pin(site.staff_user("lin")).await.assert_contains("/operator/approvals", &[notice]).await;
}

/// Adds a product of the merchant's user, and puts it on sale.
async fn publish(site: &Site, merchant: &mut Browser<'_>, title: &str, application: &str) -> ProductId {
    let terms = [("title", title), ("application", application), ("scope", "local"), ("price", "1")];
    merchant.follow("/sp/products", "upload_product", &terms).await;
    let find = |state: &State| state.products().find(|row| row.terms().title == title).unwrap().id;
    let product = site.node.context.replica.read(find);
    site.node.propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    merchant.press(&format!("/sp/products/{product}"), "publish_product").await;
    product
}

#[tokio::test(start_paused = true)]
async fn ticket_admits_once_and_only_at_the_gate_of_its_merchant_and_product() {
    let (site, _) = site().await;
    let _actors = site.node.actors().await;
    let mut merchant = site.staff_user("zhu").await;
    let boat = publish(&site, &mut merchant, "boat", "ticketing").await;
    let tower = publish(&site, &mut merchant, "tower", "ticketing").await.to_string();
    let foreign = site.node.product_for(Application::Ticketing, Scope::Local).await;
    let mut buyer = site.signed_in(1).await;
    let mut codes = Vec::new();
    for product in [boat, foreign] {
        let order = buyer.buy(product).await.rsplit('/').next().unwrap().parse().unwrap();
        let ticket = TicketId { order, position: 1 };
        site.node.until("it is issued", |state| state.ticket(ticket)).await;
        codes.push(site.node.context.tickets.as_ref().unwrap().sign(ticket));
    }
    for (code, gate, decision, expected) in [
        ("1234", "", "approve", "ticket_not_found"),
        (&codes[1], "", "approve", "ticket_not_found"),
        (&codes[0], tower.as_str(), "approve", "other_product"),
        (&codes[0], "", "", "valid"),
        (&codes[0], "", "approve", "checked"),
        (&codes[0], "", "approve", "ticket_used"),
        (&codes[0], "", "", "ticket_used"),
    ] {
        refill_rate_limits().await;
        let form = [("code", code), ("product", gate), ("decision", decision)];
        let page = merchant.submit("/sp/tickets", "/sp/tickets", &form).await.text;
        assert_eq!(between(&page, "data-status=\"", "\""), [expected], "{page}");
        assert!(expected != "ticket_not_found" || page.contains(&format!("<dd>{code}")), "{page}");
    }
    let mut auditor = Box::pin(site.staff_user("shen")).await;
    auditor.assert_contains("/audit", &["Check-in of a ticket", "zhu"]).await;
}

#[tokio::test(start_paused = true)]
async fn merchant_loads_cards_opens_a_draw_and_returns_a_withdrawn_product_to_review() {
    let (site, _) = site().await;
    let mut merchant = site.staff_user("zhu").await;
    let cards = format!("/sp/products/{}", publish(&site, &mut merchant, "cards", "card_sale").await);
    let file =
        "卡号,密码,有效期\r\n88881234,SECRET01,2099/1/5\r\n88881234,SECRET02,2099-01-05\r\n8888,SECRET03,2099-01-05";
    let receipt = merchant.follow(&cards, "load_cards", &[("batch_id", "a"), ("file.cards", file)]).await.text;
    assert!(receipt.contains("already known") && receipt.contains("8 to 24 digits"), "{receipt}");
    assert!(!receipt.contains("SECRET"), "{receipt}");
    merchant.assert_contains(&cards, &["For sale"]).await;

    let product = publish(&site, &mut merchant, "lotto", "lottery").await;
    let lottery = format!("/sp/products/{product}");
    merchant.follow(&lottery, "set_draw", &[("draw_id", "27001"), ("closes_at", "2087-05-06T19:30")]).await;
    merchant.assert_contains(&lottery, &["27001", "2087-05-06 19:30"]).await;
    merchant.follow(&lottery, "cancel_draw", &[]).await;
    assert_eq!(site.pending_requests().len(), 1);

    let status = || site.node.context.replica.read(|state| state.product(product).unwrap().status.name());
    for (task, expected) in
        [("withdraw_product", "withdrawn"), ("resubmit_product", "in_review"), ("delete_product", "deleted")]
    {
        merchant.press(&lottery, task).await;
        assert_eq!(status(), expected);
    }
}
