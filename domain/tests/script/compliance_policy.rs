//! Script steps for the policy as a whole.
//!
//! ```text
//! policy-set step_up.enabled=true [after=1h] [version=2]   changes keys, at once or later, optionally of that version
//! policy-publish bills.known_for_ms=1000 [after=1h]        at the national platform
//! policy-cancel 1                                          the scheduled change with this number
//! policy-receive bills.known_for_ms=1000 id=1 [after=1h]   the platform's list has one publication; without keys, none
//! policy-receive more bills.known_for_ms=1000 id=2         the list has one more
//! see-policies bills.known_for_ms=1000 version=2 scheduled=0 dropped=1
//! ```

use mpss_domain::nation::Publication;
use mpss_domain::policy::{ApplyPolicy, CancelPolicyChange, PolicyPublication, PolicySetting, PolicyValue};
use mpss_domain::{Command, LogTime};

use super::Runner;
use super::step::{ScriptStep, duration_ms, same};

/// Returns the values of a step whose keys are those of the policy.
fn settings(step: &ScriptStep<'_>) -> Vec<PolicySetting> {
    let values = step.values.iter().filter(|(key, _)| key.contains('.'));
    values.map(|(key, value)| PolicySetting { key: (*key).to_owned(), value: PolicyValue::from_short(value) }).collect()
}

fn number(text: &str) -> Result<u32, String> {
    text.parse().map_err(|_| format!("{text} is not a number"))
}

impl Runner {
    pub(super) fn policy_file_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let active_from = step.get("after").map(duration_ms).transpose()?.map(|ms| self.at.plus_ms(ms));
        Ok(match step.keyword {
            "policy-cancel" => {
                Command::CancelPolicyChange(CancelPolicyChange { number: number(step.name(0)?)?.into() })
            }
            "policy-receive" => {
                let id = LogTime(step.need("id")?.parse().map_err(|_| "id is a number")?);
                let row = PolicyPublication { id, active_from: active_from.unwrap_or(id), settings: settings(step) };
                let mut list = self.state.policy_rows().publications.clone();
                list.retain(|_| step.names.contains(&"more"));
                list.extend((!row.settings.is_empty()).then_some(row));
                self.page_of(vec![Publication::Policies(list)])
            }
            keyword => Command::ApplyPolicy(Box::new(ApplyPolicy {
                settings: settings(step),
                based_on: step.get("version").map(number).transpose()?,
                active_from,
                publish: keyword == "policy-publish",
            })),
        })
    }

    pub(super) fn see_policies(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let (keys, rows) = (self.state.policies().keys(), self.state.policy_rows());
        for (&field, &expected) in &step.values {
            let is = match field {
                "version" => self.state.policy_version().to_string(),
                "scheduled" => rows.scheduled.len().to_string(),
                "published" => rows.publications.len().to_string(),
                "differing" => self.state.keys_unlike_publications().len().to_string(),
                "alarms" => self.state.nation_alarms(self.at).len().to_string(),
                "dropped" => rows.dropped.as_ref().map_or(0, |row| row.number).to_string(),
                _ => keys.iter().find(|row| row.key == field).ok_or("there is no such key")?.value.plain(),
            };
            same(field, is.as_str(), expected)?;
        }
        Ok(())
    }
}
