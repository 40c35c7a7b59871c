//! A fake home province behind the inter-province API.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_config::PasswordEncryptionSettings;
use mpss_core::disputes::{CHARGEBACKS_PATH, DISPUTES_PATH};
use mpss_core::self_service::messages::{MessageResult, ORDERS_PATH, SMS_PATH};
use mpss_domain::ProvinceId;
use mpss_domain::quotas::{Quota, QuotaLimit};
use mpss_routing::wire::{
    self, BillMessage, EncryptedPasswordMessage, PaymentMessage, PeerResponse, PeerResult, RemotePaymentStatus,
};
use mpss_routing::{PeerCall, PeerError, PeerReply, PeerTransport, peer::PeerApi};
use mpss_runtime::BoxFuture;
use mpss_secrets::password_encryption::{Binding, PasswordKeys};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::eventually;

/// Fault profile of the fake province.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum HomeFaults {
    /// Executes requests and responds.
    #[default]
    Responds,
    /// Executes requests, but the responses are lost.
    LosesResponses,
    /// Is unreachable.
    Unreachable,
    /// Has lost the payments that reversals refer to.
    LostPayments,
    /// Refuses payments and credits with this refusal number.
    Refuses(u16),
    /// Its quota for transfers is used up.
    CreditsExceeded,
    /// Holds requests without executing them until the profile changes.
    HoldsBefore,
    /// Executes requests, but holds the responses until the profile changes.
    HoldsAfter,
}

/// The fake province's response to a request for its password encryption key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyResponse {
    /// Returns the key with this version.
    Version(u16),
    /// Responds with 404.
    NotFound,
    /// Is unreachable.
    Silent,
}

/// Returns the province's password encryption keys, versions 7 and 8.
fn password_keys(active_version: u16) -> PasswordKeys {
    let keys = [7, 8].map(|version| (version.to_string(), format!("{version:02x}").repeat(32)));
    PasswordKeys::new(&PasswordEncryptionSettings { keys: keys.into(), active_version })
}

/// A fake home province. It stores the outcome of each id, so retries are idempotent.
pub struct FakeHome {
    faults: watch::Sender<HomeFaults>,
    key_response: Mutex<KeyResponse>,
    records: Mutex<HomeRecords>,
}

/// Records of the fake province.
#[derive(Debug, Default, Clone)]
pub struct HomeRecords {
    /// Status and refusal number of each payment.
    pub payments: BTreeMap<String, (RemotePaymentStatus, Option<u16>)>,
    pub refunds: BTreeMap<String, i64>,
    pub transfers: BTreeMap<String, i64>,
    pub awards: BTreeMap<String, i64>,
    /// Method and path of every request, including duplicates.
    pub calls: Vec<String>,
    /// For each repeated order, whether it had the original password. These are not listed in `calls`.
    pub replays: Vec<bool>,
    /// Forwarded SMS, and orders by product code.
    pub messages: Vec<serde_json::Value>,
    /// Number of money movements.
    pub movements: u32,
    /// Passwords and payment codes received.
    pub passwords: Vec<String>,
    /// Payment messages as received, each with the key version of its encrypted password.
    pub raw: Vec<(bytes::Bytes, Option<u16>)>,
    /// Number of requests for the password encryption key.
    pub key_requests: u32,
    /// Bill details of the payments for bills, in order.
    pub bills: Vec<BillMessage>,
    /// For each payment that needs confirmation: the number of requests, and whether it only reserves funds.
    pub confirmations: BTreeMap<String, (u32, bool)>,
    /// Amount captured of each held payment, in fen; `None` means all of it.
    pub captured: BTreeMap<String, Option<i64>>,
}

impl Default for FakeHome {
    fn default() -> Self {
        Self {
            faults: watch::Sender::new(HomeFaults::Responds),
            key_response: Mutex::new(KeyResponse::Version(7)),
            records: Mutex::default(),
        }
    }
}

