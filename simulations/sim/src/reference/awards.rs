//! Awards (派奖) in the serving province (source §6.4). A bet has at most one award, which leaves the SP's prize pool at
//! once and returns to it if a checker or the winner's province refuses it.

use mpss_domain::command::{CreditAward, FundPool, RecordAward, RequestAward};
use mpss_domain::fulfilment::lottery::awards::AwardStatus;
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::Application;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::{JournalBody, ManualChange, PostingReason};
use mpss_domain::{AwardId, Effect, LedgerAccount, Money, Order, OrderId, OrderStatus, Outcome, Refusal};

use super::controls::Controls;
use super::orders::is_final;
use super::rows::AwardRow;
use super::step::{Step, require};
use super::wallet::check_amount;

const MILLION: i128 = 1_000_000;

impl Step<'_> {
    /// Checks, in order: amount, SP, and the balance for a withdrawal.
    pub(super) fn fund_pool(&mut self, &FundPool { sp, amount, out }: &FundPool) -> Result<Outcome, Refusal> {
        check_amount(amount)?;
        self.before.sp(sp).ok_or(Refusal::SpNotFound)?;
        let change = if out { -amount } else { amount };
        let balance = self.before.prize_pool(sp) + change;
        require(!balance.is_negative(), Refusal::PoolTooSmall)?;
        self.post(PostingReason::PoolFunded(sp), LedgerAccount::CashInTransit, LedgerAccount::PrizePool(sp), change);
        self.record_initiator(ManualChange::PoolFunded(sp), &self.caller_name(), "");
        Ok(Outcome::Pool { sp, balance })
    }

    /// Checks, in order: amount, SP, the SP's award number, the bet, an earlier award, the SP's status, its pool.
    pub(super) fn request_award(&mut self, request: &RequestAward) -> Result<Outcome, Refusal> {
        let &RequestAward { sp, order, msisdn, prize, requested_kind, .. } = request;
        check_amount(prize)?;
        self.before.sp(sp).ok_or(Refusal::SpNotFound)?;
        if let Some(known) = self.before.awards().find(|known| known.sp == sp && known.reference == request.reference) {
            let is_same = (known.order, known.msisdn, known.prize, known.requested_kind)
                == (order, msisdn, prize, requested_kind);
            return require(is_same, Refusal::AwardMismatch).map(|()| Outcome::Award(known.id));
        }
        let bet = self.known_order(order)?;
        // With eviction, a bet can still be recalled after its retention period.
        let is_old = is_final(&bet) && bet.timeline.iter().all(|entry| self.is_past_retention(entry.at));
        require(!is_old || self.before.cold_policy().is_none(), Refusal::OrderNotFound)?;
        require(bet.sp == sp && bet.msisdn == msisdn && self.is_standing_bet(&bet), Refusal::NotABet)?;
        require(!self.is_awarded(order), Refusal::AlreadyAwarded)?;
        self.check_sp_active(sp)?;
        require(prize <= self.before.prize_pool(sp), Refusal::PoolTooSmall)?;

        let id = self.new_id(if let Outcome::Award(id) = self.found.outcome { Some(id) } else { None });
        if self.details_mut(order).draw.is_none() {
            self.memory.last_awards.insert(bet.product.id, self.now);
        }
        let Order { home, epoch, .. } = bet;
        let tax = self.tax_on(prize);
        let status = AwardStatus::AwaitingApproval;
        self.rows.awards.insert(id, AwardRow { sp, order, msisdn, home, epoch, prize, tax, requested_kind, status });
        self.post(PostingReason::Award(id), LedgerAccount::PrizePool(sp), LedgerAccount::AwardsPending, prize);
        if self.needs_checker(id, prize) {
            self.set_award_status(id, status);
        } else {
            self.send_award(id);
        }
        Ok(Outcome::Award(id))
    }

    /// Returns `true` for a delivered bet with no pending return of its stake.
    fn is_standing_bet(&self, order: &Order) -> bool {
        let has_overdue_refund = order
            .timeline
            .iter()
            .any(|entry| matches!(entry.event, OrderEvent::RefundDeclined(_, Refusal::SpFundsInsufficient)));
        self.terms_of(order).application == Application::Lottery
            && order.status == OrderStatus::Delivered
            && order.refund_pending == Money::ZERO
            && !(has_overdue_refund && self.before.has_open_dispute(order.id))
    }

    /// A prize above the tax-free amount is taxed in full, rounded half up.
    fn tax_on(&self, prize: Money) -> Money {
        let policy = self.before.award_policy();
        let taxed = if prize > policy.tax_free_up_to { prize.as_fen() } else { 0 };
        Money::fen(((i128::from(taxed) * i128::from(policy.tax_ppm) + MILLION / 2) / MILLION) as i64)
    }

    /// The prizes of one user add up over a day, which the model does not follow.
    fn needs_checker(&mut self, id: AwardId, prize: Money) -> bool {
        if prize >= self.before.award_policy().approval_from {
            return true;
        }
        let is_sum =
            self.caller.staff.is_some() && self.found.state.award(id).is_some_and(|row| row.approval.is_some());
        if is_sum {
            self.omit("the sum of a user's prizes");
        }
        is_sum
    }

    /// Only the state's index knows of an award that the model has missed and that is no longer in memory.
    pub(super) fn is_awarded(&self, order: OrderId) -> bool {
        let remembered = self.memory.awarded_bets.get(&order).copied();
        remembered.unwrap_or_else(|| self.memory.has_missed_entries && self.before.is_awarded(order))
    }

    pub(super) fn decide_award(&mut self, id: AwardId, is_approved: bool) {
        if is_approved { self.send_award(id) } else { self.return_award(id, AwardStatus::Rejected) }
    }

    /// Hands an award to the winner's province, unless the SP was stopped while it awaited approval.
    fn send_award(&mut self, id: AwardId) {
        let AwardRow { sp, order, msisdn, home, epoch, prize, tax, requested_kind, .. } = *self.award_mut(id);
        if let Some(AwardStatus::Returned(refusal)) = self.found.state.award(id).map(|row| row.status)
            && self.may_come_from(Controls::Award, refusal)
        {
            self.omit(&format!("the refusal {}", refusal.code()));
            return self.return_award(id, AwardStatus::Returned(refusal));
        }
        if let Err(refusal) = self.check_sp_active(sp) {
            self.return_award(id, AwardStatus::Returned(refusal));
        } else if home == self.province {
            let credit = CreditAward { award: id, order, msisdn, amount: prize - tax, requested_kind, epoch };
            let result = self.accept_prize(&credit, LedgerAccount::AwardsPending);
            self.finish_award(id, result);
        } else {
            self.effect(Effect::CreditAward { award: id, home });
            self.set_award_status(id, AwardStatus::Crediting);
        }
    }

    /// Records the response of the winner's province. Only the first response counts.
    pub(super) fn record_award(&mut self, response: &RecordAward) -> Result<Outcome, Refusal> {
        let id = response.award;
        let status = self.award(id).ok_or(Refusal::AwardNotFound)?.status;
        require(status != AwardStatus::AwaitingApproval, Refusal::WrongAwardStatus)?;
        if status == AwardStatus::Crediting {
            self.complete_requests(|effect| matches!(effect, Effect::CreditAward { award, .. } if *award == id));
            self.finish_award(id, response.result);
        }
        Ok(Outcome::Award(id))
    }

    fn finish_award(&mut self, id: AwardId, result: Result<(), Refusal>) {
        if let Err(refusal) = result {
            return self.return_award(id, AwardStatus::Returned(refusal));
        }
        let AwardRow { home, prize, tax, .. } = *self.award_mut(id);
        if home != self.province {
            self.post(PostingReason::Award(id), LedgerAccount::AwardsPending, LedgerAccount::DueTo(home), prize - tax);
        }
        self.post(PostingReason::Award(id), LedgerAccount::AwardsPending, LedgerAccount::TaxPayable, tax);
        self.set_award_status(id, AwardStatus::Accepted);
    }

    fn return_award(&mut self, id: AwardId, status: AwardStatus) {
        let AwardRow { sp, prize, .. } = *self.award_mut(id);
        self.post(PostingReason::Award(id), LedgerAccount::AwardsPending, LedgerAccount::PrizePool(sp), prize);
        self.set_award_status(id, status);
    }

    fn set_award_status(&mut self, id: AwardId, status: AwardStatus) {
        self.award_mut(id).status = status;
        let AwardRow { sp, order, .. } = *self.award_mut(id);
        let event = SpEvent::Award { award: id, order, status };
        self.record(JournalBody::SpEventPublished { sp, number: 0, event, reference: None });
    }
}
