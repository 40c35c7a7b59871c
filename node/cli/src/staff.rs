//! `mpss login`, the commands for users, tokens and permissions, and the client that the commands of staff and channels share.

use std::io::IsTerminal;
use std::path::Path;
use std::time::Duration;

use mpss_client::approvals::WriteReceipt;
use mpss_client::{ChannelTerms, Client, Request, Response, TokenTerms, UserRoles, endpoints};
use mpss_config::{AuthMode, LoadedSettings, Settings};
use mpss_domain::ProvinceId;
use mpss_domain::base::notation::file_text;
use mpss_domain::staff::{Permission, Role};
use mpss_server::node::NodeTls;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::arguments::staff::{
    GrantArguments, OperatorArguments, ReportArguments, StaffArguments, TokenSubcommand, UserSubcommand,
};
use super::group::body_of;
use super::rows::table;
use super::{Failure, Printer, approval, client_runtime, error_chain, staff_link};

/// Interval between two reads of a record that a command waits for.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Returns the URL in `--url`, without a final slash.
pub(super) fn url_of(operator: &OperatorArguments) -> Result<&str, Failure> {
    let url = operator.url.as_ref().filter(|url| url.starts_with("https://") || url.starts_with("http://"));
    url.map(|url| url.trim_end_matches('/'))
        .ok_or_else(|| Failure::usage("--url or MPSS_URL must be https://host:port: see `mpss login --help`"))
}

/// Applies `--json`, and returns a client of the node in `--url`.
pub(super) fn connect(options: &StaffArguments, printer: &mut Printer) -> Result<OperatorClient, Failure> {
    printer.set_json(options.json);
    OperatorClient::of(&options.operator)
}

/// A blocking client of one node.
pub(super) struct OperatorClient {
    url: String,
    client: Client,
    runtime: tokio::runtime::Runtime,
}

impl OperatorClient {
    pub(super) fn of(operator: &OperatorArguments) -> Result<Self, Failure> {
        let url = url_of(operator)?;
        Self::new(url, staff_link::client(url, &operator.credentials)?)
    }

    /// Applies `--json`, and returns a client of the node in `--url`.
    pub(super) fn reporting(options: &ReportArguments, printer: &mut Printer) -> Result<Self, Failure> {
        printer.set_json(options.json);
        Self::of(&options.operator)
    }

    pub(super) fn new(url: &str, client: Client) -> Result<Self, Failure> {
        Ok(Self { url: url.trim_end_matches('/').to_owned(), client, runtime: client_runtime()? })
    }

    pub(super) fn call<T: DeserializeOwned>(&self, request: &Request<T>) -> Result<T, Failure> {
        body_of(self.exchange(&request.cast())?)
    }

    /// Returns a client that waits for the transfer and the check of a large file.
    pub(super) fn for_uploads(self) -> Self {
        Self { client: self.client.with_attempt_timeout(Duration::from_secs(600)), ..self }
    }

    pub(super) fn url(&self) -> &str {
        &self.url
    }

    /// Sends a write.
    pub(super) fn send(&self, request: &Request) -> Result<WriteReceipt, Failure> {
        body_of(self.exchange(request)?)
    }

    /// Returns the final response with any status, unless it rejects the credential.
    pub(super) fn exchange(&self, request: &Request) -> Result<Response, Failure> {
        let response = self.runtime.block_on(self.client.send(std::slice::from_ref(&self.url), request))?;
        if response.code() == "credential_invalid" {
            return Err(Failure::check(format!(
                "{} does not accept the session or token (credential_invalid): a session ends 15 minutes after `mpss \
                 login`; a channel's token needs its approval, and is valid only at the public listener",
                self.url
            )));
        }
        Ok(response)
    }

