//! Two real provinces that call each other in process.

use mpss_core::supervision::Tree;
use mpss_gateways::bank::rail::BankRail;
use mpss_partners::bank::{BankSimulator, CardState};
use mpss_test_province::range;

use crate::api::payments::bank_balance::{TOKEN, acquirer};
use crate::api::*;

/// The condition of the link to a province.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Link {
    #[default]
    Up,
    /// Connections are refused.
    Refused,
    /// Requests are lost, so that callers wait for their timeout.
    Stopped,
}

/// The transport to one province.
#[derive(Default)]
pub(super) struct Transport {
    pub(super) link: Mutex<Link>,
    /// The province, its inter-province API, and its API for forwarded requests.
    target: Mutex<Option<(ProvinceId, Router, Router)>>,
}

impl PeerTransport for Transport {
    fn call(
        &self,
        province: ProvinceId,
        api: PeerApi,
        call: PeerCall,
        _: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        let (link, target) = (*self.link.lock(), self.target.lock().clone());
        Box::pin(async move {
            match (link, target.filter(|(known, ..)| *known == province)) {
                (Link::Up, Some((_, peer, forwarded))) => {
                    let router = if api == PeerApi::Peer { peer } else { forwarded };
                    Ok(send_unchecked(&router, call, None).await)
                }
                (Link::Stopped, Some(_)) => std::future::pending().await,
                _ => Err(PeerError::Unreachable(province)),
            }
        })
    }
}

/// The national platform's transport to both provinces.
struct Star {
    to_guangdong: Arc<Transport>,
    to_beijing: Arc<Transport>,
}

impl PeerTransport for Star {
    fn call(
        &self,
        province: ProvinceId,
        api: PeerApi,
        call: PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        let transport: &Transport = if province.code() == 44 { &self.to_guangdong } else { &self.to_beijing };
        transport.call(province, api, call, timeout)
    }
}

/// Guangdong, which sells and has a bank, and Beijing, whose subscribers visit it.
pub(super) struct Provinces {
    pub(super) guangdong: TestApi,
    pub(super) beijing: TestApi,
    pub(super) to_guangdong: Arc<Transport>,
    pub(super) to_beijing: Arc<Transport>,
    pub(super) bank: BankSimulator,
    _actors: Tree,
}

/// Returns a number of Beijing.
pub(super) fn of_beijing(last: u64) -> Msisdn {
    Msisdn::new(15_300_000_000 + last).unwrap()
}

impl Provinces {
    pub(super) async fn open() -> Self {
        let (to_guangdong, to_beijing) = (Arc::new(Transport::default()), Arc::new(Transport::default()));
        let mut guangdong = Box::pin(start("44", &["11"], to_beijing.clone())).await;
        let beijing = Box::pin(start("11", &["44"], to_guangdong.clone())).await;
        let bank = BankSimulator::new(1);
        bank.host.lock().set_card(TOKEN, CardState { balance: Money::yuan(1_000), held: Money::ZERO, blocked: false });
        guangdong.context.rails.bank = Some(Arc::new(BankRail::new(Arc::new(bank.clone()), acquirer())));
        let actors = guangdong.actors().await;
        let (guangdong, beijing) = (serve(guangdong, &to_guangdong), serve(beijing, &to_beijing));
        Self { guangdong, beijing, to_guangdong, to_beijing, bank, _actors: actors }
    }

    /// Starts the national platform, which reaches both provinces.
    pub(super) async fn platform(&self) -> TestApi {
        let star = Star { to_guangdong: self.to_guangdong.clone(), to_beijing: self.to_beijing.clone() };
        serve(Box::pin(start("00", &["44", "11"], Arc::new(star))).await, &Transport::default())
    }

    /// Advances the time of both provinces.
    pub(super) async fn advance(&self, ms: u64) {
        self.beijing.node.advance_time(ms).await;
        self.guangdong.node.advance_time(ms).await;
    }
}

/// Starts a province that reaches `others` through `transport`.
async fn start(code: &str, others: &[&str], transport: Arc<dyn PeerTransport>) -> TestNode {
    let mut node = TestNode::start_with(|settings| {
        settings.node.province = code.to_owned();
        let addresses = settings.provinces.remove("51").unwrap();
        settings.provinces.extend(others.iter().map(|other| ((*other).to_owned(), addresses.clone())));
    })
    .await;
    node.install_plan(2, vec![range(1_890_000, 44), range(1_330_000, 51), range(1_530_000, 11)]).await;
    let context = &mut node.context;
    let options = DispatchOptions {
        here: context.province,
        attempt_timeout: Duration::from_millis(500),
        payment_timeout: Duration::from_millis(700),
        backoff_min: Duration::from_millis(10),
        backoff_max: Duration::from_millis(50),
        circuit_failures: 1_000_000,
        circuit_open: Duration::from_millis(1),
    };
    let random = context.env.random.fork("provinces");
    context.dispatch = Dispatch::new(transport, context.env.clock.clone(), random, options);
    node
}

/// Builds the API of `node`, and makes it the target of `transport`.
fn serve(node: TestNode, transport: &Transport) -> TestApi {
    let context = node.context.clone();
    let home = Home::new(context.clone());
    let serving = Serving::new(context.clone(), home.clone());
    let mut options = HttpOptions::new(&context.settings.http, Arc::new(String::new));
    options.subscriber_requests_per_second = 0;
    let client = api(context.clone(), home.clone(), serving, options);
    let (router, forwarded) = (client.router_for(Listener::Development), client.router_for(Listener::Forwarded));
    let (peer, _) = mpss_channels::peer::router(context.clone(), home, axum::Router::new());
    *transport.target.lock() = Some((context.province, peer, forwarded.clone()));
    TestApi { node, router, forwarded, peers: Arc::default(), dispatch: context.dispatch }
}
