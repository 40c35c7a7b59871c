//! Staff authentication at a node: enrolment, sign-in, sessions, and audit records from listeners.

use std::sync::Arc;

use mpss_domain::command::{Enrol, SignIn};
use mpss_domain::staff::sign_in::SignInResult;
use mpss_domain::staff::{Actor, Factors, Name, Principal, SecretDigest, StaffUser};
use mpss_domain::{Command, LogTime, Refusal, Reply, State, without_grouping};
use mpss_runtime::real::handshake::Client;
use mpss_secrets::long_password;
use mpss_secrets::staff_keys::{StaffKeys, digest, draw, totp_step};
use mpss_secrets::token::{is_same, mac};
use tokio::sync::Semaphore;
use zeroize::Zeroizing;

use crate::caller::{Caller, CallerRequest};
use crate::context::Context;
use crate::request_error::{RequestError, accepted};

pub(crate) mod approved;
mod audit_events;
pub mod built_in;
pub mod checkpoints;
mod session;

pub use session::{Session, SessionHolder};

/// Prefix of an invitation that is valid only with its [`StaffAuth::approver_code`]. The maker has the link and the
/// checker the code, so neither can enrol as the new user alone.
pub const NEEDS_APPROVER: &str = "2-";
/// Number of recovery codes per user.
const RECOVERY_CODES: usize = 10;
/// Number of digits in a one-time code.
const CODE_DIGITS: usize = 6;
/// Length of a one-time code's time step.
const CODE_STEP_MS: u64 = 30_000;

/// Verifies the credentials of staff users. Cheap to clone.
#[derive(Clone)]
pub struct StaffAuth {
    context: Context,
    keys: Arc<StaffKeys>,
    hashing: Arc<Semaphore>,
    pending_events: Arc<parking_lot::Mutex<Option<mpss_domain::command::RecordAuditEvents>>>,
}

/// Returns the effective roles of a user whose session began at log index `begun`, or `None` if it was revoked.
#[must_use]
pub fn principal_in_session(state: &State, name: Name, begun: u64) -> Option<Principal> {
    state
        .principal_of(Actor::User(name), state.now())
        .filter(|_| state.staff_user(name).is_some_and(|row| begun > row.sessions_from))
}

impl StaffAuth {
    /// Creates a verifier with the configured keys.
    #[must_use]
    pub fn new(context: Context) -> Self {
        let keys = Arc::new(StaffKeys::new(&context.settings.password.pepper_keys()));
        let hashing = Arc::new(Semaphore::new(context.settings.portal.hashes_at_once_max));
        Self { context, keys, hashing, pending_events: Arc::default() }
    }

    /// Returns real time, because sessions and one-time codes follow the users' clocks.
    fn real_ms(&self) -> u64 {
        self.context.env.clock.real_ms()
    }

    /// Returns the checker's half of the invitation with this digest: 48 bits, keyed with the newest pepper.
    #[must_use]
    pub fn approver_code(&self, invitation: &SecretDigest) -> String {
        let (_, pepper) = self
            .context
            .settings
            .password
            .pepper_keys()
            .into_iter()
            .max_by_key(|(version, _)| *version)
            .unwrap_or_default();
        hex::encode(&mac(&pepper, &[b"mpss-approver-v1", invitation])[..6])
    }

    /// Returns `true` if `code` matches the invitation, or if the invitation needs no code.
    #[must_use]
    pub fn is_approver_code(&self, invitation: &str, code: &str) -> bool {
        !invitation.starts_with(NEEDS_APPROVER)
            || is_same(
                self.approver_code(&digest(invitation)).as_bytes(),
                without_grouping(code).to_ascii_lowercase().as_bytes(),
            )
    }

    /// Returns `true` if `operator.networks` allows the user at `address`. Elsewhere the user counts as unknown, so that a
    /// caller can test neither names nor passwords.
    fn is_allowed_at(&self, name: Name, user: &StaffUser, address: &str) -> bool {
        let forbidding = self.context.settings.operator.forbidding_entry(&user.grant.roles, address.parse().ok());
        if let Some(entry) = forbidding {
            tracing::warn!(%name, address, "a user was refused, because operator.networks.{entry} lacks the address");
        }
        forbidding.is_none()
    }

    /// Checks an invitation that is presented from `address`, without consuming it.
    ///
    /// # Errors
    /// [`Refusal::InvitationUnknown`]; any error of a linearizable read.
    pub async fn check_invitation(&self, name: Name, invitation: &str, address: &str) -> Result<(), RequestError> {
        let user = self.context.replica.read_linearizable(|state| state.staff_user(name).cloned()).await?;
        match user.and_then(|user| user.invitation.filter(|_| self.is_allowed_at(name, &user, address))) {
            Some((open, until)) if open == digest(invitation) && LogTime(self.context.env.clock.wall_ms()) <= until => {
                Ok(())
            }
            _ => Err(RequestError::refused(Refusal::InvitationUnknown)),
        }
    }

