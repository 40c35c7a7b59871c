//! Wallets. The balance and the daily usage are sums over a list of movements, each of which is one balanced set of
//! postings.

use mpss_domain::Account;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::state::journal::{JournalBody, PostingReason, StatementLine};
use mpss_domain::{
    AccountId, AccountKind, AccountStatus, BusinessDay, LedgerAccount, LogTime, Money, Msisdn, RecordPosition,
};

use super::Reference;
use super::days::day_of;

/// Number of movements after which they are summed by day.
const MOVED_MAX: usize = 256;

/// An account.
#[derive(Debug, Clone)]
pub(super) struct Wallet {
    pub(super) msisdn: Msisdn,
    pub(super) kind: AccountKind,
    pub(super) status: AccountStatus,
    pub(super) per_payment_limit: Money,
    pub(super) daily_limit: Money,
    /// Cash paid in minus cash paid out; `None` while only cash has been received.
    pub(super) cash: Option<Money>,
    /// Cash that was spent and not returned.
    cash_spent: Money,
    /// Other money that was spent and not returned.
    other_spent: Money,
    other_spent_at: LogTime,
    opened_at: LogTime,
    last_record: Option<RecordPosition>,
    moved: Vec<WalletChange>,
}

#[derive(Debug, Clone, Copy)]
struct WalletChange {
    day: BusinessDay,
    change: Money,
    /// Usage of the daily limit; negative if usage of that day is restored.
    use_of_limit: Money,
}

/// Turnover of one ledger account, in fen.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Turnover {
    pub(super) debit: i128,
    pub(super) credit: i128,
}

/// A credit to or debit from a wallet.
#[derive(Debug, Clone)]
pub(super) struct Movement {
    change: Money,
    use_of_limit: Money,
    reason: PostingReason,
    against: LedgerAccount,
    counterparty: Option<Msisdn>,
}

impl Movement {
    /// Creates a movement that does not count towards the daily limit.
    pub(super) fn of(change: Money, reason: PostingReason, against: LedgerAccount) -> Self {
        Self { change, use_of_limit: Money::ZERO, reason, against, counterparty: None }
    }

    pub(super) fn using(self, use_of_limit: Money) -> Self {
        Self { use_of_limit, ..self }
    }

    pub(super) fn with(self, counterparty: Msisdn) -> Self {
        Self { counterparty: Some(counterparty), ..self }
    }
}

impl Wallet {
    pub(super) fn opened(msisdn: Msisdn, kind: AccountKind, limits: (Money, Money), at: LogTime) -> Self {
        Self {
            msisdn,
            kind,
            status: AccountStatus::Active,
            per_payment_limit: limits.0,
            daily_limit: limits.1,
            cash: None,
            cash_spent: Money::ZERO,
            other_spent: Money::ZERO,
            other_spent_at: LogTime(0),
            opened_at: at,
            last_record: None,
            moved: Vec::new(),
        }
    }

    /// Carries over the usage of the subscriber's previous account on `day`.
    pub(super) fn having_used(mut self, use_of_limit: Money, day: BusinessDay) -> Self {
        self.note(WalletChange { day, change: Money::ZERO, use_of_limit });
        self
    }

    pub(super) fn balance(&self) -> Money {
        self.moved.iter().map(|moved| moved.change).sum()
    }

    pub(super) fn used_on(&self, day: BusinessDay) -> Money {
        self.moved.iter().filter(|moved| moved.day == day).map(|moved| moved.use_of_limit).sum()
    }

    /// Cash is spent last and returned last, unless its order is an hour younger than all spending of other money.
    fn spend_other_money_first(&mut self, movement: &Movement, now: LogTime) {
        let change = movement.change;
        let balance = self.balance();
        let cash = self.cash.unwrap_or(balance);
        let is_all_cash = matches!(movement.reason, PostingReason::Reversal(order) | PostingReason::Refund(order, _)
            if order.issued_at().ms_since(self.other_spent_at) > 3_600_000);
        let cash_after = if change.is_negative() {
            let other = (balance - cash).min(-change);
            if other.is_positive() {
                self.other_spent += other;
                self.other_spent_at = now;
            }
            cash.min(balance + change)
        } else {
            let other = if is_all_cash { Money::ZERO } else { change.min(self.other_spent) };
            self.other_spent -= other;
            cash + (change - other).min(self.cash_spent)
        };
        self.cash_spent += cash - cash_after;
        self.cash = self.cash.map(|_| cash_after);
    }

    /// Returns the expected row. Nothing is ever held, because a hold is captured in the same step.
    pub(super) fn row(&self, id: AccountId, today: BusinessDay, open_orders: u32) -> Account {
        Account {
            id,
            msisdn: self.msisdn,
            kind: self.kind,
            status: self.status,
            available: self.balance(),
            held: Money::ZERO,
            per_payment_limit: self.per_payment_limit,
            daily_limit: self.daily_limit,
            used: self.used_on(today),
            used_day: today,
            open_orders,
            opened_at: self.opened_at,
            accepted_agreement: Some(1),
            last_record: self.last_record,
        }
    }

