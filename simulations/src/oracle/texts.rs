//! Every account change queues exactly one SMS to its subscriber in the same entry, and that SMS eventually arrives.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::sms::SmsStatus;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{Effect, EffectId, Msisdn, ProvinceId, SmsText, Verb};

use super::{AtRest, Property, Seen};

#[derive(Default)]
pub(super) struct Texts {
    /// The last effect seen in each province.
    last: BTreeMap<ProvinceId, EffectId>,
    /// Recipient and text of each SMS, by message id.
    promised: BTreeMap<String, (Msisdn, String)>,
    /// Number of deliveries over SMPP, by recipient and text.
    delivered: BTreeMap<(Msisdn, String), u32>,
    /// Ids of the SMS that need not arrive: expired codes, and submissions still unanswered after `smpp.give_up_ms`.
    abandoned: BTreeSet<String>,
}

impl Property for Texts {
    fn name(&self) -> &'static str {
        "every account change sends an SMS"
    }

    fn clause(&self) -> &'static str {
        "source §5.4: every account change sends an SMS"
    }

    fn see(&mut self, seen: &Seen<'_>) -> Vec<String> {
        if let Seen::SmsDelivered { to, text } = seen {
            *self.delivered.entry((*to, (*text).to_owned())).or_default() += 1;
        }
        let Seen::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        for command in &entry.batch.commands {
            let Verb::RecordTexts(record) = &command.verb else { continue };
            let texts = record.news.iter().filter_map(|news| entry.state.text(news.text));
            let abandoned = texts.filter(|text| matches!(text.fate, SmsStatus::Superseded | SmsStatus::Unknown));
            self.abandoned.extend(abandoned.map(|text| format!("{province}-{}", text.id.0)));
        }
        let mut owed: BTreeMap<Msisdn, i64> = BTreeMap::new();
        for record in entry.journal {
            let account = match &record.body {
                // The SMS about the closing includes the payout.
                JournalBody::Posted { reason: PostingReason::PayOut(_), .. } => continue,
                // One SMS covers both the bank debit and the wallet credit.
                JournalBody::Posted { reason: PostingReason::TopUp(_), statement: Some(line), .. }
                    if line.amount.is_negative() =>
                {
                    continue;
                }
                JournalBody::Posted { statement: Some(line), .. } => line.account,
                JournalBody::AccountChanged { account, .. } => *account,
                _ => continue,
            };
            if let Some(account) = entry.state.account(account) {
                *owed.entry(account.msisdn).or_default() += 1;
            }
        }
        let last = self.last.entry(*province).or_default();
        for row in entry.state.effects_from(EffectId(last.0 + 1)) {
            *last = row.id;
            if let Effect::Sms { to, language, text } = &row.effect {
                // These SMS do not correspond to an account change.
                if !matches!(
                    text,
                    SmsText::ConfirmBinding { .. }
                        | SmsText::Approved(..)
                        | SmsText::AwardWaits { .. }
                        | SmsText::AwardTooLarge { .. }
                        | SmsText::RechargeRefused { .. }
                        | SmsText::RechargeLocked { .. }
                        | SmsText::BankTopUpRefused { .. }
                        | SmsText::Shipped { .. }
                        | SmsText::BindingRequestRefused { .. }
                        | SmsText::BindingRequestLapsed { .. }
                ) {
                    *owed.entry(*to).or_default() -= 1;
                }
                self.promised.insert(format!("{province}-{}", row.id.0), (*to, text.render(*language)));
            }
        }
        let wrong = owed.into_iter().filter(|(_, owed)| *owed != 0);
        wrong
            .map(|(msisdn, owed)| format!("entry {} of {province} owes {msisdn} {owed} more SMS", entry.index))
            .collect()
    }

    fn at_rest(&mut self, rest: &AtRest<'_>) -> Vec<String> {
        let (mut unmatched, mut missing) = (self.delivered.clone(), Vec::new());
        for (id, sms) in self.promised.iter().filter(|(id, _)| !rest.country.smsc().model.has(id)) {
            match unmatched.get_mut(sms) {
                Some(deliveries) if *deliveries > 0 => *deliveries -= 1,
                _ if self.abandoned.contains(id) => {}
                _ => missing.push(format!("SMS {id} never reached {}", sms.0)),
            }
        }
        let tally = rest.country.tally();
        tally.add("SMS delivered over SMPP", u64::from(self.delivered.values().sum::<u32>()));
        tally.add("SMS duplicated over SMPP", u64::from(unmatched.values().sum::<u32>()));
        tally.add("SMS abandoned", self.abandoned.len() as u64);
        missing
    }
}
