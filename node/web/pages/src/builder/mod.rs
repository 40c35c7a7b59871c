//! Page builder for all staff pages: tables, key figures, charts and forms.
//!
//! One template renders every block, so each page fits screens from 240 pixels up, escapes its values, and carries the
//! CSRF token in each POST form.

use askama::Template;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use mpss_api::ApiProblem;
use mpss_diagrams::sequence::{Captions, Diagram};
use mpss_values::{ProvinceId, Yuan};

use crate::layout::{FormError, Layout, ResultBanner, status_of};
use crate::paging::ListPage;
use crate::request::{PageRequest, WORK_ORDER};
use crate::{navigation, notice};

mod cell;
mod chart;
mod field;
mod form;
mod history;
mod map;
mod table;

pub use crate::labels::Tone;
pub use cell::Cell;
pub use chart::{COLOURS, Chart, Series, Unit};
pub use field::Field;
pub(crate) use field::{Control, Row};
pub use form::Form;
use form::FormHtml;
pub use history::History;
pub(crate) use history::HistoryItem;
pub use map::{Flow, LinkState, ProvinceMap};
pub use table::{ROWS, Table};

/// A part of a page.
enum Block {
    Heading(String),
    /// CSS class and text of a paragraph.
    Text(&'static str, String),
    Figures(Vec<(&'static str, Cell)>),
    Facts(Vec<(&'static str, Cell)>),
    /// Items, each with a trailing value.
    List(Vec<(Cell, Cell)>),
    Table(Table),
    History(History),
    Chart(Box<Chart>),
    /// The HTML of a sequence diagram, whose texts are escaped.
    Diagram(String),
    Form(Box<Form>),
    Links(Vec<Cell>),
    /// Label, and completed and total units if known.
    Progress(String, Option<(u64, u64)>),
    Pages(ListPage<()>),
    Tabs(Vec<Tab>),
    Map(Box<ProvinceMap>),
    /// Each active filter, with the URL without it.
    Filters(Vec<(String, String)>),
    Codes(Vec<String>),
    Status(String),
    /// A result, its amount in yuan, and its status or error code.
    Outcome(ResultBanner, Option<Yuan>, String),
    /// Content of a QR code, and its label for screen readers.
    QrCode(String, &'static str),
    /// The URL of a picture, and its description.
    Picture(String, String),
    /// An error code.
    Refusal(String, Option<&'static str>),
    /// Starts a card with this element id.
    CardStart(String),
    /// Starts a card with a title, and optionally a link to its details.
    PanelStart(String, Option<String>),
    CardEnd,
    ColumnsStart,
    ColumnsEnd,
    ButtonRowStart,
    ButtonRowEnd,
}

/// A link to one of several lists on the same page.
pub struct Tab {
    /// The name of the list.
    pub label: &'static str,
    /// Number of rows in the list, if it is shown.
    pub count: Option<usize>,
    /// The URL of the list.
    pub link: String,
    /// True if the page shows this list.
    pub is_current: bool,
}

#[derive(Template)]
#[template(path = "console/page.html")]
struct PageHtml<'a> {
    p: Layout,
    buttons: Vec<(&'static str, String, bool)>,
    blocks: Vec<Block>,
    request_path: &'a str,
}

impl PageHtml<'_> {
    fn form_html<'a>(&'a self, form: &'a Form) -> FormHtml<'a> {
        FormHtml { p: &self.p, form, request_path: self.request_path }
    }
}

/// Builds a staff page from blocks.
pub struct PageBuilder<'a> {
    /// The request that the page answers.
    pub request: &'a PageRequest,
    /// The layout around the blocks.
    pub layout: Layout,
    /// Label and target of the links beside the title, and whether each is highlighted.
    buttons: Vec<(&'static str, String, bool)>,
    blocks: Vec<Block>,
}

impl<'a> PageBuilder<'a> {
    /// Starts an empty page. `path` is the path that reloads it with GET.
    pub fn new(request: &'a PageRequest, title: &str, path: &str) -> Self {
        let blocks = notice::text(request).map(Block::Status).into_iter().collect();
        Self { request, layout: request.layout(title, path), buttons: Vec::new(), blocks }
    }

    /// Highlights the sidebar's link to `path`, for a page that belongs to that link but is not below it.
    pub fn highlight(&mut self, path: &str) {
        for item in self.layout.sidebar.iter_mut().flat_map(|entry| &mut entry.pages) {
            item.is_current = item.path == path;
        }
    }

    /// Highlights the sidebar's link under which the page at `url` is.
    pub(crate) fn highlight_owner_of(&mut self, url: &str) {
        let paths = self.layout.sidebar.iter().flat_map(|entry| &entry.pages).map(|item| item.path);
        if let Some(path) = navigation::current(paths, url.split('?').next().unwrap_or(url)) {
            self.highlight(path);
        }
    }

    /// Starts the page at `path`, titled as in the sidebar.
    pub fn named(request: &'a PageRequest, path: &str) -> Self {
        Self::new(request, navigation::name(request.portal.contents.links.iter().copied(), request.lang, path), path)
    }

    /// Makes the page refresh its content every five seconds, if the browser runs scripts.
    pub const fn live(&mut self) {
        self.layout.is_live = true;
    }

    /// Places the panels that `content` adds side by side, as far as the screen allows.
    pub fn columns(&mut self, content: impl FnOnce(&mut Self)) {
        self.blocks.push(Block::ColumnsStart);
        content(self);
        self.blocks.push(Block::ColumnsEnd);
    }

    /// Shows the forms and links that `content` adds as buttons of equal style, in one row that wraps.
    pub fn button_row(&mut self, content: impl FnOnce(&mut Self)) {
        self.blocks.push(Block::ButtonRowStart);
        content(self);
        self.blocks.push(Block::ButtonRowEnd);
    }

    /// Adds a titled card around the blocks that `content` adds. `details` is the URL of a page with more.
    pub fn panel(&mut self, title: &str, details: Option<String>, content: impl FnOnce(&mut Self)) {
        self.blocks.push(Block::PanelStart(title.to_owned(), details));
        content(self);
        self.blocks.push(Block::CardEnd);
    }

    /// Adds a card with the element id `id` around the blocks that `content` adds.
    pub fn card(&mut self, id: &str, content: impl FnOnce(&mut Self)) {
        self.blocks.push(Block::CardStart(id.to_owned()));
        content(self);
        self.blocks.push(Block::CardEnd);
    }

    /// Adds links to the lists of this page.
    pub fn tabs(&mut self, tabs: Vec<Tab>) {
        self.blocks.push(Block::Tabs(tabs));
    }

    /// Adds a link that looks like a button beside the title. The first is highlighted.
    pub fn button(&mut self, label: &'static str, link: impl Into<String>) {
        self.buttons.push((label, link.into(), self.buttons.is_empty()));
    }

    /// Like [`PageBuilder::button`], but never highlighted.
    pub fn quiet_button(&mut self, label: &'static str, link: impl Into<String>) {
        self.buttons.push((label, link.into(), false));
    }

    /// Adds codes in a monospace font. Several are numbered, and a click selects a single one.
    pub fn codes(&mut self, codes: Vec<String>) {
        self.blocks.push(Block::Codes(codes));
    }

    /// Adds the result of the user's last action, which screen readers announce.
    pub fn status(&mut self, text: String) {
        self.blocks.push(Block::Status(text));
    }

    /// Adds a result that can be read from a distance, with its `amount` in yuan. `status` is a status or an error code
    /// of the API. A page has one such result.
    pub fn outcome(&mut self, result: ResultBanner, amount: Option<Yuan>, status: &str) {
        self.blocks.push(Block::Outcome(result, amount, status.to_owned()));
    }

    /// Adds a QR code of `content`. `label` is for screen readers.
    pub fn qr_code(&mut self, content: String, label: &'static str) {
        self.blocks.push(Block::QrCode(content, label));
    }

    /// Adds the picture at `url`, which links to its full size.
    pub fn picture(&mut self, url: String, description: &str) {
        self.blocks.push(Block::Picture(url, description.to_owned()));
    }

    /// Adds the message for an error code, or `message` in its place.
    pub fn refusal(&mut self, code: &str, message: Option<&'static str>) {
        self.blocks.push(Block::Refusal(code.to_owned(), message));
    }

    /// Returns a table cell that holds the forms for one row.
    pub fn actions(&self, forms: &[Form]) -> Cell {
        let html = |form| FormHtml { p: &self.layout, form, request_path: &self.request.path }.to_string();
        Cell::forms(forms.iter().map(html).collect())
    }

    /// Adds a heading.
    pub fn heading(&mut self, text: &str) {
        self.blocks.push(Block::Heading(text.to_owned()));
    }

    /// Adds the main statement of the page, in large text.
    pub fn lead(&mut self, text: &str) {
        self.blocks.push(Block::Text("lead", text.to_owned()));
    }

    /// Adds a paragraph of plain text.
    pub fn paragraph(&mut self, text: &str) {
        self.blocks.push(Block::Text("", text.to_owned()));
    }

    /// Adds an explanation in small text.
    pub fn hint(&mut self, text: &str) {
        self.blocks.push(Block::Text("soft", text.to_owned()));
    }

    /// Adds a highlighted note.
    pub fn note(&mut self, text: &str) {
        self.blocks.push(Block::Text("note", text.to_owned()));
    }

    /// Adds a warning.
    pub fn warning(&mut self, text: &str) {
        self.blocks.push(Block::Text("alert", text.to_owned()));
    }

    /// Adds a warning that the provinces with these `codes` did not respond, if there are any.
    pub fn missing_provinces(&mut self, codes: &[ProvinceId]) {
        let request = self.request;
        let names: Vec<_> = codes.iter().map(|code| request.province_name(code)).collect();
        let names = names.join(request.t("、", ", "));
        if !names.is_empty() {
            self.warning(&request.t(
                format!("{names}暂无响应，本页缺少其记录。请稍后刷新。"),
                format!("No response from {names}, so this page lacks the records there. Reload it later."),
            ));
        }
    }

    /// Adds the link to the next page of a list of the API, if there is one.
    pub fn next_page(&mut self, cursor: Option<&str>) {
        let request = self.request;
        if let Some(link) = cursor.map(|cursor| request.link(&self.layout.here, &[("page", ""), ("cursor", cursor)])) {
            self.links(vec![Cell::text(request.t("下一页", "Next")).link(link)]);
        }
    }

    /// Adds one page of a filtered list, and the link to the next one. Shows `placeholder` only if there are no rows on
    /// any page.
    pub fn table_page(&mut self, table: Table, placeholder: &str, next_cursor: Option<&str>) {
        let request = self.request;
        let placeholder = match (request.query.non_empty("cursor"), next_cursor) {
            (_, Some(_)) => request.t(
                "已查找的记录中没有符合条件的，请到下一页继续查找。",
                "No match so far. The search continues on the next page.",
            ),
            (Some(_), None) => request.t("没有更多记录。", "There are no further records."),
            (None, None) => placeholder,
        };
        self.table_or(table, placeholder);
        self.next_page(next_cursor);
    }

    /// Warns if this page's list, with its sums, covers only the records between two cursors.
    pub fn warn_if_partial(&mut self, next_cursor: Option<&str>) {
        let request = self.request;
        if request.query.non_empty("cursor").or(next_cursor).is_some() {
            self.warning(request.t(
                "记录较多，本列表及合计只包含其中一部分。",
                "There are many records. This list and its totals cover only a part of them.",
            ));
        }
    }

    /// Adds the placeholder for an empty list.
    pub fn empty_state(&mut self, text: &str) {
        self.blocks.push(Block::Text("card nothing", text.to_owned()));
    }

    /// Adds key figures in large text.
    pub fn figures(&mut self, figures: Vec<(&'static str, Cell)>) {
        self.blocks.push(Block::Figures(figures));
    }

    /// Adds labelled values, omitting empty ones.
    pub fn facts(&mut self, mut facts: Vec<(&'static str, Cell)>) {
        facts.retain(|(_, cell)| !cell.is_empty());
        self.blocks.push(Block::Facts(facts));
    }

    /// Adds a list of items, each with a trailing value.
    pub fn list(&mut self, items: Vec<(Cell, Cell)>) {
        self.blocks.push(Block::List(items));
    }

    /// Adds a table.
    pub fn table(&mut self, table: Table) {
        self.blocks.push(Block::Table(table));
    }

    /// Adds a table, or `placeholder` if it has no rows.
    pub fn table_or(&mut self, table: Table, placeholder: &str) {
        if table.is_empty() { self.empty_state(placeholder) } else { self.table(table) }
    }

    /// Adds a heading and a table, unless the table has no rows.
    pub fn section(&mut self, heading: &str, table: Table) {
        if !table.is_empty() {
            self.heading(heading);
            self.table(table);
        }
    }

    /// Adds the history of a conversation.
    pub fn history(&mut self, history: History) {
        self.blocks.push(Block::History(history));
    }

    /// Adds a chart.
    pub fn chart(&mut self, chart: Chart) {
        self.blocks.push(Block::Chart(Box::new(chart)));
    }

    /// Adds a sequence diagram whose times are in ms since the Unix epoch.
    pub fn diagram(&mut self, diagram: &Diagram) {
        self.blocks.push(Block::Diagram(diagram.to_html_with(self.request.t(Captions::Chinese, Captions::English))));
    }

    /// Adds the map of provinces.
    pub fn map(&mut self, map: ProvinceMap) {
        self.blocks.push(Block::Map(Box::new(map)));
    }

    /// Adds a form. One that filters this page is followed by the active filters in words.
    pub fn form(&mut self, form: Form) {
        let form = form.hidden(WORK_ORDER, self.request.work_order());
        let filters = form.active_filters(self.request, &self.layout.here);
        self.blocks.push(Block::Form(Box::new(form)));
        if !filters.is_empty() {
            self.blocks.push(Block::Filters(filters));
        }
    }

    /// Adds a row of links.
    pub fn links(&mut self, links: Vec<Cell>) {
        self.blocks.push(Block::Links(links));
    }

    /// Adds a progress bar and makes the page reload itself.
    pub fn progress(&mut self, label: String, done_and_total: Option<(u64, u64)>) {
        self.layout.refresh = true;
        self.blocks.push(Block::Progress(label, done_and_total));
    }

    /// Fills `table` with a `row` for each of `items`, as the list of this page: the user can sort it by any column,
    /// page through it and export it as CSV. A page has one such list.
    pub fn listing<T, R: IntoIterator<Item = Cell>>(
        &self,
        table: Table,
        items: Vec<T>,
        row: impl FnMut(T) -> R,
    ) -> Table {
        table.listing(self.request, &self.layout.here, items, row)
    }

    /// Returns the requested page of `items`, and the argument for [`PageBuilder::pagination`].
    pub fn paginate<T>(&self, items: Vec<T>) -> (Vec<T>, ListPage<()>) {
        let ListPage { items, page, pages, before, after } = self.request.paged(&self.layout.here, items, ROWS);
        (items, ListPage { items: Vec::new(), page, pages, before, after })
    }

    /// Adds links to the previous and next page.
    pub fn pagination(&mut self, paged: ListPage<()>) {
        self.blocks.push(Block::Pages(paged));
    }

    /// Renders the page, with `problem` as its error and status.
    pub fn render(mut self, problem: Option<&ApiProblem>) -> Response {
        self.layout.keep_request_id(&self.request.form, problem);
        let error = problem.map(|problem| FormError::of(problem, self.request.lang));
        match self.request.unmasking_reason() {
            Some(Err(error)) if problem.is_none() => self.render_with(StatusCode::BAD_REQUEST, Some(error)),
            _ => self.render_with(status_of(problem), error),
        }
    }

    /// Renders the page with `status`, and with `error` above it and beside its field.
    pub fn render_with(mut self, status: StatusCode, error: Option<FormError>) -> Response {
        if let Some(file) = self.export().filter(|_| error.is_none()) {
            return file;
        }
        error.iter().for_each(|error| self.mark_submitted_form(error));
        self.layout.has_upload = self.blocks.iter().any(|block| matches!(block, Block::Form(form) if form.has_file()));
        let Layout { refresh, is_live, .. } = self.layout;
        let p =
            Layout { refresh: refresh && error.is_none(), is_live: is_live && error.is_none(), error, ..self.layout };
        let html = PageHtml { p, buttons: self.buttons, blocks: self.blocks, request_path: &self.request.path };
        self.request.render(status, &html)
    }

    /// Shows `error` in the form that has caused it.
    fn mark_submitted_form(&mut self, error: &FormError) {
        let request = self.request;
        let forms =
            self.blocks.iter_mut().filter_map(|block| if let Block::Form(form) = block { Some(form) } else { None });
        let mut forms: Vec<_> = forms
            .filter_map(|form| Some(((form.distance_to(request)?, !form.has_field(&error.field)), form)))
            .collect();
        forms.sort_by_key(|(rank, _)| *rank);
        // The input of one form must not appear in another that has the same target.
        let is_certain = forms.get(1).is_none_or(|second| second.0 != forms[0].0);
        if let Some((_, form)) = forms.first_mut() {
            self.layout.invalid_fields = form.refuse(request, error, is_certain);
        }
    }

    /// Returns the page's list as a CSV file, if the request asks for that.
    fn export(&self) -> Option<Response> {
        let mut tables = self.blocks.iter().filter_map(|block| match block {
            Block::Table(table) => Some(table),
            Block::Form(form) => form.table(),
            _ => None,
        });
        let file = tables.find_map(|table| self.request.wants_csv().then(|| table.to_csv())?)?;
        let name = format!("{}.csv", self.layout.here.trim_start_matches('/'));
        Some(self.request.attachment(([(CONTENT_TYPE, "text/csv; charset=utf-8")], file).into_response(), &name))
    }
}
