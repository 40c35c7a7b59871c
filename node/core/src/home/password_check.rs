//! Verifies a payment password and proposes the command that carries the result.
//!
//! The password is verified against this replica's copy of the subscriber. That copy may be stale, or the password may
//! change before the command is applied. `apply` then detects the outdated verifier version, counts no attempt and
//! refuses with `password_changed`, and verification is repeated once after a linearizable read.

use mpss_domain::command::ReplaceLegacyPassword;
use mpss_domain::{Command, Msisdn, Outcome, PasswordCheck, Refusal, Reply, State};
use mpss_mutants::mutant;
use mpss_secrets::password::PaymentPassword;

use crate::caller::{Caller, CallerRequest};
use crate::context::Context;
pub(crate) use crate::password_request::Owner;
use crate::password_request::PasswordRequest;
use crate::request_error::{RequestError, accepted};

/// Returns the number that stands in for a nonexistent account, so that verification takes the same time.
fn dummy_msisdn() -> Msisdn {
    Msisdn::new(10_000_000_000).expect("11 digits that start with 1")
}

/// Verifies `password` and proposes the command that `build` makes from the result. Retries once if the verifier has
/// changed in the meantime. The password is zeroized before this returns.
pub(crate) async fn propose_verified(
    context: &Context,
    request: &CallerRequest,
    owner: Owner,
    password: PaymentPassword,
    build: impl Fn(PasswordCheck) -> Command + Send + Sync,
) -> Result<Reply, RequestError> {
    let mut bound = PasswordRequest::new(context, request.clone(), owner, Some(&password.clone().into()));
    loop {
        let result = propose_bound(context, &bound.request, owner, password.clone(), &build).await;
        if bound.is_final(context, &result, None).await? {
            return result;
        }
    }
}

/// Like [`propose_verified`], for the request of a [`PasswordRequest`].
pub(crate) async fn propose_bound(
    context: &Context,
    request: &CallerRequest,
    owner: Owner,
    password: PaymentPassword,
    build: impl Fn(PasswordCheck) -> Command + Send,
) -> Result<Reply, RequestError> {
    let (check, replacement) = verify_and_rehash(context, &request.caller, owner, &password)?;
    let first_attempt = build(check);
    mutant!(LimitOutsideApply, mutant_check_limit(context, &first_attempt)?);
    let reply = context.propose(request, first_attempt).await?;
    if reply.outcome != Outcome::Refused(Refusal::PasswordChanged) {
        drop(password);
        if let Some(replacement) = replacement.filter(|_| check.matches) {
            replace_legacy_hash(context, replacement, &reply);
        }
        return accepted(reply);
    }
    // A linearizable read, so that the state includes every acknowledged change.
    context.replica.read_linearizable(|_| ()).await?;
    let check = verify(context, &request.caller, owner, &password)?;
    drop(password);
    accepted(context.propose(request, build(check)).await?)
}

pub(super) fn verify(
    context: &Context,
    caller: &Caller,
    owner: Owner,
    password: &PaymentPassword,
) -> Result<PasswordCheck, RequestError> {
    verify_and_rehash(context, caller, owner, password).map(|(check, _)| check)
}

/// Like [`verify`]. For an imported hash, also returns the command that replaces it if the password is right.
fn verify_and_rehash(
    context: &Context,
    caller: &Caller,
    owner: Owner,
    password: &PaymentPassword,
) -> Result<(PasswordCheck, Option<Box<ReplaceLegacyPassword>>), RequestError> {
    // Clone the subscriber, so that the tag is not computed while `apply` is blocked.
    let (msisdn, subscriber) = context.replica.read(|state| {
        let msisdn = match owner {
            Owner::Number(msisdn) => Some(msisdn),
            Owner::Account(account) => state.account(account).map(|account| account.msisdn),
        };
        let subscriber = msisdn.and_then(|msisdn| state.subscriber(msisdn));
        (msisdn.map_or_else(dummy_msisdn, |msisdn| state.password_number(msisdn)), subscriber)
    });
    let check = context.password_verifier.verify(msisdn, password, subscriber.as_ref())?;
    let by_owner = subscriber.as_ref().is_some_and(|row| caller.proven_number == Some(row.msisdn));
    let replacement = subscriber.filter(|row| row.credential.verifier.legacy.is_some()).map(|row| {
        let verifier = context.password_verifier.verifier(row.msisdn, password, &*context.env.random);
        Box::new(ReplaceLegacyPassword { msisdn: row.msisdn, verifier_version: check.verifier_version, verifier })
    });
    Ok((PasswordCheck { by_owner, ..check }, replacement))
}

/// Proposes the replacement in the background, unless the password is locked or its request was refused. The further log
/// entry would otherwise tell a caller that a guess which was not counted is right.
fn replace_legacy_hash(context: &Context, replacement: Box<ReplaceLegacyPassword>, reply: &Reply) {
    let is_unlocked = |state: &State| {
        state.subscriber(replacement.msisdn).is_some_and(|row| row.credential.locked_until <= state.now())
    };
    if matches!(reply.outcome, Outcome::Refused(_) | Outcome::OrderDeclined(..)) || !context.replica.read(is_unlocked) {
        return;
    }
    let replica = context.replica.clone();
    // After a failure, the next correct entry tries again.
    let task = async move { drop(replica.propose(Command::ReplaceLegacyPassword(replacement).into()).await) };
    context.env.spawner.spawn("replacing an imported password hash", Box::pin(task));
}

/// Injected fault: the daily limit is checked before the log has ordered the commands.
fn mutant_check_limit(context: &Context, command: &Command) -> Result<(), RequestError> {
    use mpss_domain::{AccountKind, AccountSelector, command};

    let fits = context.replica.read(|state| {
        let (msisdn, account, amount) = match command {
            Command::PlaceOrder(command::Purchase { msisdn, account, product, quantity, .. }) => {
                let price = state.product(*product).map(|product| product.terms().price)?;
                (*msisdn, *account, price.checked_mul(*quantity)?)
            }
            Command::Pay(request) => (request.msisdn, request.account, request.amount),
            Command::Transfer(command::TransferOrder { payer, amount, .. }) => {
                (*payer, AccountSelector::Kind(AccountKind::StoredValue), *amount)
            }
            _ => return None,
        };
        let account = state.select_account(msisdn, account)?;
        Some(account.used_on(state.now().business_day()) + amount <= account.daily_limit)
    });
    if fits == Some(false) { Err(RequestError::refused(Refusal::DailyLimitExceeded)) } else { Ok(()) }
}