impl FakeHome {
    pub fn behave(&self, profile: HomeFaults) {
        self.faults.send_replace(profile);
    }

    pub fn set_key_response(&self, key_response: KeyResponse) {
        *self.key_response.lock() = key_response;
    }

    /// Responds to a request for the password encryption key.
    fn key(&self, province: ProvinceId) -> Result<PeerReply, PeerError> {
        self.records.lock().key_requests += 1;
        match *self.key_response.lock() {
            KeyResponse::Silent => Err(PeerError::Unreachable(province)),
            KeyResponse::NotFound => {
                let headers = vec![("content-type".into(), "application/problem+json".into())];
                Ok(PeerReply { status: 404, headers, body: "{}".into() })
            }
            KeyResponse::Version(version) => {
                let key = password_keys(version).active_public_key().unwrap();
                let body = wire::encode(&PeerResponse { result: PeerResult::EncryptionKey(key), log_index: 1 });
                Ok(PeerReply { status: 200, headers: Vec::new(), body })
            }
        }
    }

    /// Responds to the report of a repeated order. Five mismatches lock the password.
    fn count_replay(&self, province: ProvinceId, call: &PeerCall) -> Result<PeerReply, PeerError> {
        if *self.faults.borrow() == HomeFaults::Unreachable {
            return Err(PeerError::Unreachable(province));
        }
        let message: wire::ReplayMessage = serde_json::from_slice(&call.body).unwrap();
        let mut books = self.records.lock();
        let result = match books.replays.iter().filter(|matches| !**matches).count() {
            5.. => PeerResult::refused(mpss_domain::Refusal::PasswordLocked(mpss_domain::LogTime(1))),
            _ if message.matches => PeerResult::Done,
            _ => PeerResult::refused(mpss_domain::Refusal::WrongPassword),
        };
        books.replays.push(message.matches);
        Ok(PeerReply { status: 200, headers: Vec::new(), body: wire::encode(&PeerResponse { result, log_index: 1 }) })
    }

    pub fn records(&self) -> HomeRecords {
        self.records.lock().clone()
    }

    /// Records a payment as if an earlier request had made it.
    pub fn insert_payment(&self, payment: &str, faults: RemotePaymentStatus, refusal: Option<u16>) {
        self.records.lock().payments.insert(payment.to_owned(), (faults, refusal));
    }

    /// Waits until the records satisfy `condition`.
    pub async fn until(&self, what: &str, condition: impl Fn(&HomeRecords) -> bool) {
        eventually(what, || condition(&self.records.lock())).await;
    }

