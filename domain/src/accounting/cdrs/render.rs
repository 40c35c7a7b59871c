//! Renders CDR files (accounting 1.2, 1.3). A file is sent again by rendering it again, years later too: so a layout's renderer
//! is never changed, and another layout is another version.

use sha2::{Digest, Sha256};

use crate::accounting::cdrs::{Cdr, CdrFile, RECORD_BYTES_MAX, Rendered};
use crate::accounts::AccountKind;
use crate::base::ids::{AnyId, ProvinceId};
use crate::base::time::{LogTime, push_digits};
use crate::number_plan::visibility::Scope;
use crate::rails::funding::Billing;

/// Most bytes of the peer's reference, and of the outside number, as they are written.
const GIVEN_BYTES_MAX: usize = 64;

/// A file that can not be rendered from the records given.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
    /// A newer program has ended the file.
    #[error("layout version {0} of CDR files is not known to this program")]
    Layout(u16),
    /// The records that were given are not the file's, in their order.
    #[error("charging record {0} is missing")]
    Missing(u64),
}

/// The bytes of `file`, from its records with their log times.
///
/// # Errors
/// See [`RenderError`].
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

/// Renders a file record by record, so that nobody has to hold them all.
#[derive(Debug)]
pub struct Renderer {
    file: CdrFile,
    out: Line,
    /// Number of the record that has to come next.
    next: u64,
    /// Sums in fen.
    taken: u64,
    given: u64,
}

impl Renderer {
    /// Writes the header.
    ///
    /// # Errors
    /// [`RenderError::Layout`].
    pub fn new(file: CdrFile) -> Result<Self, RenderError> {
        if file.layout != 1 {
            return Err(RenderError::Layout(file.layout));
        }
        let mut out = Line(Vec::with_capacity(256 * (file.records as usize + 1)));
        out.0.extend_from_slice(b"H|MPSS-CDR|1");
        out.province(file.province).number(file.number).day(file.day.start());
        out.number(file.first).number(file.last()).number(file.records).word(file.reason.name());
        match file.times {
            Some((first, last)) => out.time(first).time(last),
            None => out.word("").word(""),
        };
        out.0.extend_from_slice(b"|28\n");
        Ok(Self { file, out, next: file.first, taken: 0, given: 0 })
    }

    /// Writes the next record, with its log time; any other is passed over.
    pub fn record(&mut self, at: LogTime, cdr: &Cdr) {
        if cdr.number == self.next && self.next <= self.file.last() {
            self.next += 1;
            self.out.record(at, cdr);
            *(if cdr.kind.takes() { &mut self.taken } else { &mut self.given }) += cdr.amount.as_fen().unsigned_abs();
        }
    }

    /// Writes the trailer, and gives the bytes with their digest.
    ///
    /// # Errors
    /// [`RenderError::Missing`].
    pub fn finish(mut self) -> Result<(Vec<u8>, Rendered), RenderError> {
        if self.next <= self.file.last() {
            return Err(RenderError::Missing(self.next));
        }
        // The digest in the trailer and that of the whole file share all their work but the last line.
        let (hash, trailer) = (Sha256::new_with_prefix(&self.out.0), self.out.0.len());
        let digest = hex::encode(hash.clone().finalize());
        self.out.0.push(b'T');
        self.out.number(self.file.records).number(self.taken).number(self.given).word(&digest).0.push(b'\n');
        let bytes = self.out.0;
        let sha256 = hash.chain_update(&bytes[trailer..]).finalize().into();
        let rendered = Rendered { sha256, bytes: bytes.len() as u64 };
        Ok((bytes, rendered))
    }
}

impl Rendered {
    /// Digest and size of `bytes`.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        Self { sha256: Sha256::digest(bytes).into(), bytes: bytes.len() as u64 }
    }
}

/// Appends fields, each behind its `|`. Without `format!`, which would take most of the time.
#[derive(Debug)]
struct Line(Vec<u8>);

impl Line {
    fn record(&mut self, at: LogTime, cdr: &Cdr) {
        let begin = self.0.len();
        self.0.push(b'C');
        self.number(cdr.number).word(cdr.kind.name()).day(at).time(at).time(cdr.asked_at).number(cdr.msisdn.number());
        self.maybe(cdr.other, |line, other| line.number(other.number()));
        self.word(match cdr.account {
            AccountKind::Communication => "1",
            AccountKind::StoredValue => "2",
            AccountKind::Bank => "3",
        });
        self.word(cdr.source.name()).number(cdr.amount.as_fen().unsigned_abs()).number(cdr.tax.as_fen().unsigned_abs());
        let goods = cdr.goods;
        self.id(cdr.order.map(AnyId::of)).id(cdr.payment.map(AnyId::of)).id(cdr.event);
        self.id(goods.map(|goods| AnyId::of(goods.sp))).id(goods.map(|goods| AnyId::of(goods.product)));
        self.maybe(goods, |line, goods| line.number(goods.quantity.into()));
        self.word(goods.map_or("", |goods| goods.application.name()));
        self.word(match goods.map(|goods| goods.scope) {
            Some(Scope::Local) => "L",
            Some(Scope::Roaming) => "R",
            Some(Scope::National) => "N",
            None if cdr.of_upp => "U",
            None => "",
        });
        // Where the buyer was is known from the order alone; everything else is asked for where it is served.
        let location = goods.map(|goods| goods.location).or(cdr.order.is_none().then_some(cdr.serving));
        self.province(cdr.serving).maybe(location, Self::province).word(goods.map_or("", |goods| goods.channel.name()));
        self.word(cdr.billing.map_or("", |billing| if billing == Billing::Prepaid { "0" } else { "1" }));
        self.id(cdr.call.map(AnyId::of)).given(&cdr.reference, GIVEN_BYTES_MAX).given(&cdr.outside, GIVEN_BYTES_MAX);
        let room = (RECORD_BYTES_MAX - 2).saturating_sub(self.0.len() - begin);
        self.given(&cdr.reason, room).0.push(b'\n');
    }

    fn word(&mut self, word: &str) -> &mut Self {
        self.0.push(b'|');
        self.0.extend_from_slice(word.as_bytes());
        self
    }

    fn maybe<T>(&mut self, value: Option<T>, write: impl FnOnce(&mut Self, T) -> &mut Self) -> &mut Self {
        match value {
            Some(value) => write(self, value),
            None => self.word(""),
        }
    }

    fn number(&mut self, number: u64) -> &mut Self {
        push_digits(&mut self.word("").0, number, number.checked_ilog10().unwrap_or(0) as usize + 1);
        self
    }

    fn province(&mut self, province: ProvinceId) -> &mut Self {
        push_digits(&mut self.word("").0, province.code().into(), 2);
        self
    }

    fn id(&mut self, id: Option<AnyId>) -> &mut Self {
        self.word("");
        if let Some(id) = id {
            id.push_to(&mut self.0);
        }
        self
    }

    fn day(&mut self, at: LogTime) -> &mut Self {
        push_digits(&mut self.word("").0, at.digits_in_china() / 1_000_000, 8);
        self
    }

    fn time(&mut self, at: LogTime) -> &mut Self {
        push_digits(&mut self.word("").0, at.digits_in_china(), 14);
        self.0.extend_from_slice(b"+0800");
        self
    }

    /// What others gave us, in ASCII, cut behind the last character that fits into `room` bytes.
    fn given(&mut self, text: &str, room: usize) -> &mut Self {
        let end = self.word("").0.len() + room;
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
