//! Bearer tokens of scripts and channels, kept by their digests.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Act, DAY_MS, Holder, MakeToken, Name, SecretDigest, Token};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Tokens of one person at most.
const OF_ONE_MAX: usize = 32;

pub(crate) fn make_token(state: &mut State, ask: &MakeToken) -> Result<Outcome, Refusal> {
    let old = state.token(ask.name);
    if old.is_some_and(|old| old.made.maker() != ask.maker()) {
        return Err(Refusal::NameTaken);
    }
    if let Holder::Script { maker, roles } = &ask.holder {
        let own = &state.person(*maker).ok_or(Refusal::PersonNotFound)?.grant.roles;
        if !roles.iter().all(|role| own.contains(role)) {
            return Err(Refusal::NotPermitted);
        }
        if old.is_none() && names_of(state, *maker).len() >= OF_ONE_MAX {
            return Err(Refusal::TooManyOfOnePerson);
        }
    }
    let cash = old.map_or((state.now.business_day(), Money::ZERO), |old| old.cash);
    let until = state.now.plus_ms(u64::from(ask.days) * DAY_MS);
    remove(state, ask.name);
    state.entry.digest.feed(ask);
    state.staff.by_digest.insert(ask.digest, ask.name);
    state.staff.tokens.insert(ask.name, Token { made: ask.clone(), until, used_at: state.now, cash });
    Ok(Outcome::Done)
}

/// End the token of a script or a channel.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct EndToken {
    /// Its name.
    pub name: Name,
}

impl StaffCommand for EndToken {
    fn case(&self, state: &State) -> Case {
        let is_channel = state.token(self.name).is_some_and(|token| token.made.maker().is_none());
        Case::new(if is_channel { Act::ChannelEnd } else { Act::TokenEnd }, self.name)
    }
}

pub(crate) fn end_token(state: &mut State, ask: &EndToken) -> Result<Outcome, Refusal> {
    remove(state, ask.name).map(|_| Outcome::Done).ok_or(Refusal::TokenNotFound)
}

pub(super) fn end_all_of(state: &mut State, maker: Name) {
    for name in names_of(state, maker) {
        remove(state, name);
    }
}

fn names_of(state: &State, maker: Name) -> Vec<Name> {
    state.tokens().filter(|token| token.made.maker() == Some(maker)).map(|token| token.made.name).collect()
}

fn remove(state: &mut State, name: Name) -> Option<Name> {
    let token = state.staff.tokens.remove(&name)?;
    state.staff.by_digest.remove(&token.made.digest)
}

pub(crate) fn note_use(state: &mut State, name: Name) {
    let now = state.now;
    if let Some(token) = state.staff.tokens.get_mut(&name).filter(|token| token.is_good_at(now)) {
        token.used_at = now;
    }
}

/// Runs a cash top-up of `amount` fen when it fits under the agent's ceiling of the day, and counts it.
pub(super) fn within_ceiling(
    state: &mut State,
    (agent, amount): (Name, Money),
    top_up: impl FnOnce(&mut State) -> Result<Outcome, Refusal>,
) -> Result<Outcome, Refusal> {
    let mut token = state.token(agent).ok_or(Refusal::NotPermitted)?.clone();
    let Holder::Channel { cash_a_day } = token.made.holder else { return Err(Refusal::NotPermitted) };
    let today = state.now.business_day();
    let taken = if token.cash.0 == today { token.cash.1 } else { Money::ZERO };
    token.cash =
        (today, taken.checked_add(amount).filter(|sum| *sum <= cash_a_day).ok_or(Refusal::AgentCeilingExceeded)?);
    let outcome = top_up(state)?;
    state.staff.tokens.insert(agent, token);
    Ok(outcome)
}

impl State {
    /// A token by its name.
    #[must_use]
    pub fn token(&self, name: Name) -> Option<&Token> {
        self.staff.tokens.get(&name)
    }

    /// A token by its digest.
    #[must_use]
    pub fn token_with(&self, digest: &SecretDigest) -> Option<&Token> {
        self.token(*self.staff.by_digest.get(digest)?)
    }

    /// All tokens, by name.
    pub fn tokens(&self) -> impl Iterator<Item = &Token> {
        self.staff.tokens.iter().map(|(_, token)| token)
    }
}

impl StaffCommand for MakeToken {
    fn case(&self, _: &State) -> Case {
        let Self { name, days, from, .. } = self;
        match &self.holder {
            Holder::Script { maker, roles } => {
                let roles: Vec<_> = roles.iter().map(|role| role.name()).collect();
                Case { owner: Some(*maker), ..Case::new(Act::TokenMake, name) }
                    .after(json!({ "days": days, "from": from, "roles": roles }))
            }
            Holder::Channel { cash_a_day } => Case::new(Act::ChannelSet, name)
                .after(json!({ "daily_ceiling": cash_a_day.to_string(), "days": days, "from": from })),
        }
    }
}
