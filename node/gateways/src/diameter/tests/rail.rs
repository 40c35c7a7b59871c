use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use mpss_config::ExtraAvp;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::rails::call::CallResult::{Declined, Inconclusive, NoResponse, NotSent};
use mpss_domain::rails::call::CallStep::{Capture, Credit, Hold, Refund, Release, Undo};
use mpss_domain::rails::call::{CallReport, CallResult, CallStep, Subject};
use mpss_domain::rails::funding::Billing;
use mpss_domain::rails::ocs::call_of_session;
use mpss_domain::{CorporateId, Money, ProductId, ProvinceId, Refusal, SpId};
use mpss_runtime::BoxFuture;
use mpss_runtime::testing::VirtualClock;
use parking_lot::Mutex;

use super::{AMOUNT, AT, OCS, answer, call, call_id, dialect, grant, granted};
use crate::connection::LateQueue;
use crate::diameter::codes::{action, avp, request_type, result};
use crate::diameter::message::{Avp, AvpData, Message};
use crate::diameter::money::amount_of;
use crate::diameter::rail::{DiameterLink, OcsOptions, OcsRail};
use crate::diameter::request::Dialect;
use crate::rail::{ExchangeError, RailGateway, RailRequest, Sale};

const APPROVED: CallResult = CallResult::Approved { reference: String::new() };

type Script = Box<dyn Fn(&Message) -> Option<Message> + Send>;

/// A link that records requests, and times out if its script has no answer.
struct ScriptedLink {
    script: Mutex<Script>,
    requests: Mutex<Vec<Message>>,
    late: LateQueue<Message>,
}

impl ScriptedLink {
    fn set(&self, script: impl Fn(&Message) -> Option<Message> + Send + 'static) {
        *self.script.lock() = Box::new(script);
    }

    /// Returns the Requested-Action of each request since the previous call.
    fn take_actions(&self) -> Vec<u32> {
        self.requests.lock().drain(..).filter_map(|request| request.avps.u32(avp::REQUESTED_ACTION)).collect()
    }
}

impl DiameterLink for ScriptedLink {
    fn exchange(&self, request: Message, timeout: Duration) -> BoxFuture<'_, Result<Message, ExchangeError>> {
        let answer = self.script.lock()(&request);
        self.requests.lock().push(request);
        Box::pin(async move {
            tokio::time::sleep(if answer.is_some() { Duration::from_millis(20) } else { timeout }).await;
            answer.ok_or(ExchangeError::Unknown)
        })
    }

    fn late(&self) -> BoxFuture<'_, Message> {
        Box::pin(self.late.pop())
    }
}

fn rail_with(dialect: Dialect) -> (OcsRail, Arc<ScriptedLink>) {
    let script: Script = Box::new(|request| Some(grant(request)));
    let link = Arc::new(ScriptedLink { script: script.into(), requests: Mutex::default(), late: LateQueue::new() });
    (OcsRail::new(link.clone(), OcsOptions { dialect, clock: Arc::new(VirtualClock::default()) }), link)
}

async fn request_of(dialect: Dialect, request: &RailRequest) -> Message {
    let (rail, link) = rail_with(dialect);
    rail.send(request).await;
    link.requests.lock().pop().unwrap()
}

async fn result_of(step: CallStep, attempt: u16, code: u32, more: Vec<Avp>) -> CallResult {
    let (rail, link) = rail_with(dialect(1));
    link.set(move |request| {
        let is_probe = request.avps.u32(avp::REQUESTED_ACTION) == Some(action::CHECK_BALANCE);
        Some(if is_probe { grant(request) } else { answer(request, code, more.clone()) })
    });
    let mut request = call(step, 2);
    request.call.sent = attempt;
    rail.send(&request).await
}

fn mscc(members: impl Into<Vec<Avp>>) -> Avp {
    Avp::group(avp::MULTIPLE_SERVICES_CREDIT_CONTROL, members)
}

