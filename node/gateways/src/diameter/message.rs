//! Diameter messages and their encoding (RFC 6733, sections 3 and 4).
//!
//! ```text
//!  header   version 1 | length 3 | flags 1 | command 3 | application 4 | hop-by-hop 4 | end-to-end 4
//!  AVP      code 4 | flags 1 | length 3 | vendor 4, if the flag V is set | data | padding to 4 bytes
//! ```

use super::codes::avp;

/// Maximum size of a received message, in bytes.
pub const MESSAGE_BYTES_MAX: usize = 65_536;

/// Maximum depth of a received AVP. One that is in no group has depth 1.
pub const DEPTH_MAX: usize = 8;

const VERSION: u8 = 1;
const HEADER_BYTES: usize = 20;

const REQUEST_FLAG: u8 = 0x80;
const PROXIABLE_FLAG: u8 = 0x40;
const ERROR_FLAG: u8 = 0x20;
const RETRANSMITTED_FLAG: u8 = 0x10;
const VENDOR_FLAG: u8 = 0x80;
const MANDATORY_FLAG: u8 = 0x40;

/// A request or an answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Message {
    /// The flag R.
    pub is_request: bool,
    /// The flag P: an agent may forward the message.
    pub is_proxiable: bool,
    /// The flag E: the answer reports a protocol error.
    pub is_error: bool,
    /// The flag T: the request may have been sent before.
    pub is_retransmitted: bool,
    /// The command code, of 24 bits.
    pub command: u32,
    /// The application id.
    pub application: u32,
    /// Matches an answer with its request on one connection. The link sets it.
    pub hop_by_hop: u32,
    /// Identifies a request, together with its Origin-Host.
    pub end_to_end: u32,
    /// The content.
    pub avps: Avps,
}

/// The AVPs of a message or a group. Each getter reads the first AVP with a code and without a vendor, and returns
/// `None` if there is none or its data does not have the type.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Avps(pub Vec<Avp>);

/// An attribute-value pair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Avp {
    /// The code.
    pub code: u32,
    /// The vendor that defines the code; 0 for the IETF.
    pub vendor: u32,
    /// The flag M: a receiver that does not know the AVP must reject the message.
    pub is_mandatory: bool,
    /// The value.
    pub data: AvpData,
}

/// The value of an AVP.
#[derive(Clone, PartialEq, Eq)]
pub enum AvpData {
    /// A simple value, or a group whose code this client does not know.
    Bytes(Vec<u8>),
    /// The members of a group.
    Group(Avps),
}

impl std::fmt::Debug for AvpData {
    /// Omits the bytes, which may be a subscriber's number.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Bytes(bytes) => write!(f, "{} bytes", bytes.len()),
            Self::Group(members) => members.fmt(f),
        }
    }
}

/// Input that is not a Diameter message. The stream cannot be read any further.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The version is not 1.
    #[error("the version is {0}, not {VERSION}")]
    Version(u8),
    /// The length in the header is invalid or too large.
    #[error("the length {0} is not a multiple of 4 from {HEADER_BYTES} to {MESSAGE_BYTES_MAX}")]
    MessageLength(usize),
    /// An AVP is shorter than its header, or extends beyond its message or group.
    #[error("an AVP has a wrong length")]
    AvpLength,
    /// Groups are nested too deeply.
    #[error("AVPs are nested more than {DEPTH_MAX} deep")]
    TooDeep,
}

impl Message {
    /// Decodes the message at the start of `bytes`, and returns it with its length. Returns `None` if it is incomplete.
    ///
    /// # Errors
    /// Fails as soon as the bytes cannot be the start of a valid message.
    pub fn decode(bytes: &[u8]) -> Result<Option<(Self, usize)>, DecodeError> {
        let Some((version, length)) = word_at(bytes, 0).map(split_word) else { return Ok(None) };
        let length = length as usize;
        if version != VERSION {
            return Err(DecodeError::Version(version));
        }
        if !(HEADER_BYTES..=MESSAGE_BYTES_MAX).contains(&length) || !length.is_multiple_of(4) {
            return Err(DecodeError::MessageLength(length));
        }
        let Some(bytes) = bytes.get(..length) else { return Ok(None) };
        let word = |offset| word_at(bytes, offset).expect("the header is complete");
        let (flags, command) = split_word(word(4));
        let message = Self {
            is_request: flags & REQUEST_FLAG != 0,
            is_proxiable: flags & PROXIABLE_FLAG != 0,
            is_error: flags & ERROR_FLAG != 0,
            is_retransmitted: flags & RETRANSMITTED_FLAG != 0,
            command,
            application: word(8),
            hop_by_hop: word(12),
            end_to_end: word(16),
            avps: Avps::decode(&bytes[HEADER_BYTES..], 1)?,
        };
        Ok(Some((message, length)))
    }

