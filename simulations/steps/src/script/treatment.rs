//! Adapts a script to a test bed that cannot perform every step, such as a deployed nation.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::ProvinceId;

use super::Script;
use super::keywords::{Class, Kind, Type};
use super::step::{self, Step};
use crate::result::{CaseKind, DEPENDS_ON};
use crate::test_bed::Sp;

/// What the interpreter does with a step.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Treatment {
    /// It performs the step.
    #[default]
    Perform,
    /// It sends no request, because the state that the step prepares exists. The text says which.
    Given(Given, String),
    /// It skips the step, which cannot be performed for this reason.
    Skip(String),
}

/// The existing state that takes the place of a step's result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Given {
    /// The SP of `admit`. The test bed has its keys.
    Sp(Sp),
    /// The id of the account of `open` or `confirm-card`.
    Account(String),
    /// The card of `bind`, the balance of `top-up`, or the location of `travel`.
    State,
}

impl Script {
    /// Returns all steps in order, each with the kind of its case.
    pub fn steps_mut(&mut self) -> impl Iterator<Item = (CaseKind, &mut Step)> {
        self.cases.iter_mut().flat_map(|case| {
            let kind = case.kind;
            case.steps.iter_mut().map(move |step| (kind, step))
        })
    }

    /// Makes the steps use another province in place of each key of `substitutes`. Their text does not change.
    pub fn substitute_provinces(&mut self, substitutes: &BTreeMap<ProvinceId, ProvinceId>) {
        for province in &mut self.provinces {
            *province = substitutes.get(province).copied().unwrap_or(*province);
        }
        for (_, step) in self.steps_mut() {
            for (key, of) in step.usage.keys() {
                if matches!(of, Type::Province | Type::Home | Type::LedgerAccount)
                    && let Some(value) = step.values.get_mut(key)
                {
                    let start = if value.starts_with("due_") { value.find(':').map_or(0, |at| at + 1) } else { 0 };
                    if let Some(other) = value[start..].parse().ok().and_then(|code| substitutes.get(&code)) {
                        value.replace_range(start.., &other.to_string());
                    }
                }
            }
        }
    }

    /// Skips every step whose result may depend on a skipped one.
    ///
    /// A step depends on the names in it, and on those in the steps that define them: an order on its buyer, its
    /// product and that product's SP. A skipped assertion affects no step, and a skipped fault affects all later ones.
    /// If nothing is left to test, the set-up is skipped too, because it would move money for nothing.
    pub fn skip_dependents(&mut self) {
        self.propagate_skips();
        let cases = self.cases.iter().filter(|case| case.kind != CaseKind::SetUp || self.cases.len() == 1);
        let is_test = |step: &Step| step.treatment == Treatment::Perform && step.usage.class != Class::Control;
        let first_skip =
            self.steps().map(|step| &step.treatment).find(|treatment| matches!(treatment, Treatment::Skip(_)));
        if let Some(skip) = first_skip.cloned().filter(|_| !cases.flat_map(|case| &case.steps).any(is_test)) {
            for (_, step) in self.steps_mut().filter(|(_, step)| !matches!(step.treatment, Treatment::Skip(_))) {
                step.treatment = skip.clone();
            }
        }
    }

    fn propagate_skips(&mut self) {
        let mut definitions = BTreeMap::<String, (Kind, BTreeSet<String>)>::new();
        // The line and the reason of the first cause, for each affected name and for all steps.
        let mut affected = BTreeMap::<String, (usize, String)>::new();
        let mut affects_all = None;
        for (_, step) in self.steps_mut() {
            let mut names = step.names();
            let inherited = names.iter().filter_map(|name| definitions.get(name)).flat_map(|(_, more)| more.clone());
            names.extend(inherited.collect::<Vec<_>>());
            if let Some(&(Type::New(kind) | Type::NewOrKnown(kind))) = step.usage.arguments.first() {
                definitions.entry(step.name().to_owned()).or_insert((kind, names.clone()));
            }

            let earlier = names.iter().filter_map(|name| affected.get(name)).chain(&affects_all).min().cloned();
            let cause = match (earlier, &step.treatment) {
                (Some((line, reason)), _) => {
                    step.treatment = Treatment::Skip(format!("{DEPENDS_ON}{line}: {reason}"));
                    (line, reason)
                }
                (None, Treatment::Skip(reason)) => (step.line, reason.clone()),
                (None, _) => continue,
            };
            if step.usage.class == Class::Assertion {
                continue;
            }
            let is_about_name =
                matches!(step.keyword(), "subscriber" | "travel" | "behave" | "card" | "line" | "upp-open");
            if names.is_empty() || (step.usage.class == Class::Control && !is_about_name) {
                affects_all.get_or_insert(cause);
                continue;
            }
            for name in names {
                // A purchase changes neither its product nor anything that a step reads of its SP.
                let is_changed = match definitions.get(&name) {
                    _ if name == step.name() => true,
                    Some((Kind::Product, _)) => false,
                    Some((Kind::Sp, _)) => step.keyword() == "award",
                    _ => true,
                };
                if is_changed {
                    affected.entry(name).or_insert_with(|| cause.clone());
                }
            }
        }
    }
}

