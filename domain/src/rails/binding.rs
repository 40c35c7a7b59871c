//! Card binding, asked for by the bank and confirmed by the subscriber (product §5, 6.1.2).
//!
//! ```text
//!  bank: bind ─▶ waiting, a code by SMS ─▶ subscriber: code and payment password ─▶ active, the bank is told
//!                     ├─ three wrong codes ─▶ refused, the bank is told
//!                     └─ a day without an answer ─▶ lapsed, the bank is told
//! ```
//!
//! The bank may end a binding, put another card in its place (`card_change.rs`), freeze the account bound to its card
//! (`accounts/office_freeze.rs`), and push money into the subscriber's virtual account (划账充值).

use crate::accounting::events as accounting;
use crate::accounts::Language;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::accounts::open_account::OpenAccount;
use crate::accounts::password::{PasswordVerdict, PasswordVerifier};
use crate::accounts::{AccountKind, AccountStatus, Tier, movement, open_account};
use crate::base::ids::{BindingId, EffectId, Msisdn, RailName, TopUpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::rails::funding::{Binding, BindingStatus, Card, FundingSource};
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::{AccountChange, PostingReason, TopUpSource};
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::{rails, sms};
use serde::{Deserialize, Serialize};

/// Time the subscriber has to confirm before a binding lapses, in ms.
const CONFIRM_WITHIN_MS: u64 = 24 * 3_600_000;

/// Wrong codes after which a binding is refused.
const WRONG_CODES_MAX: u8 = 3;

impl State {
    /// A binding.
    #[must_use]
    pub fn binding(&self, id: BindingId) -> Option<&Binding> {
        self.rails.bindings.get(&id)
    }

    /// The subscriber's binding that waits for confirmation.
    #[must_use]
    pub fn waiting_binding(&self, msisdn: Msisdn) -> Option<&Binding> {
        let waits = |binding: &&Binding| binding.msisdn == msisdn && binding.status == BindingStatus::Waiting;
        self.rails.bindings.iter().map(|(_, binding)| binding).find(waits)
    }
}

/// A bank asks for a card to be bound to a number. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BindCard {
    /// The number to bind it to.
    pub msisdn: Msisdn,
    /// The bank card.
    pub card: Card,
    /// The confirmation code to text to the subscriber: six digits, drawn by whoever proposes.
    pub code: u32,
}

/// See [`BindCard`].
pub(crate) fn ask_for_binding(
    state: &mut State,
    &BindCard { msisdn, ref card, code }: &BindCard,
) -> Result<Outcome, Refusal> {
    bind_card(state, msisdn, card, code)
}

/// A bank asks for a card to be bound. A newer one takes the place of one that waits.
///
/// # Errors
/// In this order: the number ([`State::check_home_is_here`]); [`Refusal::AccountExists`].
pub(crate) fn bind_card(state: &mut State, msisdn: Msisdn, card: &Card, code: u32) -> Result<Outcome, Refusal> {
    home_check::check_home_is_here(state, msisdn)?;
    if has_bank_account(state, msisdn) {
        return Err(Refusal::AccountExists);
    }
    if let Some(waiting) = state.waiting_binding(msisdn).map(|binding| binding.id) {
        end_binding(state, waiting, BindingStatus::Lapsed);
    }

    // From here it must succeed.
    let id: BindingId = state.ids.issue(state.now, state.province);
    let until = state.now.plus_ms(CONFIRM_WITHIN_MS);
    let binding = Binding {
        id,
        msisdn,
        card: card.clone(),
        status: BindingStatus::Waiting,
        code: code % 1_000_000,
        wrong_codes: 0,
        until,
        waits_for: EffectId(0),
    };
    state.timers.insert(Timer::new(until, TimerKind::BindingLapses(id)), ());
    state.entry.digest.feed(&binding);
    state.rails.bindings.insert(id, binding);
    ask_to_confirm(state, id);
    Ok(Outcome::Binding(id))
}

/// True when the number has a bank account already.
pub(crate) fn has_bank_account(state: &State, msisdn: Msisdn) -> bool {
    let known = state.subscriber(msisdn).and_then(|subscriber| subscriber.accounts[AccountKind::Bank as usize]);
    known.and_then(|id| state.account(id)).is_some_and(|row| row.status != AccountStatus::Closed)
}

/// Sends the code to the subscriber.
pub(crate) fn ask_to_confirm(state: &mut State, id: BindingId) {
    let binding = state.binding(id).expect("the verb has found the binding");
    let (to, last_four, code, until) = (binding.msisdn, binding.card.last_four.clone(), binding.code, binding.until);
    sms::tell::tell_number(state, to, SmsText::ConfirmBinding { last_four, code, until });
}

/// The subscriber confirms a binding with the code, and the account is opened. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ConfirmBinding {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The confirmation code as typed.
    pub code: u32,
    /// Language of messages.
    pub language: Language,
    /// Real-name tier: the bank has checked the holder's identity.
    pub tier: Tier,
    /// Verifier of the new payment password; used when the subscriber has none yet.
    pub verifier: PasswordVerifier,
    /// Result of checking the payment password; used when the subscriber has one.
    pub verdict: PasswordVerdict,
    /// Limit for one payment, in fen; `None`: the ceiling.
    pub per_payment_limit: Option<Money>,
    /// Limit for one business day, in fen; `None`: the ceiling.
    pub daily_limit: Option<Money>,
}

