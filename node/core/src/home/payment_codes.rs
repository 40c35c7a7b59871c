//! One-time payment codes (product §3 付费): drawn here for a subscriber, and looked up here for whoever presents one.

use mpss_domain::command;
use mpss_domain::fulfilment::payment_codes;
use mpss_domain::fulfilment::payment_codes::{IssuedCode, Presenter};
use mpss_domain::orders::pay_request::{PayRequest, PaymentKind};
use mpss_domain::{AccountId, Money, Outcome, PasswordVerdict, Refusal, Reply, State, Verb};
use mpss_secrets::card_cipher::CardCipher;
use mpss_secrets::code_digits::CodeDigits;
use mpss_secrets::password::PaymentPassword;

use super::Home;
use super::judging::{Owner, propose_judged};
use crate::caller::{Caller, CallerRequest};
use crate::request_error::RequestError;

/// A request for a payment code.
#[derive(Debug, Clone)]
pub struct IssueCode {
    /// The account it debits.
    pub account: AccountId,
    /// Largest amount it pays.
    pub amount: Money,
    /// The payment password.
    pub password: PaymentPassword,
}

impl Home {
    /// Draws a code. Its digits are sealed here, before anything is written.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn issue_code(
        &self,
        request: CallerRequest,
        safe: &CardCipher,
        ask: IssueCode,
    ) -> Result<Reply, RequestError> {
        let IssueCode { account, amount, password } = ask;
        let random = &*self.context.seams.random;
        let digits = CodeDigits::draw(self.context.province, random);
        let (code, sealed) = (safe.payment_code(&digits), safe.seal_code(account, &digits, random));
        drop(digits);
        let verb = |verdict: PasswordVerdict| {
            let ask = payment_codes::IssueCode { account, verdict, amount, code, sealed: sealed.clone() };
            Verb::IssueCode(Box::new(ask))
        };
        propose_judged(&self.context, &request, Owner::Account(account), password, verb).await
    }

    /// Whose code somebody presents: one that may still pay. A guess is counted before it is answered.
    ///
    /// # Errors
    /// [`Refusal::PaymentCodesLocked`], [`Refusal::PaymentCodeUnknown`], [`Refusal::PaymentCodeUsed`],
    /// [`Refusal::PaymentCodeExpired`]; and see [`RequestError`].
    pub async fn whose_code(
        &self,
        caller: &Caller,
        by: Presenter,
        digits: &CodeDigits,
    ) -> Result<IssuedCode, RequestError> {
        let safe = self.context.pins.as_ref().ok_or(RequestError::refused(Refusal::PaymentCodeUnknown))?;
        let code = safe.payment_code(digits);
        let look = |state: &State| {
            state.check_presenter(by)?;
            Ok(state.payment_code(code).map(|row| (row.clone(), state.now())))
        };
        let found: Result<_, Refusal> = self.context.replica.read_linearizable(look).await?;
        match found.map_err(RequestError::refused)? {
            Some((row, _)) if row.used.is_some() => Err(RequestError::refused(Refusal::PaymentCodeUsed)),
            Some((row, now)) if now >= row.until => Err(RequestError::refused(Refusal::PaymentCodeExpired)),
            Some((row, _)) => Ok(row),
            None => {
                self.propose(CallerRequest::without_id(caller.clone()), Verb::CountGuess(command::CountGuess { by }))
                    .await?;
                Err(RequestError::refused(Refusal::PaymentCodeUnknown))
            }
        }
    }

    /// Debits for an order taken by another province and paid by a code.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn pay_by_code(
        &self,
        caller: Caller,
        ask: PayRequest,
        digits: CodeDigits,
    ) -> Result<Reply, RequestError> {
        let safe = self.context.pins.as_ref().ok_or(RequestError::refused(Refusal::PaymentCodeUnknown))?;
        let code = safe.payment_code(&digits);
        drop(digits);
        let payment = ask.payment;
        let reply = self
            .propose(
                CallerRequest::without_id(caller),
                Verb::Pay(Box::new(PayRequest { kind: PaymentKind::Code(code), ..ask })),
            )
            .await?;
        match reply.outcome {
            Outcome::PaymentPending(account) => self.rail_answer(payment, account, reply).await,
            _ => Ok(reply),
        }
    }
}
