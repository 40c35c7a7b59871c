//! Tests of the HTML reports, which are parsed and checked by element.

#![allow(clippy::unwrap_used, reason = "a test")]

use mpss_steps::StepStatus;
use roxmltree::{Document, Node, ParsingOptions};

use super::sweep::SweepSummary;
use super::{html, sample, sweep_html};
use crate::record::{Record, RunResult};

fn parsed(page: &str) -> Document<'_> {
    let options = ParsingOptions { allow_dtd: true, ..ParsingOptions::default() };
    Document::parse_with_options(page, options).unwrap_or_else(|error| panic!("the page is not well-formed: {error}"))
}

fn has_class(node: &Node<'_, '_>, class: &str) -> bool {
    node.attribute("class").is_some_and(|classes| classes.split(' ').any(|name| name == class))
}

fn count(document: &Document<'_>, class: &str) -> usize {
    document.descendants().filter(|node| has_class(node, class)).count()
}

fn text_of(node: &Node<'_, '_>) -> String {
    node.descendants().filter(Node::is_text).filter_map(|text| text.text()).collect()
}

fn first<'a, 'input>(document: &'a Document<'input>, class: &str) -> Node<'a, 'input> {
    document.descendants().find(|node| has_class(node, class)).unwrap_or_else(|| panic!("no {class}"))
}

/// Saves a page for manual inspection if `MPSS_REPORT_DIR` is set.
fn save(name: &str, page: &str) {
    if let Some(dir) = std::env::var_os("MPSS_REPORT_DIR") {
        std::fs::write(std::path::Path::new(&dir).join(name), page).unwrap();
    }
}

fn page_of(name: &str, record: &Record) -> String {
    let page = html::page(record);
    save(name, &page);
    page
}

#[test]
fn run_page_has_all_sections() {
    let record = sample::run(7);
    let page = page_of("run.html", &record);
    let document = parsed(&page);
    assert_eq!(
        text_of(
            &document.descendants().find(|node| node.has_tag_name(("http://www.w3.org/1999/xhtml", "h1"))).unwrap()
        ),
        "通过 passed"
    );
    assert!(text_of(&first(&document, "again")).starts_with(&record.command));
    for part in [&record.trace, "广东 Guangdong 44", "25×", "412907 events", "2026-11-23 10:00:00 +08:00"] {
        assert!(text_of(&document.root_element()).contains(part), "{part}");
    }
    let headings: Vec<String> =
        document.descendants().filter(|node| node.tag_name().name() == "h2").map(|node| text_of(&node)).collect();
    assert_eq!(
        headings,
        [
            "时间线Timeline",
            "业务Flows",
            "订单轨迹Order traces",
            "故障 × 业务Coverage of faults and flows",
            "计数Counts",
            "事件Events"
        ]
    );
    let plot = first(&document, "plot");
    let inside = |class: &str| plot.descendants().filter(|node| has_class(node, class)).count();
    assert_eq!(inside("alive"), 12, "a lane for each machine");
    assert_eq!((inside("led"), inside("dark")), (7, 6), "periods of leadership and of downtime");
    assert_eq!(inside("moment"), 2);
    let touched = plot.descendants().filter(|node| has_class(node, "touch"));
    let ended: u64 =
        touched.filter_map(|node| text_of(&node).lines().nth(1)?.split(' ').next()?.parse::<u64>().ok()).sum();
    assert_eq!(ended + sample::SETUP_REQUESTS, record.operations.len() as u64, "set-up requests are not drawn");
    assert!(page.contains("without the 90 setup requests"));
    assert!(inside("done") > 40 && inside("refused") > 20 && inside("unknown") > 2 && inside("slowest") > 40);
    assert_eq!((count(&document, "story"), count(&document, "never")), (2, 3 + coverage_pairs_without(&document)));
}

/// Returns the number of badges above the matrix: 1 if some pair never overlapped, otherwise 0.
fn coverage_pairs_without(document: &Document<'_>) -> usize {
    usize::from(count(document, "h0") > 0)
}

