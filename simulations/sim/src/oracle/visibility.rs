//! Products are sold only within their scope: local products to a province's own subscribers, roaming products to
//! current visitors, national products to all.

use mpss_domain::command;
use mpss_domain::{Command, Outcome, ProvinceId, Scope};

use super::{Observation, Property};

#[derive(Default)]
pub(super) struct Visibility;

fn is_for(scope: Scope, seller: ProvinceId, home: ProvinceId, location: ProvinceId) -> bool {
    match scope {
        Scope::National => true,
        Scope::Local => home == seller,
        Scope::Roaming => home != seller && location == seller,
    }
}

impl Property for Visibility {
    fn name(&self) -> &'static str {
        "products are sold within their scope"
    }

    fn clause(&self) -> &'static str {
        "source §4.2: who may see and buy"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            if reply.replayed {
                continue;
            }
            let (scope, seller, home, location) = match (&command.command, &reply.outcome) {
                (Command::PlaceOrder(command::Purchase { home, location, product, .. }), Outcome::Order(_)) => {
                    let Some(product) = entry.state.product(*product) else { continue };
                    (product.terms().scope, *province, *home, *location)
                }
                (Command::Pay(request), Outcome::Paid(_) | Outcome::StepUpRequested(_)) => {
                    (request.scope, request.serving, *province, request.location)
                }
                _ => continue,
            };
            if !is_for(scope, seller, home, location) {
                violations.push(format!(
                    "{province}: a {scope:?} product of {seller} was sold to a subscriber of {home} in {location}: {:?}",
                    reply.outcome
                ));
            }
        }
        violations
    }
}
