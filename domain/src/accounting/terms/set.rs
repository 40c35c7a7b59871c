//! Commands that change terms. The permission table enforces maker-checker approval for each of them.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::accounting::reconciliation::import;
use crate::accounting::terms::{AccountingPolicy, Agreement, LAYOUT_BYTES_MAX};
use crate::base::ids::LayoutName;
use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Adds a version of an agreement, effective from its date. Files that were matched without an agreement are rematched.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`], [`Refusal::SettledByCollection`], [`Refusal::AgreementNotNewer`],
/// [`Refusal::TermsInvalid`].
pub(crate) fn set_agreement(state: &mut State, new: &Agreement) -> Result<Outcome, Refusal> {
    state.check_counterparty(&new.counterparty)?;
    if new.counterparty.is_corporate() {
        return Err(Refusal::SettledByCollection);
    }
    let mut versions = state.agreement_versions(&new.counterparty).to_vec();
    if new.version <= versions.last().map_or(0, |last| last.version) {
        return Err(Refusal::AgreementNotNewer);
    }
    if new.invalid_field().is_some() {
        return Err(Refusal::TermsInvalid);
    }
    versions.push(new.clone());
    state.entry.digest.feed(new);
    state.accounting.terms.agreements.insert(new.counterparty.key(), versions);
    import::agreement_changed(state, new);
    Ok(Outcome::Done)
}

/// Activates a new accounting policy.
///
/// # Errors
/// In this order: [`Refusal::PolicyNotNewer`], [`Refusal::TermsInvalid`].
pub(crate) fn set_policy(state: &mut State, new: &AccountingPolicy) -> Result<Outcome, Refusal> {
    if new.version <= state.accounting_policy().version {
        return Err(Refusal::PolicyNotNewer);
    }
    if new.invalid_field().is_some() {
        return Err(Refusal::TermsInvalid);
    }
    state.entry.digest.feed(new);
    state.accounting.terms.policy = Arc::new(new.clone());
    Ok(Outcome::Done)
}

/// Command that adds the next version of a layout (accounting 3.3). The proposer has already parsed it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetLayout {
    /// The layout's name. A built-in layout of this name is overridden for files imported afterwards.
    pub name: LayoutName,
    /// The layout definition, in TOML.
    pub text: String,
}

impl StaffCommand for SetLayout {
    fn case(&self, state: &State) -> Case {
        Case::new(Permission::AgreementSet, self.name).before(state.layout_versions(self.name).last()).after(&self.text)
    }
}

/// Stores the next version of a layout.
///
/// # Errors
/// [`Refusal::TermsInvalid`] if the definition is too long.
pub(crate) fn set_layout(state: &mut State, new: &SetLayout) -> Result<Outcome, Refusal> {
    if new.text.len() > LAYOUT_BYTES_MAX {
        return Err(Refusal::TermsInvalid);
    }
    let mut versions = state.layout_versions(new.name).to_vec();
    versions.push(new.text.clone());
    state.entry.digest.feed(new);
    state.accounting.terms.layouts.insert(new.name, versions);
    Ok(Outcome::Done)
}

impl StaffCommand for AccountingPolicy {
    fn case(&self, state: &State) -> Case {
        Case::new(Permission::AgreementSet, "accounting-policy")
            .before(state.accounting_policy().to_json())
            .after(self.to_json())
    }
}

impl StaffCommand for Agreement {
    fn case(&self, state: &State) -> Case {
        let party = &self.counterparty;
        let own = state.agreement_versions(party);
        let class = party.class().map_or(&[][..], |class| state.agreement_versions(&class));
        let inherits = own.iter().all(|terms| terms.valid_from > self.valid_from);
        // The terms shown also change when a scheduled version begins.
        let case =
            Case::new(Permission::AgreementSet, party).depends_only_on((own.len(), inherits.then_some(class.len())));
        let after = terms_json(self);
        let Some(current) = state.agreement_on(party, self.valid_from.max(state.open_day())) else {
            return case.after(after);
        };
        // The new version also replaces the terms of past days, and those scheduled for later. The checker sees every
        // term that changes on any day.
        let starts = own.iter().chain(class).map(|terms| terms.valid_from.max(self.valid_from));
        let replaced = starts.collect::<BTreeSet<_>>().into_iter().filter_map(|day| state.agreement_on(party, day));
        let mut before = terms_json(current);
        for terms in replaced {
            add_differences(&mut before, &terms_json(terms), &after);
        }
        case.before(before).after(after)
    }
}

/// Returns an agreement without the fields that only identify it.
fn terms_json(agreement: &Agreement) -> Value {
    let mut terms = agreement.to_json();
    if let Some(fields) = terms.as_object_mut() {
        fields.retain(|name, _| name != "counterparty" && name != "version");
    }
    terms
}

/// Copies into `before` the values of `other` for the terms in which `before` does not differ from `after`.
pub(crate) fn add_differences(before: &mut Value, other: &Value, after: &Value) {
    if before == after {
        other.clone_into(before);
    } else if let (Value::Object(fields), Value::Object(_), Value::Object(_)) = (before, other, after) {
        for (name, value) in fields {
            add_differences(value, &other[name], &after[name]);
        }
    }
}
