//! SVG charts. X coordinates are percentages and there is no `viewBox`, so a chart fills any width while its text keeps
//! its size.

use askama::Template;
use askama::filters::HtmlSafe;
use mpss_domain::{BusinessDay, Money};

use super::{Cell, Table};
use crate::lang::Lang;

/// Top and height of the area between the axes, in pixels.
const TOP: i128 = 26;
const HEIGHT: i128 = 150;
/// Approximate maximum number of steps on the y axis.
const STEPS: i128 = 4;
/// Maximum number of labels on the x axis, and their length in characters.
const LABELS_MAX: usize = 8;
const LABEL_CHARS_MAX: usize = 12;
/// Number of colours in the style sheet.
pub const COLOURS: usize = 6;

/// The unit of a chart's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// Amounts in fen, shown in yuan.
    Fen,
    /// Plain numbers.
    Count,
    /// Hundredths of a percent.
    Percent,
    /// Sizes in bytes.
    Bytes,
}

impl Unit {
    /// Formats a value in this unit.
    pub fn cell(self, value: i128) -> Cell {
        match self {
            Self::Fen => Cell::fen(value),
            Self::Count => Cell::count(value),
            Self::Percent => Cell::count(format!("{}.{}%", value / 100, value.abs() % 100 / 10)),
            Self::Bytes => Cell::count(mpss_client::byte_size(u64::try_from(value).unwrap_or_default())),
        }
    }
}

/// A name and one value for each position of the x axis. `None` leaves a gap.
pub type Series = (String, Vec<Option<i128>>);

/// A chart of stacked bars, with an optional line.
#[derive(Template)]
#[template(path = "console/chart.html")]
pub struct Chart {
    /// Description for screen readers.
    summary: String,
    unit: &'static str,
    /// CSS class and name of each series.
    legend: Vec<(String, String)>,
    /// Y coordinate and label of each grid line.
    ticks: Vec<(i128, String)>,
    zero: i128,
    columns: Vec<Column>,
    /// Width of a bar.
    width: String,
    table_name: &'static str,
    table: Table,
}

impl HtmlSafe for Chart {}

/// One position of the x axis.
struct Column {
    left: String,
    middle: String,
    /// Axis label, with the CSS class that hides it on narrow screens.
    label: Option<(String, &'static str)>,
    title: String,
    bars: Vec<Bar>,
    dot: Option<i128>,
    /// Previous point of the line.
    from: Option<(String, i128)>,
}

#[derive(Debug, PartialEq, Eq)]
struct Bar {
    series: usize,
    top: i128,
    height: i128,
}

/// A y axis that includes zero and has round steps.
#[derive(Debug, PartialEq, Eq)]
struct Axis {
    low: i128,
    high: i128,
    step: i128,
}

impl Axis {
    fn spanning(unit: Unit, values: impl Iterator<Item = i128>) -> Self {
        let (low, high) = values.fold((0, 0), |(low, high), value| (value.min(low), value.max(high)));
        let powers = if matches!(unit, Unit::Fen | Unit::Percent) { 2.. } else { 0.. };
        let mut round = powers.flat_map(|power| match unit {
            // Powers of two, from 1 MiB.
            Unit::Bytes => [20, 21, 22].map(|first| 1_i128 << (first + 3 * power)),
            _ => [1, 2, 5].map(|first| first * 10_i128.pow(power)),
        });
        let step = round.find(|step| step * STEPS >= high - low).expect("the sequence of steps is unbounded");
        let (low, high) = (low.div_euclid(step) * step, -(-high).div_euclid(step) * step);
        Self { low, high: high.max(low + step), step }
    }

    fn y(&self, value: i128) -> i128 {
        TOP + (self.high - value) * HEIGHT / (self.high - self.low)
    }

