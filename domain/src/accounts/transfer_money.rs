//! 手机转账, phone-to-phone transfer: the rules (source §4.4). The payer's home province debits and coordinates; the
//! payee's home province credits.
//!
//! ```text
//!  one province   debit and credit in one step
//!  two provinces  payer's home: debit, `crediting` ─▶ payee's home: credit or refuse, irrevocably
//!                 ─▶ payer's home: completed or returned
//!  payer at UPP   `debiting`: hold and capture at the UPP ─▶ as above, or returned
//!  with step-up   `awaiting_confirmation` ─▶ the SMS code ─▶ as above
//! ```

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use crate::accounting::events as accounting;
use crate::accounts::movement::{self, LimitScope, Movement, OpenOrders, Step};
use crate::accounts::password::PasswordCheck;
use crate::accounts::payer::{self, Authorization, DebitContext, Payer};
use crate::accounts::transfer::{IncomingTransfer, Transfer, TransferStatus};
use crate::accounts::{Account, AccountKind, AccountSelector, AccountStatus};
use crate::base::ids::{AccountId, EffectId, IssuedId, Msisdn, ProvinceId, TransferId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::debit_count;
use crate::compliance::debit_facts::Purpose;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::orders::confirmation::request::{self, PendingDebit, Reason};
use crate::orders::confirmation::{StepUpSubject, transfer_keys};
use crate::quotas::{Owner, Quota};
use crate::rails::call::CallStep;
use crate::rails::payment_calls;
use crate::rails::upp_wallet::sweep;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::sms::upp_wallet::UppWalletSms;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;
use crate::support::recovery::guards;
use crate::support::rejections::record as rejections;

/// The account that pays a transfer.
const WALLET: AccountSelector = AccountSelector::Kind(AccountKind::StoredValue);

/// Transfers money to another subscriber. Runs in the payer's home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TransferOrder {
    /// The payer's number.
    pub payer: Msisdn,
    /// The payee's number.
    pub payee: Msisdn,
    /// The payee's home province, by the number plan.
    pub payee_home: ProvinceId,
    /// Epoch of the number plan from which `payee_home` was resolved.
    pub epoch: u64,
    /// Amount in fen.
    pub amount: Money,
    /// Result of checking the payer's payment password.
    pub password_check: PasswordCheck,
}

/// Credits a transfer from another province. Runs in the payee's home province.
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
    /// Epoch of the number plan used for routing.
    pub epoch: u64,
}

/// Debits the payer, and either credits a local payee or queues the credit for the payee's province.
///
/// # Errors
/// Checks in this order: amount; [`Refusal::PayerIsPayee`]; the payer's number and home; the payee's number and home;
/// the connection to that home; the payer's password, account, status, limits and funds, as for a purchase;
/// [`check_payee`] for a local payee; and [`guards::count_transfer`], or [`request::check_step_up`] if the transfer
/// needs an SMS code.
pub(crate) fn transfer_money(state: &mut State, command: &TransferOrder) -> Result<Outcome, Refusal> {
    let placed = place_transfer(state, command);
    placed.inspect_err(|refusal| rejections::transfer_refused(state, command.payer, command.amount, *refusal))
}

fn place_transfer(state: &mut State, command: &TransferOrder) -> Result<Outcome, Refusal> {
    command.amount.check_request()?;
    if command.payer == command.payee {
        return Err(Refusal::PayerIsPayee);
    }
    home_check::check_home_is_here(state, command.payer)?;
    if command.payee_home.is_national() {
        return Err(Refusal::NotHome);
    }
    home_check::check_home(state, command.payee, command.payee_home, command.epoch)?;
    state.check_connected(command.payee_home)?;
    let (authorization, context) = (
        Authorization::Password(command.password_check),
        DebitContext::new(Purpose::Transfer, Party::Province(command.payee_home)),
    );
    let payer = match payer::check_payer(state, command.payer, WALLET, authorization, command.amount, context) {
        Err(Refusal::SmsCodeNeeded) => return request_step_up(state, command),
        checked => checked?,
    };
    let local_payee = check_local_payee(state, command.payee_home, command.payee, command.amount)?;
    Quota::SubscriberTransfers.check(state, Owner::Subscriber(command.payer), 1)?;
    guards::count_transfer(state, command.payer, command.amount)?;

    // All checks have passed; nothing below may fail.
    let transfer = new_transfer(state, command, payer.id);
    let id = transfer.id;
    begin_transfer(state, transfer, &payer, local_payee);
    Ok(Outcome::Transfer(id))
}

fn new_transfer(state: &mut State, command: &TransferOrder, payer_account: AccountId) -> Transfer {
    Quota::SubscriberTransfers.count(state, Owner::Subscriber(command.payer), 1);
    Transfer {
        id: state.ids.issue(state.now, state.province),
        payer: command.payer,
        payer_account,
        payee: command.payee,
        payee_home: command.payee_home,
        amount: command.amount,
        status: TransferStatus::Crediting,
        at: state.now,
        index: state.index,
        final_at: None,
        pending_effect: EffectId(0),
        policy_version: state.policy_version(),
    }
}

