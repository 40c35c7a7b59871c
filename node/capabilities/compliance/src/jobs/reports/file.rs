//! Writes the CSV file of a report. The file has no time of writing, so equal inputs give equal bytes.

use std::sync::Arc;

use mpss_client::compliance::reports::RegulatorReportTotal;
use mpss_client::yuan;
use mpss_core::statistics::query::Summary;
use mpss_domain::accounting::days::custody::Coverage;
use mpss_domain::accounts::Tier;
use mpss_domain::compliance::reports::MonthFigures;
use mpss_domain::statistics::{Measure, Measures};
use mpss_domain::{BusinessDay, Month, ProvinceId, State};
use mpss_formats::china_time;
use mpss_formats::csv::{Cell, Writer};

use super::flows::{Flow, Flows, Sum};

/// Each item of the statistics, with the measures of its count and its amount.
const MEASURES: [(&str, Option<Measure>, Option<Measure>); 6] = [
    ("delivered", Some(Measure::Orders), Some(Measure::Amount)),
    ("rejected", Some(Measure::Rejected), None),
    ("reversed", None, Some(Measure::Reversed)),
    ("refunded", None, Some(Measure::Refunded)),
    ("prizes", None, Some(Measure::Prizes)),
    ("fees", None, Some(Measure::Fees)),
];

/// The sources of a report.
pub(super) struct Inputs {
    pub(super) province: ProvinceId,
    pub(super) month: Month,
    pub(super) state: Arc<State>,
    pub(super) figures: Arc<MonthFigures>,
    /// Each section that comes from the statistics, grouped by day.
    pub(super) statistics: Vec<(&'static str, Summary)>,
    pub(super) flows: Flows,
}

/// The fields of a line after its section and item. An empty text is an empty field.
#[derive(Default)]
struct Line<'a> {
    day: &'a str,
    reference: &'a str,
    count: Option<u64>,
    fen: Option<i64>,
    note: &'a str,
}

/// The file being written, and its totals.
struct Lines {
    writer: Writer,
    totals: Vec<RegulatorReportTotal>,
}

impl Lines {
    fn add(&mut self, section: &str, item: &str, line: Line<'_>) {
        let amount = line.fen.map(yuan);
        self.writer.row(&[
            Cell::Plain(section),
            Cell::Plain(item),
            Cell::Plain(line.day),
            if line.reference.is_empty() { Cell::Empty } else { Cell::Named(line.reference) },
            line.count.map_or(Cell::Empty, Cell::Count),
            amount.as_deref().map_or(Cell::Empty, Cell::Plain),
            if line.note.is_empty() { Cell::Empty } else { Cell::Named(line.note) },
        ]);
        if line.day.is_empty() && (line.count.is_some() || amount.is_some()) {
            let (section, item) = (section.to_owned(), item.to_owned());
            self.totals.push(RegulatorReportTotal {
                section,
                item,
                count: line.count,
                amount: line.fen.map(|fen| mpss_domain::Money::fen(fen).into()),
            });
        }
    }

    fn count(&mut self, section: &str, item: &str, count: u64) {
        self.add(section, item, Line { count: Some(count), ..Line::default() });
    }

    fn note(&mut self, section: &str, item: &str, note: &str) {
        self.add(section, item, Line { note, ..Line::default() });
    }

    /// Adds the items of one day, or of the month if `day` is empty. A day omits the items that are zero.
    fn measures(&mut self, section: &str, day: &str, sums: &Measures) {
        for (item, count, amount) in MEASURES {
            let count = count.map(|measure| u64::try_from(sums[measure]).unwrap_or(0));
            let fen = amount.map(|measure| sums[measure]);
            if day.is_empty() || count.unwrap_or(0) != 0 || fen.unwrap_or(0) != 0 {
                self.add(section, item, Line { day, count, fen, ..Line::default() });
            }
        }
    }
}

fn line_of(sum: Sum) -> Line<'static> {
    Line { count: Some(sum.count), fen: Some(sum.fen), ..Line::default() }
}

impl Inputs {
    /// Returns `true` if figures may be missing because of an accepted loss.
    pub(super) fn is_incomplete(&self) -> bool {
        self.flows.lost > 0 || self.statistics.iter().any(|(_, summary)| summary.is_incomplete)
    }

