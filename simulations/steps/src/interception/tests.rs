//! What the receiver and the sender of a request see under each rule, on virtual time.

use parking_lot::Mutex;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(2);
const PAYMENT: MessageName = MessageName::request(MessageKind::Payment);
const RESPONSE: MessageName = MessageName::response(MessageKind::Payment);

/// A sender, and a receiver that echoes a request after 10 ms, or request 1 after 15 ms.
#[derive(Clone, Default)]
struct Link {
    interceptor: Interceptor,
    received: Arc<Mutex<Vec<u32>>>,
    late: Arc<Mutex<Vec<u32>>>,
}

fn province(code: u8) -> ProvinceId {
    ProvinceId::new(code).expect("a province")
}

fn rule(name: MessageName, action: Action, times: Option<u32>) -> Rule {
    let selector = Selector { name, from: None, to: Some(province(51)) };
    Rule { selector, action, skip: 0, times, text: "rule".to_owned() }
}

impl Link {
    fn with(rule: Rule) -> (Self, RuleId) {
        let link = Self::default();
        link.interceptor.begin(0);
        let id = link.interceptor.add(rule);
        (link, id)
    }

    async fn send_to(&self, to: Party, request: u32) -> Option<u32> {
        let received = self.received.clone();
        let send = move || -> BoxFuture<'static, Result<u32, ()>> {
            let received = received.clone();
            Box::pin(async move {
                tokio::time::sleep(Duration::from_millis(if request == 1 { 15 } else { 10 })).await;
                received.lock().push(request);
                Ok(request)
            })
        };
        let late = self.late.clone();
        let late = Box::new(move |response| late.lock().push(response));
        let route = Route { kind: MessageKind::Payment, from: Party::province(province(44)), to };
        let carriage = Carriage { send: Box::new(send), late, timeout: TIMEOUT };
        self.interceptor.carry(route, carriage, |task| drop(tokio::spawn(task))).await?.ok()
    }

    async fn send(&self, request: u32) -> Option<u32> {
        self.send_to(Party::province(province(51)), request).await
    }
}

#[tokio::test(start_paused = true)]
async fn held_requests_time_out_and_have_arrived_in_order_when_the_rule_has_ended() {
    let (link, id) = Link::with(rule(PAYMENT, Action::Hold, None));
    assert_eq!([link.send(1).await, link.send(2).await], [None, None]);
    assert_eq!(link.send_to(Party::province(province(11)), 3).await, Some(3));
    assert_eq!(link.interceptor.end(&[id]).await, 2);
    assert_eq!(*link.received.lock(), [3, 1, 2]);
    assert_eq!(link.send(4).await, Some(4));
    assert_eq!(*link.late.lock(), [1, 2]);
    let (_, periods) = link.interceptor.finish();
    assert_eq!(periods, [FaultPeriod { from_ms: 0, to_ms: Some(4_010), text: "rule".to_owned() }]);
}

#[tokio::test(start_paused = true)]
async fn dropped_request_is_not_executed_but_a_dropped_response_is() {
    for (name, received) in [(PAYMENT, &[1, 3][..]), (RESPONSE, &[1, 2, 3])] {
        let (link, _) = Link::with(Rule { skip: 1, ..rule(name, Action::Drop, Some(1)) });
        let start = Instant::now();
        assert_eq!([link.send(1).await, link.send(2).await, link.send(3).await], [Some(1), None, Some(3)], "{name}");
        assert_eq!(*link.received.lock(), received, "{name}");
        assert_eq!(start.elapsed(), TIMEOUT + Duration::from_millis(25), "the sender waits for its timeout");
    }
}

#[tokio::test(start_paused = true)]
async fn duplicate_arrives_before_the_response_and_a_held_copy_when_the_rule_ends() {
    for (action, before_the_end) in [(Action::Duplicate, &[1, 1, 2][..]), (Action::DuplicateLate, &[1, 2])] {
        let (link, id) = Link::with(rule(PAYMENT, action, Some(1)));
        assert_eq!([link.send(1).await, link.send(2).await], [Some(1), Some(2)]);
        assert_eq!(*link.received.lock(), before_the_end);
        link.interceptor.end(&[id]).await;
        assert_eq!(link.received.lock().iter().filter(|request| **request == 1).count(), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn outage_executes_no_request_to_its_partner() {
    let selector = Selector { name: PAYMENT, from: None, to: None };
    let (link, held) = Link::with(Rule { selector, ..rule(PAYMENT, Action::Hold, Some(1)) });
    assert_eq!(link.send_to(Party::Bank, 1).await, None);
    link.interceptor.begin_outage(Party::Bank, String::new());
    assert_eq!(link.interceptor.end(&[held]).await, 0, "the held request is lost too");
    assert_eq!([link.send_to(Party::Bank, 2).await, link.send_to(Party::Ismp, 3).await], [None, Some(3)]);
    link.interceptor.end_begun(&[]).await;
    assert_eq!(link.send_to(Party::Bank, 4).await, Some(4));
    assert_eq!(*link.received.lock(), [3, 4]);
}

#[tokio::test(start_paused = true)]
async fn outage_without_a_request_says_so() {
    let (link, _) = Link::with(rule(PAYMENT, Action::Hold, None));
    link.interceptor.begin_outage(Party::Bank, "bank".to_owned());
    link.interceptor.begin_outage(Party::Ismp, "ismp".to_owned());
    link.send_to(Party::Bank, 1).await;
    let texts: Vec<String> = link.interceptor.finish().1.into_iter().map(|period| period.text).collect();
    assert_eq!(texts, ["bank", "ismp (no request was sent to it meanwhile)"]);
}

#[tokio::test(start_paused = true)]
async fn held_response_is_lost_if_it_is_released_during_a_cut() {
    for (cut, lasts, arrived) in [(51, None, 0), (44, Some(TIMEOUT * 2), 0), (51, Some(TIMEOUT / 2), 1), (11, None, 1)]
    {
        let (link, id) = Link::with(rule(RESPONSE, Action::Hold, None));
        link.interceptor.note_cut(province(cut), lasts);
        link.send(1).await;
        assert_eq!((link.interceptor.end(&[id]).await, link.late.lock().len()), (arrived, arrived), "{cut} {lasts:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn rule_for_responses_hits_that_of_a_request_which_is_released_later() {
    let (link, held) = Link::with(rule(PAYMENT, Action::Hold, None));
    link.send(1).await;
    link.interceptor.add(rule(RESPONSE, Action::Drop, Some(1)));
    assert_eq!(link.interceptor.end(&[held]).await, 1);
    assert_eq!(link.send(2).await, Some(2));
    assert!(link.late.lock().is_empty());
}

#[tokio::test(start_paused = true)]
async fn second_rule_for_a_message_hits_the_next_one() {
    let (link, _) = Link::with(rule(PAYMENT, Action::Drop, Some(1)));
    link.interceptor.add(rule(PAYMENT, Action::Duplicate, Some(1)));
    assert_eq!([link.send(1).await, link.send(2).await, link.send(3).await], [None, Some(2), Some(3)]);
    assert_eq!(*link.received.lock(), [2, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn message_before_the_last_mark_does_not_end_a_wait() {
    let (link, _) = Link::with(rule(PAYMENT, Action::Duplicate, Some(1)));
    let selector = rule(RESPONSE, Action::Drop, None).selector;
    link.send(1).await;
    assert!(tokio::time::timeout(TIMEOUT, link.interceptor.sent(selector)).await.is_ok());
    link.interceptor.mark(7);
    assert!(tokio::time::timeout(TIMEOUT, link.interceptor.sent(selector)).await.is_err());
}
