//! Accounting workers and file I/O. All money movements are decided in `apply`; this module reads and writes files and
//! proposes the results of long-running jobs.
//!
//! ```text
//!  every replica   cdr_files/writer   cdr_files/recorder   inbox ─▶ import   blobs
//!  the leader      cdr_files/leader   matcher   close
//! ```

use crate::actors::leadership::LeadershipTerm;
use crate::actors::worker::worker;
use crate::context::Context;
use mpss_runtime::Supervised;

mod blobs;
pub mod bookmarks;
pub mod cdr_files;
pub mod close;
pub mod csv_writer;
pub mod differences;
pub mod import;
pub mod inbox;
pub mod journal;
pub mod ledger;
pub mod local_state;
mod matcher;
pub mod monthly_statement;
pub mod payout_files;
pub mod reports;
pub mod statements;
pub mod totals;

/// Returns the workers that run on every replica.
pub(crate) fn replica_workers(context: &Context) -> Vec<Supervised> {
    let mut all = vec![
        worker("blob sync", context, blobs::run_blob_sync),
        worker("CDR digests", context, cdr_files::recorder::run_recorder),
    ];
    if !context.province.is_national() {
        if !cdr_files::dir::is_encrypted(context) {
            all.push(worker("CDR writer", context, cdr_files::writer::run_writer));
        }
        all.push(worker("CDR scrub", context, cdr_files::scrub::run_scrub));
    }
    if !context.settings.accounting.inbox.is_empty() {
        all.push(worker("inbox", context, inbox::run_importer));
    }
    all
}

/// Returns the workers that run only on the leader.
pub(crate) fn leader_workers(context: &Context, term: &LeadershipTerm) -> Vec<Supervised> {
    let [matching, pushing, closing] = [term.clone(), term.clone(), term.clone()];
    let mut all = vec![
        worker("matcher", context, move |context| matcher::run_matcher(context, matching.clone())),
        worker("closer", context, move |context| close::close_days(context, closing.clone())),
    ];
    if !context.settings.accounting.cdr_push_url.is_empty() {
        all.push(worker("CDR push", context, move |context| cdr_files::leader::run_pusher(context, pushing.clone())));
    }
    all
}
