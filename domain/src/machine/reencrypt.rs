//! Vault key rotation: a node re-encrypts each secret, and a command replaces the ciphertexts.

use serde::{Deserialize, Serialize};

use crate::accounting::PartyKey;
use crate::base::ids::CustomerCode;
use crate::base::ids::{
    AccountId, BindingRequestId, CorporateId, Msisdn, OrderId, ProductId, SpApplicationId, SpId, SpKeyId, TopUpId,
};
use crate::compliance::persons::PersonKey;
use crate::fulfilment::pin_cards::card::{CardNumber, CardSerial};
use crate::sps::keys::SpKeyMaterial;
use crate::state::State;
use crate::state::outcome::Outcome;

/// The location of an encrypted value, with the context that its encryption is bound to.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum SecretLocation {
    /// The PIN of a card in the vault.
    Card(CardSerial, ProductId, CardNumber),
    /// The PIN of a recharge card that is being checked.
    Recharge(TopUpId, AccountId),
    /// The bank card number of a binding request.
    Binding(BindingRequestId, Msisdn),
    /// The settlement account in an SP application, with the SP's name.
    BankAccount(SpApplicationId, String),
    /// A signing secret of an SP.
    SpSecret(SpId, SpKeyId),
    /// A counterparty's payout account, with the index of its version and the holder's name.
    PayoutAccount(PartyKey, u32, String),
    /// The recipient of a shipment, with the buyer.
    Recipient(OrderId, Msisdn),
    /// The bank account of a corporate customer's mandate (0) or standby mandate (1), with the customer's name.
    Mandate(CorporateId, u8, String),
    /// A person's name and ID number.
    Person(PersonKey),
}

/// Replaces ciphertexts. A value that was erased or changed in the meantime is skipped.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Reencrypt {
    /// The location, old ciphertext and new ciphertext of each value.
    pub values: Vec<(SecretLocation, Vec<u8>, Vec<u8>)>,
}

pub(crate) fn reencrypt(state: &mut State, command: &Reencrypt) -> Outcome {
    state.entry.digest.feed(command);
    for (location, old, new) in &command.values {
        if let SecretLocation::Person(key) = location {
            replace_identity(state, *key, old, new);
        } else if let Some(bytes) = bytes_at(state, location).filter(|bytes| *bytes == old) {
            bytes.clone_from(new);
        }
    }
    Outcome::Done
}

fn replace_identity(state: &mut State, key: PersonKey, old: &[u8], new: &[u8]) {
    if let Some(mut person) = state.person(key).filter(|person| person.identity.data.0 == old) {
        person.identity.data.0 = new.to_vec();
        state.compliance.persons.by_code.insert(person.code, &person);
    }
}

/// Returns the ciphertext at `location`, unless its row is kept encoded.
fn bytes_at<'a>(state: &'a mut State, location: &SecretLocation) -> Option<&'a mut Vec<u8>> {
    Some(match location {
        SecretLocation::Card(serial, ..) => &mut state.pin_cards.cards.get_mut(serial)?.pin.0,
        SecretLocation::Recharge(id, _) => &mut state.rails.recharges.rows.get_mut(id)?.pin.0,
        SecretLocation::Binding(id, _) => &mut state.rails.binding_requests.rows.get_mut(id)?.number.0,
        SecretLocation::BankAccount(id, _) => &mut state.sps.admissions.rows.get_mut(id)?.account.number.0,
        SecretLocation::PayoutAccount(party, index, _) => {
            &mut state.accounting.settlements.accounts.get_mut(party)?.get_mut(*index as usize)?.account.number.0
        }
        SecretLocation::Mandate(id, index, _) => {
            let row = state.corporate.customers.rows.get_mut(id)?;
            let mandate = if *index == 0 { &mut row.mandate } else { row.standby.as_mut()? };
            &mut mandate.account.number.0
        }
        SecretLocation::Person(_) => return None,
        SecretLocation::Recipient(order, _) => &mut state.shipping.rows.get_mut(order)?.to.as_mut()?.0,
        SecretLocation::SpSecret(sp, key) => match &mut state.sps.keys.rows.get_mut(&(*sp, *key))?.material {
            SpKeyMaterial::Secret(secret) => &mut secret.0,
            SpKeyMaterial::Public(_) => return None,
        },
    })
}

impl State {
    /// Returns the last part of [`State::encrypted_values`]: the identities of the persons from this customer code on.
    pub fn identities_from(&self, first: CustomerCode) -> impl Iterator<Item = (SecretLocation, Vec<u8>)> {
        let persons = self.compliance.persons.by_code.iter_from(first);
        persons.map(|(_, row)| (SecretLocation::Person(row.identity.key), row.identity.data.0))
    }

    /// Returns all values encrypted with the vault key, except payment codes, which expire after a minute.
    pub fn encrypted_values(&self) -> impl Iterator<Item = (SecretLocation, Vec<u8>)> {
        use SecretLocation::*;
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
                .map(|(index, row)| (PayoutAccount(*party, index, row.holder.clone()), row.account.number.as_bytes()))
        });
        let recipients = self.shipping.rows.iter().filter_map(move |(id, row)| {
            let to = row.to.as_ref()?;
            Some((Recipient(*id, self.order(*id)?.msisdn), to.as_bytes()))
        });
        let mandates = self.corporate.customers.rows.iter().flat_map(|(id, row)| {
            (0..)
                .zip(row.mandates())
                .map(move |(index, mandate)| (Mandate(*id, index, row.name.clone()), mandate.account.number.as_bytes()))
        });
        let persons =
            self.compliance.persons.by_code.first_key().into_iter().flat_map(|first| self.identities_from(first));
        secrets
            .chain(accounts)
            .chain(payouts)
            .chain(mandates)
            .chain(cards)
            .chain(recharges)
            .chain(bindings)
            .chain(recipients)
            .map(|(location, bytes)| (location, bytes.to_vec()))
            .chain(persons)
            .filter(|(_, bytes)| !bytes.is_empty())
    }
}
