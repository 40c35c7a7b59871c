//! Reads the postings and CDRs of a script, and adds them to the results of its cases.

use std::time::Duration;

use mpss_domain::ProvinceId;

use super::Interpreter;
use crate::books::Books;
use crate::result::CaseResult;

/// The time for which the books are tried after a case. What cannot be read is reported with the next case.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The first posting and the first CDR of a province that no case has yet.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Unreported {
    position: u64,
    cdr_number: u64,
}

impl Interpreter<'_> {
    /// Adds the postings and CDRs that no earlier case has.
    pub(super) async fn report_books(&mut self, case: &mut CaseResult) {
        for &province in self.provinces {
            let deadline = self.deadline_in(READ_TIMEOUT);
            let mut books = self.books(province).await;
            while books.is_err() && deadline.pause().await {
                books = self.books(province).await;
            }
            let Books { postings, cdrs } = books.unwrap_or_default();
            let next = self.reported.entry(province).or_default();
            let first = *next;
            for (position, posting) in postings.into_iter().filter(|(position, _)| *position >= first.position) {
                next.position = position + 1;
                case.postings.push(posting);
            }
            for cdr in cdrs.into_iter().filter(|cdr| cdr.number >= first.cdr_number) {
                next.cdr_number = cdr.number + 1;
                case.cdrs.push(cdr);
            }
        }
    }

    pub(super) async fn books(&self, province: ProvinceId) -> Result<Books, String> {
        self.bed.books(province, self.since, &self.names).await
    }
}
