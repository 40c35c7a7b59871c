//! The billing system's receipt (回执) for a CDR file (accounting 1.6).
//!
//! ```text
//! H|MPSS-CDR-RECEIPT|1|44|57|<SHA-256 of the whole file>|<accepted>|<rejected>
//! R|<cdr number>|<code>|<text>
//! T|<rejected>
//! ```

use std::collections::BTreeSet;

use mpss_domain::base::notation::{file_text, is_blank_line};

use crate::Fault;
use crate::amount::digits;
use crate::text_lines::Encoding;

/// The billing system's result for one CDR file. The caller must verify that it matches that file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Receipt {
    /// Two-digit province code.
    pub province: u8,
    /// Sequence number of the CDR file.
    pub file_number: u64,
    /// SHA-256 of the whole CDR file.
    pub sha256: [u8; 32],
    /// Number of accepted records.
    pub accepted: u64,
    /// Rejected records, in the receipt's order.
    pub rejected: Vec<RejectedRecord>,
}

/// A record that the billing system rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RejectedRecord {
    /// The record's number.
    pub cdr_number: u64,
    /// The billing system's reason code.
    pub code: String,
    /// Description of the reason. May contain `|`.
    pub text: String,
}

impl Receipt {
    /// Parses a UTF-8 receipt with LF or CRLF line endings. Blank lines after the header are skipped.
    ///
    /// # Errors
    /// The first syntax error, a count that differs from the number of `R` lines, or a record listed twice.
    pub fn parse(bytes: &[u8]) -> Result<Self, Fault> {
        let text = std::str::from_utf8(bytes).map_err(|error| {
            let before = bytes[..error.valid_up_to()].iter().filter(|byte| **byte == b'\n').count();
            Encoding::Utf8.fault(before as u64 + 1, "")
        })?;
        let mut lines = (1_u64..).zip(file_text(text).lines());
        let (mut receipt, announced) = header(lines.next().map_or("", |(_, line)| line))?;
        let mut lines = lines.filter(|(_, line)| !is_blank_line(line.as_bytes()));
        let mut listed = BTreeSet::new();
        while let Some((at, line)) = lines.next() {
            match line.splitn(4, '|').collect::<Vec<_>>()[..] {
                ["R", cdr_number, code, text] => {
                    let cdr_number = number(at, "cdr_number", cdr_number)?;
                    if !listed.insert(cdr_number) {
                        return Err(Fault::new(at, "cdr_number", format!("record {cdr_number} is rejected twice")));
                    }
                    receipt.rejected.push(RejectedRecord { cdr_number, code: code.to_owned(), text: text.to_owned() });
                }
                ["T", count] => {
                    let found = listed.len() as u64;
                    for (at, stated) in [(1, announced), (at, number(at, "rejected", count)?)] {
                        if stated != found {
                            return Err(Fault::new(
                                at,
                                "rejected",
                                format!("the trailer states {stated}, but {found} are listed"),
                            ));
                        }
                    }
                    return match lines.next() {
                        Some((at, _)) => Err(Fault::new(at, "", "unexpected data after the trailer")),
                        None => Ok(receipt),
                    };
                }
                _ => return Err(Fault::expected(at, "", line, "R|number|code|text or T|count")),
            }
        }
        Err(Fault::new(listed.len() as u64 + 2, "", "the receipt ends without its trailer"))
    }

    /// Serializes the receipt. Control characters, and `|` in a code, are written as spaces.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let Self { province, file_number, sha256, accepted, rejected } = self;
        let (sha256, count) = (hex::encode(sha256), rejected.len());
        let mut file = format!("H|MPSS-CDR-RECEIPT|1|{province:02}|{file_number}|{sha256}|{accepted}|{count}\n");
        for RejectedRecord { cdr_number, code, text } in rejected {
            let line = format!("R|{cdr_number}|{}|{text}", code.replace('|', " "));
            file += &line.replace(char::is_control, " ");
            file.push('\n');
        }
        (file + &format!("T|{count}\n")).into_bytes()
    }
}

/// Parses the header into a receipt without records and the declared number of rejected records.
fn header(line: &str) -> Result<(Receipt, u64), Fault> {
    let ["H", "MPSS-CDR-RECEIPT", version, province, file_number, hash, accepted, rejected] =
        line.splitn(9, '|').collect::<Vec<_>>()[..]
    else {
        return Err(Fault::expected(1, "", line, "a header of eight fields that begins with H|MPSS-CDR-RECEIPT"));
    };
    if version != "1" {
        return Err(Fault::expected(1, "version", version, "1"));
    }
    let two_digits = digits(province).filter(|_| province.len() == 2).and_then(|code| u8::try_from(code).ok());
    let province = two_digits.ok_or_else(|| Fault::expected(1, "province", province, "two digits"))?;
    let file_number = number(1, "file_number", file_number)?;
    let mut sha256 = [0; 32];
    hex::decode_to_slice(hash, &mut sha256).map_err(|_| Fault::expected(1, "sha256", hash, "64 hexadecimal digits"))?;
    let accepted = number(1, "accepted", accepted)?;
    Ok((Receipt { province, file_number, sha256, accepted, rejected: Vec::new() }, number(1, "rejected", rejected)?))
}

fn number(at: u64, column: &str, text: &str) -> Result<u64, Fault> {
    digits(text).ok_or_else(|| Fault::expected(at, column, text, "a number"))
}