    /// Returns the file and its totals.
    pub(super) fn write(&self) -> (Vec<u8>, Vec<RegulatorReportTotal>) {
        let writer = Writer::new(&["section", "item", "day", "reference", "count", "amount", "note"]);
        let (mut lines, figures) = (Lines { writer, totals: Vec::new() }, &*self.figures);
        lines.note("report", "province", &self.province.to_string());
        lines.note("report", "operator", &figures.operator);
        lines.note("report", "period", &format!("{} to {}", self.month.first_day(), self.month.last_day()));
        lines.note("report", "records", if self.is_incomplete() { "incomplete" } else { "complete" });
        for (tier, count) in Tier::ALL.into_iter().zip(figures.persons) {
            lines.count("persons", tier.name(), count);
        }
        lines.count("persons", "unverified", figures.unverified);
        self.add_volumes(&mut lines);
        self.add_large_amounts(&mut lines);
        self.add_cases(&mut lines);
        for (item, count) in figures.complaints.named() {
            lines.count("complaints", item, count);
        }
        for (item, count) in ["rated_1", "rated_2", "rated_3", "rated_4", "rated_5"].into_iter().zip(figures.ratings) {
            lines.count("ratings", item, count);
        }
        self.add_custody(&mut lines);
        self.add_policies(&mut lines);
        // Without a byte order mark, Excel reads Chinese text as GBK.
        (["\u{feff}".as_bytes(), &lines.writer.take()].concat(), lines.totals)
    }

    fn add_volumes(&self, lines: &mut Lines) {
        for (section, summary) in &self.statistics {
            let (mut total, mut days) = (Measures::default(), Vec::from_iter(&summary.groups));
            days.sort_by_key(|&(day, _)| day);
            days.iter().for_each(|(_, sums)| total += sums);
            lines.measures(section, "", &total);
            for (day, sums) in days {
                lines.measures(section, &day[0], sums);
            }
        }
        let checks = self.statistics.iter().flat_map(|(_, summary)| &summary.checks);
        let differing = checks.filter(|check| check.ledger != Some(check.counted)).count();
        lines.count("report", "days_differing_from_ledger", differing as u64);
        for (item, sum) in Flow::NAMES.into_iter().zip(self.flows.totals) {
            lines.add("flows", item, line_of(sum));
        }
    }

    fn add_large_amounts(&self, lines: &mut Lines) {
        let thresholds = &self.figures.thresholds;
        for (item, from) in
            [("cash_threshold", thresholds.cash_daily), ("transfers_threshold", thresholds.transfers_daily)]
        {
            lines.add("large_amounts", item, Line { fen: Some(from.as_fen()), ..Line::default() });
        }
        let mut total = Sum::default();
        self.flows.large.iter().for_each(|(.., sum)| total.add(1, sum.fen));
        lines.add("large_amounts", "total", line_of(total));
        for (day, flow, customer, sum) in &self.flows.large {
            let day = day.to_string();
            lines.add(
                "large_amounts",
                Flow::NAMES[*flow as usize],
                Line { day: &day, reference: customer, ..line_of(*sum) },
            );
        }
    }

    fn add_cases(&self, lines: &mut Lines) {
        let cases = self.state.reported_cases(self.month);
        lines.count("reported_cases", "total", cases.len() as u64);
        for case in cases {
            let day = case.decided_at.map(|at| at.business_day().to_string()).unwrap_or_default();
            let (id, receipt) = (case.id.to_string(), case.receipt.as_deref().unwrap_or_default());
            let line = Line { day: &day, reference: &id, note: receipt, ..Line::default() };
            lines.add("reported_cases", case.pattern.name(), line);
        }
    }

    fn add_custody(&self, lines: &mut Lines) {
        let days = (self.month.first_day().0..=self.month.last_day().0).map(BusinessDay);
        let days: Vec<_> =
            days.filter(|day| self.state.day(*day).is_some()).map(|day| (day, self.state.custody(day))).collect();
        for result in Coverage::ALL {
            let results =
                days.iter().map(|(_, custody)| custody.as_ref().map_or(Coverage::Unknown, |one| one.with_due));
            let count = results.filter(|found| *found == result).count();
            lines.count("custody", &format!("days_{}", result.name()), count as u64);
        }
        for (day, custody) in days {
            let Some(custody) = custody else { continue };
            let (day, note) = (day.to_string(), custody.with_due.name());
            let amounts = [
                ("client_money", Some(custody.money.client)),
                ("balance", custody.balance),
                ("in_transit", Some(custody.money.due)),
                ("shortfall", Some(custody.shortfall).filter(|amount| amount.is_positive())),
            ];
            for (item, amount) in amounts {
                if let Some(amount) = amount {
                    lines.add("custody", item, Line { day: &day, fen: Some(amount.as_fen()), note, ..Line::default() });
                }
            }
        }
    }

    fn add_policies(&self, lines: &mut Lines) {
        for (version, at) in &self.figures.policy_versions {
            let since =
                at.map_or_else(|| "from the start of the month".to_owned(), |at| format!("from {}", china_time(at)));
            lines.note("policy_versions", &format!("policy_{version}"), &since);
        }
        let (version, sha256) = self.figures.agreement;
        lines.note(
            "policy_versions",
            &format!("service_agreement_{version}"),
            &format!("sha256:{}", hex::encode(sha256)),
        );
        for (key, value) in &self.figures.policy_values {
            lines.note("policy", key, value);
        }
    }
}
