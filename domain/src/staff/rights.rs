//! Computes the effective roles of a user or token.

use crate::base::time::LogTime;
use crate::staff::{Actor, Grant, Holder, Outsider, Rights};
use crate::state::State;

impl State {
    /// Returns the effective roles of `actor`, or `None` if it is unknown, suspended, not enrolled or expired.
    #[must_use]
    pub fn rights_of(&self, actor: Actor, now: LogTime) -> Option<Rights> {
        match actor {
            Actor::Person(name) => {
                let person = self.person(name).filter(|person| {
                    !person.suspended && (person.factors.is_some() || person.grant.company_account.is_some())
                })?;
                let Grant { roles, sp, msisdn, .. } = person.grant.clone();
                Some(Rights { actor, name, roles, sp, msisdn, channel: None })
            }
            Actor::Token(name) => match &self.token(name).filter(|token| token.is_good_at(now))?.made.holder {
                Holder::Script { maker, roles } => {
                    let mut rights = self.rights_of(Actor::Person(*maker), now)?;
                    rights.roles.retain(|role| roles.contains(role));
                    Some(Rights { actor, ..rights })
                }
                Holder::Channel { cash_a_day } => {
                    let kind = if cash_a_day.is_positive() { Outsider::Agent } else { Outsider::Channel };
                    Some(Rights { actor, name, roles: Vec::new(), sp: None, msisdn: None, channel: Some(kind) })
                }
            },
        }
    }
}
