//! Purchase confirmation (二次确认; source §6.3.1), by which an SP charges through the ISAG, and the code of step-up
//! authentication. No payment exists while a confirmation is open, and every other ending closes the payment id.

use mpss_domain::command::Confirm;
use mpss_domain::orders::OrderEvent;
use mpss_domain::orders::confirmation::{Confirmation, ConfirmationReply, ConfirmationRequest, StepUp, StepUpSubject};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{
    AccountSelector, Effect, LedgerAccount, Msisdn, OrderId, Outcome, PasswordCheck, Payment, PaymentStatus, Refusal,
    ReversalId, SmsContent,
};

use super::payer::{Authorization, Payer};
use super::payments::Debit;
use super::step::{Step, require};

/// Time that the subscriber has to reply, in ms.
const REPLY_MS: u64 = 300_000;

/// Maximum number of a subscriber's open confirmations, and separately of step-up codes.
const OPEN_MAX: usize = 5;

/// Number of wrong codes that decline a confirmation.
const WRONG_CODES_MAX: u8 = 3;

/// The reason for a confirmation.
pub(super) enum Reason<'a> {
    /// The merchant with this name asks for the subscriber's consent.
    Consent(&'a str, ConfirmationRequest),
    /// The password is not enough.
    StepUp { code: u32, subject: StepUpSubject, reserve: bool },
}

impl<'a> Step<'a> {
    fn confirmations_of(&self, msisdn: Msisdn) -> impl Iterator<Item = &'a Confirmation> + use<'a> {
        self.before.confirmations().filter(move |row| row.msisdn == msisdn)
    }

    /// The caller has proved nothing, so this check does not depend on the number's accounts.
    pub(super) fn check_confirmable(&mut self, msisdn: Msisdn) -> Result<(), Refusal> {
        self.follow_refusal(|found| found == Refusal::SmsLimitReached)?;
        let open = self.confirmations_of(msisdn).filter(|row| row.step_up.is_none()).count();
        require(open < OPEN_MAX, Refusal::ConfirmationsOpen)
    }

    /// Returns the code if the state machine has asked a checked payer for a second factor.
    pub(super) fn follow_step_up(&mut self, msisdn: Msisdn) -> Result<Option<u32>, Refusal> {
        let policy = &self.before.compliance_policy().step_up;
        if !policy.enabled && !policy.velocity.enabled {
            return Ok(None);
        }
        self.follow_refusal(|found| matches!(found, Refusal::SmsLimitReached | Refusal::ConfirmationsOpen))?;
        let before = self.before;
        let new = self.found.state.confirmations_of(msisdn).find(|row| before.confirmation(row.payment).is_none());
        Ok(new.map(|row| row.code).inspect(|_| self.omit("the need for a step-up code")))
    }

    /// Opens a confirmation, with a code that differs from the number's other ones.
    pub(super) fn request_confirmation(&mut self, debit: Debit, reason: Reason<'_>) {
        let Debit { payment, order, serving, msisdn, amount, epoch, title, .. } = debit;
        let (drawn, reserve, step_up) = match reason {
            Reason::Consent(_, request) => (request.code, request.reserve, None),
            Reason::StepUp { code, subject, reserve } => {
                (code, reserve, Some(StepUp { password_version: self.before.password_version(msisdn), subject }))
            }
        };
        let mut code = drawn % 1_000_000;
        while self.confirmations_of(msisdn).any(|row| row.code == code) {
            code = (code + 1) % 1_000_000;
        }
        // The reply debits the account that the SMS names, even if the default account changes.
        let kind = self.select_account(msisdn, debit.account).map(|account| account.kind);
        let account =
            kind.filter(|_| debit.account == AccountSelector::Default).map_or(debit.account, AccountSelector::Kind);
        let until = self.after_ms(REPLY_MS);
        let content = match (reason, kind) {
            (Reason::StepUp { .. }, Some(kind)) => {
                SmsContent::ConfirmStepUp { title: title.clone(), amount, code, until, kind }
            }
            (Reason::StepUp { .. }, None) => unreachable!("the payer was checked"),
            (Reason::Consent(merchant, _), _) => {
                let merchant = merchant.to_owned();
                SmsContent::ConfirmPurchase {
                    order,
                    merchant,
                    title: title.clone(),
                    amount,
                    code,
                    until,
                    reserve,
                    kind,
                }
            }
        };
        self.send_sms(msisdn, content);
        let row = Confirmation {
            payment,
            order,
            serving,
            msisdn,
            account,
            amount,
            epoch,
            title,
            code,
            failed_codes: 0,
            until,
            reserve,
            step_up,
        };
        self.expect("the confirmation", &Some(&row), &self.found.state.confirmation(payment));
    }

    /// Makes an order wait for a buyer of another province. That province reports the expiry itself, unless it is silent.
    pub(super) fn await_remote_confirmation(&mut self, id: OrderId) {
        self.event(id, OrderEvent::ConfirmationRequested);
        let deadline = self.after_ms(REPLY_MS + self.before.policy().payment_timeout_ms);
        let order = self.order_mut(id);
        order.wait_deadline = deadline;
        let home = order.home;
        self.effect(Effect::RequestConfirmation { order: id, home });
    }

