//! The situations that a sweep of months must reach.

use mpss_domain::BusinessDay;
use mpss_formats::statement::Movement;
use mpss_partners::bank::{CustodyEntry, CustodyProfile};

use crate::scenario::Month;
use crate::tally::{MONTH_PREFIX, Tally};
use crate::workload::client::Client;

const REQUIRED: &[&str] = &[
    "channel fee",
    "chargeback",
    "chargeback reversed",
    "chargeback claimed",
    "chargeback charged to the SP",
    "chargeback written off",
    "combined transfer",
    "early transfer",
    "late transfer",
    "short transfer",
    "split transfer",
    "transfer from a province",
    "bank charge",
    "interest",
    "statement of several days",
    "payout file rejected",
    "return marked as a reversal",
    "return with a reference",
    "return with text only",
    "returned payout reissued",
    "settlement approved by a checker",
    "cash applied by hand",
    "fees swept",
    "manual journal entry",
    "theft of one fen",
    "theft of client money",
    "theft while the bank is closed",
    "theft resolved",
    "account without a theft",
    "leader crashed",
];

pub(super) fn require_all(tally: &Tally, month: &Month) {
    REQUIRED.iter().for_each(|name| tally.require(&format!("{MONTH_PREFIX}{name}")));
    month.transactions.iter().for_each(|kind| tally.require(&format!("{MONTH_PREFIX}{kind:?}")));
}

pub(super) fn cover(tally: &Tally, name: &str) {
    tally.cover(&format!("{MONTH_PREFIX}{name}"));
}

impl Client {
    pub(super) fn cover(&self, name: &str) {
        cover(self.country().tally(), name);
    }
}

/// Counts the behaviours of the bank and the payers that the entries of one statement show.
pub(super) fn cover_statement(tally: &Tally, entries: &[CustodyEntry], bank: &CustodyProfile) {
    let mut previous = None;
    for CustodyEntry { at, booking, .. } in entries {
        let (purpose, period) = booking.note.split_once(' ').unwrap_or_default();
        let (is_proceeds, is_credit) = (purpose == "清算款", booking.movement == Movement::Received);
        let (is_return, has_reference) = (purpose == "退汇", !booking.reference.is_empty());
        let day = at.business_day();
        let working_day_before = (0..day.0).map(BusinessDay).rfind(|day| bank.is_open_on(*day)).unwrap_or_default();
        let [day, working_day_before] = [day, working_day_before].map(|day| day.to_string().replace('-', ""));
        let text = (&booking.party, &booking.note);
        let is_repeated = previous.replace(text) == Some(text);
        for (name, has_occurred) in [
            ("combined transfer", is_proceeds && period.contains('-')),
            ("early transfer", is_proceeds && period.ends_with(day.as_str())),
            ("late transfer", is_proceeds && period < working_day_before.as_str()),
            ("short transfer", purpose == "补划清算款"),
            ("split transfer", is_proceeds && is_repeated),
            ("transfer from a province", is_credit && has_reference && !is_return),
            ("bank charge", booking.movement == Movement::Charge),
            ("interest", booking.movement == Movement::Interest),
            ("return marked as a reversal", booking.movement == Movement::Returned),
            ("return with a reference", is_return && is_credit && has_reference),
            ("return with text only", is_return && !has_reference),
        ] {
            if has_occurred {
                cover(tally, name);
            }
        }
    }
}
