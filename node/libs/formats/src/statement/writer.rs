//! Writers for daily bank statements.

use mpss_domain::{BusinessDay, LogTime};

use crate::amount::yuan;
use crate::xml::Xml;
use crate::{CanonicalWriter, Line, Status, WriteError, china_time};

/// Largest amount, in fen, that fits the fifteen characters of an MT940 amount.
const FEN_MAX: u64 = 99_999_999_999_999;

/// Kind of statement entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Movement {
    /// An outgoing transfer.
    Payout,
    /// A returned payout that the bank marks as a reversal.
    Returned,
    /// An incoming payment.
    Received,
    /// A bank charge.
    Charge,
    /// Interest earned.
    Interest,
}

impl Movement {
    /// Returns `true` if the entry reduces the balance.
    #[must_use]
    pub const fn is_debit(self) -> bool {
        matches!(self, Self::Payout | Self::Charge)
    }
}

/// One booked entry.
#[derive(Debug, Clone, Copy)]
pub struct Entry<'a> {
    /// Kind and direction of the entry.
    pub movement: Movement,
    /// Amount in fen.
    pub amount_fen: u64,
    /// Booking time.
    pub time: LogTime,
    /// The payout reference; up to 16 characters, or empty.
    pub reference: &'a str,
    /// The bank's reference; up to 16 characters, or empty.
    pub bank_reference: &'a str,
    /// The payer's or payee's name.
    pub party: &'a str,
    /// Remittance information.
    pub note: &'a str,
}

/// Daily statement of a CNY account. The closing balance is computed from the entries.
#[derive(Debug, Clone, Copy)]
pub struct Statement<'a> {
    /// Statement id, up to 16 characters.
    pub id: &'a str,
    /// Account number, up to 34 characters.
    pub account: &'a str,
    /// The date of the closing balance and, without a [`Header`], of the opening balance.
    pub day: BusinessDay,
    /// Creation time of the statement.
    pub created_at: LogTime,
    /// Opening balance in fen; positive if the account is in credit.
    pub opening_fen: i64,
    /// The entries, in booking order.
    pub entries: &'a [Entry<'a>],
}

/// The issuer of a statement, and its place in the account's series. With a header, a statement also has the optional
/// parts that banks usually send.
#[derive(Debug, Clone, Copy)]
pub struct Header<'a> {
    /// The bank's BIC, of eight characters.
    pub bic: &'a str,
    /// Sequence number of the statement, of up to five digits.
    pub number: usize,
    /// The day of the previous statement.
    pub previous_day: BusinessDay,
}

impl Header<'_> {
    /// Like [`camt053`], with the period, the servicer, the available balance and the totals.
    ///
    /// # Errors
    /// Same as [`camt053`].
    pub fn camt053(&self, statement: &Statement<'_>, version: CamtVersion) -> Result<Vec<u8>, WriteError> {
        write_camt053(statement, version, Some(self))
    }

    /// Like [`mt940`], with the envelope, the available balance and code words in field 86. The opening balance has the
    /// date of the previous statement.
    ///
    /// # Errors
    /// Same as [`camt053`].
    pub fn mt940(&self, statement: &Statement<'_>) -> Result<Vec<u8>, WriteError> {
        write_mt940(statement, Some(self))
    }
}

/// A version of `camt.053`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CamtVersion {
    /// `camt.053.001.02`.
    V02,
    /// `camt.053.001.08`.
    V08,
}

/// Serializes the statement as `camt.053`.
///
/// # Errors
/// Fails if an id, account number, reference or amount does not fit its field.
pub fn camt053(statement: &Statement<'_>, version: CamtVersion) -> Result<Vec<u8>, WriteError> {
    write_camt053(statement, version, None)
}

