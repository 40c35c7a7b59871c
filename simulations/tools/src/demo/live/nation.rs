//! The state that the tasks and the pages of the live demo share.

use std::collections::VecDeque;
use std::time::Instant;

use mpss_client::{Client, Request, Response};
use mpss_domain::{BusinessDay, LogTime, ProvinceId};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::Notify;

use super::shop::Shop;
use super::story::Story;
use super::subscribers::Subscriber;
use crate::command_line::Failure;
use crate::demo::cluster::DemoCluster;

/// Number of closed days before the present.
pub(super) const HISTORY_DAYS: u32 = 7;
/// An hour, in ms.
pub(super) const HOUR_MS: u64 = 3_600_000;

/// The business time that the history covers.
pub(crate) struct Timeline {
    /// The present at the instant `created`.
    present: LogTime,
    created: Instant,
}

impl Timeline {
    /// Returns a timeline whose history ends at `present`, or else at the system time.
    pub(crate) fn until(present: Option<LogTime>) -> Self {
        let now = || LogTime(jiff::Timestamp::now().as_millisecond().cast_unsigned());
        Self { present: present.unwrap_or_else(now), created: Instant::now() }
    }

    pub(super) const fn first_day(&self) -> BusinessDay {
        BusinessDay(self.present.business_day().0 - HISTORY_DAYS)
    }

    /// Returns the business time at which the nodes start.
    pub(super) const fn start(&self) -> LogTime {
        self.first_day().start().plus_ms(8 * HOUR_MS)
    }

    /// Returns the present, which moves on while the history is added.
    pub(super) fn present(&self) -> LogTime {
        self.present.plus_ms(self.created.elapsed().as_secs() * 1_000)
    }
}

/// The running nation.
pub(super) struct Nation {
    pub(super) cluster: DemoCluster,
    /// The client of the background work.
    pub(super) caller: Client,
    pub(super) shop: Shop,
    pub(super) subscribers: Vec<Subscriber>,
    /// The id of the corporate customer.
    pub(super) company: String,
    /// The id of the featured merchant's printed sign.
    pub(super) sign: String,
    /// Base URL of the start page.
    pub(super) start_url: String,
    /// Base URL of each role's proxy, in the order of the roles.
    pub(super) role_urls: Vec<String>,
    pub(super) view: Mutex<View>,
    /// Signals that the user has asked for the next day.
    pub(super) next_day: Notify,
}

/// What the start page shows.
#[derive(Default)]
pub(super) struct View {
    pub(super) phase: Phase,
    pub(super) story: Story,
    /// The last day that all provinces have closed and reconciled.
    pub(super) closed_day: Option<BusinessDay>,
    /// The day whose file from the ISMP is withheld.
    pub(super) missing_file: Option<BusinessDay>,
    /// Why the history or the last day-end work is incomplete.
    pub(super) failure: Option<String>,
    /// Ledger violations; empty while the ledgers balance.
    pub(super) violations: Vec<String>,
    /// Newest first.
    pub(super) sales: VecDeque<Sale>,
    /// Today's turnover in fen by home and serving province, largest first.
    pub(super) flows: Vec<(ProvinceId, ProvinceId, i128)>,
    /// The PIN of an unused recharge card.
    pub(super) recharge_pin: String,
}

/// What the demo is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Adding the history, of which this many days are closed.
    History(u32),
    /// Selling.
    Open,
    /// Closing the day.
    Closing,
}

impl Default for Phase {
    fn default() -> Self {
        Self::History(0)
    }
}

/// One purchase.
#[derive(Debug, Clone)]
pub(super) struct Sale {
    pub(super) buyer: &'static str,
    pub(super) home: ProvinceId,
    pub(super) serving: ProvinceId,
    pub(super) title: &'static str,
    /// Amount in fen.
    pub(super) fen: i128,
    /// The error code; `None` if the order was accepted.
    pub(super) refusal: Option<String>,
}

impl Nation {
    /// Sends `request` to the control endpoint of the simulator `name`. Any status but 2xx is an error.
    pub(super) async fn control(&self, name: &str, request: Request) -> Result<Response, Failure> {
        let urls = [self.cluster.simulators()[name].clone()];
        let response = Box::pin(self.caller.send(&urls, &request)).await?;
        if !response.is_success() {
            return Err(Failure::check(format!("{request:?}: {response}")));
        }
        Ok(response)
    }

    /// Advances all clocks to `at`, unless they are about there or later.
    pub(super) async fn advance_to(&self, at: LogTime) -> Result<(), Failure> {
        // The margin keeps the running clock from passing `at` before the request arrives.
        if at > self.cluster.now().plus_ms(10_000) {
            self.control("clock", Request::put("/simulator/clock", json!({ "at": at.to_string() }))).await?;
        }
        Ok(())
    }
}
