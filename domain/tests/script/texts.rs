//! Script steps for SMS delivery status and inbound SMS.
//!
//! ```text
//! submit alice part=0 of=2             a part of alice's oldest pending SMS is about to be submitted
//! taken alice part=0 as=m1             the SMSC accepts it as m1; not-taken, refused (why=…), unknown likewise
//! receipt alice m1 delivered           a delivery receipt: there, delivered, deleted, unknown, failed
//! hears alice "YE" as=h1               an inbound SMS; a repeat within two minutes is a duplicate
//! hears alice "DJ" order=setting       … with its command class: payment, setting, question or idempotent
//! reply alice help
//! see-text alice sending tries=1       the status of her oldest non-final SMS, else of the newest
//! texts delivered=1 unknown=0          the number of SMS in each status
//! ```

use mpss_domain::accounts::Language;
use mpss_domain::sms::answer::SmsAnswer;
use mpss_domain::sms::receipt::{Receipt, ReceiptFate};
use mpss_domain::sms::{PartNews, SmsStatus, TextNews, WordsDigest, reference_of};
use mpss_domain::{Effect, EffectId, Msisdn, Verb, command};

use super::Stage;
use super::words::{Words, same};

impl Stage {
    /// Returns the oldest pending SMS to a number.
    fn text_to(&self, to: Msisdn) -> Result<EffectId, String> {
        let mut texts = self.state.effects_from(EffectId(0));
        let found = texts.find(|row| matches!(&row.effect, Effect::Sms { to: whom, .. } if *whom == to));
        // The effect may be gone while the SMS still has no final status.
        let rows = || self.state.texts_of(to).find(|text| !text.fate.is_final()).map(|text| text.id);
        found.map(|row| row.id).or_else(rows).ok_or_else(|| "nothing waits to be sent to this number".into())
    }

    pub(super) fn text_verb(&mut self, words: &Words<'_>) -> Result<Verb, String> {
        let to = self.msisdn(words.name(0)?)?;
        if words.verb == "receipt" {
            let why = words.get("why").unwrap_or("UNDELIV").to_owned();
            let fate = match words.name(2)? {
                "there" => ReceiptFate::There,
                "delivered" => ReceiptFate::Delivered,
                "deleted" => ReceiptFate::Deleted,
                "failed" => ReceiptFate::Failed { why },
                _ => ReceiptFate::Unknown,
            };
            let reference = match words.get("of") {
                Some(part) => {
                    let text = self.text_to(to)?;
                    let tries = self.state.text(text).map_or(0, |row| row.tries);
                    Some(reference_of(text, number(part)?, tries))
                }
                None => words.get("reference").map(|given| given.parse().map_err(|_| "16 bits")).transpose()?,
            };
            let receipt = Receipt { to, message: words.name(1)?.to_owned(), reference, fate };
            return Ok(Verb::RecordTexts(command::RecordTexts { news: Vec::new(), receipts: vec![receipt] }));
        }
        if words.verb == "hears" {
            let digest = words.name(1)?.bytes().fold(7_u128, |digest, byte| digest * 257 + u128::from(byte));
            let heard = WordsDigest(digest);
            return Ok(match words.get("order") {
                Some(order) => {
                    let order = match order {
                        "payment" => command::SmsOrder::Payment,
                        "setting" => command::SmsOrder::Setting,
                        "question" => command::SmsOrder::Question,
                        "idempotent" => command::SmsOrder::Idempotent,
                        other => return Err(format!("no order is a {other}")),
                    };
                    Verb::RecordInboundSms(command::RecordInboundSms { from: to, words: heard, order })
                }
                None => Verb::RecordInboundSms(command::RecordInboundSms {
                    from: to,
                    words: heard,
                    order: command::SmsOrder::Payment,
                }),
            });
        }
        if words.verb == "reply" {
            return Ok(Verb::ReplyBySms(command::ReplyBySms {
                to,
                language: Language::English,
                answer: SmsAnswer::Help,
            }));
        }
        let part = number(words.get("part").unwrap_or("0"))?;
        let news = match words.verb {
            "submit" => PartNews::Asks { parts: number(words.get("of").unwrap_or("1"))? },
            "taken" => PartNews::Taken { message: words.need("as")?.to_owned() },
            "not-taken" => PartNews::NotTaken,
            "refused" => PartNews::Refused { why: words.need("why")?.to_owned() },
            _ => PartNews::Unknown,
        };
        let text = match words.get("text") {
            Some(id) => EffectId(id.parse().map_err(|_| "an SMS has a number")?),
            None => self.text_to(to)?,
        };
        Ok(Verb::RecordTexts(command::RecordTexts { news: vec![TextNews { text, part, news }], receipts: Vec::new() }))
    }

    pub(super) fn see_fate(&self, words: &Words<'_>) -> Result<(), String> {
        let to = self.msisdn(words.name(0)?)?;
        let open = self.state.texts_of(to).find(|text| !text.fate.is_final());
        let Some(text) = open.or_else(|| self.state.texts_of(to).last()) else {
            return same("the SMS", "forgotten", words.name(1)?);
        };
        same("the SMS", text.fate.name(), words.name(1)?)?;
        if let Some(tries) = words.get("tries") {
            same("tries", text.tries.to_string().as_str(), tries)?;
        }
        match words.get("why") {
            Some(why) => same("the reason", text.why.as_deref().unwrap_or("none"), why),
            None => Ok(()),
        }
    }

    pub(super) fn see_totals(&self, words: &Words<'_>) -> Result<(), String> {
        let totals = self.state.text_totals();
        for (key, value) in &words.values {
            let count = match SmsStatus::ALL.iter().find(|fate| fate.name() == *key) {
                Some(fate) => totals.of(*fate),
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
