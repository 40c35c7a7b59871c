//! Ledger queries: the trial balance and inter-province clearing entries.

pub(crate) mod clearing;
pub(crate) mod trial_balance;
