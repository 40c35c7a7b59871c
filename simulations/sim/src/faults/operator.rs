//! Operator actions during a run: machine replacement, rolling upgrade, leadership transfer, number plan updates and
//! number portability.

use std::time::Duration;

use mpss_client::OpenAccountRequest;
use mpss_client::number_plan::upload_port_file;
use mpss_client::{Request, endpoints};
use mpss_domain::number_plan::NumberRange;
use mpss_domain::{Msisdn, NumberPlan, ProvinceId, StateVersion};
use mpss_routing::plan_file::{PORTS_HEADER, render_plan};
use mpss_routing::subscribers_of;
use mpss_runtime::Clock;

use super::{Injector, Supervisor};
use crate::country::{Country, province_of};
use crate::scenario::{FaultKind, Injection, Target};
use crate::workload::PASSWORD;
use crate::workload::{ApiSession, ClientRequest, ClientResponse};

/// Time after which the operator gives up. Faults have ended long before.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(180);
/// Interval between attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// Timeout for all attempts of one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Number of blocks without subscribers that a plan takes from each province.
const EMPTY_BLOCKS: usize = 6;

impl Injector {
    pub(super) async fn run_operator_action(&mut self, injection: &Injection) {
        match (injection.kind, &injection.target) {
            (FaultKind::MachineReplaced, _) => {
                let Some(name) = self.machine(&injection.target) else { return self.skip(injection) };
                if province_of(&name).is_none_or(|province| !self.supervisor.may_lose(province, &name)) {
                    return self.skip(injection);
                }
                let span = self.begin_span(injection, &name, "");
                Box::pin(self.lose_and_replace(&name, injection.lasts_ms)).await;
                self.end_span(span);
            }
            (FaultKind::ProvinceReplaced, Target::Province(province)) => {
                if self.country.plan().replicas < 3 {
                    return self.skip(injection);
                }
                let span = self.begin_span(injection, &province.to_string(), "");
                let mut replaced = 0;
                for name in self.country.names_of(*province) {
                    if self.wait_until_it_may_be_lost(*province, &name).await {
                        Box::pin(self.lose_and_replace(&name, injection.lasts_ms)).await;
                        replaced += 1;
                    }
                }
                if replaced == self.country.plan().replicas {
                    self.country.tally().cover("province replaced machine by machine");
                }
                self.end_span(span);
            }
            (FaultKind::LeadershipHandedOver, Target::Province(province)) => {
                self.transfer_leadership(injection, *province).await
            }
            (FaultKind::RollingUpgrade, Target::Province(province)) => self.upgrade(injection, *province).await,
            (FaultKind::PortedNumber, Target::Province(province)) => self.port(injection, *province).await,
            _ => self.install_plan(injection).await,
        }
    }

    async fn wait_until_it_may_be_lost(&self, province: ProvinceId, name: &str) -> bool {
        let clock = self.country.clock().clone();
        let until = clock.monotonic() + OPERATOR_TIMEOUT;
        while clock.monotonic() < until {
            if self.supervisor.may_lose(province, name) {
                return true;
            }
            clock.sleep(RETRY_INTERVAL).await;
        }
        false
    }

    async fn lose_and_replace(&mut self, name: &str, down_ms: u64) {
        self.supervisor.mark_lost(name);
        self.country.crash(name, mpss_runtime::memory::Crash::Lost);
        self.wait(down_ms).await;
        Box::pin(replace(&self.country, &self.session, &self.supervisor, name)).await;
    }

    async fn transfer_leadership(&mut self, injection: &Injection, province: ProvinceId) {
        let Some(leader) = self.country.leader(province) else { return self.skip(injection) };
        let numbers = self.country.names_of(province).into_iter().filter(|name| *name != leader);
        let numbers: Vec<u64> = numbers.map(|name| self.country.number_of(&name)).collect();
        if numbers.is_empty() {
            return self.skip(injection);
        }
        let to = *self.random.pick(&numbers);
        let span = self.begin_span(injection, &leader, format!("to replica {to}"));
        let transfer = endpoints::transfer_leadership(to);
        change_group(&self.session, province, &format!("hand-{province}-{}", injection.at_ms), &transfer).await;
        self.end_span(span);
    }

    /// Upgrades the machines of a province one at a time: graceful stop, newest binary, start. Replicas that are lost
    /// meanwhile return with the new binary.
    async fn upgrade(&mut self, injection: &Injection, province: ProvinceId) {
        let names = self.country.names_of(province);
        if names.iter().all(|name| self.country.has_newest_binary(name)) {
            return self.skip(injection);
        }
        let span = self.begin_span(injection, &province.to_string(), "");
        for name in &names {
            if self.country.has_newest_binary(name) {
                continue;
            }
            self.country.install_newest_binary(name);
            self.country.trace().log(format!("{name} gets the newest binary"));
            // A process that is starting or stopping cannot be stopped yet. One that is down will start with the new
            // binary.
            while self.country.runs_older_binary(name) {
                if self.country.stop(name).await {
                    self.supervisor.restart(name, self.country.generation(name)).await;
                } else {
                    self.country.clock().sleep(RETRY_INTERVAL).await;
                }
            }
            let before = self.decided_by_old_rules(province);
            self.wait(injection.lasts_ms).await;
            let mixed =
                names.iter().any(|name| self.country.runs_older_binary(name) || !self.country.has_newest_binary(name));
            if mixed && before.is_some() && self.decided_by_old_rules(province) > before {
                self.country.tally().cover("mixed binaries applied the old state version");
            }
        }
        self.end_span(span);
    }

