//! Cursors and pages of lists.

use std::str::FromStr;

use mpss_domain::RecordPosition;
use mpss_domain::base::time::IdError;
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};

/// Default and maximum page size.
const PAGE: (usize, usize) = (1_000, 5_000);

/// Parses the `cursor` parameter as a journal position.
pub fn journal_cursor(query: &Query) -> Result<Option<RecordPosition>, Problem> {
    Ok(number_cursor(query)?.map(RecordPosition::from_number))
}

/// Parses the `cursor` parameter as a sequence number.
pub fn number_cursor(query: &Query) -> Result<Option<u64>, Problem> {
    let cursor = query.get("cursor").map(|text| {
        let number = text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()));
        let detail = "use next_cursor of the previous page";
        number.ok_or_else(|| Problem::field(ErrorCode::InvalidCursor, "cursor", detail))
    });
    cursor.transpose()
}

/// Returns the page that `cursor` and `limit` select, and the cursor of the next. `rows` must ascend by `id`.
pub fn page<R, I: FromStr<Err = IdError> + Ord + ToString>(
    query: &Query,
    rows: impl Iterator<Item = R>,
    id: impl Fn(&R) -> I,
) -> Result<(Vec<R>, Option<String>), Problem> {
    sized_page(query, PAGE, rows, id)
}

/// Like [`page`], with another default and maximum page size.
pub fn sized_page<R, I: FromStr<Err = IdError> + Ord + ToString>(
    query: &Query,
    size: (usize, usize),
    rows: impl Iterator<Item = R>,
    id: impl Fn(&R) -> I,
) -> Result<(Vec<R>, Option<String>), Problem> {
    let after = query.get("cursor").map(|text| field::id::<I>("cursor", text)).transpose()?;
    let limit = query.limit("limit", size.0, size.1)?;
    Ok(take_page(rows.skip_while(|row| Some(id(row)) <= after), limit, |row| id(row).to_string()))
}

/// Like [`page`], for rows without an id. Sorts them by `key`, which must be unique and serves as the cursor.
pub fn sorted_page<R>(
    query: &Query,
    rows: impl Iterator<Item = R>,
    key: impl Fn(&R) -> String,
) -> Result<(Vec<R>, Option<String>), Problem> {
    sized_sorted_page(query, PAGE, rows, key)
}

/// Like [`sorted_page`], with another default and maximum page size.
pub fn sized_sorted_page<R>(
    query: &Query,
    size: (usize, usize),
    rows: impl Iterator<Item = R>,
    key: impl Fn(&R) -> String,
) -> Result<(Vec<R>, Option<String>), Problem> {
    let limit = query.limit("limit", size.0, size.1)?;
    let after = query.get("cursor");
    let mut rows: Vec<R> = rows.filter(|row| after.is_none_or(|after| key(row).as_str() > after)).collect();
    rows.sort_by_cached_key(&key);
    Ok(take_page(rows.into_iter(), limit, key))
}

/// Returns the first `limit` rows and, if more follow, the cursor of the last one.
pub fn take_page<R>(
    mut rows: impl Iterator<Item = R>,
    limit: usize,
    cursor: impl Fn(&R) -> String,
) -> (Vec<R>, Option<String>) {
    let page: Vec<R> = rows.by_ref().take(limit).collect();
    let next = rows.next().and(page.last()).map(cursor);
    (page, next)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sorted_page_continues_after_its_cursor_even_if_that_row_is_gone() {
        for (given, rows, next) in
            [("limit=2", "ab", Some("b")), ("limit=2&cursor=b", "de", None), ("limit=1&cursor=c", "d", Some("d"))]
        {
            let query = Query::read(given, &["cursor", "limit"]).expect("valid");
            let (page, cursor) = sorted_page(&query, "ebad".chars(), char::to_string).expect("valid");
            assert_eq!((String::from_iter(page).as_str(), cursor.as_deref()), (rows, next), "{given}");
        }
    }
}
