//! Segmentation of long SMS. A single message holds 160 GSM or 70 UCS2 characters. A segment holds 153 or 67, after the
//! user data header (UDH) that lets the handset concatenate the segments.

use mpss_domain::sms::PARTS_MAX;

use super::alphabet::{ESCAPE, coding, gsm, ucs2};

/// Encoding policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Alphabet {
    /// The GSM default alphabet if possible, otherwise UCS2.
    Gsm,
    /// Always UCS2, for SMSCs whose default alphabet is not GSM 03.38.
    Ucs2,
    /// GB18030 for a single message, otherwise UCS2. An SMGP gateway converts GB18030 for the handset, which would
    /// damage the header of a segment.
    Gb18030,
}

/// Capacity in bytes of a single message, and of a segment without its header.
const UCS2_BYTES: (usize, usize) = (140, 134);
const GSM_BYTES: (usize, usize) = (160, 153);

/// An encoded and segmented SMS.
#[derive(Clone, PartialEq, Eq)]
pub struct Segments {
    /// The SMPP `data_coding`.
    pub coding: u8,
    /// A single message, or several segments with headers.
    pub messages: Vec<Vec<u8>>,
}

impl Segments {
    /// Returns `true` if the SMS has more than one segment.
    #[must_use]
    pub fn is_concatenated(&self) -> bool {
        self.messages.len() > 1
    }
}

impl std::fmt::Debug for Segments {
    /// Omits the content, which may contain a one-time code.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Segments").field("coding", &self.coding).field("messages", &self.messages.len()).finish()
    }
}

/// Encodes and segments `text`. `reference` links the segments and must differ between consecutive SMS to one number.
/// Text beyond the maximum number of segments is dropped; no SMS of ours is that long.
#[must_use]
pub fn segment(text: &str, alphabet: Alphabet, reference: u8) -> Segments {
    // The gateway converts other text than ASCII to UCS2, which must also fit.
    if alphabet == Alphabet::Gb18030 && (text.is_ascii() || 2 * text.encode_utf16().count() <= UCS2_BYTES.0) {
        let (bytes, _, is_lossy) = encoding_rs::GB18030.encode(text);
        if !is_lossy && bytes.len() <= UCS2_BYTES.0 {
            return Segments { coding: coding::GBK, messages: vec![bytes.into_owned()] };
        }
    }
    let in_gsm = if alphabet == Alphabet::Gsm { gsm(text) } else { None };
    let (coding, bytes, (whole, part)) = match in_gsm {
        Some(bytes) => (coding::GSM, bytes, GSM_BYTES),
        None => (coding::UCS2, ucs2(text), UCS2_BYTES),
    };
    if bytes.len() <= whole {
        return Segments { coding, messages: vec![bytes] };
    }
    let mut segments = Vec::new();
    let mut rest = bytes.as_slice();
    while !rest.is_empty() && segments.len() < usize::from(PARTS_MAX) {
        let (segment, tail) = rest.split_at(segment_length(coding, rest, part));
        segments.push(segment);
        rest = tail;
    }
    let total = u8::try_from(segments.len()).expect("bounded");
    let with_header = |(at, segment): (u8, &&[u8])| [&[5, 0, 3, reference, total, at + 1], *segment].concat();
    Segments { coding, messages: (0_u8..).zip(&segments).map(with_header).collect() }
}

/// Returns the length of the next segment, without splitting a surrogate pair or an escape sequence.
fn segment_length(data_coding: u8, rest: &[u8], capacity: usize) -> usize {
    if rest.len() <= capacity {
        return rest.len();
    }
    let splits_pair = if data_coding == coding::UCS2 {
        // The last code unit is a high surrogate.
        (0xd8..=0xdb).contains(&rest[capacity - 2])
    } else {
        rest[capacity - 1] == ESCAPE
    };
    match (splits_pair, data_coding) {
        (true, coding::UCS2) => capacity - 2,
        (true, _) => capacity - 1,
        (false, _) => capacity,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::alphabet::read;
    use super::*;

    fn joined(segmented: &Segments) -> String {
        let skip = if segmented.is_concatenated() { 6 } else { 0 };
        segmented.messages.iter().map(|message| read(segmented.coding, &message[skip..])).collect()
    }

    #[test]
    fn segments_are_filled_to_capacity() {
        for (character, count, coding, sizes) in [
            ("元", 70, 8, vec![140]),
            ("元", 71, 8, vec![140, 14]),
            ("元", 134, 8, vec![140, 140]),
            ("元", 135, 8, vec![140, 140, 8]),
            ("a", 160, 0, vec![160]),
            ("a", 161, 0, vec![159, 14]),
            ("a", 307, 0, vec![159, 159, 7]),
            ("€", 80, 0, vec![160]),
            // The escape sequence is not split, so only 152 of 153 bytes are used.
            ("€", 81, 0, vec![158, 16]),
            ("😀", 36, 8, vec![138, 18]),
        ] {
            let text = character.repeat(count);
            let segmented = segment(&text, Alphabet::Gsm, 7);
            assert_eq!(segmented.messages.iter().map(Vec::len).collect::<Vec<_>>(), sizes, "{count} of {character}");
            assert_eq!((segmented.coding, joined(&segmented)), (coding, text));
        }
        let two = segment(&"a".repeat(161), Alphabet::Ucs2, 9);
        assert_eq!(two.coding, 8);
        assert_eq!(
            two.messages.iter().map(|part| part[..6].to_vec()).collect::<Vec<_>>(),
            [[5, 0, 3, 9, 3, 1], [5, 0, 3, 9, 3, 2], [5, 0, 3, 9, 3, 3]]
        );
    }

    #[test]
    fn gb18030_is_used_only_if_the_text_fits_one_message_in_both_encodings() {
        for (text, coding, count) in [
            ("元".repeat(70), 15, 1),
            ("元".repeat(71), 8, 2),
            ("a".repeat(140), 15, 1),
            ("a".repeat(141), 8, 3),
            (format!("元{}", "a".repeat(70)), 8, 2),
            // This character has four bytes in GB18030.
            ("㐀".repeat(35), 15, 1),
            ("㐀".repeat(36), 8, 1),
        ] {
            let segmented = segment(&text, Alphabet::Gb18030, 7);
            assert_eq!((segmented.coding, segmented.messages.len(), joined(&segmented)), (coding, count, text));
        }
    }

    #[test]
    fn segment_count_is_capped() {
        let segmented = segment(&"元".repeat(2_000), Alphabet::Gsm, 0);
        assert_eq!(segmented.messages.len(), usize::from(PARTS_MAX));
    }

    proptest! {
        #[test]
        fn segments_reassemble_to_original(text in "[a-z€元😀\\[]{0,400}", ucs2_only in any::<bool>()) {
            let alphabet = if ucs2_only { Alphabet::Ucs2 } else { Alphabet::Gsm };
            let segmented = segment(&text, alphabet, 1);
            prop_assert!(segmented.messages.iter().all(|message| message.len() <= 160));
            prop_assert!(segmented.coding == 0 || segmented.messages.iter().all(|message| message.len() <= 140));
            if segmented.messages.len() < usize::from(PARTS_MAX) {
                prop_assert_eq!(joined(&segmented), text);
            }
        }
    }
}
