//! Tables, and lists that can be sorted, paged and exported.

use askama::Template;
use askama::filters::HtmlSafe;
use mpss_domain::BusinessDay;
use mpss_formats::csv;

use super::Cell;
use crate::lang::Lang;
use crate::request::PageRequest;

/// Rows per page. Must stay below the field limit of a form, which may list every row.
pub const ROWS: usize = 50;

/// A table. On a narrow screen each row becomes a card of headings and values.
#[derive(Debug, Default, Template)]
#[template(path = "console/table.html")]
pub struct Table {
    headings: Vec<String>,
    rows: Vec<Vec<Cell>>,
    /// The last row is a total.
    has_total: bool,
    /// Columns stay side by side on narrow screens.
    stays_wide: bool,
    /// `None` unless the table is the list of its page.
    listing: Option<Box<Listing>>,
}

impl HtmlSafe for Table {}

/// The controls of a list.
#[derive(Debug)]
struct Listing {
    lang: Lang,
    /// The rows shown, and their total number.
    summary: String,
    sort: Option<Sort>,
    /// The URL without its order and page, ready for another parameter.
    unsorted: String,
    export: Option<String>,
    before: Option<String>,
    after: Option<String>,
}

/// The order of a list. The parameter `sort` is the column's number, from 1, and is negative for a descending order.
#[derive(Debug, Clone, Copy)]
struct Sort {
    column: usize,
    is_descending: bool,
}

impl Sort {
    fn parse(text: &str) -> Option<Self> {
        let column = text.trim_start_matches('-').parse::<usize>().ok()?.checked_sub(1)?;
        Some(Self { column, is_descending: text.starts_with('-') })
    }

    fn apply(self, rows: &mut [Vec<Cell>]) {
        rows.sort_by_cached_key(|row| row.get(self.column).map(|cell| (cell.number(), cell.plain_text())));
        if self.is_descending {
            rows.reverse();
        }
    }
}

struct Column<'a> {
    heading: &'a str,
    is_number: bool,
    /// The value of `aria-sort`, if the list is sorted by this column.
    order: Option<&'static str>,
    sort_link: Option<String>,
}

impl Column<'_> {
    /// Returns `true` if the heading is a date, which must not wrap at its hyphens.
    fn is_day(&self) -> bool {
        self.heading.split(' ').next().is_some_and(|first| first.parse::<BusinessDay>().is_ok())
    }
}

impl Table {
    /// Creates a table without rows.
    pub fn new(headings: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { headings: headings.into_iter().map(Into::into).collect(), ..Self::default() }
    }

    /// Creates a table of changes, each with its name, its old value and its new value. If none has an old value, that
    /// column is left out.
    pub fn of_changes(lang: Lang, changes: impl IntoIterator<Item = [Cell; 3]>) -> Self {
        let changes: Vec<_> = changes.into_iter().collect();
        let table = if changes.iter().all(|[_, before, _]| before.is_empty()) {
            let rows = changes.into_iter().map(|[name, _, after]| [name, after]);
            Self::new(lang.t(["项目", "内容"], ["Item", "Value"])).with_rows(rows)
        } else {
            Self::new(lang.t(["项目", "变更前", "变更后"], ["Item", "Before", "After"])).with_rows(changes)
        };
        table.side_by_side()
    }

    /// Makes this the list of the page at `path`, and adds the rows that the request selects by `sort`, `page` and
    /// `format`. `row` is called for every item only if the list is sorted or exported.
    pub(super) fn listing<T, R: IntoIterator<Item = Cell>>(
        mut self,
        request: &PageRequest,
        path: &str,
        items: Vec<T>,
        mut row: impl FnMut(T) -> R,
    ) -> Self {
        let (count, sort) = (items.len(), Sort::parse(request.query.get("sort")));
        let paged = request.paged(path, vec![(); count], ROWS);
        let (first, shown) =
            if request.wants_csv() { (0, count) } else { ((paged.page - 1) * ROWS, paged.items.len()) };
        let cells = |item| row(item).into_iter().collect::<Vec<_>>();
        self.rows = if let Some(sort) = sort {
            let mut all: Vec<_> = items.into_iter().map(cells).collect();
            sort.apply(&mut all);
            all.into_iter().skip(first).take(shown).collect()
        } else {
            items.into_iter().skip(first).take(shown).map(cells).collect()
        };
        let (from, to) = (first + 1, first + shown);
        self.listing = Some(Box::new(Listing {
            lang: request.lang,
            summary: request.t(format!("第 {from}–{to} 条，共 {count} 条"), format!("{from}–{to} of {count}")),
            sort,
            unsorted: request.link(path, &[("page", ""), ("sort", "-")]).trim_end_matches('-').to_owned(),
            export: Some(request.link(path, &[("page", ""), ("format", "csv")])),
            before: paged.before,
            after: paged.after,
        }));
        self
    }

