//! Rendering of CDR files (accounting 1.2, 1.3). Files are resent by rendering them again, even years later, so the
//! output of a layout version must never change. A new format needs a new version.

use sha2::{Digest, Sha256};

use crate::accounting::cdrs::{Cdr, CdrFile, RECORD_BYTES_MAX, RenderedDigest};
use crate::accounts::AccountKind;
use crate::base::ids::{AnyId, ProvinceId};
use crate::base::time::{LogTime, push_digits};
use crate::number_plan::visibility::Scope;
use crate::rails::funding::Billing;

/// Maximum size of the peer's reference and of the external number after escaping, in bytes.
const EXTERNAL_BYTES_MAX: usize = 64;
/// Index of the amount among the fields of a record.
const AMOUNT_FIELD: usize = 10;

/// An error from rendering a CDR file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
    /// The file was closed by a newer release with an unknown layout.
    #[error("CDR layout version {0} is not supported by this binary")]
    Layout(u16),
    /// The record with this number was not supplied in sequence.
    #[error("charging record {0} is missing")]
    Missing(u64),
}

/// Renders `file` from its records and their log times.
///
/// # Errors
/// [`RenderError::Layout`] for an unknown layout version; [`RenderError::Missing`] if a record is missing.
pub fn render<'a>(
    file: &CdrFile,
    records: impl IntoIterator<Item = (LogTime, &'a Cdr)>,
) -> Result<Vec<u8>, RenderError> {
    let mut renderer = Renderer::new(*file)?;
    for (at, cdr) in records.into_iter().take(file.records as usize) {
        renderer.record(at, cdr);
    }
    renderer.finish().map(|(bytes, _)| bytes)
}

/// An incremental CDR file renderer, which avoids holding all records in memory.
#[derive(Debug)]
pub struct Renderer {
    file: CdrFile,
    out: FieldWriter,
    /// Number of the next expected record.
    next: u64,
    /// Debit and credit totals, in fen.
    debits: u64,
    credits: u64,
    /// Number of records marked as lost.
    lost: u64,
}

impl Renderer {
    /// Creates a renderer and writes the header.
    ///
    /// # Errors
    /// [`RenderError::Layout`] for an unknown layout version.
    pub fn new(file: CdrFile) -> Result<Self, RenderError> {
        if file.layout != 1 {
            return Err(RenderError::Layout(file.layout));
        }
        let mut out = FieldWriter(Vec::with_capacity(256 * (file.records as usize + 1)));
        out.0.extend_from_slice(b"H|MPSS-CDR|1");
        out.province(file.province).number(file.number).day(file.day.start());
        out.number(file.first).number(file.last()).number(file.records).field(file.reason.name());
        match file.times {
            Some((first, last)) => out.time(first).time(last),
            None => out.field("").field(""),
        };
        out.0.extend_from_slice(b"|28\n");
        Ok(Self { file, out, next: file.first, debits: 0, credits: 0, lost: 0 })
    }

    /// Writes the next record, logged at `at`. Records out of sequence are skipped.
    pub fn record(&mut self, at: LogTime, cdr: &Cdr) {
        if cdr.number == self.next && self.next <= self.file.last() {
            self.next += 1;
            self.out.record(at, cdr);
            *(if cdr.kind.is_debit() { &mut self.debits } else { &mut self.credits }) +=
                cdr.amount.as_fen().unsigned_abs();
        }
    }

    /// Marks the records before `number` that were not written, if any, as lost.
    pub fn skip_to(&mut self, number: u64) {
        if number > self.next {
            self.out.0.push(b'L');
            self.out.number(self.next).number(number - 1).0.push(b'\n');
            self.lost += number - self.next;
            self.next = number;
        }
    }

    /// Writes the trailer, and returns the bytes with their digest.
    ///
    /// # Errors
    /// [`RenderError::Missing`] if a record was not written.
    pub fn finish(mut self) -> Result<(Vec<u8>, RenderedDigest), RenderError> {
        if self.next <= self.file.last() {
            return Err(RenderError::Missing(self.next));
        }
        // The trailer's digest covers a prefix of the file, so the whole-file digest reuses its hash state.
        let (hash, trailer) = (Sha256::new_with_prefix(&self.out.0), self.out.0.len());
        let digest = hex::encode(hash.clone().finalize());
        self.out.0.push(b'T');
        self.out
            .number(self.file.records - self.lost)
            .number(self.debits)
            .number(self.credits)
            .field(&digest)
            .0
            .push(b'\n');
        let bytes = self.out.0;
        let sha256 = hash.chain_update(&bytes[trailer..]).finalize().into();
        let rendered = RenderedDigest { sha256, bytes: bytes.len() as u64 };
        Ok((bytes, rendered))
    }
}

/// Returns `true` if `bytes` are a CDR file whose trailer agrees with its other lines.
#[must_use]
pub fn is_intact(bytes: &[u8]) -> bool {
    let mut lines = bytes.split_inclusive(|byte| *byte == b'\n');
    let trailer = lines.next_back().unwrap_or_default();
    // The digest does not cover the trailer's own figures.
    let (mut count, mut total) = (0, 0_u128);
    let number = |line: &[u8], field: usize| -> Option<u128> {
        std::str::from_utf8(line).ok()?.split('|').nth(field)?.parse::<u64>().ok().map(u128::from)
    };
    for line in lines.filter(|line| line.starts_with(b"C|")) {
        count += 1_u64;
        total += number(line, AMOUNT_FIELD).unwrap_or(0);
    }
    let digest = hex::encode(Sha256::digest(&bytes[..bytes.len() - trailer.len()]));
    let debits = number(trailer, 2).unwrap_or(0).min(total);
    trailer == format!("T|{count}|{debits}|{}|{digest}\n", total - debits).as_bytes()
}

