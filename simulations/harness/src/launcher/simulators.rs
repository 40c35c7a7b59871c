//! Starts the simulators of a cluster.

use std::net::TcpListener;
use std::sync::Arc;

use mpss_cli::Failure;
use mpss_domain::ProvinceId;
use mpss_gateways::bank::wire::Wire;
use mpss_partners::bank::{BankHost, BankSimulator, BindingRequestSimulator, CustodySimulator, TopUpSimulator};
use mpss_partners::identity::IdentitySimulator;
use mpss_partners::isag::IsagSimulator;
use mpss_partners::ismp::{IsmpSimulator, LineChangeSimulator};
use mpss_partners::recharge::RechargeSimulator;
use mpss_partners::recorder::{Party, Recorder};
use mpss_partners::sms::SmsSimulator;
use mpss_partners::sp::SpSimulator;
use mpss_partners::upp::UppSimulator;
use mpss_runtime::Clock;
use tokio::sync::watch;

use super::agent_cash::AgentCash;
use super::config::{Layout, Secret, Simulator, bank_webhook_path, institution, smpp_system_id};
use super::credentials::tls_url;
use super::node::Node;
use super::plan::{Mode, Plan, Runner};
use super::sp_events::SpEvents;

/// The province to which the SMSC delivers inbound SMS.
const INBOUND_SMS_PROVINCE: u8 = 44;

/// The running simulators. They stop on drop.
pub struct Simulators {
    pub(super) sms: SmsSimulator,
    pub sps: SpSimulator,
    pub isag: IsagSimulator,
    /// `None` unless the plan has rails.
    pub rails: Option<RailSimulators>,
    pub(super) recorder: Recorder,
    _shutdown: watch::Sender<bool>,
}

/// The simulators that keep subscribers' money.
pub struct RailSimulators {
    /// The simulated ISMP.
    pub ismp: IsmpSimulator,
    /// The first bank.
    pub bank: BankSimulator,
    /// The simulated recharge platform.
    pub recharge: RechargeSimulator,
    /// The simulated UPP.
    pub upp: UppSimulator,
}

