//! Attackers, who call the API of one province while the ordinary workload and the faults run.
//!
//! Each attack has its own victims, so it knows everything that they have done. It draws conclusions only from final
//! responses, and ends without a verdict at the first unknown outcome. An attack that reaches its end counts as coverage.

mod agent;
mod attack;
mod former_owner;
mod guesser;
mod insider;
mod owner;
mod recovery;
mod replayer;
mod takeover;

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_routing::subscribers_of;
use mpss_runtime::{BoxFuture, Clock};
use tokio::task::JoinSet;

use self::attack::{Attack, Target};
use super::api_session::ApiSession;
use super::fixtures::Fixtures;
use crate::country::number_plan;
use crate::scenario::{Attacks, Scenario, Workload};
use crate::tally::ATTACK_PREFIX;

/// Position of the first victim among a province's numbers; after those of the workload and of scripted steps.
const FIRST_NUMBER: usize = 20_000;
/// Number of phone numbers that each attack may use.
const NUMBERS_PER_ATTACK: usize = 50;
/// Latest start of an attack, in ms since the start of the workload. It keeps all attacks within the first business day.
const START_MAX_MS: u64 = 600_000;

/// The steps of an attack. Returns `None` if the attack ended early.
type Script = for<'a> fn(&'a Attack) -> BoxFuture<'a, Option<()>>;

#[derive(Clone, Copy)]
struct AttackKind {
    name: &'static str,
    /// The smallest set of attacks that includes this one.
    set: Attacks,
    script: Script,
}

const fn kind(name: &'static str, set: Attacks, script: Script) -> AttackKind {
    AttackKind { name, set, script }
}

const KINDS: &[AttackKind] = &[
    kind("guess-password", Attacks::Basic, |attack| Box::pin(guesser::guess_password(attack))),
    kind("replay-order", Attacks::Basic, |attack| Box::pin(replayer::replay_order(attack))),
    kind("open-wallet", Attacks::Basic, |attack| Box::pin(agent::open_wallet(attack))),
    kind("refund-alone", Attacks::Basic, |attack| Box::pin(insider::refund_alone(attack))),
    kind("guess-sms-code", Attacks::All, |attack| Box::pin(guesser::guess_sms_code(attack))),
    kind("spray-passwords", Attacks::All, |attack| Box::pin(guesser::spray_passwords(attack))),
    kind("guess-pins", Attacks::All, |attack| Box::pin(guesser::guess_pins(attack))),
    kind("guess-staff-password", Attacks::All, |attack| Box::pin(guesser::guess_staff_password(attack))),
    kind("replay-bank", Attacks::All, |attack| Box::pin(replayer::replay_bank(attack))),
    kind("open-phone-bill", Attacks::All, |attack| Box::pin(agent::open_phone_bill(attack))),
    kind("pay-out-alone", Attacks::All, |attack| Box::pin(insider::pay_out_alone(attack))),
    kind("former-owner", Attacks::All, |attack| Box::pin(former_owner::use_old_credentials(attack))),
    kind("reset-as-stranger", Attacks::Takeover, |attack| Box::pin(takeover::call_as_stranger(attack))),
    kind("reset-with-stolen-phone", Attacks::Takeover, |attack| Box::pin(takeover::use_stolen_phone(attack))),
    kind("reset-after-sim-swap", Attacks::Takeover, |attack| Box::pin(takeover::swap_sim(attack))),
    kind("reset-alone", Attacks::Takeover, |attack| Box::pin(takeover::reset_alone(attack))),
    kind("honest-reset", Attacks::Takeover, |attack| Box::pin(owner::recover_from_loss(attack))),
    kind("honest-unlock", Attacks::Takeover, |attack| Box::pin(owner::have_password_unlocked(attack))),
    kind("honest-self-service", Attacks::Takeover, |attack| Box::pin(owner::use_self_service(attack))),
];

/// The attacks of a run, before they start.
#[derive(Default)]
pub(crate) struct Attackers(Vec<(Attack, Script)>);

impl Attackers {
    /// Picks the province to attack and the victims' numbers. There are no attacks in a scenario with day cuts, which
    /// reset the daily limits, or without a subscriber who has a wallet on this platform.
    ///
    /// # Errors
    /// Returns an error if the staff user under attack cannot be enrolled.
    pub(crate) async fn prepare(
        session: &ApiSession,
        fixtures: &Fixtures,
        scenario: &Scenario,
    ) -> Result<Self, String> {
        let (country, set) = (session.country(), scenario.workload.attacks);
        let mut homes: Vec<ProvinceId> = fixtures.subscribers.iter().map(|subscriber| subscriber.home).collect();
        homes.retain(|home| !country.plan().upp_accounts.contains(home));
        if set == Attacks::None || homes.is_empty() || !scenario.midnights_ms().is_empty() {
            return Ok(Self::default());
        }
        let home = *country.random().named("attackers").pick(&homes);
        let recovery_code = if set == Attacks::All { Some(guesser::enrol_user(country, home).await?) } else { None };
        let product = fixtures.products.iter().find(|product| product.province == home);
        let product = product.expect("every province has products").product.clone();
        let target = Arc::new(Target { session: session.clone(), home, product, recovery_code });

        // New number plans move the prefix of the last subscriber.
        let last = fixtures.subscribers.iter().rfind(|subscriber| subscriber.home == home).expect("it is a home");
        let mut numbers = subscribers_of(&number_plan(), home)
            .skip(FIRST_NUMBER)
            .filter(|number| !last.msisdn.starts_with(&number.prefix().to_string()));
        let mut attacks = Vec::new();
        for kind in KINDS.iter().filter(|kind| set.includes(kind.set)) {
            let numbers = numbers.by_ref().take(NUMBERS_PER_ATTACK).collect();
            attacks.push((Attack::new(kind.name, target.clone(), numbers), kind.script));
        }
        Ok(Self(attacks))
    }

    /// Starts each attack at a random time in the first half of the workload. An attack is one turn, which `shrink` can omit.
    pub(crate) fn start(self, workload: &Workload, tasks: &mut JoinSet<()>) {
        for (attack, script) in self.0 {
            let turn = format!("{ATTACK_PREFIX}{}", attack.name);
            if workload.only.as_ref().is_some_and(|only| !only.contains(&turn)) {
                continue;
            }
            attack.country().tally().require(&turn);
            attack.target.session.update_log(|reported| reported.turns.extend([turn.clone()]));
            let delay = Duration::from_millis(attack.random.between(0, START_MAX_MS.min(workload.seconds * 500)));
            tasks.spawn(async move {
                attack.country().clock().sleep(delay).await;
                if script(&attack).await.is_some() {
                    attack.country().tally().cover(&turn);
                }
            });
        }
    }
}
