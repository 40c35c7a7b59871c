//! Streaming reader for all versions of `camt.053`, limited to the elements that reconciliation needs (accounting 5.7).

use std::io::Read;
use std::mem::take;

use mpss_domain::{BusinessDay, LogTime};

use super::account::{Balance, Booking, Category, PageReader, Position, given};
use super::camt_details::{Details, parse_amount, split};
use super::xml_events::{self, Element};
use crate::time::{CHINA_OFFSET_S, rfc3339};
use crate::{Fault, ReadError};

/// Maximum bytes buffered for the transactions of one entry.
const ENTRY_BYTES_MAX: usize = 32 << 20;
/// Maximum number of characters of an entry's text or reference that are repeated for each of its transactions. It is
/// the schema's limit for the text.
const REPEATED_CHARS_MAX: usize = 500;

pub(super) fn read(file: &mut dyn Read, reader: &mut PageReader<'_, '_>) -> Result<(), ReadError> {
    let (mut statement, mut is_continued) = (Statement::default(), false);
    let mut created_at = None;
    xml_events::walk(file, "camt.053", reader.validator.limits, &mut |element| {
        match element.path.split_once("/BkToCstmrStmt/").map_or("", |(_, path)| path) {
            "GrpHdr/MsgPgntn/LastPgInd" => is_continued = matches!(element.text, "false" | "0"),
            "Stmt/StmtPgntn/LastPgInd" => statement.is_continued = Some(matches!(element.text, "false" | "0")),
            "Stmt/Acct/Id/IBAN" | "Stmt/Acct/Id/Othr/Id" => statement.account = Some((element.at, element.text.into())),
            "GrpHdr/CreDtTm" => created_at = rfc3339(element.text, Some(CHINA_OFFSET_S)),
            "Stmt/CreDtTm" => statement.created_at = rfc3339(element.text, Some(CHINA_OFFSET_S)),
            "Stmt/FrToDt/ToDtTm" => statement.period_end = rfc3339(element.text, Some(CHINA_OFFSET_S)),
            "Stmt/Acct/Ccy" => element.text.clone_into(&mut statement.currency),
            "Stmt/Bal" => statement.balance(element.at)?,
            "Stmt/Ntry" => take(&mut statement.item).book(element.at, reader)?,
            "Stmt" => take(&mut statement).close(element.at, is_continued, created_at, reader)?,
            path => {
                let Some(path) = path.strip_prefix("Stmt/Bal/").or_else(|| path.strip_prefix("Stmt/Ntry/")) else {
                    return Ok(());
                };
                if let Err(fault) = statement.field(path, &element) {
                    statement.item.faulty = true;
                    reader.validator.fault(fault)?;
                }
                if statement.item.bytes > ENTRY_BYTES_MAX {
                    return Err(Fault::new(element.at, "Ntry", "more transactions than one entry may have").into());
                }
            }
        }
        Ok(())
    })
}

/// The `Stmt` being read.
#[derive(Default)]
struct Statement {
    /// Line number and account number.
    account: Option<(u64, String)>,
    /// Currency of the account, or else of the first amount.
    currency: String,
    is_continued: Option<bool>,
    created_at: Option<LogTime>,
    period_end: Option<LogTime>,
    opening: Option<Balance>,
    closing: Option<Balance>,
    item: Item,
}

/// A `Bal` or an `Ntry`.
#[derive(Default)]
struct Item {
    /// Balance type, or entry status.
    code: String,
    is_intermediate: bool,
    amount_fen: Option<u64>,
    credit: Option<bool>,
    day: Option<BusinessDay>,
    time: Option<LogTime>,
    bank_reference: String,
    /// Details of the entry as a whole.
    details: Details,
    transactions: Vec<Details>,
    /// The `TxDtls` being read.
    transaction: Details,
    bytes: usize,
    /// `true` if a fault was already reported for this item.
    faulty: bool,
}

impl Statement {
    fn field(&mut self, path: &str, element: &Element<'_>) -> Result<(), Fault> {
        let Self { item, currency, .. } = self;
        let Element { at, text, .. } = *element;
        let not = |wanted: &str| Fault::expected(at, path, text, wanted);
        item.bytes += text.len();
        match (path, text) {
            ("Amt", _) => {
                if currency.is_empty() {
                    element.currency.clone_into(currency);
                }
                if element.currency != currency {
                    return Err(Fault::expected(at, path, element.currency, format_args!("{currency:.3}")));
                }
                item.amount_fen = Some(parse_amount(text).ok_or_else(|| not("an amount in whole fen"))?);
            }
            ("CdtDbtInd", "CRDT" | "DBIT") => item.credit = Some(text == "CRDT"),
            ("CdtDbtInd", _) => return Err(not("CRDT or DBIT")),
            ("RvslInd", "true" | "1") => item.details.category = item.details.category.max(Category::Reversal),
            ("RvslInd", "false" | "0") | ("Sts", "") => {}
            ("RvslInd", _) => return Err(not("true or false")),
            ("Tp/CdOrPrtry/Cd" | "Tp/CdOrPrtry/Prtry" | "Sts" | "Sts/Cd" | "Sts/Prtry", _) => {
                text.clone_into(&mut item.code);
            }
            ("Tp/SubTp/Cd", "INTM") => item.is_intermediate = true,
            // An XML Schema date may end with an offset. A balance is of the day written, in any time zone.
            ("Dt/Dt" | "Dt/DtTm" | "BookgDt/Dt", _) => {
                item.day = Some(text.get(..10).and_then(|day| day.parse().ok()).ok_or_else(|| not("a date"))?);
            }
            ("BookgDt/DtTm", _) => {
                item.time = Some(rfc3339(text, Some(CHINA_OFFSET_S)).ok_or_else(|| not("a time"))?);
                item.day = item.time.map(LogTime::business_day);
            }
            // The bank's own reference (`AcctSvcrRef`) is preferred; it comes second and overwrites the other.
            ("NtryRef" | "AcctSvcrRef", _) if !given(text).is_empty() => {
                item.bank_reference = text.chars().take(REPEATED_CHARS_MAX).collect();
            }
            ("NtryDtls/TxDtls", _) => {
                item.bytes += size_of::<Details>();
                item.transactions.push(take(&mut item.transaction));
            }
            _ => match path.strip_prefix("NtryDtls/TxDtls/") {
                Some(path) => item.transaction.field(path, element, currency),
                None => item.details.field(path, element, currency),
            },
        }
        Ok(())
    }

