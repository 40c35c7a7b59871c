//! The home side: what only the subscriber's own province does. The password is judged here, right or wrong, and the
//! verdict is proposed with the request.
//!
//! ```text
//!  typed request ─▶ judge the password ─▶ propose ─▶ outcome; refusals become `RequestError`
//!                       (judging)
//! ```
//!
//! Whether this is home at all is decided by `apply` under the replicated number plan: there the
//! answer is the same for every replica and remembered with the request id.

use std::time::Duration;

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::command;
use mpss_domain::rails::funding::{Billing, Card, FundingSource};
use mpss_domain::rails::upp::PayUpp;
use mpss_domain::{
    AccountId, AccountKind, BindingId, LogTime, Money, Msisdn, Outcome, PasswordVerdict, PaymentId, PaymentStatus,
    ProvinceId, Refusal, Reply, State, Verb,
};
use mpss_secrets::password::PaymentPassword;

use crate::caller::CallerRequest;
use crate::context::Context;
use crate::request_error::{RequestError, accepted};
use crate::wait_for_state::wait_for_state;

mod bank_top_ups;
mod binding_requests;
mod confirmations;
mod for_provinces;
pub(crate) mod judging;
mod payment_codes;
mod recharges;
mod records;
mod sign_in;

pub use binding_requests::RequestedCard;
pub use for_provinces::PrizeToTake;
use judging::{Owner, propose_judged};
pub use payment_codes::IssueCode;

/// How long another province's payment waits for the system that holds the money, before the other province has to ask
/// again. Below its own patience for one try.
const RAIL_WAIT: Duration = Duration::from_millis(1_500);

/// The home side of a node.
#[derive(Clone)]
pub struct Home {
    context: Context,
}

/// 开户.
#[derive(Debug, Clone)]
pub struct OpenAccount {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Kind of account.
    pub kind: AccountKind,
    /// Real-name tier.
    pub tier: Tier,
    /// Language of messages.
    pub language: Language,
    /// The new password, or the present one when the subscriber has one.
    pub password: PaymentPassword,
    /// Limit for one payment.
    pub per_payment_limit: Option<Money>,
    /// Limit for one day.
    pub daily_limit: Option<Money>,
}

/// Change of password or limits.
#[derive(Debug, Clone)]
pub struct ChangeAccount {
    /// Id of the account.
    pub account: AccountId,
    /// The present password.
    pub password: PaymentPassword,
    /// A new one.
    pub new_password: Option<PaymentPassword>,
    /// New limit for one payment.
    pub per_payment_limit: Option<Money>,
    /// New limit for one day.
    pub daily_limit: Option<Money>,
}

/// A subscriber's word for a card.
#[derive(Debug, Clone)]
pub struct ConfirmBinding {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The code of the text.
    pub code: u32,
    /// The new payment password, or the present one.
    pub password: PaymentPassword,
    /// Limit for one payment.
    pub per_payment_limit: Option<Money>,
    /// Limit for one day.
    pub daily_limit: Option<Money>,
}

impl Home {
    /// The home side of a node.
    #[must_use]
    pub fn new(context: Context) -> Self {
        Self { context }
    }

    /// Opens an account. The password becomes the subscriber's when there is none yet; otherwise it
    /// has to be the subscriber's.
    ///
    /// # Errors
    /// See [`RequestError`]; the same for every other request here.
    pub async fn open_account(&self, request: CallerRequest, ask: OpenAccount) -> Result<Reply, RequestError> {
        let OpenAccount { msisdn, kind, tier, language, password, per_payment_limit, daily_limit } = ask;
        self.home_of(msisdn)?;
        let is_new = self.context.replica.read(|state| state.subscriber(msisdn).is_none());
        if is_new && password.is_trivial(msisdn) {
            return Err(RequestError::weak_password("payment_password"));
        }
        let verifier = self.context.judge.verifier(msisdn, &password, &*self.context.seams.random);
        let funding = match kind {
            AccountKind::Communication => Some(FundingSource::PhoneBill(self.billing_of(msisdn).await?)),
            AccountKind::StoredValue if self.context.settings.upp.keeps_virtual_accounts() => {
                self.check_at_upp(msisdn).await?;
                Some(FundingSource::Upp)
            }
            AccountKind::StoredValue | AccountKind::Bank => None,
        };
        let verb = |verdict| {
            Verb::OpenAccount(command::OpenAccount {
                msisdn,
                kind,
                tier,
                language,
                verifier: verifier.clone(),
                verdict,
                per_payment_limit,
                daily_limit,
                funding: funding.clone(),
            })
        };
        propose_judged(&self.context, &request, Owner::Number(msisdn), password, verb).await
    }

    /// How a line is billed, by the ISMP: only one in service can have an account on its bill (product §5,
    /// 6.1.1).
    async fn billing_of(&self, msisdn: Msisdn) -> Result<Billing, RequestError> {
        let Some(ismp) = &self.context.rails.ismp else {
            return Err(RequestError::refused(Refusal::AccountKindUnsupported));
        };
        match ismp.billing_of(msisdn).await {
            Ok(Some(billing)) => Ok(billing),
            Ok(None) => Err(RequestError::refused(Refusal::LineNotInService)),
            Err(_) => Err(RequestError::Unavailable("the ISMP does not answer".into())),
        }
    }

