//! Issuing and redeeming one-time payment codes (付费).

use mpss_domain::command;
use mpss_domain::fulfilment::payment_codes;
use mpss_domain::fulfilment::payment_codes::IssuedCode;
use mpss_domain::orders::pay_request::{PayRequest, PaymentKind};
use mpss_domain::{AccountId, Command, Money, Outcome, PasswordCheck, ProvinceId, Refusal, Reply, State};
use mpss_secrets::card_cipher::CardCipher;
use mpss_secrets::code_digits::CodeDigits;
use mpss_secrets::password::PaymentPassword;

use super::Home;
use super::password_check::{Owner, propose_verified};
use crate::caller::{Caller, CallerRequest};
use crate::request_error::RequestError;

/// A request for a payment code.
#[derive(Debug, Clone)]
pub struct IssueCode {
    /// The account to debit.
    pub account: AccountId,
    /// The maximum amount that the code can pay.
    pub amount: Money,
    /// The payment password.
    pub password: PaymentPassword,
}

impl Home {
    /// Issues a random payment code. Its digits are encrypted before anything is written.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn issue_code(
        &self,
        request: CallerRequest,
        cipher: &CardCipher,
        params: IssueCode,
    ) -> Result<Reply, RequestError> {
        let IssueCode { account, amount, password } = params;
        let random = &*self.context.env.random;
        let digits = CodeDigits::draw(self.context.province, random);
        let (code, encrypted) = (cipher.payment_code(&digits), cipher.encrypt_code(account, &digits, random));
        drop(digits);
        let build = |check: PasswordCheck| {
            let issue =
                payment_codes::IssueCode { account, password_check: check, amount, code, encrypted: encrypted.clone() };
            Command::IssueCode(Box::new(issue))
        };
        propose_verified(&self.context, &request, Owner::Account(account), password, build).await
    }

    /// Looks up a presented code that is still usable. If another province, `by`, presents it, a wrong guess is
    /// counted before the error is returned.
    ///
    /// # Errors
    /// [`Refusal::PaymentCodesLocked`], [`Refusal::PaymentCodeUnknown`], [`Refusal::PaymentCodeUsed`],
    /// [`Refusal::PaymentCodeExpired`]; any other [`RequestError`] if the read or the proposal fails.
    pub async fn code_owner(
        &self,
        caller: &Caller,
        by: Option<ProvinceId>,
        digits: &CodeDigits,
    ) -> Result<IssuedCode, RequestError> {
        let cipher = self.context.pins.as_ref().ok_or(RequestError::refused(Refusal::PaymentCodeUnknown))?;
        let code = cipher.payment_code(digits);
        let query = |state: &State| {
            by.map_or(Ok(()), |by| state.check_presenter(by))?;
            Ok(state.payment_code(code).map(|row| (row.clone(), state.now())))
        };
        let found: Result<_, Refusal> = self.context.replica.read_linearizable(query).await?;
        match found.map_err(RequestError::refused)? {
            Some((row, _)) if row.used.is_some() => Err(RequestError::refused(Refusal::PaymentCodeUsed)),
            Some((row, now)) if now >= row.until => Err(RequestError::refused(Refusal::PaymentCodeExpired)),
            Some((row, _)) => Ok(row),
            None => {
                if let Some(by) = by {
                    let count = Command::CountGuess(command::CountGuess { by });
                    self.propose(CallerRequest::without_id(caller.clone()), count).await?;
                }
                Err(RequestError::refused(Refusal::PaymentCodeUnknown))
            }
        }
    }

    /// Debits an order that another province took and that is paid with a code.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn pay_by_code(
        &self,
        caller: Caller,
        pay_request: PayRequest,
        digits: CodeDigits,
    ) -> Result<Reply, RequestError> {
        let cipher = self.context.pins.as_ref().ok_or(RequestError::refused(Refusal::PaymentCodeUnknown))?;
        let code = cipher.payment_code(&digits);
        drop(digits);
        let payment = pay_request.payment;
        let reply = self
            .propose(
                CallerRequest::without_id(caller),
                Command::Pay(Box::new(PayRequest { kind: PaymentKind::Code(code), ..pay_request })),
            )
            .await?;
        match reply.outcome {
            Outcome::PaymentPending(account) => self.await_rail(payment, account, reply).await,
            _ => Ok(reply),
        }
    }
}
