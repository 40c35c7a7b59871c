use axum::body::Body;
use axum::http::Request;
use http_body_util::BodyExt;
use serde_json::{Value, json};
use tower::ServiceExt;

use super::*;

async fn request_json(simulator: &SmsSimulator, method: &str, path: &str, body: &Value) -> (StatusCode, Value) {
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header("content-type", "application/json")
        .body(Body::from(body.to_string()))
        .expect("a request");
    let response = simulator.router().oneshot(request).await.expect("a response");
    let status = response.status();
    let body = response.into_body().collect().await.expect("a body").to_bytes();
    (status, serde_json::from_slice(&body).unwrap_or(Value::Null))
}

async fn send(simulator: &SmsSimulator, id: &str, to: &str) -> (StatusCode, Value) {
    let message = json!({ "message_id": id, "to": to, "text": "您的账户已开通", "language": "zh" });
    request_json(simulator, "POST", "/messages", &json!({ "messages": [message] })).await
}

async fn received(simulator: &SmsSimulator, msisdn: &str) -> (Value, usize) {
    let (_, shown) = request_json(simulator, "GET", &format!("/simulator/sms/{msisdn}"), &Value::Null).await;
    (shown["received"].clone(), shown["sms"].as_array().map_or(0, Vec::len))
}

#[tokio::test]
async fn sms_are_stored_by_number_and_deduplicated() {
    let smsc = SmsSimulator::new();
    for (id, to) in [("44-1", "18912345678"), ("44-2", "18912345678"), ("44-1", "18912345678"), ("44-3", "18900000000")]
    {
        let (status, response) = send(&smsc, id, to).await;
        assert_eq!((status, response), (StatusCode::OK, json!({ "accepted": [id] })));
    }
    assert_eq!(received(&smsc, "18912345678").await, (json!(2), 2));
    assert_eq!(received(&smsc, "18900000000").await, (json!(1), 1));
    assert_eq!(received(&smsc, "18999999999").await, (json!(0), 0), "a number without SMS");
    assert_eq!(smsc.totals(), Totals { requests: 4, accepted: 3, repetitions: 1, refused: 0, inbound: 0 });
}

