//! The invitations and the monitoring token of a new province, for `mpss init`.

use std::fmt::Write as _;

use mpss_domain::ProvinceId;
use mpss_domain::command::CreateInitialStaff;
use mpss_domain::staff::initial::{InitialToken, InitialUser};
use mpss_domain::staff::{Name, Role};
use mpss_runtime::real::OsRandom;
use mpss_secrets::staff_keys::{digest, draw, draw_token};

use super::exit::Failure;

/// The fewest users that can make a first sale: each of its steps has a maker and a different checker.
const DEFAULT_USERS: [&str; 3] =
    ["security-1=security,reviewer", "security-2=security", "operator-1=operator,reviewer"];
/// Name of the monitoring token.
const MONITOR: &str = "prometheus";

/// The secrets of a new province's staff, and the settings that hold their digests.
pub(super) struct InitialStaff {
    /// The sections `initial_users` and `initial_tokens`, which contain no secret.
    pub(super) settings_toml: String,
    /// The name of each user, with the path and query of the invitation.
    pub(super) invitations: Vec<(String, String)>,
    pub(super) monitor_token: String,
}

/// Draws the secrets of `users`, each given as `NAME=ROLE,ROLE`, or else of the default users.
pub(super) fn create(province: ProvinceId, users: &[String]) -> Result<InitialStaff, Failure> {
    let users: Vec<&str> =
        if users.is_empty() { DEFAULT_USERS.to_vec() } else { users.iter().map(String::as_str).collect() };
    let monitor_token = draw_token(province, &OsRandom);
    let token = InitialToken { name: MONITOR.parse().expect("a valid name"), digest: digest(&monitor_token) };
    let mut command = CreateInitialStaff { users: Vec::new(), tokens: vec![token], node: 0, salt: 0 };
    let (mut settings_toml, mut invitations) = (String::new(), Vec::new());
    for text in users {
        let (name, roles) = parse_user(text).map_err(|reason| Failure::usage(format!("--user {text}: {reason}")))?;
        let secret = draw::<20>(&OsRandom);
        let names: Vec<&str> = roles.iter().map(|role| role.name()).collect();
        let shown = hex::encode(digest(&secret));
        let _ = writeln!(settings_toml, "[initial_users.{name}]\nroles = {names:?}\ninvitation_digest = \"{shown}\"\n");
        invitations.push((name.to_string(), format!("/operator/enrol?name={name}&invitation={secret}")));
        command.users.push(InitialUser { name, roles, invitation: digest(&secret) });
    }
    command.check(province).map_err(|reason| Failure::usage(format!("--user: {reason}")))?;
    let shown = hex::encode(digest(&monitor_token));
    let _ = writeln!(settings_toml, "[initial_tokens.{MONITOR}]\ndigest = \"{shown}\"");
    Ok(InitialStaff { settings_toml, invitations, monitor_token })
}

fn parse_user(text: &str) -> Result<(Name, Vec<Role>), String> {
    let (name, given) = text.split_once('=').ok_or("expected NAME=ROLE[,ROLE]")?;
    let name = name.parse::<Name>().ok().filter(|_| mpss_config::is_staff_name(name));
    let name = name.ok_or("a name has 1 to 32 lowercase letters, digits, '-' or '_'")?;
    let known = Role::OF_USERS.map(Role::name);
    if let Some(unknown) = given.split(',').find(|role| !known.contains(role)) {
        return Err(format!("{unknown:?} is not one of the roles {}", known.join(", ")));
    }
    Ok((name, Role::OF_USERS.into_iter().filter(|role| given.split(',').any(|it| it == role.name())).collect()))
}

#[cfg(test)]
mod tests {
    use mpss_config::Settings;

    use super::*;

    fn guangdong() -> ProvinceId {
        ProvinceId::new(44).expect("a province")
    }

    fn load(sections: &str) -> Result<Settings, String> {
        let file = format!("node = {{ province = '44', number = 2, data_dir = '/data' }}\n{sections}");
        let pepper = ("MPSS__PASSWORD__PEPPERS__1".to_owned(), "ab".repeat(32));
        Settings::parse(&file, "node.toml", [pepper]).map_err(|error| error.to_string())
    }

    #[test]
    fn settings_hold_the_digests_of_the_secrets_and_no_secret() {
        let staff = create(guangdong(), &[]).expect("the default users are valid");
        let command = load(&staff.settings_toml).expect("valid settings").initial_staff(7);
        assert_eq!((command.users.len(), command.node), (3, 2));
        assert_eq!(command.tokens[0].digest, digest(&staff.monitor_token));
        for (name, link) in &staff.invitations {
            let (_, secret) = link.split_once("invitation=").expect("a link");
            let user = command.users.iter().find(|user| user.name.to_string() == *name).expect("a user");
            assert_eq!(user.invitation, digest(secret));
            assert!(!staff.settings_toml.contains(secret));
        }
    }

    #[test]
    fn invalid_users_are_rejected_with_the_reason() {
        for (second, reason) in [
            ("bao", "NAME=ROLE"),
            ("Bao=security", "lowercase"),
            ("bao=boss", "\"boss\" is not one of the roles"),
            ("bao=security,operator", "bao cannot have the roles"),
            ("bao=operator", "at least two users"),
            ("an=security", "used twice"),
        ] {
            let failure = create(guangdong(), &["an=security".to_owned(), second.to_owned()]).err().expect(second);
            assert!(failure.message.contains(reason), "{failure}");
        }
    }

    #[test]
    fn digests_in_the_settings_may_have_a_label() {
        let sections = create(guangdong(), &[]).expect("the default users are valid").settings_toml;
        let labelled = sections.replace("digest = \"", "digest = \"SHA2-256(stdin)= ");
        assert_eq!(load(&labelled).expect("valid").initial_staff(7), load(&sections).expect("valid").initial_staff(7));
    }

    #[test]
    fn edited_settings_are_rejected_with_the_reason() {
        let sections = create(guangdong(), &[]).expect("the default users are valid").settings_toml;
        for (from, to, reason) in [
            ("[\"security\"]", "[\"operator\"]", "at least two users"),
            ("[\"security\"]", "[\"boss\"]", "initial_users.security-2.roles"),
            ("\ndigest = \"", "\ndigest = \"0", "initial_tokens.prometheus.digest"),
        ] {
            let error = load(&sections.replace(from, to)).expect_err(reason);
            assert!(error.contains(reason), "{error}");
        }
    }
}
