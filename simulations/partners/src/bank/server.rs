//! The simulated bank's socket server and test control endpoints.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_domain::Money;
use mpss_gateways::bank::iso8583::{MESSAGE_BYTES_MAX, Message, ResponseCode};
use mpss_gateways::bank::rail::BankLink;
use mpss_gateways::bank::wire::{IncomingFrame, Wire};
use mpss_gateways::rail::ExchangeError;
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, mpsc, watch};

use super::host::{BankHost, CardState};
use super::profiles::CardProfile;
use crate::books::{self, DayParam, ErrorResponse, ProvinceParam, invalid};
use crate::faults::{FaultInjector, RequestFaults};
use crate::recorder::{Exchange, Party, Recorder};

/// A simulated bank. Cheap to clone.
#[derive(Debug, Clone)]
pub struct BankSimulator {
    /// Its cards and transactions.
    pub host: Arc<Mutex<BankHost>>,
    /// Simulated faults and latency.
    pub faults: Arc<FaultInjector>,
    /// The counterparty that its daily files name; `bank` by default.
    pub counterparty: String,
    /// Records the transactions on its socket.
    pub recorder: Recorder,
    /// Crash counter; a change closes all existing connections.
    crashes: Arc<watch::Sender<u64>>,
    /// Late and duplicate responses for in-process callers.
    late: Arc<(Mutex<VecDeque<Message>>, Notify)>,
}

impl BankSimulator {
    /// Creates a bank in which every card has the default balance.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            host: Arc::new(Mutex::new(BankHost::new(seed))),
            faults: Arc::new(FaultInjector::new(seed)),
            counterparty: "bank".to_owned(),
            recorder: Recorder::default(),
            crashes: Arc::new(watch::Sender::new(0)),
            late: Arc::default(),
        }
    }

    /// Uses `clock` to date ledger entries.
    #[must_use]
    pub fn with_clock(self, clock: Arc<dyn Clock>) -> Self {
        self.host.lock().books().set_clock(clock);
        self
    }

    /// Simulates a crash: closes all connections but keeps completed transactions.
    pub fn crash(&self) {
        self.crashes.send_modify(|crashes| *crashes += 1);
    }

    /// Processes a request and returns its response with the faults to apply, or `None` if there is no response.
    pub fn process(&self, request: &Message) -> Option<(Message, RequestFaults)> {
        let is_network = request.network_code().ok().flatten().is_some();
        let faults = if is_network {
            RequestFaults { times: 1, ..RequestFaults::default() }
        } else {
            let card = request.pan().ok().flatten();
            self.faults.draw_for(card.as_ref().map(|card| card.digits()).or(request.account_number()).unwrap_or(""))
        };
        if faults.lost || (is_network && self.faults.profile().dead) {
            return None;
        }
        let refused = faults
            .refused
            .as_deref()
            .map(|code| ResponseCode::new(code.as_bytes()).unwrap_or(ResponseCode::new(b"05").expect("two digits")));
        let response = self.host.lock().respond(request, refused)?;
        Some((response, faults))
    }

    /// Records a request, unless it is network management.
    fn record(&self, request: &Message) -> Option<Exchange> {
        let sender = self.recorder.owner_of(request.acquirer()?.digits())?;
        let reversal = if request.kind().is_reversal() { "reversal of " } else { "" };
        let mut text = format!("{} {reversal}{:?}", request.kind(), request.transaction()?);
        text.extend(request.amount().map(|amount| format!(" {}", mpss_formats::amount::yuan(amount.as_fen()))));
        Some(self.recorder.request(sender, Party::Bank, &text))
    }

    /// Returns the test control endpoints.
    pub fn router(&self) -> Router {
        let routes = Router::new()
            .route(books::PATH, get(file))
            .route("/simulator/bank", get(get_status))
            .route("/simulator/bank/profile", put(set_profile).get(get_profile))
            .route("/simulator/bank/chargebacks", post(charge_back))
            .route("/simulator/bank/chargebacks/{our_id}/reversal", post(reverse_chargeback))
            .route("/simulator/bank/crash", post(crash))
            .route("/simulator/bank/day-cut", post(cut_day))
            .route("/simulator/bank/cards/{token}", put(set_card).get(get_card))
            .route("/simulator/bank/cards/{token}/replacement", post(replace_card))
            .route("/simulator/bank/accounts/{number}/mandates", get(get_mandates))
            .route("/simulator/bank/accounts/{number}/mandates/revocation", post(revoke_mandates))
            .with_state(self.clone());
        self.faults
            .router("/simulator/bank")
            .merge(self.faults.router_for("/simulator/bank/cards/{token}/faults"))
            .merge(routes)
    }
}

