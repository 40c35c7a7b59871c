//! The commands that replace one part of the policy. Like a change by file, each starts a new version of the whole.

use crate::accounting::terms::{self, AccountingPolicy};
use crate::accounts::policy::Policy;
use crate::base::refusal::Refusal;
use crate::fulfilment::bills::{BillPolicy, allowance};
use crate::fulfilment::lottery::awards::{self, AwardPolicy};
use crate::number_plan::install;
use crate::policy::activate;
use crate::sps::admission::{AdmissionPolicy, grade};
use crate::staff::{ApprovalPolicy, requests};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::policy::ServicePolicy;
use crate::support::set_policy;

macro_rules! parts {
    ($($name:ident($part:ty) => $rule:path;)*) => {$(
        pub(crate) fn $name(state: &mut State, new: &$part) -> Result<Outcome, Refusal> {
            let old = state.policies();
            let outcome = $rule(state, new)?;
            let now = state.now;
            let authors = activate::authors(state);
            activate::next_version(state, now, false, authors, &old);
            Ok(outcome)
        }
    )*};
}

parts! {
    set_accounts(Policy) => install::set_policy;
    set_bills(BillPolicy) => allowance::set_bill_policy;
    set_awards(AwardPolicy) => awards::policy::set_award_policy;
    set_admission(AdmissionPolicy) => grade::set_admission_policy;
    set_approvals(ApprovalPolicy) => requests::set_approval_policy;
    set_service(ServicePolicy) => set_policy::set_service_policy;
    set_accounting(AccountingPolicy) => terms::set::set_policy;
}