/// Counts a checked transfer, and debits it or requests its amount from the UPP.
fn begin_transfer(state: &mut State, transfer: Transfer, payer: &Payer, local_payee: Option<AccountId>) {
    let Transfer { id, amount, .. } = transfer;
    debit_count::count(state, &payer.facts);
    let available = state.accounts.update(payer.id, |account| {
        account.count_use(amount, state.now.business_day());
        account.available
    });
    // Only a wallet at the UPP passes the checks without the funds in its row.
    if available - state.discarded_withdrawals(payer.id) < amount {
        state.accounts.update(payer.id, |account| account.open_orders += 1);
        state.accounts.transfers.insert(id, Transfer { status: TransferStatus::Debiting, ..transfer });
        sweep::begin(state, payer.permit, id, payer.id, CallStep::Hold, amount);
    } else {
        debit_payer(state, payer.permit, transfer, local_payee);
    }
}

/// Stores a transfer that needs an SMS code besides the password, and sends the code.
fn request_step_up(state: &mut State, command: &TransferOrder) -> Result<Outcome, Refusal> {
    let &TransferOrder { payer: msisdn, payee, payee_home, epoch, amount, .. } = command;
    check_local_payee(state, payee_home, payee, amount)?;
    request::check_step_up(state, msisdn)?;
    Quota::SubscriberTransfers.check(state, Owner::Subscriber(msisdn), 1)?;

    // All checks have passed; nothing below may fail.
    let wallet = state.select_account(msisdn, WALLET).expect("the payer was checked").id;
    let transfer = Transfer { status: TransferStatus::AwaitingConfirmation, ..new_transfer(state, command, wallet) };
    let id = transfer.id;
    state.accounts.transfers.insert(id, transfer);
    let (payment, order) = transfer_keys(id);
    let serving = state.province;
    let title = payee.masked();
    let pending = PendingDebit { payment, order, serving, msisdn, account: WALLET, amount, epoch, title };
    let subject = StepUpSubject::Transfer(id);
    request::request_confirmation(state, pending, Reason::StepUp { subject, reserve: false });
    Ok(Outcome::Transfer(id))
}

/// Begins a transfer whose payer has sent the step-up code and passed the checks again.
///
/// # Errors
/// Those of [`check_payee_again`] and [`guards::count_transfer`]; nothing has changed.
pub(crate) fn confirm_transfer(state: &mut State, id: TransferId, payer: &Payer) -> Result<(), Refusal> {
    let waiting = state.transfer(id).expect("an open transfer is retained").clone();
    let local_payee = check_payee_again(state, &waiting)?;
    guards::count_transfer(state, waiting.payer, waiting.amount)?;
    let status = TransferStatus::Crediting;
    let at = state.now;
    let index = state.index;
    let policy_version = state.policy_version();
    let transfer = Transfer { payer_account: payer.id, status, at, index, policy_version, ..waiting };
    begin_transfer(state, transfer, payer, local_payee);
    Ok(())
}

/// Ends a transfer that awaits its step-up code.
pub(crate) fn decline_transfer(state: &mut State, id: TransferId, reason: Refusal) {
    let policy_version = state.policy_version();
    let row = state.accounts.transfers.get_mut(&id).expect("an open transfer is retained");
    (row.status, row.at, row.index) = (TransferStatus::Returned(reason), state.now, state.index);
    row.final_at = Some((state.now, state.index));
    row.policy_version = policy_version;
    let (payer, amount) = (row.payer, row.amount);
    // The number's next owner must not see the transfer.
    if id.issued_at() >= state.owned_since(payer) {
        rejections::transfer_refused(state, payer, amount, reason);
    }
}

/// Checks the payee of a transfer that has waited since its request, and returns the account of a local one.
///
/// # Errors
/// The connection to the payee's home, [`Refusal::PayeeNotFound`] if the payee has left the number since the request,
/// and [`check_payee`].
fn check_payee_again(state: &State, transfer: &Transfer) -> Result<Option<AccountId>, Refusal> {
    state.check_connected(transfer.payee_home)?;
    if state.former_owner_at(transfer.payee, transfer.id).is_some() {
        return Err(Refusal::PayeeNotFound);
    }
    check_local_payee(state, transfer.payee_home, transfer.payee, transfer.amount)
}

/// Runs [`check_payee`] if the payee's home is this province; returns `None` otherwise.
fn check_local_payee(
    state: &State,
    home: ProvinceId,
    payee: Msisdn,
    amount: Money,
) -> Result<Option<AccountId>, Refusal> {
    (home == state.province).then(|| check_payee(state, home, payee, amount).map(|(account, _)| account)).transpose()
}