/// In-process link. No time passes: a response whose delay exceeds the timeout is delivered as a late response.
impl BankLink for BankSimulator {
    fn exchange(&self, request: Message, timeout: Duration) -> BoxFuture<'_, Result<Message, ExchangeError>> {
        let result = match self.process(&request) {
            Some((response, faults)) if !faults.response_lost && !faults.crash => {
                let late = faults.after_ms > timeout.as_millis() as u64;
                let again = if late { faults.times } else { faults.times.saturating_sub(1) };
                self.late.0.lock().extend((0..again).map(|_| response.clone()));
                self.late.1.notify_one();
                if late { Err(ExchangeError::Unknown) } else { Ok(response) }
            }
            _ => Err(ExchangeError::Unknown),
        };
        Box::pin(std::future::ready(result))
    }

    fn late(&self) -> BoxFuture<'_, Message> {
        Box::pin(async {
            loop {
                let response = self.late.0.lock().pop_front();
                match response {
                    Some(response) => return response,
                    None => self.late.1.notified().await,
                }
            }
        })
    }
}

/// Serves a bank's socket until `shutdown` becomes `true`.
///
/// # Errors
/// An I/O error of the listener.
pub async fn serve(
    listener: std::net::TcpListener,
    bank: BankSimulator,
    wire: Arc<Wire>,
    mut shutdown: watch::Receiver<bool>,
) -> std::io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let (stream, _) = accepted?;
                let bank = bank.clone();
                let wire = wire.clone();
                let shutdown = shutdown.clone();
                tokio::spawn(async move {
                    // The client reconnects after a failure.
                    let _ = serve_connection(stream, bank, wire, shutdown).await;
                });
            }
            () = wait_for_shutdown(&mut shutdown) => return Ok(()),
        }
    }
}

async fn wait_for_shutdown(shutdown: &mut watch::Receiver<bool>) {
    // An error means that the sender was dropped, which also signals shutdown.
    let _ = shutdown.wait_for(|end| *end).await;
}

async fn serve_connection(
    stream: TcpStream,
    bank: BankSimulator,
    wire: Arc<Wire>,
    mut shutdown: watch::Receiver<bool>,
) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let mut crashes = bank.crashes.subscribe();
    crashes.borrow_and_update();
    let (mut reader, mut writer) = stream.into_split();
    let (out, mut outgoing) = mpsc::unbounded_channel::<Vec<u8>>();
    let mut received = Vec::new();
    loop {
        while let Some((incoming, bytes)) = wire.decode(&received).map_err(std::io::Error::other)? {
            received.drain(..bytes);
            let IncomingFrame::Message(request) = incoming else { continue };
            let exchange = bank.record(&request);
            let Some((response, faults)) = bank.process(&request) else { continue };
            if faults.crash {
                bank.crash();
                return Ok(());
            }
            if faults.response_lost {
                continue;
            }
            let (kind, code) = (response.kind(), response.response_code().ok().flatten());
            let frame = wire.encode(response).map_err(std::io::Error::other)?;
            let out = out.clone();
            tokio::spawn(async move {
                if faults.after_ms > 0 {
                    tokio::time::sleep(Duration::from_millis(faults.after_ms)).await;
                }
                if let Some((exchange, code)) = exchange.zip(code) {
                    exchange.respond(format!("{kind} response code {code}"));
                }
                for _ in 0..faults.times {
                    // The client may have disconnected.
                    let _ = out.send(frame.clone());
                }
            });
        }
        tokio::select! {
            read = async {
                received.reserve(MESSAGE_BYTES_MAX);
                reader.read_buf(&mut received).await
            } => if read? == 0 { return Ok(()) },
            Some(frame) = outgoing.recv() => writer.write_all(&frame).await?,
            _ = crashes.changed() => return Ok(()),
            () = wait_for_shutdown(&mut shutdown) => return Ok(()),
        }
    }
}

