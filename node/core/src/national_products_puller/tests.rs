//! Tests of a province against a national platform that publishes products, is partitioned and is restored.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpss_domain::command;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Batch, CommandEnvelope, LogTime, Money, Outcome, ProductId, Scope, SpId, State};
use mpss_routing::peer::PeerApi;
use mpss_routing::{Dispatch, DispatchOptions, PeerReply, PeerTransport};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;

use super::*;
use crate::test_province::TestNode;

/// The national platform's state machine, without any nodes.
struct NationalPlatform {
    state: Mutex<State>,
    cut_off: AtomicBool,
}

impl NationalPlatform {
    fn new() -> Arc<Self> {
        let national = Self { state: Mutex::new(State::new(ProvinceId::NATIONAL)), cut_off: AtomicBool::new(false) };
        Arc::new(national)
    }

    fn execute(&self, command: Command) -> Outcome {
        let mut state = self.state.lock();
        let (index, at) = (state.index() + 1, LogTime(1_795_437_296_789));
        state.apply(index, &Batch { at, commands: vec![CommandEnvelope::internal(command)] }).replies.remove(0).outcome
    }

    fn admit_sp(&self, name: &str) -> SpId {
        let admit = Command::AdmitSp(command::AdmitSp { name: name.into(), webhook_url: "http://sp".into() });
        let Outcome::Sp(sp) = self.execute(admit) else { panic!("no SP") };
        sp
    }

    fn publish(&self, sp: SpId, title: &str, product: Option<ProductId>) -> ProductId {
        let terms = Terms {
            sp,
            title: title.into(),
            application: Application::Ticketing,
            scope: Scope::National,
            price: Money::yuan(1),
            delivery_deadline_ms: 60_000,
        };
        let upload = Command::UploadProduct(command::UploadProduct { target: product.into(), terms });
        let Outcome::Product(product) = self.execute(upload) else { panic!("no product") };
        self.execute(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None }));
        self.execute(Command::PublishProduct(command::PublishProduct { product }));
        product
    }
}

impl PeerTransport for NationalPlatform {
    fn call(
        &self,
        province: ProvinceId,
        _: PeerApi,
        call: PeerCall,
        _: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        Box::pin(async move {
            if self.cut_off.load(Ordering::Relaxed) {
                return Err(PeerError::Unreachable(province));
            }
            let after = call.path.strip_prefix("/v1/national-products?after=").unwrap().parse().unwrap();
            let body = ProductChangesResponse::of(&self.state.lock(), after, 500);
            Ok(PeerReply { status: 200, headers: Vec::new(), body: serde_json::to_vec(&body).unwrap().into() })
        })
    }
}

/// Starts province 44, connected to `national`.
async fn province(national: &Arc<NationalPlatform>) -> (TestNode, Context, LeadershipTerm) {
    let node = TestNode::start().await;
    let mut context = node.context.clone();
    let options = DispatchOptions {
        here: context.province,
        attempt_timeout: Duration::from_millis(500),
        payment_timeout: Duration::from_millis(700),
        backoff_min: Duration::from_millis(10),
        backoff_max: Duration::from_millis(50),
        circuit_failures: 1_000_000,
        circuit_open: Duration::from_millis(1),
    };
    let random = context.env.random.fork("national");
    context.dispatch = Dispatch::new(national.clone(), context.env.clock.clone(), random, options);
    let leadership = LeadershipTerm::of(&context.replica, &context.replica.watch().borrow().clone()).unwrap();
    (node, context, leadership)
}

/// Pulls until there are no more changes, and returns the number of requests.
async fn catch_up(context: &Context, leadership: &LeadershipTerm) -> usize {
    for requests in 1.. {
        let known = context.replica.read(State::national_products_upto);
        if !pull(context, leadership, known).await.unwrap() {
            return requests;
        }
    }
    unreachable!("it ends")
}

/// Returns the title and version of each listed product, sorted by title.
fn shown(context: &Context) -> Vec<String> {
    let mut shown: Vec<_> = context.replica.read(|state| {
        state.national_products().map(|(product, _)| format!("{} {}", product.terms.title, product.version)).collect()
    });
    shown.sort();
    shown
}

#[tokio::test(start_paused = true)]
async fn partitioned_province_keeps_its_products_and_catches_up() {
    let national = NationalPlatform::new();
    let (node, context, leadership) = province(&national).await;
    assert_eq!(catch_up(&context, &leadership).await, 1);
    assert_eq!(context.replica.read(State::national_products_upto), 0);

    let airline = national.admit_sp("airline");
    let (flight, train) = (national.publish(airline, "flight", None), national.publish(airline, "train", None));
    catch_up(&context, &leadership).await;
    assert_eq!(shown(&context), ["flight 1", "train 1"]);

    // A poll without changes writes no log entry.
    let before = node.commands();
    catch_up(&context, &leadership).await;
    assert_eq!(node.commands(), before);

    national.cut_off.store(true, Ordering::Relaxed);
    national.execute(Command::WithdrawProduct(command::WithdrawProduct { product: train }));
    national.publish(airline, "flight", Some(flight));
    let known = context.replica.read(State::national_products_upto);
    assert!(matches!(pull(&context, &leadership, known).await, Err(PullError::Peer(_))));
    assert_eq!(shown(&context), ["flight 1", "train 1"]);
    national.cut_off.store(false, Ordering::Relaxed);
    catch_up(&context, &leadership).await;
    assert_eq!(shown(&context), ["flight 2"]);

    national.execute(Command::SetSpSuspended(command::SetSpSuspended { sp: airline, suspended: true }));
    catch_up(&context, &leadership).await;
    assert_eq!(shown(&context), [""; 0]);
    national.execute(Command::SetSpSuspended(command::SetSpSuspended { sp: airline, suspended: false }));
    catch_up(&context, &leadership).await;
    assert_eq!(shown(&context), ["flight 2"]);
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn changes_are_paged_and_reloaded_after_a_restore() {
    let national = NationalPlatform::new();
    let (node, context, leadership) = province(&national).await;
    let airline = national.admit_sp("airline");
    for number in 0..1_200 {
        national.publish(airline, &format!("{number:04}"), None);
    }
    let requests = catch_up(&context, &leadership).await;
    assert_eq!((requests, shown(&context).len()), (3, 1_200));

    // Restore the platform from an older backup.
    *national.state.lock() = State::new(ProvinceId::NATIONAL);
    let airline = national.admit_sp("airline");
    national.publish(airline, "ferry", None);
    catch_up(&context, &leadership).await;
    assert_eq!(shown(&context), ["ferry 1"]);
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn puller_actor_replicates_changes() {
    let national = NationalPlatform::new();
    let (node, mut context, leadership) = province(&national).await;
    let mut settings = (*context.settings).clone();
    settings.dispatch.national_products_ms = 10;
    context.settings = Arc::new(settings);
    let airline = national.admit_sp("airline");
    let flight = national.publish(airline, "flight", None);
    let (puller, running) = Actor::spawn(None, ProductPuller, (context.clone(), leadership)).await.unwrap();
    node.until("the flight is known", |state| (state.national_products().count() == 1).then_some(())).await;
    national.execute(Command::WithdrawProduct(command::WithdrawProduct { product: flight }));
    node.until("the flight is gone", |state| (state.national_products().count() == 0).then_some(())).await;
    puller.stop(None);
    running.await.unwrap();
    node.stop().await;
}
