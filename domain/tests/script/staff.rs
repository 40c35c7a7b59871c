//! Script steps for staff users. `staff=mei` or `token=counter` sets the caller of any step; `request=` names its
//! approval request. `by=lucy` names a caller without checking permissions. `credential=channel:counter`,
//! `credential=session:alice` or `credential=key:shop:a` names a credential for `apply` to check; `:old` is an earlier
//! version.
//!
//! ```text
//! user mei roles=service_1,reviewer [phone=alice]     roles mei roles=finance     suspend-user mei     invite-user mei
//! user hong roles=corporate corporate=acme
//! enrol mei     log-in mei code=5     recover mei node=1
//! initial-staff an=security,reviewer bao=security [monitor=prometheus]     enrol an initial
//! see-staff users=2 tokens=1 audited=3 salted=yes     see-token prometheus roles=monitor|none
//! agent counter limit=100.00 [secret=new]     script-token nightly user=mei roles=finance     revoke-token counter
//! checker r1 by=chen [no]     approval-policy version=1 finance=10.00 ttl=1h
//! check-refund o1 by=cai [no]     decides the order's newest held refund
//! witness 51 lines=abc     reset-witness 51
//! accept-loss 0..100 250..300     see-losses 0..100 250..300
//! ```

use mpss_domain::audit::tree::{Tree, leaf};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::LostRange;
use mpss_domain::command::*;
use mpss_domain::staff::initial::{InitialToken, InitialUser};
use mpss_domain::staff::sign_in::SignInResult;
use mpss_domain::staff::users::UserChange;
use mpss_domain::staff::{Actor, Factors, Grant, Holder, Name, Role};
use mpss_domain::{ApprovalId, CredentialVersion, Origin};

use super::step::{ScriptStep, duration_ms, province, same};
use super::{Runner, delegation};

fn named(text: &str) -> Result<Name, String> {
    text.parse().map_err(|error| format!("{text}: {error}"))
}

fn number(step: &ScriptStep<'_>, key: &str) -> Result<u64, String> {
    step.need(key)?.parse().map_err(|_| format!("{key}= is a number"))
}

/// Returns the origin of a step that names its caller.
pub(super) fn origin(step: &ScriptStep<'_>, command: &Command) -> Result<Option<Origin>, String> {
    let staff = |actor| Some(Origin::Staff { actor: Box::new(actor), purpose: Box::default() });
    let name = match (command, step.get("staff"), step.get("token")) {
        (Command::DecideApproval(_), ..) => return Ok(staff(delegation::user(step, step.need("by")?)?)),
        (_, Some(user), _) => return Ok(staff(delegation::user(step, user)?)),
        (_, _, Some(token)) => return Ok(staff(Actor::Token(named(token)?))),
        (Command::TopUpCash(_), ..) => Some("agent"),
        _ => step.get("by"),
    };
    name.map(|name| named(name).map(|name| Origin::Named(Box::new(name)))).transpose()
}

/// Returns the decision on an approval request. `None` stands for a request that does not exist.
pub(super) fn decision(request: Option<ApprovalId>, approved: bool) -> Command {
    let approval = request.unwrap_or(ApprovalId::from_bits(1));
    Command::DecideApproval(Box::new(DecideApproval { approval, approved, reason: String::new() }))
}

fn roles(list: &str) -> Vec<Role> {
    Role::ALL.into_iter().filter(|role| list.split(',').any(|given| given == role.name())).collect()
}

/// Returns the digest of the secret of an initial user or token.
fn initial_digest(name: &str) -> [u8; 32] {
    leaf(name.as_bytes())
}

pub(super) fn initial_staff(step: &ScriptStep<'_>) -> Result<Command, String> {
    let mut command = CreateInitialStaff { users: Vec::new(), tokens: Vec::new(), node: 1, salt: 1 };
    for (&key, &value) in &step.values {
        match key {
            "staff" => {}
            "monitor" => command.tokens.push(InitialToken { name: named(value)?, digest: initial_digest(value) }),
            _ => command.users.push(InitialUser {
                name: named(key)?,
                roles: roles(value),
                invitation: initial_digest(key),
            }),
        }
    }
    Ok(Command::CreateInitialStaff(Box::new(command)))
}

pub(super) fn accept_loss(step: &ScriptStep<'_>) -> Result<Command, String> {
    let ranges = step.names.iter().map(|name| {
        let (start, end) = name.split_once("..")?;
        Some(LostRange { start: start.parse().ok()?, end: end.parse().ok()?, after: None, before: None })
    });
    let ranges = ranges.collect::<Option<_>>().ok_or("a range is START..END")?;
    Ok(Command::AcceptJournalLoss(AcceptJournalLoss { ranges, reason: "no copy is left".to_owned() }))
}

impl Runner {
    pub(super) fn see_staff(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        same("the number of users", self.state.staff_users().count() as u64, number(step, "users")?)?;
        same("the number of tokens", self.state.tokens().count() as u64, number(step, "tokens")?)?;
        same("the number of audit records", self.state.audit_tree().size(), number(step, "audited")?)?;
        let is_salted = self.state.audit_name_of("18900000001".parse().expect("a phone number")).contains('#');
        same("the audit log has a salt", is_salted, step.need("salted")? == "yes")
    }