    /// Accepts an invitation with a password and a Base32 TOTP secret. Returns the recovery codes.
    ///
    /// # Errors
    /// [`Refusal::InvitationUnknown`]; any error of a proposal.
    pub async fn enrol(
        &self,
        name: Name,
        invitation: &str,
        password: &str,
        totp: &str,
    ) -> Result<Vec<String>, RequestError> {
        let random = self.context.env.random.clone();
        let (password, salts) = (Zeroizing::new(password.to_owned()), random.clone());
        let hash = self.hashed(move || long_password::hash(&password, &*salts)).await?;
        let codes: Vec<_> = (0..RECOVERY_CODES).map(|_| draw::<10>(&*random)).collect();
        let factors = Factors {
            encrypted: self.keys.encrypt(&purpose(name), Zeroizing::new(format!("{hash} {totp}")).as_bytes(), &*random),
            recovery_codes: codes.iter().map(|code| digest(code)).collect(),
        };
        self.propose(Command::Enrol(Box::new(Enrol { name, invitation: digest(invitation), factors }))).await?;
        Ok(codes)
    }

    /// Signs in with a password and a one-time or recovery code. An unknown name takes the same time.
    ///
    /// # Errors
    /// [`Refusal::SignInRefused`]; any error of a proposal.
    pub async fn sign_in(
        &self,
        name: Name,
        password: &str,
        code: &str,
        address: &str,
        client: Option<&Client>,
    ) -> Result<Reply, RequestError> {
        let user = self.context.replica.read_linearizable(|state| state.staff_user(name).cloned()).await?;
        let verified_at = user.as_ref().map_or(0, |user| user.sessions_from);
        let user = user.filter(|user| self.is_allowed_at(name, user, address));
        let missing_pepper = || RequestError::Unavailable("this node lacks a version of password.peppers".to_owned());
        let opened =
            user.and_then(|user| user.factors).map(|factors| self.keys.decrypt(&purpose(name), &factors.encrypted));
        let opened = opened.map(|opened| opened.ok_or_else(missing_pepper)).transpose()?.unwrap_or_default();
        let (hash, totp) = str::from_utf8(&opened)
            .ok()
            .and_then(|text| text.split_once(' '))
            .unwrap_or((long_password::DUMMY_HASH, ""));
        // Authenticator apps show a code in groups.
        let code = Zeroizing::new(without_grouping(code));
        let code = code.as_str();
        let (password, hash) = (Zeroizing::new(password.to_owned()), hash.to_owned());
        let check = match self.hashed(move || long_password::verify(&password, &hash)).await? {
            false => SignInResult::Wrong,
            true if code.len() == CODE_DIGITS => {
                // A restore invalidates steps by business time, which a demo or a test may have shifted.
                let shift = |step: u64| self.context.env.clock.wall_ms_of(step * CODE_STEP_MS).div_ceil(CODE_STEP_MS);
                totp_step(totp, code, self.real_ms()).map(shift).map_or(SignInResult::WrongCode, SignInResult::Code)
            }
            true if code.is_empty() => match client.filter(|client| *client.name == name.to_string()) {
                Some(own) => SignInResult::Certificate(LogTime(self.context.env.clock.wall_ms_of(own.issued_ms))),
                None => SignInResult::WrongCode,
            },
            true => SignInResult::Recovery(digest(&code.to_ascii_uppercase())),
        };
        self.propose(Command::SignIn(Box::new(SignIn {
            name,
            address: address.to_owned(),
            verified_at,
            result: check,
        })))
        .await
    }

    /// Signs in the user with this company account. `account` is `None` if the provider's token was invalid.
    ///
    /// # Errors
    /// [`Refusal::SignInRefused`]; any error of a proposal.
    pub async fn sign_in_by_company(
        &self,
        account: Option<&str>,
        address: &str,
    ) -> Result<(Name, Reply), RequestError> {
        let find = |state: &State| {
            let (name, user) = state.staff_user_with_account(account?)?;
            self.is_allowed_at(*name, user, address).then_some((*name, user.sessions_from))
        };
        let unknown = (mpss_domain::audit::UNKNOWN.parse().expect("a visible character"), 0);
        let (name, verified_at) = self.context.replica.read_linearizable(find).await?.unwrap_or(unknown);
        let attempt = SignIn { name, address: address.to_owned(), verified_at, result: SignInResult::Company };
        Ok((name, self.propose(Command::SignIn(Box::new(attempt))).await?))
    }

    /// Signs in a built-in user without credentials.
    ///
    /// # Errors
    /// [`Refusal::SignInRefused`] in production mode and for any other user; those of a proposal.
    pub async fn sign_in_built_in(&self, name: &str, address: &str) -> Result<(Name, Reply), RequestError> {
        if !self.context.settings.auth.is_development() || built_in::USERS.iter().all(|user| user.name != name) {
            return Err(RequestError::refused(Refusal::SignInRefused));
        }
        let name = built_in::name(name);
        let account =
            self.context.replica.read_linearizable(|state| state.staff_user(name)?.grant.company_account.clone());
        self.sign_in_by_company(account.await?.as_deref(), address).await
    }

    async fn propose(&self, command: Command) -> Result<Reply, RequestError> {
        accepted(self.context.propose(&CallerRequest::without_id(Caller::ANONYMOUS), command).await?)
    }

    /// Runs argon2id on a dedicated thread, with limited concurrency.
    async fn hashed<R: Send + 'static>(&self, work: impl FnOnce() -> R + Send + 'static) -> Result<R, RequestError> {
        let permit = self.hashing.clone().acquire_owned().await;
        self.context.on_thread("password", move || (work(), permit).0).await
    }
}

fn purpose(name: Name) -> String {
    format!("factors {name}")
}