    /// The UPP keeps virtual accounts: only who has one there can have it opened here.
    async fn check_at_upp(&self, msisdn: Msisdn) -> Result<(), RequestError> {
        let Some(upp) = &self.context.rails.upp else {
            return Err(RequestError::refused(Refusal::AccountKindUnsupported));
        };
        match upp.has_account(msisdn).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(RequestError::refused(Refusal::AccountNotFound)),
            Err(_) => Err(RequestError::Unavailable("the UPP does not answer".into())),
        }
    }

    /// Changes password or limits.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn change_account(&self, request: CallerRequest, ask: ChangeAccount) -> Result<Reply, RequestError> {
        let ChangeAccount { account, password, new_password, per_payment_limit, daily_limit } = ask;
        let verifier = match new_password {
            None => None,
            Some(new) => {
                let msisdn = self.owner_of(account).await?;
                if new.is_trivial(msisdn) {
                    return Err(RequestError::weak_password("new_payment_password"));
                }
                Some(self.context.judge.verifier(msisdn, &new, &*self.context.seams.random))
            }
        };
        let verb = |verdict| {
            Verb::ChangeAccount(command::ChangeAccount {
                account,
                verdict,
                verifier: verifier.clone(),
                per_payment_limit,
                daily_limit,
            })
        };
        propose_judged(&self.context, &request, Owner::Account(account), password, verb).await
    }

    /// Closes an account; `pay_out_agent` pays a remaining balance out in cash.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn close_account(
        &self,
        request: CallerRequest,
        account: AccountId,
        password: PaymentPassword,
        pay_out_agent: Option<String>,
    ) -> Result<Reply, RequestError> {
        let verb = |verdict| {
            Verb::CloseAccount(command::CloseAccount { account, verdict, pay_out_agent: pay_out_agent.clone() })
        };
        propose_judged(&self.context, &request, Owner::Account(account), password, verb).await
    }

    /// Freezes an account, until a time when one is given.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn freeze(
        &self,
        request: CallerRequest,
        account: AccountId,
        password: PaymentPassword,
        until: Option<LogTime>,
    ) -> Result<Reply, RequestError> {
        let verb = |verdict| Verb::FreezeAccount(command::FreezeAccount { account, verdict, until });
        propose_judged(&self.context, &request, Owner::Account(account), password, verb).await
    }

    /// Thaws an account.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn unfreeze(
        &self,
        request: CallerRequest,
        account: AccountId,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let verb = |verdict| Verb::UnfreezeAccount(command::UnfreezeAccount { account, verdict });
        propose_judged(&self.context, &request, Owner::Account(account), password, verb).await
    }

    /// Takes in cash that an agent took.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn top_up_cash(
        &self,
        request: CallerRequest,
        account: AccountId,
        amount: Money,
        agent: String,
    ) -> Result<Reply, RequestError> {
        self.propose(request, Verb::TopUpCash(command::TopUpCash { account, amount, agent })).await
    }

    /// A bank asks for a card to be bound.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn bind_card(&self, request: CallerRequest, msisdn: Msisdn, card: Card) -> Result<Reply, RequestError> {
        let code = self.six_digits();
        self.propose(request, Verb::BindCard(command::BindCard { msisdn, card, code })).await
    }

    /// The subscriber confirms a card with the code of the text.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn confirm_binding(&self, request: CallerRequest, ask: ConfirmBinding) -> Result<Reply, RequestError> {
        let ConfirmBinding { msisdn, code, password, per_payment_limit, daily_limit } = ask;
        let is_new = self.context.replica.read(|state| state.subscriber(msisdn).is_none());
        if is_new && password.is_trivial(msisdn) {
            return Err(RequestError::weak_password("payment_password"));
        }
        let verifier = self.context.judge.verifier(msisdn, &password, &*self.context.seams.random);
        let known = self
            .context
            .replica
            .read(|state| state.subscriber(msisdn).map(|subscriber| (subscriber.language, subscriber.tier)));
        let (language, tier) = known.unwrap_or_default();
        let verb = |verdict| {
            Verb::ConfirmBinding(command::ConfirmBinding {
                msisdn,
                code,
                language,
                tier,
                verifier: verifier.clone(),
                verdict,
                per_payment_limit,
                daily_limit,
            })
        };
        propose_judged(&self.context, &request, Owner::Number(msisdn), password, verb).await
    }

    /// A bank puts another card in the place of a bound one.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn change_card(
        &self,
        request: CallerRequest,
        binding: BindingId,
        card: Card,
    ) -> Result<Reply, RequestError> {
        let code = self.six_digits();
        self.propose(request, Verb::ChangeCard(command::ChangeCard { binding, card, code })).await
    }

    /// Six digits that nobody can guess, for a text to the subscriber.
    pub(crate) fn six_digits(&self) -> u32 {
        u32::try_from(self.context.seams.random.below(1_000_000)).expect("six digits")
    }

    /// A bank ends a binding.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn unbind_card(&self, request: CallerRequest, binding: BindingId) -> Result<Reply, RequestError> {
        self.propose(request, Verb::UnbindCard(command::UnbindCard { binding })).await
    }

    /// A bank pushes money in (划账充值), under its own number when it gives one.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn push_top_up(
        &self,
        request: CallerRequest,
        msisdn: Msisdn,
        amount: Money,
        reference: Option<String>,
    ) -> Result<Reply, RequestError> {
        let verb = Verb::PushTopUp(command::PushTopUp { msisdn, amount, reference: reference.unwrap_or_default() });
        self.propose(request, verb).await
    }

    /// Customer service or a bank freezes an account.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn freeze_by_office(
        &self,
        request: CallerRequest,
        account: AccountId,
        until: Option<LogTime>,
        by: &str,
    ) -> Result<Reply, RequestError> {
        self.propose(request, Verb::FreezeByOffice(command::FreezeByOffice { account, until, by: by.to_owned() })).await
    }

    /// Customer service or a bank ends its own freeze.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn unfreeze_by_office(
        &self,
        request: CallerRequest,
        account: AccountId,
        by: &str,
    ) -> Result<Reply, RequestError> {
        self.propose(request, Verb::UnfreezeByOffice(command::UnfreezeByOffice { account, by: by.to_owned() })).await
    }

    /// Sends money to another subscriber, of this province or another.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn transfer(
        &self,
        request: CallerRequest,
        payer: Msisdn,
        payee: Msisdn,
        amount: Money,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let (payee_home, epoch) = self.home_of(payee)?;
        let verb =
            |verdict| Verb::Transfer(command::TransferOrder { payer, payee, payee_home, epoch, amount, verdict });
        propose_judged(&self.context, &request, Owner::Number(payer), password, verb).await
    }

    /// Debits for an order of the UPP. `ask.verdict` is set here.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn pay_upp(
        &self,
        request: CallerRequest,
        ask: PayUpp,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let verb = |verdict: PasswordVerdict| Verb::PayUpp(Box::new(PayUpp { verdict, ..ask.clone() }));
        propose_judged(&self.context, &request, Owner::Number(ask.msisdn), password, verb).await
    }

    /// Waits a while for the system that holds the money; without an answer the payment is pending still, and goes on.
    ///
    /// # Errors
    /// What was refused.
    async fn rail_answer(&self, payment: PaymentId, account: AccountId, reply: Reply) -> Result<Reply, RequestError> {
        let decided = |state: &State| {
            let payment = state.payment(payment)?;
            (payment.status != PaymentStatus::Pending).then_some((payment.status, payment.index))
        };
        let Some((status, index)) = wait_for_state(&self.context, RAIL_WAIT, decided).await else { return Ok(reply) };
        match status {
            PaymentStatus::Declined(refusal) => Err(RequestError::refused(refusal)),
            PaymentStatus::Reserved => Ok(Reply { outcome: Outcome::Held(account), index, ..reply }),
            PaymentStatus::Captured | PaymentStatus::PartlyRefunded | PaymentStatus::Refunded => {
                Ok(Reply { outcome: Outcome::Paid(account), index, ..reply })
            }
            _ => Err(RequestError::refused(Refusal::AlreadyReversed)),
        }
    }

    /// Where a number belongs by this replica's number plan, and the plan's epoch. For a number that
    /// the plan does not hold this province is named: `apply` looks again and refuses by name, so
    /// that the same request gets the same refusal.
    ///
    /// # Errors
    /// [`RequestError::Unavailable`] before the first number plan is in force.
    fn home_of(&self, msisdn: Msisdn) -> Result<(ProvinceId, u64), RequestError> {
        let wall = LogTime(self.context.seams.clock.wall_ms());
        self.context.replica.read(|state| {
            let plan = state.plan();
            if plan.epoch == 0 {
                return Err(RequestError::Unavailable("no number plan is in force yet".into()));
            }
            let belonging = plan.home_of(msisdn, state.now().max(wall));
            Ok((belonging.map_or(self.context.province, |belonging| belonging.home), plan.epoch))
        })
    }

    async fn owner_of(&self, account: AccountId) -> Result<Msisdn, RequestError> {
        let look = |state: &mpss_domain::State| state.account(account).map(|account| account.msisdn);
        let found = match self.context.replica.read(look) {
            Some(msisdn) => Some(msisdn),
            None => self.context.replica.read_linearizable(look).await?,
        };
        found.ok_or(RequestError::refused(Refusal::AccountNotFound))
    }

    async fn propose(&self, request: CallerRequest, verb: Verb) -> Result<Reply, RequestError> {
        accepted(self.context.propose(&request, verb).await?)
    }
}

#[cfg(test)]
mod tests;
