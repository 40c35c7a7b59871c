//! Operations of the subscriber's home province. The payment password is verified here, and the result, whether a match
//! or not, is proposed with the command.
//!
//! ```text
//!  typed request ─▶ verify the password ─▶ propose ─▶ outcome; refusals become `RequestError`
//!                       (judging)
//! ```
//!
//! `apply` decides from the replicated number plan whether this is the home province, so the decision is the same on
//! every replica and is stored with the request id.

use std::time::Duration;

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::command;
use mpss_domain::rails::funding::{Billing, Card, FundingSource};
use mpss_domain::rails::upp::PayUpp;
use mpss_domain::{
    AccountId, AccountKind, BindingId, Command, LogTime, Money, Msisdn, Outcome, PasswordCheck, PaymentId,
    PaymentStatus, ProvinceId, Refusal, Reply, State,
};
use mpss_secrets::password::PaymentPassword;

use crate::caller::CallerRequest;
use crate::context::Context;
use crate::request_error::{RequestError, accepted};

pub mod authorization;
mod bank_balance;
mod bank_top_ups;
mod binding_requests;
mod confirmations;
mod for_provinces;
pub(crate) mod password_check;
mod payment_codes;
mod recharges;
mod records;
mod recovery;
mod sign_in;

pub use binding_requests::RequestedCard;
pub use for_provinces::IncomingPrize;
use password_check::{Owner, propose_verified};
pub use payment_codes::IssueCode;

/// Time that another province's payment waits for the rail before it is reported as pending. Shorter than that
/// province's timeout for one attempt.
const RAIL_TIMEOUT: Duration = Duration::from_millis(1_500);

/// The home-province service of a node.
#[derive(Clone)]
pub struct Home {
    context: Context,
}

/// A request to open an account (开户).
#[derive(Debug, Clone)]
pub struct OpenAccount {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Kind of account.
    pub kind: AccountKind,
    /// Real-name tier.
    pub tier: Tier,
    /// Language of SMS messages to the subscriber.
    pub language: Language,
    /// The new password, or the current one if the subscriber has one.
    pub password: PaymentPassword,
    /// Limit per payment.
    pub per_payment_limit: Option<Money>,
    /// Limit per day.
    pub daily_limit: Option<Money>,
}

/// A request to change the password or the limits.
#[derive(Debug, Clone)]
pub struct ChangeAccount {
    /// Id of the account.
    pub account: AccountId,
    /// The current password.
    pub password: PaymentPassword,
    /// The new password, if it is to change.
    pub new_password: Option<PaymentPassword>,
    /// New limit per payment.
    pub per_payment_limit: Option<Money>,
    /// New limit per day.
    pub daily_limit: Option<Money>,
}

/// A subscriber's confirmation of a card binding.
#[derive(Debug, Clone)]
pub struct ConfirmBinding {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The code that was sent by SMS.
    pub code: u32,
    /// The new password, or the current one if the subscriber has one.
    pub password: PaymentPassword,
    /// Limit per payment.
    pub per_payment_limit: Option<Money>,
    /// Limit per day.
    pub daily_limit: Option<Money>,
}

impl Home {
    /// Creates the service.
    #[must_use]
    pub fn new(context: Context) -> Self {
        Self { context }
    }

