//! `mpss simulate`: runs one simulator of an external system.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use mpss_config::RailSettings;
use mpss_domain::LogTime;
use mpss_domain::accounting::Counterparty;
use mpss_gateways::bank::wire::Wire;
use mpss_partners::bank::{BankHost, BankSimulator, BindingRequestSimulator, CustodySimulator};
use mpss_partners::identity::IdentitySimulator;
use mpss_partners::isag::IsagSimulator;
use mpss_partners::ismp::IsmpSimulator;
use mpss_partners::recharge::RechargeSimulator;
use mpss_partners::sms::{SmsSimulator, serve_smgp, serve_smpp};
use mpss_partners::sp::SpSimulator;
use mpss_partners::upp::UppSimulator;
use mpss_partners::voice::{Call, CallError, Dial, HttpTransport, Next};
use mpss_runtime::real::TokioClock;
use mpss_runtime::{Clock, MovableClock};
use serde_json::json;
use tokio::runtime::Runtime;
use tokio::sync::watch;

use super::arguments::{BankArguments, SimulateArguments, Simulator, SmsArguments, UppArguments, VoiceArguments};
use super::node_connection::{NodeConnection, load_settings};
use super::stop_signal::StopSignal;
use super::test_clock::with_test_offset;
use super::{Failure, Printer, client_runtime, ready_file};
use crate::demo::control::simulator_clock;

/// Runs the simulator until the process receives a stop signal.
pub(super) fn run(arguments: &SimulateArguments, printer: &mut Printer) -> Result<(), Failure> {
    let runtime = client_runtime()?;
    let clock = MovableClock::new(with_test_offset(Arc::new(runtime.block_on(async { TokioClock::new() }))), 0);
    let control = simulator_clock(clock.clone());
    let (listen, ready, router, what) = match &arguments.simulator {
        Simulator::Sp(listen) => {
            (listen.listen, &listen.ready_file, SpSimulator::new().with_clock(clock).router(), "service providers")
        }
        Simulator::Sms(sms) => {
            let smsc = sms_of(sms, &runtime)?;
            if let Some(listen) = sms.smpp_listen {
                let (listener, address) = bind(listen, "--smpp-listen")?;
                runtime.spawn(serve_smpp(listener, smsc.clone()));
                printer.line(format!("SMPP served at {address}"));
            }
            if let (Some(listen), Some(secret)) = (sms.smgp_listen, &sms.smgp_secret) {
                let (listener, address) = bind(listen, "--smgp-listen")?;
                runtime.spawn(serve_smgp(listener, secret.clone(), smsc.clone()));
                printer.line(format!("SMGP served at {address}"));
            }
            (sms.listen, &sms.ready_file, smsc.router(), "SMSC")
        }
        Simulator::Ismp(ismp) => {
            (ismp.listen, &ismp.ready_file, IsmpSimulator::new(ismp.seed).with_clock(clock).router(), "ISMP")
        }
        Simulator::Isag(isag) => {
            let http = mpss_routing::http::client_builder();
            (isag.listen, &isag.ready_file, IsagSimulator::new(http, isag.seed, clock).router(), "ISAG")
        }
        Simulator::Recharge(recharge) => {
            let router = RechargeSimulator::new(recharge.seed).with_clock(clock).router();
            (recharge.listen, &recharge.ready_file, router, "recharge platform")
        }
        Simulator::Identity(identity) => {
            (identity.listen, &identity.ready_file, IdentitySimulator::new(identity.seed).router(), "identity service")
        }
        Simulator::Upp(upp) => {
            (upp.listen, &upp.ready_file, upp_of(upp, &runtime)?.with_clock(clock).router(), "unified payment platform")
        }
        Simulator::Compose(compose) => return crate::compose::run(compose, printer),
        Simulator::Bank(bank) => return runtime.block_on(serve_bank(bank, clock, printer)),
        Simulator::Voice(voice) => return call(voice, &runtime, LogTime(clock.real_ms()), printer),
    };
    runtime.block_on(serve(listen, ready.as_deref(), router.merge(control), what, printer))
}