    fn execute(&self, profile: HomeFaults, province: ProvinceId, call: &PeerCall) -> PeerResult {
        let mut books = self.records.lock();
        let parts: Vec<&str> = call.path.trim_start_matches("/peer/v1/").split('/').collect();
        match (call.method.as_str(), parts.as_slice()) {
            ("POST", ["payments"]) => {
                let message: PaymentMessage = serde_json::from_slice(&call.body).unwrap();
                let code = message.payment_code.clone();
                let password =
                    message.encrypted_password.as_ref().map(|encrypted| decrypt(encrypted, province, &message));
                books.passwords.push(code.or(password).unwrap_or_default());
                let version = message.encrypted_password.as_ref().map(|encrypted| encrypted.key_version);
                books.raw.push((call.body.clone(), version));
                books.bills.extend(message.bill.clone());
                let Some(requested) = &message.confirmation else { return books.pay(&message, profile) };
                let row = books.confirmations.entry(message.payment_id.clone()).or_insert((0, requested.reserve));
                row.0 += 1;
                // The subscriber confirms during the third request.
                match (row.0, profile) {
                    (1 | 2, HomeFaults::Responds) => PeerResult::status(RemotePaymentStatus::Unknown, None),
                    _ => match books.pay(&message, profile) {
                        PeerResult::Done if requested.reserve => PeerResult::Held,
                        other => other,
                    },
                }
            }
            ("GET", ["payments", id]) => match books.payments.get(*id) {
                Some((faults, refusal)) => PeerResult::Status { status: *faults, refusal: *refusal, detail: None },
                None => PeerResult::Status { status: RemotePaymentStatus::Unknown, refusal: None, detail: None },
            },
            ("POST", ["payments", id, "capture"]) => {
                let message: wire::CaptureMessage = serde_json::from_slice(&call.body).unwrap();
                books.captured.insert((*id).to_owned(), message.amount_fen);
                PeerResult::Done
            }
            ("POST", ["payments", id, "reversal"]) => {
                let before = books.payments.insert((*id).to_owned(), (RemotePaymentStatus::Reversed, None));
                books.movements += u32::from(matches!(before, Some((RemotePaymentStatus::Captured, _))));
                PeerResult::Done
            }
            ("POST", ["payments", _, "refunds"]) => {
                let message: wire::RefundMessage = serde_json::from_slice(&call.body).unwrap();
                let new = books.refunds.insert(message.refund_id, message.amount_fen).is_none();
                books.movements += u32::from(new);
                PeerResult::Done
            }
            ("POST", ["transfers"]) => {
                let message: wire::TransferMessage = serde_json::from_slice(&call.body).unwrap();
                if matches!(profile, HomeFaults::CreditsExceeded) {
                    let limit = QuotaLimit { quota: Quota::ProvinceCredits, limit: 1 };
                    return PeerResult::refused(mpss_domain::Refusal::QuotaExceeded(limit));
                }
                if let HomeFaults::Refuses(number) = profile {
                    return PeerResult::Refused { number, detail: None };
                }
                let new = books.transfers.insert(message.transfer_id, message.amount_fen).is_none();
                books.movements += u32::from(new);
                PeerResult::Done
            }
            ("POST", ["awards"]) => {
                let message: wire::AwardMessage = serde_json::from_slice(&call.body).unwrap();
                if let HomeFaults::Refuses(number) = profile {
                    return PeerResult::Refused { number, detail: None };
                }
                let new = books.awards.insert(message.award_id, message.amount_fen).is_none();
                books.movements += u32::from(new);
                PeerResult::Done
            }
            ("POST", ["sms" | "orders" | "disputes" | "chargebacks"]) => match profile {
                HomeFaults::Refuses(number) => PeerResult::Refused { number, detail: None },
                _ => {
                    books.messages.push(serde_json::from_slice(&call.body).unwrap());
                    PeerResult::Done
                }
            },
            ("POST", ["payment-codes"]) => match profile {
                HomeFaults::Refuses(number) => PeerResult::Refused { number, detail: None },
                _ => PeerResult::CodeOf(wire::CodeOwnerMessage {
                    msisdn: super::visitor(1).to_string(),
                    account_id: "A20260101120000000-51-00001".into(),
                }),
            },
            other => panic!("unexpected request: {other:?}"),
        }
    }
}

/// Decrypts the password of a payment.
fn decrypt(encrypted: &EncryptedPasswordMessage, home: ProvinceId, message: &PaymentMessage) -> String {
    let binding = Binding {
        home,
        serving: message.serving.parse().unwrap(),
        payment: message.payment_id.parse().unwrap(),
        order: message.order_id.parse().unwrap(),
        msisdn: message.msisdn.parse().unwrap(),
        amount: mpss_domain::Money::fen(message.amount_fen),
    };
    password_keys(0).decrypt(encrypted, &binding).unwrap().reveal().to_owned()
}