#[tokio::test(start_paused = true)]
async fn each_step_has_its_request_type_session_and_unit() {
    for (step, serial, kind, session, unit, amount) in [
        (Hold, 1, request_type::INITIAL, 1, avp::REQUESTED_SERVICE_UNIT, AMOUNT),
        (Capture, 2, request_type::TERMINATION, 1, avp::USED_SERVICE_UNIT, AMOUNT),
        (Release, 3, request_type::TERMINATION, 1, avp::USED_SERVICE_UNIT, Money::ZERO),
        (Undo, 4, request_type::TERMINATION, 1, avp::USED_SERVICE_UNIT, Money::ZERO),
        (Refund, 5, request_type::EVENT, 5, avp::REQUESTED_SERVICE_UNIT, AMOUNT),
        (Credit, 6, request_type::EVENT, 6, avp::REQUESTED_SERVICE_UNIT, AMOUNT),
    ] {
        for units_in_mscc in [true, false] {
            let avps = request_of(Dialect { units_in_mscc, ..dialect(1) }, &call(step, serial)).await.avps;
            let ends_session = kind == request_type::TERMINATION;
            assert_eq!(avps.0[0].code, avp::SESSION_ID);
            assert_eq!(call_of_session(avps.text(avp::SESSION_ID).unwrap()), Some(call_id(session)), "{step:?}");
            assert_eq!(avps.u32(avp::CC_REQUEST_TYPE), Some(kind));
            assert_eq!(avps.u32(avp::CC_REQUEST_NUMBER), Some(ends_session.into()));
            assert_eq!(avps.text(avp::DESTINATION_HOST), ends_session.then_some(OCS));
            assert_eq!(avps.u32(avp::REQUESTED_ACTION), step.is_credit().then_some(action::REFUND_ACCOUNT));
            assert_eq!((amount_of(&avps, unit), avps.has(unit)), (Some(amount), !units_in_mscc));
            assert_eq!(
                avps.group(avp::SUBSCRIPTION_ID).unwrap().text(avp::SUBSCRIPTION_ID_DATA),
                Some("8618912345678")
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn repeat_by_another_leader_differs_only_in_the_t_flag_which_a_credit_never_has() {
    for step in [Capture, Release, Refund] {
        let mut request = call(step, 2);
        let first = request_of(dialect(1), &request).await;
        request.call.sent = 2;
        let second = request_of(dialect(2), &request).await;
        assert!(!first.is_retransmitted);
        assert_eq!(second, Message { is_retransmitted: step != Refund, ..first });
    }
}

#[tokio::test(start_paused = true)]
async fn extra_avps_share_their_groups_and_describe_the_sale() {
    let extra = [
        "456/432M u32 100",
        "873@10415M/20500@81000/1@81000 text {sp}",
        "873@10415M/20500@81000/2@81000 text {product}",
    ];
    let dialect = Dialect { extra_avps: extra.map(|text| ExtraAvp::parse(text).unwrap()).into(), ..dialect(1) };
    let serving = ProvinceId::new(51).unwrap();
    let sp = SpId::issue(AT, serving, 1);
    let product = ProductId::issue(AT, serving, 2);
    for (sale, texts) in [
        (Some(Sale::Here { sp, product }), Some([sp.to_string(), product.to_string()])),
        (Some(Sale::Elsewhere { serving, title: "茶".into() }), Some(["51".to_owned(), "茶".to_owned()])),
        (None, None),
    ] {
        let avps = request_of(dialect.clone(), &RailRequest { sale, ..call(Hold, 1) }).await.avps;
        let groups: Vec<_> = avps.groups(avp::MULTIPLE_SERVICES_CREDIT_CONTROL).collect();
        assert!(groups.len() == 1 && groups[0].u32(432) == Some(100) && groups[0].has(avp::REQUESTED_SERVICE_UNIT));
        let expected = texts.map(|[sp, product]| {
            let ocp = |avp| Avp { vendor: 81_000, is_mandatory: false, ..avp };
            let information = ocp(Avp::group(20_500, [ocp(Avp::text(1, &sp)), ocp(Avp::text(2, &product))]));
            Avp { vendor: 10_415, ..Avp::group(873, [information]) }
        });
        assert_eq!(avps.0.iter().find(|avp| avp.code == 873), expected.as_ref());
    }
}

#[tokio::test(start_paused = true)]
async fn call_is_declined_only_if_the_answer_proves_that_it_was_not_executed() {
    let refused = Declined(Refusal::DeclinedByProvider);
    for (step, attempt, code, expected) in [
        (Hold, 1, 4012, Declined(Refusal::InsufficientFunds)),
        (Hold, 1, 4010, Declined(Refusal::LineNotInService)),
        (Hold, 1, 5030, Declined(Refusal::LineNotInService)),
        (Hold, 1, 5031, refused.clone()),
        (Hold, 1, 3002, NoResponse),
        (Hold, 1, 4999, NoResponse),
        (Hold, 1, 5012, NoResponse),
        (Capture, 1, 2001, APPROVED),
        (Capture, 1, 2002, NoResponse),
        (Capture, 1, 3002, NoResponse),
        (Capture, 1, 5002, refused.clone()),
        (Capture, 2, 2001, APPROVED),
        (Capture, 2, 3002, NoResponse),
        (Capture, 2, 4012, NoResponse),
        (Capture, 2, 5002, Inconclusive),
        (Capture, 2, 5012, Inconclusive),
        (Release, 1, 5002, APPROVED),
        (Undo, 2, 5002, APPROVED),
        (Release, 2, 5012, Inconclusive),
        (Refund, 1, 2001, APPROVED),
        (Refund, 1, 3002, NoResponse),
        (Refund, 1, 3004, NoResponse),
        (Refund, 1, 5012, NoResponse),
        (Refund, 2, 5030, Declined(Refusal::LineNotInService)),
    ] {
        assert_eq!(result_of(step, attempt, code, Vec::new()).await, expected, "{step:?} {attempt} {code}");
    }
    let failed = vec![mscc([Avp::u32(avp::RESULT_CODE, 2001)]), mscc([Avp::u32(avp::RESULT_CODE, 5031)])];
    assert_eq!(result_of(Capture, 1, 2001, failed).await, refused);
    assert_eq!(result_of(Capture, 1, 2001, vec![mscc([Avp::text(avp::RESULT_CODE, "?")])]).await, NoResponse);
}

#[tokio::test(start_paused = true)]
async fn grant_other_than_the_requested_is_rejected_so_that_its_session_is_released() {
    let full = || granted(123, Some(-1), Some(156));
    let valid = |seconds| Avp::u32(avp::VALIDITY_TIME, seconds);
    let accepted = |valid_ms| CallResult::Granted { reference: OCS.into(), valid_ms };
    let rejected = |refusal| CallResult::GrantRejected { reference: OCS.into(), refusal };
    for (code, more, expected) in [
        (2001, vec![full()], accepted(None)),
        (2001, vec![mscc([granted(13, None, None), valid(30)]), valid(60)], accepted(Some(30_000))),
        (2001, vec![granted(122_999, Some(-4), Some(156))], rejected(Refusal::InsufficientFunds)),
        (2001, vec![granted(1_230, Some(-2), Some(840))], rejected(Refusal::DeclinedByProvider)),
        (2001, vec![], rejected(Refusal::DeclinedByProvider)),
        (2001, vec![mscc([full(), Avp::u32(avp::RESULT_CODE, 4012)])], rejected(Refusal::InsufficientFunds)),
        (4011, vec![full()], rejected(Refusal::DeclinedByProvider)),
    ] {
        assert_eq!(result_of(Hold, 1, code, more.clone()).await, expected, "{code} {more:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn success_for_another_request_or_with_the_error_flag_is_unknown() {
    let changes: [fn(&mut Message); 4] = [
        |answer| answer.avps.0[0].data = AvpData::Bytes(b"other".to_vec()),
        |answer| answer.avps.0.push(Avp::u32(avp::CC_REQUEST_TYPE, request_type::INITIAL)),
        |answer| answer.command = 280,
        |answer| answer.is_error = true,
    ];
    for change in changes {
        let (rail, link) = rail_with(dialect(1));
        link.set(move |request| {
            let mut answer = grant(request);
            change(&mut answer);
            Some(answer)
        });
        assert_eq!(rail.send(&call(Capture, 2)).await, NoResponse);
    }
}

#[tokio::test(start_paused = true)]
async fn credit_is_sent_only_while_the_ocs_itself_answers() {
    use action::{CHECK_BALANCE, REFUND_ACCOUNT};
    let (rail, link) = rail_with(dialect(1));
    let refund = async |serial| (rail.send(&call(Refund, serial)).await, link.take_actions());
    assert_eq!(refund(2).await, (APPROVED, vec![CHECK_BALANCE, REFUND_ACCOUNT]), "a new process");
    assert_eq!(refund(3).await, (APPROVED, vec![REFUND_ACCOUNT]), "a fresh answer");

    link.set(|request| Some(answer(request, result::UNABLE_TO_DELIVER, [])));
    assert_eq!(refund(4).await, (NoResponse, vec![REFUND_ACCOUNT]));
    assert_eq!(refund(5).await, (NotSent, vec![CHECK_BALANCE]), "only the agent answers");

    link.set(|_| None);
    let waiting: Vec<_> = (6..16).map(|serial| call(Refund, serial)).collect();
    assert_eq!(join_all(waiting.iter().map(|request| rail.send(request))).await, vec![NotSent; 10]);
    assert_eq!(link.take_actions(), [CHECK_BALANCE], "waiting credits share one probe");

    link.set(|request| Some(grant(request)));
    assert_eq!(refund(5).await, (APPROVED, vec![CHECK_BALANCE, REFUND_ACCOUNT]));
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(refund(6).await, (APPROVED, vec![CHECK_BALANCE, REFUND_ACCOUNT]), "an old answer");
}

#[tokio::test(start_paused = true)]
async fn late_success_is_reported_once_and_late_error_never() {
    let (rail, link) = rail_with(dialect(1));
    link.set(|_| None);
    assert_eq!((rail.send(&call(Hold, 1)).await, rail.send(&call(Capture, 2)).await), (NoResponse, NoResponse));
    let [hold, capture] = link.requests.lock().clone().try_into().unwrap();
    for late in [answer(&capture, result::UNKNOWN_SESSION_ID, []), grant(&hold), grant(&hold), grant(&capture)] {
        link.late.push(late);
    }
    let result = CallResult::Granted { reference: OCS.into(), valid_ms: None };
    assert_eq!(rail.late().now_or_never(), Some(CallReport { call: call_id(1), result }));
    assert_eq!(rail.late().now_or_never(), Some(CallReport { call: call_id(2), result: APPROVED }));
    assert_eq!(rail.late().now_or_never(), None);
}

#[tokio::test(start_paused = true)]
async fn line_status_follows_the_result_of_a_balance_check() {
    let (rail, link) = rail_with(dialect(1));
    let in_service = Ok(Some(Billing::Prepaid));
    let unknown = Err(ExchangeError::Unknown);
    for (code, expected) in
        [(2001, in_service), (4012, in_service), (4010, Ok(None)), (5030, Ok(None)), (3002, unknown), (5012, unknown)]
    {
        link.set(move |request| Some(answer(request, code, [])));
        assert_eq!(rail.billing_of("18912345678".parse().unwrap()).await, expected, "{code}");
    }
    assert_eq!(link.take_actions(), [action::CHECK_BALANCE; 6]);
}

#[tokio::test(start_paused = true)]
async fn corporate_call_is_never_sent() {
    let (rail, link) = rail_with(dialect(1));
    let mut request = call(Credit, 2);
    request.call.subject = Subject::Mandate(CorporateId::from_bits(1));
    assert_eq!((rail.send(&request).await, link.requests.lock().len()), (NotSent, 0));
}