fn write_camt053(
    statement: &Statement<'_>,
    version: CamtVersion,
    header: Option<&Header<'_>>,
) -> Result<Vec<u8>, WriteError> {
    let closing_fen = closing_fen(statement)?;
    let (first_day, day) = (header.map_or(statement.day, |header| header.previous_day.next()), statement.day);
    let mut balances = vec![("OPBD", statement.opening_fen, first_day), ("CLBD", closing_fen, day)];
    balances.extend(header.map(|_| ("CLAV", closing_fen, day)));
    let servicer = if version == CamtVersion::V02 { "Svcr/FinInstnId/BIC" } else { "Svcr/FinInstnId/BICFI" };
    let created_at = china_time(statement.created_at).to_string();
    let message = if version == CamtVersion::V02 { "camt.053.001.02" } else { "camt.053.001.08" };
    Ok(Xml::document(message, "BkToCstmrStmt", |xml| {
        xml.element("GrpHdr", |xml| {
            xml.leaf("MsgId", statement.id);
            xml.leaf("CreDtTm", &created_at);
        });
        xml.element("Stmt", |xml| {
            xml.leaf("Id", statement.id);
            xml.leaf("ElctrncSeqNb", &header.map(|header| header.number.to_string()).unwrap_or_default());
            xml.leaf("CreDtTm", &created_at);
            if header.is_some() {
                xml.element("FrToDt", |xml| {
                    xml.leaf("FrDtTm", &format!("{first_day}T00:00:00+08:00"));
                    xml.leaf("ToDtTm", &format!("{day}T23:59:59+08:00"));
                });
            }
            xml.element("Acct", |xml| {
                xml.leaf("Id/Othr/Id", statement.account);
                xml.leaf("Ccy", "CNY");
                xml.leaf(servicer, header.map_or("", |header| header.bic));
            });
            for (code, fen, date) in balances {
                xml.element("Bal", |xml| {
                    xml.leaf("Tp/CdOrPrtry/Cd", code);
                    xml.amount("Amt", fen.unsigned_abs());
                    xml.leaf("CdtDbtInd", if fen < 0 { "DBIT" } else { "CRDT" });
                    xml.leaf("Dt/Dt", &date.to_string());
                });
            }
            if header.is_some() {
                xml.element("TxsSummry", |xml| camt_totals(xml, statement.entries));
            }
            for entry in statement.entries {
                xml.element("Ntry", |xml| camt_entry(xml, entry, version));
            }
        });
    }))
}

/// Serializes the statement as MT940, in UTF-8 with CRLF and without the SWIFT network envelope.
///
/// # Errors
/// Same as [`camt053`].
pub fn mt940(statement: &Statement<'_>) -> Result<Vec<u8>, WriteError> {
    write_mt940(statement, None)
}

fn write_mt940(statement: &Statement<'_>, header: Option<&Header<'_>>) -> Result<Vec<u8>, WriteError> {
    let closing_fen = closing_fen(statement)?;
    let date = |day: BusinessDay| day.to_string().replace('-', "").split_off(2);
    let balance = |fen: i64, day: BusinessDay| {
        format!("{}{}CNY{}", if fen < 0 { 'D' } else { 'C' }, date(day), yuan(fen.unsigned_abs()).replace('.', ","))
    };
    let mut lines = vec![
        format!(":20:{}", statement.id),
        format!(":25:{}", statement.account),
        // There is one statement per day, so the day can serve as its number.
        format!(":28C:{}/1", header.map_or(statement.day.0 as usize, |header| header.number) % 100_000),
        format!(":60F:{}", balance(statement.opening_fen, header.map_or(statement.day, |header| header.previous_day))),
    ];
    for entry in statement.entries {
        let (mark, code, role) = match entry.movement {
            Movement::Payout => ("D", "NTRF", "BENM"),
            Movement::Returned => ("RD", "NTRF", "BENM"),
            Movement::Received => ("C", "NTRF", "ORDP"),
            Movement::Charge => ("D", "NCHG", "BENM"),
            Movement::Interest => ("C", "NINT", "ORDP"),
        };
        let (day, amount) = (date(entry.time.business_day()), yuan(entry.amount_fen).replace('.', ","));
        let reference = if entry.reference.is_empty() { "NONREF" } else { entry.reference };
        let slashes = if entry.bank_reference.is_empty() { "" } else { "//" };
        lines.push(format!(":61:{day}{}{mark}{amount}{code}{reference}{slashes}{}", &day[2..], entry.bank_reference));
        let text: String = if header.is_some() {
            let parts = [(role, entry.party), ("REMI", entry.note)].into_iter().filter(|(_, text)| !text.is_empty());
            parts.flat_map(|(word, text)| ["/", word, "/", text]).collect()
        } else {
            format!("{} {}", entry.party, entry.note)
        };
        let text: Vec<char> = text.replace(char::is_control, " ").trim().chars().collect();
        for (at, piece) in text.chunks(64).take(6).enumerate() {
            // A line starting with `:` or `-` would be parsed as a new field or as the end of the message.
            let lead = match piece {
                _ if at == 0 => ":86:",
                [':' | '-', ..] => " ",
                _ => "",
            };
            lines.push(lead.chars().chain(piece.iter().copied()).collect());
        }
    }
    let closing = balance(closing_fen, statement.day);
    if let Some(Header { bic, .. }) = header {
        let sent = date(statement.created_at.business_day());
        lines.insert(
            0,
            format!("{{1:F01MPSSCNB0AXXX0000000000}}{{2:O9400000{sent}{bic}AXXX0000000000{sent}0000N}}{{4:"),
        );
        lines.push(format!(":62F:{closing}\r\n:64:{closing}\r\n-}}\r\n"));
    } else {
        lines.push(format!(":62F:{closing}\r\n-\r\n"));
    }
    Ok(lines.join("\r\n").into_bytes())
}

