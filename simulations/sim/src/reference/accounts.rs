//! Accounts: open, change, close, freeze, unfreeze, top up (source §5.2).

use mpss_domain::accounts::Limits;
use mpss_domain::accounts::{Language, Tier};
use mpss_domain::state::journal::{AccountChange, JournalBody, PostingReason, TopUpSource};
use mpss_domain::state::outcome::AccountView;
use mpss_domain::{
    AccountId, AccountKind, AccountStatus, Command, LedgerAccount, LogTime, Money, Msisdn, Outcome, PasswordCheck,
    PasswordVerifier, Refusal, SmsContent, TopUpId, command,
};

use super::Reference;
use super::days::day_of;
use super::purchase::check_amount;
use super::wallet::{Movement, Wallet};

/// A subscriber.
#[derive(Debug, Clone)]
pub(super) struct SubscriberModel {
    pub(super) customer_code: u64,
    pub(super) tier: Tier,
    pub(super) language: Language,
    pub(super) verifier: PasswordVerifier,
    /// Version of the current password; rises with every change.
    pub(super) version: u32,
    /// Times of the wrong passwords on the most recent day that had any, since the last lock.
    pub(super) failures: Vec<LogTime>,
    pub(super) locked_until: LogTime,
    /// Times of the wrong passwords that came with the phone or a session.
    pub(super) owner_failures: Vec<LogTime>,
    /// All accounts, including closed ones, oldest first.
    pub(super) accounts: Vec<AccountId>,
}

impl Reference {
    /// Checks, in order: number, account kind, no existing account, an existing subscriber's password, limits.
    pub(super) fn open_account(&mut self, command: &Command) -> Result<Outcome, Refusal> {
        let Command::OpenAccount(command::OpenAccount {
            msisdn,
            kind,
            tier,
            language,
            verifier,
            password_check,
            per_payment_limit: requested_per_payment,
            daily_limit: requested_daily,
            funding: None,
        }) = command
        else {
            unreachable!("the caller has matched the command")
        };
        let (msisdn, kind) = (*msisdn, *kind);
        self.check_at_home(msisdn)?;
        if kind != AccountKind::StoredValue {
            return Err(Refusal::AccountKindUnsupported);
        }
        if self.newest_account(msisdn, kind).is_some_and(|id| self.wallets[&id].status != AccountStatus::Closed) {
            return Err(Refusal::AccountExists);
        }
        if let Some(subscriber) = self.subscribers.get(&msisdn) {
            let newest = *subscriber.accounts.last().expect("a subscriber has had an account");
            self.check_password(msisdn, newest, *password_check)?;
        }
        // Opening an account does not verify the subscriber's identity.
        let tier = match self.subscribers.get(&msisdn) {
            Some(subscriber) => subscriber.tier,
            None if *tier == Tier::Full => Tier::Basic,
            None => *tier,
        };
        let maximums = *self.limits(kind, tier);
        let daily = requested_daily.unwrap_or(maximums.daily);
        let per_payment = requested_per_payment.unwrap_or(maximums.per_payment.min(daily));
        check_limits(per_payment, daily, &maximums)?;

        let today = day_of(self.now);
        let closed = self.newest_account(msisdn, kind);
        let used_before = closed.map_or(Money::ZERO, |closed| self.wallets[&closed].used_on(today));
        let id: AccountId = self.ids.next(self.now, self.province);
        let serial = self.subscribers.len() as u64 + 1;
        let code = customer_code(self.province.code(), serial);
        let subscriber = self.subscribers.entry(msisdn).or_insert_with(|| SubscriberModel {
            customer_code: code,
            tier,
            language: *language,
            verifier: verifier.clone(),
            version: 1,
            failures: Vec::new(),
            locked_until: LogTime(0),
            owner_failures: Vec::new(),
            accounts: Vec::new(),
        });
        (subscriber.tier, subscriber.language) = (tier, *language);
        subscriber.accounts.push(id);
        let limits = (per_payment, daily);
        self.wallets.insert(id, Wallet::opened(msisdn, kind, limits, self.now).having_used(used_before, today));
        self.account_changed(id, AccountChange::Opened);
        self.send_sms(msisdn, SmsContent::AccountOpened { kind, limits });
        Ok(self.view(id, Money::ZERO))
    }

