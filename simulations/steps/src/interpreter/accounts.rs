//! Steps that open and use accounts.

use mpss_client::{BankBindRequest, ChangeAccountRequest, OpenAccountRequest, Request, TopUpRequest, endpoints};
use mpss_core::staff::built_in::CHANNEL;
use mpss_domain::{ProvinceId, Refusal};
use serde_json::json;

use super::client::Actual;
use super::handset::{as_entered, verification_code};
use super::{Interpreter, Subscriber};
use crate::script::REAL_TIME;
use crate::script::step::{self, Outcome, Step};
use crate::test_bed::{Caller, ExternalAccount, PartnerChange, card_token};

/// The institution code of the simulated bank.
const BANK: &str = "01020000";

impl Interpreter<'_> {
    /// Opens an account through the built-in channel, with an SMS code if the province does not trust that channel.
    pub(super) async fn open(&mut self, step: &Step) -> Result<Actual, String> {
        let Subscriber { msisdn, home, .. } = self.subscriber_or_new(step)?;
        let (number, kind) = (msisdn.to_string(), step.get("kind").unwrap_or("virtual"));
        if kind == "communication" {
            self.note_balance(step, ExternalAccount::Line).await?;
        }
        let request: Request = endpoints::open_account(&OpenAccountRequest {
            daily_limit: step.get("daily").map(Into::into),
            per_payment_limit: step.get("per_payment").map(Into::into),
            ..OpenAccountRequest::new(&number, kind, self.password(step))
        })
        .header("authorization", format!("Bearer {}", CHANNEL.token))
        .cast();
        let mut actual = self.send(step, home, Caller::Subscriber(msisdn), request.clone()).await;
        if actual.is_refused(Refusal::SmsCodeNeeded) && !step.expected.contains(&actual.outcome) {
            let code = self.next_code(step, msisdn, &verification_code).await?;
            self.read_codes.insert(code.clone());
            let request = request.with_field("sms_code", code).with_key(self.key(step, 2));
            actual = self.send(step, home, Caller::Subscriber(msisdn), request).await;
        }
        self.note_account(step, &actual);
        Ok(actual)
    }

    /// Has the bank request the binding of the subscriber's card.
    pub(super) async fn bind(&mut self, step: &Step) -> Result<Actual, String> {
        let Subscriber { msisdn, home, .. } = self.subscriber_or_new(step)?;
        self.note_balance(step, ExternalAccount::Card).await?;
        self.codes.remove(step.name());
        let token = card_token(msisdn);
        let request = endpoints::bank_bind_card(&BankBindRequest {
            msisdn: msisdn.to_string().into(),
            bank: BANK.into(),
            card_token: token.as_str().into(),
            card_last_four: token[token.len() - 4..].into(),
            mode: step.get("mode").unwrap_or(REAL_TIME).into(),
            holder_checked: true,
            binding_request_id: None,
        });
        Ok(self.send(step, home, Caller::Bank, request).await)
    }

    pub(super) async fn confirm_card(&mut self, step: &Step) -> Result<Actual, String> {
        let &Subscriber { msisdn, home, .. } = self.subscriber(step.name());
        let code = self.code_of(step, msisdn, &verification_code).await?;
        let request = endpoints::confirm_binding(&msisdn.to_string(), &as_entered(step, &code), self.password(step));
        let actual = self.send(step, home, Caller::Subscriber(msisdn), request).await;
        self.note_account(step, &actual);
        Ok(actual)
    }

    pub(super) async fn use_account(&self, step: &Step) -> Result<Actual, String> {
        let &Subscriber { msisdn, home, .. } = self.subscriber(step.name());
        if step.keyword() == "top-up" {
            let request = endpoints::top_up_in_cash(self.account(step.name(), Some("virtual"))?, step.value("amount"));
            return Ok(self.send(step, home, Caller::Staff, request).await);
        }
        let account = self.account(step.name(), step.get("kind"))?;
        let password = self.password(step);
        let request: Request = match step.keyword() {
            "freeze" => {
                let until = step.duration("for").map(|lasts| self.time_in(lasts));
                endpoints::freeze_account(account, password, until).cast()
            }
            "unfreeze" => endpoints::unfreeze_account(account, password).cast(),
            "make-default" => endpoints::set_default_account(account, password).cast(),
            "close" => endpoints::close_account(account, password).cast(),
            _ => {
                let body = ChangeAccountRequest {
                    payment_password: password.into(),
                    new_payment_password: None,
                    daily_limit: step.get("daily").map(Into::into),
                    per_payment_limit: step.get("per_payment").map(Into::into),
                };
                endpoints::change_account(account, &body).cast()
            }
        };
        Ok(self.send(step, home, Caller::Subscriber(msisdn), request).await)
    }

    /// Has two staff users move the wallet to the UPP.
    pub(super) async fn migrate(&self, step: &Step) -> Result<Actual, String> {
        let account = self.account(step.name(), Some("virtual"))?;
        let request = Request::post("/v1/wallet-migrations", json!({ "account_ids": [account] }));
        Ok(self.send(step, self.subscriber(step.name()).home, Caller::Staff, request).await)
    }

    /// Tops up the wallet with a new recharge card, and waits for the result. Each attempt has its own card.
    pub(super) async fn recharge(&self, step: &Step) -> Result<Actual, String> {
        let &Subscriber { msisdn, home, .. } = self.subscriber(step.name());
        let account = self.account(step.name(), Some("virtual"))?;
        let value = step::amount(step.value("amount")).expect("validated");
        let mut attempt = 1;
        loop {
            let pin = format!("88{msisdn}{:05}{attempt}", step.line);
            self.bed.change_partner(PartnerChange::RechargeCard { pin: pin.clone(), value }).await?;
            let card_pin = Some(pin.as_str().into());
            let body = TopUpRequest { method: "recharge_card".into(), card_pin, ..TopUpRequest::default() };
            let request: Request = endpoints::top_up_by_card(account, &body).cast();
            let request = request.with_key(self.key(step, attempt));
            let actual = self.send(step, home, Caller::Subscriber(msisdn), request).await;
            if !actual.is_accepted() {
                return Ok(actual);
            }
            let read: Request = endpoints::top_up(actual.text("top_up_id")).cast();
            if let Some(result) = self.wait_for_end(step, home, read, "refused_because").await.conclude(step, attempt) {
                return Ok(result);
            }
            attempt += 1;
        }
    }

    /// Makes a transfer. With `attempts=`, waits for its result, and transfers again if it has timed out.
    pub(super) async fn transfer(&mut self, step: &Step) -> Result<Actual, String> {
        let &Subscriber { msisdn, home, .. } = self.subscriber(step.value("payer"));
        let payee = self.subscriber(step.value("payee")).msisdn.to_string();
        let request: Request =
            endpoints::make_transfer(&msisdn.to_string(), &payee, step.value("amount"), self.password(step)).cast();
        let mut attempt = 1;
        loop {
            let keyed = request.clone().with_key(self.key(step, attempt));
            let actual = self.send(step, home, Caller::Subscriber(msisdn), keyed).await;
            let id = actual.text("transfer_id").to_owned();
            self.define(step, &id, "");
            if id.is_empty() || step.get("attempts").is_none() {
                return Ok(actual);
            }
            let read: Request = endpoints::transfer(&id).cast();
            if let Some(result) = self.wait_for_end(step, home, read, "returned_because").await.conclude(step, attempt)
            {
                return Ok(result);
            }
            self.names.insert(id, format!("{} (attempt {attempt})", step.name()));
            attempt += 1;
        }
    }

    /// Polls a transfer or a top-up until it is final. Its field `reason` has the error code if it has failed.
    async fn wait_for_end(&self, step: &Step, home: ProvinceId, read: Request, reason: &str) -> Actual {
        let deadline = self.deadline(step);
        loop {
            let last = match self.read(home, Caller::Staff, read.clone()).await {
                Ok(body) => {
                    let status = format!("status {}", body["status"].as_str().unwrap_or_default());
                    if body["final_at"].is_string() {
                        let refusal = body[reason].as_str().map(|code| Outcome::Refused(code.to_owned()));
                        return Actual::new(refusal.unwrap_or(Outcome::Accepted), status);
                    }
                    status
                }
                Err(error) => error,
            };
            if !deadline.pause().await {
                return Actual::new(Outcome::Unknown, last);
            }
        }
    }

    /// Returns the id of the subscriber's newest account of `kind`, or of any kind.
    pub(super) fn account(&self, name: &str, kind: Option<&str>) -> Result<&str, String> {
        let mut accounts = self.subscriber(name).accounts.iter();
        let found = accounts.rfind(|(known, _)| kind.is_none_or(|kind| kind == known.as_str()));
        found.map(|(_, id)| id.as_str()).ok_or_else(|| format!("{name} has no such account"))
    }

    /// Takes an existing account for the one that `open` or `confirm-card` would open.
    pub(super) async fn adopt_account(&mut self, step: &Step, id: &str) -> Result<(), String> {
        self.subscriber_or_new(step)?;
        let kind = if step.keyword() == "open" { step.get("kind").unwrap_or("virtual") } else { "bank" };
        if kind == "communication" {
            self.note_balance(step, ExternalAccount::Line).await?;
        }
        self.add_account(step, kind, id);
        Ok(())
    }

    fn add_account(&mut self, step: &Step, kind: &str, id: &str) {
        self.names.insert(id.to_owned(), step.name().to_owned());
        self.subscriber_mut(step.name()).accounts.push((kind.to_owned(), id.to_owned()));
    }

    fn note_account(&mut self, step: &Step, actual: &Actual) {
        if actual.is_accepted() {
            self.add_account(step, actual.text("kind"), actual.text("account_id"));
        }
    }

    pub(super) async fn note_balance(&mut self, step: &Step, account: ExternalAccount) -> Result<(), String> {
        let msisdn = self.subscriber(step.name()).msisdn;
        let balance = self.bed.external_balance(account, msisdn).await?;
        self.subscriber_mut(step.name()).first_balances.entry(account).or_insert(balance);
        Ok(())
    }
}
