//! 银行资料变更: the bank says that a bound card was replaced, or that its mode changed (product §2, §5; source §5.1).
//!
//! ```text
//!  waiting   the binding carries the new card; where its last four digits are others the subscriber is asked
//!            anew, with a new code: what is confirmed is the card that the text names
//!  active    the account stands on the new card for whatever begins from then on; what has begun ends on the
//!            card it began with, and what is given back later goes to the card of then
//! ```

use crate::accounts::movement;
use crate::base::ids::BindingId;
use crate::base::refusal::Refusal;
use crate::rails::binding;
use crate::rails::funding::{BindingStatus, Card, FundingSource};
use crate::sms;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// 银行资料变更, card replacement: a bank puts another card in the place of a bound one. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangeCard {
    /// The binding to change.
    pub binding: BindingId,
    /// The card that replaces the bound one.
    pub card: Card,
    /// The confirmation code if the subscriber is asked anew: six digits, drawn by whoever proposes.
    pub code: u32,
}

/// The bank puts another card in the place of a bound one. The same card again changes nothing.
///
/// # Errors
/// In this order: [`Refusal::BindingNotFound`]; [`Refusal::BindingEnded`].
pub(crate) fn change_card(
    state: &mut State,
    &ChangeCard { binding: id, ref card, code }: &ChangeCard,
) -> Result<Outcome, Refusal> {
    let binding = state.binding(id).ok_or(Refusal::BindingNotFound)?;
    let (status, msisdn) = (binding.status, binding.msisdn);
    if matches!(status, BindingStatus::Refused | BindingStatus::Lapsed | BindingStatus::Ended) {
        return Err(Refusal::BindingEnded);
    }
    if binding.card == *card {
        return Ok(Outcome::Binding(id));
    }

    // From here it must succeed.
    let named_before = binding.card.last_four == card.last_four;
    let row = state.rails.bindings.get_mut(&id).expect("just found");
    row.card = card.clone();
    if status == BindingStatus::Waiting && !named_before {
        row.code = code % 1_000_000;
    }
    state.entry.digest.feed(row);
    match status {
        BindingStatus::Active(account) => {
            let link = state.rails.links.get_mut(&account).expect("an account on a card has a link");
            link.means = FundingSource::Card(Box::new(card.clone()));
            state.entry.digest.feed(link);
            movement::record_change(state, account, AccountChange::CardChanged);
            sms::tell::tell(state, msisdn, SmsText::CardChanged { last_four: card.last_four.clone() });
        }
        _ if named_before => {}
        _ => binding::ask_to_confirm(state, id),
    }
    Ok(Outcome::Binding(id))
}
