//! Finance console at `/finance`: reconciliation, adjustments, settlement and day-end close (accounting
//! 7.1).
//!
//! Each page reads one state snapshot. Changes go through the API as the signed-in user, so maker-checker, permissions
//! and auditing apply as for any API client. The permission table determines which pages and forms a user sees.

use mpss_api::ApiProblem;
use mpss_http::ErrorCode;
use mpss_pages::page::Page;
use mpss_pages::routes::{
    ADJUSTMENTS, AGREEMENTS, CASH, CDR_FILES, CUSTODY, DAYS, DIFFERENCES, LEDGER, OVERVIEW, REPORTS, SETTLEMENTS,
    SUSPENSE,
};

mod adjustment;
pub mod agreements;
pub mod approval;
pub mod balance;
mod cash;
mod cdr_files;
mod custody;
pub mod days;
mod diagnostics;
mod difference;
pub mod differences;
mod import;
mod journal_entries;
mod ledger;
pub mod monthly_statement;
pub mod overview;
mod payout_hold;
mod payouts;
pub mod positions;
mod reports;
pub mod run;
mod settlements;
pub mod statement;
mod suspense;
mod sweep;
pub mod upload;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(OVERVIEW).get(overview::show),
        Page::at("/finance/upload").upload(import::upload),
        Page::at("/finance/runs/{id}").get(run::show),
        Page::at("/finance/runs/{id}/ours").get(run::ours),
        Page::at("/finance/runs/{id}/theirs").get(run::theirs),
        Page::at(DIFFERENCES).get(differences::show).post(differences::decide),
        Page::at("/finance/differences.csv").get(differences::file),
        Page::at("/finance/differences/upload").upload(differences::upload_file),
        Page::at("/finance/differences/{id}").get(difference::show).post(difference::decide),
        Page::at(ADJUSTMENTS).get(adjustment::list),
        Page::at("/finance/differences/adjustments/{id}").get(adjustment::show),
        Page::at("/finance/differences/adjustments/{id}/reversal").post(adjustment::reverse),
        Page::at(CASH).get(cash::list),
        Page::at("/finance/cash/{id}").get(cash::show).post(cash::apply),
        Page::at(SUSPENSE).get(suspense::show),
        Page::at(SETTLEMENTS).get(settlements::show),
        Page::at("/finance/settlements/with/{id}").get(balance::show).post(balance::create_settlement),
        Page::at(sweep::SWEEP).get(sweep::show),
        Page::at("/finance/settlements/with/{id}/month").get(monthly_statement::file),
        Page::at(payout_hold::RELEASE).post(settlements::release),
        Page::at("/finance/settlements/payouts").post(payouts::instruct),
        Page::at("/finance/settlements/payouts/{id}").get(payouts::show),
        Page::at("/finance/settlements/payouts/{id}/cancellation").post(payouts::cancel),
        Page::at("/finance/settlements/payouts/{id}/file").get(payouts::file),
        Page::at("/finance/settlements/payouts/{id}/signature").get(payouts::signature),
        Page::at("/finance/settlements/{id}").get(statement::show),
        Page::at("/finance/settlements/{id}/payout").post(statement::record_payout),
        Page::at("/finance/settlements/{id}/file").get(statement::file),
        Page::at(DAYS).get(days::list),
        Page::at("/finance/days/{id}").get(days::show),
        Page::at("/finance/days/{id}/certificate").get(days::certificate),
        Page::at(CDR_FILES).get(cdr_files::show).post(cdr_files::close),
        Page::at("/finance/cdr-files/{id}").get(cdr_files::file),
        Page::at(CUSTODY).get(custody::show),
        Page::at(AGREEMENTS).get(agreements::list),
        Page::at("/finance/agreements/{id}").get(agreements::show),
        Page::at(LEDGER).get(ledger::show),
        Page::at(ledger::VOUCHERS).get(ledger::file),
        Page::at(ledger::CHART).get(ledger::chart),
        Page::at(journal_entries::ENTRIES).get(journal_entries::list),
        Page::at(REPORTS).get(reports::show),
        Page::at("/finance/reports/file").get(reports::file),
    ]
}

/// Returns `true` if the API has accepted a request that now waits for its checker.
fn awaits_approval(problem: &ApiProblem) -> bool {
    problem.code == ErrorCode::AwaitsApproval.code()
}
