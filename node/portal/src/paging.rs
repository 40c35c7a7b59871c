//! Search and pagination of lists.

use super::request::PageRequest;

/// One page of a list.
pub(crate) struct ListPage<T> {
    pub(crate) items: Vec<T>,
    /// Page number, starting at 1.
    pub(crate) page: usize,
    pub(crate) pages: usize,
    /// URL of the previous page.
    pub(crate) before: Option<String>,
    /// URL of the next page.
    pub(crate) after: Option<String>,
}

impl PageRequest {
    /// Returns the page of `items` selected by the query parameter `page`, with links under `path`.
    pub(crate) fn paged<T>(&self, path: &str, items: Vec<T>, rows: usize) -> ListPage<T> {
        let pages = items.len().div_ceil(rows).max(1);
        let page = self.query.get("page").parse::<usize>().unwrap_or(1).clamp(1, pages);
        let address = |page: usize| {
            let others = self.query.without("page").filter(|(name, _)| *name != "lang");
            let mut query = form_urlencoded::Serializer::new(String::new());
            format!("{path}?{}", query.extend_pairs(others).append_pair("page", &page.to_string()).finish())
        };
        ListPage {
            items: items.into_iter().skip((page - 1) * rows).take(rows).collect(),
            page,
            pages,
            before: (page > 1).then(|| address(page - 1)),
            after: (page < pages).then(|| address(page + 1)),
        }
    }

    /// Returns true if every word of the query parameter `q` occurs in one of `fields`, ignoring case.
    pub(crate) fn matches_search(&self, fields: &[&str]) -> bool {
        let fields: Vec<_> = fields.iter().map(|text| text.to_lowercase()).collect();
        let mut terms = self.query.get("q").split_whitespace().map(str::to_lowercase);
        terms.all(|word| fields.iter().any(|text| text.contains(&word)))
    }
}
