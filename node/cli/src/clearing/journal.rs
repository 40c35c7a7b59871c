//! Reads one province's trial balance and its postings against others, through a node of the own province.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use mpss_client::{ClearingPosting, Client, PostingPage, ProvinceClaim, endpoints};
use mpss_domain::{OrderId, ProvinceId};

use super::items::Posting;
use crate::{Failure, TrialBalance};

/// Poll interval while a node's journal is behind its books, and the timeout without progress.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// A reader of one province's journal.
#[derive(Clone)]
pub(super) struct Journal {
    client: Client,
    urls: Vec<String>,
    /// The code of the other province whose journal this is; `None` for the node's own.
    booked_in: Option<String>,
    /// The log index of the balances that were read at the start.
    opened_at: u64,
    /// `true` if an accepted loss was skipped.
    pub(super) incomplete: bool,
    from: Timestamp,
    cursor: Option<String>,
}

pub(super) fn unreadable_response(message: &str) -> Failure {
    Failure::check(format!("the node's {message} cannot be read"))
}

async fn books(client: &Client, urls: &[String]) -> Result<TrialBalance, Failure> {
    Ok(TrialBalance::of(client.call(urls, &endpoints::trial_balance()).await?))
}

impl Journal {
    /// Opens the journal of the node's own province, and returns its trial balance too.
    pub(super) async fn open(
        client: &Client,
        urls: Vec<String>,
        from: Timestamp,
    ) -> Result<(Self, TrialBalance), Failure> {
        let balance = books(client, &urls).await?;
        let (client, opened_at) = (client.clone(), balance.index);
        Ok((Self { client, urls, booked_in: None, opened_at, incomplete: false, from, cursor: None }, balance))
    }

    /// Opens the journal of another province, and returns its claim on the node's province too, in fen.
    pub(super) async fn open_other(&self, province: ProvinceId) -> Result<(Self, i128), Failure> {
        let mut other = Self { booked_in: Some(province.to_string()), incomplete: false, cursor: None, ..self.clone() };
        let claim = other.claim().await?;
        other.opened_at = claim.log_index;
        Ok((other, claim.amount.0))
    }

    async fn page(&self) -> Result<PostingPage, Failure> {
        let from = self.from.to_string();
        let request = endpoints::clearing_postings(self.booked_in.as_deref(), &from, self.cursor.as_deref());
        Ok(self.client.call(&self.urls, &request).await?)
    }

    async fn claim(&self) -> Result<ProvinceClaim, Failure> {
        self.page().await?.claim.ok_or_else(|| unreadable_response("postings"))
    }

    /// Reads up to the current end of the journal, and passes each posting with its counterparty province to the
    /// callback.
    pub(super) async fn read_to_end(
        &mut self,
        progress: &mut impl FnMut(&str),
        mut on_item: impl FnMut(ProvinceId, Posting),
    ) -> Result<(), Failure> {
        let end = match self.booked_in {
            Some(_) => self.claim().await?.log_index,
            None => books(&self.client, &self.urls).await?.index,
        };
        let mut moved = Instant::now();
        loop {
            let PostingPage { postings, next_cursor: next, log_index: reached, incomplete, .. } = self.page().await?;
            self.incomplete |= incomplete;
            for row in postings {
                let (province, posting) = self.parse_posting(row).ok_or_else(|| unreadable_response("postings"))?;
                on_item(province, posting);
            }
            progress(&format!("{}: log entry {reached} of {end}", self.booked_in.as_ref().unwrap_or(&self.urls[0])));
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

    /// Returns the status of an order that this province serves to a subscriber of the other one.
    pub(super) async fn status_of(&self, order: OrderId) -> Result<String, Failure> {
        let request = endpoints::clearing_order(self.booked_in.as_deref(), &order.to_string());
        let status = self.client.call(&self.urls, &request).await?.order_status;
        Ok(status.map_or_else(|| "order_not_found".to_owned(), |status| status.name().escape_debug().to_string()))
    }

    /// Returns the counterparty province and the posting.
    fn parse_posting(&self, row: ClearingPosting) -> Option<(ProvinceId, Posting)> {
        let posting = Posting {
            // Text from another province must not control the terminal.
            reference: row.reference.escape_debug().to_string(),
            at: jiff::Timestamp::from_millisecond(row.at.0.0.try_into().ok()?).ok()?,
            amount: row.amount.fen().into(),
            is_late: row.log_index > self.opened_at,
        };
        Some((row.province.value(), posting))
    }
}