/// The subscriber confirms, and the account is opened on the card.
///
/// # Errors
/// In this order: [`Refusal::BindingNotFound`]; [`Refusal::WrongCode`], counted; then as for any
/// account that is opened.
pub(crate) fn confirm_binding(state: &mut State, ask: &ConfirmBinding) -> Result<Outcome, Refusal> {
    let binding = state.waiting_binding(ask.msisdn).ok_or(Refusal::BindingNotFound)?;
    let (id, right) = (binding.id, binding.code == ask.code);
    if !right {
        let row = state.rails.bindings.get_mut(&id).expect("just found");
        row.wrong_codes += 1;
        let last = row.wrong_codes >= WRONG_CODES_MAX;
        if last {
            end_binding(state, id, BindingStatus::Refused);
        }
        return Err(Refusal::WrongCode);
    }
    let means = FundingSource::Card(Box::new(binding.card.clone()));
    let opening = OpenAccount {
        msisdn: ask.msisdn,
        kind: AccountKind::Bank,
        tier: ask.tier,
        language: ask.language,
        verifier: ask.verifier.clone(),
        verdict: ask.verdict,
        per_payment_limit: ask.per_payment_limit,
        daily_limit: ask.daily_limit,
        funding: Some(means),
    };
    let outcome = open_account::open_account(state, &opening)?;
    let Outcome::Account(view) = &outcome else { unreachable!("an opening gives an account") };
    let account = view.account.id;
    end_binding(state, id, BindingStatus::Active(account));
    Ok(outcome)
}

/// A bank ends a binding. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnbindCard {
    /// The binding to end.
    pub binding: BindingId,
}

/// The bank ends a binding: the account on the card is closed as soon as nothing of it is open.
///
/// # Errors
/// In this order: [`Refusal::BindingNotFound`]; [`Refusal::OpenOrdersRemain`].
pub(crate) fn unbind_card(state: &mut State, &UnbindCard { binding: id }: &UnbindCard) -> Result<Outcome, Refusal> {
    let status = state.binding(id).ok_or(Refusal::BindingNotFound)?.status;
    match status {
        BindingStatus::Waiting => end_binding(state, id, BindingStatus::Ended),
        BindingStatus::Active(account) => {
            let row = state.account(account).expect("an account is kept for ever");
            let open = row.open_orders > 0 || state.link(account).is_some_and(|link| link.open_calls > 0);
            if open {
                return Err(Refusal::OpenOrdersRemain);
            }
            let (msisdn, before) = (row.msisdn, row.status);
            if before != AccountStatus::Closed {
                if let AccountStatus::Frozen { until: Some(until) } = before {
                    state.timers.remove(&Timer::new(until, TimerKind::Thaw(account)));
                }
                state.accounts.by_id.get_mut(&account).expect("just found").status = AccountStatus::Closed;
                state.accounts.office_freezes.remove(&account);
                movement::record_change(state, account, AccountChange::Closed);
                sms::tell::tell(
                    state,
                    msisdn,
                    SmsText::AccountClosed { kind: AccountKind::Bank, paid_out: Money::ZERO },
                );
            }
            end_binding(state, id, BindingStatus::Ended);
        }
        BindingStatus::Refused | BindingStatus::Lapsed | BindingStatus::Ended => {}
    }
    Ok(Outcome::Binding(id))
}

/// 划账充值, top-up pushed by a bank into a subscriber's stored-value account. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PushTopUp {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Amount in fen.
    pub amount: Money,
    /// The bank's reference, by which reconciliation finds the top-up in the bank's file; may be empty.
    pub reference: String,
}

/// The bank pushes money into the subscriber's virtual account (划账充值).
///
/// # Errors
/// In this order: the amount; the number; the account, its status, whether it is kept here; the ceiling.
pub(crate) fn push_top_up(
    state: &mut State,
    &PushTopUp { msisdn, amount, ref reference }: &PushTopUp,
) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    home_check::check_home_is_here(state, msisdn)?;
    let account = state
        .select_account(msisdn, crate::AccountSelector::Kind(AccountKind::StoredValue))
        .ok_or(Refusal::AccountNotFound)?;
    account.check_active()?;
    let id = account.id;
    rails::calls::check_kept_here(state, id)?;
    if !movement::fits_under_ceiling(state, id, amount) {
        return Err(Refusal::BalanceCeilingExceeded);
    }

    // From here it must succeed.
    let top_up: TopUpId = state.ids.issue(state.now, state.province);
    let balance = movement::move_money(
        state,
        id,
        Movement {
            step: Step::Credit,
            amount,
            reason: PostingReason::TopUp(top_up),
            against: LedgerAccount::RailClearing(RailName::BankRealTime),
            counterparty: None,
            open_orders: OpenOrders::Same,
        },
    );
    accounting::top_up_pushed(state, top_up, msisdn, amount, reference);
    sms::tell::tell(state, msisdn, SmsText::ToppedUp { amount, balance });
    movement::record_source(state, top_up, TopUpSource::Bank(reference.clone()));
    Ok(Outcome::ToppedUp { top_up, account: id, amount, balance })
}

/// The time to confirm a binding is over.
pub(crate) fn binding_lapses(state: &mut State, id: BindingId) {
    end_binding(state, id, BindingStatus::Lapsed);
}

/// Ends the waiting of a binding, or the binding itself, and tells the bank.
fn end_binding(state: &mut State, id: BindingId, status: BindingStatus) {
    let effect = state.add_effect(Effect::TellBank { binding: id });
    let row = state.rails.bindings.get_mut(&id).expect("the verb has found the binding");
    let told_before = std::mem::replace(&mut row.waits_for, effect);
    row.status = status;
    let timer = Timer::new(row.until, TimerKind::BindingLapses(id));
    let row = row.clone();
    state.timers.remove(&timer);
    // What the bank was not told yet is not true any more.
    state.end_effect(told_before);
    state.entry.digest.feed(&row);
}
