//! Reading cold rows, outside `apply`: for a command's proofs, and for whoever only looks. Both take the rows into a copy of the
//! state, which checks them as every replica will.

use super::gate::{self, Missing};
use super::keys::is_past_retention;
use super::recall::{Proof, take_in};
use super::shelf::SERIALS;
use super::{Block, ColdRecord, Name, ShelfName, rows};
use crate::base::ids::{IssuedId, OrderId, PaymentId};
use crate::machine::batch::Command;
use crate::state::State;

/// The cold records of a replica's journal.
pub trait ColdJournal {
    /// The first record of a stream whose number is not below `number`: see [`ColdRecord::stream`].
    ///
    /// # Errors
    /// [`NotOnDisk`] for a read that fails; a record that is not there is `None`.
    fn first_from(&self, stream: u64, number: u64) -> Result<Option<ColdRecord>, NotOnDisk>;

    /// True when it has the records of all log entries from `first` to `last`.
    fn is_whole(&self, first: u64, last: u64) -> bool;
}

/// The journal does not have, or not yet, what the state says has left.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("rows that have left memory are not in this replica's journal")]
pub struct NotOnDisk;

/// The first numbers of the stream of a payment's id belong to the signature of its debit.
const LATE_FROM: u64 = 2;

/// The version that `state` knows: it may be a copy that the journal has gone past.
fn newest_late(state: &State, journal: &dyn ColdJournal, key: u64) -> Result<Option<Vec<u8>>, NotOnDisk> {
    let (mut newest, mut from) = (None, LATE_FROM);
    while let Some(ColdRecord::Late { index, bytes, .. }) = journal.first_from(key, from)?
        && index <= state.index
    {
        (newest, from) = (Some(bytes), index + 1);
    }
    Ok(newest)
}

fn block_of(journal: &dyn ColdJournal, shelf: ShelfName, key: u64) -> Result<Option<Block>, NotOnDisk> {
    Ok(match journal.first_from(shelf.blocks(), key)? {
        Some(ColdRecord::Block(_, block)) => Some(block),
        _ => None,
    })
}

fn row_in(block: &Block, key: u64) -> Vec<u8> {
    block.rows().find(|(of, _)| *of == key).map(|(_, row)| row.to_vec()).unwrap_or_default()
}

fn proof(
    state: &State,
    journal: &dyn ColdJournal,
    Missing { shelf, key, request }: Missing,
) -> Result<Proof, NotOnDisk> {
    let bare = Proof { shelf, key, request, row: Vec::new(), block: Vec::new(), page: Vec::new() };
    if shelf == ShelfName::Orders && state.cold.late.get(&key).is_some() {
        return Ok(Proof { row: newest_late(state, journal, key)?.ok_or(NotOnDisk)?, ..bare });
    }
    let block = block_of(journal, shelf, key)?.ok_or(NotOnDisk)?;
    let page =
        match state.cold.shelf(shelf).is_paged(key).then(|| journal.first_from(shelf.pages(), key)).transpose()? {
            Some(Some(ColdRecord::Page(_, blocks))) => blocks,
            Some(_) => return Err(NotOnDisk),
            None => Vec::new(),
        };
    Ok(Proof { row: row_in(&block, key), block: block.digests(), page, ..bare })
}

/// Takes in what is missing until nothing is: a request leads to its order, a call to its payment.
fn take_all(
    state: &mut State,
    journal: &dyn ColdJournal,
    missing: impl Fn(&State) -> Vec<Missing>,
) -> Result<Vec<Proof>, NotOnDisk> {
    let mut proofs = Vec::new();
    loop {
        let mut round = missing(state);
        round.sort_unstable();
        round.dedup();
        if round.is_empty() {
            return Ok(proofs);
        }
        for one in round {
            let proof = proof(state, journal, one)?;
            if !take_in(state, &proof) {
                return Err(NotOnDisk);
            }
            proofs.push(proof);
        }
    }
}

impl State {
    /// The proofs that have to come before `command`, for [`super::Recall`]. Blocks. Takes a copy of the state.
    ///
    /// # Errors
    /// See [`NotOnDisk`].
    pub fn proofs_for(self, command: &Command, journal: &dyn ColdJournal) -> Result<Vec<Proof>, NotOnDisk> {
        let mut state = self;
        take_all(&mut state, journal, |state| gate::missing_for(state, command))
    }

    /// The same for one name.
    ///
    /// # Errors
    /// See [`NotOnDisk`].
    pub fn proofs_of(self, name: Name, journal: &dyn ColdJournal) -> Result<Vec<Proof>, NotOnDisk> {
        let mut state = self;
        take_all(&mut state, journal, |state| gate::missing(state, name))
    }

    /// A copy of the state that has all there is of `names`, also orders that retention has put beyond any command. Blocks.
    ///
    /// # Errors
    /// See [`NotOnDisk`].
    pub fn with_cold_rows(self, names: &[Name], journal: &dyn ColdJournal) -> Result<Self, NotOnDisk> {
        let mut state = self;
        for &name in names {
            let name = match name {
                Name::Serial(serial) if state.may_be_cold(name) => {
                    payment_of_serial(&state, serial, journal)?.unwrap_or(name)
                }
                name => name,
            };
            take_all(&mut state, journal, |state| gate::missing(state, name))?;
            if let Name::Id(id) = name
                && let Some(order) =
                    id.as_id().filter(|id| is_past_retention(&state, *id) && state.order(*id).is_none())
            {
                show_forgotten(&mut state, order, journal)?;
            }
        }
        Ok(state)
    }
}

fn payment_of_serial(state: &State, serial: u64, journal: &dyn ColdJournal) -> Result<Option<Name>, NotOnDisk> {
    let mut signposts = state.cold.signposts.iter().map(|(_, signpost)| *signpost);
    let mut key = signposts.find(|(_, of)| *of == serial).map(|(key, _)| key);
    if key.is_none() {
        if !journal.is_whole(state.cold.since, state.index) {
            return Err(NotOnDisk);
        }
        if let Some(ColdRecord::Serials(serials)) = journal.first_from(SERIALS, serial)? {
            key = serials.into_iter().find(|(of, _)| *of == serial).map(|(_, key)| key);
        }
    }
    let is_order = |key| OrderId::from_bits(key).province() == Some(state.province);
    Ok(key.map(|key| if is_order(key) { OrderId::from_bits(key).into() } else { PaymentId::from_bits(key).into() }))
}

/// The state has no digest of these any more; the checksums of the journal stand for them.
fn show_forgotten(state: &mut State, order: OrderId, journal: &dyn ColdJournal) -> Result<(), NotOnDisk> {
    if !journal.is_whole(state.cold.since, state.index) {
        return Err(NotOnDisk);
    }
    let key = order.bits();
    let row = match newest_late(state, journal, key)? {
        Some(row) => row,
        None => block_of(journal, ShelfName::Orders, key)?.map(|block| row_in(&block, key)).unwrap_or_default(),
    };
    rows::put_back(state, key, &row);
    Ok(())
}
