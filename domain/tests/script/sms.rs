//! Script steps for SMS delivery status and inbound SMS.
//!
//! ```text
//! submit alice part=0 of=2             a part of alice's oldest pending SMS is about to be submitted
//! sms-accepted alice part=0 as=m1             the SMSC accepts it as m1; sms-not-accepted, refused (why=…), unknown likewise
//! receipt alice m1 delivered           a delivery receipt: there, delivered, deleted, unknown, failed
//! inbound-sms alice "YE" as=h1               an inbound SMS; a repeat within two minutes is a duplicate
//! inbound-sms alice "DJ" order=setting       … with its command class: payment, setting, question or idempotent
//! reply alice help
//! see-sms-status alice sending attempts=1       the status of her oldest non-final SMS, else of the newest
//! sms-totals delivered=1 unknown=0          the number of SMS in each status
//! ```

use mpss_domain::accounts::Language;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::sms::{InboundDigest, PartUpdate, SmsStatus, SmsUpdate, reference_of};
use mpss_domain::{Command, Effect, EffectId, Msisdn, command};

use super::Runner;
use super::step::{ScriptStep, same};

impl Runner {
    /// Returns the oldest pending SMS to a number.
    fn sms_to(&self, to: Msisdn) -> Result<EffectId, String> {
        let mut sms = self.state.effects_from(EffectId(0));
        let found = sms.find(|row| matches!(&row.effect, Effect::Sms { to: recipient, .. } if *recipient == to));
        // The effect may be gone while the SMS still has no final status.
        let rows = || self.state.sms_records_of(to).find(|text| !text.status.is_final()).map(|text| text.id);
        found.map(|row| row.id).or_else(rows).ok_or_else(|| "nothing waits to be sent to this number".into())
    }

    pub(super) fn sms_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let to = self.msisdn(step.name(0)?)?;
        if step.keyword == "receipt" {
            let reason = step.get("reason").unwrap_or("UNDELIV").to_owned();
            let status = match step.name(2)? {
                "there" => ReceiptStatus::EnRoute,
                "delivered" => ReceiptStatus::Delivered,
                "deleted" => ReceiptStatus::Deleted,
                "failed" => ReceiptStatus::Failed { reason },
                _ => ReceiptStatus::Unknown,
            };
            let reference = match step.get("of") {
                Some(part) => {
                    let sms = self.sms_to(to)?;
                    let attempts = self.state.sms_record(sms).map_or(0, |row| row.attempts);
                    Some(reference_of(sms, number(part)?, attempts))
                }
                None => step.get("reference").map(|given| given.parse().map_err(|_| "16 bits")).transpose()?,
            };
            let receipt = Receipt { to, message: step.name(1)?.to_owned(), reference, status };
            return Ok(Command::RecordSmsResults(command::RecordSmsResults {
                updates: Vec::new(),
                receipts: vec![receipt],
            }));
        }
        if step.keyword == "inbound-sms" {
            let digest = step.name(1)?.bytes().fold(7_u128, |digest, byte| digest * 257 + u128::from(byte));
            let kind = match step.get("order").unwrap_or("payment") {
                "payment" => command::SmsCommandKind::Payment,
                "setting" => command::SmsCommandKind::Setting,
                "question" => command::SmsCommandKind::Query,
                "idempotent" => command::SmsCommandKind::Idempotent,
                other => return Err(format!("no order is a {other}")),
            };
            let digest = InboundDigest(digest);
            let record = command::RecordInboundSms { from: to, digest, kind, replaces: None, received_at: None };
            return Ok(Command::RecordInboundSms(record));
        }
        if step.keyword == "reply" {
            return Ok(Command::ReplyBySms(command::ReplyBySms {
                to,
                language: Language::English,
                reply: SmsReply::Help,
            }));
        }
        let part = number(step.get("part").unwrap_or("0"))?;
        let update = match step.keyword {
            "submit" => PartUpdate::Submitting { parts: number(step.get("of").unwrap_or("1"))? },
            "sms-accepted" => PartUpdate::Accepted { message: step.need("as")?.to_owned() },
            "sms-not-accepted" => PartUpdate::NotAccepted,
            "refused" => PartUpdate::Refused { reason: step.need("reason")?.to_owned() },
            _ => PartUpdate::Unknown,
        };
        let sms = match step.get("text") {
            Some(id) => EffectId(id.parse().map_err(|_| "an SMS has a number")?),
            None => self.sms_to(to)?,
        };
        Ok(Command::RecordSmsResults(command::RecordSmsResults {
            updates: vec![SmsUpdate { sms, part, update }],
            receipts: Vec::new(),
        }))
    }

    pub(super) fn see_sms_status(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let to = self.msisdn(step.name(0)?)?;
        let open = self.state.sms_records_of(to).find(|text| !text.status.is_final());
        let Some(text) = open.or_else(|| self.state.sms_records_of(to).last()) else {
            return same("the SMS", "pruned", step.name(1)?);
        };
        same("the SMS", text.status.name(), step.name(1)?)?;
        if let Some(topic) = step.get("topic") {
            same("the topic", text.topic.name(), topic)?;
        }
        if let Some(attempts) = step.get("attempts") {
            same("attempts", text.attempts.to_string().as_str(), attempts)?;
        }
        match step.get("reason") {
            Some(reason) => same("the reason", text.reason.as_deref().unwrap_or("none"), reason),
            None => Ok(()),
        }
    }

    pub(super) fn see_totals(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let totals = self.state.sms_totals();
        for (key, value) in &step.values {
            let count = match SmsStatus::ALL.iter().find(|status| status.name() == *key) {
                Some(status) => totals.of(*status),
                None => totals.unmatched,
            };
            same(key, count.to_string().as_str(), value)?;
        }
        Ok(())
    }
}

fn number(text: &str) -> Result<u8, String> {
    text.parse().map_err(|_| "a part has a small number".to_owned())
}
