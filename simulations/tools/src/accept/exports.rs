//! The postings and CDRs of a flow, from the files that a province exports: its vouchers and its CDR files.

use std::collections::BTreeMap;

use mpss_client::Request;
use mpss_domain::accounting::cdrs::CdrKind;
use mpss_domain::{AccountKind, BusinessDay, ProvinceId};
use mpss_steps::{Books, Caller, CdrSummary, Names, Posting, cdr_word, ledger_account_name};
use serde::Deserialize;

use super::nation::{Nation, items};

/// The bits of a posting's position that hold its offset within a log entry.
const OFFSET_BITS: u32 = 24;
/// The number of fields in a record of a CDR file.
const CDR_FIELDS: usize = 28;

/// The exports of one province since the start of a flow.
pub(super) struct Exports {
    province: ProvinceId,
    /// The last log entry before the flow.
    log_index: u64,
    /// The last CDR file that has been read or precedes the flow; `None` on the national platform, which writes none.
    last_file: Option<u64>,
    /// The CDR files that have been read.
    cdr_files: String,
}

/// The columns of the voucher layout `standard` that a posting needs.
#[derive(Deserialize)]
struct VoucherLine {
    voucher_id: String,
    reason: String,
    reference: String,
    account: String,
    debit: String,
    credit: String,
}

impl Exports {
    /// Marks the start of a flow. It closes the open CDR file.
    pub(super) async fn start(nation: &Nation, province: ProvinceId) -> Result<Self, String> {
        let log_index = nation.read(province, "/v1/trial-balance").await?["log_index"].as_u64().unwrap_or_default();
        let last_file = if province.is_national() { None } else { Some(close_cdr_file(nation, province).await?) };
        Ok(Self { province, log_index, last_file, cdr_files: String::new() })
    }

    /// Downloads the vouchers from `day` on and the new CDR files, and selects what concerns `names`. `refunds` has
    /// the order of each refund.
    pub(super) async fn read(
        &mut self,
        nation: &Nation,
        day: BusinessDay,
        names: &Names,
        refunds: &BTreeMap<String, String>,
    ) -> Result<Books, String> {
        let province = self.province;
        let download = async |path: String| Box::pin(nation.call(province, Caller::Staff, Request::get(path))).await;
        if let Some(last) = &mut self.last_file {
            let page = nation.read(province, &format!("/v1/cdr-files?after={last}&limit=1000")).await?;
            let numbers: Vec<u64> = items(&page["files"]).filter_map(|file| file["number"].as_u64()).collect();
            for number in numbers {
                let file = download(format!("/v1/cdr-files/{number}")).await?.file;
                self.cdr_files.push_str(&String::from_utf8_lossy(&file));
                *last = number;
            }
        }
        let vouchers = download(format!("/v1/vouchers?from={day}&layout=standard")).await?.file;
        let postings = self.postings(&vouchers, names, refunds);
        Ok(Books {
            postings: postings.map_err(|error| format!("the vouchers of province {province} are invalid: {error}"))?,
            cdrs: self.cdr_files.lines().filter_map(|line| cdr(province, line, names)).collect(),
        })
    }

    fn postings(
        &self,
        file: &[u8],
        names: &Names,
        refunds: &BTreeMap<String, String>,
    ) -> csv::Result<Vec<(u64, Posting)>> {
        let mut postings = BTreeMap::new();
        for line in csv::Reader::from_reader(file).deserialize::<VoucherLine>() {
            let VoucherLine { voucher_id, reason, reference, account, debit, credit } = line?;
            let numbers: Vec<u64> = voucher_id.split('-').skip(1).map_while(|part| part.parse().ok()).collect();
            let subject = names.get(refunds.get(&reference).unwrap_or(&reference));
            if let (&[index, offset], Some(subject)) = (numbers.as_slice(), subject)
                && index > self.log_index
            {
                let province = self.province.to_string();
                let new = Posting { province, reason, subject: subject.clone(), lines: Vec::new() };
                let fen = |text: &str| mpss_client::fen(text).and_then(|fen| i64::try_from(fen).ok()).unwrap_or(0);
                let posting = postings.entry(index << OFFSET_BITS | offset).or_insert(new);
                posting.lines.push((ledger_account_name(&account, names), fen(&debit) - fen(&credit)));
            }
        }
        Ok(postings.into_iter().collect())
    }
}

/// Closes the open CDR file, and returns its number.
pub(super) async fn close_cdr_file(nation: &Nation, province: ProvinceId) -> Result<u64, String> {
    let request = Request::post("/v1/cdr-files/close", serde_json::json!({}));
    Ok(nation.call(province, Caller::Staff, request).await?.body["number"].as_u64().unwrap_or_default())
}

/// Parses a line of a CDR file, if it is a record of a subscriber in `names`.
fn cdr(province: ProvinceId, line: &str, names: &Names) -> Option<CdrSummary> {
    let fields: [&str; CDR_FIELDS] = line.split('|').collect::<Vec<_>>().try_into().ok()?;
    let ["C", number, code, _, _, _, msisdn, _, account, _, amount, _, order, _, event, ..] = fields else {
        return None;
    };
    let [.., serving, _, _, _, _, _, _, _] = fields;
    let subscriber = names.get(msisdn)?;
    let account = match account {
        "1" => AccountKind::Communication,
        "2" => AccountKind::StoredValue,
        _ => AccountKind::Bank,
    };
    Some(CdrSummary {
        province: province.to_string(),
        number: number.parse().ok()?,
        code: code.to_owned(),
        kind: cdr_word(CdrKind::from_name(code)?),
        msisdn: msisdn.to_owned(),
        account: account.name().to_owned(),
        amount_fen: amount.parse().ok()?,
        serving: serving.to_owned(),
        // A prize names both its award and its bet.
        subject: names.get(event).or_else(|| names.get(order)).unwrap_or(subscriber).clone(),
    })
}
