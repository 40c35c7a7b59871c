//! The memory for request bodies, which all listeners of a node share (`http.buffered_bytes_max`).

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// One sender may hold one in this many parts of the budget.
const SHARES: usize = 8;

/// The party that a body counts against.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum BodySender {
    /// An anonymous caller or a subscriber, with the key of its address.
    Address(u64),
    /// The callers whose requests the province with this code forwards.
    Forwarded(u8),
    /// A channel, partner, company or staff user, with the key of its name.
    Named(u64),
    /// The province with this code.
    Province(u8),
}

impl BodySender {
    /// Returns `true` if the operator has not admitted the sender, so that an attacker can be many of them.
    const fn is_public(self) -> bool {
        matches!(self, Self::Address(_) | Self::Forwarded(_))
    }
}

/// The reason why a body gets no memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BudgetExceeded {
    /// The sender's bodies would exceed its share, which has this many bytes.
    #[error(
        "a caller's requests in progress may have {0} bytes, an eighth of http.buffered_bytes_max; send fewer at once"
    )]
    Share(usize),
    /// Other senders hold too much.
    #[error("the node's memory for large requests (http.buffered_bytes_max) is in use; try again later")]
    Node,
}

#[derive(Default)]
struct Usage {
    total_bytes: usize,
    public_bytes: usize,
    by_sender: BTreeMap<BodySender, usize>,
}

/// The budget of one node. Cheap to clone.
#[derive(Clone)]
pub struct BodyBudget {
    bytes_max: usize,
    usage: Arc<Mutex<Usage>>,
}

impl BodyBudget {
    /// Creates an unused budget.
    #[must_use]
    pub fn new(bytes_max: usize) -> Self {
        Self { bytes_max, usage: Arc::default() }
    }

    /// Reserves `bytes` until the result is dropped. A sender never takes more than it leaves free, so large senders
    /// are refused before small ones. Public senders together get half of the budget.
    ///
    /// # Errors
    /// Returns the limit that the reservation would exceed.
    pub fn reserve(&self, sender: BodySender, bytes: usize) -> Result<Reservation, BudgetExceeded> {
        let mut usage = self.usage.lock();
        let own_bytes = usage.by_sender.get(&sender).copied().unwrap_or_default() + bytes;
        let total_bytes = usage.total_bytes + bytes;
        let public_bytes = usage.public_bytes + if sender.is_public() { bytes } else { 0 };
        if own_bytes > self.bytes_max / SHARES {
            return Err(BudgetExceeded::Share(self.bytes_max / SHARES));
        }
        if total_bytes + own_bytes > self.bytes_max || public_bytes > self.bytes_max / 2 {
            return Err(BudgetExceeded::Node);
        }
        usage.total_bytes = total_bytes;
        usage.public_bytes = public_bytes;
        usage.by_sender.insert(sender, own_bytes);
        Ok(Reservation { usage: Arc::clone(&self.usage), sender, bytes })
    }
}

/// A part of a [`BodyBudget`]. Released on drop.
pub struct Reservation {
    usage: Arc<Mutex<Usage>>,
    sender: BodySender,
    bytes: usize,
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let mut usage = self.usage.lock();
        usage.total_bytes -= self.bytes;
        if self.sender.is_public() {
            usage.public_bytes -= self.bytes;
        }
        if let Some(held) = usage.by_sender.remove(&self.sender).filter(|held| *held > self.bytes) {
            usage.by_sender.insert(self.sender, held - self.bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::BodySender::{Address, Named};
    use super::*;

    #[test]
    fn greedy_senders_leave_room_for_a_small_one() {
        let budget = BodyBudget::new(800);
        for _ in 0..2 {
            let anonymous: Vec<_> = (0..50).flat_map(|key| budget.reserve(Address(key), 100)).collect();
            let merchants: Vec<_> = (0..50).flat_map(|key| budget.reserve(Named(key), 100)).collect();
            assert_eq!((anonymous.len(), merchants.len()), (4, 3));
            assert_eq!(budget.reserve(Named(0), 1).err(), Some(BudgetExceeded::Share(100)));
            assert_eq!(budget.reserve(Address(99), 1).err(), Some(BudgetExceeded::Node));
            assert!(budget.reserve(Named(99), 50).is_ok());
        }
        assert!(budget.usage.lock().by_sender.is_empty());
    }
}