    /// Encodes the message.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let flags = flag(self.is_request, REQUEST_FLAG)
            | flag(self.is_proxiable, PROXIABLE_FLAG)
            | flag(self.is_error, ERROR_FLAG)
            | flag(self.is_retransmitted, RETRANSMITTED_FLAG);
        let mut bytes = Vec::with_capacity(512);
        for word in [0, self.command, self.application, self.hop_by_hop, self.end_to_end] {
            bytes.extend_from_slice(&word.to_be_bytes());
        }
        bytes[0] = VERSION;
        bytes[4] = flags;
        self.avps.encode(&mut bytes);
        write_length(&mut bytes, 0, 1);
        bytes
    }

    /// Returns an answer to this request with the AVPs that every answer has (RFC 6733, section 6.2).
    #[must_use]
    pub fn answer(&self, result_code: u32, origin_host: &str, origin_realm: &str) -> Self {
        let mut avps: Vec<Avp> = self.avps.all(avp::SESSION_ID).take(1).cloned().collect();
        avps.push(Avp::u32(avp::RESULT_CODE, result_code));
        avps.push(Avp::text(avp::ORIGIN_HOST, origin_host));
        avps.push(Avp::text(avp::ORIGIN_REALM, origin_realm));
        avps.extend(self.avps.all(avp::PROXY_INFO).cloned());
        Self {
            is_request: false,
            is_error: super::codes::result::PROTOCOL_ERRORS.contains(&result_code),
            is_retransmitted: false,
            avps: Avps(avps),
            ..*self
        }
    }

    /// Returns `true` if this answer may come from an agent instead of the server.
    #[must_use]
    pub fn is_protocol_error(&self) -> bool {
        let code = self.avps.u32(avp::RESULT_CODE);
        code.map_or(self.is_error, |code| super::codes::result::PROTOCOL_ERRORS.contains(&code))
    }
}

impl Avps {
    /// Returns all AVPs with this code and without a vendor.
    pub fn all(&self, code: u32) -> impl Iterator<Item = &Avp> {
        self.0.iter().filter(move |avp| avp.code == code && avp.vendor == 0)
    }

    /// Returns `true` if there is an AVP with this code and without a vendor.
    #[must_use]
    pub fn has(&self, code: u32) -> bool {
        self.all(code).next().is_some()
    }

    /// Returns the members of each group with this code.
    pub fn groups(&self, code: u32) -> impl Iterator<Item = &Self> {
        self.all(code).filter_map(|avp| if let AvpData::Group(members) = &avp.data { Some(members) } else { None })
    }

    /// Returns the members of a group.
    #[must_use]
    pub fn group(&self, code: u32) -> Option<&Self> {
        self.groups(code).next()
    }

    /// Returns a UTF8String or a DiameterIdentity.
    #[must_use]
    pub fn text(&self, code: u32) -> Option<&str> {
        std::str::from_utf8(self.bytes(code)?).ok()
    }

    /// Returns an Unsigned32 or an Enumerated.
    #[must_use]
    pub fn u32(&self, code: u32) -> Option<u32> {
        self.bytes(code)?.try_into().ok().map(u32::from_be_bytes)
    }

    /// Returns an Integer32.
    #[must_use]
    pub fn i32(&self, code: u32) -> Option<i32> {
        self.u32(code).map(u32::cast_signed)
    }