/// Creates the SMSC simulator. With `--node-url`, it forwards inbound SMS to that node, signed with the key in `--config`.
fn sms_of(arguments: &SmsArguments, runtime: &Runtime) -> Result<SmsSimulator, Failure> {
    let Some(config) = arguments.config.as_ref().filter(|_| !arguments.node.is_empty()) else {
        return Ok(SmsSimulator::new());
    };
    let settings = load_settings(config)?;
    let key = settings.outbox.sms_inbound_key_bytes();
    let key = key.ok_or_else(|| {
        Failure::usage("--config: outbox.sms_inbound_key is empty; the SMSC needs it to sign requests".to_owned())
    })?;
    let nodes = NodeConnection::new(&arguments.node, &arguments.trust, &settings)?;
    runtime.block_on(nodes.probe_tls())?;
    Ok(SmsSimulator::new().with_nodes_over(nodes.http()?, &nodes.urls, key.to_vec()))
}

/// Creates the UPP simulator, which signs its requests with the key in `--config`.
fn upp_of(arguments: &UppArguments, runtime: &Runtime) -> Result<UppSimulator, Failure> {
    let settings = load_settings(&arguments.config)?;
    let key = settings.upp.inbound_key_bytes();
    let key = key.ok_or_else(|| {
        Failure::usage("--config: upp.inbound_key is empty; the UPP needs it to sign requests".to_owned())
    })?;
    let nodes = NodeConnection::new(&arguments.node, &arguments.trust, &settings)?;
    runtime.block_on(nodes.probe_tls())?;
    Ok(UppSimulator::with_http(nodes.http()?, arguments.seed, &nodes.urls, vec![key.to_vec()]))
}

/// Places a call with the keys of the command line, or else those of standard input, and prints what the caller hears.
fn call(
    arguments: &VoiceArguments,
    runtime: &Runtime,
    started_at: LogTime,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let settings = load_settings(&arguments.config)?;
    let gateway = settings.ivr_gateways.values().next().ok_or_else(|| {
        Failure::usage("--config: there is no [ivr_gateways.NAME]; the gateway needs its key to sign requests")
    })?;
    let nodes = NodeConnection::new(&arguments.node, &arguments.trust, &settings)?;
    runtime.block_on(nodes.probe())?;
    let http = nodes.http()?;
    let transport = runtime.block_on(async { HttpTransport::new(http, &nodes.urls, gateway.key_bytes().to_vec()) });
    let dial = Dial { call: format!("simulated-{}", std::process::id()), caller: arguments.msisdn, started_at };
    let failed = |error: CallError| match error {
        CallError::Status(404, _) => Failure::check(format!("{error}; --node-url must be the address in listen.sp")),
        _ => Failure::check(error.to_string()),
    };
    let mut call = runtime.block_on(Call::dial(&transport, &dial)).map_err(failed)?;
    let (mut given, mut typed) = (arguments.keys.iter().cloned(), std::io::stdin().lines());
    loop {
        printer.line(call.turn().text());
        if let Next::Transfer { to, information } = &call.turn().next {
            let about = information.as_ref().map(|id| format!(" with work order {id}")).unwrap_or_default();
            printer.line(format!("transferred to {to}{about}"));
        }
        printer.flush();
        // A script that has keys left at the end of the call fails.
        let is_collecting = matches!(call.turn().next, Next::Collect { .. });
        let is_typed = arguments.keys.is_empty() && is_collecting;
        let keys = if is_typed { typed.next().and_then(Result::ok) } else { given.next() };
        let Some(keys) = keys else { return Ok(()) };
        runtime.block_on(call.press(keys.trim())).map_err(failed)?;
    }
}

fn bind(listen: SocketAddr, flag: &str) -> Result<(std::net::TcpListener, SocketAddr), Failure> {
    let listener =
        std::net::TcpListener::bind(listen).map_err(|error| Failure::start(format!("{flag} {listen}: {error}")))?;
    let address = listener.local_addr().map_err(|error| Failure::start(error.to_string()))?;
    Ok((listener, address))
}

