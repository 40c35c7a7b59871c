//! Real-name verification (实名认证), online and in person.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounts::{Attempt, Tier, attempts};
use crate::base::ids::Msisdn;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::persons::{Identity, IdentityFinding, IdentitySource, Person, rows};
use crate::number_plan::home_check;
use crate::sms::identity::IdentitySms;
use crate::sms::notify::notify;
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::recovery::guards;
use crate::support::recovery::identity::{case_with_proof, use_visit};

/// Reserves one of a number's daily attempts before the identity service is asked. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BeginVerification {
    /// The subscriber's number.
    pub msisdn: Msisdn,
}

/// Applies [`BeginVerification`]. Each query costs a fee, so it counts against both daily limits until
/// [`VerifyIdentity`] records its result, or else until midnight.
///
/// # Errors
/// Those of [`State::check_verifiable`], then [`Refusal::IdentityChecksLocked`].
pub(crate) fn begin_verification(
    state: &mut State,
    &BeginVerification { msisdn }: &BeginVerification,
) -> Result<Outcome, Refusal> {
    state.check_verifiable(msisdn)?;
    let pending = usize::from(attempts::used(state, state.now.business_day(), msisdn, Attempt::VerificationPending));
    attempts::check(state, msisdn, Attempt::VerificationFailed, pending + 1)?;
    attempts::check(state, msisdn, Attempt::VerificationPassed, pending + 1)?;
    attempts::count(state, msisdn, Attempt::VerificationPending);
    Ok(Outcome::Done)
}

/// Records the identity service's result for the identity that a signed-in subscriber has stated. Runs in the home
/// province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VerifyIdentity {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The stated name and document.
    pub identity: Identity,
    /// The result that the proposer has obtained.
    pub finding: IdentityFinding,
}

/// Applies [`VerifyIdentity`]. The rule counts the failures, so parallel guesses gain nothing.
///
/// # Errors
/// In this order: the number's home; [`Refusal::AccountNotFound`]; those of [`guards::check_unrestricted`];
/// [`Refusal::IdentityChecksLocked`]; [`Refusal::IdDocumentExpired`]; [`Refusal::IdentityServiceSilent`];
/// [`Refusal::IdentityDiffers`] and [`Refusal::IdentityUnknown`], which are failures; [`Refusal::OtherPersonVerified`];
/// [`Refusal::TooManyNumbers`].
pub(crate) fn verify_identity(state: &mut State, command: &VerifyIdentity) -> Result<Outcome, Refusal> {
    let &VerifyIdentity { msisdn, ref identity, ref finding } = command;
    state.check_verifiable(msisdn)?;
    attempts::check(state, msisdn, Attempt::VerificationFailed, 1)?;
    attempts::check(state, msisdn, Attempt::VerificationPassed, 1)?;
    check_valid(state, identity)?;
    // The proposer reserves nothing for a request that fails the checks above.
    attempts::release(state, msisdn, Attempt::VerificationPending);
    let sources = match finding {
        IdentityFinding::NoAnswer => return Err(Refusal::IdentityServiceSilent),
        // Without the operator, a stolen name and ID number would give any phone the victim's tier and limit.
        IdentityFinding::Confirmed(sources) if sources.contains(&IdentitySource::Operator) => sources,
        IdentityFinding::Confirmed(_) => return Err(count_failure(state, msisdn, Refusal::IdentityUnknown)),
        IdentityFinding::Differs => return Err(count_failure(state, msisdn, Refusal::IdentityDiffers)),
    };
    attempts::count(state, msisdn, Attempt::VerificationPassed);
    if state.person_of(msisdn).is_some_and(|known| known != identity.key) {
        return Err(Refusal::OtherPersonVerified);
    }
    check_room(state, msisdn, identity)?;

    // All checks have passed; nothing below may fail.
    announce_number(state, msisdn, identity);
    let mut person = join(state, msisdn, identity);
    for &source in sources {
        person.checks.retain(|(known, _)| *known != source);
        person.checks.push((source, state.now));
    }
    Ok(finish(state, msisdn, person))
}

impl State {
    /// Checks the conditions of an online check whose refusals count against no limit. A proposer must not pay for a
    /// query unless they hold.
    ///
    /// # Errors
    /// In this order: the number's home; [`Refusal::AccountNotFound`]; [`Refusal::LossReported`];
    /// [`Refusal::RestrictedAfterReset`].
    pub fn check_verifiable(&self, msisdn: Msisdn) -> Result<(), Refusal> {
        home_check::check_home_is_here(self, msisdn)?;
        self.subscriber(msisdn).ok_or(Refusal::AccountNotFound)?;
        guards::check_unrestricted(self, msisdn)
    }
}

fn count_failure(state: &mut State, msisdn: Msisdn, refusal: Refusal) -> Refusal {
    attempts::count(state, msisdn, Attempt::VerificationFailed);
    refusal
}

/// Records the ID document that a subscriber has shown at a service outlet. It earns the tier `full`, and replaces
/// another person for whom the number was verified. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VerifyInPerson {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The name and the document.
    pub identity: Identity,
}

impl StaffCommand for VerifyInPerson {
    fn case(&self, state: &State) -> Case {
        let msisdn = self.msisdn;
        let key = self.identity.key;
        let mut case = case_with_proof(state, Permission::IdDocumentRecord, "id-document", msisdn)
            .before(state.subscriber(msisdn).map(|row| row.tier.name()))
            .undoes(state.person_of(msisdn));
        case.after["tier"] = "full".into();
        case.after["valid_until"] = json!(self.identity.valid_until.map(|day| day.to_string()));
        case.after["replaces_person"] = state.person_of(msisdn).is_some_and(|known| known != key).into();
        // The check also raises the tier of the person's other numbers, so their holders have a conflict of interest.
        case.customers = state.numbers_of(key);
        case.customers.retain(|other| *other != msisdn);
        case.after["other_numbers"] = case.customers.len().into();
        case
    }
}

