//! The stored-value rail (虚拟账户). The balance is kept in the account's row, so every operation completes
//! immediately.

use crate::accounts::Account;
use crate::base::money::Money;
use crate::base::refusal::Refusal;

/// Balance of an account at a rail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Balance {
    pub(crate) available: Money,
    pub(crate) held: Money,
}

impl Balance {
    /// Returns the sum of the available and held amounts, in fen.
    pub(crate) fn total(self) -> Money {
        self.available + self.held
    }
}

/// A rail whose operations complete immediately.
pub(crate) trait Rail {
    /// Returns the current balance.
    fn query(&self) -> Balance;
    /// Places a hold.
    ///
    /// # Errors
    /// [`Refusal::InsufficientFunds`] if less than `amount` is available.
    fn reserve(&mut self, amount: Money) -> Result<(), Refusal>;
    /// Captures held money.
    fn capture(&mut self, amount: Money);
    /// Releases held money.
    fn release(&mut self, amount: Money);
    /// Reverses a capture.
    fn reverse(&mut self, amount: Money);
    /// Credits money.
    fn credit(&mut self, amount: Money);
}

/// The [`Rail`] of a stored-value account (虚拟账户).
pub(crate) struct StoredValue<'a>(pub(crate) &'a mut Account);

impl Rail for StoredValue<'_> {
    fn query(&self) -> Balance {
        Balance { available: self.0.available, held: self.0.held }
    }

    fn reserve(&mut self, amount: Money) -> Result<(), Refusal> {
        assert!(amount.is_positive(), "only a positive amount is reserved");
        if self.0.available < amount {
            return Err(Refusal::InsufficientFunds);
        }
        self.0.available -= amount;
        self.0.held += amount;
        Ok(())
    }

    fn capture(&mut self, amount: Money) {
        assert!(self.0.held >= amount, "no more is captured than is held");
        self.0.held -= amount;
    }

    fn release(&mut self, amount: Money) {
        assert!(self.0.held >= amount, "no more is released than is held");
        self.0.held -= amount;
        self.0.available += amount;
    }

    fn reverse(&mut self, amount: Money) {
        self.credit(amount);
    }

    fn credit(&mut self, amount: Money) {
        assert!(amount.is_positive(), "only a positive amount is credited");
        self.0.available += amount;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::{AccountKind, AccountStatus};
    use crate::base::ids::{AccountId, IssuedId, Msisdn};
    use crate::base::time::{BusinessDay, LogTime};

    /// Asserts the behaviour that every [`Rail`] implementation must have.
    fn assert_rail_contract(rail: &mut impl Rail) {
        let balance = |available, held| Balance { available: Money::fen(available), held: Money::fen(held) };
        rail.credit(Money::fen(100));
        assert_eq!(rail.reserve(Money::fen(101)), Err(Refusal::InsufficientFunds));
        assert_eq!(rail.query(), balance(100, 0));
        assert_eq!(rail.reserve(Money::fen(60)), Ok(()));
        assert_eq!(rail.reserve(Money::fen(41)), Err(Refusal::InsufficientFunds), "held money is not available");
        rail.capture(Money::fen(50));
        assert_eq!(rail.query(), balance(40, 10));
        rail.release(Money::fen(10));
        rail.reverse(Money::fen(50));
        assert_eq!(rail.query(), balance(100, 0));
    }

    #[test]
    fn stored_value_satisfies_rail_contract() {
        let mut account = Account {
            id: AccountId::from_bits(1),
            msisdn: Msisdn::new(18_900_000_000).expect("valid"),
            kind: AccountKind::StoredValue,
            status: AccountStatus::Active,
            available: Money::ZERO,
            held: Money::ZERO,
            per_payment_limit: Money::yuan(1),
            daily_limit: Money::yuan(1),
            used: Money::ZERO,
            used_day: BusinessDay(0),
            open_orders: 0,
            opened_at: LogTime(0),
            accepted_agreement: None,
            last_record: None,
        };
        assert_rail_contract(&mut StoredValue(&mut account));
    }
}
