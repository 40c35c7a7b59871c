//! The names of users, tokens and channels.

use mpss_domain::staff::Name;
use mpss_http::{ErrorCode, Problem};

/// Parses a user or token name. Upper case and the separators of audit records are rejected, so that a name is
/// unambiguous.
pub fn name(field: &'static str, text: &str) -> Result<Name, Problem> {
    let is_plain = text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'));
    let name = text.parse().ok().filter(|_| is_plain);
    name.ok_or_else(|| {
        Problem::field(ErrorCode::InvalidId, field, "1 to 32 lower-case letters, digits, '-' or '_'")
            .in_chinese("请用 1 至 32 位小写字母、数字、“-”或“_”")
    })
}
