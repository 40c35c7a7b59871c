//! Rotation of the vault's key: a node opens each sealed value and seals it anew, and the log exchanges the bytes.

use serde::{Deserialize, Serialize};

use crate::accounting::PartyKey;
use crate::base::ids::{AccountId, BindingRequestId, Msisdn, ProductId, SpApplicationId, SpId, SpKeyId, TopUpId};
use crate::fulfilment::pin_cards::card::{CardNumber, CardSerial};
use crate::sps::keys::SpKeyMaterial;
use crate::state::State;
use crate::state::outcome::Outcome;

/// The row of a sealed value, with what it is sealed for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum SealedPlace {
    /// The PIN of a card in the vault.
    Card(CardSerial, ProductId, CardNumber),
    /// The PIN of a recharge card that is being checked.
    Recharge(TopUpId, AccountId),
    /// The number of a bank card that is being linked.
    Binding(BindingRequestId, Msisdn),
    /// The settlement account of the SP of this name.
    BankAccount(SpApplicationId, String),
    /// A secret of an SP.
    SpSecret(SpId, SpKeyId),
    /// A counterparty's payout account at this place among its versions, of the holder of this name.
    PayoutAccount(PartyKey, u32, String),
}

/// Exchange sealed values. One that was wiped or changed meanwhile stays as it is.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Reseal {
    /// Place, old bytes, new bytes.
    pub values: Vec<(SealedPlace, Vec<u8>, Vec<u8>)>,
}

pub(crate) fn reseal(state: &mut State, ask: &Reseal) -> Outcome {
    state.entry.digest.feed(ask);
    for (place, old, new) in &ask.values {
        if let Some(bytes) = bytes_at(state, place).filter(|bytes| *bytes == old) {
            bytes.clone_from(new);
        }
    }
    Outcome::Done
}

fn bytes_at<'a>(state: &'a mut State, place: &SealedPlace) -> Option<&'a mut Vec<u8>> {
    Some(match place {
        SealedPlace::Card(serial, ..) => &mut state.pin_cards.cards.get_mut(serial)?.pin.0,
        SealedPlace::Recharge(id, _) => &mut state.rails.recharges.rows.get_mut(id)?.pin.0,
        SealedPlace::Binding(id, _) => &mut state.rails.binding_requests.rows.get_mut(id)?.number.0,
        SealedPlace::BankAccount(id, _) => &mut state.sps.admissions.rows.get_mut(id)?.account.number.0,
        SealedPlace::PayoutAccount(party, place, _) => {
            &mut state.accounting.settlements.accounts.get_mut(party)?.get_mut(*place as usize)?.account.number.0
        }
        SealedPlace::SpSecret(sp, key) => match &mut state.sps.keys.rows.get_mut(&(*sp, *key))?.material {
            SpKeyMaterial::Secret(secret) => &mut secret.0,
            SpKeyMaterial::Public(_) => return None,
        },
    })
}

impl State {
    /// All values that are sealed with the vault's key, but for payment codes, which last a minute.
    pub fn sealed_values(&self) -> impl Iterator<Item = (SealedPlace, &[u8])> {
        use SealedPlace::*;
        let cards =
            self.pin_cards.cards.iter().map(|(id, row)| (Card(*id, row.product, row.number), row.pin.as_bytes()));
        let recharges =
            self.rails.recharges.rows.iter().map(|(id, row)| (Recharge(*id, row.account), row.pin.as_bytes()));
        let bindings =
            self.rails.binding_requests.rows.iter().map(|(id, row)| (Binding(*id, row.msisdn), row.number.as_bytes()));
        let accounts = self
            .sps
            .admissions
            .rows
            .iter()
            .map(|(id, row)| (BankAccount(*id, row.name.clone()), row.account.number.as_bytes()));
        let secrets = self.sps.keys.rows.iter().filter_map(|(&(sp, key), row)| match &row.material {
            SpKeyMaterial::Secret(secret) => Some((SpSecret(sp, key), secret.as_bytes())),
            SpKeyMaterial::Public(_) => None,
        });
        let payouts = self.accounting.settlements.accounts.iter().flat_map(|(party, rows)| {
            (0..)
                .zip(rows)
                .map(|(place, row)| (PayoutAccount(*party, place, row.holder.clone()), row.account.number.as_bytes()))
        });
        secrets
            .chain(accounts)
            .chain(payouts)
            .chain(cards)
            .chain(recharges)
            .chain(bindings)
            .filter(|(_, bytes)| !bytes.is_empty())
    }
}
