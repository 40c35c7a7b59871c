//! Corporate products (集团产品) and their coverage.
//!
//! Only staff register a product, because only the operator's records show who owns it and which handset pays for it.
//! The company then decides whether one of its payer accounts covers it.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::base::billed_number::{BilledNumber, ProductNumber};
use crate::base::ids::{CorporateId, Msisdn, PayerId};
use crate::base::month::Month;
use crate::base::refusal::Refusal;
use crate::corporate::coverages::{CorporateProduct, Coverage, CoverageRule, SettlementMethod};
use crate::corporate::{admission, coverage_writes, member_notices};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Changes a corporate product or its coverage.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangeCorporateProduct {
    /// The customer that owns the product.
    pub customer: CorporateId,
    /// The product.
    pub number: ProductNumber,
    /// The change.
    pub change: CorporateProductChange,
}

/// A change of a corporate product.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum CorporateProductChange {
    /// Registers the product, or changes its name or settlement method.
    Register {
        /// A name for display.
        name: String,
        /// The way in which its fees are paid without coverage.
        method: SettlementMethod,
    },
    /// Covers the product from the current month on.
    Cover {
        /// The payer account.
        payer: PayerId,
        /// Must be [`CoverageRule::Full`].
        rule: CoverageRule,
    },
    /// Ends the coverage with the previous month. The settlement method for later months is required.
    Uncover(Option<SettlementMethod>),
    /// Removes the product.
    Terminate,
}

fn describe(method: SettlementMethod) -> Value {
    json!({ "settlement_method": method.name(), "handset": method.handset().map(|msisdn| msisdn.masked()) })
}

impl StaffCommand for ChangeCorporateProduct {
    fn case(&self, state: &State) -> Case {
        let payer = state.coverage_by(self.customer, BilledNumber::Product(self.number));
        let payer = payer.map(|coverage| coverage.payer.to_string());
        let (permission, method, after) = match &self.change {
            CorporateProductChange::Register { name, method } => {
                let after = json!({ "name": name, "paid": describe(*method), "payer_id": payer });
                (Permission::CorporateProductSet, Some(*method), after)
            }
            CorporateProductChange::Cover { payer, .. } => {
                (Permission::MemberSet, None, json!({ "payer_id": payer.to_string() }))
            }
            // Passing the fees on to a handset is the same decision as registering that handset.
            CorporateProductChange::Uncover(Some(method @ SettlementMethod::Handset(_))) => {
                (Permission::CorporateProductSet, Some(*method), json!({ "paid": describe(*method) }))
            }
            CorporateProductChange::Uncover(method) => {
                (Permission::MemberRemove, None, json!({ "paid": method.map(describe) }))
            }
            CorporateProductChange::Terminate => (Permission::CorporateProductSet, None, json!({ "terminated": true })),
        };
        let before = state.corporate_product(self.customer, self.number).ok();
        let before = before
            .map(|product| json!({ "name": product.name, "paid": describe(product.method()), "payer_id": payer }));
        let mut case = Case::of_corporate(permission, self.customer);
        case.about.push(self.number.to_string());
        case.customer(method.and_then(SettlementMethod::handset)).before(before).after(after)
    }
}

/// Applies a change of a corporate product.
///
/// # Errors
/// [`Refusal::CorporateProductNotFound`] except to register one, and the refusals of each change.
pub(crate) fn change_product(state: &mut State, command: &ChangeCorporateProduct) -> Result<Outcome, Refusal> {
    let (customer, number) = (command.customer, command.number);
    let known = state.corporate_product(customer, number).cloned();
    let changed = match &command.change {
        CorporateProductChange::Register { name, method } => {
            let new = CorporateProduct { number, customer, name: name.clone(), before: *method, after: None };
            Some(check_registration(state, new, known.ok())?)
        }
        CorporateProductChange::Cover { payer, rule } => Some(cover(state, known?, *payer, rule)?),
        CorporateProductChange::Uncover(method) => Some(uncover(state, known?, *method)?),
        CorporateProductChange::Terminate => {
            state.check_not_covered(BilledNumber::Product(known?.number))?;
            None
        }
    };

    // All checks have passed; nothing below may fail.
    state.entry.digest.feed(command);
    let rows = &mut state.corporate.coverages;
    if let Some(handset) = rows.products.remove(&number).and_then(|old| old.method().handset()) {
        rows.products_by_handset.remove(&(handset, number));
    }
    rows.products_by_customer.remove(&(customer, number));
    if let Some(product) = changed {
        if let Some(handset) = product.method().handset() {
            rows.products_by_handset.insert((handset, number), ());
        }
        rows.products_by_customer.insert((customer, number), ());
        rows.products.insert(number, product);
    }
    Ok(Outcome::Done)
}

