//! Opening, changing and closing payer accounts.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::accounting::counterparty::Counterparty;
use crate::base::ids::{CorporateId, PayerId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::corporate::payers::{Funding, Payer, PayerStatus, cycle_of};
use crate::corporate::{admission, cycles, funds, lost_transfers, prepay};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Maximum number of payer accounts of one customer, including closed ones.
pub const PAYERS_PER_CUSTOMER_MAX: usize = 200;

fn payer_case(customer: CorporateId, payer: PayerId) -> Case {
    let mut case = Case::of_corporate(Permission::PayerSet, customer);
    case.about.push(payer.to_string());
    case
}

fn describe(name: &str, monthly_limit: Money, credit_line: Money) -> Value {
    json!({ "credit_line": credit_line.to_string(), "monthly_limit": monthly_limit.to_string(), "name": name })
}

/// Command to open a payer account. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenPayer {
    /// The customer.
    pub customer: CorporateId,
    /// A name for display, unique among the customer's accounts that are not closed.
    pub name: String,
    /// The most that is covered of one month's bills, in fen.
    pub monthly_limit: Money,
    /// The most that the customer may owe, in fen; zero for an account that is only prepaid.
    pub credit_line: Money,
}

impl StaffCommand for OpenPayer {
    fn case(&self, _: &State) -> Case {
        let after = describe(&self.name, self.monthly_limit, self.credit_line);
        Case::of_corporate(Permission::PayerSet, self.customer).after(after)
    }
}

/// Opens a payer account.
///
/// # Errors
/// In this order: those of [`admission::check_active`] and [`check_terms`]; [`Refusal::TooManyPayers`].
pub(crate) fn open_payer(state: &mut State, command: &OpenPayer) -> Result<Outcome, Refusal> {
    let &OpenPayer { customer, ref name, monthly_limit, credit_line } = command;
    admission::check_active(state, customer)?;
    check_terms(state, command, None)?;
    if state.payers_of(customer).count() >= PAYERS_PER_CUSTOMER_MAX {
        return Err(Refusal::TooManyPayers);
    }
    let id: PayerId = state.ids.issue(state.now, state.province);
    let row = Payer {
        id,
        customer,
        name: name.clone(),
        status: PayerStatus::Open,
        monthly_limit,
        credit_line,
        prepaid: Money::ZERO,
        bonuses: Vec::new(),
        bonus_spent: Money::ZERO,
        reserved: Funding::default(),
        next_cycle: cycle_of(state.now.business_day()),
        used: Vec::new(),
        last_prepayment: 0,
    };
    state.entry.digest.feed(&row);
    state.corporate.payers.rows.insert(id, row);
    state.corporate.payers.by_customer.insert((customer, id), ());
    cycles::schedule(state, id);
    Ok(Outcome::Payer(id))
}

/// Checks the name and the limits of a new account, or of the account `own`.
///
/// # Errors
/// [`Refusal::AmountOutOfRange`], then [`Refusal::PayerNameTaken`].
fn check_terms(state: &State, terms: &OpenPayer, own: Option<PayerId>) -> Result<(), Refusal> {
    terms.monthly_limit.check_request()?;
    terms.credit_line.check_price()?;
    let mut others = state.payers_of(terms.customer).filter(|row| Some(row.id) != own);
    let is_taken = others.any(|row| row.name == terms.name && row.status != PayerStatus::Closed);
    if is_taken { Err(Refusal::PayerNameTaken) } else { Ok(()) }
}

/// Command to change the name or the limits of a payer account. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangePayer {
    /// The customer.
    pub customer: CorporateId,
    /// The payer account.
    pub payer: PayerId,
    /// The new name.
    pub name: Option<String>,
    /// The new monthly limit, in fen.
    pub monthly_limit: Option<Money>,
    /// The new credit line, in fen.
    pub credit_line: Option<Money>,
}

impl ChangePayer {
    fn applied_to(&self, row: &Payer) -> OpenPayer {
        OpenPayer {
            customer: row.customer,
            name: self.name.as_ref().unwrap_or(&row.name).clone(),
            monthly_limit: self.monthly_limit.unwrap_or(row.monthly_limit),
            credit_line: self.credit_line.unwrap_or(row.credit_line),
        }
    }
}

impl StaffCommand for ChangePayer {
    fn case(&self, state: &State) -> Case {
        let case = payer_case(self.customer, self.payer);
        let Ok(row) = state.payer_of(self.customer, self.payer) else { return case };
        let new = self.applied_to(row);
        let after = describe(&new.name, new.monthly_limit, new.credit_line);
        case.before(describe(&row.name, row.monthly_limit, row.credit_line)).after(after)
    }
}