/// Returns `true` if `bytes` are intact and have the header of `file`.
#[must_use]
pub fn is_copy_of(file: CdrFile, bytes: &[u8]) -> bool {
    Renderer::new(file).is_ok_and(|header| bytes.starts_with(&header.out.0)) && is_intact(bytes)
}

impl RenderedDigest {
    /// Returns the digest and size of `bytes`.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        Self { sha256: Sha256::digest(bytes).into(), bytes: bytes.len() as u64 }
    }
}

/// A buffer that appends fields, each preceded by `|`. It avoids `format!`, which would dominate the run time.
#[derive(Debug)]
struct FieldWriter(Vec<u8>);

impl FieldWriter {
    fn record(&mut self, at: LogTime, cdr: &Cdr) {
        let begin = self.0.len();
        self.0.push(b'C');
        self.number(cdr.number)
            .field(cdr.kind.name())
            .day(at)
            .time(at)
            .time(cdr.requested_at)
            .number(cdr.msisdn.number());
        self.maybe(cdr.other, |line, other| line.number(other.number()));
        self.field(match cdr.account {
            AccountKind::Communication => "1",
            AccountKind::StoredValue => "2",
            AccountKind::Bank => "3",
        });
        self.field(cdr.source.name())
            .number(cdr.amount.as_fen().unsigned_abs())
            .number(cdr.tax.as_fen().unsigned_abs());
        let product_details = cdr.product_details;
        self.id(cdr.order.map(AnyId::of)).id(cdr.payment.map(AnyId::of)).id(cdr.event);
        self.id(product_details.map(|product_details| AnyId::of(product_details.sp)))
            .id(product_details.map(|product_details| AnyId::of(product_details.product)));
        self.maybe(product_details, |line, product_details| line.number(product_details.quantity.into()));
        self.field(product_details.map_or("", |product_details| product_details.application.name()));
        self.field(match product_details.map(|product_details| product_details.scope) {
            Some(Scope::Local) => "L",
            Some(Scope::Roaming) => "R",
            Some(Scope::National) => "N",
            None if cdr.is_upp => "U",
            None => "",
        });
        // Only the order has the buyer's location. For events without an order, it is the serving province.
        let location = product_details
            .map(|product_details| product_details.location)
            .or(cdr.order.is_none().then_some(cdr.serving));
        self.province(cdr.serving)
            .maybe(location, Self::province)
            .field(product_details.map_or("", |product_details| product_details.channel.name()));
        self.field(cdr.billing.map_or("", |billing| if billing == Billing::Prepaid { "0" } else { "1" }));
        self.id(cdr.call.map(AnyId::of))
            .escaped(&cdr.reference, EXTERNAL_BYTES_MAX)
            .escaped(&cdr.external_id, EXTERNAL_BYTES_MAX);
        let capacity = (RECORD_BYTES_MAX - 2).saturating_sub(self.0.len() - begin);
        self.escaped(&cdr.reason, capacity).0.push(b'\n');
    }

    fn field(&mut self, field: &str) -> &mut Self {
        self.0.push(b'|');
        self.0.extend_from_slice(field.as_bytes());
        self
    }

    fn maybe<T>(&mut self, value: Option<T>, write: impl FnOnce(&mut Self, T) -> &mut Self) -> &mut Self {
        match value {
            Some(value) => write(self, value),
            None => self.field(""),
        }
    }

    fn number(&mut self, number: u64) -> &mut Self {
        push_digits(&mut self.field("").0, number, number.checked_ilog10().unwrap_or(0) as usize + 1);
        self
    }

    fn province(&mut self, province: ProvinceId) -> &mut Self {
        push_digits(&mut self.field("").0, province.code().into(), 2);
        self
    }

    fn id(&mut self, id: Option<AnyId>) -> &mut Self {
        self.field("");
        if let Some(id) = id {
            id.push_to(&mut self.0);
        }
        self
    }

    fn day(&mut self, at: LogTime) -> &mut Self {
        push_digits(&mut self.field("").0, at.digits_in_china() / 1_000_000, 8);
        self
    }

    fn time(&mut self, at: LogTime) -> &mut Self {
        push_digits(&mut self.field("").0, at.digits_in_china(), 14);
        self.0.extend_from_slice(b"+0800");
        self
    }

    /// Appends an external string, escaped to ASCII and truncated to `capacity` bytes at a character boundary.
    fn escaped(&mut self, text: &str, capacity: usize) -> &mut Self {
        let end = self.field("").0.len() + capacity;
        for letter in text.chars() {
            let before = self.0.len();
            for byte in letter.encode_utf8(&mut [0; 4]).bytes() {
                if byte.is_ascii_graphic() && !matches!(byte, b'|' | b'\\') {
                    self.0.push(byte);
                } else {
                    self.0.extend_from_slice(format!("\\x{byte:02X}").as_bytes());
                }
            }
            if self.0.len() > end {
                self.0.truncate(before);
                break;
            }
        }
        self
    }
}
