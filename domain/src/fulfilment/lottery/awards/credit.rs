//! 派奖, prize payout, home province: which account is credited, and what happens while none can be.

use crate::accounting::balancing::suspense;
use crate::accounting::events as accounting;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::accounts::{AccountKind, AccountSelector, AccountStatus};
use crate::base::ids::{AccountId, AwardId, IssuedId, Msisdn, OrderId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::fulfilment::lottery::awards::{Award, Prize, PrizeStatus, PrizeWaits};
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::payment_calls;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::{rails, sms};
use serde::{Deserialize, Serialize};

/// A prize that nothing could take is looked at again after so long, in ms; sooner when an account of
/// the winner is opened or thaws.
const LOOK_AGAIN_MS: u64 = 24 * 3_600_000;

/// The same for one that waits for room, in ms: any payment of the winner may make it.
const LOOK_FOR_ROOM_MS: u64 = 60_000;

/// Credit of a prize from another province to a subscriber of this one. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CreditAward {
    /// Award id; issued by the serving province.
    pub award: AwardId,
    /// The order of the bet.
    pub order: OrderId,
    /// The winner's number.
    pub msisdn: Msisdn,
    /// The prize in fen, after tax.
    pub amount: Money,
    /// The kind of account to credit.
    pub wanted: AccountKind,
    /// Epoch of the number plan that the bet was routed by.
    pub epoch: u64,
}

impl CreditAward {
    pub(crate) fn of(award: &Award) -> Self {
        Self {
            award: award.id,
            order: award.order,
            msisdn: award.msisdn,
            amount: award.net(),
            wanted: award.wanted,
            epoch: award.epoch,
        }
    }
}

impl State {
    /// What a prize waits for; `None` for one that does not wait, or could be paid now.
    #[must_use]
    pub fn prize_waits(&self, id: AwardId) -> Option<PrizeWaits> {
        let prize = self.prize(id).filter(|prize| prize.status == PrizeStatus::Waiting)?;
        match way_of(self, prize) {
            Way::Wait(waits) => Some(waits),
            Way::To(_) => None,
        }
    }
}

/// Which account a prize can be credited to now.
enum Way {
    /// To this account.
    To(AccountId),
    /// To none yet.
    Wait(PrizeWaits),
}

/// Takes an award that another province tells of. The first decision is kept with the award's id and
/// never changes, a refusal of any kind included: the serving side takes the money back on it, so a
/// copy that arrives later must not credit. Once taken it is the winner's, whatever becomes of it here.
///
/// # Errors
/// In this order: [`Refusal::AwardMismatch`] for an award of our own or a known id with other
/// content; the known decision; [`Refusal::RequestTooOld`] when one could have been forgotten, the
/// only answer that decides nothing; then the amount; the number and its home.
pub(crate) fn credit_award(state: &mut State, coming: &CreditAward) -> Result<Outcome, Refusal> {
    if coming.award.province().is_none_or(|serving| serving == state.province) {
        return Err(Refusal::AwardMismatch);
    }
    if let Some(known) = state.prize(coming.award) {
        let same = (known.msisdn, known.amount, known.order) == (coming.msisdn, coming.amount, coming.order);
        return match known.status {
            _ if !same => Err(Refusal::AwardMismatch),
            PrizeStatus::Refused(refusal) => Err(refusal),
            _ => Ok(Outcome::Award(coming.award)),
        };
    }
    if state.can_be_forgotten(coming.award.issued_at()) {
        return Err(Refusal::RequestTooOld);
    }
    let result = coming.amount.check_request().and_then(|()| accept_prize(state, coming));
    if let Err(refusal) = result {
        let refused = Prize { status: PrizeStatus::Refused(refusal), ..new_prize(state, coming) };
        state.entry.digest.feed(&refused);
        state.lottery.awards.prizes.insert(coming.award, refused);
    }
    result.map(|()| Outcome::Award(coming.award))
}

fn new_prize(state: &State, coming: &CreditAward) -> Prize {
    Prize {
        id: coming.award,
        order: coming.order,
        msisdn: coming.msisdn,
        amount: coming.amount,
        wanted: coming.wanted,
        status: PrizeStatus::Waiting,
        declined: [false; 3],
        at: state.now,
        index: state.index,
        next_at: LogTime(0),
        calls: Vec::new(),
    }
}