async fn serve(
    listen: SocketAddr,
    ready: Option<&Path>,
    router: axum::Router,
    what: &str,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let (listener, address) = bind(listen, "--listen")?;
    let url = format!("http://{address}");
    let (end, ended) = watch::channel(false);
    let served = tokio::spawn(mpss_partners::serve(listener, router, ended));
    if let Some(path) = ready {
        ready_file::write(path, &json!({ "url": url }))?;
    }
    printer.line(format!("{what} simulated at {url}"));
    stop.wait().await;
    let _ = end.send(true);
    // An unresponsive SP may hold connections open for a long time, so do not wait for them.
    let _ = tokio::time::timeout(std::time::Duration::from_millis(200), served).await;
    Ok(())
}

/// Returns the bank's section of `--config`, or the defaults without that option.
fn rails_of(arguments: &BankArguments) -> Result<RailSettings, Failure> {
    let Some(path) = &arguments.config else { return Ok(RailSettings::defaults()) };
    let settings = load_settings(path)?;
    let Some(name) = &arguments.name else { return Ok(settings.rails) };
    let rails = settings.banks.get(name).map(|bank| bank.rails.clone());
    rails.ok_or_else(|| Failure::usage(format!("--config: there is no section [banks.{name}]")))
}

/// Creates the handler of card binding requests, which signs its decisions with the key in `--config`.
fn binding_handler_of(
    nodes: &NodeConnection,
    name: Option<&str>,
    rails: &RailSettings,
) -> Result<BindingRequestSimulator, Failure> {
    if rails.bank_inbound_key.is_empty() {
        let key = name.map_or_else(|| "rails.bank_inbound_key".to_owned(), |name| format!("banks.{name}.inbound_key"));
        return Err(Failure::usage(format!("--config: {key} is empty; the bank needs it to sign requests")));
    }
    let key = hex::decode(&rails.bank_inbound_key).expect("loaded settings have a key in hex");
    Ok(BindingRequestSimulator::with_http(nodes.http()?, &nodes.urls, key))
}

async fn serve_bank(arguments: &BankArguments, clock: Arc<MovableClock>, printer: &mut Printer) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let name = arguments.name.as_deref();
    let counterparty = name.map_or_else(|| "bank".to_owned(), |name| format!("bank:{name}"));
    if counterparty.parse::<Counterparty>().is_err() {
        return Err(Failure::usage(format!("--name: {counterparty} is not a valid counterparty")));
    }
    let rails = rails_of(arguments)?;
    let mut bindings = None;
    if let (Some(node), Some(config)) = (&arguments.node, &arguments.config) {
        let nodes = NodeConnection::new(std::slice::from_ref(node), &arguments.trust, &load_settings(config)?)?;
        bindings = Some(binding_handler_of(&nodes, name, &rails)?);
        Box::pin(nodes.probe_tls()).await?;
    }
    let wire = Wire::of(&rails).map_err(|error| Failure::start(error.to_string()))?;
    let mut bank = BankSimulator::new(arguments.seed).with_clock(clock.clone());
    bank.counterparty = counterparty;
    let mut custody = CustodySimulator::new(arguments.seed, clock.clone());
    custody.add_payer(&bank.counterparty, &bank.host, BankHost::books);
    let (listener, address) = bind(arguments.listen, "--listen")?;
    let (bank_listener, bank_address) = bind(arguments.bank_listen, "--bank-listen")?;
    let (end, ended) = watch::channel(false);
    let router = bindings.map_or_else(|| bank.router(), |bindings| bank.router().merge(bindings.router()));
    let router = router.merge(custody.into_router()).merge(simulator_clock(clock));
    let served = tokio::spawn(mpss_partners::serve(listener, router, ended.clone()));
    let spoken = tokio::spawn(mpss_partners::bank::serve(bank_listener, bank, Arc::new(wire), ended));
    if let Some(path) = &arguments.ready_file {
        ready_file::write(path, &json!({ "url": format!("http://{address}"), "bank": bank_address.to_string() }))?;
    }
    printer.line(format!("bank simulated at {bank_address}, control interface at http://{address}"));
    stop.wait().await;
    let _ = end.send(true);
    let _ = tokio::time::timeout(std::time::Duration::from_millis(200), async {
        let _ = (served.await, spoken.await);
    })
    .await;
    Ok(())
}
