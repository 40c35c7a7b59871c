//! Accounts: open, change, close, freeze, unfreeze, top up (source §5.2).

use mpss_domain::accounts::password::Credential;
use mpss_domain::accounts::{Limits, Tier};
use mpss_domain::command::{ChangeAccount, CloseAccount, FreezeAccount, OpenAccount, TopUpCash, UnfreezeAccount};
use mpss_domain::rails::funding::FundingSource;
use mpss_domain::state::journal::{AccountChange, JournalBody, PostingReason, TopUpSource};
use mpss_domain::state::outcome::AccountView;
use mpss_domain::{
    Account, AccountId, AccountKind, AccountStatus, BusinessDay, LedgerAccount, LogTime, Money, Msisdn, Outcome,
    Refusal, SmsContent, Subscriber,
};

use super::step::{Step, require};
use super::wallet::{Movement, check_amount};

impl Step<'_> {
    /// Checks, in order: number, account kind, no existing account, an existing subscriber's password, limits.
    pub(super) fn open_account(&mut self, opening: &OpenAccount) -> Result<Outcome, Refusal> {
        let &OpenAccount { msisdn, kind, language, .. } = opening;
        self.check_at_home(msisdn)?;
        let funded_kind = match opening.funding {
            Some(FundingSource::PhoneBill(_)) => AccountKind::Communication,
            Some(FundingSource::Card(_)) => AccountKind::Bank,
            Some(FundingSource::Upp) | None => AccountKind::StoredValue,
        };
        require(kind == funded_kind, Refusal::AccountKindUnsupported)?;
        let closed = self.account_of_kind(msisdn, kind);
        require(closed.is_none_or(|account| account.status == AccountStatus::Closed), Refusal::AccountExists)?;
        let known = self.subscriber(msisdn);
        if known.is_some() {
            self.check_password_of(msisdn, opening.password_check)?;
        }
        // Opening an account does not verify the subscriber's identity.
        let starting_tier = opening.tier.min(self.before.compliance_policy().persons.starting_tier);
        let tier = known.as_ref().map_or(starting_tier, |subscriber| subscriber.tier);
        let maximums = self.before.policy().limits[kind as usize][tier as usize];
        let daily_limit = opening.daily_limit.unwrap_or(maximums.daily);
        let per_payment_limit = opening.per_payment_limit.unwrap_or(maximums.per_payment.min(daily_limit));
        check_limits(per_payment_limit, daily_limit, maximums)?;

        let id =
            self.new_id(if let Outcome::Account(view) = &self.found.outcome { Some(view.account.id) } else { None });
        if known.is_none() && !self.register(opening, tier) {
            return Ok(Outcome::Done);
        }
        let default = known.and_then(|subscriber| self.account_of_kind(msisdn, subscriber.default_kind));
        let subscriber = self.subscriber_mut(msisdn);
        subscriber.language = language;
        subscriber.accounts[kind as usize] = Some(id);
        if default.is_none_or(|account| account.status == AccountStatus::Closed) {
            subscriber.default_kind = kind;
        }
        let account = Account {
            id,
            msisdn,
            kind,
            status: AccountStatus::Active,
            available: Money::ZERO,
            held: Money::ZERO,
            per_payment_limit,
            daily_limit,
            // Reopening does not reset the daily limit.
            used: closed.map_or(Money::ZERO, |closed| closed.used),
            used_day: self.today,
            open_orders: 0,
            opened_at: self.now,
            accepted_agreement: None,
            last_record: None,
        };
        self.rows.accounts.insert(id, account);
        self.expect("the funding", &opening.funding, &self.found.state.link(id).map(|link| link.source));
        self.account_changed(id, AccountChange::Opened);
        self.send_sms(msisdn, SmsContent::AccountOpened { kind, limits: self.effective_limits(&account) });
        self.wake_prizes(msisdn);
        Ok(self.view(id, Money::ZERO))
    }

    /// Creates the subscriber of a first account. Returns `false` if the state machine has issued no customer code.
    fn register(&mut self, opening: &OpenAccount, tier: Tier) -> bool {
        let msisdn = opening.msisdn;
        let Some(customer_code) = self.found.state.subscriber(msisdn).map(|row| row.customer_code) else {
            return false;
        };
        let number = customer_code.number();
        self.expect("the customer code", &code_of_serial(self.province.code(), number / 10), &number);
        let credential = Credential {
            version: self.before.password_version(msisdn),
            verifier: opening.verifier.clone(),
            failures: 0,
            failures_day: BusinessDay(0),
            locked_until: LogTime(0),
            owner_failures: 0,
            has_unproven_number: false,
            sign_outs: 0,
            restricted_until: LogTime(0),
            spent_while_restricted: Money::ZERO,
        };
        let &OpenAccount { language, kind: default_kind, .. } = opening;
        let row = Subscriber { msisdn, customer_code, tier, language, credential, accounts: [None; 3], default_kind };
        self.rows.subscribers.insert(msisdn, row);
        true
    }

    /// Checks, in order: account, password, new password, active status, limits.
    pub(super) fn change_account(&mut self, change: &ChangeAccount) -> Result<Outcome, Refusal> {
        let id = change.account;
        let msisdn = self.owner(id, change.password_check)?;
        require(!change.is_from_number, Refusal::PasswordFromNumber)?;
        let account = *self.account_mut(id);
        check_active(&account)?;
        let per_payment = change.per_payment_limit.unwrap_or(account.per_payment_limit);
        let daily = change.daily_limit.unwrap_or(account.daily_limit);
        if change.per_payment_limit.is_some() || change.daily_limit.is_some() {
            check_limits(per_payment, daily, self.maximums(&account))?;
        }
        if let Some(verifier) = &change.verifier {
            let credential = &mut self.subscriber_mut(msisdn).credential;
            credential.version += 1;
            credential.verifier = verifier.clone();
        }
        *self.account_mut(id) = Account { per_payment_limit: per_payment, daily_limit: daily, ..account };
        let password = change.verifier.is_some();
        self.account_changed(id, AccountChange::Changed { password, limits: (per_payment, daily) });
        let automatic = self.found.state.automatic_limit(msisdn, account.kind);
        let limits = (per_payment, automatic.map_or(daily, |automatic| automatic.min(daily)));
        self.send_notice(msisdn, SmsContent::AccountChanged { kind: account.kind, password, limits });
        Ok(self.view(id, Money::ZERO))
    }

    /// Checks, in order: account, password, status (a closed account only if money has returned to it), open orders,
    /// a destination for the balance. An agent pays out only the cash share.
    pub(super) fn close_account(&mut self, request: &CloseAccount) -> Result<Outcome, Refusal> {
        let id = request.account;
        let msisdn = self.owner(id, request.password_check)?;
        let account = *self.account_mut(id);
        let was_closed = account.status == AccountStatus::Closed;
        if !was_closed || account.available == Money::ZERO {
            check_active(&account)?;
        }
        let has_calls = self.before.link(id).is_some_and(|link| link.open_calls > 0);
        require(account.open_orders == 0 && account.held == Money::ZERO && !has_calls, Refusal::OpenOrdersRemain)?;
        self.follow_charged_back_funds()?;
        let agent = request.pay_out_agent.as_ref();
        let cash = if agent.is_some() { self.cash_share(&account) } else { Money::ZERO };
        let rest = account.available - cash;
        let successor = self.account_of_kind(msisdn, AccountKind::StoredValue);
        let successor = successor.filter(|new| was_closed && agent.is_some() && new.status != AccountStatus::Closed);
        if rest.is_positive() && successor.is_none() {
            if self.before.closing_refund_destination(msisdn).is_some() {
                return self.skip("withdrawals");
            }
            return Err(if agent.is_some() { Refusal::BalanceNotCash } else { Refusal::BalanceRemains });
        }

        if let Some(agent) = agent.filter(|_| cash.is_positive()) {
            self.move_money(id, Movement::of(-cash, PostingReason::PayOut(id), LedgerAccount::AgentCash));
            self.record(JournalBody::PaidOutBy { account: id, agent: agent.clone() });
        }
        if let Some(successor) = successor.filter(|_| rest.is_positive()) {
            let (_, balance) = self.move_between(&account, &successor, rest, PostingReason::PayOut(id));
            self.send_sms(msisdn, SmsContent::ToppedUp { amount: rest, balance });
        }
        if !was_closed {
            self.account_mut(id).status = AccountStatus::Closed;
            self.account_changed(id, AccountChange::Closed);
        }
        self.send_sms(msisdn, SmsContent::AccountClosed { kind: account.kind, paid_out: cash });
        // The model does not choose the next default account.
        if let Some(found) = self.found.state.subscriber(msisdn) {
            self.subscriber_mut(msisdn).default_kind = found.default_kind;
        }
        Ok(self.view(id, cash))
    }

    fn cash_share(&self, account: &Account) -> Money {
        let known = self.memory.cash.of(account.id).filter(|_| self.before.link(account.id).is_none());
        known.unwrap_or_else(|| self.before.payable_in_cash(account))
    }

    /// Checks, in order: account, password, status, date. An owner who is locked out needs no password.
    pub(super) fn freeze_account(&mut self, request: &FreezeAccount) -> Result<Outcome, Refusal> {
        let &FreezeAccount { account: id, password_check, until } = request;
        match self.owner(id, password_check) {
            Err(Refusal::PasswordLocked(_)) if password_check.by_owner => {}
            Ok(_) | Err(Refusal::PhoneNotProven) => {}
            Err(refusal) => return Err(refusal),
        }
        let account = *self.account_mut(id);
        require(!matches!(account.status, AccountStatus::Frozen { .. }), Refusal::AlreadyFrozen)?;
        check_active(&account)?;
        require(until.is_none_or(|until| until > self.now), Refusal::UnfreezeDateInPast)?;
        self.account_mut(id).status = AccountStatus::Frozen { until };
        self.account_changed(id, AccountChange::Frozen { until });
        self.send_notice(account.msisdn, SmsContent::AccountFrozen { kind: account.kind, until });
        Ok(self.view(id, Money::ZERO))
    }

    /// Checks, in order: account, password, frozen status, who has frozen it.
    pub(super) fn unfreeze_account(&mut self, request: &UnfreezeAccount) -> Result<Outcome, Refusal> {
        let id = request.account;
        self.owner(id, request.password_check)?;
        require(matches!(self.account_mut(id).status, AccountStatus::Frozen { .. }), Refusal::AccountNotFrozen)?;
        require(self.before.account_frozen_by(id).is_none(), Refusal::FrozenByBackOffice)?;
        self.unfreeze(id);
        Ok(self.view(id, Money::ZERO))
    }

    /// Unfreezes an account, on request or at its end date. A loss report keeps it frozen.
    pub(super) fn unfreeze(&mut self, id: AccountId) {
        let Account { msisdn, kind, .. } = *self.account_mut(id);
        if self.before.loss_report(msisdn).is_some() {
            self.account_mut(id).status = AccountStatus::Frozen { until: None };
            return;
        }
        self.account_mut(id).status = AccountStatus::Active;
        self.account_changed(id, AccountChange::Unfrozen);
        self.send_notice(msisdn, SmsContent::AccountUnfrozen { kind });
        self.wake_prizes(msisdn);
    }

    /// Checks, in order: amount, account, status, kind, number, balance limit.
    pub(super) fn top_up(&mut self, &TopUpCash { account: id, amount }: &TopUpCash) -> Result<Outcome, Refusal> {
        check_amount(amount)?;
        let account = self.account(id).ok_or(Refusal::AccountNotFound)?;
        check_active(&account)?;
        require(account.kind == AccountKind::StoredValue, Refusal::AccountKindUnsupported)?;
        self.check_at_home(account.msisdn)?;
        require(self.fits_balance_limit(&account, amount), Refusal::BalanceLimitExceeded)?;
        let top_up =
            self.new_id(if let Outcome::ToppedUp { top_up, .. } = self.found.outcome { Some(top_up) } else { None });
        let balance = self.move_money(id, Movement::of(amount, PostingReason::TopUp(top_up), LedgerAccount::AgentCash));
        self.record(JournalBody::TopUpFrom { top_up, source: TopUpSource::Agent(self.caller_name()) });
        self.send_sms(account.msisdn, SmsContent::ToppedUp { amount, balance });
        Ok(Outcome::ToppedUp { top_up, account: id, amount, balance })
    }

    /// Returns the subscriber's newest account of a kind.
    pub(super) fn account_of_kind(&self, msisdn: Msisdn, kind: AccountKind) -> Option<Account> {
        self.account(self.subscriber(msisdn)?.accounts[kind as usize]?)
    }

    pub(super) fn account_changed(&mut self, account: AccountId, change: AccountChange) {
        self.record(JournalBody::AccountChanged { account, change });
    }

    /// Returns the per-payment and the daily limit that apply to an account.
    fn effective_limits(&self, account: &Account) -> (Money, Money) {
        let maximums = self.maximums(account);
        let daily = self.found.state.automatic_limit(account.msisdn, account.kind).unwrap_or(maximums.daily);
        (account.per_payment_limit.min(maximums.per_payment), account.daily_limit.min(daily))
    }

    fn view(&mut self, id: AccountId, paid_out: Money) -> Outcome {
        let mut account = *self.account_mut(id);
        if let Some(found) = self.found.state.account(id) {
            account.accepted_agreement = found.accepted_agreement;
            account.last_record = found.last_record;
        }
        let limits = self.effective_limits(&account);
        Outcome::Account(Box::new(AccountView { account, paid_out, limits, withdrawal: None }))
    }
}