/// Owes the winner a prize from now on, and pays it if it can.
///
/// # Errors
/// What [`State::check_home`] refuses; then nothing is owed.
pub(crate) fn accept_prize(state: &mut State, coming: &CreditAward) -> Result<(), Refusal> {
    if state.province.is_national() {
        return Err(Refusal::NotHome);
    }
    home_check::check_home(state, coming.msisdn, state.province, coming.epoch)?;

    // From here it must succeed.
    let serving = coming.award.province().expect("an issued id names its province");
    let from = if serving == state.province { LedgerAccount::AwardsPending } else { LedgerAccount::DueFrom(serving) };
    movement::post(state, PostingReason::Award(coming.award), from, LedgerAccount::AwardsWaiting, coming.amount);
    accounting::prize_accepted(state, coming.award, serving, coming.amount);
    let prize = new_prize(state, coming);
    state.lottery.awards.waiting.insert((coming.msisdn, coming.award), ());
    state.lottery.awards.prizes.insert(coming.award, prize);
    pay_prize(state, coming.award);
    if state.prize(coming.award).is_some_and(|prize| prize.status == PrizeStatus::Waiting)
        && state.subscriber(coming.msisdn).is_some()
    {
        let (order, amount) = (coming.order, coming.amount);
        let is_full = state.prize_waits(coming.award) == Some(PrizeWaits::ForRoom);
        let text =
            if is_full { SmsText::AwardTooLarge { order, amount } } else { SmsText::AwardWaits { order, amount } };
        sms::tell::tell(state, coming.msisdn, text);
    }
    Ok(())
}

/// Pays a prize that waits to the account that can take it now, if there is one.
fn pay_prize(state: &mut State, id: AwardId) {
    let prize = state.prize(id).expect("a prize that waits is kept").clone();
    assert!(prize.status == PrizeStatus::Waiting, "only what waits is paid: {prize:?}");
    match way_of(state, &prize) {
        Way::Wait(waits) => {
            // Each attempt calls the providers again, so one that has declined is not called once a minute.
            let for_room = waits == PrizeWaits::ForRoom && !prize.declined.contains(&true);
            let again = state.now.plus_ms(if for_room { LOOK_FOR_ROOM_MS } else { LOOK_AGAIN_MS });
            look_again_at(state, id, again);
        }
        Way::To(account) => {
            look_again_at(state, id, LogTime(0));
            state.lottery.awards.waiting.remove(&(prize.msisdn, id));
            match state.link(account).map(|link| link.means.rail()) {
                None => pay_into_wallet(state, &prize, account),
                Some(rail) => {
                    change_prize(state, id, |prize| prize.status = PrizeStatus::Paying(account));
                    let (waiting, returning) = (LedgerAccount::AwardsWaiting, LedgerAccount::RailReturning(rail));
                    movement::post(state, PostingReason::Award(id), waiting, returning, prize.amount);
                    rails::calls::add_call(state, rail, CallStep::Credit, Subject::Award(id), prize.amount, None);
                }
            }
        }
    }
}

/// The account that was wanted, when it is in use and can hold it; one that is frozen or full is waited for.
/// Else the first of those the policy names.
fn way_of(state: &State, prize: &Prize) -> Way {
    let of_kind = |kind: AccountKind| {
        state
            .select_account(prize.msisdn, AccountSelector::Kind(kind))
            .filter(|account| account.status != AccountStatus::Closed && !prize.declined[kind as usize])
    };
    let takes = |kind: AccountKind| {
        let account = of_kind(kind)?;
        // Whoever keeps it outside has its own ceiling.
        let fits = state.link(account.id).is_some() || movement::fits_under_ceiling(state, account.id, prize.amount);
        (account.status == AccountStatus::Active && fits).then_some(account.id)
    };
    if let Some(account) = takes(prize.wanted) {
        return Way::To(account);
    }
    match of_kind(prize.wanted) {
        Some(account) if account.status != AccountStatus::Active => return Way::Wait(PrizeWaits::ForAccount),
        Some(_) => return Way::Wait(PrizeWaits::ForRoom),
        None => {}
    }
    let mut kinds: Vec<AccountKind> = state.award_policy().fallback.clone();
    kinds.retain(|kind| *kind != prize.wanted);
    if let Some(account) = kinds.iter().copied().find_map(takes) {
        return Way::To(account);
    }
    kinds.push(prize.wanted);
    let is_full = |kind: AccountKind| of_kind(kind).is_some_and(|account| account.status == AccountStatus::Active);
    Way::Wait(if kinds.into_iter().any(is_full) { PrizeWaits::ForRoom } else { PrizeWaits::ForAccount })
}

