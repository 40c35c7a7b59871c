//! Movements of subscribers' money. Each is one balanced set of postings with a line on the statement.

use mpss_domain::accounting::balancing::Difference;
use mpss_domain::rails::bank_top_up::BankTopUpStatus;
use mpss_domain::rails::call::Subject;
use mpss_domain::rails::recharge::RechargeStatus;
use mpss_domain::state::journal::{JournalBody, PostingReason, StatementLine};
use mpss_domain::{Account, AccountId, BusinessDay, LedgerAccount, Money, Msisdn, Refusal};

use super::step::{Step, require};

/// A change of a wallet.
pub(super) struct Movement {
    pub(super) available: Money,
    pub(super) held: Money,
    pub(super) reason: PostingReason,
    pub(super) against: LedgerAccount,
    pub(super) counterparty: Option<Msisdn>,
}

impl Movement {
    /// Creates a change of the available balance.
    pub(super) const fn of(available: Money, reason: PostingReason, against: LedgerAccount) -> Self {
        Self { available, held: Money::ZERO, reason, against, counterparty: None }
    }

    pub(super) fn holding(self, held: Money) -> Self {
        Self { held, ..self }
    }

    pub(super) fn with(self, counterparty: Msisdn) -> Self {
        Self { counterparty: Some(counterparty), ..self }
    }
}

/// Checks that an amount is within the range of one request.
pub(super) fn check_amount(amount: Money) -> Result<(), Refusal> {
    require(amount > Money::ZERO && amount <= Money::REQUEST_MAX, Refusal::AmountOutOfRange)
}

impl Step<'_> {
    /// Applies a movement to a wallet and returns the new available balance.
    pub(super) fn move_money(&mut self, id: AccountId, movement: Movement) -> Money {
        let Movement { available, held, reason, against, counterparty } = movement;
        let account = self.account_mut(id);
        account.available += available;
        account.held += held;
        let balance = account.available;
        // Held money still belongs to the subscriber, so a hold posts nothing. Neither does a free order.
        let mut postings = vec![(LedgerAccount::Wallet(id), -(available + held)), (against, available + held)];
        postings.retain(|(_, amount)| *amount != Money::ZERO);
        let line = StatementLine { balance, counterparty, ..statement_line(id, available, against) };
        self.record(JournalBody::Posted { reason, postings, statement: Some(line) });
        balance
    }

    /// Moves money between two wallets, with one set of postings and a line on both statements. Returns both balances.
    pub(super) fn move_between(
        &mut self,
        payer: &Account,
        payee: &Account,
        amount: Money,
        reason: PostingReason,
    ) -> (Money, Money) {
        let against = LedgerAccount::Wallet(payee.id);
        let left = self.move_money(payer.id, Movement::of(-amount, reason.clone(), against).with(payee.msisdn));
        let account = self.account_mut(payee.id);
        account.available += amount;
        let balance = account.available;
        let counterparty = Some(payer.msisdn);
        let line = StatementLine { balance, counterparty, ..statement_line(payee.id, amount, against) };
        self.record(JournalBody::Posted { reason, postings: Vec::new(), statement: Some(line) });
        (left, balance)
    }

    /// Posts a `change` of an account whose money is at a provider, which `at_rail` stands for. Only the provider knows
    /// the balance.
    pub(super) fn move_external(
        &mut self,
        id: AccountId,
        change: Money,
        reason: PostingReason,
        at_rail: LedgerAccount,
        against: LedgerAccount,
    ) {
        let postings = vec![(at_rail, -change), (against, change)];
        self.record(JournalBody::Posted { reason, postings, statement: Some(statement_line(id, change, against)) });
    }

    /// Returns `amount` to the daily limit that it used on `day`, unless that day is over.
    pub(super) fn restore_limit(&mut self, id: AccountId, day: BusinessDay, amount: Money) {
        if day == self.today {
            self.account_mut(id).used -= amount;
        }
    }

    /// Counts the end of an order or transfer that uses the account.
    pub(super) fn end_open_order(&mut self, id: AccountId) {
        let account = self.account_mut(id);
        account.open_orders = account.open_orders.saturating_sub(1);
    }

    /// The balance limit applies only to new money, and counts money that is on its way.
    pub(super) fn fits_balance_limit(&self, account: &Account, more: Money) -> bool {
        let state = self.before;
        let recharges = state.recharges_open(account.id).filter(|row| row.status == RechargeStatus::Using);
        let top_ups = state.bank_top_ups().filter(|row| {
            row.account == account.id && matches!(row.status, BankTopUpStatus::Pending | BankTopUpStatus::Capturing)
        });
        let on_its_way: Money = recharges.map(|row| row.amount).chain(top_ups.map(|row| row.amount)).sum();
        let total = account.available + account.held + on_its_way + state.in_flight_to_upp(account.id) + more;
        state.former_owner_of(account.id).is_none() && total <= self.maximums(account).balance
    }

    /// Follows a refusal for lack of funds while the chargeback of a top-up is unresolved. The top-up may have been
    /// evicted, or have reached an earlier wallet of the subscriber.
    pub(super) fn follow_charged_back_funds(&mut self) -> Result<(), Refusal> {
        let state = self.before;
        let is_unresolved = |row: &Difference| {
            let subject = row.case.as_ref().map(|case| case.subject);
            row.item.is_negative() && matches!(subject, Some(Subject::BankTopUp(_) | Subject::Recharge(_)))
        };
        self.follow_refusal(|found| {
            found == Refusal::InsufficientFunds && state.differences_after(None).any(is_unresolved)
        })
    }
}

const fn statement_line(account: AccountId, amount: Money, against: LedgerAccount) -> StatementLine {
    let (sp, province) = match against {
        LedgerAccount::SpPayable(sp) => (Some(sp), None),
        LedgerAccount::DueTo(province) | LedgerAccount::DueFrom(province) => (None, Some(province)),
        _ => (None, None),
    };
    StatementLine { account, amount, balance: Money::ZERO, counterparty: None, sp, province }
}
