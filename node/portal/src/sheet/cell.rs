//! Cells, and tables of them.

use askama::Template;
use askama::filters::HtmlSafe;
use mpss_core::amount::YuanSum;
use mpss_domain::{BusinessDay, LogTime, Money};

use crate::page::{moment, yuan};
use crate::table::Lang;
use crate::words::{Tone, named};

/// One value as a page shows it.
#[derive(Debug, Clone, Default, Template)]
#[template(path = "portal/sheet/cell.html")]
pub(crate) struct Cell {
    text: String,
    link: Option<String>,
    /// Small print under it.
    below: String,
    badge: Option<Tone>,
    /// A number: it stands at the right.
    is_number: bool,
    /// Never broken over lines.
    is_whole: bool,
    is_marked: bool,
    /// The id for which it has a box to tick.
    pick: Option<String>,
    /// HTML of the forms that apply to this row.
    forms: String,
}

impl HtmlSafe for Cell {}

impl Cell {
    pub(crate) fn text(text: impl ToString) -> Self {
        Self { text: text.to_string(), ..Self::default() }
    }

    /// Nothing when there is no value.
    pub(crate) fn maybe(text: Option<impl ToString>) -> Self {
        text.map_or_else(Self::default, Self::text)
    }

    pub(crate) fn count(count: impl ToString) -> Self {
        Self { is_number: true, is_whole: true, ..Self::text(count) }
    }

    /// An amount in fen, shown in yuan.
    pub(crate) fn fen(fen: i128) -> Self {
        Self::count(yuan(&YuanSum(fen).to_string()))
    }

    pub(crate) fn money(money: Money) -> Self {
        Self::fen(money.as_fen().into())
    }

    /// An amount; nothing when it is zero.
    pub(crate) fn money_if_any(money: Money) -> Self {
        if money == Money::ZERO { Self::count("") } else { Self::money(money) }
    }

    pub(crate) fn day(day: BusinessDay) -> Self {
        Self { is_whole: true, ..Self::text(day) }
    }

    /// A moment in China's time, to the second.
    pub(crate) fn time(time: LogTime) -> Self {
        Self::timestamp(&time.to_string())
    }

    pub(crate) fn badge(text: &str, tone: Tone) -> Self {
        Self { badge: Some(tone), ..Self::text(text) }
    }

    /// A badge for a status as the API spells it.
    pub(crate) fn status(lang: Lang, status: &str) -> Self {
        Self::badge(named(lang, status), Tone::of(status))
    }

    /// An amount in yuan as the API spells it.
    pub(crate) fn yuan(amount: &str) -> Self {
        Self::count(yuan(amount))
    }

    /// An RFC 3339 timestamp, shown in China Standard Time.
    pub(crate) fn timestamp(time: &str) -> Self {
        Self::text(moment(time, 19))
    }

    /// Rendered forms; `html` is written without escaping.
    pub(super) fn forms(html: String) -> Self {
        Self { forms: html, ..Self::default() }
    }

    pub(crate) fn to(self, link: impl Into<String>) -> Self {
        Self { link: Some(link.into()), ..self }
    }

    pub(crate) fn over(self, below: impl ToString) -> Self {
        Self { below: below.to_string(), ..self }
    }

    /// Made to stand out, when `is_marked`.
    pub(crate) fn marked(self, is_marked: bool) -> Self {
        Self { is_marked, ..self }
    }

    /// With a box that sends `id` in the field `id` of its form.
    pub(crate) fn picked_as(self, id: impl ToString) -> Self {
        Self { pick: Some(id.to_string()), ..self }
    }

    /// What it says, to stand in a sentence.
    pub(crate) fn words(&self) -> String {
        self.text.clone()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.text.is_empty() && self.below.is_empty() && self.forms.is_empty()
    }
}

/// A table. On a narrow screen each row becomes a card, with the heads beside its values.
#[derive(Debug, Default, Template)]
#[template(path = "portal/sheet/table.html")]
pub(crate) struct Table {
    heads: Vec<String>,
    rows: Vec<Vec<Cell>>,
    /// Its last row is the sum of the others.
    has_total: bool,
    /// Its columns stay beside each other on any screen.
    stays_wide: bool,
}

impl HtmlSafe for Table {}

impl Table {
    pub(crate) fn new(heads: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { heads: heads.into_iter().map(Into::into).collect(), ..Self::default() }
    }

    /// For two or three columns that are read against each other.
    pub(crate) fn side_by_side(self) -> Self {
        Self { stays_wide: true, ..self }
    }

    pub(crate) fn row(&mut self, cells: impl IntoIterator<Item = Cell>) {
        self.rows.push(cells.into_iter().collect());
    }

    /// The last row; a table without rows has no total.
    pub(crate) fn total(&mut self, cells: impl IntoIterator<Item = Cell>) {
        if !self.is_empty() {
            self.row(cells);
            self.has_total = true;
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Each head, and whether its column is of numbers.
    fn columns(&self) -> Vec<(&str, bool)> {
        let is_number = |place| self.rows.iter().any(|row| row.get(place).is_some_and(|cell: &Cell| cell.is_number));
        self.heads
            .iter()
            .enumerate()
            .map(|(place, head)| (head.as_str(), !self.stays_wide && is_number(place)))
            .collect()
    }
}