    fn balance(&mut self, at: u64) -> Result<(), Fault> {
        let (item, at) = (take(&mut self.item), Position::Element(at, "Bal"));
        let slot = match item.code.as_str() {
            "OPBD" => &mut self.opening,
            "CLBD" => &mut self.closing,
            // Some banks open with the previous closing balance. Interim balances connect the pages of a statement.
            "PRCD" | "ITBD" if self.opening.is_none() => &mut self.opening,
            "ITBD" if self.closing.is_none() => &mut self.closing,
            _ => return Ok(()),
        };
        let (Some(fen), Some(credit), Some(day)) = (item.amount_fen, item.credit, item.day) else {
            return Err(at.fault("a balance needs Amt, CdtDbtInd and Dt"));
        };
        let fen = if credit { fen.cast_signed() } else { -fen.cast_signed() };
        let is_intermediate = item.is_intermediate || item.code == "ITBD";
        *slot = Some(Balance { at, fen, currency: self.currency.clone(), day, is_intermediate });
        Ok(())
    }

    fn close(
        self,
        at: u64,
        is_message_continued: bool,
        message_created_at: Option<LogTime>,
        reader: &mut PageReader<'_, '_>,
    ) -> Result<(), ReadError> {
        let opening = self.opening.ok_or_else(|| Fault::new(at, "Bal", "no opening balance (OPBD or PRCD)"))?;
        let mut closing = self.closing.ok_or_else(|| Fault::new(at, "Bal", "no closing balance (CLBD)"))?;
        closing.is_intermediate |= self.is_continued.unwrap_or(is_message_continued);
        let (at, account) = self.account.unwrap_or((at, String::new()));
        reader.close(
            (Position::Element(at, "Acct"), account),
            opening,
            &closing,
            &[message_created_at, self.created_at, self.period_end],
        )
    }
}

impl Item {
    /// Emits one line per transaction, because a bank may book a whole batch as one entry, and one for the charges.
    fn book(mut self, at: u64, reader: &mut PageReader<'_, '_>) -> Result<(), ReadError> {
        if self.faulty {
            return Ok(());
        }
        let (Some(amount_fen), Some(credit), false) = (self.amount_fen, self.credit, self.code.is_empty()) else {
            return reader.validator.fault(Fault::new(at, "Ntry", "an entry needs Amt, CdtDbtInd and Sts"));
        };
        let pending = self.code != "BOOK";
        reader.add(at, credit, if pending { 0 } else { amount_fen })?;
        let Some((amounts, charges_fen)) = split(amount_fen, credit, &self.details, &mut self.transactions) else {
            return reader.validator.fault(Fault::new(at, "TxDtls", "the transactions do not add up to their entry"));
        };
        let Self { details, time, day, bank_reference, transactions, .. } = self;
        let signed = |fen: i128| Booking {
            at,
            credit: if fen == 0 { credit } else { fen > 0 },
            pending,
            amount_fen: u64::try_from(fen.abs()).unwrap_or(u64::MAX),
            time,
            day,
            ..Booking::default()
        };
        let with_suffix =
            |suffix: &str| if bank_reference.is_empty() { String::new() } else { format!("{bank_reference}/{suffix}") };
        let is_batch = transactions.len() > 1;
        for ((position, part), fen) in (1_u64..).zip(&transactions).zip(amounts) {
            let (booking, category) = (signed(fen), part.category.max(details.category));
            // A return keeps the debtor and creditor of the original payment.
            let is_outgoing = booking.credit == (category == Category::Reversal);
            reader.emit(&Booking {
                category,
                reference: if part.reference.is_empty() && !is_batch { &details.reference } else { &part.reference },
                bank_reference: &if is_batch { with_suffix(&position.to_string()) } else { bank_reference.clone() },
                name: if is_outgoing { &part.creditor } else { &part.debtor },
                text: &format!("{}{:.REPEATED_CHARS_MAX$}", part.text, details.text),
                ..booking
            })?;
        }
        if charges_fen != 0 {
            let bank_reference = &with_suffix("charge");
            reader.emit(&Booking { category: Category::Charge, bank_reference, ..signed(-charges_fen) })?;
        }
        Ok(())
    }
}
