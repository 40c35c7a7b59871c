//! Transfers between subscribers (手机转账; source §4.4). The payer's province debits and forwards; the payee's
//! province credits or refuses permanently; a refused transfer is returned.

use mpss_domain::accounts::transfer::IncomingTransfer;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::state::journal::PostingReason;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, AccountStatus, Effect, EffectId, LedgerAccount, Money, Msisdn, Outcome,
    PasswordCheck, ProvinceId, Refusal, SmsContent, Transfer, TransferId, TransferStatus,
};

use super::Reference;
use super::accounts::check_in_use;
use super::bill_limits::Authorization;
use super::days::day_of;
use super::purchase::check_amount;
use super::wallet::Movement;

impl Reference {
    /// Checks, in order: amount, payer differs from payee, payer's home, payee's home, the payer as for a purchase, and
    /// a local payee.
    pub(super) fn transfer(
        &mut self,
        payer: Msisdn,
        (payee, payee_home, epoch): (Msisdn, ProvinceId, u64),
        amount: Money,
        check_result: PasswordCheck,
    ) -> Result<Outcome, Refusal> {
        check_amount(amount)?;
        if payer == payee {
            return Err(Refusal::PayerIsPayee);
        }
        self.check_at_home(payer)?;
        if payee_home == ProvinceId::NATIONAL {
            return Err(Refusal::NotHome);
        }
        self.check_home(payee, payee_home, epoch)?;
        let stored_value = AccountSelector::Kind(AccountKind::StoredValue);
        let (payer_account, _) =
            self.check_payer(payer, stored_value, Authorization::Password(check_result), amount)?;
        let here = payee_home == self.province;
        let payee_account = if here { Some(self.check_payee(payee, amount)?) } else { None };

        let id: TransferId = self.ids.next(self.now, self.province);
        let reason = PostingReason::Transfer(id);
        if let Some(payee_account) = payee_account {
            let (left, balance) =
                self.move_between((payer, payer_account), (payee, payee_account), amount, amount, &reason);
            self.send_sms(payer, SmsContent::TransferSent { transfer: id, payee, amount, balance: left });
            self.send_sms(payee, SmsContent::TransferReceived { transfer: id, payer, amount, balance });
        } else {
            let out = Movement::of(-amount, reason, LedgerAccount::DueTo(payee_home)).using(amount).with(payee);
            let balance = self.move_money(payer_account, &out);
            self.send_sms(payer, SmsContent::TransferSent { transfer: id, payee, amount, balance });
            self.effect(Effect::CreditTransfer { transfer: id, payee_home });
            self.crediting.insert(id);
        }
        let row = Transfer {
            id,
            payer,
            payer_account,
            payee,
            payee_home,
            amount,
            status: if here { TransferStatus::Completed } else { TransferStatus::Crediting },
            at: self.now,
            index: self.index,
            final_at: here.then_some((self.now, self.index)),
            pending_effect: EffectId(0),
            // The reference does not see every change of the policy, so the version is not compared.
            policy_version: 0,
        };
        self.transfers.insert(id, row);
        Ok(Outcome::Transfer(id))
    }

    /// Checks, in order: open account, active status, balance limit.
    fn check_payee(&self, payee: Msisdn, amount: Money) -> Result<AccountId, Refusal> {
        let id = self.newest_account(payee, AccountKind::StoredValue).ok_or(Refusal::PayeeNotFound)?;
        if self.wallets[&id].status == AccountStatus::Closed {
            return Err(Refusal::PayeeNotFound);
        }
        if check_in_use(&self.wallets[&id]).is_err() {
            return Err(Refusal::PayeeNotActive);
        }
        if self.exceeds_balance_limit(id, amount) { Err(Refusal::PayeeLimitExceeded) } else { Ok(id) }
    }

    /// Checks, in order: foreign id with matching content, an earlier decision, the id's age, amount, number, payee.
    /// The first decision is permanent, because the payer's province relies on it.
    pub(super) fn credit_transfer(
        &mut self,
        id: TransferId,
        (payer, payee): (Msisdn, Msisdn),
        amount: Money,
        epoch: u64,
    ) -> Result<Outcome, Refusal> {
        let payer_home = id.province().ok_or(Refusal::PaymentMismatch)?;
        if payer_home == self.province {
            return Err(Refusal::PaymentMismatch);
        }
        if let Some(known) = self.incoming.get(&id) {
            if (known.payee, known.amount) != (payee, amount) {
                return Err(Refusal::PaymentMismatch);
            }
            return known.result.map(Outcome::Credited);
        }
        self.check_not_pruned(id.issued_at())?;
        // A transfer older than the retention period is refused, and so returned to the payer.
        let result = if self.is_past_retention(id.issued_at()) {
            Err(Refusal::Unresolved)
        } else {
            self.check_credit(payee, amount, epoch)
        };
        if let Ok(account) = result {
            let credit = Movement::of(amount, PostingReason::Transfer(id), LedgerAccount::DueFrom(payer_home));
            let balance = self.move_money(account, &credit.with(payer));
            self.send_sms(payee, SmsContent::TransferReceived { transfer: id, payer, amount, balance });
        }
        let row = IncomingTransfer { id, payee, amount, result, at: self.now, index: self.index };
        self.incoming.insert(id, row);
        result.map(Outcome::Credited)
    }

    fn check_credit(&self, payee: Msisdn, amount: Money, epoch: u64) -> Result<AccountId, Refusal> {
        check_amount(amount)?;
        if self.province == ProvinceId::NATIONAL {
            return Err(Refusal::NotHome);
        }
        self.check_home(payee, self.province, epoch)?;
        self.check_payee(payee, amount)
    }

    /// Records the response of the payee's province. Only the first response counts.
    pub(super) fn record_transfer_credit(
        &mut self,
        id: TransferId,
        result: Result<(), Refusal>,
    ) -> Result<Outcome, Refusal> {
        let row = self.transfers.get_mut(&id).ok_or(Refusal::TransferNotFound)?;
        if row.status != TransferStatus::Crediting {
            return Ok(Outcome::Transfer(id));
        }
        row.final_at = Some((self.now, self.index));
        row.status = match result {
            Ok(()) => TransferStatus::Completed,
            Err(refusal) => TransferStatus::Returned(refusal),
        };
        let Transfer { payer, payer_account, payee, payee_home, amount, at, .. } = *row;
        self.crediting.remove(&id);
        self.complete_requests(
            |requested| matches!(requested, Effect::CreditTransfer { transfer, .. } if *transfer == id),
        );
        if result.is_err() {
            // Restore the daily limit too.
            let use_undone = if day_of(at) == day_of(self.now) { -amount } else { Money::ZERO };
            let back = Movement::of(amount, PostingReason::TransferReturned(id), LedgerAccount::DueTo(payee_home));
            let balance = self.move_money(payer_account, &back.using(use_undone).with(payee));
            self.send_sms(payer, SmsContent::TransferReturned { transfer: id, amount, balance });
        }
        Ok(Outcome::Transfer(id))
    }
}