impl Step {
    /// Returns the names that the step defines or mentions.
    #[must_use]
    pub fn names(&self) -> BTreeSet<String> {
        let arguments = self.usage.arguments.iter().copied().zip(self.arguments.iter().map(String::as_str));
        let values = self.usage.keys().filter_map(|(key, of)| Some((of, self.get(key)?)));
        let mut names = BTreeSet::new();
        for (of, value) in arguments.chain(values) {
            match of {
                Type::Name(_) | Type::New(_) | Type::NewOrKnown(_) => names.extend([value]),
                Type::Template => names.extend(step::placeholders(value)),
                _ => {}
            }
        }
        names.into_iter().filter(|name| *name != super::PASSWORD_PLACEHOLDER).map(str::to_owned).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Topology;

    const STEPS: &str = "admit shop in=44
        upload tea sp=shop price=3.00 scope=roaming
        open alice in=44
        open bob in=51
        behave shop refuses
        order o1 buyer=alice product=tea
        see-sms alice \"{o1}\"
        account alice balance=0.00
        order o2 buyer=bob product=tea
        cut 51
        see-posting o2 in=51 debit=wallets credit=due_to:44 amount=3.00
        account bob balance=0.00";

    fn province(code: &str) -> ProvinceId {
        code.parse().expect("a province")
    }

    fn script() -> Script {
        let topology = Topology { provinces: vec![province("44"), province("51")], replicas: 3, seconds: None };
        Script::parse(STEPS, 1, &topology).expect("valid steps")
    }

    #[test]
    fn skipped_step_skips_exactly_the_steps_that_depend_on_it() {
        let expected: [(usize, &[usize]); 5] =
            [(7, &[7]), (6, &[6, 7, 8]), (4, &[4, 9, 11, 12]), (5, &[5, 6, 7, 8, 9, 11, 12]), (10, &[10, 11, 12])];
        for (line, lines) in expected {
            let mut script = script();
            script.steps_mut().nth(line - 1).expect("a step").1.treatment = Treatment::Skip("why".to_owned());
            script.skip_dependents();
            let skipped: Vec<_> = script.steps().filter(|step| step.treatment != Treatment::Perform).collect();
            assert_eq!(skipped.iter().map(|step| step.line).collect::<Vec<_>>(), lines);
            let dependent = Treatment::Skip(format!("depends on line {line}: why"));
            assert!(skipped[1..].iter().all(|step| step.treatment == dependent), "{skipped:?}");
        }
    }

    #[test]
    fn set_up_is_skipped_if_no_case_can_be_performed() {
        let mut script = crate::flow("6.5.2").expect("a flow").script().expect("valid steps");
        let skip = Treatment::Skip("why".to_owned());
        script.steps_mut().find(|(_, step)| step.keyword() == "travel").expect("the step").1.treatment = skip;
        script.skip_dependents();
        assert!(script.steps().all(|step| matches!(step.treatment, Treatment::Skip(_))));
    }

    #[test]
    fn provinces_are_substituted_at_once_in_keys_and_ledger_accounts() {
        let mut script = script();
        script.substitute_provinces(&[(province("44"), province("51")), (province("51"), province("11"))].into());
        assert_eq!(script.provinces(), [province("51"), province("11")]);
        let posting = script.steps().find(|step| step.keyword() == "see-posting").expect("the step");
        assert_eq!(["in", "debit", "credit"].map(|key| posting.value(key)), ["11", "wallets", "due_to:51"]);
    }
}