    pub(super) fn see_token(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let principal = self.state.principal_of(Actor::Token(named(step.name(0)?)?), self.at);
        let names: Vec<_> = principal.map_or(vec!["none"], |it| it.roles.iter().map(|role| role.name()).collect());
        same("the token's roles", names.join(",").as_str(), step.need("roles")?)
    }

    pub(super) fn user_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let (name, invitation) = (named(step.name(0)?)?, [1; 32]);
        let msisdn = step.get("phone").map(|phone| self.msisdn(phone)).transpose()?;
        let corporate = step.get("corporate").map(|name| self.corporate_id(name)).transpose()?;
        let grant =
            Grant { roles: roles(step.get("roles").unwrap_or_default()), msisdn, corporate, ..Grant::default() };
        let change = |change| Command::ChangeUser(Box::new(ChangeUser { name, change }));
        Ok(match step.keyword {
            "user" => change(UserChange::Add(grant, invitation)),
            "roles" => change(UserChange::Grant(grant)),
            "suspend-user" => change(UserChange::Suspend),
            "invite-user" => change(UserChange::Invite(invitation)),
            "enrol" => {
                let factors = Factors { encrypted: String::new(), recovery_codes: Vec::new() };
                let invitation =
                    if step.names.contains(&"initial") { initial_digest(step.name(0)?) } else { invitation };
                Command::Enrol(Box::new(Enrol { name, invitation, factors }))
            }
            "log-in" => {
                let verified_at = self.state.staff_user(name).map_or(0, |user| user.sessions_from);
                let by_company = step.get("code") == Some("company");
                let result = if by_company { SignInResult::Company } else { SignInResult::Code(number(step, "code")?) };
                Command::SignIn(Box::new(SignIn { name, address: String::new(), verified_at, result }))
            }
            "recover" => {
                Command::RecoverUser(Box::new(RecoverUser { name, node: number(step, "node")?, invitation, salt: 1 }))
            }
            "agent" => {
                let holder = Holder::Channel { daily_cash_limit: step.money("limit")? };
                Command::CreateToken(Box::new(CreateToken {
                    name,
                    digest: step.get("secret").map_or([2; 32], initial_digest),
                    holder,
                    from: Vec::new(),
                    days: 90,
                }))
            }
            "script-token" => Command::CreateToken(Box::new(CreateToken {
                name,
                digest: [3; 32],
                holder: Holder::Script { maker: named(step.need("user")?)?, roles: grant.roles },
                from: Vec::new(),
                days: 1,
            })),
            _ => Command::RevokeToken(RevokeToken { name }),
        })
    }

    /// Returns the origin of a step with `credential=`.
    pub(super) fn credential_origin(&self, text: &str) -> Result<Origin, String> {
        let parts: Vec<_> = text.split(':').collect();
        let is_old = parts.ends_with(&["old"]);
        let credential = match parts[..] {
            ["channel", name, ..] => CredentialVersion::Channel(named(name)?, [if is_old { 1 } else { 2 }; 4]),
            ["session", name, ..] => {
                let msisdn = self.msisdn(name)?;
                let version = self.state.subscriber(msisdn).ok_or("no such subscriber")?.credential.session_version();
                CredentialVersion::Session(msisdn, version - u32::from(is_old))
            }
            ["key", sp, key] => CredentialVersion::SpKey(self.sp(sp), key.parse().map_err(|_| "not a key id")?),
            _ => return Err(format!("{text} is not a credential")),
        };
        Ok(Origin::Credential(Box::new(credential)))
    }

    pub(super) fn approval_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        Ok(match step.keyword {
            "checker" => decision(self.approvals.get(step.name(0)?).copied(), !step.names.contains(&"no")),
            "check-refund" => {
                let order = self.order(step.name(0)?).to_string();
                let requests =
                    self.state.approval_requests().filter(|row| row.case(&self.state).about.contains(&order));
                decision(requests.last().map(|row| row.id), !step.names.contains(&"no"))
            }
            "approval-policy" => Command::SetApprovalPolicy(ApprovalPolicy {
                version: number(step, "version")?,
                finance_from: step.money("finance")?,
                approval_ttl_ms: duration_ms(step.need("ttl")?)?,
            }),
            "witness" => {
                let (province, mut tree) = (province(step.name(0)?)?, Tree::default());
                let after = self.state.witnessed_tree(province).size();
                let all = step.need("lines")?.bytes().map(|line| leaf(&[line]));
                all.clone().for_each(|leaf| tree.push(leaf));
                let (leaves, head) = (all.skip(after as usize).collect(), (tree.size(), tree.root()));
                Command::WitnessTree(Box::new(WitnessTree { edge: Vec::new(), province, after, leaves, head }))
            }
            _ => Command::ResetWitness(ResetWitness { province: province(step.name(0)?)? }),
        })
    }
}
