//! No effect precedes its commit: every SMS and webhook belongs to an effect that some replica has applied.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::{Effect, EffectId, Msisdn, ProvinceId};
use mpss_gateways::sp::WebhookKind;

use super::{Observation, Property};
use crate::external::SMS_SIGNATURE;

#[derive(Default)]
pub(super) struct AfterCommit {
    last: BTreeMap<ProvinceId, EffectId>,
    sms_ids: BTreeSet<String>,
    /// Recipient and text of each SMS.
    contents: BTreeSet<(Msisdn, String)>,
    deliveries: BTreeSet<String>,
    cancellations: BTreeSet<String>,
}

impl Property for AfterCommit {
    fn name(&self) -> &'static str {
        "effects come after commit"
    }

    fn clause(&self) -> &'static str {
        "source §5.3: debit first, then notify the SP"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        match seen {
            Observation::Applied { province, entry, first: true, .. } => {
                let last = self.last.entry(*province).or_default();
                for row in entry.state.effects_from(EffectId(last.0 + 1)) {
                    *last = row.id;
                    match &row.effect {
                        Effect::Sms { to, language, content } => {
                            self.sms_ids.insert(format!("{province}-{}", row.id.0));
                            self.contents.insert((*to, content.render_signed(*language, SMS_SIGNATURE)));
                        }
                        Effect::DeliveryWebhook { order, .. } => drop(self.deliveries.insert(order.to_string())),
                        Effect::CancelWebhook { order, .. } => drop(self.cancellations.insert(order.to_string())),
                        _ => {}
                    }
                }
                Vec::new()
            }
            Observation::SmsSubmitted { message_id } if !self.sms_ids.contains(*message_id) => {
                vec![format!("SMS {message_id} was sent, and no replica has applied it")]
            }
            Observation::SmsDelivered { to, text: content }
                if !self.contents.contains(&(*to, (*content).to_owned())) =>
            {
                vec![format!("{to} received {content:?}, and no replica has applied it")]
            }
            Observation::WebhookReceived { webhook } => {
                let known = match webhook.kind {
                    WebhookKind::Deliver => &self.deliveries,
                    WebhookKind::Cancel => &self.cancellations,
                };
                let known = known.contains(&webhook.order_id);
                let what = || {
                    format!(
                        "webhook {:?} of {} was sent, and no replica has applied it",
                        webhook.kind, webhook.order_id
                    )
                };
                (!known).then(what).into_iter().collect()
            }
            _ => Vec::new(),
        }
    }
}
