//! The state of one attack, its requests, and the honest actions of its victims.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use mpss_client::{OpenAccountRequest, PlaceOrderRequest, Request, endpoints};
use mpss_domain::{Money, Msisdn, ProvinceId};
use mpss_runtime::Clock;
use parking_lot::Mutex;

use crate::country::Country;
use crate::oracle::Observation;
use crate::oracle::attacks::Label;
use crate::workload::api_session::{ApiSession, Body, ClientRequest, ClientResponse};
use crate::workload::fixtures::{PASSWORD, PRICE};
use crate::world::SeededRandom;

/// A payment password that no victim has.
pub(super) const WRONG_PASSWORD: &str = "135792";
/// Error codes that depend on the moment of a request rather than on its content.
const TRANSIENT: [&str; 5] = ["not_home", "password_changed", "province_busy", "sp_busy", "upgrade_in_progress"];
/// Maximum pause before a request, in ms. It lets faults begin and end during an attack.
const PAUSE_MAX_MS: u64 = 300;
/// Interval between polls, and their maximum number.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const POLLS_MAX: u32 = 900;

/// The province under attack.
pub(super) struct Target {
    pub(super) session: ApiSession,
    pub(super) home: ProvinceId,
    /// Id of a local lottery whose SP accepts orders.
    pub(super) product: String,
    /// A recovery code of the enrolled staff user, if there is one.
    pub(super) recovery_code: Option<String>,
}

/// One attack.
pub(super) struct Attack {
    /// The flow of its requests, and the client name that determines the attacker's address.
    pub(super) name: &'static str,
    pub(super) target: Arc<Target>,
    pub(super) random: Arc<SeededRandom>,
    unused_numbers: Mutex<Vec<Msisdn>>,
    requests: AtomicU32,
}

impl Attack {
    pub(super) fn new(name: &'static str, target: Arc<Target>, numbers: Vec<Msisdn>) -> Self {
        let random = target.session.country().random().named(name);
        Self { name, target, random, unused_numbers: Mutex::new(numbers), requests: AtomicU32::new(0) }
    }

    pub(super) fn country(&self) -> &Country {
        self.target.session.country()
    }

    /// Returns a number without an account, whose debits are checked from now on.
    pub(super) fn number(&self) -> String {
        let msisdn = self.unused_numbers.lock().pop().expect("an attack has enough numbers").to_string();
        self.consent(&msisdn, Money::ZERO);
        msisdn
    }

    fn consent(&self, msisdn: &str, amount: Money) {
        self.country().oracles().observe(&Observation::Consent { msisdn: msisdn.parse().expect("a number"), amount });
    }

    /// Reports a violation that a response has shown.
    pub(super) fn report(&self, (property, clause): Label, what: &str) {
        self.country().oracles().report_violation(property, clause, format!("{}: {what}", self.name));
    }

    /// Addresses a request to the province under attack, with a new idempotency key unless it has one.
    pub(super) fn request<T>(&self, caller: &str, request: &Request<T>) -> ClientRequest {
        let key = match &request.key {
            Some(key) => key.clone(),
            None if request.method == "GET" => String::new(),
            None => format!("{}-{}", self.name, self.requests.fetch_add(1, Ordering::Relaxed)),
        };
        let addressed = ClientRequest::new(caller, self.name, self.target.home, &key, request);
        // A JSON body alone would lose the headers.
        ClientRequest { body: Body::Prepared(request.cast()), ..addressed }
    }

    /// Sends a request to the province under attack. Returns `None` unless it gets a final response.
    pub(super) async fn send<T>(&self, caller: &str, request: &Request<T>) -> Option<ClientResponse> {
        self.send_via(self.target.home, caller, request).await
    }

    /// Like [`Self::send`], to any province.
    pub(super) async fn send_via<T>(
        &self,
        province: ProvinceId,
        caller: &str,
        request: &Request<T>,
    ) -> Option<ClientResponse> {
        self.pause().await;
        let request = ClientRequest { province, ..self.request(caller, request) };
        let response = self.target.session.send(&request).await?;
        let code = response.text("code");
        self.country()
            .trace()
            .log(format!("{}: {caller} gets {} {code} for {}", self.name, response.status, request.path));
        (response.status < 500 && !TRANSIENT.contains(&code.as_str())).then_some(response)
    }

    /// Like [`Self::send`], but returns `None` for a refusal too.
    pub(super) async fn succeed<T>(&self, caller: &str, request: &Request<T>) -> Option<ClientResponse> {
        self.send(caller, request).await.filter(ClientResponse::is_success)
    }

    /// Like [`Self::send`], but returns `None` unless the response has this error code.
    pub(super) async fn fail<T>(&self, caller: &str, request: &Request<T>, code: &str) -> Option<ClientResponse> {
        self.send(caller, request).await.filter(|response| response.text("code") == code)
    }

    pub(super) async fn pause(&self) {
        self.country().clock().sleep(Duration::from_millis(self.random.between(0, PAUSE_MAX_MS))).await;
    }

    /// Polls until `find` returns a value, for at most 90 s.
    pub(super) async fn wait_for<R>(&self, find: impl Fn() -> Option<R>) -> Option<R> {
        for _ in 0..POLLS_MAX {
            if let Some(found) = find() {
                return Some(found);
            }
            self.country().clock().sleep(POLL_INTERVAL).await;
        }
        None
    }

    /// Waits for the `nth` SMS on a handset, counted from 0.
    pub(super) async fn sms(&self, msisdn: &str, nth: usize) -> Option<String> {
        self.wait_for(|| self.country().smsc().model.messages_to(msisdn).get(nth).cloned()).await
    }

    /// Returns the number and the account id of a new subscriber with money and with [`PASSWORD`].
    pub(super) async fn subscriber(&self) -> Option<(String, String)> {
        let msisdn = self.number();
        let account = self.open_funded(&msisdn, PASSWORD).await?;
        Some((msisdn, account))
    }

    /// Opens a wallet as the number's holder and tops it up. Returns its id.
    pub(super) async fn open_funded(&self, msisdn: &str, password: &str) -> Option<String> {
        let open = endpoints::open_account(&OpenAccountRequest::new(msisdn, "virtual", password));
        let account = self.succeed(msisdn, &open).await?.text("account_id");
        self.succeed(msisdn, &endpoints::top_up_in_cash(&account, "50.00")).await?;
        Some(account)
    }

    /// Signs in as the number's holder, and returns the session.
    pub(super) async fn sign_in(&self, msisdn: &str) -> Option<String> {
        Some(self.succeed(msisdn, &endpoints::create_session(msisdn, PASSWORD)).await?.text("token"))
    }

    /// Returns an order to which the number's holder has not agreed.
    pub(super) fn order(&self, msisdn: &str, password: &str) -> Request {
        endpoints::place_order(&PlaceOrderRequest::new(msisdn, &self.target.product, password)).cast()
    }

    /// Returns an order that may debit the number once.
    pub(super) fn agreed_order(&self, msisdn: &str) -> Request {
        self.consent(msisdn, Money::fen(PRICE));
        self.order(msisdn, PASSWORD)
    }
}

/// Returns the six-digit code that is `offset` above `code`. Guesses are derived from the true code, so that none is
/// right by chance.
pub(super) fn code_plus(code: u32, offset: u32) -> String {
    format!("{:06}", (code + offset) % 1_000_000)
}
