//! Script steps for the staff of other provinces. `staff=mei@51`, or `by=mei@51` in a decision, is a delegate.
//!
//! ```text
//! refund o1 amount=1.00 staff=mei@51 [role=service_1] [own=18011112222] [via=nightly]     `via` names a token
//! join-nation                       the directory lists the national platform
//! second-line province|platform     sets the policy
//! see-second-line 00
//! ```

use mpss_domain::command::ServicePolicy;
use mpss_domain::staff::{Actor, Delegate, Name, Role};
use mpss_domain::support::policy::SecondLine;
use mpss_domain::{Command, Msisdn};

use super::Runner;
use super::step::{ScriptStep, province, same};

/// Returns the local user `mei` or the delegate `mei@51`, whose staff number is 1007.
pub(super) fn user(step: &ScriptStep<'_>, text: &str) -> Result<Actor, String> {
    let named = |name: &str| name.parse::<Name>().map_err(|error| format!("{name}: {error}"));
    let Some((name, code)) = text.split_once('@') else { return named(text).map(Actor::User) };
    let role = step.get("role").unwrap_or("service_2");
    Ok(Actor::Delegate(Delegate {
        province: province(code)?,
        user: named(name)?,
        number: 1_007,
        role: Role::ALL.into_iter().find(|known| known.name() == role).ok_or("role= is a role")?,
        msisdn: step.get("own").map(str::parse::<Msisdn>).transpose().map_err(|error| error.to_string())?,
        token: step.get("via").map(named).transpose()?,
    }))
}

impl Runner {
    pub(super) fn delegation_command(&self, step: &ScriptStep<'_>) -> Command {
        if step.keyword == "join-nation" {
            return self.page_of(Vec::new());
        }
        let second_line = if step.names.contains(&"province") { SecondLine::Province } else { SecondLine::Platform };
        let old = *self.state.service_policy();
        Command::SetServicePolicy(Box::new(ServicePolicy { version: old.version + 1, second_line, ..old }))
    }

    pub(super) fn see_second_line(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        same("the second line", self.state.second_line(), province(step.name(0)?)?)
    }
}
