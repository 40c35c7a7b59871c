//! Steps that poll until an assertion holds, because effects complete after the response.

use std::time::Duration;

use mpss_runtime::Clock;

use super::WITHIN_MS;
use super::cast::Cast;
use super::words::{Words, duration_ms};
use crate::people::{Body, Question};

/// Interval between polls.
const PAUSE: Duration = Duration::from_millis(200);

/// Keys of a step, with the response fields that they assert.
const FIELDS: [(&str, &str); 7] = [
    ("status", "status"),
    ("balance", "balance"),
    ("held", "held"),
    ("used", "used_today"),
    ("daily", "daily_limit"),
    ("per_payment", "per_payment_limit"),
    ("amount", "amount"),
];

impl Cast {
    /// Polls until the step's assertions hold. The error describes the last mismatch.
    pub(super) async fn sees(&self, words: &Words<'_>) -> Result<(), String> {
        let clock = self.session.country().clock().clone();
        let within = words.get("within").map_or(Ok(WITHIN_MS), duration_ms)?;
        let until = clock.monotonic() + Duration::from_millis(within);
        loop {
            let seen = self.look(words).await;
            match seen {
                Ok(()) => return Ok(()),
                Err(why) if clock.monotonic() >= until => return Err(format!("within {within} ms: {why}")),
                Err(_) => clock.sleep(PAUSE).await,
            }
        }
    }

    async fn look(&self, words: &Words<'_>) -> Result<(), String> {
        let name = words.name(0);
        let (province, path) = match words.verb {
            "told" => return self.was_told(name, words.name(1)),
            "account" => {
                let subscriber = self.subscriber(name)?;
                (subscriber.home, format!("/v1/accounts/{}", subscriber.account))
            }
            verb => {
                let (id, province) = self.id(name)?;
                let what = if verb == "see-order" { "orders" } else { "transfers" };
                (province, format!("/v1/{what}/{id}"))
            }
        };
        let (who, key) = (name.to_owned(), String::new());
        let question = Question { who, flow: "look", province, method: "GET", path, key, body: Body::Nothing };
        let answer = self.session.ask(&question).await.ok_or("no response")?;
        for (key, expected) in &words.values {
            let field = FIELDS.iter().find_map(|(known, field)| (known == key).then_some(*field)).unwrap_or(key);
            let seen = answer.text(field);
            if *key != "within" && seen != *expected {
                return Err(format!("{key} is {seen}, not {expected}"));
            }
        }
        Ok(())
    }

    fn was_told(&self, name: &str, words: &str) -> Result<(), String> {
        let texts = self.session.country().smsc().model.texts_to(&self.subscriber(name)?.msisdn);
        let is_there = texts.iter().any(|text| text.contains(words));
        if is_there { Ok(()) } else { Err(format!("{name} received: {texts:#?}")) }
    }
}
