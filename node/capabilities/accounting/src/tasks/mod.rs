//! The tasks of finance that have a declared form. Those that select rows of a list have theirs on the list's page.

use mpss_domain::State;
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::layout::FormError;
use mpss_pages::task::{Scope, Task};

mod agreement;
mod fees;
mod ledger;
mod payouts;
mod schedule;

pub(crate) fn tasks() -> Vec<Task> {
    vec![
        agreement::task(),
        fees::task(),
        ledger::entry(),
        ledger::reversal(),
        ledger::chart_row(),
        payouts::account(),
        payouts::sweep(),
        payouts::receipt_return(),
    ]
}

/// Reads names and other details for a form from this replica.
fn read<T>(scope: &Scope<'_>, query: impl FnOnce(&State) -> Option<T>) -> Option<T> {
    scope.request.read_local(Permission::AccountingRead, query)
}

/// Returns an error beside the control `field`.
fn invalid(field: &str, text: &str) -> FormError {
    FormError::new(field, text, ErrorCode::InvalidValue.code())
}
