//! Reads evicted rows outside `apply`, to build proofs for a command or to serve a query. Both load the rows into a
//! copy of the state, which verifies them as every replica would.

use super::keys::is_past_retention;
use super::recall::{Proof, load_proof};
use super::residency::{self, MissingRow};
use super::store::SERIALS;
use super::{Block, ColdRecord, ColdRef, ColdStoreKind, rows};
use crate::base::ids::{IssuedId, OrderId, PaymentId};
use crate::machine::batch::CommandEnvelope;
use crate::state::State;

/// Read access to the evicted rows in a replica's journal.
pub trait ColdJournal {
    /// Returns the first record of `stream` numbered `number` or higher, if any; see [`ColdRecord::stream`].
    ///
    /// # Errors
    /// [`NotOnDisk`] if the read fails.
    fn first_from(&self, stream: u64, number: u64) -> Result<Option<ColdRecord>, NotOnDisk>;

    /// Returns `true` if the journal has the records of all log entries from `first` to `last`.
    fn is_whole(&self, first: u64, last: u64) -> bool;
}

/// The error returned when the journal lacks, or does not yet have, rows that the state has evicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("evicted rows are missing from this replica's journal")]
pub struct NotOnDisk;

/// First number of a late record in a stream. Lower numbers of a payment's stream hold its debit signature.
const LATE_FROM: u64 = 2;

/// Returns the newest late record of `key` as of `state`, which may be a copy that lags behind the journal.
fn newest_late(state: &State, journal: &dyn ColdJournal, key: u64) -> Result<Option<Vec<u8>>, NotOnDisk> {
    let (mut newest, mut from) = (None, LATE_FROM);
    while let Some(ColdRecord::Late { index, bytes, .. }) = journal.first_from(key, from)?
        && index <= state.index
    {
        (newest, from) = (Some(bytes), index + 1);
    }
    Ok(newest)
}

fn block_of(journal: &dyn ColdJournal, store: ColdStoreKind, key: u64) -> Result<Option<Block>, NotOnDisk> {
    Ok(match journal.first_from(store.blocks(), key)? {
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
    MissingRow { store, key, request }: MissingRow,
) -> Result<Proof, NotOnDisk> {
    let bare = Proof { store, key, request, row: Vec::new(), block: Vec::new(), page: Vec::new() };
    if store == ColdStoreKind::Orders && state.cold.late.get(&key).is_some() {
        return Ok(Proof { row: newest_late(state, journal, key)?.ok_or(NotOnDisk)?, ..bare });
    }
    let block = block_of(journal, store, key)?.ok_or(NotOnDisk)?;
    let page =
        match state.cold.store(store).is_paged(key).then(|| journal.first_from(store.pages(), key)).transpose()? {
            Some(Some(ColdRecord::Page(_, blocks))) => blocks,
            Some(_) => return Err(NotOnDisk),
            None => Vec::new(),
        };
    Ok(Proof { row: row_in(&block, key), block: block.digests(), page, ..bare })
}

/// Loads missing rows until none is left: a request can lead to its order, and a call to its payment.
fn load_missing(
    state: &mut State,
    journal: &dyn ColdJournal,
    missing: impl Fn(&State) -> Vec<MissingRow>,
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
            if !load_proof(state, &proof) {
                return Err(NotOnDisk);
            }
            proofs.push(proof);
        }
    }
}

impl State {
    /// Returns the proofs that a [`super::Recall`] must carry before `command` can run. Blocks on disk reads and
    /// consumes `residency`, so call it on a clone.
    ///
    /// # Errors
    /// [`NotOnDisk`] if a row cannot be read or verified.
    pub fn proofs_for(self, command: &CommandEnvelope, journal: &dyn ColdJournal) -> Result<Vec<Proof>, NotOnDisk> {
        let mut state = self;
        load_missing(&mut state, journal, |state| residency::missing_for(state, command))
    }

    /// Like [`State::proofs_for`], but for a single `name`.
    ///
    /// # Errors
    /// [`NotOnDisk`] if a row cannot be read or verified.
    pub fn proofs_of(self, name: ColdRef, journal: &dyn ColdJournal) -> Result<Vec<Proof>, NotOnDisk> {
        let mut state = self;
        load_missing(&mut state, journal, |state| residency::missing(state, name))
    }

    /// Returns this state with all rows of `names` loaded, including orders past retention. Blocks on disk reads.
    ///
    /// # Errors
    /// [`NotOnDisk`] if a row cannot be read or verified.
    pub fn with_cold_rows(self, names: &[ColdRef], journal: &dyn ColdJournal) -> Result<Self, NotOnDisk> {
        let mut state = self;
        for &name in names {
            let name = match name {
                ColdRef::Serial(serial) if state.may_be_cold(name) => {
                    payment_of_serial(&state, serial, journal)?.unwrap_or(name)
                }
                name => name,
            };
            load_missing(&mut state, journal, |state| residency::missing(state, name))?;
            if let ColdRef::Id(id) = name
                && let Some(order) =
                    id.as_id().filter(|id| is_past_retention(&state, *id) && state.order(*id).is_none())
            {
                load_pruned(&mut state, order, journal)?;
            }
        }
        Ok(state)
    }
}

fn payment_of_serial(state: &State, serial: u64, journal: &dyn ColdJournal) -> Result<Option<ColdRef>, NotOnDisk> {
    let mut pointers = state.cold.call_pointers.iter().map(|(_, pointer)| *pointer);
    let mut key = pointers.find(|(_, of)| *of == serial).map(|(key, _)| key);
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

/// Loads an order past retention. Its digest was pruned, so only the journal's checksums protect it.
fn load_pruned(state: &mut State, order: OrderId, journal: &dyn ColdJournal) -> Result<(), NotOnDisk> {
    if !journal.is_whole(state.cold.since, state.index) {
        return Err(NotOnDisk);
    }
    let key = order.bits();
    let row = match newest_late(state, journal, key)? {
        Some(row) => row,
        None => block_of(journal, ColdStoreKind::Orders, key)?.map(|block| row_in(&block, key)).unwrap_or_default(),
    };
    rows::restore(state, key, &row);
    Ok(())
}