    /// Replaces the export of a list by the one at `link`.
    pub fn exported_at(mut self, link: String) -> Self {
        if let Some(listing) = &mut self.listing {
            listing.export = Some(link);
        }
        self
    }

    /// Keeps the columns side by side, for comparing two or three of them.
    pub fn side_by_side(self) -> Self {
        Self { stays_wide: true, ..self }
    }

    /// Adds a row.
    pub fn row(&mut self, cells: impl IntoIterator<Item = Cell>) {
        self.rows.push(cells.into_iter().collect());
    }

    /// Returns the table with `rows` added.
    pub fn with_rows<R: IntoIterator<Item = Cell>>(mut self, rows: impl IntoIterator<Item = R>) -> Self {
        rows.into_iter().for_each(|cells| self.row(cells));
        self
    }

    /// Adds a total row, unless the table is empty.
    pub fn total(&mut self, cells: impl IntoIterator<Item = Cell>) {
        if !self.is_empty() {
            self.row(cells);
            self.has_total = true;
        }
    }

    /// Returns true if the table has no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns a list as CSV for a spreadsheet, or `None` if this is a plain table. Numbers have no grouping or
    /// currency sign, and the captions of a column get a column of their own.
    pub(super) fn to_csv(&self) -> Option<Vec<u8>> {
        let lang = self.listing.as_ref()?.lang;
        let mut columns = Vec::<(String, Vec<(String, bool)>)>::new();
        for (index, heading) in self.headings.iter().enumerate() {
            let cells = || self.rows.iter().map(|row| row.get(index).cloned().unwrap_or_default());
            if !cells().any(|cell| cell.has_forms()) {
                let value = |cell: Cell| cell.plain_number().map_or((cell.plain_text(), false), |text| (text, true));
                columns.push((heading.clone(), cells().map(value).collect()));
            }
            if cells().any(|cell| !cell.plain_caption().is_empty()) {
                let heading = format!("{heading}{}", lang.t("（备注）", " (note)"));
                columns.push((heading, cells().map(|cell| (cell.plain_caption().to_owned(), false)).collect()));
            }
        }
        let mut writer = csv::Writer::new(&columns.iter().map(|(heading, _)| heading.as_str()).collect::<Vec<_>>());
        for row in 0..self.rows.len() {
            let cells = columns.iter().map(|(_, values)| match &values[row] {
                (number, true) => csv::Cell::Plain(number),
                (text, false) => csv::Cell::Named(text),
            });
            writer.row(&cells.collect::<Vec<_>>());
        }
        // Spreadsheets need the byte order mark to detect UTF-8.
        Some(["\u{feff}".as_bytes(), &writer.take()].concat())
    }

    fn columns(&self) -> Vec<Column<'_>> {
        let columns = self.headings.iter().enumerate().map(|(index, heading)| {
            let any = |test: fn(&Cell) -> bool| self.rows.iter().any(|row| row.get(index).is_some_and(test));
            let is_number = !self.stays_wide && any(Cell::is_number);
            let listing = self.listing.as_ref().filter(|_| !any(Cell::has_forms));
            let sort = listing.and_then(|listing| listing.sort).filter(|sort| sort.column == index);
            let sign = if sort.map_or(is_number, |sort| !sort.is_descending) { "-" } else { "" };
            Column {
                heading,
                is_number,
                order: sort.map(|sort| if sort.is_descending { "descending" } else { "ascending" }),
                sort_link: listing.map(|listing| format!("{}{sign}{}", listing.unsorted, index + 1)),
            }
        });
        columns.collect()
    }
}
