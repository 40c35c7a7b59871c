//! Operations that other provinces request of a subscriber's home province: debit, capture, reverse, refund and credit.
//! Each request carries its own id and is idempotent.

use mpss_domain::command;
use mpss_domain::fulfilment::bills::BillCustomer;
use mpss_domain::orders::pay_request::{PayRequest, PaymentKind};
use mpss_domain::{
    AccountKind, AwardId, Command, Money, Msisdn, OrderId, Outcome, PasswordCheck, PaymentId, RefundId, Reply,
    ReversalId, TransferId,
};
use mpss_secrets::password::authorization::PayerProof;

use super::Home;
use super::password_check::{Owner, propose_verified};
use crate::caller::{Caller, CallerRequest};
use crate::request_error::RequestError;

/// An award (派奖) to be credited in the winner's home province.
#[derive(Debug, Clone, Copy)]
pub struct IncomingPrize {
    /// The award id, which identifies the paying province.
    pub award: AwardId,
    /// The order of the winning bet.
    pub order: OrderId,
    /// The winner's number.
    pub msisdn: Msisdn,
    /// The prize after tax.
    pub amount: Money,
    /// The kind of account to credit.
    pub wanted: AccountKind,
    /// The number plan epoch used for routing.
    pub epoch: u64,
}

impl Home {
    /// Debits an order placed in another province. Overwrites `pay_request.password_check` with the result of
    /// verifying `password`.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn pay(&self, caller: Caller, pay_request: PayRequest, proof: PayerProof) -> Result<Reply, RequestError> {
        // `apply` decides whether this is the home province and whether the payment is a duplicate, so a retry gets the
        // original reply even if the number plan has changed.
        let build =
            |check: PasswordCheck| Command::Pay(Box::new(PayRequest { password_check: check, ..pay_request.clone() }));
        let reply = match proof {
            PayerProof::Password(password) => {
                propose_verified(
                    &self.context,
                    &CallerRequest::without_id(caller),
                    Owner::Number(pay_request.msisdn),
                    password,
                    build,
                )
                .await?
            }
            PayerProof::Authorization(text) => {
                Box::pin(self.pay_authorized(caller, pay_request.clone(), &text)).await?
            }
        };
        match reply.outcome {
            Outcome::PaymentPending(account) => self.await_rail(pay_request.payment, account, reply).await,
            _ => Ok(reply),
        }
    }

    /// Debits a bill payment placed in another province. With a `password`, overwrites `pay_request.password_check`.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn pay_for_bill(
        &self,
        caller: Caller,
        pay_request: PayRequest,
        customer: Option<BillCustomer>,
        proof: Option<PayerProof>,
    ) -> Result<Reply, RequestError> {
        let payment = pay_request.payment;
        let pay_request =
            PayRequest { kind: PaymentKind::Bill { customer, without_password: proof.is_none() }, ..pay_request };
        if let Some(proof) = proof {
            return self.pay(caller, pay_request, proof).await;
        }
        let reply = self.propose(CallerRequest::without_id(caller), Command::Pay(Box::new(pay_request))).await?;
        match reply.outcome {
            Outcome::PaymentPending(account) => self.await_rail(payment, account, reply).await,
            _ => Ok(reply),
        }
    }

    /// Captures the hold for an order that another province has delivered.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn capture_payment(
        &self,
        caller: Caller,
        payment: PaymentId,
        amount: Option<Money>,
    ) -> Result<Reply, RequestError> {
        self.propose(
            CallerRequest::without_id(caller),
            Command::CapturePayment(command::CapturePayment { payment, amount }),
        )
        .await
    }

    /// Reverses a payment at another province's request.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn reverse_payment(
        &self,
        caller: Caller,
        payment: PaymentId,
        reversal: ReversalId,
        order: OrderId,
    ) -> Result<Reply, RequestError> {
        self.propose(
            CallerRequest::without_id(caller),
            Command::ReversePayment(command::ReversePayment { payment, reversal, order }),
        )
        .await
    }

    /// Refunds `amount` of a payment at another province's request.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn refund_payment(
        &self,
        caller: Caller,
        payment: PaymentId,
        refund: RefundId,
        amount: Money,
    ) -> Result<Reply, RequestError> {
        self.propose(
            CallerRequest::without_id(caller),
            Command::RefundPayment(command::RefundPayment { payment, refund, amount }),
        )
        .await
    }

    /// Credits a transfer from another province.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn credit_transfer(
        &self,
        caller: Caller,
        transfer: TransferId,
        payer: Msisdn,
        payee: Msisdn,
        amount: Money,
        epoch: u64,
    ) -> Result<Reply, RequestError> {
        self.propose(
            CallerRequest::without_id(caller),
            Command::CreditTransfer(command::CreditTransfer { transfer, payer, payee, amount, epoch }),
        )
        .await
    }

    /// Credits a prize from another province to a subscriber of this one.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn credit_award(&self, caller: Caller, prize: IncomingPrize) -> Result<Reply, RequestError> {
        let IncomingPrize { award, order, msisdn, amount, wanted: requested_kind, epoch } = prize;
        self.propose(
            CallerRequest::without_id(caller),
            Command::CreditAward(command::CreditAward { award, order, msisdn, amount, requested_kind, epoch }),
        )
        .await
    }
}
