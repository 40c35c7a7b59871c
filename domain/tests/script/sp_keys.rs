//! Script steps for SP signing keys and SP events.
//!
//! ```text
//! key shop a algorithm=ed25519 from=1h until=24h      a public key of SP `shop`, valid in this period
//! key shop b algorithm=hmac-sha256                    a secret; `fits=no` supplies unsuitable key material
//! revoke-key shop a
//! see-key shop a valid=yes revoked=no secret=kept
//! see-events shop deliver:o1 delivered:o1             all of the SP's events, in order
//! see-webhook o1 2                                     the event number of the order's pending webhook
//! ```

use mpss_domain::Effect;
use mpss_domain::base::encrypted::EncryptedSpSecret;
use mpss_domain::base::ids::{IssuedId, SpKeyId};
use mpss_domain::orders::OrderEvent;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::sps::keys::{SetSpKey, SpKey, SpKeyAlgorithm, SpKeyMaterial};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{Command, EffectId, JournalRecord, LogTime, SpId, command};

use super::step::{ScriptStep, duration_ms, same};
use super::{Runner, START};

impl Runner {
    pub(super) fn sp_key_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let sp = self.sp_named(step.name(0)?);
        let key: SpKeyId = step.name(1)?.parse().map_err(|error| format!("{error}"))?;
        if step.keyword == "revoke-key" {
            return Ok(Command::RevokeSpKey(command::RevokeSpKey { sp, key }));
        }
        let name = step.get("algorithm").unwrap_or("ed25519");
        let algorithm = SpKeyAlgorithm::ALL.into_iter().find(|known| known.name() == name);
        let algorithm = algorithm.ok_or("an algorithm")?;
        let material = match algorithm {
            _ if step.get("fits").is_some() => SpKeyMaterial::Public(vec![4; 33]),
            SpKeyAlgorithm::Ed25519 => SpKeyMaterial::Public(vec![7; 32]),
            SpKeyAlgorithm::Sm2Sm3 => SpKeyMaterial::Public(vec![4; 65]),
            SpKeyAlgorithm::HmacSha256 | SpKeyAlgorithm::IsagMd5 => {
                SpKeyMaterial::Secret(EncryptedSpSecret::new(vec![9; 80]))
            }
        };
        let time = |word| step.get(word).map(|text| duration_ms(text).map(|ms| self.at.plus_ms(ms))).transpose();
        let (valid_from, valid_until) = (time("from")?, time("until")?);
        Ok(Command::SetSpKey(Box::new(SetSpKey { sp, key, algorithm, material, valid_from, valid_until })))
    }

    fn sp_named(&self, name: &str) -> SpId {
        let unknown = SpId::issue(LogTime(START.0 - 1), self.state.province(), 1);
        self.sps.get(name).copied().unwrap_or(unknown)
    }

    pub(super) fn see_key(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let id = step.name(1)?.parse().map_err(|error| format!("{error}"))?;
        let key = self.state.sp_key(self.sp_named(step.name(0)?), id);
        let yes = |is: bool| if is { "yes" } else { "no" };
        let Some(key) = key else { return same("the key", "none", step.name(2)?) };
        for (word, value) in &step.values {
            match *word {
                "valid" => same(word, yes(key.is_valid_at(self.at)), value)?,
                "revoked" => same(word, yes(key.revoked_at.is_some()), value)?,
                "secret" => same(word, secret(key), value)?,
                other => return Err(format!("a key has no {other}")),
            }
        }
        Ok(())
    }

    /// Collects the SP events, and checks that their numbers are consecutive.
    pub(super) fn collect_events(&mut self, journal: &[JournalRecord]) -> Result<(), String> {
        for record in journal {
            let JournalBody::SpEventPublished { sp, number, event, .. } = &record.body else { continue };
            let events = self.sp_events.entry(*sp).or_default();
            same("the number of an SP's event", *number, events.len() as u64 + 1)?;
            events.push(*event);
        }
        Ok(())
    }

    pub(super) fn see_events(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let sp = self.sp_named(step.name(0)?);
        let notified: Vec<String> =
            self.sp_events.get(&sp).into_iter().flatten().map(|event| self.describe_event(event)).collect();
        same("the events", notified.join(" ").as_str(), step.names[1..].join(" ").as_str())?;
        same("the last number", self.state.last_sp_event(sp), notified.len() as u64)
    }

    fn describe_event(&self, event: &SpEvent) -> String {
        let name_of = |order| self.orders.iter().find(|(_, id)| **id == order).map_or("?", |(name, _)| name.as_str());
        match *event {
            SpEvent::Order { order, event, before } => {
                let what = match event {
                    OrderEvent::DeliveryRequested => "deliver".to_owned(),
                    OrderEvent::ReversalRequested(..) => format!("cancel-{}", before.name()),
                    other => other.name().to_owned(),
                };
                format!("{what}:{}", name_of(order))
            }
            SpEvent::Dispute { order, event, .. } => format!("dispute-{}:{}", event.name(), name_of(order)),
            SpEvent::WorkOrder { needs_answer: true, .. } => "work-order-question".to_owned(),
            SpEvent::WorkOrder { needs_answer: false, .. } => "work-order-message".to_owned(),
            SpEvent::PayoutReturned { amount, .. } => format!("payout-returned:{amount}"),
            SpEvent::Notice(notice) => notice.name().to_owned(),
            SpEvent::Award { order, status, .. } => format!("award-{}:{}", status.name(), name_of(order)),
        }
    }

    pub(super) fn see_webhook(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let order_id = self.order(step.name(0)?);
        let about = |effect: &Effect| matches!(effect, Effect::DeliveryWebhook { order, .. } | Effect::CancelWebhook { order, .. } if *order == order_id);
        let row = self.state.effects_from(EffectId(0)).find(|row| about(&row.effect)).ok_or("no webhook is pending")?;
        let number = self.state.sp_event_of(row.id).map_or("none".to_owned(), |number| number.to_string());
        same("its event", number.as_str(), step.name(1)?)
    }
}

fn secret(key: &SpKey) -> &'static str {
    match &key.material {
        SpKeyMaterial::Secret(encrypted) if encrypted.as_bytes().is_empty() => "wiped",
        SpKeyMaterial::Secret(_) => "kept",
        SpKeyMaterial::Public(_) => "none",
    }
}
