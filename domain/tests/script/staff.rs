//! Script steps for staff users. `staff=mei` or `token=counter` sets the caller of any step; `act=` names its approval request.
//! `by=lucy` names a caller without checking permissions.
//!
//! ```text
//! person mei roles=service_1,reviewer [phone=alice]     roles mei roles=finance     suspend-person mei
//! enrol mei     log-in mei code=5     recover mei node=1
//! agent counter ceiling=100.00     end-token counter
//! second r1 by=chen [no]     act-policy version=1 finance=10.00 lapses=1h
//! witness 51 lines=abc     witness-anew 51
//! ```

use mpss_domain::audit::tree::{Tree, leaf};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::*;
use mpss_domain::staff::people::PersonChange;
use mpss_domain::staff::sign_in::SignInVerdict;
use mpss_domain::staff::{Actor, Factors, Grant, Holder, Name, Role};
use mpss_domain::{ActId, Origin};

use super::Stage;
use super::words::{Words, duration_ms, province};

fn named(text: &str) -> Result<Name, String> {
    text.parse().map_err(|error| format!("{text}: {error}"))
}

fn number(words: &Words<'_>, key: &str) -> Result<u64, String> {
    words.need(key)?.parse().map_err(|_| format!("{key}= is a number"))
}

/// Returns the origin of a step that names its caller.
pub(super) fn origin(words: &Words<'_>, verb: &Verb) -> Result<Option<Origin>, String> {
    let staff = |actor| Some(Origin::Staff { actor: Box::new(actor), reason: String::new() });
    let name = match (verb, words.get("staff"), words.get("token")) {
        (Verb::DecideAct(_), ..) => return Ok(staff(Actor::Person(named(words.need("by")?)?))),
        (_, Some(user), _) => return Ok(staff(Actor::Person(named(user)?))),
        (Verb::TopUpCash(_), _, Some(token)) => return Ok(staff(Actor::Token(named(token)?))),
        (Verb::TopUpCash(_), ..) => Some("agent"),
        _ => words.get("by"),
    };
    name.map(|name| named(name).map(|name| Origin::Named(Box::new(name)))).transpose()
}

/// Returns the decision on an approval request. `None` stands for a request that does not exist.
pub(super) fn decision(request: Option<ActId>, approved: bool) -> Verb {
    let act = request.unwrap_or(ActId::from_bits(1));
    Verb::DecideAct(Box::new(DecideAct { act, approved, reason: String::new() }))
}

impl Stage {
    pub(super) fn person_verb(&self, words: &Words<'_>) -> Result<Verb, String> {
        let (name, invitation) = (named(words.name(0)?)?, [1; 32]);
        let is_given =
            |role: &Role| words.get("roles").unwrap_or_default().split(',').any(|given| given == role.name());
        let msisdn = words.get("phone").map(|phone| self.msisdn(phone)).transpose()?;
        let grant = Grant { roles: Role::ALL.into_iter().filter(is_given).collect(), msisdn, ..Grant::default() };
        let change = |change| Verb::ChangePerson(Box::new(ChangePerson { name, change }));
        Ok(match words.verb {
            "person" => change(PersonChange::Add(grant, invitation)),
            "roles" => change(PersonChange::Grant(grant)),
            "suspend-person" => change(PersonChange::Suspend),
            "enrol" => {
                let factors = Factors { sealed: String::new(), recovery_codes: Vec::new() };
                Verb::Enrol(Box::new(Enrol { name, invitation, factors }))
            }
            "log-in" => {
                let judged_at = self.state.person(name).map_or(0, |person| person.sessions_from);
                let verdict = SignInVerdict::Code(number(words, "code")?);
                Verb::SignIn(Box::new(SignIn { name, address: String::new(), judged_at, verdict }))
            }
            "recover" => {
                Verb::RecoverPerson(Box::new(RecoverPerson { name, node: number(words, "node")?, invitation, salt: 1 }))
            }
            "agent" => {
                let holder = Holder::Channel { cash_a_day: words.money("ceiling")? };
                Verb::MakeToken(Box::new(MakeToken { name, digest: [2; 32], holder, from: Vec::new(), days: 90 }))
            }
            _ => Verb::EndToken(EndToken { name }),
        })
    }

    pub(super) fn act_verb(&self, words: &Words<'_>) -> Result<Verb, String> {
        Ok(match words.verb {
            "second" => decision(Some(self.acts[words.name(0)?]), !words.names.contains(&"no")),
            "act-policy" => Verb::SetActPolicy(ActPolicy {
                version: number(words, "version")?,
                finance_from: words.money("finance")?,
                asked_lapses_ms: duration_ms(words.need("lapses")?)?,
            }),
            "witness" => {
                let (province, mut tree) = (province(words.name(0)?)?, Tree::default());
                let after = self.state.witnessed_tree(province).size();
                let all = words.need("lines")?.bytes().map(|line| leaf(&[line]));
                all.clone().for_each(|leaf| tree.push(leaf));
                let (leaves, head) = (all.skip(after as usize).collect(), (tree.size(), tree.root()));
                Verb::WitnessTree(Box::new(WitnessTree { province, after, leaves, head }))
            }
            _ => Verb::WitnessAnew(WitnessAnew { province: province(words.name(0)?)? }),
        })
    }
}
