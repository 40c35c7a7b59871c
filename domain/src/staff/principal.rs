//! Computes the effective roles of a user or token.

use crate::base::time::LogTime;
use crate::staff::{Actor, CallerType, Delegate, Grant, Holder, Name, Principal, Role};
use crate::state::State;

impl State {
    /// Returns the effective roles of `actor`, or `None` if it is unknown, suspended, not enrolled or expired, or
    /// is a delegate of a disconnected province.
    #[must_use]
    pub fn principal_of(&self, actor: Actor, now: LogTime) -> Option<Principal> {
        match actor {
            Actor::User(name) => {
                let user = self.staff_user(name).filter(|user| {
                    !user.suspended && (user.factors.is_some() || user.grant.company_account.is_some())
                })?;
                let Grant { roles, sp, msisdn, .. } = user.grant.clone();
                Some(Principal { actor, name, roles, sp, msisdn, channel: None, work_order: None })
            }
            Actor::Delegate(delegate) => {
                let Delegate { province, role, msisdn, .. } = delegate;
                let is_valid = province != self.province
                    && Delegate::ROLES.contains(&role)
                    && self.check_connected(province).is_ok();
                let (name, roles) = (delegate.name(), vec![role]);
                is_valid.then_some(Principal { actor, name, roles, sp: None, msisdn, channel: None, work_order: None })
            }
            Actor::Token(name) => match &self.token(name).filter(|token| token.is_valid_at(now))?.created.holder {
                Holder::Script { maker, roles } => {
                    let principal = self.principal_of(Actor::User(*maker), now)?;
                    let roles = roles.iter().copied().filter(|role| role.is_delegable_by(&principal.roles)).collect();
                    Some(Principal { actor, roles, ..principal })
                }
                Holder::Channel { daily_cash_limit } => {
                    let kind = if daily_cash_limit.is_positive() { CallerType::Agent } else { CallerType::Channel };
                    let (roles, channel) = (Vec::new(), Some(kind));
                    Some(Principal { actor, name, roles, sp: None, msisdn: None, channel, work_order: None })
                }
                Holder::Monitor => {
                    let (name, roles) = ("node".parse::<Name>().ok()?, vec![Role::Monitor]);
                    Some(Principal { actor, name, roles, sp: None, msisdn: None, channel: None, work_order: None })
                }
            },
        }
    }
}
