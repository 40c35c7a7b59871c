//! The upgrade to state version 8 (decision 0500): what the books hold becomes opening lines and suspense items, so that
//! every rule holds from the first entry on. It walks the rows once.

use crate::accounting::balancing::{Difference, suspense};
use crate::accounting::check;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::cut;
use crate::accounting::lines::{ClearingLine, Detail, LineKind, provinces, write};
use crate::accounting::reconciliation::Class;
use crate::accounts::transfer::TransferStatus;
use crate::base::ids::{AnyId, ProvinceId};
use crate::base::money::Money;
use crate::ledger::LedgerAccount;
use crate::orders::payment::PaymentStatus;
use crate::rails::call::{CallStep, Phase, Subject};
use crate::state::State;

/// Opens the first accounting day, in the middle of the entry that raises the version.
pub(crate) fn begin(state: &mut State) {
    cut::open(state, state.now.business_day());
    state.accounting.cdrs.last_file.1 = state.now;
    state.accounting.cdrs.wallets = state.books.wallets_hold();
    note_in_flight(state);
    for (sp, pending) in check::pending_by_orders(state) {
        write::party_mut(state, &Counterparty::Sp(sp)).pending = pending;
    }
    for award in state.awards().filter(|award| !award.status.is_final()).cloned().collect::<Vec<_>>() {
        write::party_mut(state, &Counterparty::Sp(award.sp)).pool += award.prize;
    }
    for (account, debit) in state.books.balances().collect::<Vec<_>>() {
        open_account(state, account, Money::fen(i64::try_from(debit).expect("all money is within 64 bits")));
    }
    open_items(state);
}

fn note_in_flight(state: &mut State) {
    let transfers = state.transfers().filter(|row| row.status == TransferStatus::Crediting);
    let transfers = transfers.map(|row| (AnyId::of(row.id), LedgerAccount::DueTo(row.payee_home), row.amount));
    let held_here =
        state.outside.payments.iter().filter(|(_, row)| matches!(row.against, LedgerAccount::DueTo(_))).filter_map(
            |(id, row)| {
                let payment = state.payment(*id).filter(|payment| payment.status == PaymentStatus::Reserved)?;
                Some((AnyId::of(*id), row.against, payment.amount))
            },
        );
    let held_there = state.outside.holds.iter().filter_map(|(id, _)| state.order(*id)).filter(|order| order.booked);
    let held_there =
        held_there.map(|order| (AnyId::of(order.payment), LedgerAccount::DueFrom(order.home), order.amount));
    for (id, account, amount) in transfers.chain(held_here).chain(held_there).collect::<Vec<_>>() {
        provinces::take_off(state, id, account, amount);
    }
}

fn kind_of(amount: Money) -> LineKind {
    if amount.is_negative() { LineKind::OpeningBack } else { LineKind::Opening }
}

fn open_account(state: &mut State, account: LedgerAccount, debit: Money) {
    let (counterparty, detail) = match account {
        LedgerAccount::SpPayable(sp) => (Counterparty::Sp(sp), Detail::Plain),
        LedgerAccount::DueToUpp => (Counterparty::Upp, Detail::Plain),
        LedgerAccount::AgentCash => (Counterparty::agent(""), Detail::Plain),
        LedgerAccount::RailClearing(rail) => {
            (Counterparty::of_rail(rail), Detail::Call { rail, serial: 0, original: None, their_day: None })
        }
        LedgerAccount::DueTo(peer) => return open_province(state, peer, account, -debit),
        LedgerAccount::DueFrom(peer) => return open_province(state, peer, account, debit),
        LedgerAccount::PrizePool(sp) => return write::party_mut(state, &Counterparty::Sp(sp)).pool -= debit,
        LedgerAccount::TaxPayable => return state.accounting.lines.tax_withheld = -debit,
        _ => return,
    };
    let pending = state.party(&counterparty).map_or(Money::ZERO, |party| party.pending);
    let amount = if counterparty.is_seller() { -debit - pending } else { debit };
    if amount != Money::ZERO {
        write::write(
            state,
            ClearingLine { detail, ..write::plain(state, counterparty, kind_of(amount), None, amount.abs()) },
        );
    }
}

fn open_province(state: &mut State, peer: ProvinceId, account: LedgerAccount, owed: Money) {
    let firm = owed - state.in_flight().filter(|(_, row)| row.account == account).map(|(_, row)| row.amount).sum();
    // Also for nothing: it says that this day's lines with the peer are not all of the day's.
    provinces::line(state, peer, account == LedgerAccount::DueTo(peer), None, (kind_of(firm), None, firm.abs()));
}

/// One item for each call that is still kept and has put money into `suspense`, and one for the rest.
fn open_items(state: &mut State) {
    let credit = |call: &crate::rails::call::Call| match (call.step, call.phase, call.subject) {
        (CallStep::Capture, Phase::Abandoned, _) | (CallStep::Capture, Phase::Declined(_), Subject::Payment(_)) => {
            Some(-call.amount)
        }
        (CallStep::Void | CallStep::Refund | CallStep::Credit, Phase::Abandoned, _)
        | (CallStep::Refund, Phase::Declined(_), _) => Some(call.amount),
        _ => None,
    };
    for (call, credit) in state.calls().filter_map(|call| Some((call.clone(), credit(call)?))).collect::<Vec<_>>() {
        suspense::open_doubt(state, &call, credit);
    }
    let all = Money::fen(i64::try_from(-state.balance(LedgerAccount::Suspense)).expect("all money is within 64 bits"));
    let rest = all - state.accounting.balancing.items;
    if rest != Money::ZERO {
        let row = suspense::new_difference(state, Counterparty::CarriedOver, state.open_day(), Class::InDoubt);
        suspense::keep(state, Difference { fen: rest, item: rest, ..row });
    }
}