/// Debits a transfer that already counts against the daily limit, and stores it.
fn debit_payer(state: &mut State, permit: Permit, mut transfer: Transfer, local_payee: Option<AccountId>) {
    match local_payee {
        Some(payee) => {
            transfer_locally(state, permit, &transfer, payee);
            transfer.status = TransferStatus::Completed;
            transfer.final_at = Some((state.now, state.index));
        }
        None => transfer.pending_effect = send_transfer(state, permit, &transfer),
    }
    state.accounts.transfers.insert(transfer.id, transfer);
}

/// Continues a transfer whose amount has arrived from the UPP.
///
/// # Errors
/// Those of [`check_payee_again`]; nothing has changed.
pub(crate) fn resume_transfer(state: &mut State, id: TransferId) -> Result<(), Refusal> {
    let transfer = state.transfer(id).expect("an open transfer is retained").clone();
    let permit = MovementRequest {
        kind: MovementKind::FundedTransfer,
        payer: Party::Account(&state.known_account(transfer.payer_account)),
        payee: Party::Province(transfer.payee_home),
        amount: transfer.amount,
    }
    .check(state)?;
    let local_payee = check_payee_again(state, &transfer)?;
    payment_calls::decrement_open_orders(state, transfer.payer_account);
    debit_payer(state, permit, Transfer { status: TransferStatus::Crediting, ..transfer }, local_payee);
    Ok(())
}

/// Ends a transfer that is still `debiting`, and restores the daily limit.
pub(crate) fn fail_transfer(state: &mut State, id: TransferId, reason: Refusal) {
    let row = state.accounts.transfers.get_mut(&id).expect("an open transfer is retained");
    (row.status, row.final_at) = (TransferStatus::Returned(reason), Some((state.now, state.index)));
    let payer = row.payer_account;
    let at = row.at;
    let amount = row.amount;
    payment_calls::decrement_open_orders(state, payer);
    payment_calls::uncount(state, payer, at.business_day(), amount);
    debit_count::uncount(state, payer, amount, at);
    let content = SmsContent::UppWallet(UppWalletSms::TransferFailed { transfer: id, reason });
    sms::notify::notify_owner(state, payer, content);
}

/// Debits the payer of a transfer to another province and returns the effect that forwards the credit.
fn send_transfer(state: &mut State, permit: Permit, transfer: &Transfer) -> EffectId {
    let &Transfer { id, payee, payee_home, amount, .. } = transfer;
    let balance = movement::move_money(
        state,
        transfer.payer_account,
        Movement {
            permit,
            step: Step::Debit(LimitScope::Separate),
            amount,
            reason: PostingReason::Transfer(id),
            against: LedgerAccount::DueTo(payee_home),
            counterparty: Some(payee),
            open_orders: OpenOrders::OneMore,
        },
    );
    accounting::transfer_sent(state, transfer);
    sms::notify::notify_owner(
        state,
        transfer.payer_account,
        SmsContent::TransferSent { transfer: id, payee, amount, balance },
    );
    state.add_effect(Effect::CreditTransfer { transfer: id, payee_home })
}

