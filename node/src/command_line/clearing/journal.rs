//! Reads one province's trial balance and its postings against others, over the public API.

use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use jiff::Timestamp;
use mpss_api_types::{ClearingPosting, Client, PostingPage, endpoints, fen};
use mpss_domain::{OrderId, ProvinceId};

use super::items::Posting;
use crate::command_line::{Failure, TrialBalance};

/// Poll interval while a node's journal is behind its books, and the timeout without progress.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// A reader of one province's journal.
pub(super) struct Journal {
    client: Client,
    urls: Vec<String>,
    /// The trial balance at the start of reading.
    pub(super) trial_balance: TrialBalance,
    /// `true` if an accepted loss was skipped.
    pub(super) incomplete: bool,
    from: Timestamp,
    cursor: Option<String>,
}

pub(super) fn unreadable_response(message: &str) -> Failure {
    Failure::check(format!("the node's {message} cannot be read"))
}

async fn books(client: &Client, urls: &[String]) -> Result<TrialBalance, Failure> {
    TrialBalance::read(&client.call(urls, &endpoints::trial_balance()).await?)
        .ok_or_else(|| unreadable_response("trial balance"))
}

impl Journal {
    pub(super) async fn open(client: &Client, urls: Vec<String>, from: Timestamp) -> Result<Self, Failure> {
        Ok(Self {
            trial_balance: books(client, &urls).await?,
            client: client.clone(),
            urls,
            from,
            cursor: None,
            incomplete: false,
        })
    }

    /// Reads up to the current end of the journal, and passes each posting with its counterparty province to the
    /// callback.
    pub(super) async fn read_to_end(
        &mut self,
        progress: &ProgressBar,
        mut on_item: impl FnMut(ProvinceId, Posting),
    ) -> Result<(), Failure> {
        let end = books(&self.client, &self.urls).await?.index;
        let mut moved = Instant::now();
        loop {
            let request = endpoints::clearing_postings(&self.from.to_string(), self.cursor.as_deref());
            let PostingPage { postings, next_cursor: next, log_index: reached, incomplete } =
                self.client.call(&self.urls, &request).await?;
            self.incomplete |= incomplete;
            for row in postings {
                let (province, posting) = self.parse_posting(row).ok_or_else(|| unreadable_response("postings"))?;
                on_item(province, posting);
            }
            progress.set_message(format!("{}: log entry {reached} of {end}", self.urls[0]));
            let has_moved = self.cursor.replace(next) != self.cursor;
            if reached >= end {
                return Ok(());
            } else if has_moved {
                moved = Instant::now();
            } else if moved.elapsed() > STALL_TIMEOUT {
                return Err(Failure::check(format!("its journal is stuck at log entry {reached} of {end}")));
            } else {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Returns the status of an order that this province serves, or the error code.
    pub(super) async fn status_of(&self, order: OrderId) -> Result<String, Failure> {
        let response = self.client.send(&self.urls, &endpoints::order(&order.to_string())).await?;
        Ok(if response.is_success() { response.text("status") } else { response.code() }.to_owned())
    }

    /// Returns the counterparty province and the posting.
    fn parse_posting(&self, row: ClearingPosting) -> Option<(ProvinceId, Posting)> {
        let posting = Posting {
            reference: row.reference,
            at: row.at.parse().ok()?,
            amount: fen(&row.amount)?,
            is_late: row.log_index > self.trial_balance.index,
        };
        Some((row.province.parse().ok()?, posting))
    }
}
