//! The history of an SP's supervision, and the notices to the SP.

use crate::base::ids::{Msisdn, SpId, WorkOrderId};
use crate::compliance::merchants::{HISTORY_MAX, MerchantNotice, Supervision, SupervisionEntry, SupervisionEvent};
use crate::sms::merchants::MerchantSms;
use crate::sms::notify::notify_number;
use crate::sms::templates::SmsContent;
use crate::sps::events::SpEvent;
use crate::sps::events::notify::publish_sp_event;
use crate::state::State;

impl State {
    /// Returns the latest events of an SP's supervision, oldest first.
    #[must_use]
    pub fn supervision_history(&self, sp: SpId) -> &[SupervisionEntry] {
        self.compliance.merchants.by_sp.get(&sp).map_or(&[], |row| row.history.as_slice())
    }
}

/// Returns an SP's row, and creates it if necessary.
pub(super) fn row_mut(state: &mut State, sp: SpId) -> &mut Supervision {
    state.compliance.merchants.by_sp.get_or_insert_with(sp, Supervision::default)
}

/// Appends an entry. `note` is the text of the acting staff user.
pub(super) fn append(
    state: &mut State,
    sp: SpId,
    event: SupervisionEvent,
    note: Option<&str>,
    case: Option<WorkOrderId>,
) {
    let note = note.map(|text| (state.entry.actor_name(), text.to_owned()));
    let entry = SupervisionEntry { at: state.now, event, grade: state.grade_of(sp), note, case };
    state.entry.digest.feed(&(sp, &entry));
    let history = &mut row_mut(state, sp).history;
    if history.len() == HISTORY_MAX {
        history.remove(0);
    }
    history.push(entry);
}

/// Publishes a notice in the SP's events, and sends it to the SP's contact if that has a mobile number.
pub(super) fn notify(state: &mut State, sp: SpId, notice: MerchantNotice) {
    publish_sp_event(state, sp, SpEvent::Notice(notice));
    let Some(application) = state.application_of(sp) else { return };
    let Some(contact) = Msisdn::parse_lenient(&application.contact.phone) else { return };
    let sms = MerchantSms { name: application.name.clone(), notice };
    notify_number(state, contact, SmsContent::Merchant(Box::new(sms)));
}