impl HomeRecords {
    fn pay(&mut self, message: &PaymentMessage, profile: HomeFaults) -> PeerResult {
        let known = self.payments.get(&message.payment_id).copied();
        if known.is_none() && message.scope == "roaming" && message.location != message.serving {
            return PeerResult::refused(mpss_domain::Refusal::NotVisible(mpss_domain::HiddenReason::NotVisiting));
        }
        let (faults, refusal) = known.unwrap_or_else(|| {
            let decided = match profile {
                HomeFaults::Refuses(number) => (RemotePaymentStatus::Declined, Some(number)),
                _ => (RemotePaymentStatus::Captured, None),
            };
            self.movements += u32::from(decided.0 == RemotePaymentStatus::Captured);
            decided
        });
        // A `not_home` refusal is not stored, because the payment may still succeed later.
        if refusal != Some(mpss_domain::Refusal::NotHome.number()) {
            self.payments.insert(message.payment_id.clone(), (faults, refusal));
        }
        match (faults, refusal) {
            (RemotePaymentStatus::Captured, _) => PeerResult::Done,
            (RemotePaymentStatus::Declined, Some(number)) => PeerResult::Refused { number, detail: None },
            _ => PeerResult::refused(mpss_domain::Refusal::AlreadyReversed),
        }
    }
}

impl PeerTransport for FakeHome {
    fn call(
        &self,
        province: ProvinceId,
        _listener: PeerApi,
        call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        Box::pin(async move {
            // These tests do not cover the day close.
            if call.header(mpss_core::accounting::close::REQUESTER_HEADER).is_some() {
                return Err(PeerError::Unreachable(province));
            }
            if call.path == "/peer/v1/encryption-key" {
                return self.key(province);
            }
            if call.path == mpss_core::nation::PORTAL_PATH {
                let body = format!("\"https://pay.{province}.test\"").into();
                return Ok(PeerReply { status: 200, headers: Vec::new(), body });
            }
            if call.path == "/peer/v1/replays" {
                return self.count_replay(province, &call);
            }
            self.records.lock().calls.push(format!("{} {}", call.method, call.path));
            let profile = *self.faults.borrow();
            let released = async {
                let mut changes = self.faults.subscribe();
                let _ = changes.wait_for(|now| *now != profile).await;
            };
            let result = match profile {
                HomeFaults::Unreachable => return Err(PeerError::Unreachable(province)),
                HomeFaults::HoldsBefore => {
                    let _ = tokio::time::timeout(deadline, released).await;
                    return Err(PeerError::Unknown(province));
                }
                // The fake has no public API for forwarded requests.
                _ if call.path.starts_with("/v1/") => return Err(PeerError::Unreachable(province)),
                HomeFaults::HoldsAfter => {
                    let result = self.execute(profile, province, &call);
                    if tokio::time::timeout(deadline, released).await.is_err() {
                        return Err(PeerError::Unknown(province));
                    }
                    result
                }
                HomeFaults::LosesResponses => {
                    self.execute(profile, province, &call);
                    return Err(PeerError::Unknown(province));
                }
                HomeFaults::LostPayments if call.path.ends_with("/reversal") => {
                    return Ok(PeerReply {
                        status: 500,
                        headers: Vec::new(),
                        body: r#"{"code":"record_lost"}"#.into(),
                    });
                }
                HomeFaults::Responds
                | HomeFaults::CreditsExceeded
                | HomeFaults::LostPayments
                | HomeFaults::Refuses(_) => self.execute(profile, province, &call),
            };
            let body = match (call.path.as_str(), result) {
                (SMS_PATH | ORDERS_PATH | DISPUTES_PATH | CHARGEBACKS_PATH, PeerResult::Refused { number, detail }) => {
                    wire::encode(&MessageResult::Refused { number, detail })
                }
                (SMS_PATH | ORDERS_PATH | DISPUTES_PATH | CHARGEBACKS_PATH, _) => {
                    wire::encode(&MessageResult::Done { replayed: false })
                }
                (_, result) => wire::encode(&PeerResponse { result, log_index: 1 }),
            };
            Ok(PeerReply { status: 200, headers: Vec::new(), body })
        })
    }
}
