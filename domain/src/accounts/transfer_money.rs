//! 手机转账, phone-to-phone transfer (product §3). The payer's home province debits and drives; the
//! payee's home credits.
//!
//! ```text
//!  one province   debit and credit in one step
//!  two provinces  payer's home: debit, `crediting` ─▶ payee's home: credit or refuse, for good
//!                 ─▶ payer's home: completed, or the money comes back
//! ```

use crate::accounting::events as accounting;
use crate::accounts::movement;
use crate::accounts::movement::{Counts, Movement, OpenOrders, Step};
use crate::accounts::password::PasswordVerdict;
use crate::accounts::payer::Approval;
use crate::accounts::transfer::{IncomingTransfer, Transfer, TransferStatus};
use crate::accounts::{Account, AccountKind, AccountSelector, AccountStatus, payer};
use crate::base::ids::{AccountId, EffectId, IssuedId, Msisdn, ProvinceId, TransferId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;
use crate::{rails, sms};
use serde::{Deserialize, Serialize};

/// Transfer from a subscriber of this province. Payer's home.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TransferOrder {
    /// The payer's number.
    pub payer: Msisdn,
    /// The payee's number.
    pub payee: Msisdn,
    /// The payee's home province, by the number plan.
    pub payee_home: ProvinceId,
    /// Epoch of the number plan that gave `payee_home`.
    pub epoch: u64,
    /// Amount in fen.
    pub amount: Money,
    /// Result of checking the payer's payment password.
    pub verdict: PasswordVerdict,
}

/// Credit of a transfer from another province. Payee's home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CreditTransfer {
    /// Transfer id; issued by the payer's home province.
    pub transfer: TransferId,
    /// The payer's number.
    pub payer: Msisdn,
    /// The payee's number.
    pub payee: Msisdn,
    /// Amount in fen.
    pub amount: Money,
    /// Epoch of the number plan that it was routed by.
    pub epoch: u64,
}

fn close_one(account: &mut Account) {
    account.open_orders = account.open_orders.checked_sub(1).expect("every closed order was opened");
}

/// Transfers money.
///
/// # Errors
/// In this order: the amount; [`Refusal::PayerIsPayee`]; the payer's number and home; the payee's
/// number and home; the payer's account, password, status, limits and funds as for a purchase;
/// and when the payee is at home here too, what [`State::check_payee`] refuses.
pub(crate) fn transfer_money(state: &mut State, asked: &TransferOrder) -> Result<Outcome, Refusal> {
    asked.amount.check_request()?;
    if asked.payer == asked.payee {
        return Err(Refusal::PayerIsPayee);
    }
    home_check::check_home_is_here(state, asked.payer)?;
    if asked.payee_home.is_national() {
        return Err(Refusal::NotHome);
    }
    home_check::check_home(state, asked.payee, asked.payee_home, asked.epoch)?;
    let stored_value = AccountSelector::Kind(AccountKind::StoredValue);
    let payer =
        payer::check_payer(state, asked.payer, stored_value, Approval::Password(asked.verdict), asked.amount)?.id;
    rails::calls::check_kept_here(state, payer)?;
    let payee_here =
        if asked.payee_home == state.province { Some(check_payee(state, asked.payee, asked.amount)?) } else { None };

    // From here it must succeed.
    let id: TransferId = state.ids.issue(state.now, state.province);
    let mut transfer = Transfer {
        id,
        payer: asked.payer,
        payer_account: payer,
        payee: asked.payee,
        payee_home: asked.payee_home,
        amount: asked.amount,
        status: TransferStatus::Crediting,
        at: state.now,
        index: state.index,
        final_at: None,
        waits_for: EffectId(0),
    };
    match payee_here {
        Some(payee) => {
            transfer_here(state, &transfer, payee);
            transfer.status = TransferStatus::Completed;
            transfer.final_at = Some((state.now, state.index));
        }
        None => transfer.waits_for = send_transfer(state, &transfer),
    }
    state.accounts.transfers.insert(id, transfer);
    Ok(Outcome::Transfer(id))
}

