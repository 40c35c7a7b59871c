//! Streaming reader for `camt.053.001.02` and `.08`, limited to the elements that reconciliation needs (accounting
//! 5.7).

use std::io::Read;

use mpss_domain::{BusinessDay, LogTime};

use super::account::{Account, Balance, Booking};
use super::xml_events::{self, Element};
use crate::amount::fen_of_yuan;
use crate::time::{CHINA_OFFSET_S, rfc3339};
use crate::validation::LineValidator;
use crate::{Fault, ReadError};

const NAMESPACES: &[&str] =
    &["urn:iso:std:iso:20022:tech:xsd:camt.053.001.02", "urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"];
/// Maximum bytes buffered for the transactions of one entry.
const ENTRY_BYTES_MAX: usize = 32 << 20;

pub(crate) fn read(file: &mut dyn Read, currency: &str, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
    let mut page = Page { currency, ..Page::default() };
    let end = xml_events::walk(file, NAMESPACES, validator.limits, &mut |element| match element
        .path
        .strip_prefix("/Document/BkToCstmrStmt/Stmt")
    {
        Some(path) => page.element(path, &element, validator),
        None => Ok(()),
    })?;
    page.account.end(end, "Bal", validator)
}

/// The `Stmt` being read.
#[derive(Default)]
struct Page<'a> {
    currency: &'a str,
    account: Account,
    opened: bool,
    closing: Option<Balance>,
    item: Item,
    transaction: Transaction,
}

/// A `Bal` or an `Ntry`.
#[derive(Default)]
struct Item {
    /// Balance type, or entry status.
    code: String,
    amount_fen: Option<u64>,
    credit: Option<bool>,
    reversal: bool,
    day: Option<BusinessDay>,
    time: Option<LogTime>,
    bank_reference: String,
    text: String,
    transactions: Vec<Transaction>,
    bytes: usize,
    /// `true` if a fault was already reported for this item.
    faulty: bool,
}

/// A `TxDtls`.
#[derive(Default)]
struct Transaction {
    amount_fen: Option<u64>,
    returned: bool,
    reference: String,
    debtor: String,
    creditor: String,
    text: String,
}

