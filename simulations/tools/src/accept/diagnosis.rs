//! Explains a failed step with what the nation knows about itself, and checks its books.

use std::time::Instant;

use mpss_cli::TrialBalance;
use mpss_client::endpoints;
use mpss_domain::staff::Permission;
use mpss_harness::launcher::Ledgers;
use mpss_steps::{Caller, RunResult, StepStatus};

use super::nation::{Nation, POLL_INTERVAL, items, text};
use super::plan::Plan;
use crate::demo::flows::differences;

/// The refusals that say that repeated runs have used up a limit of a test number.
const USED_UP: [&str; 4] = ["password_locked", "sms_limit_reached", "sms_codes_locked", "quota_exceeded"];

/// Adds the probable causes to the failed step of a run. If a test number has only used up a limit, that step and the
/// later ones are skipped instead.
pub(super) async fn explain(nation: &Nation, plan: &Plan, run: &mut RunResult) {
    let steps = run.cases.iter_mut().flat_map(|case| &mut case.steps);
    let mut steps = steps.skip_while(|step| step.status != StepStatus::Failed);
    let Some(failed) = steps.next() else { return };
    if let Some(code) = USED_UP.iter().find(|code| failed.actual.starts_with(&format!("refused {code}"))) {
        for step in std::iter::once(failed).chain(steps) {
            step.status = StepStatus::Skipped;
            step.actual = format!("a limit is used up ({code}); add test numbers, or repeat the run later");
        }
        return;
    }
    let uses_ismp =
        plan.active_steps().any(|step| step.keyword() == "travel" || step.get("kind") == Some("communication"));
    let uses_platform = plan.provinces().len() > 1;
    for code in plan.provinces() {
        let mut causes = Vec::new();
        if let Err(reason) = nation.environment.staff(code, Permission::GroupRead) {
            failed.actual.push_str(&format!("\n    no cause is looked for in province {code}, because {reason}"));
            continue;
        }
        let checklist = nation.read(code, "/v1/go-live").await.unwrap_or_default();
        for item in items(&checklist["missing"]) {
            let name = text(&item["name"]);
            if name == "sms" || (name == "ismp" && uses_ismp) || (name == "nation" && uses_platform) {
                causes.push(text(&item["description"]).to_owned());
            }
        }
        let topology = nation.read(code, "/v1/topology").await.unwrap_or_default();
        for link in items(&topology["links"]).filter(|link| link["state"] == "down") {
            causes.push(format!("The link of node {} to {} is down.", link["node"], text(&link["peer"])));
        }
        for cause in causes {
            failed.actual.push_str(&format!("\n    probable cause in province {code}: {cause}"));
        }
    }
}

/// Reads the trial balance of each province that has a user who may.
pub(super) async fn read_ledgers(nation: &Nation) -> Result<Ledgers, String> {
    let mut ledgers = Ledgers::default();
    for code in nation.provinces().filter(|code| nation.environment.staff(*code, Permission::BooksRead).is_ok()) {
        let response = nation.call(code, Caller::Staff, endpoints::trial_balance().cast()).await;
        let parsed = response.and_then(|response| response.parse().map_err(|error| error.to_string()));
        let books = TrialBalance::of(parsed.map_err(|reason| format!("the trial balance of {code}: {reason}"))?);
        ledgers.unbalanced.extend(books.unbalanced(code));
        ledgers.trial_balances.insert(code, books);
    }
    Ok(ledgers)
}

/// Checks that debits equal credits and, with `books = true`, that the run has changed no clearing difference. Returns
/// what holds, or the violations.
pub(super) async fn check_ledgers(nation: &Nation, earlier: &Ledgers) -> Result<String, String> {
    let deadline = Instant::now() + nation.step_timeout();
    loop {
        let ledgers = read_ledgers(nation).await?;
        let codes: Vec<_> = ledgers.trial_balances.keys().map(ToString::to_string).collect();
        let mut new_differences = differences(&ledgers);
        new_differences.retain(|difference| nation.environment.books && !differences(earlier).contains(difference));
        if !ledgers.unbalanced.is_empty() {
            return Err(ledgers.unbalanced.join("; "));
        } else if codes.is_empty() {
            return Ok("not checked: no user may read the trial balance".to_owned());
        } else if new_differences.is_empty() {
            let clearing = if nation.environment.books { "nets to zero as before" } else { "is not checked" };
            return Ok(format!("debits equal credits in {}; their clearing {clearing}", codes.join(", ")));
        } else if Instant::now() > deadline {
            return Err(new_differences.join("; "));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
