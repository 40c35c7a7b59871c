//! Transfers between subscribers (手机转账; source §4.4). The payer's province debits and forwards; the payee's
//! province credits or refuses permanently; a refused transfer is returned.

use mpss_domain::accounts::transfer::IncomingTransfer;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{CreditTransfer, RecordTransferCredit, TransferOrder};
use mpss_domain::compliance::blocklist::Flow;
use mpss_domain::state::journal::PostingReason;
use mpss_domain::{
    Account, AccountKind, AccountSelector, AccountStatus, Effect, EffectId, LedgerAccount, Money, Msisdn, Outcome,
    Refusal, SmsContent, Transfer, TransferStatus,
};

use super::days::day_of;
use super::payer::Authorization;
use super::step::{Step, require};
use super::wallet::{Movement, check_amount};

impl Step<'_> {
    /// Checks, in order: amount, payer differs from payee, payer's home, payee's home, the payer as for a purchase, and
    /// a local payee.
    pub(super) fn transfer(&mut self, order: &TransferOrder) -> Result<Outcome, Refusal> {
        let &TransferOrder { payer, payee, payee_home, epoch, amount, password_check } = order;
        check_amount(amount)?;
        require(payer != payee, Refusal::PayerIsPayee)?;
        self.check_at_home(payer)?;
        self.check_home(payee, payee_home, epoch)?;
        let wallet = AccountSelector::Kind(AccountKind::StoredValue);
        let from = self.check_payer(payer, wallet, Authorization::Password(password_check), amount)?.account;
        let is_local = payee_home == self.province;
        let to = if is_local { Some(self.check_payee(payee, amount)?) } else { None };
        if self.follow_step_up(payer)?.is_some() || from.available < amount {
            return self.skip("transfers that wait for a code or for the UPP");
        }

        let id = self.new_id(if let Outcome::Transfer(id) = self.found.outcome { Some(id) } else { None });
        let reason = PostingReason::Transfer(id);
        self.account_mut(from.id).used += amount;
        if let Some(to) = to {
            let (left, balance) = self.move_between(&from, &to, amount, reason);
            self.send_sms(payer, SmsContent::TransferSent { transfer: id, payee, amount, balance: left });
            self.send_sms(payee, SmsContent::TransferReceived { transfer: id, payer, amount, balance });
        } else {
            self.account_mut(from.id).open_orders += 1;
            let debit = Movement::of(-amount, reason, LedgerAccount::DueTo(payee_home));
            let balance = self.move_money(from.id, debit.with(payee));
            self.send_sms(payer, SmsContent::TransferSent { transfer: id, payee, amount, balance });
            self.effect(Effect::CreditTransfer { transfer: id, payee_home });
        }
        Ok(self.store_transfer(Transfer {
            id,
            payer,
            payer_account: from.id,
            payee,
            payee_home,
            amount,
            status: if is_local { TransferStatus::Completed } else { TransferStatus::Crediting },
            at: self.now,
            index: self.index,
            final_at: is_local.then_some((self.now, self.index)),
            pending_effect: EffectId(0),
            policy_version: self.before.policy_version(),
        }))
    }

    fn store_transfer(&mut self, row: Transfer) -> Outcome {
        let id = row.id;
        let found =
            self.found.state.transfer(id).map(|found| Transfer { pending_effect: row.pending_effect, ..*found });
        self.expect(id, &Some(row), &found);
        Outcome::Transfer(id)
    }

    /// Checks, in order: open account, active status and blocklist, balance limit.
    fn check_payee(&self, payee: Msisdn, amount: Money) -> Result<Account, Refusal> {
        let wallet = self.account_of_kind(payee, AccountKind::StoredValue);
        let wallet = wallet.filter(|wallet| wallet.status != AccountStatus::Closed).ok_or(Refusal::PayeeNotFound)?;
        let is_listed = self.before.account_block(wallet.id, Flow::Credit).is_some();
        require(wallet.status == AccountStatus::Active && !is_listed, Refusal::PayeeNotActive)?;
        require(self.fits_balance_limit(&wallet, amount), Refusal::PayeeLimitExceeded).map(|()| wallet)
    }

    /// Checks, in order: foreign id with matching content, an earlier decision, the id's age, amount, number, payee.
    /// The first decision is permanent, because the payer's province relies on it.
    pub(super) fn credit_transfer(&mut self, request: &CreditTransfer) -> Result<Outcome, Refusal> {
        let &CreditTransfer { transfer: id, payer, payee, amount, .. } = request;
        let payer_home = id.province().filter(|home| *home != self.province).ok_or(Refusal::PaymentMismatch)?;
        if let Some(known) = self.before.incoming_transfer(id) {
            require(known.payee == payee && known.amount == amount, Refusal::PaymentMismatch)?;
            return known.result.map(Outcome::Credited);
        }
        self.check_not_pruned(id.issued_at())?;
        let result = self.check_credit(request).map(|wallet| wallet.id);
        if let Ok(wallet) = result {
            let credit = Movement::of(amount, PostingReason::Transfer(id), LedgerAccount::DueFrom(payer_home));
            let balance = self.move_money(wallet, credit.with(payer));
            self.send_sms(payee, SmsContent::TransferReceived { transfer: id, payer, amount, balance });
        }
        let row = IncomingTransfer { id, payee, amount, result, at: self.now, index: self.index };
        self.expect(id, &Some(&row), &self.found.state.incoming_transfer(id));
        result.map(Outcome::Credited)
    }

    fn check_credit(&mut self, request: &CreditTransfer) -> Result<Account, Refusal> {
        // A transfer older than the retention period is refused, and so returned to the payer.
        require(!self.is_past_retention(request.transfer.issued_at()), Refusal::Unresolved)?;
        check_amount(request.amount)?;
        self.follow_controls()?;
        self.check_home(request.payee, self.province, request.epoch)?;
        self.check_payee(request.payee, request.amount)
    }

    /// Records the response of the payee's province. Only the first response counts.
    pub(super) fn record_transfer_credit(&mut self, response: &RecordTransferCredit) -> Result<Outcome, Refusal> {
        let id = response.transfer;
        let row = self.before.transfer(id).ok_or(Refusal::TransferNotFound)?;
        if row.status != TransferStatus::Crediting {
            return Ok(Outcome::Transfer(id));
        }
        let &Transfer { payer_account, payee, payee_home, amount, at, .. } = row;
        self.completed.push(row.pending_effect);
        self.end_open_order(payer_account);
        if response.result.is_err() {
            self.restore_limit(payer_account, day_of(at), amount);
            let credit = Movement::of(amount, PostingReason::TransferReturned(id), LedgerAccount::DueTo(payee_home));
            let balance = self.move_money(payer_account, credit.with(payee));
            self.notify_owner(payer_account, SmsContent::TransferReturned { transfer: id, amount, balance });
        }
        let status = response.result.map_or_else(TransferStatus::Returned, |()| TransferStatus::Completed);
        Ok(self.store_transfer(Transfer { status, final_at: Some((self.now, self.index)), ..*row }))
    }
}
