//! Pages of figures, put together from blocks: tables, facts, plots and forms. One template draws them all, so that each fits
//! every screen from 240 pixels up and none can forget a form's token.

use askama::Template;
use axum::response::Response;
use mpss_channels::http::ApiProblem;

use crate::page::Page;
use crate::paging::Paged;
use crate::visit::Visit;

mod cell;
mod form;
mod plot;

pub(crate) use cell::{Cell, Table, Tone};
use form::Input;
pub(crate) use form::{Field, Form};
pub(crate) use plot::Plot;

/// Rows of a list on one page; a form can name each of them.
pub(crate) const ROWS: usize = 50;

/// A part of a page.
enum Block {
    Heading(String),
    /// A paragraph with its class.
    Text(&'static str, String),
    Figures(Vec<(&'static str, Cell)>),
    Facts(Vec<(&'static str, Cell)>),
    /// Things to do or to know, each with what stands at its end.
    List(Vec<(Cell, Cell)>),
    Table(Table),
    Plot(Box<Plot>),
    Form(Box<Form>),
    Links(Vec<Cell>),
    /// Its label, and how much of how much is done when that is known.
    Progress(String, Option<(u64, u64)>),
    Pages(Paged<()>),
}

#[derive(Template)]
#[template(path = "portal/sheet/sheet.html")]
struct Drawn {
    p: Page,
    blocks: Vec<Block>,
}

/// A page being put together.
pub(crate) struct Sheet<'a> {
    visit: &'a Visit,
    title: String,
    path: String,
    blocks: Vec<Block>,
    refresh: bool,
}

impl<'a> Sheet<'a> {
    /// An empty page that can be asked for again at `path`.
    pub(crate) fn new(visit: &'a Visit, title: &str, path: &str) -> Self {
        Self { visit, title: title.to_owned(), path: path.to_owned(), blocks: Vec::new(), refresh: false }
    }

    pub(crate) fn heading(&mut self, text: &str) {
        self.blocks.push(Block::Heading(text.to_owned()));
    }

    /// An explanation in small print.
    pub(crate) fn hint(&mut self, text: &str) {
        self.blocks.push(Block::Text("soft", text.to_owned()));
    }

    /// Something that the reader should not miss.
    pub(crate) fn note(&mut self, text: &str) {
        self.blocks.push(Block::Text("note", text.to_owned()));
    }

    /// Something that is wrong.
    pub(crate) fn warning(&mut self, text: &str) {
        self.blocks.push(Block::Text("trouble", text.to_owned()));
    }

    /// Says that there is nothing to show.
    pub(crate) fn nothing(&mut self, text: &str) {
        self.blocks.push(Block::Text("card nothing", text.to_owned()));
    }

    /// The few figures that the page is about, in large print.
    pub(crate) fn figures(&mut self, figures: Vec<(&'static str, Cell)>) {
        self.blocks.push(Block::Figures(figures));
    }

    /// Facts with their names; those that say nothing are left out.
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

    /// A table, or `nothing` when it has no rows.
    pub(crate) fn table_or(&mut self, table: Table, nothing: &str) {
        if table.is_empty() { self.nothing(nothing) } else { self.table(table) }
    }

    /// A table under its heading; neither when it has no rows.
    pub(crate) fn section(&mut self, heading: &str, table: Table) {
        if !table.is_empty() {
            self.heading(heading);
            self.table(table);
        }
    }

    pub(crate) fn plot(&mut self, plot: Plot) {
        self.blocks.push(Block::Plot(Box::new(plot)));
    }

    pub(crate) fn form(&mut self, form: Form) {
        self.blocks.push(Block::Form(Box::new(form)));
    }

    pub(crate) fn links(&mut self, links: Vec<Cell>) {
        self.blocks.push(Block::Links(links));
    }

    /// A bar for work under way; the page is looked at again by itself.
    pub(crate) fn progress(&mut self, label: String, done_of: Option<(u64, u64)>) {
        self.refresh = true;
        self.blocks.push(Block::Progress(label, done_of));
    }

    /// The part of `items` that the address asks for, and what [`Sheet::pages`] needs.
    pub(crate) fn part_of<T>(&self, items: Vec<T>) -> (Vec<T>, Paged<()>) {
        let Paged { items, page, pages, before, after } = self.visit.paged(&self.path, items, ROWS);
        (items, Paged { items: Vec::new(), page, pages, before, after })
    }

    /// Links to the other parts of a long list.
    pub(crate) fn pages(&mut self, paged: Paged<()>) {
        self.blocks.push(Block::Pages(paged));
    }

    /// The page as the answer, with what was refused above it.
    pub(crate) fn shown(self, why: Option<&ApiProblem>) -> Response {
        let (mut p, status) = self.visit.page_with(&self.title, &self.path, why);
        p.refresh = self.refresh && why.is_none();
        self.visit.shows(status, &Drawn { p, blocks: self.blocks })
    }
}