    /// Checks, in order: account, password, active status, limits.
    pub(super) fn change_account(
        &mut self,
        id: AccountId,
        check_result: PasswordCheck,
        verifier: Option<&PasswordVerifier>,
        requested_per_payment: Option<Money>,
        requested_daily: Option<Money>,
    ) -> Result<Outcome, Refusal> {
        let msisdn = self.owner(id, check_result)?;
        let wallet = &self.wallets[&id];
        check_in_use(wallet)?;
        let kind = wallet.kind;
        let per_payment = requested_per_payment.unwrap_or(wallet.per_payment_limit);
        let daily = requested_daily.unwrap_or(wallet.daily_limit);
        if requested_per_payment.is_some() || requested_daily.is_some() {
            check_limits(per_payment, daily, self.limits(kind, self.subscribers[&msisdn].tier))?;
        }

        if let Some(verifier) = verifier {
            let subscriber = self.subscribers.get_mut(&msisdn).expect("an owner is a subscriber");
            subscriber.version += 1;
            subscriber.verifier = verifier.clone();
        }
        let limits = (per_payment, daily);
        let wallet = self.wallets.get_mut(&id).expect("it has an owner");
        (wallet.per_payment_limit, wallet.daily_limit) = limits;
        let password = verifier.is_some();
        self.account_changed(id, AccountChange::Changed { password, limits });
        self.send_sms(msisdn, SmsContent::AccountChanged { kind, password, limits });
        Ok(self.view(id, Money::ZERO))
    }

    /// Checks, in order: account, password, status (a closed account only if money has returned to it), open orders,
    /// balance, non-cash balance. The model has no external accounts, so a withdrawal has no destination.
    pub(super) fn close_account(
        &mut self,
        id: AccountId,
        check_result: PasswordCheck,
        agent: Option<&str>,
    ) -> Result<Outcome, Refusal> {
        let msisdn = self.owner(id, check_result)?;
        let wallet = &self.wallets[&id];
        let (kind, balance) = (wallet.kind, wallet.balance());
        let closed_before = wallet.status == AccountStatus::Closed;
        if !closed_before || balance == Money::ZERO {
            check_in_use(wallet)?;
        }
        if self.open_orders(id) > 0 {
            return Err(Refusal::OpenOrdersRemain);
        }
        if balance.is_positive() && agent.is_none() {
            return Err(Refusal::BalanceRemains);
        }
        let cash = balance.min(wallet.cash.unwrap_or(balance));
        let rest = balance - cash;
        let newest = self
            .newest_account(msisdn, AccountKind::StoredValue)
            .filter(|newest| closed_before && *newest != id && self.wallets[newest].status != AccountStatus::Closed);
        if rest.is_positive() && newest.is_none() {
            return Err(Refusal::BalanceNotCash);
        }

        if cash.is_positive() {
            let paid = Movement::of(-cash, PostingReason::PayOut(id), LedgerAccount::AgentCash);
            self.move_money(id, &paid);
            let agent = agent.expect("a payout has an agent").to_owned();
            self.record(None, JournalBody::PaidOutBy { account: id, agent });
        }
        if let Some(newest) = newest.filter(|_| rest.is_positive()) {
            let (_, balance) =
                self.move_between((msisdn, id), (msisdn, newest), rest, Money::ZERO, &PostingReason::PayOut(id));
            self.send_sms(msisdn, SmsContent::ToppedUp { amount: rest, balance });
        }
        if !closed_before {
            self.wallets.get_mut(&id).expect("it has an owner").status = AccountStatus::Closed;
            self.account_changed(id, AccountChange::Closed);
        }
        self.send_sms(msisdn, SmsContent::AccountClosed { kind, paid_out: cash });
        Ok(self.view(id, cash))
    }

    /// Checks, in order: account, password, status, date.
    pub(super) fn freeze_account(
        &mut self,
        id: AccountId,
        check_result: PasswordCheck,
        until: Option<LogTime>,
    ) -> Result<Outcome, Refusal> {
        let msisdn = match self.owner(id, check_result) {
            Err(Refusal::PasswordLocked(_)) if check_result.by_owner => self.wallets[&id].msisdn,
            checked => checked?,
        };
        let wallet = &self.wallets[&id];
        if let AccountStatus::Frozen { .. } = wallet.status {
            return Err(Refusal::AlreadyFrozen);
        }
        check_in_use(wallet)?;
        if until.is_some_and(|until| until <= self.now) {
            return Err(Refusal::UnfreezeDateInPast);
        }

        let kind = wallet.kind;
        self.wallets.get_mut(&id).expect("it has an owner").status = AccountStatus::Frozen { until };
        self.frozen.insert(id);
        self.account_changed(id, AccountChange::Frozen { until });
        self.send_sms(msisdn, SmsContent::AccountFrozen { kind, until });
        Ok(self.view(id, Money::ZERO))
    }

    /// Checks, in order: account, password, frozen status.
    pub(super) fn unfreeze_account(&mut self, id: AccountId, check_result: PasswordCheck) -> Result<Outcome, Refusal> {
        self.owner(id, check_result)?;
        if !matches!(self.wallets[&id].status, AccountStatus::Frozen { .. }) {
            return Err(Refusal::AccountNotFrozen);
        }
        self.unfreeze(id);
        Ok(self.view(id, Money::ZERO))
    }

    /// Unfreezes an account, on request or at its end date.
    pub(super) fn unfreeze(&mut self, id: AccountId) {
        let wallet = self.wallets.get_mut(&id).expect("what is frozen is an account");
        wallet.status = AccountStatus::Active;
        let (msisdn, kind) = (wallet.msisdn, wallet.kind);
        self.frozen.remove(&id);
        self.account_changed(id, AccountChange::Unfrozen);
        self.send_sms(msisdn, SmsContent::AccountUnfrozen { kind });
    }

