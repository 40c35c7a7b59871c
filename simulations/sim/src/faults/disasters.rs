//! Bugs and disasters: a task that panics, a lost site, and a province that is restored from an old backup.

use std::time::Duration;

use mpss_core::context::Context;
use mpss_core::staff::built_in;
use mpss_domain::command::{DecideApproval, OpenProvince, RecoverUser};
use mpss_domain::staff::Actor;
use mpss_domain::{Command, CommandEnvelope, Outcome, ProvinceId};
use mpss_runtime::Clock;
use mpss_runtime::memory::Crash;
use mpss_runtime::supervision::TaskKind;

use super::{Injector, Supervisor, operator};
use crate::country::{Country, RestoredGroup};
use crate::oracle::recovery::RECOVERS;
use crate::scenario::{Injection, Target};

/// Number of sites. Three replicas are placed 1+1+1, and five 2+2+1.
const SITES: usize = 3;
/// Time that the operator gives one attempt to open a province, and the maximum number of attempts.
const OPENING_TIMEOUT: Duration = Duration::from_secs(3);
const OPENINGS_MAX: u32 = 100;
/// Pause before each attempt.
const OPENING_PAUSE: Duration = Duration::from_millis(500);

impl Injector {
    pub(super) fn panic_in_task(&self, injection: &Injection) {
        let Some((name, context)) =
            self.machine(&injection.target).and_then(|name| Some((name.clone(), self.country.context(&name)?)))
        else {
            return self.skip(injection);
        };
        let mut tasks = context.env.supervisor.tasks();
        tasks.retain(|task| task.kind != TaskKind::Short && task.running > 0);
        if tasks.is_empty() {
            return self.skip(injection);
        }
        let task = self.random.pick(&tasks);
        if task.kind == TaskKind::Essential {
            self.supervisor.expect_halt(&name);
        }
        if context.env.supervisor.inject_panic(task.branch, task.name) {
            self.end_span(self.begin_span(injection, &name, task.name));
        }
    }

    pub(super) async fn lose_site(&mut self, injection: &Injection) {
        let site = self.below(SITES as u64) as usize;
        let mut lost = Vec::new();
        for province in &self.country.plan().provinces {
            let names: Vec<_> = self.country.names_of(*province).into_iter().skip(site).step_by(SITES).collect();
            if names.iter().all(|name| self.supervisor.may_lose(*province, name)) {
                lost.push(names);
            }
        }
        if lost.is_empty() {
            return self.skip(injection);
        }
        let span = self.begin_span(injection, "all", lost.concat().join(" "));
        for name in lost.iter().flatten() {
            self.supervisor.mark_lost(name);
            self.country.crash(name, Crash::Lost);
        }
        self.wait(injection.lasts_ms).await;
        let Self { country, session, supervisor, .. } = &*self;
        let replace = async |names: &Vec<String>| {
            for name in names {
                Box::pin(operator::replace(country, session, supervisor, name)).await;
            }
        };
        let mut replacements = Vec::new();
        for names in &lost {
            replacements.push(replace(names));
        }
        futures::future::join_all(replacements).await;
        self.end_span(span);
    }

    pub(super) async fn restore(&mut self, injection: &Injection) {
        let Target::Province(province) = injection.target else { return self.skip(injection) };
        if !self.supervisor.begin_restore(province) {
            return self.skip(injection);
        }
        match Box::pin(self.country.restore_newest_backup(province)).await {
            Ok(Some(restored)) => {
                let span = self.begin_span(injection, &province.to_string(), format!("to entry {}", restored.entry));
                self.wait(injection.lasts_ms).await;
                Box::pin(self.supervisor.roll_back(&self.country, province, restored)).await;
                self.end_span(span);
            }
            Ok(None) => self.skip(injection),
            Err(error) => {
                self.country.oracles().report_violation(RECOVERS.0, RECOVERS.1, format!("{province}: {error}"))
            }
        }
        self.supervisor.end_restore(province);
    }
}

impl Supervisor {
    /// Replaces the group of a province by a restored one, and opens it, retrying through other faults.
    pub(crate) async fn roll_back(&self, country: &Country, province: ProvinceId, restored: RestoredGroup) {
        country.oracles().note_rollback(province);
        for (name, generation) in country.replace_group(province, restored) {
            self.restart(&name, generation).await;
        }
        let clock = country.clock();
        for _ in 0..OPENINGS_MAX {
            clock.sleep(OPENING_PAUSE).await;
            let Some(leader) = country.leader(province).and_then(|name| country.context(&name)) else {
                continue;
            };
            if !leader.is_closed() {
                return country.tally().count("provinces opened after a restore");
            }
            tokio::select! {
                biased;
                _ = Box::pin(open_as_two_operators(&leader)) => {}
                () = clock.sleep(OPENING_TIMEOUT) => {}
            }
        }
        country.oracles().report_violation(RECOVERS.0, RECOVERS.1, format!("{province} cannot be opened"));
    }
}

async fn open_as_two_operators(node: &Context) -> Option<()> {
    let [maker, checker] = ["wei", "yun"].map(built_in::name);
    for name in [maker, checker] {
        let mut invitation = [0; 32];
        node.env.random.fill(&mut invitation);
        let recovery = RecoverUser { name, node: node.number, invitation, salt: 0 };
        node.replica.propose(Command::RecoverUser(Box::new(recovery)).into()).await.ok()?;
    }
    let opening = Command::OpenProvince(OpenProvince { reason: "simulated".to_owned() });
    let reply = node.replica.propose(CommandEnvelope::staff(Actor::User(maker), opening)).await.ok()?;
    let Outcome::ApprovalPending(approval) = reply.outcome else { return None };
    let decision =
        Command::DecideApproval(Box::new(DecideApproval { approval, approved: true, reason: String::new() }));
    node.replica.propose(CommandEnvelope::staff(Actor::User(checker), decision)).await.ok().map(drop)
}
