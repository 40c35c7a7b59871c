//! Test control of the simulated ISMP, bank, recharge platform and UPP: reads their accounts and injects faults for one
//! account at a time.

use std::time::Duration;

use mpss_client::{Client, Request};

use crate::launcher::{Cluster, Simulator};
pub use mpss_partners::upp::NodeResponse;
use serde_json::{Value, json};

use super::poll;

/// The simulated systems of a cluster that hold subscribers' money.
#[derive(Debug, Clone, Copy)]
pub struct ExternalSystems<'a>(pub(super) &'a Cluster);

/// An account at an external system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExternalAccount {
    /// A phone bill at the ISMP, by phone number.
    PhoneBill(String),
    /// A bank card, by token.
    Card(String),
    /// A virtual account at the UPP, by phone number.
    Upp(String),
    /// A recharge card, by PIN. Its value is first available, then held, then used.
    Recharge(String),
}

/// Balance of an external account, in fen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExternalBalance {
    /// Available amount.
    pub free: i64,
    /// Held amount.
    pub held: i64,
}

impl ExternalAccount {
    fn path(&self) -> String {
        match self {
            Self::PhoneBill(msisdn) => format!("/simulator/ismp/lines/{msisdn}"),
            Self::Card(token) => format!("/simulator/bank/cards/{token}"),
            Self::Upp(msisdn) => format!("/simulator/upp/accounts/{msisdn}"),
            Self::Recharge(pin) => format!("/simulator/recharge/cards/{pin}"),
        }
    }
}

