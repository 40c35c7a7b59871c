//! Cursors and pages of lists.
//!
//! A filtered list of a table that grows with the province uses [`scan_page`], which bounds the rows that it examines.

use std::str::FromStr;

use mpss_domain::RecordPosition;
use mpss_domain::base::time::IdError;
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};

/// Default and maximum page size.
const PAGE: (usize, usize) = (1_000, 5_000);

/// Maximum number of rows that one request examines to fill a page or to count a list.
pub const SCAN_ROWS_MAX: usize = 100_000;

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

/// Like [`page`], for a large table. `rows_after` must seek to the cursor. See [`scan_page`].
pub fn filtered_page<R, I: FromStr<Err = IdError> + ToString, Rows: Iterator<Item = R>>(
    query: &Query,
    rows_after: impl FnOnce(Option<I>) -> Rows,
    is_wanted: impl FnMut(&R) -> bool,
    id: impl Fn(&R) -> I,
) -> Result<(Vec<R>, Option<String>), Problem> {
    let after = query.get("cursor").map(|text| field::id::<I>("cursor", text)).transpose()?;
    let limit = query.limit("limit", PAGE.0, PAGE.1)?;
    Ok(scan_page(rows_after(after), limit, is_wanted, |row| id(row).to_string()))
}

/// Returns up to `limit` wanted rows among the first [`SCAN_ROWS_MAX`], and the cursor of the next page. A page that has
/// a cursor may therefore be short or empty.
///
/// `rows` must begin after the previous cursor. The cursor may name any of them, so they must not include a row whose id
/// the caller may not learn.
pub fn scan_page<R>(
    rows: impl Iterator<Item = R>,
    limit: usize,
    mut is_wanted: impl FnMut(&R) -> bool,
    cursor: impl Fn(&R) -> String,
) -> (Vec<R>, Option<String>) {
    let mut page = Vec::new();
    // The last row that was examined, unless it is on the page.
    let mut skipped = None;
    for (examined, row) in rows.enumerate() {
        if examined == SCAN_ROWS_MAX {
            let next = skipped.as_ref().or(page.last()).map(cursor);
            return (page, next);
        }
        if !is_wanted(&row) {
            skipped = Some(row);
        } else if page.len() < limit {
            page.push(row);
            skipped = None;
        } else {
            let next = page.last().map(cursor);
            return (page, next);
        }
    }
    (page, None)
}

/// Returns the number of wanted rows, or `None` if there are more than [`SCAN_ROWS_MAX`] to examine.
pub fn scan_count<R>(mut rows: impl Iterator<Item = R>, is_wanted: impl FnMut(&R) -> bool) -> Option<usize> {
    let count = rows.by_ref().take(SCAN_ROWS_MAX).filter(is_wanted).count();
    rows.next().is_none().then_some(count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scan_of_a_long_table_reads_a_bounded_number_of_rows_for_a_page_and_misses_none() {
        const END: usize = 4 * SCAN_ROWS_MAX;
        let wanted = [0, 1, 2, SCAN_ROWS_MAX + 1, SCAN_ROWS_MAX + 2, END - 1];
        let mut pages = Vec::new();
        let mut from = Some(0);
        while let Some(first) = from {
            let mut read = 0;
            let rows = (first..END).inspect(|_| read += 1);
            let (page, next) = scan_page(rows, 2, |row| wanted.contains(row), usize::to_string);
            assert!(read <= SCAN_ROWS_MAX + 1, "{read} rows from {first}");
            pages.push(page);
            from = next.map(|cursor| cursor.parse::<usize>().expect("a row") + 1);
        }
        assert_eq!(pages, [&wanted[..2], &wanted[2..4], &wanted[4..5], &[], &wanted[5..]]);
    }

    #[test]
    fn scan_that_reaches_the_end_has_no_cursor() {
        assert_eq!(scan_page(0..SCAN_ROWS_MAX, 2, |row| *row < 2, usize::to_string), (vec![0, 1], None));
    }

    #[test]
    fn count_of_a_table_beyond_the_bound_is_unknown() {
        assert_eq!(scan_count(0..SCAN_ROWS_MAX, |row| *row < 3), Some(3));
        assert_eq!(scan_count(0..=SCAN_ROWS_MAX, |row| *row < 3), None);
    }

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
