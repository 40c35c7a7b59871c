//! Guangdong's finance work with the simulated bank, from the scripted day (day 0) until everything is paid, and
//! then with a corporate customer.
//!
//! | day | the bank | finance staff, after importing the files of the day before |
//! |---|---|---|
//! | 0 | credits the prize pool deposit and the company's own funds | agree the terms |
//! | 1 | has a holiday; charges back a debit | approve a settlement, apply the own funds |
//! | 2 | credits two days' proceeds; rejects a file; returns a payout | assign the chargeback, pay the settlements |
//! | 3 | pays | sweep the fees, pay again, book the VAT |
//! | 4 | | check custody, export the vouchers; admit a company and import its bills |
//! | 5 | | check custody with the company's money; the story of compliance follows |
//!
//! The company comes late, because its bonus exceeds the income to sweep, and its bills exceed what the ISMP owes.
//! Compliance comes last, because its report needs the clock to skip the rest of the month.

mod days;
mod terms;

pub(crate) use days::run;
pub(crate) use terms::agree;