    /// Checks, in order: number, an open confirmation, code, expiry; if the subscriber agrees, the payer as of now.
    pub(super) fn confirm(&mut self, reply: &Confirm) -> Result<Outcome, Refusal> {
        let &Confirm { msisdn, order, code, agreed } = reply;
        self.check_at_home(msisdn)?;
        let open: Vec<_> = self.confirmations_of(msisdn).filter(|row| order.is_none_or(|id| id == row.order)).collect();
        require(!open.is_empty(), Refusal::NothingToConfirm)?;
        self.follow_refusal(|found| found == Refusal::SmsCodesLocked)?;
        let Some(&row) = open.iter().find(|row| row.code == code) else {
            open.into_iter().for_each(|row| self.count_wrong_code(row));
            return Err(Refusal::WrongCode);
        };
        if row.transfer().is_some() {
            return self.skip("transfers that wait for a code or for the UPP");
        }
        let version = self.before.password_version(msisdn);
        if row.until <= self.now || row.step_up.is_some_and(|first| first.password_version != version) {
            self.decline_confirmation(row, Refusal::ConfirmationExpired);
            return Err(Refusal::ConfirmationExpired);
        }
        if agreed {
            let payer = self.check_confirmed(row).inspect_err(|refusal| self.decline_confirmation(row, *refusal))?;
            self.expect("the confirmation", &None, &self.found.state.confirmation(row.payment));
            if row.serving == self.province {
                self.pay_here(row.order, payer, row.reserve);
            } else {
                self.debit(debit_of(row), payer, LedgerAccount::DueTo(row.serving), row.reserve);
            }
        } else {
            self.decline_confirmation(row, Refusal::ConfirmationRefused);
        }
        let &Confirmation { order, payment, amount, .. } = row;
        let reply = ConfirmationReply { order, payment, title: row.title.clone(), amount, agreed, transfer: None };
        Ok(Outcome::ConfirmationReply(Box::new(reply)))
    }

    fn check_confirmed(&mut self, row: &Confirmation) -> Result<Payer, Refusal> {
        let is_unproven = self.subscriber(row.msisdn).is_some_and(|owner| owner.credential.has_unproven_number);
        require(!is_unproven, Refusal::PhoneNotProven)?;
        require(!self.before.has_new_sim(row.msisdn), Refusal::PasswordNeeded)?;
        self.follow_controls()?;
        let by = row.step_up.map_or(Authorization::Consent, |first| {
            let password = PasswordCheck { verifier_version: first.password_version, matches: true, by_owner: true };
            match first.subject {
                StepUpSubject::Bill(customer) => Authorization::Bill(customer, Some(password)),
                StepUpSubject::Purchase | StepUpSubject::Transfer(_) => Authorization::Password(password),
            }
        });
        self.check_payer(row.msisdn, row.account, by, row.amount)
    }

    fn count_wrong_code(&mut self, row: &Confirmation) {
        let failed_codes = row.failed_codes + 1;
        if failed_codes >= WRONG_CODES_MAX {
            return self.decline_confirmation(row, Refusal::ConfirmationRefused);
        }
        let found = self.found.state.confirmation(row.payment).map(|row| row.failed_codes);
        self.expect("the wrong codes of the confirmation", &Some(failed_codes), &found);
    }

    pub(super) fn decline_confirmation(&mut self, row: &Confirmation, refusal: Refusal) {
        self.close_confirmation(row, PaymentStatus::Declined(refusal), None);
        if row.serving == self.province && row.transfer().is_none() {
            self.event(row.order, OrderEvent::Declined(refusal));
        }
    }

    /// Ends a confirmation without a debit.
    pub(super) fn close_confirmation(
        &mut self,
        row: &Confirmation,
        status: PaymentStatus,
        reversal: Option<ReversalId>,
    ) {
        self.expect("the confirmation", &None, &self.found.state.confirmation(row.payment));
        if row.transfer().is_none() {
            let payment = Payment { reversal, ..self.new_payment(&debit_of(row), status) };
            self.rows.payments.insert(row.payment, payment);
        }
    }

    /// Declines the next order if a loss report or a change of the line has revoked its confirmation. Returns `false`
    /// if there is none.
    pub(super) fn follow_revoked_confirmation(&mut self) -> bool {
        let expired = OrderEvent::Declined(Refusal::ConfirmationExpired);
        let next = self.found.trade.get(self.trade.len());
        let is_next = |row: &&Confirmation| next == Some(&JournalBody::OrderMoved { order: row.order, event: expired });
        let row = self.before.confirmations().find(is_next).filter(|row| row.serving == self.province);
        row.inspect(|row| self.decline_confirmation(row, Refusal::ConfirmationExpired)).is_some()
    }
}

fn debit_of(row: &Confirmation) -> Debit {
    let &Confirmation { payment, order, serving, msisdn, account, amount, epoch, .. } = row;
    Debit { payment, order, serving, msisdn, account, amount, epoch, title: row.title.clone() }
}