/// Moves money between two wallets of this province.
fn transfer_locally(state: &mut State, permit: Permit, transfer: &Transfer, payee_account: AccountId) {
    let &Transfer { id, payer, payee, amount, .. } = transfer;
    let sent = movement::move_money(
        state,
        transfer.payer_account,
        Movement {
            permit,
            step: Step::Debit(LimitScope::Separate),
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
    sms::notify::notify_owner(
        state,
        transfer.payer_account,
        SmsContent::TransferSent { transfer: id, payee, amount, balance: sent },
    );
    sms::notify::notify(state, payee, SmsContent::TransferReceived { transfer: id, payer, amount, balance });
}

/// Checks that the payee may be credited with `amount` and returns the account.
///
/// # Errors
/// In this order: [`Refusal::PayeeNotFound`] (also if the account is closed), [`Refusal::PayeeNotActive`],
/// [`Refusal::PayeeLimitExceeded`].
fn check_payee(
    state: &State,
    payer_home: ProvinceId,
    payee: Msisdn,
    amount: Money,
) -> Result<(AccountId, Permit), Refusal> {
    let account = state
        .select_account(payee, AccountSelector::Kind(AccountKind::StoredValue))
        .filter(|account| account.status != AccountStatus::Closed)
        .ok_or(Refusal::PayeeNotFound)?;
    let permit = MovementRequest {
        kind: MovementKind::TransferIn,
        payer: Party::Province(payer_home),
        payee: Party::Account(&account),
        amount,
    }
    .check(state)?;
    Ok((account.id, permit))
}

/// Credits a transfer from another province. The first decision is stored under the transfer id and is final, even a
/// transient refusal: the payer's province returns the money on a refusal, so a late duplicate must not credit.
///
/// # Errors
/// In this order: [`Refusal::PaymentMismatch`] for a transfer of this province or a known id with different content;
/// the stored decision; [`Refusal::RequestTooOld`] if a decision may have been pruned, and [`Refusal::QuotaExceeded`], which decide
/// nothing; [`Refusal::Unresolved`] if the transfer is past retention; then the checks of the amount, the
/// connection, the payee's number and home, and [`check_payee`].
pub(crate) fn credit_transfer(state: &mut State, command: &CreditTransfer) -> Result<Outcome, Refusal> {
    let Some(payer_home) = command.transfer.province().filter(|home| *home != state.province) else {
        return Err(Refusal::PaymentMismatch);
    };
    if let Some(known) = state.accounts.incoming.get(&command.transfer) {
        if known.payee != command.payee || known.amount != command.amount {
            return Err(Refusal::PaymentMismatch);
        }
        return known.result.map(Outcome::Credited);
    }
    if state.may_be_pruned(command.transfer.issued_at()) {
        return Err(Refusal::RequestTooOld);
    }
    Quota::ProvinceCredits.take(state, Owner::Province(payer_home), 1)?;
    let result = check_credit(state, payer_home, command);
    if let Ok((account, permit)) = result {
        let &CreditTransfer { transfer, payer, payee, amount, .. } = command;
        let balance = movement::move_money(
            state,
            account,
            Movement {
                permit,
                step: Step::Credit,
                amount,
                reason: PostingReason::Transfer(transfer),
                against: LedgerAccount::DueFrom(payer_home),
                counterparty: Some(payer),
                open_orders: OpenOrders::Same,
            },
        );
        accounting::transfer_credited(state, transfer, (payer, payee), amount);
        sms::notify::notify(state, payee, SmsContent::TransferReceived { transfer, payer, amount, balance });
    }
    let result = result.map(|(account, _)| account);
    let row = IncomingTransfer {
        id: command.transfer,
        payee: command.payee,
        amount: command.amount,
        result,
        at: state.now,
        index: state.index,
    };
    state.accounts.incoming.insert(command.transfer, row);
    result.map(Outcome::Credited)
}

fn check_credit(
    state: &State,
    payer_home: ProvinceId,
    command: &CreditTransfer,
) -> Result<(AccountId, Permit), Refusal> {
    if state.is_too_old(command.transfer.issued_at()) {
        // The transfer is past retention but provably was never credited. This refusal is stored like any other
        // decision, and the payer's province returns the money.
        return Err(Refusal::Unresolved);
    }
    command.amount.check_request()?;
    // A disconnected province must not learn which numbers have a wallet.
    state.check_connected(payer_home)?;
    if state.province.is_national() {
        return Err(Refusal::NotHome);
    }
    home_check::check_home(state, command.payee, state.province, command.epoch)?;
    check_payee(state, payer_home, command.payee, command.amount)
}

/// Records the response of the payee's home province to a transfer. Runs in the payer's home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordTransferCredit {
    /// The transfer.
    pub transfer: TransferId,
    /// `Ok` if credited; on a refusal the money is returned to the payer.
    pub result: Result<(), Refusal>,
}

/// Records the response of the payee's province. Idempotent: the first response is final.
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
    state.remove_effect(transfer.pending_effect);
    match result {
        Ok(()) => state.accounts.update(transfer.payer_account, Account::end_open_order),
        Err(_) if is_planted(Mutant::HoldNeverReleased) => {}
        Err(_) => return_transfer(state, &transfer),
    }
    accounting::on_transfer_response(state, &transfer, result);
    let row = state.accounts.transfers.get_mut(&id).expect("just found");
    row.status = result.map_or_else(TransferStatus::Returned, |()| TransferStatus::Completed);
    row.final_at = Some((state.now, state.index));
    row.pending_effect = EffectId(0);
    Ok(Outcome::Transfer(id))
}

/// Returns a refused transfer to the payer as a reversal, which also restores the daily limit.
fn return_transfer(state: &mut State, transfer: &Transfer) {
    let &Transfer { id, payee, payee_home, amount, .. } = transfer;
    debit_count::uncount(state, transfer.payer_account, amount, transfer.at);
    let balance = movement::move_money(
        state,
        transfer.payer_account,
        Movement {
            permit: Permit::COMPENSATION,
            step: Step::Reverse(Some(transfer.at.business_day())),
            amount,
            reason: PostingReason::TransferReturned(id),
            against: LedgerAccount::DueTo(payee_home),
            counterparty: Some(payee),
            open_orders: OpenOrders::OneLess,
        },
    );
    sms::notify::notify_owner(
        state,
        transfer.payer_account,
        SmsContent::TransferReturned { transfer: id, amount, balance },
    );
}