#[test]
fn matrix_and_tables_match_computed_counts() {
    let record = sample::run(7);
    let page = html::page(&record);
    let document = parsed(&page);
    let coverage = super::coverage::coverage(&record.faults, &record.operations);
    let rows: Vec<Node<'_, '_>> =
        first(&document, "heat").descendants().filter(|node| node.tag_name().name() == "tr").collect();
    assert_eq!(rows.len(), 1 + coverage.rows.len() + 2);
    assert_eq!(count(&document, "h0"), coverage.never());
    for (row, counted) in rows[1..].iter().zip(&coverage.rows) {
        assert!(text_of(row).contains(&counted.kind));
        let cells: Vec<String> = row
            .children()
            .filter(|node| node.tag_name().name() == "td")
            .map(|cell| text_of(&cell).trim_start_matches("✕ ").replace('\u{202F}', ""))
            .collect();
        assert_eq!(cells, counted.met.iter().map(u64::to_string).collect::<Vec<_>>());
    }
    let below: Vec<String> = rows[rows.len() - 2..].iter().map(text_of).collect();
    let joined = |numbers: &[u64]| numbers.iter().map(u64::to_string).collect::<String>();
    assert_eq!(
        below,
        [format!("无故障 no fault{}", joined(&coverage.calm)), format!("全部 all{}", joined(&coverage.all))]
    );
    let never: Vec<String> = document
        .descendants()
        .filter(|node| node.tag_name().name() == "tr" && has_class(node, "never"))
        .map(|row| text_of(&row))
        .collect();
    assert_eq!(never, ["ported number refused✕ 未覆盖 not covered"]);
}

#[test]
fn violation_is_shown_with_clause_and_history() {
    let record = sample::violated(7);
    let page = page_of("violated.html", &record);
    let document = parsed(&page);
    assert_eq!(count(&document, "violation"), 2);
    let content = text_of(&first(&document, "violation"));
    for part in ["clearing nets to zero", "source §6.3.3", "1 260.00", "44-1 begins"] {
        assert!(content.contains(part), "{part} in {content}");
    }
    assert!(page.contains("<h1><span lang=\"zh\">违反</span> VIOLATED</h1>"));
}

#[test]
fn page_opens_on_steps_unless_no_step_explains_a_violation() {
    let unexplained = Record { steps: sample::with_steps(StepStatus::Passed).steps, ..sample::violated(7) };
    for (record, expected) in [
        (sample::with_steps(StepStatus::Passed), ["steps", "run"]),
        (sample::with_steps(StepStatus::Failed), ["steps", "violations"]),
        (unexplained, ["violations", "steps"]),
    ] {
        let page = page_of("steps.html", &record);
        let document = parsed(&page);
        let sections = document.descendants().filter(|node| node.tag_name().name() == "section");
        assert_eq!(sections.filter_map(|node| node.attribute("id")).take(2).collect::<Vec<_>>(), expected);
        let case = first(&document, "case");
        assert!(case.has_attribute("open") && text_of(&case).contains("MPSS 51"), "the diagram is visible");
        assert_eq!((count(&document, "banner"), count(&document, "step"), count(&document, "tiles")), (2, 2, 1));
    }
}

#[test]
fn empty_record_renders_a_page() {
    for record in [sample::empty(), Record { result: RunResult::Passed, ..sample::empty() }, Record::default()] {
        let page = page_of("empty.html", &record);
        let document = parsed(&page);
        assert_eq!((count(&document, "plot"), count(&document, "story"), count(&document, "heat")), (1, 0, 0));
        assert!(text_of(&document.root_element()).contains("No requests"));
    }
}