    /// Returns an Integer64.
    #[must_use]
    pub fn i64(&self, code: u32) -> Option<i64> {
        self.bytes(code)?.try_into().ok().map(i64::from_be_bytes)
    }

    fn bytes(&self, code: u32) -> Option<&[u8]> {
        if let AvpData::Bytes(bytes) = &self.all(code).next()?.data { Some(bytes) } else { None }
    }

    fn decode(mut bytes: &[u8], depth: usize) -> Result<Self, DecodeError> {
        let mut avps = Vec::new();
        while !bytes.is_empty() {
            if depth > DEPTH_MAX {
                return Err(DecodeError::TooDeep);
            }
            let word = |offset| word_at(bytes, offset).ok_or(DecodeError::AvpLength);
            let code = word(0)?;
            let (flags, length) = split_word(word(4)?);
            let length = length as usize;
            let (vendor, header_bytes) = if flags & VENDOR_FLAG == 0 { (0, 8) } else { (word(8)?, 12) };
            let data = bytes.get(header_bytes..length).ok_or(DecodeError::AvpLength)?;
            let data = if vendor == 0 && avp::GROUPED.contains(&code) {
                AvpData::Group(Self::decode(data, depth + 1)?)
            } else {
                AvpData::Bytes(data.to_vec())
            };
            avps.push(Avp { code, vendor, is_mandatory: flags & MANDATORY_FLAG != 0, data });
            bytes = bytes.get(length.next_multiple_of(4)..).ok_or(DecodeError::AvpLength)?;
        }
        Ok(Self(avps))
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        for avp in &self.0 {
            let start = bytes.len();
            let flags = flag(avp.vendor != 0, VENDOR_FLAG) | flag(avp.is_mandatory, MANDATORY_FLAG);
            bytes.extend_from_slice(&avp.code.to_be_bytes());
            bytes.extend_from_slice(&[flags, 0, 0, 0]);
            if avp.vendor != 0 {
                bytes.extend_from_slice(&avp.vendor.to_be_bytes());
            }
            match &avp.data {
                AvpData::Bytes(data) => bytes.extend_from_slice(data),
                AvpData::Group(members) => members.encode(bytes),
            }
            write_length(bytes, start, start + 5);
            bytes.resize(bytes.len().next_multiple_of(4), 0);
        }
    }
}

/// Constructors of mandatory AVPs without a vendor.
impl Avp {
    /// Creates an AVP of any simple type from its encoding.
    #[must_use]
    pub fn bytes(code: u32, bytes: impl Into<Vec<u8>>) -> Self {
        Self { code, vendor: 0, is_mandatory: true, data: AvpData::Bytes(bytes.into()) }
    }

    /// Creates a UTF8String or a DiameterIdentity.
    #[must_use]
    pub fn text(code: u32, text: &str) -> Self {
        Self::bytes(code, text)
    }

    /// Creates an Unsigned32 or an Enumerated.
    #[must_use]
    pub fn u32(code: u32, value: u32) -> Self {
        Self::bytes(code, value.to_be_bytes())
    }

    /// Creates a group.
    #[must_use]
    pub fn group(code: u32, members: impl Into<Vec<Self>>) -> Self {
        Self { code, vendor: 0, is_mandatory: true, data: AvpData::Group(Avps(members.into())) }
    }
}

const fn flag(is_set: bool, bit: u8) -> u8 {
    if is_set { bit } else { 0 }
}

fn word_at(bytes: &[u8], offset: usize) -> Option<u32> {
    bytes.get(offset..)?.first_chunk().copied().map(u32::from_be_bytes)
}

/// Splits a word into its first byte and the other three.
const fn split_word(word: u32) -> (u8, u32) {
    (word.to_be_bytes()[0], word & 0x00ff_ffff)
}

/// Writes the number of bytes from `start` to the end into the three bytes at `offset`.
fn write_length(bytes: &mut [u8], start: usize, offset: usize) {
    let length = u32::try_from(bytes.len() - start).ok().filter(|length| *length < 1 << 24);
    let length = length.expect("settings and received messages are far smaller than 16 MiB");
    bytes[offset..offset + 3].copy_from_slice(&length.to_be_bytes()[1..]);
}
