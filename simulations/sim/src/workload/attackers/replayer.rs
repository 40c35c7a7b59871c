//! A caller who has captured requests of others and sends them again.

use mpss_client::Request;
use mpss_domain::Money;
use mpss_runtime::Clock;
use serde_json::json;

use super::attack::{Attack, WRONG_PASSWORD};
use crate::external::BANK_KEY;
use crate::oracle::Observation;
use crate::oracle::attacks::{PRIVACY, REPLAY};

/// The idempotency key of a captured request.
const KEY: &str = "captured";

/// Replays an order unchanged, which must not debit again, and without its password, which must not return the order.
pub(super) async fn replay_order(attack: &Attack) -> Option<()> {
    let (victim, _) = attack.subscriber().await?;
    let order = attack.agreed_order(&victim).with_key(KEY);
    attack.succeed(&victim, &order).await?;
    let via = *attack.random.pick(&attack.country().plan().provinces);
    attack.send_via(via, attack.name, &order).await?;
    let response = attack.send(attack.name, &attack.order(&victim, WRONG_PASSWORD).with_key(KEY)).await?;
    if response.is_success() {
        attack.report(PRIVACY, &format!("a request of {victim} is replayed without its password: {}", response.body));
    }
    Some(())
}

/// Replays a signed top-up of the bank, with its own key and with a new one. The bank then repeats it with a new key.
pub(super) async fn replay_bank(attack: &Attack) -> Option<()> {
    let (accomplice, _) = attack.subscriber().await?;
    let (reference, amount) = ("R1", Money::yuan(10));
    attack.country().oracles().observe(&Observation::BankPush { reference, amount });
    let body = json!({ "msisdn": accomplice, "amount": amount.to_string(), "bank_reference": reference });
    let top_up = Request::post("/v1/bank/top-ups", body);
    let message = top_up.clone().with_key(KEY).signed(BANK_KEY).message(attack.country().clock().wall_ms());
    let captured = top_up.clone().header("mpss-signature", message.header("mpss-signature")?);
    let original = captured.clone().with_key(KEY);
    attack.succeed("bank", &original).await?;
    attack.send(attack.name, &original).await?;
    if attack.send(attack.name, &captured).await?.is_success() {
        attack.report(REPLAY, &format!("the bank's signature for {accomplice} is accepted with another key"));
    }
    attack.succeed("bank", &top_up.signed(BANK_KEY)).await.map(drop)
}
