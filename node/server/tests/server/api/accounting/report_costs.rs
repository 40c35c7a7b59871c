//! The number of journal records that reports and the risk search read does not grow with the purchases.

use futures::TryStreamExt as _;
use mpss_compliance::COMPLIANCE;
use mpss_core::accounting::monthly_statement;
use mpss_domain::accounting::Counterparty;
use mpss_domain::compliance::risk::BacktestStatus;
use mpss_domain::compliance::risk::hit::RiskFinding;
use mpss_domain::products::Application;
use mpss_domain::{Command, command};

use super::*;

/// The reports whose rows do not grow with the purchases.
const REPORTS: [&str; 6] =
    ["fees?", "turnover?", "channel-fees?", "refund-time?", "tax-withheld?", "journal?account=suspense&"];

impl TestApi {
    /// Sells one product of one yuan `count` times, and returns the SP and the last order.
    async fn sell_many(&self, count: u64) -> (String, String) {
        let product = self.node.product_for(Application::PayPerUse, Scope::Local).await.to_string();
        let mut order = String::new();
        for sale in 0..count {
            let buyer = 100 + sale / 10;
            if sale % 10 == 0 {
                self.account(buyer, 10).await;
            }
            order = self.send("/v1/orders", purchase(buyer, &product)).await.is(201).text("order_id");
            let responses = vec![(order.parse().unwrap(), true)];
            self.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
        }
        (self.state().order(order.parse().unwrap()).unwrap().sp.to_string(), order)
    }

    fn records_read(&self) -> u64 {
        self.node.context.replica.journal_store().records_read()
    }

    /// Returns the rows of a report, and the number of records that it has read.
    async fn report_with_cost(&self, report: &str, from: BusinessDay) -> (Vec<BTreeMap<String, String>>, u64) {
        let before = self.records_read();
        let rows = self.get(&format!("/v1/reports/{report}from={from}")).await.rows();
        (rows, self.records_read() - before)
    }

    /// Returns an SP's statement of the month of `day` with at most `entries_max` entries, and the records read.
    async fn statement_with_cost(&self, sp: &str, day: BusinessDay, entries_max: u64) -> (String, u64) {
        let before = self.records_read();
        let party = Counterparty::Sp(sp.parse().unwrap());
        let first_day = mpss_domain::Month::of(day).first_day();
        let file =
            Box::pin(monthly_statement::csv_within(&self.node.context, &self.state(), &party, first_day, entries_max))
                .await;
        let parts: Vec<_> = file.unwrap().try_collect().await.unwrap();
        (String::from_utf8(parts.concat()).unwrap(), self.records_read() - before)
    }
}

#[tokio::test(start_paused = true)]
async fn reports_of_sums_and_rare_records_read_few_records_after_a_hundred_times_the_purchases() {
    let mut costs = Vec::new();
    for purchases in [2, 200] {
        let api = TestApi::open_for_finance().await;
        let (sp, order) = api.sell_many(purchases).await;
        api.refund(&order, "0.30").await;
        let sold = Money::fen(100 * purchases.cast_signed() - 30);
        assert_eq!(api.state().sales_today(), (purchases, sold));
        let day = api.next_day().await;
        assert_eq!(api.state().sales_today(), (0, Money::ZERO));
        assert_eq!(api.state().sold_on(sp.parse().unwrap(), day), sold);
        let mut read = Vec::new();
        for report in REPORTS {
            // The first request also brings the statistics up to date, which a worker does on a running node.
            api.report_with_cost(report, day).await;
            let (rows, cost) = api.report_with_cost(report, day).await;
            read.push(cost);
            let fen = (100 * purchases).to_string();
            match report {
                "fees?" => assert_eq!([column(&rows, "sales_fen"), column(&rows, "back_fen")], [[&*fen], ["30"]]),
                "turnover?" => assert_eq!([column(&rows, "charged_fen"), column(&rows, "back_fen")], [[&*fen], ["30"]]),
                "refund-time?" => assert_eq!(column(&rows, "order_id"), [&*order]),
                _ => assert!(rows.is_empty(), "{report}: {rows:?}"),
            }
        }
        costs.push(read);
        let (_, all_postings) = api.report_with_cost("journal?account=wallets&", day).await;
        assert!(all_postings > purchases, "the counter misses a scan: {all_postings}");

        let (itemized, _) = Box::pin(api.statement_with_cost(&sp, day, u64::MAX)).await;
        let (summed, cost) = Box::pin(api.statement_with_cost(&sp, day, 0)).await;
        let totals = |text: &str| text[text.find(",收入小计").unwrap()..].to_owned();
        assert_eq!(totals(&summed), totals(&itemized));
        assert!(summed.contains(&format!("销售,,,{purchases} 笔,{purchases}.00,")), "{summed}");
        // Two binary searches find the month's entries.
        assert!(cost < 25, "{cost} records for a statement of {purchases} purchases");
    }
    // A report that read the purchases would have hundreds of records.
    let is_bounded = costs[0].iter().zip(&costs[1]).all(|(few, many)| *many <= 3 * (*few).max(1));
    assert!(is_bounded, "{REPORTS:?}: {costs:?}");
}

#[tokio::test(start_paused = true)]
async fn risk_search_takes_earlier_sales_and_refunds_without_reading_their_days() {
    let api = TestApi::open_for_finance().await;
    let (sp, order) = api.sell_many(100).await;
    for _ in 0..5 {
        api.next_day().await;
    }
    api.refund(&order, "0.10").await;
    for _ in 0..5 {
        api.next_day().await;
    }
    api.account(1, 100).await;
    api.sell(&sp, "15.00").await;
    let order = api.sell(&sp, "10.00").await;
    api.refund(&order, "0.10").await;
    let day = api.next_day().await;

    let mut thresholds = api.state().compliance_policy().risk_thresholds();
    thresholds.policy.merchant_spike.amount = Money::yuan(1);
    thresholds.policy.merchant_spike.factor = 2;
    thresholds.policy.merchant_refunds.refunds = 2;
    let start = command::StartBacktest { thresholds, from: day, to: day };
    api.node.propose(Command::StartBacktest(Box::new(start))).await;
    let before = api.records_read();
    // Only this job runs, because the day-end checks read the journal too.
    let (_, job) = COMPLIANCE.jobs.iter().find(|(name, _)| *name == "risk backtests").unwrap();
    let running = tokio::spawn(job(api.node.context.clone()));
    let result = |state: &State| Some(state.backtests().find(|row| row.status == BacktestStatus::Done)?.result.clone());
    let findings: Vec<_> =
        api.node.until("the result", result).await.cases.into_iter().map(|hit| hit.finding).collect();
    running.abort();
    let spike = RiskFinding::MerchantSpike { sales: Money::yuan(25), average: Money::yuan(10), days: 10 };
    assert_eq!(findings, [spike, RiskFinding::MerchantRefunds { refunds: 2, orders: 2, days: 7 }]);
    let read = api.records_read() - before;
    assert!(read < 200, "{read} records were read, and the first day alone has over 900");
}