/// Serializes the statement as a canonical file for `custody`, with the balances as lines.
///
/// # Errors
/// Same as [`camt053`]; also fails for a negative balance, which the format cannot represent.
pub fn canonical(statement: &Statement<'_>) -> Result<Vec<u8>, WriteError> {
    let day = statement.day;
    let balance = |kind, fen: i64| match u64::try_from(fen) {
        Ok(amount_fen) => Ok(Line { kind, amount_fen, day, ..Line::default() }),
        Err(_) => Err(WriteError { field: kind, reason: "must not be negative".into() }),
    };
    let closing = balance("closing", closing_fen(statement)?)?;
    let opening = balance("opening", statement.opening_fen)?;
    let entries = statement.entries.iter().map(|entry| Line {
        kind: match entry.movement {
            Movement::Payout | Movement::Returned => "payout",
            Movement::Received => "expected_in",
            Movement::Charge => "charge",
            Movement::Interest => "interest",
        },
        our_id: entry.reference,
        their_id: entry.bank_reference,
        time: Some(entry.time),
        amount_fen: entry.amount_fen,
        status: if entry.movement == Movement::Returned { Status::Failed } else { Status::Done },
        day,
        ..Line::default()
    });
    let mut file = CanonicalWriter::default();
    [opening].into_iter().chain(entries).chain([closing]).for_each(|line| file.line(&line));
    Ok(file.finish_statement("custody", statement.account, day, statement.created_at))
}

/// Checks that the statement fits every format, and returns its closing balance.
fn closing_fen(statement: &Statement<'_>) -> Result<i64, WriteError> {
    WriteError::check_length("id", statement.id, 16)?;
    WriteError::check_length("account", statement.account, 34)?;
    let bounded = |fen: u64| match fen {
        ..=FEN_MAX => Ok(fen.cast_signed()),
        _ => Err(WriteError { field: "amount_fen", reason: "amounts and balances have up to 14 digits".into() }),
    };
    let mut fen = statement.opening_fen;
    bounded(fen.unsigned_abs())?;
    for entry in statement.entries {
        for (field, text) in [("reference", entry.reference), ("bank_reference", entry.bank_reference)] {
            if !text.is_empty() {
                WriteError::check_length(field, text, 16)?;
            }
        }
        fen += bounded(entry.amount_fen)? * if entry.movement.is_debit() { -1 } else { 1 };
        bounded(fen.unsigned_abs())?;
    }
    Ok(fen)
}

fn camt_totals(xml: &mut Xml, entries: &[Entry<'_>]) {
    for (name, is_debit) in [("TtlCdtNtries", false), ("TtlDbtNtries", true)] {
        let entries = entries.iter().filter(|entry| entry.movement.is_debit() == is_debit);
        xml.element(name, |xml| {
            xml.leaf("NbOfNtries", &entries.clone().count().to_string());
            xml.leaf("Sum", &yuan(entries.map(|entry| i128::from(entry.amount_fen)).sum::<i128>()));
        });
    }
}

fn camt_entry(xml: &mut Xml, entry: &Entry<'_>, version: CamtVersion) {
    let (status, party) = if version == CamtVersion::V02 { ("Sts", "Nm") } else { ("Sts/Cd", "Pty/Nm") };
    let (direction, role, family, subfamily) = match entry.movement {
        Movement::Payout => ("DBIT", "Cdtr", "ICDT", "DMCT"),
        Movement::Returned => ("CRDT", "Cdtr", "ICDT", "RRTN"),
        Movement::Received => ("CRDT", "Dbtr", "RCDT", "DMCT"),
        Movement::Charge => ("DBIT", "Cdtr", "MDOP", "CHRG"),
        Movement::Interest => ("CRDT", "Dbtr", "MCOP", "INTR"),
    };
    let is_transfer = !matches!(entry.movement, Movement::Charge | Movement::Interest);
    xml.amount("Amt", entry.amount_fen);
    xml.leaf("CdtDbtInd", direction);
    if entry.movement == Movement::Returned {
        xml.leaf("RvslInd", "true");
    }
    xml.leaf(status, "BOOK");
    xml.leaf("BookgDt/DtTm", &china_time(entry.time).to_string());
    xml.leaf("ValDt/Dt", &entry.time.business_day().to_string());
    xml.leaf("AcctSvcrRef", entry.bank_reference);
    xml.element("BkTxCd", |xml| {
        xml.element("Domn", |xml| {
            xml.leaf("Cd", if is_transfer { "PMNT" } else { "ACMT" });
            xml.element("Fmly", |xml| {
                xml.leaf("Cd", family);
                xml.leaf("SubFmlyCd", subfamily);
            });
        });
    });
    if !is_transfer {
        xml.free_text("AddtlNtryInf", entry.note);
        return;
    }
    xml.element("NtryDtls", |xml| {
        xml.element("TxDtls", |xml| {
            xml.leaf("Refs/EndToEndId", if entry.reference.is_empty() { "NOTPROVIDED" } else { entry.reference });
            xml.free_text(&format!("RltdPties/{role}/{party}"), entry.party);
            xml.free_text("RmtInf/Ustrd", entry.note);
        });
    });
}
