//! Wallets kept by the UPP (source §5.1). Such a wallet keeps its row in our ledger as a sweep account: top-ups,
//! transfers and refunds of earlier purchases are credited to it by the ordinary rules, and a timer sweeps its balance
//! to the UPP. A transfer is funded by a sweep in the other direction. Purchases and prizes use the rail directly.
//!
//! | step | debit | credit | CDR |
//! |---|---|---|---|
//! | credit queued | the wallet | `rail_returning` | 71 |
//! | credit approved | `rail_returning` | `rail_clearing` | |
//! | credit declined; swept again the next day | `rail_returning` | the wallet | 72 |
//! | credit unanswered at its deadline | `rail_returning` | `suspense` | |
//! | capture for a transfer approved | `rail_clearing` | the wallet | 72 |
//! | that capture unanswered at its deadline | `suspense` | the wallet | 72 |
//!
//! A sweep does not change what the subscriber owns, so it has no statement line.

pub(crate) mod migrate;
pub(crate) mod outcomes;
pub(crate) mod sweep;

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, CallId, TransferId};
use crate::base::money::Money;
use crate::base::table::Table;

/// A movement between a wallet's row and its account at the UPP.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sweep {
    pub(crate) account: AccountId,
    /// Calls to the UPP, oldest first.
    pub(crate) calls: Vec<CallId>,
}

/// Tables of sweeps.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Sweeps {
    /// A sweep that funds a transfer has the id of that transfer.
    pub(crate) rows: Table<TransferId, Sweep, 64>,
    /// Amount on its way to the UPP, in fen, by account.
    pub(crate) in_flight: Table<AccountId, Money, 64>,
    /// Accounts whose last credit was declined. Their owners have been notified.
    pub(crate) declined: Table<AccountId, (), 64>,
}