pub(super) const fn check_active(account: &Account) -> Result<(), Refusal> {
    match account.status {
        AccountStatus::Active => Ok(()),
        AccountStatus::Pending => Err(Refusal::AccountPending),
        AccountStatus::Frozen { .. } => Err(Refusal::AccountFrozen),
        AccountStatus::Closed => Err(Refusal::AccountClosed),
    }
}

/// Checks that the limits are consistent, then that they are within the maximums.
fn check_limits(per_payment: Money, daily: Money, maximums: Limits) -> Result<(), Refusal> {
    require(per_payment > Money::ZERO && per_payment <= daily, Refusal::InvalidLimit)?;
    require(per_payment <= maximums.per_payment && daily <= maximums.daily, Refusal::LimitAboveMaximum)
}

/// Two digits of province, ten of serial number, and a Luhn check digit.
fn code_of_serial(province: u8, serial: u64) -> u64 {
    let body = format!("{province:02}{:010}", serial % 10_000_000_000);
    let weighed = body.bytes().rev().enumerate().map(|(position, digit)| {
        let digit = u64::from(digit - b'0') * if position % 2 == 0 { 2 } else { 1 };
        if digit > 9 { digit - 9 } else { digit }
    });
    let check = (10 - weighed.sum::<u64>() % 10) % 10;
    format!("{body}{check}").parse().expect("thirteen digits are a number")
}
