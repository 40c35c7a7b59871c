//! The postings and CDRs of a script, from the journals of the provinces.

use std::time::Duration;

use mpss_domain::accounting::cdrs::CdrKind;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{JournalRecord, LedgerAccount, ProvinceId};

use super::Interpreter;
use crate::result::{CaseResult, CdrSummary, Posting};

/// The time for which a journal is tried after a case. What cannot be read is reported with the next case.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the name of a CDR type in steps and reports, such as `transfer_out`.
fn cdr_word(kind: CdrKind) -> String {
    let mut word = String::new();
    for letter in format!("{kind:?}").chars() {
        if letter.is_ascii_uppercase() && !word.is_empty() {
            word.push('_');
        }
        word.push(letter.to_ascii_lowercase());
    }
    word
}

impl Interpreter<'_> {
    /// Adds the postings and CDRs that no earlier case has.
    pub(super) async fn report_books(&mut self, case: &mut CaseResult) {
        for &province in self.provinces {
            let deadline = self.deadline_in(READ_TIMEOUT);
            let mut records = self.journal(province).await;
            while records.is_err() && deadline.pause().await {
                records = self.journal(province).await;
            }
            let first = self.reported.get(&province).copied().unwrap_or_default();
            for record in records.unwrap_or_default().iter().filter(|record| record.position.number() >= first) {
                case.postings.extend(self.posting(province, record));
                case.cdrs.extend(self.cdr(province, record));
                self.reported.insert(province, record.position.number() + 1);
            }
        }
    }

    pub(super) async fn journal(&self, province: ProvinceId) -> Result<Vec<JournalRecord>, String> {
        let records = self.bed.journal(province, self.since).await;
        records.ok_or_else(|| format!("the journal of province {province} cannot be read"))
    }

    /// Returns the posting in a record, if it concerns a name of the script.
    pub(super) fn posting(&self, province: ProvinceId, record: &JournalRecord) -> Option<Posting> {
        let JournalBody::Posted { reason, postings, statement } = &record.body else { return None };
        let account = || statement.as_ref().map(|line| line.account.to_string());
        let (reason, id) = match reason {
            PostingReason::Purchase(order) => ("purchase", order.to_string()),
            PostingReason::Clearing(order) => ("clearing", order.to_string()),
            PostingReason::Reversal(order) => ("reversal", order.to_string()),
            PostingReason::Refund(order, _) => ("refund", order.to_string()),
            PostingReason::Transfer(transfer) => ("transfer", transfer.to_string()),
            PostingReason::TransferReturned(transfer) => ("transfer_returned", transfer.to_string()),
            PostingReason::Award(award) => ("award", award.to_string()),
            PostingReason::PoolFunded(sp) => ("prize_pool", sp.to_string()),
            PostingReason::PayOut(closed) => ("pay_out", closed.to_string()),
            PostingReason::TopUp(_) => ("top_up", account()?),
            PostingReason::Settled(_) => ("settled", account()?),
            _ => return None,
        };
        let subject = self.names.get(&id)?.clone();
        let lines = postings.iter().map(|(account, amount)| (self.account_name(*account), amount.as_fen())).collect();
        Some(Posting { province: province.to_string(), reason: reason.to_owned(), subject, lines })
    }

    /// Returns the name of a ledger account, with the script's name of its SP.
    fn account_name(&self, account: LedgerAccount) -> String {
        let text = account.to_string();
        let named = text.split_once(':').and_then(|(kind, id)| Some(format!("{kind}:{}", self.names.get(id)?)));
        named.unwrap_or(text)
    }

    /// Returns the CDR in a record, if it is of a subscriber of the script.
    pub(super) fn cdr(&self, province: ProvinceId, record: &JournalRecord) -> Option<CdrSummary> {
        let JournalBody::Charged(cdr) = &record.body else { return None };
        let subscriber = self.names.get(&cdr.msisdn.to_string())?;
        // A prize names both its award and its bet.
        let ids = [cdr.event.map(|id| id.to_string()), cdr.order.map(|id| id.to_string())];
        let subject = ids.iter().flatten().find_map(|id| self.names.get(id)).unwrap_or(subscriber);
        Some(CdrSummary {
            province: province.to_string(),
            number: cdr.number,
            code: cdr.kind.name().to_owned(),
            kind: cdr_word(cdr.kind),
            msisdn: cdr.msisdn.to_string(),
            account: cdr.account.name().to_owned(),
            amount_fen: cdr.amount.as_fen(),
            serving: cdr.serving.to_string(),
            subject: subject.clone(),
        })
    }
}