    /// Checks, in order: amount, account, status, kind, number, balance limit.
    pub(super) fn top_up(&mut self, id: AccountId, amount: Money, agent: &str) -> Result<Outcome, Refusal> {
        check_amount(amount)?;
        let wallet = self.wallets.get(&id).ok_or(Refusal::AccountNotFound)?;
        check_in_use(wallet)?;
        if wallet.kind != AccountKind::StoredValue {
            return Err(Refusal::AccountKindUnsupported);
        }
        let msisdn = wallet.msisdn;
        self.check_at_home(msisdn)?;
        if self.exceeds_balance_limit(id, amount) {
            return Err(Refusal::BalanceLimitExceeded);
        }

        let top_up: TopUpId = self.ids.next(self.now, self.province);
        let cash = Movement::of(amount, PostingReason::TopUp(top_up), LedgerAccount::AgentCash);
        let balance = self.move_money(id, &cash);
        self.record(None, JournalBody::TopUpFrom { top_up, source: TopUpSource::Agent(agent.to_owned()) });
        self.send_sms(msisdn, SmsContent::ToppedUp { amount, balance });
        Ok(Outcome::ToppedUp { top_up, account: id, amount, balance })
    }

    /// The balance limit applies only to new money; returned money is always credited.
    pub(super) fn exceeds_balance_limit(&self, id: AccountId, more: Money) -> bool {
        let wallet = &self.wallets[&id];
        let tier = self.subscribers[&wallet.msisdn].tier;
        wallet.balance() + more > self.limits(wallet.kind, tier).balance
    }

    pub(super) fn newest_account(&self, msisdn: Msisdn, kind: AccountKind) -> Option<AccountId> {
        let accounts = &self.subscribers.get(&msisdn)?.accounts;
        accounts.iter().rev().copied().find(|id| self.wallets[id].kind == kind)
    }

    /// Returns the number of unfinished orders and transfers that use the account.
    pub(super) fn open_orders(&self, id: AccountId) -> u32 {
        let delivering = self.waiting.iter().map(|order| &self.orders[order]).filter(|order| {
            let payment = self.payments.get(&order.payment);
            order.home == self.province && payment.is_some_and(|payment| payment.account == Some(id))
        });
        let crediting = self.crediting.iter().filter(|transfer| self.transfers[transfer].payer_account == id);
        u32::try_from(delivering.count() + crediting.count()).expect("they are counted in 32 bits")
    }

    fn account_changed(&mut self, id: AccountId, change: AccountChange) {
        self.record_of_account(id, JournalBody::AccountChanged { account: id, change });
    }

    /// Returns the account's current view, with today's usage.
    fn view(&self, id: AccountId, paid_out: Money) -> Outcome {
        let account = self.wallets[&id].row(id, day_of(self.now), self.open_orders(id));
        let tier = self.subscribers.get(&account.msisdn).map(|subscriber| subscriber.tier).unwrap_or_default();
        let maximums = self.limits(account.kind, tier);
        let limits = (account.per_payment_limit.min(maximums.per_payment), account.daily_limit.min(maximums.daily));
        Outcome::Account(Box::new(AccountView { account, paid_out, limits, withdrawal: None }))
    }

    pub(super) fn locked(&mut self, account: AccountId, until: LogTime) {
        self.account_changed(account, AccountChange::PasswordLocked { until });
    }
}

/// Checks that the account is active.
pub(super) fn check_in_use(wallet: &Wallet) -> Result<(), Refusal> {
    match wallet.status {
        AccountStatus::Active => Ok(()),
        AccountStatus::Pending => Err(Refusal::AccountPending),
        AccountStatus::Frozen { .. } => Err(Refusal::AccountFrozen),
        AccountStatus::Closed => Err(Refusal::AccountClosed),
    }
}

/// Checks that the limits are consistent, then that they are within the maximums.
fn check_limits(per_payment: Money, daily: Money, limits: &Limits) -> Result<(), Refusal> {
    if per_payment <= Money::ZERO || daily < per_payment {
        return Err(Refusal::InvalidLimit);
    }
    if per_payment > limits.per_payment || daily > limits.daily {
        return Err(Refusal::LimitAboveMaximum);
    }
    Ok(())
}

/// Two digits of province, ten of serial number, and a Luhn check digit.
fn customer_code(province: u8, serial: u64) -> u64 {
    let body = format!("{province:02}{:010}", serial % 10_000_000_000);
    let weighed = body.bytes().rev().enumerate().map(|(position, digit)| {
        let digit = u64::from(digit - b'0') * if position % 2 == 0 { 2 } else { 1 };
        if digit > 9 { digit - 9 } else { digit }
    });
    let check = (10 - weighed.sum::<u64>() % 10) % 10;
    format!("{body}{check}").parse().expect("thirteen digits are a number")
}
