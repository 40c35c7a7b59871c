//! Wire format of one bank's connection: framing, coding and MAC, the same for client and server.

use super::iso8583::{
    Coding, DecodeError, Frame, FrameError, Framing, Header, LengthPrefix, LengthScope, MacAlgorithm, MacKey, Message,
    SWITCH_FIELDS, UnionPayHeader, bytes_before_mac, decode, encode, selected_fields,
};

/// Input of the MAC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MacScope {
    /// All bytes before the MAC.
    Bytes,
    /// The fields selected by the switch.
    Fields,
}

/// Wire format of one bank.
pub struct Wire {
    framing: Framing,
    coding: Coding,
    mac: Option<(MacKey, MacScope)>,
}

impl std::fmt::Debug for Wire {
    /// Omits the MAC key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Wire").field("framing", &self.framing).field("coding", &self.coding).finish_non_exhaustive()
    }
}

/// Why a received message is rejected.
#[derive(Debug, thiserror::Error)]
pub enum UnusableMessage {
    /// The framing is invalid; the connection must be closed.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The switch rejected and returned one of our messages.
    #[error("rejected by the switch with code {0}")]
    Returned(String),
    /// The message cannot be decoded.
    #[error(transparent)]
    Message(#[from] DecodeError),
    /// The MAC is wrong or missing.
    #[error("the MAC is wrong or missing")]
    Mac,
}

/// A received frame.
#[derive(Debug)]
pub enum IncomingFrame {
    /// A heartbeat.
    Idle,
    /// A message.
    Message(Box<Message>),
    /// A rejected message; the connection remains usable.
    UnusableMessage(UnusableMessage),
}

/// An error in the bank's wire format settings.
#[derive(Debug, thiserror::Error)]
pub enum WireError {
    /// The MAC key is invalid.
    #[error("setting rails.bank_mac_key: {0}")]
    Key(#[from] super::iso8583::KeyError),
    /// The named setting is not an institution code.
    #[error("setting {0}: not an institution code")]
    Institution(&'static str),
}

impl Wire {
    /// Builds the wire format from settings that were validated on loading.
    ///
    /// # Errors
    /// Fails if the MAC key is weak or has the wrong length, or an institution code is invalid.
    pub fn of(settings: &mpss_config::RailSettings) -> Result<Self, WireError> {
        let header = match settings.bank_header.as_str() {
            "unionpay" => Header::UnionPay(
                UnionPayHeader::new(&settings.bank_destination, &settings.bank_institution)
                    .ok_or(WireError::Institution("rails.bank_destination"))?,
            ),
            _ => Header::None,
        };
        let prefix = match settings.bank_length.as_str() {
            "binary" => LengthPrefix::Binary,
            "packed" => LengthPrefix::Packed,
            _ => LengthPrefix::Ascii,
        };
        let counts = if settings.bank_length_counts == "whole" { LengthScope::Whole } else { LengthScope::Rest };
        let coding = match settings.bank_coding.as_str() {
            "packed" => Coding::PACKED,
            "text" => Coding::TEXT,
            _ => Coding::HOST,
        };
        let algorithm = match settings.bank_mac.as_str() {
            "x9_9" => Some(MacAlgorithm::X9_9),
            "x9_19" => Some(MacAlgorithm::X9_19),
            "ecb_des" => Some(MacAlgorithm::EcbDes),
            "ecb_triple_des" => Some(MacAlgorithm::EcbTripleDes),
            "ecb_sm4" => Some(MacAlgorithm::EcbSm4),
            _ => None,
        };
        let coverage = if settings.bank_mac_over == "fields" { MacScope::Fields } else { MacScope::Bytes };
        let mac = match algorithm {
            Some(algorithm) => {
                let key = hex::decode(&settings.bank_mac_key).expect("loaded settings have a key in hex");
                Some((MacKey::new(algorithm, &key)?, coverage))
            }
            None => None,
        };
        Ok(Self { framing: Framing { prefix, counts, header }, coding, mac })
    }

    /// Adds the MAC, if one is configured, then encodes and frames the message.
    ///
    /// # Errors
    /// Fails if the message is too long for the framing.
    pub fn encode(&self, mut message: Message) -> Result<Vec<u8>, FrameError> {
        if let Some((key, coverage)) = &self.mac {
            let mac = key.mac(&self.mac_input(&message, *coverage));
            message.set_mac(mac);
        }
        self.framing.frame(&encode(&message, self.coding))
    }

    /// Decodes and authenticates the first frame in `received`. Returns it with its size in bytes, or `None` if it is
    /// incomplete.
    ///
    /// # Errors
    /// Returns a [`FrameError`] if the framing is invalid; the connection must then be closed.
    pub fn decode(&self, received: &[u8]) -> Result<Option<(IncomingFrame, usize)>, FrameError> {
        let Some((frame, bytes)) = self.framing.parse_frame(received)? else { return Ok(None) };
        let decoded = match frame {
            Frame::Idle => IncomingFrame::Idle,
            Frame::Rejected { code, .. } => {
                IncomingFrame::UnusableMessage(UnusableMessage::Returned(String::from_utf8_lossy(&code).into_owned()))
            }
            Frame::Message { message, .. } => match decode(message, self.coding) {
                Ok(message) if self.is_authentic(&message) => IncomingFrame::Message(Box::new(message)),
                Ok(_) => IncomingFrame::UnusableMessage(UnusableMessage::Mac),
                Err(error) => IncomingFrame::UnusableMessage(error.into()),
            },
        };
        Ok(Some((decoded, bytes)))
    }

    fn is_authentic(&self, message: &Message) -> bool {
        let Some((key, coverage)) = &self.mac else { return true };
        let Some(mac) = message.mac() else { return false };
        key.is_mac_of(&mac, &self.mac_input(message, *coverage))
    }

    fn mac_input(&self, message: &Message, coverage: MacScope) -> Vec<u8> {
        match coverage {
            MacScope::Bytes => bytes_before_mac(message, self.coding),
            MacScope::Fields => selected_fields(message, SWITCH_FIELDS),
        }
    }

    /// Returns a heartbeat frame.
    #[must_use]
    pub fn idle(&self) -> Vec<u8> {
        self.framing.idle()
    }
}
