//! Tests that money is paid out only when the backup has its effect, and that a restore finds it there.

use std::sync::Arc;
use std::time::Duration;

use mpss_cluster::backup::{self, BackupOptions, Point, Tolerance};
use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::{AccountSelector, State};
use mpss_gateways::ismp::{IsmpLink, IsmpOperation, IsmpRail, IsmpRequest, IsmpResponse};
use mpss_gateways::rail::ExchangeError;
use mpss_partners::ismp::IsmpSimulator;
use mpss_runtime::memory::Device;
use mpss_runtime::{BoxFuture, Env, with_cipher};
use parking_lot::Mutex;

use super::*;
use crate::context::{Context, replica_options};
use crate::home::{Home, OpenAccount};
use crate::serving::{PlaceOrder, Serving};
use crate::test_province::{guangdong, opening, purchase};

/// An ISMP that notes what the backup has whenever a credit arrives.
struct ObservedIsmp {
    simulator: IsmpSimulator,
    backup: Device,
    copies: Mutex<Vec<Device>>,
}

impl IsmpLink for ObservedIsmp {
    fn exchange(&self, request: IsmpRequest, timeout: Duration) -> BoxFuture<'_, Result<IsmpResponse, ExchangeError>> {
        if matches!(&request, IsmpRequest::Call(call) if call.operation == IsmpOperation::Credit) {
            self.copies.lock().push(self.backup.copy());
        }
        self.simulator.exchange(request, timeout)
    }
}

/// Returns a node whose subscriber 1 has a phone bill. Two calls of one lane fill it.
async fn node_with_ismp() -> (TestNode, Arc<ObservedIsmp>) {
    let mut node = TestNode::start_with(|settings| settings.rails.ismp_in_flight_max = 1).await;
    let ismp = Arc::new(ObservedIsmp {
        simulator: IsmpSimulator::new(1),
        backup: Device::default(),
        copies: Mutex::default(),
    });
    node.context.rails.ismp = Some(Arc::new(IsmpRail::new(ismp.clone())));
    node.home = Home::new(node.context.clone());
    node.serving = Serving::new(node.context.clone(), node.home.clone());
    let request = OpenAccount { kind: AccountKind::Communication, ..opening(local(1), TEST_PASSWORD) };
    node.home.open_account(node.request(), request).await.unwrap();
    (node, ismp)
}

fn start_backup(node: &TestNode, device: &Device) {
    let options = BackupOptions { disk: device.open(), snapshot_interval: Duration::MAX, snapshots_retained: 1 };
    drop(node.context.replica.start_backup(options));
}

/// Buys by phone bill, and waits until the ISMP has confirmed the charge.
async fn buy(node: &TestNode) -> OrderId {
    let account = AccountSelector::Kind(AccountKind::Communication);
    let request = PlaceOrder { account, ..purchase(local(1), node.product(Scope::Local).await, TEST_PASSWORD) };
    let reply = node.serving.place_order(node.request(), request).await.unwrap();
    let Outcome::Order(order) = reply.outcome else { panic!("{reply:?}") };
    node.until("paid", |state| state.order(order)?.booked.then_some(())).await;
    node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order, true)] })).await;
    let payment = node.order(order).payment;
    let is_charged = |state: &State| {
        state.calls_of(payment).any(|call| call.step.is_debit() && call.phase == Phase::Approved).then_some(())
    };
    node.until("charged", is_charged).await;
    order
}

async fn refund_order(node: &TestNode, order: OrderId) {
    let refund = command::RefundOrder { order, amount: Money::fen(50), note: String::new() };
    assert_matches!(node.propose(Command::RefundOrder(refund)).await.outcome, Outcome::Refund(..));
}

/// Returns the phase and the number of attempts of each refund.
fn refunds(state: &State) -> Vec<(Phase, u16)> {
    state.calls().filter(|call| call.step == CallStep::Refund).map(|call| (call.phase, call.sent)).collect()
}

