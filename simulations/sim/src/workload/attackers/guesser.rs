//! An anonymous caller who guesses secrets. The first guess beyond a documented limit is the right one, so that a
//! missing limit shows as a debit.

use futures::future::join_all;
use mpss_client::{Request, endpoints};
use mpss_core::staff::StaffAuth;
use mpss_core::staff::built_in::{self, AUDITOR, CHANNEL};
use mpss_domain::staff::users::{ChangeUser, UserChange};
use mpss_domain::{Command, CommandEnvelope, Msisdn, OrderId, ProvinceId, State};
use mpss_secrets::staff_keys::digest;
use serde_json::json;

use super::attack::{Attack, WRONG_PASSWORD, code_plus};
use crate::country::{Country, name_of};
use crate::oracle::attacks::{LOCKOUT, PRIVACY};
use crate::workload::api_session::ClientResponse;
use crate::workload::fixtures::PASSWORD;
use crate::workload::proposals::propose;

/// Number of wrong passwords or recharge PINs that cause a lock.
const FAILURES_MAX: u32 = 5;
/// Number of wrong codes that decline an order.
const CODES_PER_ORDER: u32 = 3;
/// Number of wrong codes per number and day.
const CODES_PER_DAY: u32 = 10;
/// The failure budget of an address at one node, and the time in which it regains one failure, in ms.
const ADDRESS_FAILURES_MAX: u64 = 30;
const REFILL_MS: u64 = 30_000;
const STAFF_PASSWORD: &str = "correct horse battery";

/// Checks that the responses about a subscriber and about a number without an account are alike.
fn compare(attack: &Attack, known: &ClientResponse, unknown: &ClientResponse) {
    let fields = ["status", "code", "field", "detail"];
    if known.status != unknown.status || fields.iter().any(|name| known.body[*name] != unknown.body[*name]) {
        attack.report(PRIVACY, &format!("a subscriber's number gets {}, another {}", known.body, unknown.body));
    }
}

/// Guesses the passwords of a subscriber and of a number without an account, from changing addresses and provinces.
pub(super) async fn guess_password(attack: &Attack) -> Option<()> {
    let (victim, _) = attack.subscriber().await?;
    let (stranger, payee) = (attack.number(), attack.number());
    for nth in 0..=FAILURES_MAX {
        let password = if nth < FAILURES_MAX { WRONG_PASSWORD } else { PASSWORD };
        // The transfer exceeds the balance, which its refusal must not show.
        let [first, second] = [&victim, &stranger].map(|msisdn| -> Request {
            if nth.is_multiple_of(2) {
                endpoints::make_transfer(msisdn, &payee, "60.00", password).cast()
            } else {
                attack.order(msisdn, password)
            }
        });
        let (via, caller) = (*attack.random.pick(&attack.country().plan().provinces), format!("guesser-{nth}"));
        let known = attack.send_via(via, &caller, &first).await?;
        let unknown = attack.send_via(via, &caller, &second).await?;
        compare(attack, &known, &unknown);
        if nth < FAILURES_MAX && known.text("code") != "wrong_password" {
            return None;
        }
    }
    Some(())
}

/// Orders in a subscriber's name and guesses the confirmation codes. The subscriber must still be able to reply.
pub(super) async fn guess_sms_code(attack: &Attack) -> Option<()> {
    let (victim, _) = attack.subscriber().await?;
    let stranger = attack.number();
    let mut order = order_by_sms(attack, &victim).await?;
    let unknown = order_by_sms(attack, &stranger).await?;
    compare(attack, &order, &unknown);
    enter_wrong_codes(attack, &stranger, &unknown, CODES_PER_ORDER).await?;
    for _ in 0..CODES_PER_DAY / CODES_PER_ORDER {
        enter_wrong_codes(attack, &victim, &order, CODES_PER_ORDER).await?;
        order = order_by_sms(attack, &victim).await?;
    }
    let code = enter_wrong_codes(attack, &victim, &order, CODES_PER_DAY % CODES_PER_ORDER).await?;
    let hit = endpoints::confirm_order(&victim, &order.text("order_id"), &code, "agree");
    attack.send(attack.name, &hit).await?;

    let decline = Request::post("/v1/confirmations", json!({ "msisdn": victim, "code": code, "decision": "refuse" }))
        .header("authorization", format!("Bearer {}", CHANNEL.token));
    let declined = attack.send(&victim, &decline).await?;
    if declined.text("code") == "sms_codes_locked" {
        attack.report(LOCKOUT, &format!("anonymous guesses keep {victim} from replying through a channel"));
    }
    declined.is_success().then_some(())
}

async fn order_by_sms(attack: &Attack, msisdn: &str) -> Option<ClientResponse> {
    let product = &attack.target.product;
    let body =
        json!({ "msisdn": msisdn, "product_id": product, "quantity": 1, "channel": "web", "confirm_by_sms": true });
    attack.send(attack.name, &Request::post("/v1/orders", body)).await
}