/// A card in the test control API.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct CardDocument {
    balance_fen: i64,
    #[serde(default)]
    held_fen: i64,
    #[serde(default)]
    blocked: bool,
}

impl From<CardState> for CardDocument {
    fn from(card: CardState) -> Self {
        Self { balance_fen: card.balance.as_fen(), held_fen: card.held.as_fen(), blocked: card.blocked }
    }
}

async fn file(
    State(bank): State<BankSimulator>,
    DayParam(day): DayParam,
    ProvinceParam(province): ProvinceParam,
) -> Response {
    bank.host.lock().books().served(&bank.counterparty, &province.to_string(), day)
}

async fn get_status(State(bank): State<BankSimulator>) -> Json<serde_json::Value> {
    let (requests, repeated, reversed) = bank.host.lock().counts();
    Json(json!({
        "faults": bank.faults.profile(), "requests": requests, "repeated": repeated, "reversed": reversed,
    }))
}

async fn get_profile(State(bank): State<BankSimulator>) -> Json<CardProfile> {
    Json(bank.host.lock().profile.clone())
}

async fn set_profile(State(bank): State<BankSimulator>, Json(profile): Json<CardProfile>) -> Json<CardProfile> {
    bank.host.lock().profile.clone_from(&profile);
    Json(profile)
}

/// Request body of a chargeback.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Chargeback {
    our_id: String,
    amount_fen: Option<i64>,
}

async fn charge_back(
    State(bank): State<BankSimulator>,
    ProvinceParam(province): ProvinceParam,
    Json(Chargeback { our_id, amount_fen }): Json<Chargeback>,
) -> Result<Json<serde_json::Value>, ErrorResponse> {
    // The id may be copied from the daily file, which prefixes it.
    let day = bank.host.lock().charge_back(province, our_id.trim_start_matches('\''), amount_fen.map(Money::fen));
    let day = day.ok_or_else(|| invalid("our_id: expected a debit of at least amount_fen that is not charged back"))?;
    Ok(Json(json!({ "day": day.to_string() })))
}

async fn reverse_chargeback(
    State(bank): State<BankSimulator>,
    ProvinceParam(province): ProvinceParam,
    Path(our_id): Path<String>,
) -> Result<Json<serde_json::Value>, ErrorResponse> {
    let day = bank.host.lock().reverse_chargeback(province, our_id.trim_start_matches('\''));
    let day = day.ok_or_else(|| invalid("our_id: expected a debit that is charged back"))?;
    Ok(Json(json!({ "day": day.to_string() })))
}

async fn crash(State(bank): State<BankSimulator>) -> Response {
    bank.crash();
    Json(json!({})).into_response()
}

async fn cut_day(State(bank): State<BankSimulator>) -> Response {
    let mut host = bank.host.lock();
    host.cut_day();
    Json(json!({ "day": host.books().day().to_string() })).into_response()
}

async fn set_card(
    State(bank): State<BankSimulator>,
    Path(token): Path<String>,
    Json(card): Json<CardDocument>,
) -> Json<CardDocument> {
    let state =
        CardState { balance: Money::fen(card.balance_fen), held: Money::fen(card.held_fen), blocked: card.blocked };
    bank.host.lock().set_card(&token, state);
    Json(state.into())
}

/// Request body of a card replacement.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Replacement {
    card_token: String,
}

async fn replace_card(
    State(bank): State<BankSimulator>,
    Path(token): Path<String>,
    Json(replacement): Json<Replacement>,
) -> Json<CardDocument> {
    let mut host = bank.host.lock();
    host.replace_card(&token, &replacement.card_token);
    Json(host.card(&token).into())
}

async fn get_card(State(bank): State<BankSimulator>, Path(token): Path<String>) -> Json<CardDocument> {
    Json(bank.host.lock().card(&token).into())
}

async fn get_mandates(State(bank): State<BankSimulator>, Path(number): Path<String>) -> Json<serde_json::Value> {
    Json(json!({ "mandates": bank.host.lock().mandates(&number) }))
}

async fn revoke_mandates(State(bank): State<BankSimulator>, Path(number): Path<String>) -> Json<serde_json::Value> {
    bank.host.lock().revoke_mandates(&number);
    Json(json!({ "mandates": [] }))
}
