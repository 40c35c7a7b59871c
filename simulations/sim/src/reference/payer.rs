//! The checks of a payer in the home province (source §6.3), for purchases on every rail and for transfers.

use mpss_domain::fulfilment::bills::BillCustomer;
use mpss_domain::fulfilment::payment_codes::PaymentCode;
use mpss_domain::rails::funding::FundingSource;
use mpss_domain::{Account, AccountId, AccountKind, AccountSelector, Money, Msisdn, PasswordCheck, RailName, Refusal};

use super::accounts::check_active;
use super::memory::Attempt;
use super::step::{Step, require};

/// Maximum number of free orders per subscriber and day.
const FREE_ORDERS_MAX: usize = 10;

/// How the payer authorised a payment.
#[derive(Debug, Clone, Copy)]
pub(super) enum Authorization {
    Password(PasswordCheck),
    /// A customer's bill, with or without a password.
    Bill(Option<BillCustomer>, Option<PasswordCheck>),
    /// A reply to a purchase confirmation.
    Consent,
    Code(PaymentCode),
}

/// A payer who has passed every check.
#[derive(Debug, Clone, Copy)]
pub(super) struct Payer {
    pub(super) account: Account,
    /// `None` for stored value that is kept here, and for a free order.
    pub(super) rail: Option<RailName>,
    pub(super) by: Authorization,
}

impl Step<'_> {
    /// Checks, in order: the payer's proof, account, status, limits, and the funds if they are kept here.
    pub(super) fn check_payer(
        &mut self,
        msisdn: Msisdn,
        selector: AccountSelector,
        by: Authorization,
        amount: Money,
    ) -> Result<Payer, Refusal> {
        let account = self.select_account(msisdn, selector);
        match (by, account) {
            (Authorization::Code(code), _) => self.check_code(code, msisdn, selector, amount)?,
            (Authorization::Consent | Authorization::Bill(_, None), _) => self.check_unlocked(msisdn, true)?,
            (Authorization::Password(check) | Authorization::Bill(_, Some(check)), Some(account)) => {
                self.check_password(msisdn, account.id, check)?;
            }
            (Authorization::Password(check) | Authorization::Bill(_, Some(check)), None) => {
                self.check_password_of(msisdn, check)?;
            }
        }
        let checked = account.ok_or(Refusal::AccountNotFound).and_then(|account| self.check_debit(account, by, amount));
        if !matches!(by, Authorization::Bill(_, None)) {
            return checked;
        }
        // Without the password, a refusal reveals nothing about the account or the controls.
        let payer = checked.map_err(|_| Refusal::PasswordNeeded)?;
        self.follow_refusal(|found| found == Refusal::PasswordNeeded).map(|()| payer)
    }

    fn check_debit(&mut self, account: Account, by: Authorization, amount: Money) -> Result<Payer, Refusal> {
        let rail = self.rail_of(account.id);
        require(rail.is_some() || account.kind == AccountKind::StoredValue, Refusal::AccountKindUnsupported)?;
        check_active(&account)?;
        if let Authorization::Bill(customer, password) = by {
            if password.is_none() {
                self.check_bill_without_password(&account, customer, amount)?;
            }
            self.check_bill_limits(&account, amount)?;
        } else {
            // A lowered maximum applies at once, regardless of the subscriber's own limit.
            let maximums = self.maximums(&account);
            require(amount <= account.per_payment_limit.min(maximums.per_payment), Refusal::PerPaymentLimitExceeded)?;
            require(account.used + amount <= account.daily_limit.min(maximums.daily), Refusal::DailyLimitExceeded)?;
        }
        if rail.is_none() {
            require(amount <= account.available, Refusal::InsufficientFunds)?;
            self.follow_charged_back_funds()?;
        }
        if amount == Money::ZERO {
            let has_free_order = *self.attempts(account.msisdn, Attempt::FreeOrder) < FREE_ORDERS_MAX;
            self.require_remembered(has_free_order, Refusal::DailyLimitExceeded)?;
        }
        Ok(Payer { account, rail: rail.filter(|_| amount.is_positive()), by })
    }

    /// Returns the subscriber's own account that `selector` names.
    pub(super) fn select_account(&self, msisdn: Msisdn, selector: AccountSelector) -> Option<Account> {
        let default_kind = self.subscriber(msisdn)?.default_kind;
        match selector {
            AccountSelector::Id(id) => self.account(id).filter(|account| account.msisdn == msisdn),
            AccountSelector::Kind(kind) => self.account_of_kind(msisdn, kind),
            AccountSelector::Default => self.account_of_kind(msisdn, default_kind),
        }
    }

    /// Returns the rail of an account's new payments and prizes, or `None` for stored value that is kept here.
    pub(super) fn rail_of(&self, account: AccountId) -> Option<RailName> {
        Some(match self.before.link(account)?.source {
            FundingSource::PhoneBill(_) => self.before.phone_bill_rail(),
            FundingSource::Upp => RailName::Upp,
            FundingSource::Card(card) => match (card.bank_name, card.pre_freeze) {
                (None, false) => RailName::BankRealTime,
                (None, true) => RailName::BankPreFreeze,
                (Some(bank), false) => RailName::NamedBankRealTime(bank),
                (Some(bank), true) => RailName::NamedBankPreFreeze(bank),
            },
        })
    }
}
