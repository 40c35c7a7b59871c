//! Work orders on the pages of subscribers, merchants, agents and reviewers.

use super::*;
use crate::pages::staff::site;

const QUEUE: &str = "/service/work-orders";

impl Browser<'_> {
    /// Submits the form at `{list}/new`, and returns the id of the new work order.
    async fn open_work_order(&mut self, list: &str, fields: &[(&str, &str)]) -> String {
        let form = format!("{list}/new");
        let response = self.submit(&form, &form, fields).await;
        let id = response.location.strip_prefix(&format!("{list}/"));
        id.unwrap_or_else(|| panic!("{}", response.text)).to_owned()
    }

    /// Takes an action that the work order's page must offer, and returns the page that follows.
    async fn take_action(&mut self, page: &str, operation: &str, fields: &[(&str, &str)]) -> String {
        self.assert_contains(page, &[&format!("name=\"operation\" value=\"{operation}\"")]).await;
        let fields = [&[("operation", operation)][..], fields].concat();
        let response = self.submit(page, &format!("{page}/actions"), &fields).await;
        assert_eq!(response.status, StatusCode::SEE_OTHER, "{operation}: {}", response.text);
        self.assert_contains(&response.location, &[]).await
    }

    pub(in crate::pages) async fn attach_file(
        &mut self,
        page: &str,
        is_internal: bool,
        name: &str,
        file: &str,
    ) -> PageResponse {
        let (shown, part) = (self.get(page).await, "--cut\r\ncontent-disposition: form-data; name=");
        let fields = [
            ("form_token", shown.field("form_token")),
            ("request_id", shown.field("request_id")),
            ("operation", "attach".to_owned()),
            ("internal", is_internal.to_string()),
        ];
        let head = fields.map(|(name, value)| format!("{part}\"{name}\"\r\n\r\n{value}\r\n")).concat();
        let form = format!("{head}{part}\"file\"; filename=\"{name}\"\r\n\r\n{file}\r\n--cut--\r\n");
        self.send("POST", &format!("{page}/upload"), Some(("multipart/form-data; boundary=cut", form.into()))).await
    }
}

#[tokio::test(start_paused = true)]
async fn complaint_is_escalated_answered_and_rated_and_its_customer_sees_nothing_internal() {
    let site = Site::open().await;
    let (mut customer, mut stranger) = (site.signed_in(1).await, site.signed_in(2).await);
    let (mut agent, mut expert) = (site.staff_user("mei").await, site.staff_user("chen").await);
    let id = customer.open_work_order("/support", &[("kind", "complaint"), ("text", "<b>no PIN</b>\r\nat all")]).await;
    let (own, page) = (format!("/support/{id}"), format!("{QUEUE}/{id}"));
    let shown = customer.assert_contains(&own, &["First reply by", "Resolution by", "\nat all"]).await;
    assert!(!shown.contains("<b>no PIN"), "{shown}");
    customer.assert_contains("/support", &[&own]).await;

    // The file exceeds the size limit of a form.
    let receipt = "paid\n".repeat(20_000);
    assert_eq!(customer.attach_file(&own, false, "receipt.txt", &receipt).await.location, own);
    assert!(agent.get(&format!("{page}/file?entry=2")).await.text == receipt);
    customer.attach_file(&own, false, "setup.exe", "MZ\0").await.assert_error(415, "unsupported_media_type");
    for path in [own.clone(), format!("{own}/file?entry=2")] {
        assert_eq!(stranger.get(&path).await.status, StatusCode::NOT_FOUND, "{path}");
    }

    agent.assert_contains(&format!("{QUEUE}?view=unassigned"), &[&id]).await;
    agent.take_action(&page, "note", &[("text", "secret note")]).await;
    assert_eq!(agent.attach_file(&page, true, "secret.txt", "log").await.location, page);
    let mut escalation = [("operation", "escalate"), ("cause", ""), ("wanted", "a refund"), ("checked", "secret log")];
    let refused = agent.submit(&page, &format!("{page}/actions"), &escalation).await;
    assert!(refused.status.is_client_error() && refused.text.contains(">secret log</textarea>"), "{}", refused.text);
    escalation[1].1 = "provinces_disagree";
    agent.take_action(&page, "escalate", &escalation[1..]).await;
    expert.assert_contains(&format!("{QUEUE}?view=second_line"), &[&id]).await;
    assert!(expert.take_action(&page, "pick_up", &[]).await.contains("The customer wants: a refund"));
    assert!(expert.take_action(&page, "answer", &[("text", "secret advice")]).await.contains("passed on"));
    let (list, mark) = (format!("{QUEUE}?view=all"), "The second line has answered");
    agent.assert_contains(&list, &[mark]).await;
    assert!(agent.take_action(&page, "solve", &[("text", "we have sent it")]).await.contains("secret advice"));
    assert!(!agent.assert_contains(&list, &[&id]).await.contains(mark));

    let shown = customer.assert_contains(&own, &["we have sent it", "Open to objection until"]).await;
    assert!(!shown.contains("secret") && !shown.contains(">mei<"), "{shown}");
    let closed = customer.take_action(&own, "close", &[("rating", "5")]).await;
    assert!(closed.contains("Very satisfied") && !closed.contains("<textarea"), "{closed}");
}

