//! Amounts as files write them, to and from whole fen.

/// The largest amount of a line, and the largest sum of a file: eighteen digits, as in ISO 20022. Several of them still
/// add up within `i64`.
pub(crate) const FEN_MAX: u64 = 999_999_999_999_999_999;

/// A number of digits alone, up to [`FEN_MAX`].
pub(crate) fn digits(text: &str) -> Option<u64> {
    let mut number = 0_u64;
    for byte in text.bytes() {
        if !byte.is_ascii_digit() || number > FEN_MAX / 10 {
            return None;
        }
        number = number * 10 + u64::from(byte - b'0');
    }
    (!text.is_empty()).then_some(number)
}

/// Fen of an amount in yuan without a sign. Places after the second must be zeros: nothing is rounded.
pub(crate) fn fen_of_yuan(text: &str, point: char) -> Option<u64> {
    let (yuan, places) = text.split_once(point).unwrap_or((text, ""));
    let places = places.trim_end_matches('0');
    let fen = match places.len() {
        0 => 0,
        1 => digits(places)? * 10,
        2 => digits(places)?,
        _ => return None,
    };
    digits(yuan)?.checked_mul(100)?.checked_add(fen).filter(|fen| *fen <= FEN_MAX)
}

/// Yuan with two places.
pub(crate) fn yuan(fen: u64, point: char) -> String {
    format!("{}{point}{:02}", fen / 100, fen % 100)
}
