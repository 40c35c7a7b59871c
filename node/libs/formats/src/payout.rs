//! Payout instructions (出款指令) to the custody bank: ISO 20022 `pain.001.001.09` or plain CSV (accounting 5.6).
//!
//! The output for a batch must never change, because its SHA-256 is recorded in the replicated log. No type here
//! implements `Debug`, which keeps account numbers out of log messages.

use std::collections::BTreeMap;

use mpss_domain::{BusinessDay, LogTime, without_grouping};

use crate::amount::{FEN_MAX, yuan};
use crate::csv::{Cell, Writer};
use crate::xml::Xml;
use crate::{WriteError, china_time};

/// A bank account.
#[derive(Clone, Copy)]
pub struct Account<'a> {
    /// Account holder, up to 140 characters.
    pub name: &'a str,
    /// A CNAPS bank code (联行号), a BIC, or a name of up to 140 characters.
    pub bank: &'a str,
    /// Account number, up to 34 characters.
    pub number: &'a str,
}

/// One credit transfer.
#[derive(Clone, Copy)]
pub struct Payout<'a> {
    /// The payee's account.
    pub to: Account<'a>,
    /// Amount in fen.
    pub amount_fen: u64,
    /// Requested execution date.
    pub pay_on: BusinessDay,
    /// Payout reference, which the bank repeats in its statement (accounting 5.6).
    pub reference: &'a str,
    /// Remittance information shown to the payee.
    pub note: &'a str,
}

/// The payouts of one file.
#[derive(Clone, Copy)]
pub struct Batch<'a> {
    /// Instruction id (`I…`), by which the bank detects a duplicate file.
    pub id: &'a str,
    /// Creation time of the instruction.
    pub created_at: LogTime,
    /// The custody account.
    pub from: Account<'a>,
    /// The payouts; at least one.
    pub payouts: &'a [Payout<'a>],
}

/// Serializes the batch as `pain.001.001.09`, with one `PmtInf` for each execution date.
///
/// # Errors
/// Fails if the schema would reject the document: there is no payout, the sum exceeds 18 digits, or a name, number, id
/// or reference is empty or too long.
pub fn pain001(batch: &Batch<'_>) -> Result<Vec<u8>, WriteError> {
    validate_account(&batch.from)?;
    let mut sum_fen = 0_u64;
    let mut by_date = BTreeMap::<BusinessDay, Vec<Payout<'_>>>::new();
    for payout in batch.payouts {
        validate_account(&payout.to)?;
        WriteError::check_length("reference", payout.reference, 35)?;
        sum_fen = sum_fen.saturating_add(payout.amount_fen);
        by_date.entry(payout.pay_on).or_default().push(*payout);
    }
    // A bank rejects a repeated `PmtInfId`.
    let group_id = |index: usize| if index == 0 { batch.id.to_owned() } else { format!("{}-{}", batch.id, index + 1) };
    for index in 0..by_date.len() {
        WriteError::check_length("id", &group_id(index), 35)?;
    }
    if batch.payouts.is_empty() || sum_fen > FEN_MAX {
        return Err(WriteError { field: "payouts", reason: "must be at least one, of up to 18 digits in all".into() });
    }
    let totals = |xml: &mut Xml, payouts: &[Payout<'_>]| {
        xml.leaf("NbOfTxs", &payouts.len().to_string());
        xml.leaf("CtrlSum", &yuan(payouts.iter().map(|payout| payout.amount_fen).sum::<u64>()));
    };
    Ok(Xml::document("pain.001.001.09", "CstmrCdtTrfInitn", |xml| {
        xml.element("GrpHdr", |xml| {
            xml.leaf("MsgId", batch.id);
            xml.leaf("CreDtTm", &china_time(batch.created_at).to_string());
            totals(xml, batch.payouts);
            xml.leaf("InitgPty/Nm", batch.from.name);
        });
        for (index, (pay_on, payouts)) in by_date.iter().enumerate() {
            xml.element("PmtInf", |xml| {
                xml.leaf("PmtInfId", &group_id(index));
                xml.leaf("PmtMtd", "TRF");
                // Request a separate statement entry for each payout.
                xml.leaf("BtchBookg", "false");
                totals(xml, payouts);
                xml.leaf("ReqdExctnDt/Dt", &pay_on.to_string());
                xml.leaf("Dbtr/Nm", batch.from.name);
                xml.leaf("DbtrAcct/Id/Othr/Id", batch.from.number);
                agent(xml, "DbtrAgt", batch.from.bank);
                for payout in payouts {
                    xml.element("CdtTrfTxInf", |xml| transfer(xml, payout));
                }
            });
        }
    }))
}

/// Serializes the batch as CSV for a bank's import, which would take a spreadsheet's `'` as part of the value.
#[must_use]
pub fn csv(batch: &Batch<'_>) -> Vec<u8> {
    let mut csv =
        Writer::new(&["name", "bank", "account", "amount_fen", "reference", "note", "pay_on", "from_account"]);
    for Payout { to, amount_fen, pay_on, reference, note } in batch.payouts {
        let [name, bank, account, reference, note, from] =
            [to.name, to.bank, to.number, reference, note, batch.from.number].map(without_formula);
        csv.row(&[name, bank, account, Cell::Count(*amount_fen), reference, note, Cell::Day(*pay_on), from]);
    }
    csv.take()
}

/// Drops the leading characters that start a formula, because staff may still open the file in a spreadsheet.
fn without_formula(text: &str) -> Cell<'_> {
    Cell::Plain(text.trim_start_matches(|letter: char| letter <= ' ' || matches!(letter, '=' | '+' | '-' | '@')))
}

fn validate_account(account: &Account<'_>) -> Result<(), WriteError> {
    WriteError::check_length("name", account.name, 140)?;
    WriteError::check_length("bank", account.bank, 140)?;
    WriteError::check_length("number", account.number, 34)
}

/// Writes a bank as the element `role`. Banks route by code, and do not look for one in the name.
fn agent(xml: &mut Xml, role: &str, bank: &str) {
    let code = without_grouping(bank);
    if code.len() == 12 && code.bytes().all(|byte| byte.is_ascii_digit()) {
        xml.element(role, |xml| {
            xml.element("FinInstnId", |xml| {
                xml.element("ClrSysMmbId", |xml| {
                    xml.leaf("ClrSysId/Cd", "CNAPS");
                    xml.leaf("MmbId", &code);
                });
            });
        });
    } else {
        xml.leaf(&format!("{role}/FinInstnId/{}", if is_bic(bank) { "BICFI" } else { "Nm" }), bank);
    }
}

/// Tests for the BIC (ISO 9362) of a bank in China. With any country code, names such as `CITIBANK` would pass.
fn is_bic(text: &str) -> bool {
    matches!(text.len(), 8 | 11)
        && matches!(text.get(4..6), Some("CN" | "HK" | "MO" | "TW"))
        && text.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit())
}

fn transfer(xml: &mut Xml, payout: &Payout<'_>) {
    xml.leaf("PmtId/EndToEndId", payout.reference);
    xml.element("Amt", |xml| xml.amount("InstdAmt", payout.amount_fen));
    agent(xml, "CdtrAgt", payout.to.bank);
    xml.leaf("Cdtr/Nm", payout.to.name);
    xml.leaf("CdtrAcct/Id/Othr/Id", payout.to.number);
    // Some banks report only the remittance information, so it repeats the reference.
    xml.free_text("RmtInf/Ustrd", format!("{} {}", payout.reference, payout.note).trim_end());
}