impl Simulators {
    /// Starts the simulators on the current runtime. Those that call nodes build their clients with `http`.
    pub(super) fn start(
        plan: &Plan,
        layout: &Layout,
        nodes: &[Arc<Node>],
        clock: &Arc<dyn Clock>,
        http: &dyn Fn() -> Result<reqwest::ClientBuilder, Failure>,
    ) -> Result<Self, Failure> {
        let (shutdown, stopped) = watch::channel(false);
        let bind = |simulator: Simulator| {
            let address = layout.simulator(simulator);
            TcpListener::bind(address).map_err(|error| failed(format!("{simulator:?} at {address}: {error}")))
        };
        let serve = |simulator: Simulator, router: axum::Router| {
            bind(simulator).map(|listener| drop(tokio::spawn(mpss_partners::serve(listener, router, stopped.clone()))))
        };
        let urls = |code: u8| -> Vec<String> {
            nodes.iter().filter(|node| node.province_id().code() == code).map(|node| node.url()).collect()
        };
        let partner_urls = |code: u8| -> Vec<String> {
            nodes.iter().filter(|node| node.province_id().code() == code).map(|node| partner_url(plan, node)).collect()
        };
        let key = |secret: Secret| layout.secret(secret).to_vec();
        let senders: Vec<ProvinceId> = plan.provinces.iter().map(|(province, _)| *province).collect();
        let accounts = senders.iter().flat_map(|code| [(smpp_system_id(*code), *code), (institution(*code), *code)]);
        let recorder =
            if plan.is_recorded { Recorder::new(clock.clone(), accounts.collect()) } else { Recorder::default() };
        let tap = |party: Party, router: axum::Router| recorder.tap(router, party, &senders);

        let (mut custody, mut cards) = (CustodySimulator::new(0, clock.clone()), axum::Router::new());
        let mut sps = SpSimulator::new().with_clock(clock.clone());
        if plan.runner == Runner::Threads {
            sps = sps.with_feed(Arc::new(SpEvents(nodes.to_vec())));
            custody.add_source(AgentCash::new(nodes));
        }
        let mut isag = IsagSimulator::new(http()?, 0, clock.clone());
        isag.recorder = recorder.clone();
        serve(Simulator::Sp, recorder.tap_webhooks(sps.router()).merge(tap(Party::Isag, isag.router())))?;
        let sms_key = key(Secret::Sms(ProvinceId::new(INBOUND_SMS_PROVINCE).expect("a province code")));
        let mut sms = SmsSimulator::new().with_nodes_over(http()?, &partner_urls(INBOUND_SMS_PROVINCE), sms_key);
        sms.recorder = recorder.clone();
        serve(Simulator::Sms, tap(Party::Smsc, sms.router()))?;
        if plan.has_smpp {
            tokio::spawn(mpss_partners::sms::serve_smpp(bind(Simulator::Smpp)?, sms.clone()));
        }
        let mut rails = None;
        if plan.has_rails {
            let ismp = IsmpSimulator::new(0).with_clock(clock.clone());
            custody.add_payer("ismp", &ismp.book, |book| &mut book.books);
            let mut changes = LineChangeSimulator::new(&ismp);
            for (province, _) in &plan.provinces {
                changes.connect(*province, http()?, &partner_urls(province.code()), key(Secret::Ismp(*province)));
            }
            serve(Simulator::Ismp, tap(Party::Ismp, ismp.router()).merge(changes.router()))?;
            let recharge = RechargeSimulator::new(0).with_clock(clock.clone());
            custody.add_payer("recharge", &recharge.book, |book| &mut book.books);
            serve(Simulator::Recharge, recharge.router().merge(IdentitySimulator::new(0).router()))?;
            let keys = plan.provinces.iter().map(|(province, _)| key(Secret::Upp(*province))).collect();
            let upp = UppSimulator::with_http(http()?, 0, &partner_urls(ProvinceId::NATIONAL.code()), keys);
            custody.add_payer("upp_accounts", &upp.accounts.book, |book| &mut book.books);
            let upp = upp.with_clock(clock.clone());
            serve(Simulator::Upp, tap(Party::Upp, upp.router()))?;

            let mut bank = BankSimulator::new(0).with_clock(clock.clone());
            bank.recorder = recorder.clone();
            rails = Some(RailSimulators { ismp, bank: bank.clone(), recharge, upp });
            let provinces = plan.provinces.iter().map(|(province, _)| (*province, urls(province.code())));
            let pushes = TopUpSimulator::new(&bank, provinces, |province| key(Secret::Bank(province)));
            custody.add_payer("bank", &bank.host, BankHost::books);
            cards = bank.router().merge(pushes.router());
            for (province, _) in plan.provinces.iter().filter(|_| plan.has_card_binding) {
                let (urls, key) = (partner_urls(province.code()), key(Secret::Bank(*province)));
                let bindings = BindingRequestSimulator::with_http(http()?, &urls, key);
                cards = cards.merge(bindings.webhook_router(&bank_webhook_path(*province)));
            }
            let wire = Arc::new(Wire::of(&mpss_config::RailSettings::defaults()).map_err(failed)?);
            tokio::spawn(mpss_partners::bank::serve(bind(Simulator::BankHost)?, bank, wire.clone(), stopped.clone()));

            let mut second = BankSimulator::new(1).with_clock(clock.clone());
            second.counterparty = "bank:icbc".into();
            custody.add_payer(&second.counterparty, &second.host, BankHost::books);
            let provinces = plan.provinces.iter().map(|(province, _)| (*province, urls(province.code())));
            let pushes = TopUpSimulator::new(&second, provinces, |province| key(Secret::SecondBank(province)));
            serve(Simulator::SecondBank, second.router().merge(pushes.router()))?;
            tokio::spawn(mpss_partners::bank::serve(bind(Simulator::SecondBankHost)?, second, wire, stopped.clone()));
        }
        if plan.has_rails || plan.runner == Runner::Threads {
            serve(Simulator::Bank, tap(Party::Bank, cards).merge(custody.into_router()))?;
        }
        Ok(Self { sms, sps, isag, rails, recorder, _shutdown: shutdown })
    }
}

/// Returns the base URL at which SPs and partners call `node`.
pub(super) fn partner_url(plan: &Plan, node: &Node) -> String {
    match plan.mode {
        Mode::Production => tls_url(node.province_id(), node.sp.port()),
        Mode::Development | Mode::Plaintext => node.url(),
    }
}

fn failed(error: impl std::fmt::Display) -> Failure {
    Failure::start(format!("a simulator cannot start: {error}"))
}
