//! Formatted values for tables, lists and key figures.

use askama::Template;
use askama::filters::HtmlSafe;
use mpss_domain::BusinessDay;
use mpss_values::{Timestamp, YuanSum};

use crate::labels::{Tone, label};
use crate::lang::Lang;
use crate::layout::{china_time, yuan};

/// Number of lines of a caption that are visible at first.
const LINES_SHOWN: usize = 5;

/// A formatted value.
#[derive(Debug, Clone, Default, Template)]
#[template(path = "console/cell.html")]
pub struct Cell {
    text: String,
    link: Option<String>,
    /// Small text below the value.
    caption: String,
    /// The lines of the caption, if it is a list.
    lines: Vec<String>,
    /// The label that reveals the lines after [`LINES_SHOWN`].
    more: String,
    badge: Option<Tone>,
    /// Aligned to the right.
    is_number: bool,
    /// Never wrapped.
    is_nowrap: bool,
    is_highlighted: bool,
    /// The parts of the text between backticks are commands or identifiers.
    has_code: bool,
    /// The value to sort by, if the text does not begin with it.
    sort_key: Option<i128>,
    /// Length of a bar below the value, in percent.
    share: Option<i128>,
    /// Value of the row's checkbox, if it has one.
    checkbox: Option<String>,
    /// HTML of the forms that apply to this row.
    forms: String,
}

impl HtmlSafe for Cell {}

impl Cell {
    /// A plain text.
    pub fn text(text: impl ToString) -> Self {
        Self { text: text.to_string(), ..Self::default() }
    }

    /// A text whose parts between backticks are commands or identifiers.
    pub fn with_code(text: impl ToString) -> Self {
        Self { has_code: true, ..Self::text(text) }
    }

    /// An optional value; empty for `None`.
    pub fn maybe(text: Option<impl ToString>) -> Self {
        text.map_or_else(Self::default, Self::text)
    }

    /// A number, aligned to the right.
    pub fn count(count: impl ToString) -> Self {
        Self { is_number: true, is_nowrap: true, ..Self::text(count) }
    }

    /// An amount in fen, shown in yuan.
    pub fn fen(fen: i128) -> Self {
        Self::yuan(YuanSum(fen))
    }

    /// A duration in ms, as [`Lang::duration`] rounds it.
    pub fn duration(lang: Lang, ms: u64) -> Self {
        Self { sort_key: Some(ms.into()), ..Self::count(lang.duration(ms)) }
    }

    /// Like [`Cell::duration`], without rounding.
    pub fn exact_duration(lang: Lang, ms: u64) -> Self {
        Self { sort_key: Some(ms.into()), ..Self::count(lang.exact_duration(ms)) }
    }

    /// A short text that is never wrapped.
    pub fn nowrap(text: impl ToString) -> Self {
        Self { is_nowrap: true, ..Self::text(text) }
    }

    /// A business day.
    pub fn day(day: BusinessDay) -> Self {
        Self::nowrap(day)
    }

    /// A badge in the colour of `tone`.
    pub fn badge(text: &str, tone: Tone) -> Self {
        Self { badge: Some(tone), ..Self::text(text) }
    }

    /// A badge for a status as the API spells it.
    pub fn status(lang: Lang, status: &str) -> Self {
        Self::badge(label(lang, status), Tone::of(status))
    }

    /// An amount, shown in yuan.
    pub fn yuan(amount: impl Into<YuanSum>) -> Self {
        Self::count(yuan(amount))
    }

    /// An amount; empty if it is zero.
    pub fn yuan_if_any(amount: impl Into<YuanSum>) -> Self {
        match amount.into() {
            YuanSum(0) => Self::count(""),
            amount => Self::yuan(amount),
        }
    }

    /// A time, shown in China Standard Time.
    pub fn time(time: impl Into<Timestamp>) -> Self {
        Self::nowrap(china_time(time, 19))
    }

    /// Rendered forms; `html` is written without escaping.
    pub(super) fn forms(html: String) -> Self {
        Self { forms: html, ..Self::default() }
    }

    /// Makes the value a link.
    pub fn link(self, link: impl Into<String>) -> Self {
        Self { link: Some(link.into()), ..self }
    }

    /// Makes the value a link if there is one.
    pub fn link_if(self, link: Option<String>) -> Self {
        Self { link, ..self }
    }

    /// Adds small text below the value.
    pub fn caption(self, caption: impl ToString) -> Self {
        Self { caption: caption.to_string(), ..self }
    }

    /// Adds small lines below the value. The user expands a long list to see its end.
    pub fn lines(self, lang: Lang, lines: Vec<String>) -> Self {
        let rest = lines.len().saturating_sub(LINES_SHOWN);
        let more = lang.t(format!("展开其余 {rest} 项"), format!("Show {rest} more"));
        Self { caption: lines.join("; "), lines, more, ..self }
    }

    /// Returns the lines that are visible at first, and the others.
    fn split_lines(&self) -> (&[String], &[String]) {
        self.lines.split_at(self.lines.len().min(LINES_SHOWN))
    }

    /// Highlights the value if `is_highlighted`.
    pub fn highlighted(self, is_highlighted: bool) -> Self {
        Self { is_highlighted, ..self }
    }

    /// Adds a bar that shows `part` as a share of `whole`.
    pub fn share(self, part: i128, whole: i128) -> Self {
        Self { share: (100 * part).checked_div(whole).map(|percent| percent.clamp(0, 100)), ..self }
    }

    /// Adds a checkbox that submits `id` in the field `id`.
    pub fn selectable(self, id: impl ToString) -> Self {
        Self { checkbox: Some(id.to_string()), ..self }
    }

    /// Returns the value as plain text.
    pub fn plain_text(&self) -> String {
        if self.has_code { self.text.replace('`', "") } else { self.text.clone() }
    }

    pub(super) fn plain_caption(&self) -> &str {
        &self.caption
    }

    /// Returns a count or an amount without grouping and currency sign.
    pub(super) fn plain_number(&self) -> Option<String> {
        let plain = self.is_number.then(|| self.text.replace(['¥', ','], ""))?;
        plain.replacen('.', "", 1).parse::<i128>().is_ok().then_some(plain)
    }

    /// Returns the first number of a numeric cell without its decimal point, for comparing the cells of one column.
    pub(super) fn number(&self) -> Option<i128> {
        if self.sort_key.is_some() {
            return self.sort_key;
        }
        self.text.split(' ').next().filter(|_| self.is_number)?.replace(['¥', ',', '.', '%'], "").parse().ok()
    }

    pub(super) const fn is_number(&self) -> bool {
        self.is_number
    }

    pub(super) const fn has_forms(&self) -> bool {
        !self.forms.is_empty()
    }

    /// Returns true if the cell has no text, caption or form.
    pub fn is_empty(&self) -> bool {
        self.text.is_empty() && self.caption.is_empty() && self.forms.is_empty()
    }
}
