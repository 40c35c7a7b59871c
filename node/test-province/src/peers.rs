//! A fake home province behind the inter-province API.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_config::SealSettings;
use mpss_domain::ProvinceId;
use mpss_routing::wire::{
    self, BillMessage, PaymentFate, PaymentMessage, PeerAnswer, PeerResult, SealedPasswordMessage,
};
use mpss_routing::{PeerCall, PeerError, PeerReply, PeerTransport, peer::PeerDoor};
use mpss_runtime::BoxFuture;
use mpss_secrets::seal::{Binding, SealKeys};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::eventually;

/// Fault profile of the fake province.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Manner {
    /// Executes requests and responds.
    #[default]
    Answers,
    /// Executes requests, but the responses are lost.
    LosesAnswers,
    /// Is unreachable.
    Unreachable,
    /// Refuses payments and credits with this refusal number.
    Refuses(u16),
    /// Holds requests without executing them until the profile changes.
    HoldsBefore,
    /// Executes requests, but holds the responses until the profile changes.
    HoldsAfter,
}

/// The fake province's response to a request for its password encryption key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sealing {
    /// Returns the key with this version.
    Gives(u16),
    /// Responds with 404.
    NotFound,
    /// Is unreachable.
    Silent,
}

/// Returns the province's password encryption keys, versions 7 and 8.
fn seal_keys(give_out: u16) -> SealKeys {
    let keys = [7, 8].map(|version| (version.to_string(), format!("{version:02x}").repeat(32)));
    SealKeys::new(&SealSettings { keys: keys.into(), give_out })
}

/// A fake home province. It stores the outcome of each id, so retries are idempotent.
pub struct FakeHome {
    manner: watch::Sender<Manner>,
    sealing: Mutex<Sealing>,
    books: Mutex<Books>,
}

/// Records of the fake province.
#[derive(Debug, Default, Clone)]
pub struct Books {
    /// Status and refusal number of each payment.
    pub payments: BTreeMap<String, (PaymentFate, Option<u16>)>,
    pub refunds: BTreeMap<String, i64>,
    pub transfers: BTreeMap<String, i64>,
    pub awards: BTreeMap<String, i64>,
    /// Method and path of every request, including duplicates.
    pub calls: Vec<String>,
    /// Number of money movements.
    pub movements: u32,
    /// Passwords and payment codes received.
    pub passwords: Vec<String>,
    /// Payment messages as received, each with the key version of its encrypted password.
    pub raw: Vec<(bytes::Bytes, Option<u16>)>,
    /// Number of requests for the password encryption key.
    pub asked_for_key: u32,
    /// Bill details of the payments for bills, in order.
    pub bills: Vec<BillMessage>,
    /// For each payment that needs confirmation: the number of requests, and whether it only reserves funds.
    pub asked: BTreeMap<String, (u32, bool)>,
    /// Amount captured of each held payment, in fen; `None` means all of it.
    pub captured: BTreeMap<String, Option<i64>>,
}

impl Default for FakeHome {
    fn default() -> Self {
        Self {
            manner: watch::Sender::new(Manner::Answers),
            sealing: Mutex::new(Sealing::Gives(7)),
            books: Mutex::default(),
        }
    }
}

impl FakeHome {
    pub fn behave(&self, manner: Manner) {
        self.manner.send_replace(manner);
    }

    pub fn seals(&self, sealing: Sealing) {
        *self.sealing.lock() = sealing;
    }

    /// Responds to a request for the password encryption key.
    fn key(&self, province: ProvinceId) -> Result<PeerReply, PeerError> {
        self.books.lock().asked_for_key += 1;
        match *self.sealing.lock() {
            Sealing::Silent => Err(PeerError::Unreachable(province)),
            Sealing::NotFound => {
                let headers = vec![("content-type".into(), "application/problem+json".into())];
                Ok(PeerReply { status: 404, headers, body: "{}".into() })
            }
            Sealing::Gives(version) => {
                let key = seal_keys(version).given_out().unwrap();
                let body = wire::encode(&PeerAnswer { result: PeerResult::SealKey(key), log_index: 1 });
                Ok(PeerReply { status: 200, headers: Vec::new(), body })
            }
        }
    }

    pub fn books(&self) -> Books {
        self.books.lock().clone()
    }

    /// Records a payment as if an earlier request had made it.
    pub fn knows(&self, payment: &str, fate: PaymentFate, refusal: Option<u16>) {
        self.books.lock().payments.insert(payment.to_owned(), (fate, refusal));
    }

    /// Waits until the records satisfy `condition`.
    pub async fn until(&self, what: &str, condition: impl Fn(&Books) -> bool) {
        eventually(what, || condition(&self.books.lock())).await;
    }