fn pay_into_wallet(state: &mut State, prize: &Prize, account: AccountId) {
    let balance = movement::move_money(
        state,
        account,
        Movement {
            step: Step::Credit,
            amount: prize.amount,
            reason: PostingReason::Award(prize.id),
            against: LedgerAccount::AwardsWaiting,
            counterparty: None,
            open_orders: OpenOrders::Same,
        },
    );
    change_prize(state, prize.id, |prize| prize.status = PrizeStatus::Paid(account));
    accounting::prize_in_wallet(state, prize.id, prize.msisdn, prize.amount);
    sms::tell::tell(state, prize.msisdn, SmsText::Awarded { order: prize.order, amount: prize.amount, balance });
}

/// The bank, ISMP or UPP has credited a prize.
pub(crate) fn prize_credited(state: &mut State, id: AwardId, call: &Call) {
    let (returning, clearing) = (LedgerAccount::RailReturning(call.rail), LedgerAccount::RailClearing(call.rail));
    payment_calls::post_line(
        state,
        call.account,
        PostingReason::Award(id),
        returning,
        clearing,
        call.amount,
        call.amount,
    );
    prize_is_paid(state, id, call);
}

/// The winner has the prize, by the call's answer or by the peer's file; it is posted already.
pub(crate) fn prize_is_paid(state: &mut State, id: AwardId, call: &Call) {
    let order = state.prize(id).expect("a prize is kept while it has calls").order;
    change_prize(state, id, |prize| prize.status = PrizeStatus::Paid(call.account));
    accounting::call_charged(state, call);
    let kind = state.account(call.account).expect("an account is kept for ever").kind;
    sms::tell::tell(state, call.msisdn, SmsText::AwardedOutside { order, amount: call.amount, kind });
}

/// Nobody knows whether a call has credited the prize.
pub(crate) fn prize_is_in_doubt(state: &mut State, id: AwardId, call: &Call) {
    if state.prize(id).is_some() {
        change_prize(state, id, |prize| prize.status = PrizeStatus::InDoubt(call.account));
    }
}

/// A prize that was not credited is paid again by its own rules; `awards_waiting` has it already.
pub(crate) fn prize_waits_again(state: &mut State, id: AwardId) {
    change_prize(state, id, |prize| prize.status = PrizeStatus::Waiting);
    let msisdn = state.prize(id).expect("just found").msisdn;
    state.lottery.awards.waiting.insert((msisdn, id), ());
    pay_prize(state, id);
}

/// The bank, ISMP or UPP has not credited a prize, or the result is unknown.
pub(crate) fn prize_not_credited(state: &mut State, id: AwardId, call: &Call) {
    let (rail, account, amount, phase) = (call.rail, call.account, call.amount, call.phase);
    let returning = LedgerAccount::RailReturning(rail);
    let reason = PostingReason::Award(id);
    if phase == Phase::Abandoned {
        movement::post(state, reason, returning, LedgerAccount::Suspense, amount);
        prize_is_in_doubt(state, id, call);
        suspense::open_doubt(state, call, amount);
        return;
    }
    movement::post(state, reason, returning, LedgerAccount::AwardsWaiting, amount);
    let kind = state.account(account).expect("an account is kept for ever").kind;
    state.lottery.awards.prizes.get_mut(&id).expect("a prize is kept until it is paid").declined[kind as usize] = true;
    prize_waits_again(state, id);
}

/// An account of a winner can take money again: whatever waits for it is looked at with the next
/// tick, so that one command never pays without bound.
pub(crate) fn wake_prizes(state: &mut State, msisdn: Msisdn) {
    for id in state.prizes_waiting(msisdn).map(|prize| prize.id).collect::<Vec<_>>() {
        look_again_at(state, id, state.now);
    }
}

/// Tries again to credit a prize that waits.
pub(crate) fn prize_due(state: &mut State, id: AwardId) {
    look_again_at(state, id, LogTime(0));
    change_prize(state, id, |prize| prize.declined = [false; 3]);
    pay_prize(state, id);
}

/// Sets the timer of a prize; zero takes it away.
fn look_again_at(state: &mut State, id: AwardId, at: LogTime) {
    let row = state.lottery.awards.prizes.get_mut(&id).expect("a prize that waits is kept");
    let before = std::mem::replace(&mut row.next_at, at);
    if before != LogTime(0) {
        state.timers.remove(&Timer::new(before, TimerKind::PrizeDue(id)));
    }
    if at != LogTime(0) {
        state.timers.insert(Timer::new(at, TimerKind::PrizeDue(id)), ());
    }
}

fn change_prize(state: &mut State, id: AwardId, change: impl FnOnce(&mut Prize)) {
    let row = state.lottery.awards.prizes.get_mut(&id).expect("a prize is kept until it is paid");
    change(row);
    let row = row.clone();
    state.entry.digest.feed(&row);
}
