//! Bearer tokens of scripts and channels. Only their digests are stored.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::DAY_MS;
use crate::quotas::Quota;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Actor, CreateToken, Holder, Name, Permission, Role, SecretDigest, Token};
use crate::state::State;
use crate::state::outcome::Outcome;

pub(crate) fn create_token(state: &mut State, command: &CreateToken) -> Result<Outcome, Refusal> {
    let old = state.token(command.name);
    if old.is_some_and(|old| !may_replace(state, &old.created.holder, &command.holder)) {
        return Err(Refusal::NameTaken);
    }
    if let Holder::Script { maker, roles } = &command.holder {
        let own = &state.staff_user(*maker).ok_or(Refusal::UserNotFound)?.grant.roles;
        if !roles.iter().all(|role| role.is_delegable_by(own)) {
            return Err(Refusal::NotPermitted);
        }
        if old.is_none_or(|old| old.created.maker().is_none()) {
            Quota::UserTokens.check_beside(state, names_of(state, *maker).len())?;
        }
    }
    put(state, command);
    Ok(Outcome::Done)
}

fn may_replace(state: &State, old: &Holder, new: &Holder) -> bool {
    match (old, new) {
        (Holder::Script { maker: owner, .. }, Holder::Script { maker, .. }) => owner == maker,
        (Holder::Channel { .. }, Holder::Channel { .. }) => true,
        // Replacing a token revokes it, so it takes the permission to revoke.
        (Holder::Monitor, Holder::Script { maker, roles }) => {
            let principal = state.principal_of(Actor::User(*maker), state.now);
            roles[..] == [Role::Monitor] && principal.is_some_and(|user| user.may_initiate(Permission::TokenRevoke))
        }
        _ => false,
    }
}

/// Stores a token in place of any token of the same name.
pub(super) fn put(state: &mut State, command: &CreateToken) {
    let cash = state.token(command.name).map_or((state.now.business_day(), Money::ZERO), |old| old.cash);
    let until = state.now.plus_ms(u64::from(command.days) * DAY_MS);
    remove(state, command.name);
    state.entry.digest.feed(command);
    state.staff.by_digest.insert(command.digest, command.name);
    state.staff.tokens.insert(command.name, Token { created: command.clone(), until, used_at: state.now, cash });
}

/// Command to revoke the token of a script or a channel.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RevokeToken {
    /// The token's name.
    pub name: Name,
}

impl StaffCommand for RevokeToken {
    fn case(&self, state: &State) -> Case {
        let is_channel =
            state.token(self.name).is_some_and(|token| matches!(token.created.holder, Holder::Channel { .. }));
        Case::new(if is_channel { Permission::ChannelRevoke } else { Permission::TokenRevoke }, self.name)
    }
}

pub(crate) fn revoke_token(state: &mut State, command: &RevokeToken) -> Result<Outcome, Refusal> {
    remove(state, command.name).map(|_| Outcome::Done).ok_or(Refusal::TokenNotFound)
}

pub(super) fn revoke_all_of(state: &mut State, maker: Name) {
    for name in names_of(state, maker) {
        remove(state, name);
    }
}

fn names_of(state: &State, maker: Name) -> Vec<Name> {
    state.tokens().filter(|token| token.created.maker() == Some(maker)).map(|token| token.created.name).collect()
}

fn remove(state: &mut State, name: Name) -> Option<Name> {
    let token = state.staff.tokens.remove(&name)?;
    state.staff.by_digest.remove(&token.created.digest)
}

pub(crate) fn note_use(state: &mut State, name: Name) {
    let now = state.now;
    if let Some(token) = state.staff.tokens.get_mut(&name).filter(|token| token.is_valid_at(now)) {
        token.used_at = now;
    }
}

/// Runs a cash top-up of `amount` fen if it is within the agent's daily limit, and adds it to the day's total.
pub(super) fn within_cash_limit(
    state: &mut State,
    (agent, amount): (Name, Money),
    top_up: impl FnOnce(&mut State) -> Result<Outcome, Refusal>,
) -> Result<Outcome, Refusal> {
    let mut token = state.token(agent).ok_or(Refusal::NotPermitted)?.clone();
    let Holder::Channel { daily_cash_limit } = token.created.holder else { return Err(Refusal::NotPermitted) };
    let today = state.now.business_day();
    let accepted = if token.cash.0 == today { token.cash.1 } else { Money::ZERO };
    token.cash = (
        today,
        accepted.checked_add(amount).filter(|sum| *sum <= daily_cash_limit).ok_or(Refusal::AgentLimitExceeded)?,
    );
    let outcome = top_up(state)?;
    state.staff.tokens.insert(agent, token);
    Ok(outcome)
}

impl State {
    /// Returns the token with this name.
    #[must_use]
    pub fn token(&self, name: Name) -> Option<&Token> {
        self.staff.tokens.get(&name)
    }

    /// Returns the token with this digest.
    #[must_use]
    pub fn token_with(&self, digest: &SecretDigest) -> Option<&Token> {
        self.token(*self.staff.by_digest.get(digest)?)
    }

    /// Returns all tokens, ordered by name.
    pub fn tokens(&self) -> impl Iterator<Item = &Token> {
        self.staff.tokens.iter().map(|(_, token)| token)
    }
}

impl StaffCommand for CreateToken {
    fn case(&self, state: &State) -> Case {
        let Self { name, days, from, .. } = self;
        let active = state.token(*name).and_then(|Token { created, .. }| match created.holder {
            Holder::Channel { daily_cash_limit } => {
                Some(json!({ "daily_limit": daily_cash_limit.to_string(), "from": created.from }))
            }
            Holder::Script { .. } | Holder::Monitor => None,
        });
        match &self.holder {
            Holder::Script { maker, roles } => {
                let roles: Vec<_> = roles.iter().map(|role| role.name()).collect();
                Case { owner: Some(*maker), ..Case::new(Permission::TokenCreate, name) }
                    .after(json!({ "days": days, "from": from, "roles": roles }))
            }
            Holder::Channel { daily_cash_limit } => Case::new(Permission::ChannelSet, name)
                .before(active)
                .undoes(state.token(*name).map(|token| token.created.digest))
                .after(json!({ "daily_limit": daily_cash_limit.to_string(), "days": days, "from": from })),
            // No role has this permission.
            Holder::Monitor => Case::new(Permission::UserRecover, name),
        }
    }
}
