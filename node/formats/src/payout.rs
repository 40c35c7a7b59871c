//! Payout instructions (出款指令) to the custody bank: ISO 20022 `pain.001.001.09` or plain CSV (accounting 5.6).
//!
//! The output for a batch must never change, because its SHA-256 is recorded in the replicated log. No type here
//! implements `Debug`, which keeps account numbers out of log messages.

use mpss_domain::{BusinessDay, LogTime};

use crate::amount::{FEN_MAX, yuan};
use crate::csv::{Cell, Writer};
use crate::xml::Xml;
use crate::{WriteError, china_time};

/// A bank account.
#[derive(Clone, Copy)]
pub struct Account<'a> {
    /// Account holder, up to 140 characters.
    pub name: &'a str,
    /// Bank name or code, up to 140 characters.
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
    /// Requested execution date.
    pub pay_on: BusinessDay,
    /// The custody account.
    pub from: Account<'a>,
    /// The payouts; at least one.
    pub payouts: &'a [Payout<'a>],
}

/// Serializes the batch as `pain.001.001.09`.
///
/// # Errors
/// Fails if the schema would reject the document: there is no payout, the sum exceeds 18 digits, or a name, number, id
/// or reference is empty or too long.
pub fn pain001(batch: &Batch<'_>) -> Result<Vec<u8>, WriteError> {
    WriteError::check_length("id", batch.id, 35)?;
    validate_account(&batch.from)?;
    let mut sum_fen = 0_u64;
    for payout in batch.payouts {
        validate_account(&payout.to)?;
        WriteError::check_length("reference", payout.reference, 35)?;
        sum_fen = sum_fen.saturating_add(payout.amount_fen);
    }
    if batch.payouts.is_empty() || sum_fen > FEN_MAX {
        return Err(WriteError { field: "payouts", reason: "must be at least one, of up to 18 digits in all".into() });
    }
    let totals = |xml: &mut Xml| {
        xml.leaf("NbOfTxs", &batch.payouts.len().to_string());
        xml.leaf("CtrlSum", &yuan(sum_fen));
    };
    Ok(Xml::document("pain.001.001.09", "CstmrCdtTrfInitn", |xml| {
        xml.element("GrpHdr", |xml| {
            xml.leaf("MsgId", batch.id);
            xml.leaf("CreDtTm", &china_time(batch.created_at).to_string());
            totals(xml);
            xml.leaf("InitgPty/Nm", batch.from.name);
        });
        xml.element("PmtInf", |xml| {
            xml.leaf("PmtInfId", batch.id);
            xml.leaf("PmtMtd", "TRF");
            // Request a separate statement entry for each payout.
            xml.leaf("BtchBookg", "false");
            totals(xml);
            xml.leaf("ReqdExctnDt/Dt", &batch.pay_on.to_string());
            xml.leaf("Dbtr/Nm", batch.from.name);
            xml.leaf("DbtrAcct/Id/Othr/Id", batch.from.number);
            xml.leaf("DbtrAgt/FinInstnId/Nm", batch.from.bank);
            for payout in batch.payouts {
                xml.element("CdtTrfTxInf", |xml| transfer(xml, payout));
            }
        });
    }))
}

/// Serializes the batch as CSV with the columns `name`, `bank`, `account`, `amount_fen`, `reference` and `note`.
#[must_use]
pub fn csv(batch: &Batch<'_>) -> Vec<u8> {
    let mut csv = Writer::new(&["name", "bank", "account", "amount_fen", "reference", "note"]);
    for Payout { to, amount_fen, reference, note } in batch.payouts {
        let [name, bank, account, reference, note] = [to.name, to.bank, to.number, reference, note].map(Cell::Named);
        csv.row(&[name, bank, account, Cell::Count(*amount_fen), reference, note]);
    }
    csv.take()
}

fn validate_account(account: &Account<'_>) -> Result<(), WriteError> {
    WriteError::check_length("name", account.name, 140)?;
    WriteError::check_length("bank", account.bank, 140)?;
    WriteError::check_length("number", account.number, 34)
}

fn transfer(xml: &mut Xml, payout: &Payout<'_>) {
    xml.leaf("PmtId/EndToEndId", payout.reference);
    xml.element("Amt", |xml| xml.amount("InstdAmt", payout.amount_fen));
    xml.leaf("CdtrAgt/FinInstnId/Nm", payout.to.bank);
    xml.leaf("Cdtr/Nm", payout.to.name);
    xml.leaf("CdtrAcct/Id/Othr/Id", payout.to.number);
    // Some banks report only the remittance information, so it repeats the reference.
    xml.free_text("RmtInf/Ustrd", format!("{} {}", payout.reference, payout.note).trim_end());
}
