//! What other provinces have a subscriber's home do: debit, take what is held, give back, credit. Each message names what it is
//! about, so that it may come again.

use mpss_domain::command;
use mpss_domain::fulfilment::bills::BillCustomer;
use mpss_domain::orders::pay_request::{PayRequest, PaymentKind};
use mpss_domain::{
    AccountKind, AwardId, Money, Msisdn, OrderId, Outcome, PasswordVerdict, PaymentId, RefundId, Reply, ReversalId,
    TransferId, Verb,
};
use mpss_secrets::password::PaymentPassword;

use super::Home;
use super::judging::{Owner, propose_judged};
use crate::caller::{Caller, CallerRequest};
use crate::request_error::RequestError;

/// 派奖, as the winner's home is told.
#[derive(Debug, Clone, Copy)]
pub struct PrizeToTake {
    /// The award; names the province that gives.
    pub award: AwardId,
    /// The bet.
    pub order: OrderId,
    /// The winner's number.
    pub msisdn: Msisdn,
    /// Prize after tax.
    pub amount: Money,
    /// The account to credit.
    pub wanted: AccountKind,
    /// The number plan epoch it was routed by.
    pub epoch: u64,
}

impl Home {
    /// Debits for an order taken by another province. `ask.verdict` is set here.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn pay(&self, caller: Caller, ask: PayRequest, password: PaymentPassword) -> Result<Reply, RequestError> {
        // Whether this is home, and whether the payment was decided before, is for `apply` to say: a
        // repetition gets its first answer even when the number plan has changed since.
        let verb = |verdict: PasswordVerdict| Verb::Pay(Box::new(PayRequest { verdict, ..ask.clone() }));
        let reply = propose_judged(
            &self.context,
            &CallerRequest::without_id(caller),
            Owner::Number(ask.msisdn),
            password,
            verb,
        )
        .await?;
        match reply.outcome {
            Outcome::PaymentPending(account) => self.rail_answer(ask.payment, account, reply).await,
            _ => Ok(reply),
        }
    }

    /// Debits for the bill of an order taken by another province. `ask.verdict` is set here.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn pay_for_bill(
        &self,
        caller: Caller,
        ask: PayRequest,
        customer: Option<BillCustomer>,
        password: Option<PaymentPassword>,
    ) -> Result<Reply, RequestError> {
        let (msisdn, payment) = (ask.msisdn, ask.payment);
        let without_password = password.is_none();
        let verb = |verdict: PasswordVerdict| {
            let kind = PaymentKind::Bill { customer, without_password };
            Verb::Pay(Box::new(PayRequest { verdict, kind, ..ask.clone() }))
        };
        let reply = match password {
            Some(password) => {
                propose_judged(&self.context, &CallerRequest::without_id(caller), Owner::Number(msisdn), password, verb)
                    .await?
            }
            None => self.propose(CallerRequest::without_id(caller), verb(ask.verdict)).await?,
        };
        match reply.outcome {
            Outcome::PaymentPending(account) => self.rail_answer(payment, account, reply).await,
            _ => Ok(reply),
        }
    }

    /// Takes what is held for an order that was delivered elsewhere.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn capture_payment(
        &self,
        caller: Caller,
        payment: PaymentId,
        amount: Option<Money>,
    ) -> Result<Reply, RequestError> {
        self.propose(
            CallerRequest::without_id(caller),
            Verb::CapturePayment(command::CapturePayment { payment, amount }),
        )
        .await
    }

    /// Reverses for another province.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn reverse_payment(
        &self,
        caller: Caller,
        payment: PaymentId,
        reversal: ReversalId,
        order: OrderId,
    ) -> Result<Reply, RequestError> {
        self.propose(
            CallerRequest::without_id(caller),
            Verb::ReversePayment(command::ReversePayment { payment, reversal, order }),
        )
        .await
    }

    /// Refunds for another province.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn refund_payment(
        &self,
        caller: Caller,
        payment: PaymentId,
        refund: RefundId,
        amount: Money,
    ) -> Result<Reply, RequestError> {
        self.propose(
            CallerRequest::without_id(caller),
            Verb::RefundPayment(command::RefundPayment { payment, refund, amount }),
        )
        .await
    }

    /// Credits a transfer from another province.
    ///
    /// # Errors
    /// See [`RequestError`].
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
            Verb::CreditTransfer(command::CreditTransfer { transfer, payer, payee, amount, epoch }),
        )
        .await
    }

    /// Takes a prize that another province gives to a winner who is at home here.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn credit_award(&self, caller: Caller, prize: PrizeToTake) -> Result<Reply, RequestError> {
        let PrizeToTake { award, order, msisdn, amount, wanted, epoch } = prize;
        self.propose(
            CallerRequest::without_id(caller),
            Verb::CreditAward(command::CreditAward { award, order, msisdn, amount, wanted, epoch }),
        )
        .await
    }
}