#[test]
fn markup_in_record_is_escaped() {
    let page = page_of("hostile.html", &sample::hostile());
    let document = parsed(&page);
    let scripts = document.descendants().filter(|node| node.tag_name().name() == "script").count();
    assert_eq!(scripts, 1, "only the page's own script");
    assert!(!page.contains("alert(\"1\")</script>") && !page.contains("<b>'") && !page.contains('\u{1b}'));
    let content = text_of(&document.root_element());
    assert!(content.matches("</script><script>alert(\"1\")</script>'&").count() >= 20, "the markup is shown as text");
}

#[test]
fn pages_reference_no_external_resources() {
    let mut summary = SweepSummary::new("0.1.0", "nation", "mpss-sim sweep", 0);
    summary.add(&sample::run(1));
    for page in [html::page(&sample::run(7)), sweep_html::page(&summary)] {
        let document = parsed(&page);
        for node in document.descendants() {
            assert!(!["link", "img", "iframe", "object", "embed", "base"].contains(&node.tag_name().name()));
            for attribute in node.attributes() {
                let reaches =
                    attribute.name() == "src" || attribute.name() == "href" && !attribute.value().starts_with('#');
                assert!(!reaches, "{} {}", attribute.name(), attribute.value());
            }
        }
        let elsewhere = page.replace("http://www.w3.org/", "");
        assert!(!elsewhere.contains("http://") && !elsewhere.contains("https://") && !elsewhere.contains("url("));
    }
}

#[test]
fn very_long_run_page_has_limited_size() {
    let record = sample::huge();
    let page = page_of("huge.html", &record);
    let document = parsed(&page);
    assert!(page.len() < 5_000_000, "{} bytes", page.len());
    // The page states what it omits.
    assert!(page.contains("94000 lines are not shown here") && page.contains("76 more traces"));
    let touched = document.descendants().filter(|node| has_class(node, "touch"));
    let ended: u64 =
        touched.filter_map(|node| text_of(&node).lines().nth(1)?.split(' ').next()?.parse::<u64>().ok()).sum();
    assert_eq!(ended, 100_000, "buckets hold every request");
}

#[test]
fn same_record_renders_same_page() {
    assert_eq!(html::page(&sample::run(5)), html::page(&sample::run(5)));
}

#[test]
fn sweep_page_shows_every_seed() {
    let mut summary = SweepSummary::new("0.1.0", "nation", "mpss-sim sweep --seeds 1..60", 1_795_399_200_000);
    for seed in 1..=60 {
        summary.add(&if seed == 42 { sample::violated(seed) } else { sample::run(seed) });
    }
    summary.add_lost(61, "mpss-sim run --seed 61", "signal 11");
    summary.real_ms = 92_000;
    let page = sweep_html::page(&summary);
    save("sweep.html", &page);
    let document = parsed(&page);
    let cells: Vec<Node<'_, '_>> = first(&document, "cells").children().filter(Node::is_element).collect();
    let of = |class: &str| cells.iter().filter(|cell| has_class(cell, class)).count();
    assert_eq!((cells.len(), of("violated"), of("inconclusive")), (61, 1, 1));
    assert_eq!((count(&document, "violation"), count(&document, "small")), (3, 4));
    assert!(page.contains("mpss-sim run --seed 42 ") && page.contains("违反") && page.contains("signal 11"));
    assert!(text_of(&document.root_element()).contains("ported number refused✕ 未覆盖 not covered"));

    let nothing = sweep_html::page(&SweepSummary::new("", "", "", 0));
    save("sweep-empty.html", &nothing);
    parsed(&nothing);
}

#[test]
fn very_large_sweep_page_has_limited_size() {
    let mut summary = SweepSummary::new("0.1.0", "nation", "mpss-sim sweep", 0);
    let record = Record { operations: Vec::new(), stories: Vec::new(), lines: Vec::new(), ..sample::violated(1) };
    for seed in 0..10_000 {
        summary.add(&Record { seed, ..record.clone() });
    }
    let page = sweep_html::page(&summary);
    parsed(&page);
    assert!(page.len() < 1_500_000, "{} bytes", page.len());
    assert!(page.contains("and 19500 more, in the summary"));
}