    fn note(&mut self, moved: WalletChange) {
        if self.moved.len() == MOVED_MAX {
            let mut days: Vec<WalletChange> = Vec::new();
            for line in &self.moved {
                match days.last_mut().filter(|sum| sum.day == line.day) {
                    Some(sum) => {
                        sum.change += line.change;
                        sum.use_of_limit += line.use_of_limit;
                    }
                    None => days.push(*line),
                }
            }
            // For past days, only the balance matters.
            let over = days.iter().filter(|line| line.day != moved.day).map(|line| line.change).sum();
            self.moved = vec![WalletChange { day: BusinessDay(0), change: over, use_of_limit: Money::ZERO }];
            self.moved.extend(days.into_iter().filter(|line| line.day == moved.day));
        }
        self.moved.push(moved);
    }
}

impl Reference {
    /// Applies a movement to an account and returns the new balance.
    pub(super) fn move_money(&mut self, id: AccountId, movement: &Movement) -> Money {
        let mut postings = vec![(LedgerAccount::Wallet(id), -movement.change), (movement.against, movement.change)];
        // A free order has a statement line, but no postings.
        postings.retain(|(_, amount)| *amount != Money::ZERO);
        self.add_to_books(&postings);
        self.follow_cash(id, movement);
        let (sp, province) = match movement.against {
            LedgerAccount::SpPayable(sp) => (Some(sp), None),
            LedgerAccount::DueTo(province) | LedgerAccount::DueFrom(province) => (None, Some(province)),
            _ => (None, None),
        };
        let balance = self.change_wallet(id, movement.change, movement.use_of_limit);
        let statement = StatementLine {
            account: id,
            amount: movement.change,
            balance,
            counterparty: movement.counterparty,
            sp,
            province,
        };
        let reason = movement.reason.clone();
        self.record_of_account(id, JournalBody::Posted { reason, postings, statement: Some(statement) });
        balance
    }

    /// Moves money between two wallets, with one set of postings and a line on both statements.
    pub(super) fn move_between(
        &mut self,
        (payer, payer_account): (Msisdn, AccountId),
        (payee, payee_account): (Msisdn, AccountId),
        amount: Money,
        use_of_limit: Money,
        reason: &PostingReason,
    ) -> (Money, Money) {
        let out = Movement::of(-amount, reason.clone(), LedgerAccount::Wallet(payee_account));
        let payer_balance = self.move_money(payer_account, &out.using(use_of_limit).with(payee));
        self.receive_non_cash(payee_account);
        let balance = self.change_wallet(payee_account, amount, Money::ZERO);
        let line = StatementLine {
            account: payee_account,
            amount,
            balance,
            counterparty: Some(payer),
            sp: None,
            province: None,
        };
        let reason = reason.clone();
        let body = JournalBody::Posted { reason, postings: Vec::new(), statement: Some(line) };
        self.record_of_account(payee_account, body);
        (payer_balance, balance)
    }

    /// Tracks the cash part of a balance: money paid in at an agent, including such money that was spent and returned.
    fn follow_cash(&mut self, id: AccountId, movement: &Movement) {
        let new =
            matches!(movement.reason, PostingReason::TopUp(_) | PostingReason::Award(_) | PostingReason::Transfer(_));
        let wallet = self.wallets.get_mut(&id).expect("money moves in accounts that exist");
        if movement.against == LedgerAccount::AgentCash {
            wallet.cash = wallet.cash.map(|cash| cash + movement.change);
        } else if new && movement.change.is_positive() {
            self.receive_non_cash(id);
        } else {
            wallet.spend_other_money_first(movement, self.now);
        }
    }

    fn receive_non_cash(&mut self, id: AccountId) {
        let wallet = self.wallets.get_mut(&id).expect("money moves in accounts that exist");
        if wallet.cash.is_none() {
            wallet.cash = Some(wallet.balance());
        }
    }

    /// Posts between two ledger accounts that are not wallets.
    pub(super) fn post(&mut self, reason: PostingReason, debit: LedgerAccount, credit: LedgerAccount, amount: Money) {
        if amount == Money::ZERO {
            return;
        }
        let postings = vec![(debit, amount), (credit, -amount)];
        self.add_to_books(&postings);
        self.record(None, JournalBody::Posted { reason, postings, statement: None });
    }

    /// Appends a record that links to the account's previous one.
    pub(super) fn record_of_account(&mut self, id: AccountId, body: JournalBody) {
        let position = self.record(self.wallets[&id].last_record, body);
        self.wallets.get_mut(&id).expect("just read").last_record = Some(position);
    }

    fn change_wallet(&mut self, id: AccountId, change: Money, use_of_limit: Money) -> Money {
        let day = day_of(self.now);
        let wallet = self.wallets.get_mut(&id).expect("money moves in accounts that exist");
        wallet.note(WalletChange { day, change, use_of_limit });
        wallet.balance()
    }

    pub(super) fn add_to_books(&mut self, postings: &[(LedgerAccount, Money)]) {
        for (account, amount) in postings {
            match account {
                // All wallets share one line of the trial balance.
                LedgerAccount::Wallet(_) => self.all_wallets.add(*amount),
                other => self.books.entry(*other).or_default().add(*amount),
            }
        }
    }
}

impl Turnover {
    fn add(&mut self, amount: Money) {
        let fen = i128::from(amount.as_fen());
        self.debit += fen.max(0);
        self.credit += (-fen).max(0);
    }
}