/// Debits the payer for a payee at home elsewhere; gives the effect that forwards the credit.
fn send_transfer(state: &mut State, transfer: &Transfer) -> EffectId {
    let &Transfer { id, payee, payee_home, amount, .. } = transfer;
    let balance = movement::move_money(
        state,
        transfer.payer_account,
        Movement {
            step: Step::Debit(Counts::Today),
            amount,
            reason: PostingReason::Transfer(id),
            against: LedgerAccount::DueTo(payee_home),
            counterparty: Some(payee),
            open_orders: OpenOrders::OneMore,
        },
    );
    accounting::transfer_sent(state, transfer);
    sms::tell::tell(state, transfer.payer, SmsText::TransferSent { transfer: id, payee, amount, balance });
    state.add_effect(Effect::CreditTransfer { transfer: id, payee_home })
}

/// Moves money between two wallets of this province.
fn transfer_here(state: &mut State, transfer: &Transfer, payee_account: AccountId) {
    let &Transfer { id, payer, payee, amount, .. } = transfer;
    let sent = movement::move_money(
        state,
        transfer.payer_account,
        Movement {
            step: Step::Debit(Counts::Today),
            amount,
            reason: PostingReason::Transfer(id),
            against: LedgerAccount::Wallet(payee_account),
            counterparty: Some(payee),
            open_orders: OpenOrders::Same,
        },
    );
    let balance = movement::credit_from_wallet(state, payee_account, amount, PostingReason::Transfer(id), payer);
    accounting::transfer_sent(state, transfer);
    accounting::transfer_credited(state, id, (payer, payee), amount);
    sms::tell::tell(state, payer, SmsText::TransferSent { transfer: id, payee, amount, balance: sent });
    sms::tell::tell(state, payee, SmsText::TransferReceived { transfer: id, payer, amount, balance });
}

/// Checks that this payee may be credited with this amount.
///
/// # Errors
/// In this order: [`Refusal::PayeeNotFound`] (also when the account is closed), [`Refusal::PayeeNotActive`],
/// [`Refusal::AccountKindUnsupported`] for one that the UPP keeps, [`Refusal::PayeeCeilingExceeded`].
fn check_payee(state: &State, payee: Msisdn, amount: Money) -> Result<AccountId, Refusal> {
    let account = state
        .select_account(payee, AccountSelector::Kind(AccountKind::StoredValue))
        .filter(|account| account.status != AccountStatus::Closed)
        .ok_or(Refusal::PayeeNotFound)?;
    account.check_active().map_err(|_| Refusal::PayeeNotActive)?;
    rails::calls::check_kept_here(state, account.id)?;
    if !movement::fits_under_ceiling(state, account.id, amount) {
        return Err(Refusal::PayeeCeilingExceeded);
    }
    Ok(account.id)
}