/// Applies [`VerifyInPerson`].
///
/// # Errors
/// In this order: [`Refusal::IdDocumentExpired`]; [`Refusal::TooManyNumbers`]; those of [`use_visit`].
pub(crate) fn verify_in_person(state: &mut State, command: &VerifyInPerson) -> Result<Outcome, Refusal> {
    let msisdn = command.msisdn;
    let identity = &command.identity;
    check_valid(state, identity)?;
    check_room(state, msisdn, identity)?;
    use_visit(state, msisdn, identity.key)?;

    // All checks have passed; nothing below may fail.
    announce_number(state, msisdn, identity);
    let person = Person { checked_in_person_at: Some(state.now), ..join(state, msisdn, identity) };
    Ok(finish(state, msisdn, person))
}

fn check_valid(state: &State, identity: &Identity) -> Result<(), Refusal> {
    let is_expired = identity.valid_until.is_some_and(|last| last < state.now.business_day());
    if is_expired { Err(Refusal::IdDocumentExpired) } else { Ok(()) }
}

fn check_room(state: &State, msisdn: Msisdn, identity: &Identity) -> Result<(), Refusal> {
    let numbers = state.numbers_of(identity.key);
    let is_full = numbers.len() >= usize::from(state.compliance.policy.persons.numbers_max);
    if is_full && !numbers.contains(&msisdn) { Err(Refusal::TooManyNumbers) } else { Ok(()) }
}

/// Adds an imported number to its person, who gets the tier that the old system has granted. A known person keeps the
/// document. Sends no SMS.
pub(crate) fn adopt_identity(state: &mut State, msisdn: Msisdn, identity: &Identity, tier: Tier) {
    let known = state.person(identity.key);
    let earlier = known.as_ref().and_then(|person| state.compliance.persons.spending.get(&person.code));
    let mut person = join(state, msisdn, known.as_ref().map_or(identity, |person| &person.identity));
    if known.is_none() {
        let today = state.now.business_day();
        person.granted = tier;
        person.is_lapsed = person.lapses_on(&state.compliance.policy.persons).is_some_and(|day| day <= today);
    }
    if person.is_lapsed {
        // The imported spending would use up the limit of the lowest tier, and so lock the balance.
        let lapse = earlier.map_or((state.now, Money::ZERO), |row| row.lapse.unwrap_or((row.since.start(), row.total)));
        state.compliance.persons.spending.update(&person.code, |spending| spending.lapse = Some(lapse));
    }
    state.accounts.update_subscriber(msisdn, |row| row.tier = person.tier());
    rows::store(state, person);
}

/// Tells a person's numbers that `msisdn` joins them.
fn announce_number(state: &mut State, msisdn: Msisdn, identity: &Identity) {
    let others = state.numbers_of(identity.key);
    if !others.contains(&msisdn) {
        for other in others {
            notify(state, other, SmsContent::Identity(IdentitySms::NumberAdded { msisdn }));
        }
    }
}

/// Adds a number to the person with this identity, who is created if necessary, and returns the person as
/// [`rows::take`] does.
fn join(state: &mut State, msisdn: Msisdn, identity: &Identity) -> Person {
    let subscriber = state.subscriber(msisdn).expect("the rule has found the subscriber");
    let old_code = subscriber.customer_code;
    let tier = subscriber.tier;
    let today = state.now.business_day();
    let known = state.person(identity.key).map(|person| person.code);
    let is_verified = state.person_with_code(old_code).is_some();
    // Otherwise one source would preserve a tier that no check has earned.
    let tier = if is_verified { tier } else { tier.min(state.compliance.policy.persons.unverified_tier_max()) };
    let code = known.unwrap_or_else(|| if is_verified { rows::issue_code(state) } else { old_code });
    if code != old_code {
        rows::set_code(state, msisdn, code);
        if let Some(mut former) = rows::take(state, old_code) {
            former.numbers.retain(|other| *other != msisdn);
            rows::store(state, former);
        }
    }
    if !is_verified {
        let tables = &mut state.compliance.persons;
        tables.unverified -= 1;
        if let Some(own) = tables.spending.remove(&old_code) {
            let sum = tables.spending.get(&code).map_or(own, |row| row.plus(own));
            tables.spending.insert(code, &sum);
        }
    }
    let mut person = rows::take(state, code).unwrap_or_else(|| Person {
        code,
        identity: identity.clone(),
        numbers: Vec::new(),
        checks: Vec::new(),
        checked_in_person_at: None,
        granted: tier,
        is_lapsed: false,
        closed_at: None,
        notified_on: today,
        review_at: None,
        readers: Vec::new(),
    });
    let national_code = identity.national_code.or(person.identity.national_code);
    person.identity = Identity { national_code, ..identity.clone() };
    person.granted = person.granted.max(tier);
    person.notified_on = today;
    let tables = &mut state.compliance.persons;
    // The request was made before the key arrived.
    if national_code.is_none() && tables.national_key.is_some() {
        tables.uncoded_from = Some(tables.uncoded_from.map_or(code, |first| first.min(code)));
    }
    if !person.numbers.contains(&msisdn) {
        person.numbers.push(msisdn);
    }
    person
}

/// Grants the tier that the person's checks earn. A check never lowers a person's tier.
fn finish(state: &mut State, msisdn: Msisdn, mut person: Person) -> Outcome {
    person.granted = person.granted.max(person.earned_tier(&state.compliance.policy.persons));
    let tier = person.granted;
    rows::store(state, person);
    notify(state, msisdn, SmsContent::Identity(IdentitySms::Verified { tier }));
    Outcome::Done
}
