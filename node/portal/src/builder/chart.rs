//! SVG charts of daily amounts. X coordinates are percentages and there is no `viewBox`, so a chart fills any width
//! while its text keeps its size.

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

/// A bar chart of daily amounts, with an optional line for a second series.
#[derive(Template)]
#[template(path = "console/chart.html")]
pub(crate) struct Chart {
    /// Description for screen readers.
    summary: String,
    unit: &'static str,
    /// Series names.
    names: Vec<&'static str>,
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

/// One day.
struct Column {
    left: String,
    middle: String,
    /// Axis label, with the CSS class that hides it on narrow screens.
    label: Option<(String, &'static str)>,
    title: String,
    /// Top and height.
    bar: Option<(i128, i128)>,
    dot: Option<i128>,
    /// Previous point of the line.
    from: Option<(String, i128)>,
}

/// A y axis in fen that includes zero and has round steps.
#[derive(Debug, PartialEq, Eq)]
struct Axis {
    low: i128,
    high: i128,
    step: i128,
}

impl Axis {
    fn spanning(amounts: impl Iterator<Item = i128>) -> Self {
        let (low, high) = amounts.fold((0, 0), |(low, high), fen| (fen.min(low), fen.max(high)));
        let mut round = (2..).flat_map(|power| [1, 2, 5].map(|first| first * 10_i128.pow(power)));
        let step = round.find(|step| step * STEPS >= high - low).expect("the sequence of steps is unbounded");
        let (low, high) = (low.div_euclid(step) * step, -(-high).div_euclid(step) * step);
        Self { low, high: high.max(low + step), step }
    }

    fn y(&self, fen: i128) -> i128 {
        TOP + (self.high - fen) * HEIGHT / (self.high - self.low)
    }

    /// Returns the size in fen and the name of the largest unit that divides a step.
    fn unit(&self, lang: Lang) -> (i128, &'static str) {
        let units = match lang {
            Lang::Chinese => [(10_000_000_000, "亿元"), (1_000_000, "万元")],
            Lang::English => [(100_000_000, "million yuan"), (100_000, "thousand yuan")],
        };
        units.into_iter().find(|(fen, _)| self.step >= *fen).unwrap_or((100, lang.t("元", "yuan")))
    }
}

impl Chart {
    /// Charts one or two named series, with one amount per day starting at `first`. `None` leaves a gap.
    pub(crate) fn by_day(lang: Lang, first: BusinessDay, series: &[(&'static str, Vec<Option<Money>>)]) -> Self {
        let fen = |money: Money| i128::from(money.as_fen());
        let axis = Axis::spanning(series.iter().flat_map(|(_, all)| all.iter().flatten().copied().map(fen)));
        let (unit_fen, unit) = axis.unit(lang);
        let names: Vec<_> = series.iter().map(|(name, _)| *name).collect();
        let days = series.first().map_or(0, |(_, all)| all.len());
        let at = |tenths: usize| {
            let part = tenths * 1_000 / days.max(1);
            format!("{}.{:02}%", part / 100, part % 100)
        };
        let amount = |of: usize, index: usize| series.get(of).and_then(|(_, all)| *all.get(index)?);

        let mut table = Table::new([lang.t("日期", "Date")].into_iter().chain(names.iter().copied()));
        let (mut columns, mut newest) = (Vec::new(), None);
        for (index, day) in (first.0..).map(BusinessDay).take(days).enumerate() {
            let cells: Vec<_> =
                (0..names.len()).map(|of| amount(of, index).map_or_else(Cell::default, Cell::money)).collect();
            let known = names.iter().zip(&cells).filter(|(_, cell)| !cell.is_empty());
            let known: Vec<_> = known.map(|(name, cell)| format!("{name} {}", cell.plain_text())).collect();
            let title = format!("{day} {}", known.join(", "));
            if !known.is_empty() {
                newest = Some(title.clone());
                table.row([Cell::day(day)].into_iter().chain(cells));
            }
            let (back, dot) = (days - 1 - index, |index| amount(1, index).map(|money| axis.y(fen(money))));
            let class = if back.is_multiple_of(14) || days <= 14 { "" } else { "minor" };
            columns.push(Column {
                left: at(index * 10 + 1),
                middle: at(index * 10 + 5),
                label: back.is_multiple_of(7).then(|| (day.to_string().split_off(5), class)),
                title,
                bar: amount(0, index).map(|money| {
                    let (end, zero) = (axis.y(fen(money)), axis.y(0));
                    (end.min(zero), (end - zero).abs().max(1))
                }),
                dot: dot(index),
                from: index.checked_sub(1).and_then(|before| Some((at(before * 10 + 5), dot(before)?))),
            });
        }

        let (series_names, newest) = (names.join(" / "), newest.unwrap_or_else(|| "—".to_owned()));
        let ticks = (axis.low / axis.step..=axis.high / axis.step).map(|steps| steps * axis.step);
        Self {
            summary: lang.t(
                format!("{series_names}，近 {days} 天。最新：{newest}"),
                format!("{series_names} over {days} days. Latest: {newest}"),
            ),
            unit,
            names,
            ticks: ticks.map(|fen| (axis.y(fen), (fen / unit_fen).to_string())).collect(),
            zero: axis.y(0),
            columns,
            width: at(8),
            table_name: lang.t("数据表", "Data table"),
            table,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn axis_spans_zero_and_all_amounts_in_round_steps() {
        let axis = |amounts: &[i128]| Axis::spanning(amounts.iter().copied());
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
        let bars: Vec<_> = chart.columns.iter().map(|column| column.bar).collect();
        assert_eq!(bars, [Some((TOP, HEIGHT / 2)), None, Some((chart.zero, HEIGHT / 2))]);
        assert_eq!((chart.unit, chart.ticks[0].1.as_str()), ("万元", "-2"));
        assert!(chart.summary.ends_with("-¥20,000.00"), "{}", chart.summary);
    }
}