#[tokio::test(start_paused = true)]
async fn assignee_alone_gets_the_contact_number() {
    let site = Site::open().await;
    let (mut agent, mut colleague) = (site.staff_user("mei").await, site.staff_user("chen").await);
    let number = local(1).to_string();
    assert_eq!(agent.get(&format!("{QUEUE}/new?msisdn={number}")).await.field("msisdn"), number);
    let id = agent.open_work_order(QUEUE, &[("kind", "question"), ("msisdn", &number), ("text", "call me")]).await;
    let page = format!("{QUEUE}/{id}");
    assert!(!agent.take_action(&page, "assign", &[]).await.contains(&number));
    assert!(!colleague.submit(&page, &page, &[("contact", "call-back")]).await.text.contains(&number));
    assert!(!agent.submit(&page, &page, &[("contact", "")]).await.text.contains(&number));
    let shown = agent.submit(&page, &page, &[("contact", "call-back")]).await.text;
    assert!(shown.contains(&format!("/service/subscribers/{number}?work_order={id}")), "{shown}");

    let availability = format!("{QUEUE}/availability");
    agent.submit(QUEUE, &availability, &[("extension", "8001")]).await;
    agent.assert_contains(QUEUE, &["Available until", "value=\"8001\""]).await;
    agent.submit(QUEUE, &availability, &[]).await;
    agent.assert_contains(QUEUE, &[">Away<"]).await;
}

#[tokio::test(start_paused = true)]
async fn merchants_work_order_about_a_product_goes_to_the_reviewers() {
    let (site, _) = site().await;
    let (mut merchant, mut reviewer) = (site.staff_user("zhu").await, site.staff_user("hua").await);
    let about = |topic| [("kind", "merchant"), ("topic", topic), ("text", "when?")];
    let product = merchant.open_work_order("/sp/support", &about("products")).await;
    let payout = merchant.open_work_order("/sp/support", &about("settlement")).await;
    merchant.assert_contains("/sp/support", &[&product, &payout]).await;
    assert!(!reviewer.assert_contains(QUEUE, &[&product]).await.contains(&payout));

    let (own, page) = (format!("/sp/support/{product}"), format!("{QUEUE}/{product}"));
    reviewer.take_action(&page, "ask_customer", &[("text", "which product?")]).await;
    let answered = merchant.take_action(&own, "reply", &[("text", "the song")]).await;
    assert!(answered.contains("which product?") && answered.contains("In progress"), "{answered}");
    merchant.get(&page).await.assert_error(404, "not_found");
    reviewer.get(&own).await.assert_error(404, "not_found");
}