impl Page<'_> {
    fn element(
        &mut self,
        path: &str,
        element: &Element<'_>,
        validator: &mut LineValidator<'_>,
    ) -> Result<(), ReadError> {
        let at = element.at;
        match path {
            "/Acct/Id/IBAN" | "/Acct/Id/Othr/Id" => Ok(self.account.named(at, "Acct", element.text)?),
            "/Bal" => self.balance(at, validator),
            "/Ntry" => self.entry(at, validator),
            "" => {
                self.opened = false;
                let closing = self.closing.take().ok_or_else(|| Fault::new(at, "Bal", "no closing balance (CLBD)"))?;
                self.account.close("Bal", closing, validator)
            }
            _ => {
                let Some(path) = path.strip_prefix("/Bal/").or_else(|| path.strip_prefix("/Ntry/")) else {
                    return Ok(());
                };
                self.item.bytes += element.text.len();
                if self.item.bytes > ENTRY_BYTES_MAX {
                    return Err(Fault::new(at, "Ntry", "more transactions than one entry may have").into());
                }
                self.field(path, element).or_else(|fault| {
                    self.item.faulty = true;
                    validator.fault(fault)
                })
            }
        }
    }

    fn field(&mut self, path: &str, element: &Element<'_>) -> Result<(), Fault> {
        let Self { item, transaction, currency, .. } = self;
        let Element { at, text, .. } = *element;
        let not = |wanted: &str| Fault::expected(at, path, text, wanted);
        let amount = || {
            if element.currency != *currency {
                return Err(Fault::expected(at, path, element.currency, currency));
            }
            fen_of_yuan(text).map(Some).ok_or_else(|| not("an amount in whole fen"))
        };
        match path.strip_prefix("NtryDtls/TxDtls") {
            Some("") => {
                item.bytes += size_of::<Transaction>();
                item.transactions.push(std::mem::take(transaction));
            }
            // This may be a pre-conversion amount in another currency; it is needed only to split a batch.
            Some("/Amt" | "/AmtDtls/TxAmt/Amt") => {
                transaction.amount_fen = transaction.amount_fen.or(amount().ok().flatten())
            }
            Some("/Refs/EndToEndId") => text.clone_into(&mut transaction.reference),
            Some("/RltdPties/Dbtr/Nm" | "/RltdPties/Dbtr/Pty/Nm") => text.clone_into(&mut transaction.debtor),
            Some("/RltdPties/Cdtr/Nm" | "/RltdPties/Cdtr/Pty/Nm") => text.clone_into(&mut transaction.creditor),
            Some("/RmtInf/Ustrd" | "/RmtInf/Strd/CdtrRefInf/Ref" | "/AddtlTxInf") => {
                transaction.text.extend([if transaction.text.is_empty() { "" } else { " " }, text]);
            }
            Some("/RtrInf") => transaction.returned = true,
            Some(_) => {}
            None => match (path, text) {
                ("Amt", _) => item.amount_fen = amount()?,
                ("CdtDbtInd", "CRDT" | "DBIT") => item.credit = Some(text == "CRDT"),
                ("CdtDbtInd", _) => return Err(not("CRDT or DBIT")),
                ("RvslInd", "true" | "1") => item.reversal = true,
                ("RvslInd", "false" | "0") | ("Sts", "") => {}
                ("RvslInd", _) => return Err(not("true or false")),
                ("Tp/CdOrPrtry/Cd" | "Sts" | "Sts/Cd", _) => text.clone_into(&mut item.code),
                ("Dt/Dt" | "BookgDt/Dt", _) => {
                    // An XML Schema date may end with an offset.
                    item.day = Some(text.get(..10).and_then(|day| day.parse().ok()).ok_or_else(|| not("a date"))?);
                }
                ("Dt/DtTm" | "BookgDt/DtTm", _) => {
                    item.time = Some(rfc3339(text, Some(CHINA_OFFSET_S)).ok_or_else(|| not("a time"))?);
                    item.day = item.time.map(LogTime::business_day);
                }
                // The bank's own reference (`AcctSvcrRef`) is preferred; it comes second and overwrites the other.
                ("NtryRef" | "AcctSvcrRef", _) => text.clone_into(&mut item.bank_reference),
                ("AddtlNtryInf", _) => text.clone_into(&mut item.text),
                _ => {}
            },
        }
        Ok(())
    }

    fn balance(&mut self, at: u64, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
        let item = std::mem::take(&mut self.item);
        let (Some(fen), Some(credit), Some(day)) = (item.amount_fen, item.credit, item.day) else {
            return Err(Fault::new(at, "Bal", "a balance needs Amt, CdtDbtInd and Dt").into());
        };
        let fen = if credit { fen.cast_signed() } else { -fen.cast_signed() };
        match item.code.as_str() {
            // Some banks open with the previous closing balance (`PRCD`), and some give both.
            "OPBD" | "PRCD" if !self.opened => {
                self.opened = true;
                self.account.open(at, "Bal", fen, validator)?;
            }
            "CLBD" => self.closing = Some(Balance { at, fen, day }),
            _ => {}
        }
        Ok(())
    }

    /// Emits one line per transaction of the entry, because a bank may book a whole batch as one entry.
    fn entry(&mut self, at: u64, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
        let mut item = std::mem::take(&mut self.item);
        if item.faulty {
            return Ok(());
        }
        let (Some(amount_fen), Some(credit), false) = (item.amount_fen, item.credit, item.code.is_empty()) else {
            return validator.fault(Fault::new(at, "Ntry", "an entry needs Amt, CdtDbtInd and Sts"));
        };
        let batch = item.transactions.len() > 1;
        if !batch {
            item.transactions.resize_with(1, Transaction::default);
            item.transactions[0].amount_fen = Some(amount_fen);
        }
        let sum_fen = item.transactions.iter().try_fold(0_u64, |sum, part| sum.checked_add(part.amount_fen?));
        if sum_fen != Some(amount_fen) {
            return validator.fault(Fault::new(at, "TxDtls", "the transactions do not add up to their entry"));
        }
        for (position, part) in (1_u64..).zip(&item.transactions) {
            let reversal = item.reversal || part.returned;
            let numbered = format!("{}/{position}", item.bank_reference);
            let booking = Booking {
                at,
                credit,
                reversal,
                pending: item.code != "BOOK",
                amount_fen: part.amount_fen.unwrap_or_default(),
                time: item.time,
                day: item.day,
                reference: &part.reference,
                bank_reference: if batch && !item.bank_reference.is_empty() { &numbered } else { &item.bank_reference },
                // A return keeps the debtor and creditor of the original payment.
                name: if credit == reversal { &part.creditor } else { &part.debtor },
                text: if part.text.is_empty() { &item.text } else { &part.text },
            };
            self.account.book(&booking, validator)?;
        }
        Ok(())
    }
}