impl ExternalSystems<'_> {
    /// Sets the balance of a virtual account at the UPP, in fen.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn set_upp_balance(&self, client: &Client, msisdn: &str, fen: i64) {
        let external_account = ExternalAccount::Upp(msisdn.into());
        self.call(client, &external_account, Request::put(external_account.path(), json!({ "balance_fen": fen })))
            .await;
    }

    /// Issues a recharge card. `state` is `active`, `not_active`, `expired`, `set_aside` or `used`.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn recharge_card(&self, client: &Client, pin: &str, worth_fen: i64, state: &str) {
        let external_account = ExternalAccount::Recharge(pin.into());
        let card = json!({ "worth_fen": worth_fen, "state": state });
        self.call(client, &external_account, Request::put(external_account.path(), card)).await;
    }

    /// Makes the UPP send a request until a node responds, and returns the response. `operation` is `payment`, `query`,
    /// `reversal`, `refund` or `confirmation`.
    ///
    /// # Errors
    /// Fails if no node responds within `timeout`.
    pub async fn upp_request(
        &self,
        client: &Client,
        (number, operation): (&str, &str),
        job: Value,
        timeout: Duration,
    ) -> Result<NodeResponse, String> {
        let request = Request::post(format!("/simulator/upp/orders/{number}/{operation}"), job)
            .with_key(format!("{operation}-{number}"));
        poll::try_until(&format!("the UPP gets a response: {operation} of {number}"), timeout, async || {
            let response = client.send_once(&self.0.simulator_url(Simulator::Upp), &request).await?;
            let status = response.body["status"].as_u64().unwrap_or_default();
            let received =
                NodeResponse { status: status.try_into().unwrap_or_default(), body: response.body["body"].clone() };
            if response.status == 200 && received.is_final() { Ok(received) } else { Err(response.body.to_string()) }
        })
        .await
    }

    /// Returns the UPP's record of one of its orders; null if it has none.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn upp_order(&self, client: &Client, number: &str) -> Value {
        let request = Request::get(format!("/simulator/upp/orders/{number}"));
        client.send_once(&self.0.simulator_url(Simulator::Upp), &request).await.expect("the simulator responds").body
    }

    /// Sets the UPP's fault profile for webhooks about one order.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn set_upp_webhook_faults(&self, client: &Client, number: &str, faults: Value) {
        let request = Request::put(format!("/simulator/upp/orders/{number}/faults"), faults);
        let response =
            client.send_once(&self.0.simulator_url(Simulator::Upp), &request).await.expect("the simulator responds");
        assert_eq!(response.status, 200, "{} {}: {}", request.method, request.path, response.body);
    }

    /// Returns the number of webhooks that the UPP rejected for an invalid signature or for contradicting an earlier
    /// one.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn upp_rejected_webhooks(&self, client: &Client) -> u64 {
        self.count(client, Simulator::Upp, "upp", "refused").await
    }

    /// Sets the fault profile of one account. Its `next` lists the faults of the next requests: `none`, `lost`,
    /// `response_lost`, `late` (by `late_ms`) or `refused` (with `refusal`).
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn set_faults(&self, client: &Client, external_account: &ExternalAccount, faults: Value) {
        self.call(client, external_account, Request::put(format!("{}/faults", external_account.path()), faults)).await;
    }

    /// Returns the number of scripted faults that remain for one account.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn remaining_faults(&self, client: &Client, external_account: &ExternalAccount) -> usize {
        let faults =
            self.call(client, external_account, Request::get(format!("{}/faults", external_account.path()))).await;
        faults["next"].as_array().map_or(0, Vec::len)
    }

    /// Returns the balance and holds of an external account.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn balance(&self, client: &Client, external_account: &ExternalAccount) -> ExternalBalance {
        let body = self.call(client, external_account, Request::get(external_account.path())).await;
        let fen = |name: &str| body[name].as_i64().unwrap_or_else(|| panic!("no {name:?} in {body}"));
        match external_account {
            ExternalAccount::PhoneBill(_) => ExternalBalance { free: fen("credit_fen"), held: fen("reserved_fen") },
            ExternalAccount::Card(_) => ExternalBalance { free: fen("balance_fen"), held: fen("held_fen") },
            ExternalAccount::Upp(_) => ExternalBalance { free: fen("balance_fen"), held: fen("reserved_fen") },
            ExternalAccount::Recharge(_) => match body["state"].as_str() {
                Some("used") => ExternalBalance { free: 0, held: 0 },
                Some("set_aside") => ExternalBalance { free: 0, held: fen("worth_fen") },
                _ => ExternalBalance { free: fen("worth_fen"), held: 0 },
            },
        }
    }

    /// Returns, for each system that supports status queries, the highest number of queries about a single call.
    ///
    /// # Panics
    /// Panics if a simulator does not respond.
    pub async fn max_queries(&self, client: &Client) -> [(&'static str, u64); 3] {
        let peers = [("ismp", Simulator::Ismp), ("upp/accounts", Simulator::Upp), ("recharge", Simulator::Recharge)];
        let mut most = [("", 0); 3];
        for (position, (name, simulator)) in peers.into_iter().enumerate() {
            most[position] = (name, self.count(client, simulator, name, "max_queries").await);
        }
        most
    }

    async fn count(&self, client: &Client, simulator: Simulator, of: &str, name: &str) -> u64 {
        let response =
            client.send_once(&self.0.simulator_url(simulator), &Request::get(format!("/simulator/{of}"))).await;
        let body = response.expect("the simulator responds").body;
        body[name].as_u64().unwrap_or_else(|| panic!("no count in {body}"))
    }

    async fn call(&self, client: &Client, external_account: &ExternalAccount, request: Request) -> Value {
        let simulator = match external_account {
            ExternalAccount::PhoneBill(_) => Simulator::Ismp,
            ExternalAccount::Card(_) => Simulator::Bank,
            ExternalAccount::Upp(_) => Simulator::Upp,
            ExternalAccount::Recharge(_) => Simulator::Recharge,
        };
        let response =
            client.send_once(&self.0.simulator_url(simulator), &request).await.expect("the simulator responds");
        assert_eq!(response.status, 200, "{} {}: {}", request.method, request.path, response.body);
        response.body
    }
}

/// Returns a fault profile that applies these faults to the next requests, in order.
#[must_use]
pub fn next(faults: &[&str]) -> Value {
    json!({ "next": faults })
}
