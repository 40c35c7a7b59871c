//! The postings and CDRs that concern the names of a script.

use std::collections::BTreeMap;

use mpss_domain::accounting::cdrs::CdrKind;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{JournalRecord, ProvinceId};

use crate::result::{CdrSummary, Posting};

/// The script's name of each id and phone number.
pub type Names = BTreeMap<String, String>;

/// The postings and CDRs of one province, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Books {
    /// The postings, each with a position that grows from one to the next.
    pub postings: Vec<(u64, Posting)>,
    /// The CDRs.
    pub cdrs: Vec<CdrSummary>,
}

impl Books {
    /// Selects the records of a journal that concern `names`.
    #[must_use]
    pub fn of_journal(province: ProvinceId, records: &[JournalRecord], names: &Names) -> Self {
        let positioned = |record: &JournalRecord| Some((record.position.number(), posting(province, record, names)?));
        Self {
            postings: records.iter().filter_map(positioned).collect(),
            cdrs: records.iter().filter_map(|record| cdr(province, record, names)).collect(),
        }
    }
}

/// Returns the name of a CDR type in steps and reports, such as `transfer_out`.
#[must_use]
pub fn cdr_word(kind: CdrKind) -> String {
    let mut word = String::new();
    for letter in format!("{kind:?}").chars() {
        if letter.is_ascii_uppercase() && !word.is_empty() {
            word.push('_');
        }
        word.push(letter.to_ascii_lowercase());
    }
    word
}

/// Replaces the id of an SP in the name of a ledger account with the script's name.
#[must_use]
pub fn ledger_account_name(account: &str, names: &Names) -> String {
    let named = account.split_once(':').and_then(|(kind, id)| Some(format!("{kind}:{}", names.get(id)?)));
    named.unwrap_or_else(|| account.to_owned())
}

fn posting(province: ProvinceId, record: &JournalRecord, names: &Names) -> Option<Posting> {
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
    let subject = names.get(&id)?.clone();
    let lines =
        postings.iter().map(|(account, amount)| (ledger_account_name(&account.to_string(), names), amount.as_fen()));
    Some(Posting { province: province.to_string(), reason: reason.to_owned(), subject, lines: lines.collect() })
}

fn cdr(province: ProvinceId, record: &JournalRecord, names: &Names) -> Option<CdrSummary> {
    let JournalBody::Charged(cdr) = &record.body else { return None };
    let subscriber = names.get(&cdr.msisdn.to_string())?;
    // A prize names both its award and its bet.
    let ids = [cdr.event.map(|id| id.to_string()), cdr.order.map(|id| id.to_string())];
    let subject = ids.iter().flatten().find_map(|id| names.get(id)).unwrap_or(subscriber);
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