    /// Returns the province's last applied index, or `None` if it has no leader or is at the newest state version.
    fn decided_by_old_rules(&self, province: ProvinceId) -> Option<u64> {
        let leader = self.country.leader(province)?;
        let (version, index) = self.country.read(&leader, |state| (state.version(), state.index()))?;
        (version < StateVersion::NEWEST).then_some(index)
    }

    async fn port(&mut self, injection: &Injection, province: ProvinceId) {
        // No workload uses this number. Its block is that of a subscriber, so it does not move.
        let first = subscribers_of(&crate::country::number_plan(), province).next();
        let Some(msisdn) = first.and_then(|first| Msisdn::new(first.number() ^ 1)) else { return self.skip(injection) };
        let span = self.begin_span(injection, &msisdn.to_string(), "");
        for operator in ["china-mobile", "china-telecom"] {
            let file = upload_port_file(format!("{PORTS_HEADER}\n{msisdn},{operator},2020-01-01\n").into_bytes());
            let key = format!("port-{operator}-{}", injection.at_ms);
            self.session.send(&ClientRequest::new("operator", "port_number", province, &key, &file)).await;
            self.wait(injection.lasts_ms / 2).await;
            let sign_in = endpoints::create_session(&msisdn.to_string(), PASSWORD);
            self.session
                .send(&ClientRequest::new("operator", "port_number", province, &format!("{key}-in"), &sign_in))
                .await;
        }
        self.end_span(span);
    }

    /// Publishes a plan that gives the next province one block with a subscriber and some empty ones. Meanwhile it opens
    /// accounts in those, so that some openings precede the release of their block and others follow it.
    async fn install_plan(&mut self, injection: &Injection) {
        let leader = self.country.leader(ProvinceId::NATIONAL);
        let epoch = leader.and_then(|leader| self.country.read(&leader, |state| state.plan().epoch + 1));
        let Some(epoch) = epoch else { return self.skip(injection) };
        let original = crate::country::number_plan();
        let mut moved = Vec::new();
        let mut newcomers = Vec::new();
        for (subscriber, next) in self.subscribers.iter().zip(self.subscribers.iter().cycle().skip(1)) {
            // Workloads take their numbers from the other end.
            let numbers = subscribers_of(&original, subscriber.home);
            let unused = (0..numbers.numbers()).rev().skip(epoch as usize * EMPTY_BLOCKS).take(EMPTY_BLOCKS);
            let unused: Vec<Msisdn> = unused.filter_map(|position| numbers.at(position)).collect();
            let leaving = unused.iter().copied().chain(subscriber.msisdn.parse());
            moved.extend(leaving.map(|msisdn| (msisdn.prefix(), next.home)));
            newcomers.push((subscriber.home, unused));
        }
        let span = self.begin_span(injection, "all", format!("epoch {epoch}, {} blocks", moved.len()));
        let install = endpoints::install_number_plan(epoch, render_plan(&with_moved(original, moved)));
        let key = format!("plan-{epoch}-{}", injection.at_ms);
        let session = &self.session;
        let country = &self.country;
        let install = ClientRequest::new("operator", "new_plan", ProvinceId::NATIONAL, &key, &install);
        let openings = newcomers.into_iter().map(|(home, numbers)| async move {
            for (nth, msisdn) in numbers.iter().map(Msisdn::to_string).enumerate() {
                if nth == EMPTY_BLOCKS / 2 {
                    until_epoch(country, home, epoch).await;
                }
                let open = endpoints::open_account(&OpenAccountRequest::new(&msisdn, "virtual", PASSWORD));
                let request =
                    ClientRequest::new("operator", "open_in_moving_block", home, &format!("open-{msisdn}"), &open);
                // A retry could follow the block to its new home, and get another response there.
                session.send_with_timeout(&request, REQUEST_TIMEOUT).await;
            }
        });
        futures::future::join(session.send(&install), futures::future::join_all(openings)).await;
        self.wait(injection.lasts_ms).await;
        self.end_span(span);
    }
}

/// Waits up to two seconds until a province has the plan `epoch`. Its released blocks are then closed, but not moved yet.
async fn until_epoch(country: &Country, province: ProvinceId, epoch: u64) {
    for _ in 0..1_000 {
        if country.leader(province).and_then(|leader| country.read(&leader, |state| state.plan().epoch)) >= Some(epoch)
        {
            return;
        }
        country.clock().sleep(Duration::from_millis(2)).await;
    }
}

