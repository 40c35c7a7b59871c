//! Page builder for all staff pages: tables, key figures, charts and forms.
//!
//! One template renders every block, so each page fits screens from 240 pixels up, escapes its values, and carries the
//! CSRF token in each POST form.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;

use crate::layout::{FormError, Layout, status_of};
use crate::paging::ListPage;
use crate::request::PageRequest;

mod cell;
mod chart;
mod form;

pub(crate) use crate::labels::Tone;
pub(crate) use cell::{Cell, Table};
pub(crate) use chart::Chart;
use form::FormHtml;
pub(crate) use form::{Field, Form};

/// Rows per page. Must stay below the field limit of a form, which may list every row.
pub(crate) const ROWS: usize = 50;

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
    Chart(Box<Chart>),
    Form(Box<Form>),
    Links(Vec<Cell>),
    /// Label, and completed and total units if known.
    Progress(String, Option<(u64, u64)>),
    Pages(ListPage<()>),
    Tabs(Vec<Tab>),
    /// Label and target of a link that looks like a button.
    Button(&'static str, &'static str),
    Codes(Vec<String>),
    Status(String),
    /// An error code.
    Refusal(String),
    /// Starts a card with this element id.
    CardStart(String),
    CardEnd,
}

/// A link to one of several lists on the same page.
pub(crate) struct Tab {
    pub(crate) label: &'static str,
    /// Number of rows in the list.
    pub(crate) count: usize,
    pub(crate) link: String,
    pub(crate) is_current: bool,
}

#[derive(Template)]
#[template(path = "console/page.html")]
struct PageHtml<'a> {
    p: Layout,
    blocks: Vec<Block>,
    request_path: &'a str,
}

impl PageHtml<'_> {
    fn form_html<'a>(&'a self, form: &'a Form) -> FormHtml<'a> {
        FormHtml { p: &self.p, form, request_path: self.request_path }
    }
}

/// Builds a staff page from blocks.
pub(crate) struct PageBuilder<'a> {
    request: &'a PageRequest,
    pub(crate) layout: Layout,
    blocks: Vec<Block>,
}

impl<'a> PageBuilder<'a> {
    /// Starts an empty page. `path` is the path that reloads it with GET.
    pub(crate) fn new(request: &'a PageRequest, title: &str, path: &str) -> Self {
        Self { request, layout: request.layout(title, path), blocks: Vec::new() }
    }

    /// Adds a card with the element id `id` around the blocks that `content` adds.
    pub(crate) fn card(&mut self, id: &str, content: impl FnOnce(&mut Self)) {
        self.blocks.push(Block::CardStart(id.to_owned()));
        content(self);
        self.blocks.push(Block::CardEnd);
    }

    pub(crate) fn tabs(&mut self, tabs: Vec<Tab>) {
        self.blocks.push(Block::Tabs(tabs));
    }

    /// Adds a link that looks like a button.
    pub(crate) fn button(&mut self, label: &'static str, link: &'static str) {
        self.blocks.push(Block::Button(label, link));
    }

    /// Adds a numbered list of codes in a monospace font.
    pub(crate) fn codes(&mut self, codes: Vec<String>) {
        self.blocks.push(Block::Codes(codes));
    }

    /// Adds the result of the user's last action, which screen readers announce.
    pub(crate) fn status(&mut self, text: String) {
        self.blocks.push(Block::Status(text));
    }

    /// Adds the message for an error code.
    pub(crate) fn refusal(&mut self, code: &str) {
        self.blocks.push(Block::Refusal(code.to_owned()));
    }

    /// Returns a table cell that holds the forms for one row.
    pub(crate) fn actions(&self, forms: &[Form]) -> Cell {
        let html = |form| FormHtml { p: &self.layout, form, request_path: &self.request.path }.to_string();
        Cell::forms(forms.iter().map(html).collect())
    }

    pub(crate) fn heading(&mut self, text: &str) {
        self.blocks.push(Block::Heading(text.to_owned()));
    }

    /// Adds an explanation in small text.
    pub(crate) fn hint(&mut self, text: &str) {
        self.blocks.push(Block::Text("soft", text.to_owned()));
    }

    /// Adds a highlighted note.
    pub(crate) fn note(&mut self, text: &str) {
        self.blocks.push(Block::Text("note", text.to_owned()));
    }

    /// Adds a warning.
    pub(crate) fn warning(&mut self, text: &str) {
        self.blocks.push(Block::Text("alert", text.to_owned()));
    }

    /// Adds the placeholder for an empty list.
    pub(crate) fn empty_state(&mut self, text: &str) {
        self.blocks.push(Block::Text("card nothing", text.to_owned()));
    }

    /// Adds key figures in large text.
    pub(crate) fn figures(&mut self, figures: Vec<(&'static str, Cell)>) {
        self.blocks.push(Block::Figures(figures));
    }

    /// Adds labelled values, omitting empty ones.
    pub(crate) fn facts(&mut self, mut facts: Vec<(&'static str, Cell)>) {
        facts.retain(|(_, cell)| !cell.is_empty());
        self.blocks.push(Block::Facts(facts));
    }

    pub(crate) fn list(&mut self, items: Vec<(Cell, Cell)>) {
        self.blocks.push(Block::List(items));
    }

    pub(crate) fn table(&mut self, table: Table) {
        self.blocks.push(Block::Table(table));
    }

    /// Adds a table, or `placeholder` if it has no rows.
    pub(crate) fn table_or(&mut self, table: Table, placeholder: &str) {
        if table.is_empty() { self.empty_state(placeholder) } else { self.table(table) }
    }

    /// Adds a heading and a table, unless the table has no rows.
    pub(crate) fn section(&mut self, heading: &str, table: Table) {
        if !table.is_empty() {
            self.heading(heading);
            self.table(table);
        }
    }

    pub(crate) fn chart(&mut self, chart: Chart) {
        self.blocks.push(Block::Chart(Box::new(chart)));
    }

    pub(crate) fn form(&mut self, form: Form) {
        self.blocks.push(Block::Form(Box::new(form)));
    }

    pub(crate) fn links(&mut self, links: Vec<Cell>) {
        self.blocks.push(Block::Links(links));
    }

    /// Adds a progress bar and makes the page reload itself.
    pub(crate) fn progress(&mut self, label: String, done_and_total: Option<(u64, u64)>) {
        self.layout.refresh = true;
        self.blocks.push(Block::Progress(label, done_and_total));
    }

    /// Returns the requested page of `items`, and the argument for [`PageBuilder::pagination`].
    pub(crate) fn paginate<T>(&self, items: Vec<T>) -> (Vec<T>, ListPage<()>) {
        let ListPage { items, page, pages, before, after } = self.request.paged(&self.layout.here, items, ROWS);
        (items, ListPage { items: Vec::new(), page, pages, before, after })
    }

    /// Adds links to the previous and next page.
    pub(crate) fn pagination(&mut self, paged: ListPage<()>) {
        self.blocks.push(Block::Pages(paged));
    }

    /// Renders the page, with `problem` as its error and status.
    pub(crate) fn render(self, problem: Option<&ApiProblem>) -> Response {
        let error = problem.map(|problem| FormError::of(problem, self.request.lang));
        self.render_with(status_of(problem), error)
    }

    /// Renders the page with `status`, and with `error` above it and beside its field.
    pub(crate) fn render_with(self, status: StatusCode, error: Option<FormError>) -> Response {
        let p = Layout { refresh: self.layout.refresh && error.is_none(), error, ..self.layout };
        self.request.render(status, &PageHtml { p, blocks: self.blocks, request_path: &self.request.path })
    }
}