#[tokio::test]
async fn refusing_mode_stores_nothing() {
    let smsc = SmsSimulator::new();
    request_json(&smsc, "PUT", "/simulator/sms", &json!({ "mode": "refuses" })).await;
    assert_eq!(send(&smsc, "44-1", "18912345678").await.0, StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!(received(&smsc, "18912345678").await, (json!(0), 0));
    request_json(&smsc, "PUT", "/simulator/sms", &json!({ "mode": "accepts" })).await;
    assert_eq!(send(&smsc, "44-1", "18912345678").await.0, StatusCode::OK, "the same id is accepted now");
    assert_eq!(received(&smsc, "18912345678").await, (json!(1), 1));
}

#[tokio::test]
async fn retry_after_lost_response_is_deduplicated() {
    let smsc = SmsSimulator::new();
    smsc.behave(Behaviour { mode: Mode::LosesResponses, delay_ms: 0 });
    assert_eq!(send(&smsc, "44-1", "18912345678").await.0, StatusCode::INTERNAL_SERVER_ERROR);
    smsc.behave(Behaviour::default());
    assert_eq!(send(&smsc, "44-1", "18912345678").await.0, StatusCode::OK);
    assert_eq!(received(&smsc, "18912345678").await, (json!(1), 1));
}

#[tokio::test(start_paused = true)]
async fn slow_mode_responds_after_delay() {
    let smsc = SmsSimulator::new();
    smsc.behave(Behaviour { mode: Mode::Slow, delay_ms: 250 });
    let before = tokio::time::Instant::now();
    assert_eq!(send(&smsc, "44-1", "18912345678").await.0, StatusCode::OK);
    assert_eq!(before.elapsed().as_millis(), 250);
}

#[tokio::test]
async fn inbox_keeps_newest_sms_and_exact_count() {
    let smsc = SmsSimulator::new();
    for n in 0..INBOX_MAX + 5 {
        send(&smsc, &format!("44-{n}"), "18912345678").await;
    }
    assert_eq!(received(&smsc, "18912345678").await, (json!(INBOX_MAX + 5), INBOX_MAX));
}

#[tokio::test]
async fn handset_shows_only_own_sms_newest_first() {
    let smsc = SmsSimulator::new();
    for (id, to, text) in
        [("44-1", "18912345678", "first <b>"), ("44-2", "18900000000", "not yours"), ("44-3", "18912345678", "second")]
    {
        let message = json!({ "message_id": id, "to": to, "text": text, "language": "en" });
        request_json(&smsc, "POST", "/messages", &json!({ "messages": [message] })).await;
    }
    let request = Request::get("/simulator/sms/18912345678/handset").body(Body::empty()).expect("a request");
    let response = smsc.router().oneshot(request).await.expect("a response");
    let page = response.into_body().collect().await.expect("a body").to_bytes();
    let page = String::from_utf8(page.to_vec()).expect("text");
    let (second, first) = (page.find("second"), page.find("first &#60;b&#62;"));
    assert!(second.is_some() && second < first && !page.contains("not yours"), "{page}");
}

#[test]
fn handset_shows_a_concatenated_sms_only_when_it_is_complete() {
    use mpss_gateways::sms_link::segmentation::{Alphabet, segment};
    use mpss_gateways::smsc_client::{CancelResult, ShortMessage, Submission, SubmissionFormat};

    let (account, text) = (SmscAccount::new(SubmissionFormat::Segments), "支付成功".repeat(20));
    let to = mpss_domain::Msisdn::new(18_912_345_678).expect("a number");
    let segments = segment(&text, Alphabet::Gsm, 7);
    let submit = |index: usize| {
        let (source, bytes) = (format!("1188{index}"), segments.messages[index].clone());
        let coding = segments.coding;
        account.accept(Submission::Message(ShortMessage { source, to, coding, bytes, is_part: true, reference: 0 }))
    };
    submit(0);
    submit(1);
    assert_eq!(account.delete("11880", to), CancelResult::Deleted);
    assert_eq!([account.deliver_next(1), account.deliver_next(1)], [None, None], "the first segment is missing");
    assert_eq!(account.delete("11881", to), CancelResult::NotFound, "it is already delivered");
    submit(0);
    submit(1);
    assert_eq!([account.deliver_next(1), account.deliver_next(1)], [None, Some((to, text))]);
    assert!(account.is_idle());
}

#[test]
fn code_is_found_only_in_confirmation_requests() {
    assert_eq!(code_in("同意请回复Y012345，不同意请回复N012345"), Some("012345"));
    assert_eq!(code_in("Reply Y987654 to agree, N987654 to refuse"), Some("987654"));
    for text in ["", "请回复Y", "请回复Y12345", "请回复Y12345六", "您的验证码是123456", "请回复N123456"]
    {
        assert_eq!(code_in(text), None, "{text}");
    }
}

#[tokio::test]
async fn long_sms_reaches_the_handset_with_receipts_over_smpp_and_smgp() {
    use mpss_domain::sms::receipt::ReceiptStatus;
    use mpss_gateways::sms_link::link::LinkOptions;
    use mpss_gateways::sms_link::segmentation::{Alphabet, segment};
    use mpss_gateways::smsc_client::{ShortMessage, SmscEvent, Submission, SubmitResult};
    use mpss_runtime::real::{TcpTransport, TokioSpawner, env_over};

    const NEVER: Duration = Duration::from_secs(600);
    let dir = tempfile::tempdir().expect("a directory");
    let transport = Arc::new(TcpTransport::bind("127.0.0.1:0").await.expect("a port"));
    let env = env_over(dir.path(), transport, Arc::new(TokioSpawner::new())).expect("an environment");
    let (to, text) = (mpss_domain::Msisdn::new(18_912_345_678).expect("a number"), "支付成功".repeat(20));
    for is_smgp in [false, true] {
        let (mut smsc, listener) = (SmsSimulator::new(), std::net::TcpListener::bind("127.0.0.1:0").expect("a port"));
        smsc.behave(Behaviour { mode: Mode::Slow, delay_ms: u64::from(!is_smgp) });
        let (account, label) = if is_smgp { ("35100123", "Submit") } else { ("mpss44", "submit_sm") };
        let province: mpss_domain::ProvinceId = "44".parse().expect("a province");
        smsc.recorder = Recorder::new(env.clock.clone(), [(account.to_owned(), province)].into());
        let options = LinkOptions {
            address: listener.local_addr().expect("an address").to_string(),
            tls: Default::default(),
            binds: 1,
            window: 1,
            response_timeout: NEVER,
            connect_timeout: NEVER,
            keepalive: NEVER,
            reconnect_min: NEVER,
            reconnect_max: NEVER,
        };
        let link = if is_smgp {
            tokio::spawn(serve_smgp(listener, "secret".to_owned(), smsc.clone()));
            let identity = mpss_gateways::smgp::link::Identity {
                client_id: "35100123".into(),
                secret: "secret".to_owned().into(),
                needs_authenticator: true,
                service_id: String::new(),
                enterprise_code: String::new(),
                validity_s: 0,
            };
            mpss_gateways::smgp::link::connect(options, identity, &env)
        } else {
            tokio::spawn(serve_smpp(listener, smsc.clone()));
            let identity = mpss_gateways::smpp::wire::Identity {
                system_id: "mpss44".into(),
                password: String::new().into(),
                system_type: String::new(),
                service_type: String::new(),
                source: (0, 1),
                destination: (1, 1),
                prefix: "86".into(),
                validity_s: 0,
            };
            mpss_gateways::smpp::link::connect(options, identity, &env)
        };
        link.connected_since().wait_for(Option::is_some).await.expect("a session");
        let segments = segment(&text, Alphabet::Ucs2, 7);
        for bytes in segments.messages {
            let message = ShortMessage {
                source: "11888".into(),
                to,
                coding: segments.coding,
                bytes,
                is_part: true,
                reference: 0,
            };
            let result = link.submit(Submission::Message(message)).await;
            let Ok(SubmitResult::Accepted(id)) = result else { panic!("the segment is not accepted") };
            let inbound = link.next().await;
            let SmscEvent::Receipt(receipt) = inbound.event else { panic!("an inbound SMS") };
            assert_eq!((receipt.to, receipt.message, receipt.status), (to, id, ReceiptStatus::Delivered));
            inbound.acknowledge.done();
        }
        assert_eq!(smsc.messages_to("18912345678"), [text.as_str()]);
        let submissions = smsc.recorder.take().into_iter().filter(|message| message.to == Party::Smsc);
        assert_eq!(
            submissions.map(|message| message.text).collect::<Vec<_>>(),
            [1, 2].map(|number| format!("{label} segment {number}/2"))
        );
    }
}
