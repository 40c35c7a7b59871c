//! Ledger postings for payments from externally funded accounts. The payee is the SP or province that is owed the
//! money.
//!
//! | step | debit | credit |
//! |---|---|---|
//! | held | `rail_held` | payee |
//! | debited immediately | `rail_clearing` | payee |
//! | captured | `rail_clearing` | `rail_held` |
//! | released before capture | payee | `rail_held` |
//! | refund or void queued | payee | `rail_returning` |
//! | refund or void approved | `rail_returning` | `rail_clearing` |
//! | capture failed | `suspense` | `rail_held` |
//! | refund or void failed | `rail_returning` | `suspense` |
//!
//! Nothing is posted while a call's outcome is unknown. A payment that is given up in that state can never debit: its
//! call is reversed, even if an approval arrives later.
