//! Test control of the simulated ISMP, bank, recharge platform and UPP: reads their accounts and injects faults for one
//! account at a time.

use std::time::Duration;

use mpss_api_types::{Client, Request};
use mpss_devtools::launcher::{Cluster, Simulator};
pub use mpss_simulators::upp::Heard;
use serde_json::{Value, json};

use super::patience;

/// The simulated systems of a cluster that hold subscribers' money.
#[derive(Debug, Clone, Copy)]
pub struct Outside<'a>(pub(super) &'a Cluster);

/// An account at an external system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Purse {
    /// A phone bill at the ISMP, by phone number.
    Line(String),
    /// A bank card, by token.
    Card(String),
    /// A virtual account at the UPP, by phone number.
    Upp(String),
    /// A recharge card, by PIN. Its value is first available, then held, then used.
    Recharge(String),
}

/// Balance of an external account, in fen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Contents {
    /// Available amount.
    pub free: i64,
    /// Held amount.
    pub held: i64,
}

impl Purse {
    fn path(&self) -> String {
        match self {
            Self::Line(msisdn) => format!("/simulator/ismp/lines/{msisdn}"),
            Self::Card(token) => format!("/simulator/bank/cards/{token}"),
            Self::Upp(msisdn) => format!("/simulator/upp/accounts/{msisdn}"),
            Self::Recharge(pin) => format!("/simulator/recharge/cards/{pin}"),
        }
    }
}

impl Outside<'_> {
    /// Sets the balance of a virtual account at the UPP, in fen.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn upp_has(&self, client: &Client, msisdn: &str, fen: i64) {
        let purse = Purse::Upp(msisdn.into());
        self.asked(client, &purse, Request::put(purse.path(), json!({ "balance_fen": fen }))).await;
    }

    /// Issues a recharge card. `state` is `active`, `not_active`, `expired`, `set_aside` or `used`.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn recharge_card(&self, client: &Client, pin: &str, worth_fen: i64, state: &str) {
        let purse = Purse::Recharge(pin.into());
        let card = json!({ "worth_fen": worth_fen, "state": state });
        self.asked(client, &purse, Request::put(purse.path(), card)).await;
    }

    /// Makes the UPP send a request until a node responds, and returns the response. `verb` is `payment`, `query`,
    /// `reversal`, `refund` or `confirmation`.
    ///
    /// # Errors
    /// Fails if no node responds within `bound`.
    pub async fn upp_asks(
        &self,
        client: &Client,
        (number, verb): (&str, &str),
        errand: Value,
        bound: Duration,
    ) -> Result<Heard, String> {
        let ask = Request::post(format!("/simulator/upp/orders/{number}/{verb}"), errand)
            .with_key(format!("{verb}-{number}"));
        patience::asked(&format!("the UPP gets a response: {verb} of {number}"), bound, async || {
            let answer = client.send_once(&self.0.simulator_url(Simulator::Upp), &ask).await?;
            let status = answer.body["status"].as_u64().unwrap_or_default();
            let heard = Heard { status: status.try_into().unwrap_or_default(), body: answer.body["body"].clone() };
            if answer.status == 200 && heard.is_answer() { Ok(heard) } else { Err(answer.body.to_string()) }
        })
        .await
    }

    /// Returns the UPP's record of one of its orders; null if it has none.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn upp_knows(&self, client: &Client, number: &str) -> Value {
        let ask = Request::get(format!("/simulator/upp/orders/{number}"));
        client.send_once(&self.0.simulator_url(Simulator::Upp), &ask).await.expect("the simulator responds").body
    }

    /// Sets the UPP's fault profile for webhooks about one order.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn upp_listens(&self, client: &Client, number: &str, manner: Value) {
        let ask = Request::put(format!("/simulator/upp/orders/{number}/manner"), manner);
        let answer =
            client.send_once(&self.0.simulator_url(Simulator::Upp), &ask).await.expect("the simulator responds");
        assert_eq!(answer.status, 200, "{} {}: {}", ask.method, ask.path, answer.body);
    }

    /// Returns the number of webhooks that the UPP rejected for an invalid signature or for contradicting an earlier
    /// one.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn upp_refused(&self, client: &Client) -> u64 {
        self.count(client, Simulator::Upp, "upp", "refused").await
    }

    /// Sets the fault profile of one account. Its `next` lists the faults of the next requests: `none`, `lost`,
    /// `answer_lost`, `late` (by `late_ms`) or `refused` (with `refusal`).
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn behaves_to(&self, client: &Client, purse: &Purse, manner: Value) {
        self.asked(client, purse, Request::put(format!("{}/manner", purse.path()), manner)).await;
    }

    /// Returns the number of scripted faults that remain for one account.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn still_to_come(&self, client: &Client, purse: &Purse) -> usize {
        let manner = self.asked(client, purse, Request::get(format!("{}/manner", purse.path()))).await;
        manner["next"].as_array().map_or(0, Vec::len)
    }

    /// Returns the balance and holds of an external account.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn contents(&self, client: &Client, purse: &Purse) -> Contents {
        let body = self.asked(client, purse, Request::get(purse.path())).await;
        let fen = |name: &str| body[name].as_i64().unwrap_or_else(|| panic!("no {name:?} in {body}"));
        match purse {
            Purse::Line(_) => Contents { free: fen("credit_fen"), held: fen("reserved_fen") },
            Purse::Card(_) => Contents { free: fen("balance_fen"), held: fen("held_fen") },
            Purse::Upp(_) => Contents { free: fen("balance_fen"), held: fen("reserved_fen") },
            Purse::Recharge(_) => match body["state"].as_str() {
                Some("used") => Contents { free: 0, held: 0 },
                Some("set_aside") => Contents { free: 0, held: fen("worth_fen") },
                _ => Contents { free: fen("worth_fen"), held: 0 },
            },
        }
    }

    /// Returns, for each system that supports status queries, the highest number of queries about a single call.
    ///
    /// # Panics
    /// Panics if a simulator does not respond.
    pub async fn most_asked(&self, client: &Client) -> [(&'static str, u64); 3] {
        let peers = [("ismp", Simulator::Ismp), ("upp/accounts", Simulator::Upp), ("recharge", Simulator::Recharge)];
        let mut most = [("", 0); 3];
        for (place, (name, simulator)) in peers.into_iter().enumerate() {
            most[place] = (name, self.count(client, simulator, name, "most_asked").await);
        }
        most
    }

    async fn count(&self, client: &Client, simulator: Simulator, of: &str, name: &str) -> u64 {
        let answer =
            client.send_once(&self.0.simulator_url(simulator), &Request::get(format!("/simulator/{of}"))).await;
        let body = answer.expect("the simulator responds").body;
        body[name].as_u64().unwrap_or_else(|| panic!("no count in {body}"))
    }

    async fn asked(&self, client: &Client, purse: &Purse, ask: Request) -> Value {
        let simulator = match purse {
            Purse::Line(_) => Simulator::Ismp,
            Purse::Card(_) => Simulator::Bank,
            Purse::Upp(_) => Simulator::Upp,
            Purse::Recharge(_) => Simulator::Recharge,
        };
        let answer = client.send_once(&self.0.simulator_url(simulator), &ask).await.expect("the simulator responds");
        assert_eq!(answer.status, 200, "{} {}: {}", ask.method, ask.path, answer.body);
        answer.body
    }
}

/// Returns a fault profile that applies these faults to the next requests, in order.
#[must_use]
pub fn next(troubles: &[&str]) -> Value {
    json!({ "next": troubles })
}