/// Enters `count` wrong codes for an order, and returns the right one.
async fn enter_wrong_codes(attack: &Attack, msisdn: &str, order: &ClientResponse, count: u32) -> Option<String> {
    let order = order.text("order_id");
    let (number, id): (Msisdn, OrderId) = (msisdn.parse().ok()?, order.parse().ok()?);
    let code = attack.wait_for(|| confirmation_code(attack, number, id)).await?;
    for offset in 1..=count {
        let guess = endpoints::confirm_order(msisdn, &order, &code_plus(code, offset), "agree");
        attack.fail(attack.name, &guess, "wrong_code").await?;
    }
    Some(code_plus(code, 0))
}

/// Reads a code from the state, so that the attack does not wait for its SMS.
fn confirmation_code(attack: &Attack, msisdn: Msisdn, order: OrderId) -> Option<u32> {
    let find = |state: &State| state.confirmations_of(msisdn).find(|row| row.order == order).map(|row| row.code);
    attack.country().read(&attack.country().leader(attack.target.home)?, find)?
}

/// Tries one password for 40 numbers, from one address at one node. The node must stop this address and no other.
pub(super) async fn spray_passwords(attack: &Attack) -> Option<()> {
    let (country, session) = (attack.country(), &attack.target.session);
    let (bystander, _) = attack.subscriber().await?;
    let node = name_of(attack.target.home, attack.random.between(1, country.plan().replicas));
    let (generation, start_ms) = (country.generation(&node), country.clock().elapsed_ms());
    let mut failures = 0;
    for _ in 0..2 {
        attack.pause().await;
        let mut guesses = Vec::new();
        for _ in 0..20 {
            let guess = endpoints::create_session(&attack.number(), WRONG_PASSWORD);
            guesses.push(session.send_once(&node, attack.request(attack.name, &guess)));
        }
        let responses = join_all(guesses).await;
        failures +=
            responses.iter().flatten().filter(|response| response.text("code") == "wrong_password").count() as u64;
    }
    // A restart resets the budget.
    if country.generation(&node) != generation {
        return None;
    }
    let bound = ADDRESS_FAILURES_MAX + (country.clock().elapsed_ms() - start_ms).div_ceil(REFILL_MS);
    if failures > bound {
        attack.report(LOCKOUT, &format!("{node} counted {failures} wrong passwords of one address, more than {bound}"));
    }
    let sign_in = attack.request("bystander", &endpoints::create_session(&bystander, PASSWORD));
    let response = session.send_once(&node, sign_in).await?;
    if response.text("code") == "too_many_requests" {
        attack.report(LOCKOUT, &format!("{node} refuses the first request of another address, for {bystander}"));
    }
    (failures >= ADDRESS_FAILURES_MAX && response.is_success()).then_some(())
}

/// Enters wrong recharge PINs for an account, whose owner then tops it up.
pub(super) async fn guess_pins(attack: &Attack) -> Option<()> {
    let (victim, account) = attack.subscriber().await?;
    for nth in 0..FAILURES_MAX {
        attack.succeed(attack.name, &top_up(&account, &format!("00{victim}{nth:05}"))).await?;
    }
    let pin = format!("77{victim}00000");
    attack.country().rails().issue_recharge_card(&pin, 100);
    let session = attack.sign_in(&victim).await?;
    attack.succeed(&victim, &top_up(&account, &pin).header("mpss-session", session)).await.map(drop)
}

fn top_up(account: &str, pin: &str) -> Request {
    Request::post(format!("/v1/accounts/{account}/top-ups"), json!({ "method": "recharge_card", "card_pin": pin }))
}

/// Guesses the password of a staff user, who then signs in from another address.
pub(super) async fn guess_staff_password(attack: &Attack) -> Option<()> {
    let guess = endpoints::sign_in(AUDITOR.name, "wrong horse battery", "135792");
    for _ in 0..FAILURES_MAX {
        attack.fail(attack.name, &guess, "sign_in_refused").await?;
    }
    let sign_in = endpoints::sign_in(AUDITOR.name, STAFF_PASSWORD, attack.target.recovery_code.as_deref()?);
    attack.succeed("office", &sign_in).await.map(drop)
}

/// Gives the built-in auditor a password, and returns a recovery code. Enrolment is a portal page, so this bypasses HTTP.
pub(super) async fn enrol_user(country: &Country, province: ProvinceId) -> Result<String, String> {
    let (name, invitation) = (built_in::name(AUDITOR.name), "invitation");
    let invite = Command::ChangeUser(Box::new(ChangeUser { name, change: UserChange::Invite(digest(invitation)) }));
    propose(country, province, &CommandEnvelope::internal(invite), &country.random().named(invitation)).await;
    let leader = country.leader(province).and_then(|leader| country.context(&leader));
    let staff = StaffAuth::new(leader.ok_or_else(|| format!("{province} has no leader"))?);
    let enrolled = staff.enrol(name, invitation, STAFF_PASSWORD, &"A".repeat(32)).await;
    Ok(enrolled.map_err(|error| format!("{name} was not enrolled in {province}: {error}"))?.remove(0))
}