#[tokio::test(start_paused = true)]
async fn credit_reaches_its_provider_only_when_the_backup_shows_it_as_sent() {
    // The slow backup misses the first attempt's timeout, so that attempt sends nothing.
    for (latency_ms, attempts) in [(0, 1), (500, 2)] {
        let (node, ismp) = node_with_ismp().await;
        start_backup(&node, &ismp.backup);
        let _actors = node.actors().await;
        let order = buy(&node).await;
        node.context.replica.wait_for_backup().await;
        // The latency of the simulated disk passes in virtual time.
        let clock = node.context.env.clock.clone();
        ismp.backup.set_latency(Arc::new(move || clock.sleep(Duration::from_millis(latency_ms))));
        refund_order(&node, order).await;
        node.until("refunded", |state| (refunds(state) == [(Phase::Approved, attempts)]).then_some(())).await;

        let copies = ismp.copies.lock().clone();
        let [copy] = copies.as_slice() else { panic!("{} credits have arrived", copies.len()) };
        let disk = with_cipher(copy.open(), node.context.env.disk.cipher());
        let (_, state) = backup::rebuild(&disk, Point::Newest, &mut |_| {}).await.unwrap();
        assert_matches!(refunds(&state)[..], [(phase, _)] if phase.may_have_happened(), "{latency_ms} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn credits_wait_for_a_failing_backup_while_purchases_continue() {
    let (node, ismp) = node_with_ismp().await;
    node.context.replica.expect_backup();
    let _actors = node.actors().await;
    for _ in 0..3 {
        let order = buy(&node).await;
        refund_order(&node, order).await;
    }
    buy(&node).await;
    assert_eq!(node.context.replica.read(refunds), [(Phase::Ready, 0); 3]);

    start_backup(&node, &ismp.backup);
    node.until("refunded", |state| (refunds(state) == [(Phase::Approved, 1); 3]).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn refund_and_transfer_to_another_province_wait_for_a_failing_backup_while_reversals_continue() {
    let node = TestNode::start_with(|settings| settings.dispatch.in_flight_max = 1).await;
    node.context.replica.expect_backup();
    let Work::Refund(order) = refund(&node).await else { unreachable!() };
    let Work::Credit(transfer) = credit(&node).await else { unreachable!() };
    let reversal = reverse(&node).await;
    let _actors = node.actors().await;
    reversal.ended(&node).await;
    assert_eq!(node.peers.records().calls.len(), 1, "{:?}", node.peers.records().calls);

    start_backup(&node, &Device::default());
    let is_done = |state: &State| {
        let is_refunded = state.order(order)?.refunded.is_positive();
        (is_refunded && state.transfer(transfer)?.status == TransferStatus::Completed).then_some(())
    };
    node.until("both are paid", is_done).await;
}

#[tokio::test(start_paused = true)]
async fn restore_to_a_point_before_a_withdrawal_reserves_its_amount() {
    let (node, ismp) = node_with_ismp().await;
    let Context { replica, env, settings, .. } = &node.context;
    start_backup(&node, &ismp.backup);
    let _actors = node.actors().await;
    let wallet = node.open(local(1), Money::yuan(8)).await;
    let before = replica.read(|state| [Point::Entry(state.index()), Point::Time(state.now())]);
    node.advance_time(1_000).await;
    node.home.close_account(node.request(), wallet, password(TEST_PASSWORD), None).await.unwrap();
    node.until("credited", |state| state.calls().any(|call| call.phase == Phase::Approved).then_some(())).await;
    // The backup as it was when the credit arrived.
    let from = with_cipher(ismp.copies.lock()[0].open(), env.disk.cipher());

    let options = replica_options(settings, guangdong());
    for (point, reserved) in [(before[0], 8), (before[1], 8), (Point::Newest, 0)] {
        let env = Env { disk: with_cipher(Device::default().open(), env.disk.cipher()), ..env.clone() };
        let report = backup::restore(&from, point, Tolerance::Nothing, &options, &env, &mut |_| {}).await.unwrap();
        let (_, state) = backup::rebuild(&env.disk, Point::Newest, &mut |_| {}).await.unwrap();
        assert_eq!(state.account(wallet).unwrap().available, Money::yuan(reserved), "{point:?}");
        assert_eq!(state.discarded_withdrawals(wallet), Money::yuan(reserved), "{point:?}");
        let is_listed = report.rolled_back.iter().any(|line| line.ends_with("reserved in their wallets: 1, 8.00 yuan"));
        assert_eq!(is_listed, reserved > 0, "{point:?}: {:?}", report.rolled_back);
    }
}
