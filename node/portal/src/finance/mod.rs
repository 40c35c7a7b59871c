//! Finance console at `/finance`: reconciliation, adjustments, settlement and day-end close (accounting
//! 7.1).
//!
//! Each page reads one state snapshot. Changes go through the API as the signed-in user, so maker-checker, permissions
//! and auditing apply as for any API client. The permission table determines which pages and forms a user sees.

use axum::routing::{get, post};
use mpss_pages::routes::{
    ADJUSTMENTS, AGREEMENTS, BOTH, CASH, CDR_FILES, CUSTODY, DAYS, DIFFERENCES, GET, LEDGER, OVERVIEW, POST, Pages,
    REPORTS, SETTLEMENTS, SUSPENSE,
};

mod adjustment;
pub(crate) mod agreements;
pub(crate) mod approval;
pub(crate) mod balance;
mod cash;
mod cdr_files;
pub(crate) mod console;
mod custody;
pub(crate) mod days;
mod difference;
pub(crate) mod differences;
mod import;
mod journal_entries;
pub(crate) mod labels;
mod ledger;
pub(crate) mod monthly_statement;
pub(crate) mod overview;
mod payout_hold;
mod payouts;
pub(crate) mod positions;
mod reports;
pub(crate) mod run;
mod settlements;
pub(crate) mod statement;
mod suspense;
mod sweep;
pub(crate) mod upload;

pub(crate) fn pages() -> Pages {
    vec![
        (OVERVIEW, get(overview::show), GET),
        ("/finance/upload", post(import::upload), POST),
        ("/finance/runs/{id}", get(run::show), GET),
        ("/finance/runs/{id}/ours", get(run::ours), GET),
        ("/finance/runs/{id}/theirs", get(run::theirs), GET),
        (DIFFERENCES, get(differences::show).post(differences::decide), BOTH),
        ("/finance/differences.csv", get(differences::file), GET),
        ("/finance/differences/upload", post(differences::upload_file), POST),
        ("/finance/differences/{id}", get(difference::show).post(difference::decide), BOTH),
        (ADJUSTMENTS, get(adjustment::list), GET),
        ("/finance/differences/adjustments/{id}", get(adjustment::show), GET),
        ("/finance/differences/adjustments/{id}/reversal", post(adjustment::reverse), POST),
        (CASH, get(cash::list), GET),
        ("/finance/cash/{id}", get(cash::show).post(cash::apply), BOTH),
        ("/finance/cash/{id}/return", post(cash::return_receipt), POST),
        (SUSPENSE, get(suspense::show), GET),
        (SETTLEMENTS, get(settlements::show), GET),
        ("/finance/settlements/with/{id}", get(balance::show).post(balance::create_settlement), BOTH),
        (sweep::SWEEP, get(sweep::show).post(sweep::submit), BOTH),
        ("/finance/settlements/with/{id}/month", get(monthly_statement::file), GET),
        (payout_hold::RELEASE, post(settlements::release), POST),
        ("/finance/settlements/payouts", post(payouts::instruct), POST),
        ("/finance/settlements/payouts/{id}", get(payouts::show), GET),
        ("/finance/settlements/payouts/{id}/cancellation", post(payouts::cancel), POST),
        ("/finance/settlements/payouts/{id}/file", get(payouts::file), GET),
        ("/finance/settlements/{id}", get(statement::show), GET),
        ("/finance/settlements/{id}/payout", post(statement::record_payout), POST),
        ("/finance/settlements/{id}/file", get(statement::file), GET),
        (DAYS, get(days::list), GET),
        ("/finance/days/{id}", get(days::show), GET),
        ("/finance/days/{id}/certificate", get(days::certificate), GET),
        (CDR_FILES, get(cdr_files::show).post(cdr_files::close), BOTH),
        ("/finance/cdr-files/{id}", get(cdr_files::file), GET),
        (CUSTODY, get(custody::show), GET),
        (AGREEMENTS, get(agreements::list), GET),
        ("/finance/agreements/{id}", get(agreements::show), GET),
        (LEDGER, get(ledger::show), GET),
        (ledger::VOUCHERS, get(ledger::file), GET),
        (ledger::CHART, get(ledger::chart).post(ledger::change_chart), BOTH),
        (journal_entries::ENTRIES, get(journal_entries::list).post(journal_entries::create), BOTH),
        ("/finance/ledger/entries/{id}/reversal", post(journal_entries::reverse), POST),
        (REPORTS, get(reports::show), GET),
        ("/finance/reports/file", get(reports::file), GET),
    ]
}
