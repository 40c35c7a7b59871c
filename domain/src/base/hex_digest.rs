//! The parser of SHA-256 digests and fingerprints that a person copies from another tool.

/// The names of the algorithm that tools print before a digest, in lower case.
const LABELS: [&str; 3] = ["sha256", "sha-256", "sha2-256"];

/// Parses a whole digest in any form that [`sha256_digits`] reads.
#[must_use]
pub fn parse_sha256(text: &str) -> Option<[u8; 32]> {
    hex::FromHex::from_hex(sha256_digits(text)?).ok()
}

/// Returns the hex digits of a digest or of its beginning, in lower case.
///
/// The digits may have either case, and be grouped by colons, hyphens or spaces. They may follow a label such as
/// `sha256:` or OpenSSL's `SHA256 Fingerprint=`, or precede a file name as in the output of `sha256sum`. Returns `None`
/// for any other text, such as the label of another algorithm.
#[must_use]
pub fn sha256_digits(text: &str) -> Option<String> {
    let text = text.trim().to_ascii_lowercase();
    let value = match LABELS.iter().find_map(|label| text.strip_prefix(label)) {
        Some(rest) => rest.rsplit_once('=').map_or(rest, |(_, value)| value),
        None => text.split_at_checked(64).filter(is_checksum_line).map_or(text.as_str(), |(digits, _)| digits),
    };
    let digits: String = value.chars().filter(|c| !c.is_whitespace() && !matches!(c, ':' | '：' | '-')).collect();
    ((1..=64).contains(&digits.len()) && is_hex(&digits)).then_some(digits)
}

fn is_checksum_line((digits, rest): &(&str, &str)) -> bool {
    is_hex(digits) && (rest.starts_with("  ") || rest.starts_with(" *"))
}

fn is_hex(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digest_is_read_as_other_tools_print_it() {
        let plain = "e7ba".repeat(16);
        let colons = ["E7:BA"; 16].join(":");
        for text in [
            plain.clone(),
            plain.to_uppercase(),
            colons.clone(),
            format!("sha256:{plain}"),
            format!("SHA256 Fingerprint={colons}"),
            format!("sha256 Fingerprint={colons}\n"),
            format!("SHA256: {colons}"),
            format!("SHA2-256(a=b.csv)= {plain}"),
            format!("SHA256 (sps.csv) = {plain}"),
            format!("  SHA-256 {plain}"),
            format!("{plain}  商户.csv"),
            format!("{plain} *-"),
            ["e7 ba"; 16].join(" "),
            ["E7-BA"; 16].join("-"),
        ] {
            assert_eq!(parse_sha256(&text).map(hex::encode).as_ref(), Some(&plain), "{text}");
        }
        for text in
            ["", "sha256:", &plain[2..], &format!("{plain}00"), &format!("{plain} 00"), &format!("SM3(a)= {plain}")]
        {
            assert_eq!(parse_sha256(text), None, "{text}");
        }
        assert_eq!(sha256_digits("E7:BA:0").as_deref(), Some("e7ba0"));
        assert_eq!(sha256_digits("SHA1 Fingerprint=E7:BA"), None);
    }
}