/// Changes the settlement method of the products that `msisdn` pays for, because its subscriber no longer has it. They
/// follow the subscriber to the number `new`, or else are paid in cash.
pub(super) fn on_handset_lost(state: &mut State, msisdn: Msisdn, new: Option<Msisdn>) {
    let followed = new.map(SettlementMethod::Handset).filter(|method| check_method(state, *method).is_ok());
    let method = followed.unwrap_or(SettlementMethod::Cash);
    let rows = &mut state.corporate.coverages;
    let keys = rows.products_by_handset.iter_from((msisdn, ProductNumber::MIN)).map(|(key, ())| *key);
    for key in keys.take_while(|key| key.0 == msisdn).collect::<Vec<_>>() {
        rows.products_by_handset.remove(&key);
        if let Some(handset) = method.handset() {
            rows.products_by_handset.insert((handset, key.1), ());
        }
        let product = rows.products.get_mut(&key.1).expect("an indexed product has a row");
        *product.after.as_mut().unwrap_or(&mut product.before) = method;
        state.entry.digest.feed(&(key, method));
    }
}

/// Checks that a handset that is to pay for a product is not covered itself.
fn check_method(state: &State, method: SettlementMethod) -> Result<(), Refusal> {
    method.handset().map_or(Ok(()), |msisdn| state.check_not_covered(BilledNumber::Mobile(msisdn)))
}

/// Returns the row after the registration of `new`.
fn check_registration(
    state: &State,
    new: CorporateProduct,
    known: Option<CorporateProduct>,
) -> Result<CorporateProduct, Refusal> {
    let (method, number) = (new.before, BilledNumber::Product(new.number));
    check_method(state, method)?;
    let Some(known) = known else {
        admission::check_active(state, new.customer)?;
        let is_taken = state.corporate.coverages.products.get(&new.number).is_some();
        return if is_taken { Err(Refusal::ProductOfOtherCustomer) } else { Ok(new) };
    };
    if state.coverage(number).is_some() && method != known.method() {
        return Err(if method.handset().is_some() { Refusal::CoveredByHandset } else { Refusal::CoveredByCorporate });
    }
    Ok(if known.after.is_some() { CorporateProduct { before: known.before, after: Some(method), ..new } } else { new })
}

/// Covers a product, and returns its new row.
fn cover(
    state: &mut State,
    product: CorporateProduct,
    payer: PayerId,
    rule: &CoverageRule,
) -> Result<CorporateProduct, Refusal> {
    let number = BilledNumber::Product(product.number);
    admission::check_active(state, product.customer)?;
    coverage_writes::check_payer(state, product.customer, payer)?;
    if *rule != CoverageRule::Full {
        return Err(Refusal::FullCoverageOnly);
    }
    if product.method().handset().is_some() {
        return Err(Refusal::CoveredByHandset);
    }
    if state.coverage(number).is_none_or(|current| current.payer != payer) {
        let coverage = Coverage { payer, rule: CoverageRule::Full, since: Month::at(state.now) };
        coverage_writes::set(state, product.customer, number, coverage);
    }
    Ok(CorporateProduct { before: product.method(), after: None, ..product })
}

/// Ends the coverage of a product, and returns its new row.
fn uncover(
    state: &mut State,
    product: CorporateProduct,
    method: Option<SettlementMethod>,
) -> Result<CorporateProduct, Refusal> {
    let number = BilledNumber::Product(product.number);
    state.coverage(number).ok_or(Refusal::CoverageNotFound)?;
    let method = method.ok_or(Refusal::SettlementMethodMissing)?;
    check_method(state, method)?;
    if has_unsettled_bill(state, number) {
        return Err(Refusal::FeesUnsettled);
    }
    let reason = coverage_writes::removal_reason(state);
    coverage_writes::end(state, number, reason);
    member_notices::report_end(state, product.customer, number, reason);
    Ok(CorporateProduct { after: Some(method), ..product })
}

/// Returns `true` if a bill of this number is being credited, or was paid on credit by a payer account that still has
/// unsettled fees. A collection does not say which bills it pays.
fn has_unsettled_bill(state: &State, number: BilledNumber) -> bool {
    let bills = coverage_writes::kept_months(state).filter_map(|period| state.bill_decision(period, number));
    let mut payers = bills.filter(|bill| bill.funding.credit.is_positive()).filter_map(|bill| bill.payer);
    state.has_open_credit(number) || payers.any(|payer| state.has_unsettled_fees(payer))
}
