//! Search and pagination of lists.

use super::request::PageRequest;

/// One page of a list.
pub struct ListPage<T> {
    /// The items on this page.
    pub items: Vec<T>,
    /// Page number, starting at 1.
    pub page: usize,
    /// Number of pages, at least 1.
    pub pages: usize,
    /// URL of the previous page.
    pub before: Option<String>,
    /// URL of the next page.
    pub after: Option<String>,
}

impl PageRequest {
    /// Returns the page of `items` selected by the query parameter `page`, with links under `path`.
    pub fn paged<T>(&self, path: &str, items: Vec<T>, rows: usize) -> ListPage<T> {
        let pages = items.len().div_ceil(rows).max(1);
        let page = self.query.get("page").parse::<usize>().unwrap_or(1).clamp(1, pages);
        let address = |page: usize| self.link(path, &[("page", &page.to_string())]);
        ListPage {
            items: items.into_iter().skip((page - 1) * rows).take(rows).collect(),
            page,
            pages,
            before: (page > 1).then(|| address(page - 1)),
            after: (page < pages).then(|| address(page + 1)),
        }
    }

    /// Returns `path` with the query of this request, in which `changes` are set last. An empty value removes one.
    pub fn link(&self, path: &str, changes: &[(&str, &str)]) -> String {
        let kept = self
            .query
            .without("lang")
            .filter(|(name, _)| *name != crate::notice::DONE && changes.iter().all(|(changed, _)| changed != name));
        let pairs = kept.chain(changes.iter().copied()).filter(|(_, value)| !value.is_empty());
        format!("{path}?{}", form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish())
    }

    /// Returns the page of this site at which the user continues after a sign-in.
    pub fn next_page(&self) -> Option<&str> {
        use crate::request::NEXT;
        self.form.local_path(NEXT).or_else(|| self.query.local_path(NEXT))
    }

    /// Returns true if the request asks for the page's list as a CSV file.
    pub fn wants_csv(&self) -> bool {
        self.query.get("format") == "csv"
    }

    /// Returns true if every word of the query parameter `q` occurs in one of `fields`, ignoring case.
    pub fn matches_search(&self, fields: &[&str]) -> bool {
        let fields: Vec<_> = fields.iter().map(|text| text.to_lowercase()).collect();
        let mut terms = self.query.get("q").split_whitespace().map(str::to_lowercase);
        terms.all(|word| fields.iter().any(|text| text.contains(&word)))
    }
}
