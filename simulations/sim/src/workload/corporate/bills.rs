//! Billing's monthly files, and the faults that are aimed at them.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use mpss_client::corporate::phone_bills::upload;
use mpss_domain::{Money, Month, State};

use super::members::PRODUCT;
use super::{CorporateWorkload, Purchases, UNCOVERED_LINES};
use crate::external::{LinkFaults, Peer};
use crate::oracle::corporate::{Bill, ITEMS};
use crate::oracle::month::{Failure, WORK};

const HEADER: &str = "msisdn,period,item,fen,expiring_credit_fen\n";
/// Share of the credits whose request or response is lost at first, per million.
const LOST_PPM: u32 = 400_000;

fn lines_of(period: Month, bills: &[Bill]) -> String {
    let mut csv = String::new();
    for Bill { number, fees, expiring_credit, .. } in bills {
        for (item, fee) in ITEMS.iter().zip(fees).filter(|(_, fee)| fee.is_positive()) {
            let _ = writeln!(csv, "{number},{period},{item},{},{}", fee.as_fen(), expiring_credit.as_fen());
        }
    }
    csv
}

/// Returns `true` if some of a file's bills are decided, and it has more work.
fn is_amid_file(state: &State) -> bool {
    state.open_bill_credits() > 0 || state.next_bill_file().is_some_and(|file| file.cursor > 0)
}

impl CorporateWorkload {
    /// Sends a file with invalid lines, the same file again, and a corrected one that repeats all members' bills. Two more
    /// files then raise and lower the product's bill.
    pub(super) async fn send_bills(
        &mut self,
        period: Month,
        bought: &BTreeMap<String, Purchases>,
    ) -> Result<(), Failure> {
        let bills = self.draw_bills(bought);
        let (early, late) = bills.split_at(bills.len() / 2);
        let held_back = self.random.pick(&bills).number.clone();
        let mut csv = format!("{HEADER}{}", lines_of(period, early));
        for number in &self.unused[..UNCOVERED_LINES] {
            let _ = writeln!(csv, "{number},{period},monthly,2900,");
        }
        csv.push_str(&lines_of(period, late));
        // Of these invalid lines, only the first belongs to a bill of the file.
        let _ = writeln!(csv, "{held_back},{period},calls,100,\n02099999999,{period},monthly,1.00,");
        let _ = writeln!(csv, "{},{},monthly,100,", early[0].number, period.next());

        Box::pin(self.import_under_faults(csv)).await?;
        for bill in &bills {
            if bill.number != held_back {
                self.model.decide(self.client.country(), period, bill);
            }
        }
        let state = self.client.idle_state().await?;
        self.model.check(self.country(), &state)?;

        self.call(upload(format!("{HEADER}{}", lines_of(period, &bills))).cast()).await?;
        for bill in &bills {
            self.model.decide(self.client.country(), period, bill);
        }
        let mut product = bills.into_iter().find(|bill| bill.number == PRODUCT).expect("the product is billed");
        for yuan in [300, -200] {
            product.fees[0] += Money::yuan(yuan);
            self.call(upload(format!("{HEADER}{}", lines_of(period, std::slice::from_ref(&product)))).cast()).await?;
            self.model.correct(self.client.country(), period, &product);
        }
        Ok(())
    }

    /// Returns a bill for each number that is or was covered.
    fn draw_bills(&self, bought: &BTreeMap<String, Purchases>) -> Vec<Bill> {
        let maybe = |high: u64| if self.random.chance(500_000) { self.amount(0, high) } else { Money::ZERO };
        let draw = |number: &String| {
            let Purchases { total, uncoverable } = bought.get(number).copied().unwrap_or_default();
            // The product costs more than its company has prepaid, so that every cycle has a collection.
            let monthly = if number == PRODUCT { self.amount(1_500, 1_600) } else { self.amount(39, 99) };
            let fees = [monthly, maybe(40), maybe(5), maybe(60), maybe(20), maybe(10) + total];
            Bill { number: number.clone(), fees, expiring_credit: maybe(30), uncoverable }
        };
        self.billed.iter().map(draw).collect()
    }

    /// Imports a file with three invalid lines twice. The leader crashes during the first import, and credits are lost.
    async fn import_under_faults(&self, csv: String) -> Result<(), Failure> {
        let link = self.country().rails().link(Peer::Ismp);
        let loss = link.inject(LinkFaults { lost: LOST_PPM, ..LinkFaults::default() });
        let (first, crash) = tokio::join!(
            Box::pin(self.call(upload(csv.clone()).cast())),
            Box::pin(self.client.crash_when("crashes during bill files", &is_amid_file))
        );
        let first = crash.and(first)?.body;
        if self.client.leader_when(&move |_: &State| link.has_met_request(loss)).await.is_some() {
            self.country().tally().count("bill files with losses at the ISMP");
        }
        link.heal(loss);
        let again = self.call(upload(csv).cast()).await?.body;
        if first["lines_rejected"] == 3 && again["number"] == first["number"] {
            return Ok(());
        }
        Err((WORK, format!("a bill file with 3 invalid lines returned {first}, and then {again}")))
    }
}