/// Changes a payer account. A limit below what is already used stops further coverage and recalls nothing.
///
/// # Errors
/// In this order: [`Refusal::PayerNotFound`]; [`Refusal::PayerClosed`]; those of [`check_terms`].
pub(crate) fn change_payer(state: &mut State, command: &ChangePayer) -> Result<Outcome, Refusal> {
    let row = state.payer_of(command.customer, command.payer)?;
    if row.status == PayerStatus::Closed {
        return Err(Refusal::PayerClosed);
    }
    let new = command.applied_to(row);
    check_terms(state, &new, Some(row.id))?;
    state.entry.digest.feed(&new);
    funds::change_payer(state, command.payer, |row| {
        (row.name, row.monthly_limit, row.credit_line) = (new.name, new.monthly_limit, new.credit_line);
    });
    Ok(Outcome::Payer(command.payer))
}

/// Command to close a payer account, or to repeat the return of its prepaid money if the bank has declined that. It
/// requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ClosePayer {
    /// The customer.
    pub customer: CorporateId,
    /// The payer account.
    pub payer: PayerId,
}

impl StaffCommand for ClosePayer {
    // A spent bonus is not reclaimed when the money that earned it is returned, so the checker sees both.
    fn case(&self, state: &State) -> Case {
        let row = state.payer_of(self.customer, self.payer).ok();
        let before = row.map(|row| {
            json!({
                "bonus": row.bonus().to_string(),
                "bonus_spent": row.bonus_spent.to_string(),
                "prepaid": row.prepaid.to_string(),
                "status": row.status.name(),
            })
        });
        payer_case(self.customer, self.payer)
            .before(before)
            .after(json!({ "status": PayerStatus::Closed.name() }))
            // A bonus may expire before the approval.
            .depends_only_on(row.map(|row| (row.bonus_spent, row.prepaid, row.status)))
    }
}

/// Closes a payer account. Its bonuses end, and its prepaid money is returned to the customer's bank account.
///
/// # Errors
/// In this order: [`Refusal::PayerNotFound`]; [`Refusal::PayerClosed`]; [`Refusal::FeesUnsettled`];
/// [`Refusal::MembersRemain`]; [`Refusal::PrepaymentInProgress`]; with prepaid money, those of [`check_return`].
pub(crate) fn close_payer(state: &mut State, command: &ClosePayer) -> Result<Outcome, Refusal> {
    let row = state.payer_of(command.customer, command.payer)?;
    let (id, prepaid) = (row.id, row.prepaid);
    if row.status == PayerStatus::Closed && !prepaid.is_positive() {
        return Err(Refusal::PayerClosed);
    }
    let is_owing = state.payer_debt(id).is_positive() || state.unpaid_collections_of(id).next().is_some();
    if is_owing || row.reserved.total().is_positive() || state.has_unsettled_fees(id) {
        return Err(Refusal::FeesUnsettled);
    }
    if state.covered_count(id) > 0 {
        return Err(Refusal::MembersRemain);
    }
    if state.has_open_prepayment(id) {
        return Err(Refusal::PrepaymentInProgress);
    }
    let permit = prepaid.is_positive().then(|| check_return(state, command.customer, prepaid)).transpose()?;

    // All checks have passed; nothing below may fail.
    funds::change_payer(state, id, |row| row.status = PayerStatus::Closed);
    funds::expire_bonuses(state, id, LogTime(u64::MAX));
    if let Some(permit) = permit {
        prepay::start_return(state, permit, id, prepaid);
    }
    Ok(Outcome::Payer(id))
}

/// Checks that prepaid money may be sent to the customer's bank account.
///
/// # Errors
/// In this order: [`Refusal::PayoutsHeld`], because a lost log may have returned it already;
/// [`Refusal::MandateMissing`]; [`Refusal::ReturnHeld`]; [`Refusal::BankAccountTooNew`].
fn check_return(state: &State, customer: CorporateId, amount: Money) -> Result<Permit, Refusal> {
    let permit = MovementRequest {
        kind: MovementKind::PrepaymentReturn,
        payer: Party::Other,
        payee: Party::Company(customer),
        amount,
    }
    .check(state)?;
    let customer = state.corporate_customer(customer).expect("a customer is never removed");
    lost_transfers::check_no_lost_return(state, &Counterparty::of_rail(customer.mandate.rail()))?;
    if customer.can_return_money(state.now) { Ok(permit) } else { Err(Refusal::BankAccountTooNew) }
}