    /// Returns the size and the name of the largest multiple of `unit` that divides a step.
    fn scale(&self, lang: Lang, unit: Unit) -> (i128, &'static str) {
        let [large, medium, base] = match (unit, lang) {
            (Unit::Fen, Lang::Chinese) => [(10_000_000_000, "亿元"), (1_000_000, "万元"), (100, "元")],
            (Unit::Fen, Lang::English) => [(100_000_000, "million yuan"), (100_000, "thousand yuan"), (100, "yuan")],
            (Unit::Count, Lang::Chinese) => [(100_000_000, "亿"), (10_000, "万"), (1, "")],
            (Unit::Count, Lang::English) => [(1_000_000, "million"), (1_000, "thousand"), (1, "")],
            (Unit::Percent, _) => [(100, "%"); 3],
            (Unit::Bytes, _) => [(1 << 40, "TiB"), (1 << 30, "GiB"), (1 << 20, "MiB")],
        };
        [large, medium].into_iter().find(|(size, _)| self.step >= *size).unwrap_or(base)
    }
}

/// Returns the series number and both ends of each bar at `index`. Positive and negative values stack apart.
fn stack(bars: &[Series], index: usize) -> Vec<(usize, i128, i128)> {
    let mut ends = [0, 0];
    let values = bars.iter().enumerate().filter_map(|(series, (_, all))| Some((series, (*all.get(index)?)?)));
    let stacked = values.filter(|(_, value)| *value != 0).map(|(series, value)| {
        let end = &mut ends[usize::from(value < 0)];
        *end += value;
        (series, *end - value, *end)
    });
    stacked.collect()
}

impl Chart {
    /// Charts amounts by day, starting at `first`: one series as bars, and a second, if there is one, as a line.
    pub fn by_day(lang: Lang, first: BusinessDay, series: &[(&'static str, Vec<Option<Money>>)]) -> Self {
        let fen = |all: &[Option<Money>]| all.iter().map(|money| money.map(|money| money.as_fen().into())).collect();
        let mut all = series.iter().map(|(name, all)| ((*name).to_owned(), fen(all)));
        let (bars, line): (Option<Series>, _) = (all.next(), all.next());
        let days = (first.0..).take(bars.as_ref().map_or(0, |(_, all)| all.len()));
        let labels: Vec<_> = days.map(|day| BusinessDay(day).to_string()).collect();
        Self::new(lang, Unit::Fen, (lang.t("日期", "Date"), &labels), bars.as_slice(), line.as_ref())
    }

    /// Charts up to [`COLOURS`] series as stacked `bars`, and a `line`, over an x axis with a name and labels.
    pub fn new(
        lang: Lang,
        unit: Unit,
        (axis_name, labels): (&str, &[String]),
        bars: &[Series],
        line: Option<&Series>,
    ) -> Self {
        let (count, series) = (labels.len(), || bars.iter().chain(line));
        let point = |index: usize| *line?.1.get(index)?;
        let ends = (0..count).flat_map(|index| stack(bars, index).into_iter().map(|(.., end)| end).chain(point(index)));
        let axis = Axis::spanning(unit, ends);
        // A few bars keep a moderate width.
        let at = |tenths: usize| {
            let part = tenths * 1_000 / count.max(LABELS_MAX);
            format!("{}.{:02}%", part / 100, part % 100)
        };
        let (every, dot) = (count.div_ceil(LABELS_MAX), |index| point(index).map(|value| axis.y(value)));

        let mut table = Table::new([axis_name].into_iter().chain(series().map(|(name, _)| name.as_str())));
        let (mut columns, mut last) = (Vec::new(), "—".to_owned());
        for (index, label) in labels.iter().enumerate() {
            let values = || series().map(|(name, all)| (name, all.get(index).copied().flatten().map(|n| unit.cell(n))));
            let known: Vec<_> =
                values().filter_map(|(name, cell)| Some(format!("{name} {}", cell?.plain_text()))).collect();
            let title = format!("{label} {}", known.join(", "));
            if !known.is_empty() {
                last.clone_from(&title);
                table.row([Cell::text(label)].into_iter().chain(values().map(|(_, cell)| cell.unwrap_or_default())));
            }
            let bar = |(series, from, to)| {
                let (from, to): (i128, i128) = (axis.y(from), axis.y(to));
                Bar { series: series % COLOURS, top: from.min(to), height: (to - from).abs().max(1) }
            };
            let back = count - 1 - index;
            let class = if back.is_multiple_of(2 * every) { "" } else { "minor" };
            columns.push(Column {
                left: at(index * 10 + 1),
                middle: at(index * 10 + 5),
                label: back.is_multiple_of(every).then(|| (short(label), class)),
                title,
                bars: stack(bars, index).into_iter().map(bar).collect(),
                dot: dot(index),
                from: index.checked_sub(1).and_then(|before| Some((at(before * 10 + 5), dot(before)?))),
            });
        }

        let names = series().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(" / ");
        let legend = bars.iter().enumerate().map(|(index, (name, _))| (format!("s{}", index % COLOURS), name.clone()));
        let (size, unit) = axis.scale(lang, unit);
        let ticks = (axis.low / axis.step..=axis.high / axis.step).map(|steps| steps * axis.step);
        Self {
            summary: lang.t(format!("{names}。最后一项：{last}"), format!("{names}. Last: {last}")),
            unit,
            legend: legend.chain(line.map(|(name, _)| ("line".to_owned(), name.clone()))).collect(),
            ticks: ticks.map(|value| (axis.y(value), (value / size).to_string())).collect(),
            zero: axis.y(0),
            columns,
            width: at(8),
            table_name: lang.t("数据表", "Data table"),
            table,
        }
    }
}

/// Shortens a label for the x axis: a date to month and day, and a date with a time to the time.
fn short(label: &str) -> String {
    match label.split_at_checked("2026-11-23".len()) {
        Some((day, "")) if day.parse::<BusinessDay>().is_ok() => day[5..].to_owned(),
        Some((day, time)) if day.parse::<BusinessDay>().is_ok() => time.trim().to_owned(),
        _ => label.chars().take(LABEL_CHARS_MAX).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn axis_spans_zero_and_all_amounts_in_round_steps() {
        let axis = |amounts: &[i128]| Axis::spanning(Unit::Fen, amounts.iter().copied());
        assert_eq!(axis(&[]), Axis { low: 0, high: 100, step: 100 });
        assert_eq!(axis(&[1_701, -1_299]), Axis { low: -2_000, high: 2_000, step: 1_000 });
        assert_eq!(axis(&[-50]), Axis { low: -100, high: 0, step: 100 });
        let widest = axis(&[i64::MIN.into(), i64::MAX.into()]);
        assert_eq!((widest.y(widest.high), widest.y(widest.low)), (TOP, TOP + HEIGHT));
    }

    #[test]
    fn negative_bar_is_below_axis_and_missing_day_has_none() {
        let amounts = vec![Some(Money::yuan(20_000)), None, Some(Money::yuan(-20_000))];
        let chart = Chart::by_day(Lang::Chinese, BusinessDay(20_000), &[("余额", amounts)]);
        let bars: Vec<_> =
            chart.columns.iter().map(|column| column.bars.first().map(|bar| (bar.top, bar.height))).collect();
        assert_eq!(bars, [Some((TOP, HEIGHT / 2)), None, Some((chart.zero, HEIGHT / 2))]);
        assert_eq!((chart.unit, chart.ticks[0].1.as_str()), ("万元", "-2"));
        assert!(chart.summary.ends_with("-¥20,000.00"), "{}", chart.summary);
    }

    #[test]
    fn stacked_bars_fit_the_axis_together() {
        let series = [3, 1].map(|value| (String::new(), vec![Some(value)]));
        let chart = Chart::new(Lang::English, Unit::Count, ("", &[String::new()]), &series, None);
        let upper = Bar { series: 1, top: TOP, height: HEIGHT / 4 };
        assert_eq!(chart.columns[0].bars, [Bar { series: 0, top: TOP + upper.height, height: 113 }, upper]);
    }
}
