//! The control interfaces of the simulators that a staging nation uses in place of real partners.

use std::net::TcpListener;

use axum::extract::Request as HttpRequest;
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::IntoResponse;
use mpss_client::{Client, Request};
use mpss_domain::{Money, Msisdn};
use mpss_harness::launcher::TlsListener;
use mpss_partners::sp::SpSimulator;
use mpss_steps::{ExternalAccount, PartnerChange, UPP_OPENING_BALANCE, card_token};
use serde_json::{Value, json};

use super::environment::Simulators;
use super::nation::{Nation, items, text};
use crate::command_line::Failure;
use crate::demo::flows::sp_behaviour;

/// The simulators of an environment.
pub(super) struct Partners<'a> {
    urls: &'a Simulators,
    client: Client,
    /// The merchants that the run itself simulates.
    served: Option<SpSimulator>,
}

impl<'a> Partners<'a> {
    /// Checks that the simulators respond, and starts the webhook listener if the environment has one.
    pub(super) async fn connect(nation: &'a Nation) -> Result<Self, Failure> {
        let urls = &nation.environment.simulators;
        let client = Client::with_http(nation.unique_text(), mpss_routing::http::client_builder());
        for (name, url) in urls.named() {
            let path = if name == "sp" { "/simulator/sps".to_owned() } else { format!("/simulator/{name}") };
            let response = client.send_once(url, &Request::get(path)).await.map_err(String::from);
            let status = response.map_err(|reason| Failure::start(format!("simulators.{name}: {reason}")))?.status;
            if status != 200 {
                return Err(Failure::start(format!("simulators.{name}: {url} is not `mpss simulate {name}`")));
            }
        }
        let mut served = None;
        if let Some(address) = nation.environment.webhook_listen {
            let listener = TcpListener::bind(address);
            let listener = listener.map_err(|error| Failure::start(format!("webhook_listen: {address}: {error}")))?;
            let sps = SpSimulator::new();
            // The control interface needs no credential, so it is not served.
            let only_webhooks = from_fn(async |request: HttpRequest, next: Next| {
                let is_webhook = request.uri().path().starts_with("/sps/");
                if is_webhook { next.run(request).await } else { StatusCode::NOT_FOUND.into_response() }
            });
            let router = nation.recorder.tap_webhooks(sps.router()).layer(only_webhooks);
            if let Some(path) = &nation.environment.webhook_certificate {
                let invalid = |reason: String| {
                    let remedy = "give a PEM file with the certificate, its chain and its key";
                    Failure::usage(format!("webhook_certificate: {}: {reason}; {remedy}", path.display()))
                };
                let pem = std::fs::read(nation.environment.dir.join(path));
                let pem = pem.map_err(|error| invalid(error.to_string()))?;
                let listener = TlsListener::new(listener, &pem).map_err(|error| invalid(error.to_string()))?;
                tokio::spawn(axum::serve(listener, router).into_future());
            } else {
                let listener =
                    listener.set_nonblocking(true).and_then(|()| tokio::net::TcpListener::from_std(listener));
                let listener = listener.map_err(|error| Failure::start(format!("webhook_listen: {error}")))?;
                tokio::spawn(axum::serve(listener, router).into_future());
            }
            served = Some(sps);
        }
        Ok(Self { urls, client, served })
    }

    /// Changes the state of a simulator. A real partner is left as it is.
    pub(super) async fn change(&self, change: &PartnerChange) -> Result<(), String> {
        let urls = self.urls;
        let (url, path, body) = match change {
            PartnerChange::Sp(sp, behaviour) => {
                if let Some(sps) = &self.served {
                    sps.behave(&sp.name, sp_behaviour(*behaviour));
                }
                (&urls.sp, format!("/simulator/sps/{}", sp.name), json!(sp_behaviour(*behaviour)))
            }
            &PartnerChange::Card { msisdn, is_blocked } => {
                let mut card = self.get(urls.bank.as_ref(), &card_path(msisdn)).await?;
                card["blocked"] = is_blocked.into();
                (&urls.bank, card_path(msisdn), card)
            }
            &PartnerChange::Line { msisdn, is_in_service } => {
                let mut line = self.get(urls.ismp.as_ref(), &line_path(msisdn)).await?;
                line["in_service"] = is_in_service.into();
                (&urls.ismp, line_path(msisdn), line)
            }
            &PartnerChange::Location(msisdn, province) => {
                (&urls.ismp, format!("{}/location", line_path(msisdn)), json!({ "province": province.to_string() }))
            }
            PartnerChange::UppAccount(msisdn) => {
                let path = format!("/simulator/upp/accounts/{msisdn}");
                let new = json!({ "balance_fen": UPP_OPENING_BALANCE.as_fen() });
                let account = self.get(urls.upp.as_ref(), &path).await.unwrap_or(new);
                (&urls.upp, path, account)
            }
            PartnerChange::RechargeCard { pin, value } => {
                (&urls.recharge, format!("/simulator/recharge/cards/{pin}"), json!({ "worth_fen": value.as_fen() }))
            }
        };
        if let Some(url) = url {
            self.client.call(std::slice::from_ref(url), &Request::put(path, body)).await?;
        }
        Ok(())
    }

    /// Returns the balance of a card or a line at its simulator; zero if the partner is real.
    pub(super) async fn balance(&self, account: ExternalAccount, msisdn: Msisdn) -> Result<Money, String> {
        let fen = match account {
            ExternalAccount::Card => self.get(self.urls.bank.as_ref(), &card_path(msisdn)).await?["balance_fen"].take(),
            ExternalAccount::Line => self.get(self.urls.ismp.as_ref(), &line_path(msisdn)).await?["credit_fen"].take(),
        };
        Ok(Money::fen(fen.as_i64().unwrap_or_default()))
    }

    /// Returns the id and the text of each SMS that a number has received, oldest first.
    pub(super) async fn inbox(&self, msisdn: Msisdn) -> Result<Vec<(String, String)>, String> {
        let inbox = self.get(self.urls.sms.as_ref(), &format!("/simulator/sms/{msisdn}")).await?;
        Ok(items(&inbox["sms"])
            .map(|sms| (text(&sms["message_id"]).to_owned(), text(&sms["text"]).to_owned()))
            .collect())
    }

    /// Reads a document of a simulator; null if the partner is real.
    async fn get(&self, url: Option<&String>, path: &str) -> Result<Value, String> {
        let Some(url) = url else { return Ok(Value::Null) };
        Ok(self.client.call(std::slice::from_ref(url), &Request::get(path)).await?)
    }
}

impl Simulators {
    /// Returns the key and the URL of each simulator that the environment has.
    pub(super) fn named(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let Self { sp, sms, ismp, bank, upp, recharge } = self;
        let all = [("sp", sp), ("sms", sms), ("ismp", ismp), ("bank", bank), ("upp", upp), ("recharge", recharge)];
        all.into_iter().filter_map(|(name, url)| Some((name, url.as_deref()?)))
    }
}

fn card_path(msisdn: Msisdn) -> String {
    format!("/simulator/bank/cards/{}", card_token(msisdn))
}

fn line_path(msisdn: Msisdn) -> String {
    format!("/simulator/ismp/lines/{msisdn}")
}