/// Replaces a machine: starts a new replica, adds it as a learner, and makes it a voter instead of the old one.
pub(super) async fn replace(country: &Country, session: &ApiSession, supervisor: &Supervisor, name: &str) {
    let Some(province) = province_of(name) else { return };
    supervisor.mark_lost(name);
    let old = country.number_of(name);
    country.crash(name, mpss_runtime::memory::Crash::Lost);
    let new = country.replace(name);
    supervisor.clear_disk_errors(name);
    country.trace().log(format!("{name} is replaced by replica {new} instead of {old}"));
    let generation = country.generation(name);
    supervisor.restart(name, generation).await;
    let add = endpoints::add_learner(new, &format!("{name}:82"), &format!("http://{name}:80"));
    let clock = country.clock();
    let until = clock.monotonic() + OPERATOR_TIMEOUT;
    let mut attempt = 0;
    while clock.monotonic() < until {
        attempt += 1;
        let key = |what: &str| format!("{what}-{name}-{new}-{attempt}");
        // Retrying is safe, because each request states the desired membership.
        let added = change_group(session, province, &key("add"), &add).await;
        if added.is_some_and(|response| response.is_success())
            && let Some(voters) = voters_without(session, province, old, new).await
        {
            let changed =
                change_group(session, province, &key("voters"), &endpoints::change_voters(voters, None).cast()).await;
            if changed.is_some_and(|response| response.is_success()) {
                country.trace().log(format!("replica {new} votes on {name}"));
                country.tally().cover("group changed under faults");
                country.tally().count("machines replaced");
                supervisor.mark_replaced(name);
                return;
            }
        }
        clock.sleep(RETRY_INTERVAL).await;
    }
    let what = format!("{name}: replica {new} could not replace {old} in {OPERATOR_TIMEOUT:?}");
    country.oracles().report_violation(
        "a lost machine can be replaced",
        "docs/operator/operate.md: replace a dead node",
        what,
    );
}

async fn voters_without(session: &ApiSession, province: ProvinceId, old: u64, new: u64) -> Option<Vec<u64>> {
    let request = ClientRequest::new("operator", "show_cluster", province, "", &endpoints::cluster());
    let response = session.send_with_timeout(&request, REQUEST_TIMEOUT).await.filter(ClientResponse::is_success)?;
    let replicas = response.body["replicas"].as_array()?;
    let votes =
        replicas.iter().filter(|replica| replica["votes"] == true).filter_map(|replica| replica["node"].as_u64());
    let mut voters: Vec<u64> = votes.filter(|node| *node != old && *node != new).collect();
    voters.push(new);
    Some(voters)
}

async fn change_group(
    session: &ApiSession,
    province: ProvinceId,
    key: &str,
    change: &Request,
) -> Option<ClientResponse> {
    let request = ClientRequest::new("operator", "change_group", province, key, change);
    session.send_with_timeout(&request, REQUEST_TIMEOUT).await
}

/// Returns `plan` with each prefix in `moved` assigned to the given province.
fn with_moved(mut plan: NumberPlan, moved: Vec<(u32, ProvinceId)>) -> NumberPlan {
    for (prefix, province) in moved {
        let Some(index) = plan.ranges.iter().position(|range| range.first <= prefix && prefix <= range.last) else {
            continue;
        };
        let range = plan.ranges[index];
        let parts = [
            NumberRange { last: prefix.saturating_sub(1), ..range },
            NumberRange { first: prefix, last: prefix, province, ..range },
            NumberRange { first: prefix + 1, ..range },
        ];
        plan.ranges.splice(index..=index, parts.into_iter().filter(|part| part.first <= part.last));
    }
    plan
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moving_a_prefix_leaves_other_prefixes_unchanged() {
        let plan = crate::country::number_plan();
        let (guangdong, sichuan) = (ProvinceId::new(44).expect("44"), ProvinceId::new(51).expect("51"));
        let prefix = mpss_routing::subscribers_of(&plan, guangdong).next().expect("a subscriber").prefix();
        let moved = with_moved(plan.clone(), vec![(prefix, sichuan)]);
        let read = mpss_routing::parse_plan_bytes(render_plan(&moved).as_bytes(), 2).expect("a plan");
        let home = |plan: &NumberPlan, prefix: u32| {
            let number = Msisdn::new(u64::from(prefix) * 10_000 + 7).expect("a number");
            plan.lookup(number).map(|belonging| belonging.home)
        };
        assert_eq!((home(&plan, prefix), home(&read, prefix)), (Some(guangdong), Some(sichuan)));
        for other in (1_330_000..1_340_000).filter(|other| *other != prefix) {
            assert_eq!(home(&plan, other), home(&read, other), "{other}");
        }
    }
}