    /// Opens an account for a caller that needs no SMS code. For a new subscriber this sets the password;
    /// otherwise the password must match.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn open_account(&self, request: CallerRequest, params: OpenAccount) -> Result<Reply, RequestError> {
        Box::pin(self.open(request, params, None)).await
    }

    /// Like [`Self::open_account`], with an SMS code as the proof. Without `code`, sends one to the number.
    ///
    /// # Errors
    /// [`Refusal::SmsCodeNeeded`] once a code is sent; otherwise as [`Self::open_account`].
    pub async fn open_account_by_code(
        &self,
        request: CallerRequest,
        params: OpenAccount,
        code: Option<u32>,
    ) -> Result<Reply, RequestError> {
        let code = code.map_or_else(|| command::SmsCode::New(self.six_digits()), command::SmsCode::Entered);
        Box::pin(self.open(request, params, Some(code))).await
    }

    /// Sends the code that [`Self::open_account_by_code`] needs, before the subscriber has chosen a password.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn send_opening_code(
        &self,
        request: CallerRequest,
        msisdn: Msisdn,
        language: Language,
    ) -> Result<(), RequestError> {
        // A command with a new code opens nothing, so it uses only the number, the language and the sender.
        let by_owner = request.caller.proven_number == Some(msisdn);
        let opening = command::OpenAccount {
            msisdn,
            kind: AccountKind::StoredValue,
            tier: Tier::default(),
            language,
            verifier: mpss_domain::PasswordVerifier { pepper: 0, salt: [0; 16], tag: [0; 32], legacy: None },
            password_check: PasswordCheck { verifier_version: 0, matches: false, by_owner },
            per_payment_limit: None,
            daily_limit: None,
            funding: None,
        };
        let code = command::SmsCode::New(self.six_digits());
        let command = Command::OpenAccountByCode(Box::new(command::OpenAccountByCode { opening, code }));
        match self.propose(request, command).await {
            Ok(_) | Err(RequestError::Refused { refusal: Refusal::SmsCodeNeeded, .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    async fn open(
        &self,
        request: CallerRequest,
        params: OpenAccount,
        code: Option<command::SmsCode>,
    ) -> Result<Reply, RequestError> {
        let OpenAccount { msisdn, kind, tier, language, password, per_payment_limit, daily_limit } = params;
        self.home_of(msisdn)?;
        // No current password is weak. Checking only new ones would reveal who is a subscriber.
        if password.is_trivial(msisdn) {
            return Err(RequestError::weak_password("payment_password"));
        }
        let verifier = self.context.password_verifier.verifier(msisdn, &password, &*self.context.env.random);
        let is_guess = matches!(code, Some(command::SmsCode::Entered(_)));
        let (kind, funding, withheld) = match self.funding_of(msisdn, kind).await {
            Ok(funding) => (kind, funding, None),
            // Only the phone's holder may learn what the ISMP or the UPP knows about the number. The state machine
            // checks the code first, and then always refuses a bank account without a card.
            Err(refused @ RequestError::Refused { .. }) if is_guess => (AccountKind::Bank, None, Some(refused)),
            Err(error) => return Err(error),
        };
        // The check names an owner only if the number has a password.
        let by_owner = request.caller.proven_number == Some(msisdn);
        let build = |check| {
            let opening = command::OpenAccount {
                msisdn,
                kind,
                tier,
                language,
                verifier: verifier.clone(),
                password_check: PasswordCheck { by_owner, ..check },
                per_payment_limit,
                daily_limit,
                funding: funding.clone(),
            };
            match code {
                Some(code) => Command::OpenAccountByCode(Box::new(command::OpenAccountByCode { opening, code })),
                None => Command::OpenAccount(opening),
            }
        };
        match (propose_verified(&self.context, &request, Owner::Number(msisdn), password, build).await, withheld) {
            (Err(RequestError::Refused { refusal: Refusal::AccountKindUnsupported, .. }), Some(refused)) => {
                Err(refused)
            }
            (result, _) => result,
        }
    }

    /// Returns the external source of a new account's funds, after verifying it.
    async fn funding_of(&self, msisdn: Msisdn, kind: AccountKind) -> Result<Option<FundingSource>, RequestError> {
        Ok(match kind {
            AccountKind::Communication => Some(FundingSource::PhoneBill(self.billing_of(msisdn).await?)),
            AccountKind::StoredValue if self.context.settings.upp.keeps_virtual_accounts() => {
                // The account must already exist at the UPP.
                crate::balance::balance_at_upp(&self.context, msisdn).await?;
                Some(FundingSource::Upp)
            }
            AccountKind::StoredValue | AccountKind::Bank => None,
        })
    }

    /// Queries the ISMP, or else the OCS, for a number's billing type. Only a number in service can have a
    /// communication account (source §6.1.1).
    async fn billing_of(&self, msisdn: Msisdn) -> Result<Billing, RequestError> {
        let (system, found) = match (&self.context.rails.ismp, &self.context.rails.ocs) {
            (Some(ismp), _) => ("ISMP", ismp.billing_of(msisdn).await),
            (None, Some(ocs)) => ("OCS", Box::pin(ocs.billing_of(msisdn)).await),
            (None, None) => return Err(RequestError::refused(Refusal::AccountKindUnsupported)),
        };
        match found {
            Ok(Some(billing)) => Ok(billing),
            Ok(None) => Err(RequestError::refused(Refusal::LineNotInService)),
            Err(_) => Err(RequestError::Unavailable(format!("the {system} is not responding"))),
        }
    }

    /// Moves a wallet to the account that its number has at the UPP.
    ///
    /// # Errors
    /// [`RequestError`] if there is no such account, or the request is refused or cannot be committed.
    pub async fn migrate_wallet(
        &self,
        request: CallerRequest,
        account: AccountId,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        crate::balance::balance_at_upp(&self.context, self.owner_of(account).await?).await?;
        let build = |check| Command::MigrateWallet(command::MigrateWallet { account, password_check: check });
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }

    /// Changes the password or the limits.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn change_account(&self, request: CallerRequest, params: ChangeAccount) -> Result<Reply, RequestError> {
        let ChangeAccount { account, password, new_password, per_payment_limit, daily_limit } = params;
        let (verifier, is_from_number) = match new_password {
            None => (None, false),
            Some(new) => {
                if new.is_common() {
                    return Err(RequestError::weak_password("new_payment_password"));
                }
                let msisdn = self.owner_of(account).await?;
                let verifier = self.context.password_verifier.verifier(msisdn, &new, &*self.context.env.random);
                (Some(verifier), new.is_trivial(msisdn))
            }
        };
        let build = |check| {
            Command::ChangeAccount(command::ChangeAccount {
                account,
                password_check: check,
                verifier: verifier.clone(),
                is_from_number,
                per_payment_limit,
                daily_limit,
            })
        };
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }

    /// Makes an account the one that pays if a purchase names none.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn set_default_account(
        &self,
        request: CallerRequest,
        account: AccountId,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let build = |check| Command::SetDefaultAccount(command::SetDefaultAccount { account, password_check: check });
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }

    /// Withdraws `amount` fen from a wallet to its owner's bound card. Without `code`, sends one to the owner.
    ///
    /// # Errors
    /// [`Refusal::SmsCodeNeeded`] once a code is sent; [`RequestError`] if the request is refused or cannot be committed.
    pub async fn withdraw(
        &self,
        request: CallerRequest,
        account: AccountId,
        amount: Money,
        password: PaymentPassword,
        code: Option<u32>,
    ) -> Result<Reply, RequestError> {
        let code = code.map_or_else(|| command::SmsCode::New(self.six_digits()), command::SmsCode::Entered);
        let build = |password_check| Command::Withdraw(command::Withdraw { account, amount, password_check, code });
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }

    /// Closes an account. `pay_out_agent` is the agent that pays out the cash share of the balance; the rest becomes a
    /// closing refund.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn close_account(
        &self,
        request: CallerRequest,
        account: AccountId,
        password: PaymentPassword,
        pay_out_agent: Option<String>,
    ) -> Result<Reply, RequestError> {
        let build = |check| {
            Command::CloseAccount(command::CloseAccount {
                account,
                password_check: check,
                pay_out_agent: pay_out_agent.clone(),
            })
        };
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }

    /// Freezes an account, indefinitely or until `until`.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn freeze(
        &self,
        request: CallerRequest,
        account: AccountId,
        password: PaymentPassword,
        until: Option<LogTime>,
    ) -> Result<Reply, RequestError> {
        let build = |check| Command::FreezeAccount(command::FreezeAccount { account, password_check: check, until });
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }

    /// Unfreezes an account.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn unfreeze(
        &self,
        request: CallerRequest,
        account: AccountId,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let build = |check| Command::UnfreezeAccount(command::UnfreezeAccount { account, password_check: check });
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }

    /// Credits cash that an agent has collected.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn top_up_cash(
        &self,
        request: CallerRequest,
        account: AccountId,
        amount: Money,
    ) -> Result<Reply, RequestError> {
        self.propose(request, Command::TopUpCash(command::TopUpCash { account, amount })).await
    }

    /// Starts a card binding at the bank's request.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn bind_card(&self, request: CallerRequest, msisdn: Msisdn, card: Card) -> Result<Reply, RequestError> {
        let code = self.six_digits();
        self.propose(request, Command::BindCard(command::BindCard { msisdn, card, code })).await
    }

    /// Confirms a card binding with the code that the subscriber received by SMS.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn confirm_binding(&self, request: CallerRequest, params: ConfirmBinding) -> Result<Reply, RequestError> {
        let ConfirmBinding { msisdn, code, password, per_payment_limit, daily_limit } = params;
        // No current password is weak. Checking only new ones would reveal who is a subscriber.
        if password.is_trivial(msisdn) {
            return Err(RequestError::weak_password("payment_password"));
        }
        let verifier = self.context.password_verifier.verifier(msisdn, &password, &*self.context.env.random);
        let known = self
            .context
            .replica
            .read(|state| state.subscriber(msisdn).map(|subscriber| (subscriber.language, subscriber.tier)));
        let (language, tier) = known.unwrap_or_default();
        let build = |check| {
            Command::ConfirmBinding(command::ConfirmBinding {
                msisdn,
                code,
                language,
                tier,
                verifier: verifier.clone(),
                password_check: check,
                per_payment_limit,
                daily_limit,
            })
        };
        propose_verified(&self.context, &request, Owner::Number(msisdn), password, build).await
    }

    /// Replaces a bound card at the bank's request.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn change_card(
        &self,
        request: CallerRequest,
        binding: BindingId,
        card: Card,
    ) -> Result<Reply, RequestError> {
        let code = self.six_digits();
        self.propose(request, Command::ChangeCard(command::ChangeCard { binding, card, code })).await
    }

    /// Returns an unpredictable six-digit code for an SMS to the subscriber.
    pub(crate) fn six_digits(&self) -> u32 {
        u32::try_from(self.context.env.random.below(1_000_000)).expect("six digits")
    }

    /// Removes a binding at the bank's request.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn unbind_card(&self, request: CallerRequest, binding: BindingId) -> Result<Reply, RequestError> {
        let bank_name = request.caller.bank_name();
        self.propose(request, Command::UnbindCard(command::UnbindCard { binding, bank_name })).await
    }

    /// Credits a top-up pushed by the bank (划账充值). `reference` is the bank's own transaction number.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn push_top_up(
        &self,
        request: CallerRequest,
        msisdn: Msisdn,
        amount: Money,
        reference: String,
    ) -> Result<Reply, RequestError> {
        let bank_name = request.caller.bank_name();
        let command = Command::PushTopUp(command::PushTopUp { msisdn, amount, reference, bank_name });
        self.propose(request, command).await
    }

    /// Freezes an account on behalf of customer service or a bank.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn freeze_by_back_office(
        &self,
        request: CallerRequest,
        account: AccountId,
        until: Option<LogTime>,
    ) -> Result<Reply, RequestError> {
        self.propose(request, Command::FreezeByBackOffice(command::FreezeByBackOffice { account, until })).await
    }

    /// Lifts a freeze on behalf of the party that imposed it: customer service or a bank.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn unfreeze_by_back_office(
        &self,
        request: CallerRequest,
        account: AccountId,
    ) -> Result<Reply, RequestError> {
        self.propose(request, Command::UnfreezeByBackOffice(command::UnfreezeByBackOffice { account })).await
    }

    /// Transfers money to another subscriber of any province.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn transfer(
        &self,
        request: CallerRequest,
        payer: Msisdn,
        payee: Msisdn,
        amount: Money,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let (payee_home, epoch) = self.home_of(payee)?;
        let build = |check| {
            Command::Transfer(command::TransferOrder { payer, payee, payee_home, epoch, amount, password_check: check })
        };
        propose_verified(&self.context, &request, Owner::Number(payer), password, build).await
    }

    /// Debits an order of the UPP. Overwrites `params.password_check` with the result of verifying `password`.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn pay_upp(
        &self,
        request: CallerRequest,
        params: PayUpp,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let build =
            |check: PasswordCheck| Command::PayUpp(Box::new(PayUpp { password_check: check, ..params.clone() }));
        propose_verified(&self.context, &request, Owner::Number(params.msisdn), password, build).await
    }

    /// Waits briefly for the rail to decide a payment. On timeout returns the pending `reply`; the payment continues.
    ///
    /// # Errors
    /// [`RequestError::Refused`] if the payment was declined or reversed.
    async fn await_rail(&self, payment: PaymentId, account: AccountId, reply: Reply) -> Result<Reply, RequestError> {
        let decided = move |state: &State| {
            let payment = state.payment(payment)?;
            (payment.status != PaymentStatus::Pending).then_some((payment.status, payment.index))
        };
        let Some((status, index)) = self.context.replica.wait_for(RAIL_TIMEOUT, decided).await else {
            return Ok(reply);
        };
        match status {
            PaymentStatus::Declined(refusal) => Err(RequestError::refused(refusal)),
            PaymentStatus::Reserved => Ok(Reply { outcome: Outcome::Held(account), index, ..reply }),
            PaymentStatus::Captured | PaymentStatus::PartlyRefunded | PaymentStatus::Refunded => {
                Ok(Reply { outcome: Outcome::Paid(account), index, ..reply })
            }
            _ => Err(RequestError::refused(Refusal::AlreadyReversed)),
        }
    }

    /// Returns a number's home province according to this replica's number plan, and the plan's epoch. For an unknown
    /// number it returns this province, so that `apply` makes the refusal and a retry gets the same one.
    ///
    /// # Errors
    /// [`RequestError::Unavailable`] until the first number plan is active.
    fn home_of(&self, msisdn: Msisdn) -> Result<(ProvinceId, u64), RequestError> {
        self.context.replica.read(|state| {
            let plan = state.plan();
            if plan.epoch == 0 {
                return Err(RequestError::Unavailable("no number plan is installed yet".into()));
            }
            Ok((plan.home_of(msisdn).unwrap_or(self.context.province), plan.epoch))
        })
    }

    async fn owner_of(&self, account: AccountId) -> Result<Msisdn, RequestError> {
        let query = |state: &mpss_domain::State| state.account(account).map(|account| account.msisdn);
        let found = match self.context.replica.read(query) {
            Some(msisdn) => Some(msisdn),
            None => self.context.replica.read_linearizable(query).await?,
        };
        found.ok_or(RequestError::refused(Refusal::AccountNotFound))
    }

    async fn propose(&self, request: CallerRequest, command: Command) -> Result<Reply, RequestError> {
        accepted(self.context.propose(&request, command).await?)
    }
}

#[cfg(test)]
mod tests;