    /// Repeats a read while `is_pending` holds for its response, and returns the last response.
    pub(super) fn poll<T: DeserializeOwned>(
        &self,
        request: &Request<T>,
        is_pending: impl Fn(&T) -> bool,
    ) -> Result<T, Failure> {
        loop {
            let body = self.call(request)?;
            if !is_pending(&body) {
                return Ok(body);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the rows of all pages. `split` returns the rows of a page and the cursor of the next.
    pub(super) fn all_pages<P: DeserializeOwned, T>(
        &self,
        request: &Request<P>,
        split: fn(P) -> (Vec<T>, Option<String>),
    ) -> Result<Vec<T>, Failure> {
        let request = request.clone().query(&[("limit", "500")]);
        let (mut all, mut cursor) = split(self.call(&request)?);
        while let Some(after) = cursor {
            let (rows, next) = split(self.call(&request.clone().query(&[("cursor", &after)]))?);
            all.extend(rows);
            cursor = next;
        }
        Ok(all)
    }

    /// Sends a write, and prints its status on standard error.
    pub(super) fn change(&self, request: &Request, printer: &mut Printer) -> Result<(), Failure> {
        if approval::settle(self, self.send(request)?.approval_id, false, printer)?.is_none() {
            eprintln!("done");
        }
        Ok(())
    }

    /// Sends a write that makes `result` true. Without `--json`, standard output has only the token or the invitation
    /// that the write creates, so that it can be redirected to a file.
    fn grant(
        &self,
        request: &Request,
        result: &str,
        options: &StaffArguments,
        printer: &mut Printer,
    ) -> Result<(), Failure> {
        let accepted = self.send(request)?;
        if let Some(secret) = accepted.secret {
            let secret = format!("{}{secret}", if secret.starts_with('/') { self.url.as_str() } else { "" });
            if options.json { printer.record("secret", secret) } else { printer.line(secret) }
        }
        let summary = match approval::settle(self, accepted.approval_id, options.wait, printer)? {
            Some(id) => format!("{result} when {id} is approved"),
            None => result.to_owned(),
        };
        if options.json {
            printer.conclude(summary);
        } else {
            eprintln!("{summary}");
        }
        Ok(())
    }

    /// Prints a list with one column per JSON pointer.
    fn list<P: DeserializeOwned, T: serde::Serialize>(
        &self,
        request: &Request<P>,
        split: fn(P) -> (Vec<T>, Option<String>),
        name: &str,
        columns: &[&str],
        printer: &mut Printer,
    ) -> Result<(), Failure> {
        let rows = self.all_pages(request, split)?;
        printer.table(&table(&rows, columns));
        printer.record(name, &rows);
        printer.conclude(format!("{name}: {}", rows.len()));
        Ok(())
    }
}

/// Reads a secret from the terminal without echo, or else a line from standard input.
pub(super) fn prompt(label: &str) -> Option<String> {
    let line = if std::io::stdin().is_terminal() {
        rpassword::prompt_password(label).ok()
    } else {
        std::io::stdin().lines().next()?.ok()
    };
    line.map(|line| line.trim().to_owned())
}

/// Reads a file that holds one secret.
pub(super) fn read_secret(file: &Path) -> Result<String, Failure> {
    let secret =
        std::fs::read_to_string(file).map_err(|error| Failure::usage(format!("{}: {error}", file.display())))?;
    Ok(file_text(&secret).trim().to_owned())
}

/// Loads a node's settings, and runs `secrets.command` if they have one.
///
/// # Errors
/// Fails if the settings are invalid, or the command does not print the secrets.
pub fn settings_of(config: &Path) -> Result<Settings, Failure> {
    match read_settings(config)? {
        LoadedSettings::Complete(settings) => Ok(*settings),
        LoadedSettings::Sealed(settings) => super::sealing::unseal_settings(settings),
    }
}

/// Reads a node's settings without running `secrets.command`.
pub(super) fn read_settings(config: &Path) -> Result<LoadedSettings, Failure> {
    LoadedSettings::read(Some(config), std::env::vars()).map_err(|error| {
        let is_denied = matches!(&error, mpss_config::SettingsError::Unreadable { source, .. }
            if source.kind() == std::io::ErrorKind::PermissionDenied);
        let remedy = if is_denied { "; run the command as the node's user (sudo -u mpss mpss …)" } else { "" };
        Failure::usage(format!("{}{remedy}", error_chain(&error)))
    })
}

pub(super) fn permissions(role: Option<&str>, as_json: bool, printer: &mut Printer) -> Result<(), Failure> {
    let names = |roles: &[Role]| roles.iter().map(|role| role.name()).collect::<Vec<_>>();
    if role.is_some_and(|role| !names(&Role::ALL).contains(&role)) {
        return Err(Failure::usage(format!("--role: one of {}", names(&Role::ALL).join(", "))));
    }
    let rows = Permission::ALL.iter().filter_map(|permission| {
        let rule = permission.rule();
        let (initiators, approvers) = (names(rule.makers), names(rule.checkers));
        let others: Vec<_> = rule.caller_types.iter().map(|caller_type| caller_type.name()).collect();
        role.is_none_or(|role| initiators.contains(&role) || approvers.contains(&role)).then(|| {
            json!({
                "permission": rule.name, "initiators": initiators, "approvers": approvers, "others": others, "needs_user": permission.needs_user(),
                "title": rule.en, "title_zh": rule.zh,
            })
        })
    });
    let rows: Vec<Value> = rows.collect();
    if as_json {
        printer.line(Value::from(rows).to_string())
    } else {
        printer.table(&table(&rows, &["/permission", "/approvers", "/others", "/initiators"]))
    }
    Ok(())
}

pub(super) fn login(
    url: &str,
    province: ProvinceId,
    name: &str,
    ca: &Path,
    printer: &mut Printer,
) -> Result<(), Failure> {
    // Later commands may run in another directory.
    let ca = std::path::absolute(ca).map_err(|error| Failure::usage(format!("--ca {}: {error}", ca.display())))?;
    let operator = OperatorClient::new(url, staff_link::with_ca(url, province, None, &ca)?)?;
    let (password, code) = prompt("Password: ")
        .zip(prompt("One-time code: "))
        .ok_or_else(|| Failure::usage("no password and code were given"))?;
    let session = operator.call(&endpoints::sign_in(name, &password, &code).cast::<Session>())?;
    let (ca, mut exports) = (ca.display().to_string(), "export".to_owned());
    for (variable, value) in [("MPSS_URL", operator.url()), ("MPSS_CA", ca.as_str()), ("MPSS_TOKEN", &session.token)] {
        printer.record(variable, value);
        // A shell will evaluate this line.
        exports.push_str(&format!(" {variable}='{}'", value.replace('\'', r"'\''")));
    }
    printer.conclude(exports);
    Ok(())
}

pub(super) fn user(options: &StaffArguments, action: &UserSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    let grant = |arguments: &GrantArguments| UserRoles {
        roles: arguments.role.iter().map(|role| role.as_str().into()).collect(),
        sp_id: arguments.sp.clone().map(Into::into),
        corporate_id: arguments.corporate.clone().map(Into::into),
        msisdn: arguments.msisdn.map(|msisdn| msisdn.to_string().into()),
        company_account: arguments.company_account.clone(),
    };
    printer.set_json(options.json);
    let operator = if let UserSubcommand::Recover { config, .. } = action {
        own_node(config)?
    } else {
        OperatorClient::of(&options.operator)?
    };
    let invited = |name: &str| format!("the invitation of {name} is valid for a day");
    let (request, result) = match action {
        UserSubcommand::Add(user) => (endpoints::add_user(&user.name, &grant(user)), invited(&user.name)),
        UserSubcommand::Role(user) => {
            let result = format!("{} has the roles {}", user.name, user.role.join(", "));
            (endpoints::set_roles(&user.name, &grant(user)), result)
        }
        UserSubcommand::Invite { name } => (endpoints::invite_user(name), invited(name)),
        UserSubcommand::Suspend { name } => (endpoints::suspend_user(name), format!("{name} is suspended")),
        UserSubcommand::Recover { name, .. } => (endpoints::recover_user(name), invited(name)),
        UserSubcommand::List => {
            let columns = [
                "/name",
                "/status",
                "/grant/roles",
                "/grant/sp_id",
                "/grant/corporate_id",
                "/grant/msisdn",
                "/grant/company_account",
            ];
            return operator.list(
                &endpoints::users(),
                |page| (page.users, page.next_cursor),
                "users",
                &columns,
                printer,
            );
        }
    };
    operator.grant(&request, &result, options, printer).map_err(|mut failure| {
        if matches!(action, UserSubcommand::Recover { .. }) && failure.message.ends_with("(user_not_found)") {
            failure.message.push_str(
                "\nThis province already has its first users: their invitations are in DIR/invitations of `mpss init`. \
                 A security officer adds others with `mpss admin user add`.",
            );
        }
        failure
    })
}

/// Returns a client of the configured node, authenticated with that node's certificate.
fn own_node(config: &Path) -> Result<OperatorClient, Failure> {
    let settings = settings_of(config)?;
    let runtime = client_runtime()?;
    let tls =
        runtime.block_on(async { NodeTls::open(&settings) }).map_err(|error| Failure::usage(error_chain(&error)))?;
    let (scheme, listener) = match settings.auth.mode {
        AuthMode::Production => ("https", settings.listen.operator),
        AuthMode::Development => ("http", settings.listen.public),
    };
    let local = format!("{scheme}://{}", mpss_config::local_address(listener));
    let link = std::sync::Arc::new(super::local_link::LocalLink { link: tls.link(), url: local });
    let url = format!("{scheme}://{}", settings.advertised(listener));
    Ok(OperatorClient { url, client: Client::new("recover", link), runtime })
}

pub(super) fn token(options: &StaffArguments, action: &TokenSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    let operator = connect(options, printer)?;
    let valid = |name: &str, days: u16| format!("the token {name} is valid for {days} days");
    let (request, result) = match action {
        TokenSubcommand::Create { token, role } => {
            let terms = TokenTerms {
                roles: role.iter().map(|role| role.as_str().into()).collect(),
                days: token.days,
                from: token.from.clone(),
            };
            (endpoints::create_token(&token.name, &terms), valid(&token.name, token.days))
        }
        TokenSubcommand::Channel { token, daily_limit } => {
            let terms = ChannelTerms {
                daily_limit: daily_limit.clone().map(Into::into),
                days: token.days,
                from: token.from.clone(),
            };
            (endpoints::set_channel(&token.name, &terms), valid(&token.name, token.days))
        }
        TokenSubcommand::Revoke { name } => (endpoints::revoke_token(name), format!("the token {name} is revoked")),
        TokenSubcommand::List => {
            let columns = ["/name", "/valid", "/maker", "/roles", "/daily_limit", "/from", "/until", "/used_at"];
            return operator.list(
                &endpoints::tokens(),
                |page| (page.tokens, page.next_cursor),
                "tokens",
                &columns,
                printer,
            );
        }
    };
    operator.grant(&request, &result, options, printer)
}

/// A new session of a staff user or a subscriber.
#[derive(serde::Deserialize)]
pub(super) struct Session {
    pub(super) token: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permissions_are_listed_for_all_roles_or_for_one() {
        let table = |role: Option<&str>| {
            let file = tempfile::NamedTempFile::new().expect("a file");
            let mut printer = Printer::to(Box::new(file.reopen().expect("it is there")));
            permissions(role, false, &mut printer).expect("a table");
            std::fs::read_to_string(file.path()).expect("a text")
        };
        assert!(table(None).lines().count() > Permission::ALL.len());
        let finance = table(Some("finance"));
        assert!(finance.contains("fee.sweep") && !finance.contains("product.review"), "{finance}");
    }
}
