//! Steps that poll until an assertion holds, because effects complete after the response.

use std::time::Duration;

use mpss_api_types::{Request, endpoints};
use mpss_runtime::Clock;

use super::WITHIN_MS;
use super::runner::StepRunner;
use super::syntax::{ParsedStep, duration_ms};
use crate::workload::ClientRequest;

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

impl StepRunner {
    /// Polls until the step's assertions hold. The error describes the last mismatch.
    pub(super) async fn wait_for(&self, step: &ParsedStep<'_>) -> Result<(), String> {
        let clock = self.session.country().clock().clone();
        let within = step.get("within").map_or(Ok(WITHIN_MS), duration_ms)?;
        let until = clock.monotonic() + Duration::from_millis(within);
        loop {
            let seen = self.check(step).await;
            match seen {
                Ok(()) => return Ok(()),
                Err(reason) if clock.monotonic() >= until => return Err(format!("within {within} ms: {reason}")),
                Err(_) => clock.sleep(PAUSE).await,
            }
        }
    }

    async fn check(&self, step: &ParsedStep<'_>) -> Result<(), String> {
        let name = step.name(0);
        let (province, request): (_, Request) = match step.keyword {
            "see-sms" => return self.check_sms(name, step.name(1)),
            "account" => {
                let subscriber = self.subscriber(name)?;
                (subscriber.home, endpoints::account(&subscriber.account).cast())
            }
            command => {
                let (id, province) = self.id(name)?;
                (
                    province,
                    if command == "see-order" { endpoints::order(&id).cast() } else { endpoints::transfer(&id).cast() },
                )
            }
        };
        let request = ClientRequest::new(name, "look", province, "", &request);
        let response = self.session.send(&request).await.ok_or("no response")?;
        for (key, expected) in &step.values {
            let field = FIELDS.iter().find_map(|(known, field)| (known == key).then_some(*field)).unwrap_or(key);
            let seen = response.text(field);
            if *key != "within" && seen != *expected {
                return Err(format!("{key} is {seen}, not {expected}"));
            }
        }
        Ok(())
    }

    fn check_sms(&self, name: &str, fragment: &str) -> Result<(), String> {
        let texts = self.session.country().smsc().model.messages_to(&self.subscriber(name)?.msisdn);
        let is_there = texts.iter().any(|text| text.contains(fragment));
        if is_there { Ok(()) } else { Err(format!("{name} received: {texts:#?}")) }
    }
}
