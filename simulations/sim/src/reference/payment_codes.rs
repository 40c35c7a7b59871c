//! One-time payment codes (付款码; source §4.4). A code pays once, for one minute, up to its amount.

use mpss_domain::command::IssueCode;
use mpss_domain::fulfilment::payment_codes::{CodeView, IssuedCode, PaymentCode};
use mpss_domain::{AccountSelector, Money, Msisdn, Outcome, PaymentId, Refusal};

use super::accounts::check_active;
use super::step::{Step, require};
use super::wallet::check_amount;

/// Validity of a code, in ms.
const VALID_MS: u64 = 60_000;

/// Maximum number of a subscriber's unused codes.
const OPEN_MAX: usize = 3;

impl Step<'_> {
    /// Checks, in order: amount, account, password, status, per-payment limit, open codes.
    pub(super) fn issue_code(&mut self, request: &IssueCode) -> Result<Outcome, Refusal> {
        let &IssueCode { account, password_check, amount, code, .. } = request;
        check_amount(amount)?;
        let msisdn = self.owner(account, password_check)?;
        let row = *self.account_mut(account);
        check_active(&row)?;
        require(
            amount <= row.per_payment_limit.min(self.maximums(&row).per_payment),
            Refusal::PerPaymentLimitExceeded,
        )?;
        let is_open = |row: &&IssuedCode| row.msisdn == msisdn && row.used.is_none() && self.now < row.until;
        let open = self.before.payment_codes().filter(is_open).count();
        require(open < OPEN_MAX && self.before.payment_code(code).is_none(), Refusal::PaymentCodesOpen)?;
        let until = self.after_ms(VALID_MS);
        let row = IssuedCode { code, account, msisdn, amount, until, used: None, is_password_free: false };
        self.expect("the payment code", &Some(&row), &self.found.state.payment_code(code));
        Ok(Outcome::PaymentCode(Box::new(CodeView { account, amount, until, encrypted: request.encrypted.clone() })))
    }

    /// Checks, in order: the code is that of this number and account, unused, valid, and covers the amount.
    pub(super) fn check_code(
        &self,
        code: PaymentCode,
        msisdn: Msisdn,
        account: AccountSelector,
        amount: Money,
    ) -> Result<(), Refusal> {
        let row = self.before.payment_code(code);
        let row = row.filter(|row| row.msisdn == msisdn && AccountSelector::Id(row.account) == account);
        let row = row.ok_or(Refusal::PaymentCodeUnknown)?;
        require(row.used.is_none(), Refusal::PaymentCodeUsed)?;
        require(self.now < row.until, Refusal::PaymentCodeExpired)?;
        require(amount <= row.amount, Refusal::AmountAboveCode)
    }

    /// The code stays used even if its payment fails.
    pub(super) fn use_code(&mut self, code: PaymentCode, payment: PaymentId) {
        let used = self.found.state.payment_code(code).and_then(|row| row.used);
        self.expect("the payment of the code", &Some(payment), &used);
    }
}