    fn execute(&self, manner: Manner, province: ProvinceId, call: &PeerCall) -> PeerResult {
        let mut books = self.books.lock();
        let parts: Vec<&str> = call.path.trim_start_matches("/peer/v1/").split('/').collect();
        match (call.method.as_str(), parts.as_slice()) {
            ("POST", ["payments"]) => {
                let message: PaymentMessage = serde_json::from_slice(&call.body).unwrap();
                let code = message.payment_code.clone();
                let password = message.sealed_password.as_ref().map(|sealed| decrypt(sealed, province, &message));
                books.passwords.push(code.or(password).unwrap_or_default());
                let version = message.sealed_password.as_ref().map(|sealed| sealed.key_version);
                books.raw.push((call.body.clone(), version));
                books.bills.extend(message.bill.clone());
                let Some(asked) = &message.confirmation else { return books.pay(&message, manner) };
                let row = books.asked.entry(message.payment_id.clone()).or_insert((0, asked.reserve));
                row.0 += 1;
                // The subscriber confirms during the third request.
                match (row.0, manner) {
                    (1 | 2, Manner::Answers) => PeerResult::fate(PaymentFate::Unknown, None),
                    _ => match books.pay(&message, manner) {
                        PeerResult::Done if asked.reserve => PeerResult::Held,
                        other => other,
                    },
                }
            }
            ("GET", ["payments", id]) => match books.payments.get(*id) {
                Some((fate, refusal)) => PeerResult::Fate { fate: *fate, refusal: *refusal, detail: None },
                None => PeerResult::Fate { fate: PaymentFate::Unknown, refusal: None, detail: None },
            },
            ("POST", ["payments", id, "capture"]) => {
                let message: wire::CaptureMessage = serde_json::from_slice(&call.body).unwrap();
                books.captured.insert((*id).to_owned(), message.amount_fen);
                PeerResult::Done
            }
            ("POST", ["payments", id, "reversal"]) => {
                let before = books.payments.insert((*id).to_owned(), (PaymentFate::Reversed, None));
                books.movements += u32::from(matches!(before, Some((PaymentFate::Captured, _))));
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
                if let Manner::Refuses(number) = manner {
                    return PeerResult::Refused { number, detail: None };
                }
                let new = books.transfers.insert(message.transfer_id, message.amount_fen).is_none();
                books.movements += u32::from(new);
                PeerResult::Done
            }
            ("POST", ["awards"]) => {
                let message: wire::AwardMessage = serde_json::from_slice(&call.body).unwrap();
                if let Manner::Refuses(number) = manner {
                    return PeerResult::Refused { number, detail: None };
                }
                let new = books.awards.insert(message.award_id, message.amount_fen).is_none();
                books.movements += u32::from(new);
                PeerResult::Done
            }
            ("POST", ["payment-codes"]) => match manner {
                Manner::Refuses(number) => PeerResult::Refused { number, detail: None },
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
fn decrypt(sealed: &SealedPasswordMessage, home: ProvinceId, message: &PaymentMessage) -> String {
    let binding = Binding {
        home,
        serving: message.serving.parse().unwrap(),
        payment: message.payment_id.parse().unwrap(),
        order: message.order_id.parse().unwrap(),
        msisdn: message.msisdn.parse().unwrap(),
        amount: mpss_domain::Money::fen(message.amount_fen),
    };
    seal_keys(0).open(sealed, &binding).unwrap().reveal().to_owned()
}

impl Books {
    fn pay(&mut self, message: &PaymentMessage, manner: Manner) -> PeerResult {
        let known = self.payments.get(&message.payment_id).copied();
        let (fate, refusal) = known.unwrap_or_else(|| {
            let decided = match manner {
                Manner::Refuses(number) => (PaymentFate::Declined, Some(number)),
                _ => (PaymentFate::Captured, None),
            };
            self.movements += u32::from(decided.0 == PaymentFate::Captured);
            decided
        });
        // A `not_home` refusal is not stored, because the payment may still succeed later.
        if refusal != Some(mpss_domain::Refusal::NotHome.number()) {
            self.payments.insert(message.payment_id.clone(), (fate, refusal));
        }
        match (fate, refusal) {
            (PaymentFate::Captured, _) => PeerResult::Done,
            (PaymentFate::Declined, Some(number)) => PeerResult::Refused { number, detail: None },
            _ => PeerResult::refused(mpss_domain::Refusal::AlreadyReversed),
        }
    }
}

impl PeerTransport for FakeHome {
    fn call(
        &self,
        province: ProvinceId,
        _door: PeerDoor,
        call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        Box::pin(async move {
            // These tests do not cover national products.
            if call.path.starts_with("/v1/national-goods") || call.path.starts_with("/v1/catalogue") {
                return Err(PeerError::Unreachable(province));
            }
            // Nor do they cover the day close.
            if call.header(mpss_core::accounting::close::ASKING_HEADER).is_some() {
                return Err(PeerError::Unreachable(province));
            }
            if call.path == "/peer/v1/seal-key" {
                return self.key(province);
            }
            self.books.lock().calls.push(format!("{} {}", call.method, call.path));
            let manner = *self.manner.borrow();
            let released = async {
                let mut changes = self.manner.subscribe();
                let _ = changes.wait_for(|now| *now != manner).await;
            };
            let result = match manner {
                Manner::Unreachable => return Err(PeerError::Unreachable(province)),
                Manner::HoldsBefore => {
                    let _ = tokio::time::timeout(deadline, released).await;
                    return Err(PeerError::Unknown(province));
                }
                Manner::HoldsAfter => {
                    let result = self.execute(manner, province, &call);
                    if tokio::time::timeout(deadline, released).await.is_err() {
                        return Err(PeerError::Unknown(province));
                    }
                    result
                }
                Manner::LosesAnswers => {
                    self.execute(manner, province, &call);
                    return Err(PeerError::Unknown(province));
                }
                Manner::Answers | Manner::Refuses(_) => self.execute(manner, province, &call),
            };
            let body = serde_json::to_vec(&PeerAnswer { result, log_index: 1 }).unwrap().into();
            Ok(PeerReply { status: 200, headers: Vec::new(), body })
        })
    }
}
