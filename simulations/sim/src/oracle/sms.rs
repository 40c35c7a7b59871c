//! Every account change queues exactly one SMS to its subscriber in the same entry, and that SMS eventually arrives.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::sms::SmsStatus;
use mpss_domain::sms::recovery::RecoverySms;
use mpss_domain::sms::upp_wallet::UppWalletSms;
use mpss_domain::state::journal::{AccountChange, JournalBody, PostingReason};
use mpss_domain::{Command, Effect, EffectId, Msisdn, ProvinceId, SmsContent};

use super::{FinalState, Observation, Property, captured_amount};
use crate::external::SMS_SIGNATURE;

#[derive(Default)]
pub(super) struct SmsDelivery {
    /// The last effect seen in each province.
    last: BTreeMap<ProvinceId, EffectId>,
    /// Recipient and text of each SMS, by message id.
    queued: BTreeMap<String, (Msisdn, String)>,
    /// Number of deliveries over SMPP, by recipient and text.
    delivered: BTreeMap<(Msisdn, String), u32>,
    /// Ids of the SMS that need not arrive: expired codes, and submissions still unanswered after `smpp.give_up_ms`.
    abandoned: BTreeSet<String>,
}

impl Property for SmsDelivery {
    fn name(&self) -> &'static str {
        "every account change sends an SMS"
    }

    fn clause(&self) -> &'static str {
        "source §5.4: every account change sends an SMS"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        if let Observation::SmsDelivered { to, text: content } = seen {
            *self.delivered.entry((*to, (*content).to_owned())).or_default() += 1;
        }
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        for command in &entry.batch.commands {
            let Command::RecordSmsResults(record) = &command.command else { continue };
            let texts = record.updates.iter().filter_map(|news| entry.state.sms_record(news.sms));
            let abandoned =
                texts.filter(|content| matches!(content.status, SmsStatus::Superseded | SmsStatus::Unknown));
            self.abandoned.extend(abandoned.map(|content| format!("{province}-{}", content.id.0)));
        }
        let mut owed: BTreeMap<Msisdn, i64> = BTreeMap::new();
        let (mut opened, mut locked) = (BTreeSet::new(), BTreeSet::new());
        let mut adjusted = Vec::new();
        let (mut paid_out, mut closed) = (BTreeSet::new(), BTreeSet::new());
        for record in entry.journal {
            let account = match &record.body {
                // The hold had the SMS.
                body if captured_amount(body).is_some() => continue,
                // Money of a closed account that moves to another wallet is reported as a top-up, unless its owner has left the number.
                JournalBody::Posted { reason: PostingReason::PayOut(_), statement: Some(line), .. }
                    if line.amount.is_positive()
                        && line.counterparty.is_some()
                        && entry.state.former_owner_of(line.account).is_none() =>
                {
                    line.account
                }
                // The SMS about the closing includes the payout, and a withdrawal has one for each status.
                JournalBody::Posted { reason: PostingReason::PayOut(account), .. } => {
                    paid_out.extend(entry.state.account(*account).map(|account| account.msisdn));
                    continue;
                }
                // One SMS covers both the bank debit and the wallet credit.
                JournalBody::Posted { reason: PostingReason::TopUp(_), statement: Some(line), .. }
                    if line.amount.is_negative() =>
                {
                    continue;
                }
                // An SMS about a wallet whose owner has left the number would reach its next owner.
                JournalBody::Posted { statement: Some(line), .. }
                    if entry.state.former_owner_of(line.account).is_some() =>
                {
                    continue;
                }
                // An import changes nothing for the subscriber, so neither the balance nor the opening has an SMS.
                JournalBody::Posted { reason: PostingReason::OpeningBalance(_), statement: Some(line), .. } => {
                    if let Some(account) = entry.state.account(line.account) {
                        *owed.entry(account.msisdn).or_default() -= 1;
                    }
                    continue;
                }
                JournalBody::Posted { statement: Some(line), .. } => line.account,
                // An SMS about the end of a line would reach the number's next owner.
                JournalBody::AccountChanged { account, change: AccountChange::Closed }
                    if entry.state.former_owner_of(*account).is_some() =>
                {
                    continue;
                }
                JournalBody::AccountChanged { account, .. } => *account,
                _ => continue,
            };
            if let Some(account) = entry.state.account(account) {
                *owed.entry(account.msisdn).or_default() += 1;
                if matches!(record.body, JournalBody::Posted { reason: PostingReason::Adjustment(_), .. }) {
                    adjusted.push(account.msisdn);
                }
                if let JournalBody::AccountChanged { change, .. } = &record.body {
                    if matches!(change, AccountChange::Opened) {
                        opened.insert(account.msisdn);
                    } else if matches!(change, AccountChange::PasswordLocked { .. }) {
                        locked.insert(account.msisdn);
                    } else if matches!(change, AccountChange::Closed) {
                        closed.insert(account.msisdn);
                    }
                }
            }
        }
        let last = self.last.entry(*province).or_default();
        for row in entry.state.effects_from(EffectId(last.0 + 1)) {
            *last = row.id;
            if let Effect::Sms { to, language, content } = &row.effect {
                let is_lock_without_account = matches!(content, SmsContent::PasswordLocked { .. })
                    && !locked.remove(to)
                    && (entry.state.subscriber(*to).is_none() || opened.contains(to));
                // Closing a closed account again pays out the money that has returned to it, and changes no status.
                let is_repeated_closing = matches!(content, SmsContent::AccountClosed { .. })
                    && paid_out.contains(to)
                    && !closed.contains(to);
                // These SMS do not correspond to an account change.
                let is_unrelated = matches!(
                    content,
                    SmsContent::ConfirmBinding { .. }
                        | SmsContent::ConfirmOpening { .. }
                        | SmsContent::ConfirmPurchase { .. }
                        | SmsContent::ConfirmStepUp { .. }
                        | SmsContent::ConfirmTransfer { .. }
                        | SmsContent::ConfirmWithdrawal { .. }
                        | SmsContent::Reply(_)
                        | SmsContent::FromSp { .. }
                        | SmsContent::Approved(..)
                        | SmsContent::AwardWaiting { .. }
                        | SmsContent::AwardTooLarge { .. }
                        | SmsContent::RechargeRefused { .. }
                        | SmsContent::RechargeLocked { .. }
                        | SmsContent::BankTopUpRefused { .. }
                        | SmsContent::UppWallet(
                            UppWalletSms::TransferFailed { .. } | UppWalletSms::CreditDeclined { .. }
                        )
                        | SmsContent::WorkOrder(_)
                        | SmsContent::Recovery(_)
                        | SmsContent::Dispute(_)
                        | SmsContent::Shipped { .. }
                        | SmsContent::Payer(_)
                        | SmsContent::Customer(_)
                        | SmsContent::Merchant(_)
                        | SmsContent::Member(_)
                        | SmsContent::Identity(_)
                        | SmsContent::AutomaticLimit(_)
                        | SmsContent::AgreementAnnounced { .. }
                        | SmsContent::Withdrawal { .. }
                        | SmsContent::NumberChanged { .. }
                        | SmsContent::PortedOut
                        | SmsContent::BindingRequestRefused { .. }
                        | SmsContent::BindingRequestExpired { .. }
                );
                // One SMS covers the lines of the adjustment that decides a withdrawal.
                if matches!(content, SmsContent::Withdrawal { .. }) {
                    for number in adjusted.iter().filter(|number| *number == to) {
                        *owed.entry(*number).or_default() -= 1;
                    }
                    adjusted.retain(|number| number != to);
                }
                // Of the SMS about recovery, only this one reports a change in the journal.
                let is_reset = matches!(content, SmsContent::Recovery(RecoverySms::PasswordReset { .. }));
                if (is_reset || !is_unrelated) && !is_lock_without_account && !is_repeated_closing {
                    *owed.entry(*to).or_default() -= 1;
                }
                self.queued
                    .insert(format!("{province}-{}", row.id.0), (*to, content.render_signed(*language, SMS_SIGNATURE)));
            }
        }
        let violations = owed.into_iter().filter(|(_, owed)| *owed != 0);
        violations
            .map(|(msisdn, owed)| format!("entry {} of {province} owes {msisdn} {owed} more SMS", entry.index))
            .collect()
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let (mut unmatched, mut missing) = (self.delivered.clone(), Vec::new());
        let mut queued: Vec<_> = self.queued.iter().filter(|(id, _)| !rest.country.smsc().model.has(id)).collect();
        // An abandoned SMS must not take the delivery of a later one with the same text.
        queued.sort_by_key(|(id, _)| self.abandoned.contains(*id));
        for (id, sms) in queued {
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