/// Credits a transfer from another province. The first decision is kept with the transfer id and
/// never changes, a refusal of any kind included: the payer's side gives the money back on it, so
/// a copy that arrives later must not credit.
///
/// # Errors
/// In this order: [`Refusal::PaymentMismatch`] for a transfer of our own or a known id with
/// other content; the known decision; [`Refusal::RequestTooOld`] when one could have been
/// forgotten, the only answer that decides nothing; then [`Refusal::Unresolved`] for one that comes
/// too late, the amount, the payee's number and home, and what [`State::check_payee`] refuses.
pub(crate) fn credit_transfer(state: &mut State, asked: &CreditTransfer) -> Result<Outcome, Refusal> {
    let Some(payer_home) = asked.transfer.province().filter(|home| *home != state.province) else {
        return Err(Refusal::PaymentMismatch);
    };
    if let Some(known) = state.accounts.incoming.get(&asked.transfer) {
        if known.payee != asked.payee || known.amount != asked.amount {
            return Err(Refusal::PaymentMismatch);
        }
        return known.result.map(Outcome::Credited);
    }
    if state.can_be_forgotten(asked.transfer.issued_at()) {
        return Err(Refusal::RequestTooOld);
    }
    let result = check_credit(state, asked);
    if let Ok(account) = result {
        let &CreditTransfer { transfer, payer, payee, amount, .. } = asked;
        let balance = movement::move_money(
            state,
            account,
            Movement {
                step: Step::Credit,
                amount,
                reason: PostingReason::Transfer(transfer),
                against: LedgerAccount::DueFrom(payer_home),
                counterparty: Some(payer),
                open_orders: OpenOrders::Same,
            },
        );
        accounting::transfer_credited(state, transfer, (payer, payee), amount);
        sms::tell::tell(state, payee, SmsText::TransferReceived { transfer, payer, amount, balance });
    }
    let row = IncomingTransfer {
        id: asked.transfer,
        payee: asked.payee,
        amount: asked.amount,
        result,
        at: state.now,
        index: state.index,
    };
    state.accounts.incoming.insert(asked.transfer, row);
    result.map(Outcome::Credited)
}

fn check_credit(state: &State, asked: &CreditTransfer) -> Result<AccountId, Refusal> {
    if state.is_too_old(asked.transfer.issued_at()) {
        // Nobody counts on it any more, and it is sure that it was never credited: the payer's
        // province gives the money back on this, which is kept like any other decision.
        return Err(Refusal::Unresolved);
    }
    asked.amount.check_request()?;
    if state.province.is_national() {
        return Err(Refusal::NotHome);
    }
    home_check::check_home(state, asked.payee, state.province, asked.epoch)?;
    check_payee(state, asked.payee, asked.amount)
}

/// The answer of the payee's home province to a transfer. Payer's home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordTransferCredit {
    /// The transfer that was answered.
    pub transfer: TransferId,
    /// Credited, or the refusal; then the payer gets the money back.
    pub result: Result<(), Refusal>,
}

/// Records what the payee's province answered. Harmless when repeated: the first answer stands.
///
/// # Errors
/// [`Refusal::TransferNotFound`].
pub(crate) fn record_transfer_credit(
    state: &mut State,
    &RecordTransferCredit { transfer: id, result }: &RecordTransferCredit,
) -> Result<Outcome, Refusal> {
    let transfer = state.transfer(id).ok_or(Refusal::TransferNotFound)?.clone();
    if transfer.status != TransferStatus::Crediting {
        return Ok(Outcome::Transfer(id));
    }
    state.end_effect(transfer.waits_for);
    match result {
        Ok(()) => {
            let account = state.accounts.by_id.get_mut(&transfer.payer_account).expect("an account is kept for ever");
            close_one(account);
        }
        #[cfg(feature = "mutants")]
        Err(_) if state.is_mutant(crate::base::mutant::Mutant::HoldNeverReleased) => {}
        Err(_) => return_transfer(state, &transfer),
    }
    accounting::transfer_answered(state, &transfer, result);
    let row = state.accounts.transfers.get_mut(&id).expect("just found");
    row.status = result.map_or_else(TransferStatus::Returned, |()| TransferStatus::Completed);
    row.final_at = Some((state.now, state.index));
    row.waits_for = EffectId(0);
    Ok(Outcome::Transfer(id))
}

/// The money comes back as if it had never left.
fn return_transfer(state: &mut State, transfer: &Transfer) {
    let &Transfer { id, payee, payee_home, amount, .. } = transfer;
    let balance = movement::move_money(
        state,
        transfer.payer_account,
        Movement {
            step: Step::Reverse(Some(transfer.at.business_day())),
            amount,
            reason: PostingReason::TransferReturned(id),
            against: LedgerAccount::DueTo(payee_home),
            counterparty: Some(payee),
            open_orders: OpenOrders::OneLess,
        },
    );
    sms::tell::tell(state, transfer.payer, SmsText::TransferReturned { transfer: id, amount, balance });
}
