//! The cursor of a list that is read from the journal.

use mpss_domain::RecordPosition;
use mpss_http::query::Query;
use mpss_http::{ErrorCode, Problem};

/// Parses the `cursor` parameter as a journal position.
pub fn journal_cursor(query: &Query) -> Result<Option<RecordPosition>, Problem> {
    let cursor = query.get("cursor").map(|text| {
        let number = text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()));
        let detail = "use next_cursor of the previous page";
        number
            .map(RecordPosition::from_number)
            .ok_or_else(|| Problem::field(ErrorCode::InvalidCursor, "cursor", detail))
    });
    cursor.transpose()
}
