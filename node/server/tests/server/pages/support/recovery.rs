//! A loss report and a password reset, on the pages of the agent, the checker and the subscriber.

use mpss_domain::sms::recovery::RecoverySms;
use mpss_domain::{Effect, EffectId, SmsContent};
use mpss_partners::identity::Citizen;

use super::*;

const NEW_PASSWORD: &str = "480213";
const ID_NUMBER: &str = "11010519491231002X";

/// Returns the newest reset code that is queued.
fn sent_code(site: &Site) -> String {
    site.node.context.replica.read(|state| {
        let codes = state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
            Effect::Sms { content: SmsContent::Recovery(RecoverySms::ResetCode { code, .. }), .. } => *code,
            _ => None,
        });
        format!("{:06}", codes.last().unwrap().0)
    })
}

#[tokio::test(start_paused = true)]
async fn subscriber_resets_the_password_alone_and_through_an_agent() {
    let site = Site::open().await;
    let (mut subscriber, number) = (site.signed_in(1).await, local(1).to_string());
    let citizen = Citizen { name: "张三".to_owned(), sources: 3, msisdns: vec![number.clone()], valid_until: None };
    site.node.identity.set_citizen(ID_NUMBER, citizen);
    let verified =
        subscriber.submit("/identity", "/identity", &[("full_name", "张三"), ("id_number", ID_NUMBER)]).await;
    assert_eq!(verified.status, StatusCode::SEE_OTHER, "{}", verified.text);

    // Self-service, from another browser.
    let mut visitor = site.browser();
    let sent = visitor.submit("/forgot-password", "/forgot-password", &[("msisdn", &number)]).await;
    assert!(sent.text.contains("name=\"sms_code\""), "{}", sent.text);
    let mut enter = async |code: &str, document: &str, again: &str| {
        let form = [
            ("msisdn", number.as_str()),
            ("sms_code", code),
            ("id_document_end", document),
            ("new_payment_password", NEW_PASSWORD),
            ("again", again),
        ];
        Box::pin(visitor.submit("/reset-password", "/reset-password", &form)).await
    };
    let code = sent_code(&site);
    enter(&code, "002X", "480214").await.assert_error(422, "passwords_differ");
    enter(&code, "0021", NEW_PASSWORD).await.assert_error(422, "identity_not_proved");
    assert_eq!(enter(&code, "002X", NEW_PASSWORD).await.status, StatusCode::OK);
    subscriber.get("/accounts").await.assert_error(401, "not_signed_in");
    assert_eq!(subscriber.sign_in(local(1), NEW_PASSWORD).await.status, StatusCode::SEE_OTHER);

    // The agent is offered a reset only after the check, and no staff page has the code.
    refill_rate_limits().await;
    let (mut agent, page) = (site.staff_user("mei").await, format!("/service/subscribers/{number}"));
    assert!(
        !agent
            .assert_contains(&page, &["Check identity", "caller is not verified"])
            .await
            .contains("Request a password reset")
    );
    let today = site.node.context.replica.read(|state| state.now().business_day().to_string());
    let about = [("msisdn", number.as_str()), ("back", page.as_str())];
    let questions = format!("/tasks/check_identity?msisdn={number}");
    let single = [&about[..], &[("id_document_end", "002X")]].concat();
    let refused = agent.submit(&format!("{questions}&lang=zh"), "/tasks/check_identity?lang=zh", &single).await;
    assert!(refused.text.contains("请至少填写两个问题的回答"), "{}", refused.text);
    agent.get(&format!("{questions}&lang=en")).await;
    refill_rate_limits().await;
    let wrong = [about, [("opening_month", "2020-01"), ("id_document_end", "002X")]].concat();
    let refused = agent.submit(&questions, "/tasks/check_identity", &wrong).await;
    refused.assert_error(422, "identity_not_proved");
    for part in ["Failed checks by phone today: ", " of 5. ", "Ask at least two questions", "value=\"2020-01\""] {
        assert!(refused.text.contains(part), "{part}: {}", refused.text);
    }
    assert!(!refused.text.contains("value=\"002X\""), "{}", refused.text);
    refill_rate_limits().await;
    let answers = [about, [("opening_month", &today[..7]), ("id_document_end", "002X")]].concat();
    let checked = agent.submit(&questions, "/tasks/check_identity", &answers).await;
    assert_eq!(checked.status, StatusCode::SEE_OTHER, "{}", checked.text);
    agent.assert_contains(&checked.location, &["Request a password reset", "You have verified the caller"]).await;
    let requested =
        agent.submit(&format!("/tasks/reset_password?msisdn={number}"), "/tasks/reset_password", &about).await;
    assert_eq!(requested.status, StatusCode::SEE_OTHER, "{}", requested.text);
    let approval = requested.location;
    refill_rate_limits().await;
    let mut checker = site.staff_user("chen").await;
    checker.assert_contains(&page, &["caller is not verified"]).await;
    checker.assert_contains(&approval, &["Month of opening, ID document", "验证码******"]).await;
    checker.approve(approval.rsplit('=').next().unwrap()).await;
    let shown = agent.assert_contains(&page, &["Code sent"]).await;
    let code = sent_code(&site);
    assert!(!shown.contains(&format!("验证码{code}")) && !shown.contains("002X"), "{shown}");
    assert_eq!(enter(&code, "", NEW_PASSWORD).await.status, StatusCode::OK);

    // A loss report ends the session, and the password starts no other.
    refill_rate_limits().await;
    subscriber.sign_in(local(1), NEW_PASSWORD).await;
    let report = [about.as_slice(), &[("caller_number", "13900000001")]].concat();
    agent.submit(&page, "/tasks/report_loss", &report).await;
    agent.assert_contains(&page, &["139****0001", "SIM not replaced"]).await;
    subscriber.get("/accounts").await.assert_error(401, "not_signed_in");
    subscriber.sign_in(local(1), NEW_PASSWORD).await.assert_error(422, "loss_reported");
}
