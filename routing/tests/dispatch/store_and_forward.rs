//! Reversals, refunds, credits and status queries make one attempt each, because the caller retries them.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{LogTime, Money, Msisdn, OrderId, PaymentId, RefundId, Refusal, ReversalId, TransferId};
use mpss_routing::wire::{
    PeerResponse, PeerResult, RefundMessage, RemotePaymentStatus, ReversalMessage, TransferMessage, decode,
};
use mpss_routing::{PeerCall, PeerError};

use super::fixture::{fixture, here, home};
use super::link::{LinkFault, ok};
use crate::virtual_time::run;

#[test]
fn store_and_forward_calls_send_their_message_once() {
    let setup = fixture(vec![], LinkFault::Healthy);
    let at = LogTime(1_795_437_296_789);
    let (payment, order) = (PaymentId::issue(at, here(), 7), OrderId::issue(at, here(), 7));
    let (reversal, refund) = (ReversalId::issue(at, here(), 8), RefundId::issue(at, here(), 9));
    let transfer = TransferId::issue(at, here(), 10);
    let (payer, payee) = (Msisdn::new(18_900_000_001).unwrap(), Msisdn::new(18_900_000_002).unwrap());
    run(&setup.clock, async {
        assert_eq!(setup.dispatch.reverse(home(), payment, reversal, order).await, Ok(Ok(77)));
        assert_eq!(setup.dispatch.refund(home(), payment, refund, Money::fen(5)).await, Ok(Ok(77)));
        let credit = setup.dispatch.credit_transfer(home(), transfer, payer, payee, Money::fen(6), 3);
        assert_eq!(credit.await, Ok(Ok(77)));
        assert_eq!(
            setup.dispatch.payment_status(home(), payment).await,
            Err(PeerError::Unknown(home())),
            "the response has no payment status"
        );
    });
    let world = setup.world.lock().unwrap();
    let calls: Vec<&PeerCall> = world.calls.iter().map(|(_, _, call, _)| call).collect();
    assert_eq!(calls[0].path, format!("/peer/v1/payments/{payment}/reversal"));
    assert_eq!(
        decode::<ReversalMessage>(&calls[0].body).unwrap(),
        ReversalMessage { reversal_id: reversal.to_string(), order_id: order.to_string(), serving: "44".into() }
    );
    assert_eq!(calls[1].path, format!("/peer/v1/payments/{payment}/refunds"));
    assert_eq!(
        decode::<RefundMessage>(&calls[1].body).unwrap(),
        RefundMessage { refund_id: refund.to_string(), amount_fen: 5, serving: "44".into() }
    );
    assert_eq!(calls[2].path, "/peer/v1/transfers");
    let credit = decode::<TransferMessage>(&calls[2].body).unwrap();
    assert_eq!((credit.payer, credit.payee), ("18900000001".into(), "18900000002".into()));
    assert_eq!((calls[3].method.as_str(), calls[3].path.clone()), ("GET", format!("/peer/v1/payments/{payment}")));
}

#[test]
fn status_query_returns_refusal_reason() {
    let payment = PaymentId::issue(LogTime(1_795_437_296_789), here(), 7);
    for (status, reason) in [
        (RemotePaymentStatus::Captured, None),
        (RemotePaymentStatus::Reversed, None),
        (RemotePaymentStatus::Unknown, None),
        (RemotePaymentStatus::Declined, Some(Refusal::PasswordLocked(LogTime(9)))),
    ] {
        let response = ok(&PeerResponse { result: PeerResult::status(status, reason), log_index: 3 });
        let setup = fixture(vec![LinkFault::Responds(response)], LinkFault::RequestLost);
        assert_eq!(run(&setup.clock, setup.dispatch.payment_status(home(), payment)), Ok((status, reason)));
        assert_eq!(run(&setup.clock, setup.dispatch.payment_status(home(), payment)), Err(PeerError::Unknown(home())));
        assert_eq!(setup.attempts(), 2, "one attempt each");
    }
}
