//! A network in memory: links can be cut, answers lost.
#![allow(dead_code, unreachable_pub, missing_docs)]

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mpss_runtime::transport::ServeGuard;
use mpss_runtime::{BoxFuture, CallError, Handler, NodeName, Transport};
use parking_lot::Mutex;

#[derive(Default)]
struct Wires {
    serving: BTreeMap<String, (u64, Arc<dyn Handler>)>,
    cut: BTreeSet<(String, String)>,
    /// Answers on these links never arrive, although requests do.
    deaf: BTreeSet<(String, String)>,
    /// Appends on these links are answered as if the log did not fit.
    lying: BTreeSet<(String, String)>,
    /// Bytes that arrive as others in appends to an address.
    damaged: BTreeMap<String, (Vec<u8>, Vec<u8>)>,
    next: u64,
}

/// The network.
#[derive(Clone, Default)]
pub struct MemoryNetwork {
    wires: Arc<Mutex<Wires>>,
}

impl MemoryNetwork {
    pub fn transport(&self, name: NodeName, address: &str) -> Arc<dyn Transport> {
        Arc::new(MemoryTransport { wires: self.wires.clone(), name, address: address.to_owned() })
    }

    /// Cuts a replica off, or joins it again.
    pub fn set_cut(&self, address: &str, others: &[String], cut: bool) {
        let mut wires = self.wires.lock();
        for other in others.iter().filter(|other| *other != address) {
            for link in [(address.to_owned(), other.clone()), (other.clone(), address.to_owned())] {
                if cut {
                    wires.cut.insert(link);
                } else {
                    wires.cut.remove(&link);
                }
            }
        }
    }

    /// Requests from `from` to `to` do not arrive; those the other way do.
    pub fn cut_one_way(&self, from: &str, to: &str) {
        self.wires.lock().cut.insert((from.to_owned(), to.to_owned()));
    }

    /// Answers from `to` to `from` are lost, or arrive again.
    pub fn set_deaf(&self, from: &str, to: &str, deaf: bool) {
        let link = (from.to_owned(), to.to_owned());
        let mut wires = self.wires.lock();
        if deaf {
            wires.deaf.insert(link);
        } else {
            wires.deaf.remove(&link);
        }
    }
}

impl MemoryNetwork {
    /// `to` answers every append from `from` as if its log did not fit to what it has confirmed before.
    pub fn set_lying(&self, from: &str, to: &str) {
        self.wires.lock().lying.insert((from.to_owned(), to.to_owned()));
    }
}

impl MemoryNetwork {
    /// Appends to `to` arrive with `these` bytes as `others`, as behind a machine with bad memory.
    pub fn set_damaged(&self, to: &str, these: &[u8], others: &[u8]) {
        assert_eq!(these.len(), others.len());
        self.wires.lock().damaged.insert(to.to_owned(), (these.to_vec(), others.to_vec()));
    }
}

/// A request with some bytes replaced.
fn with_others(request: &[u8], (these, others): &(Vec<u8>, Vec<u8>)) -> Bytes {
    let mut changed = request.to_vec();
    if let Some(at) = request.windows(these.len()).position(|part| part == these) {
        changed[at..at + others.len()].copy_from_slice(others);
    }
    Bytes::from(changed)
}

/// Kind of an append in a request's second byte; the answer *conflict* behind an answer's ten bytes.
const APPEND: u8 = 1;
const CONFLICT: u8 = 2;
const ANSWER_HEADER_BYTES: usize = 10;

struct MemoryTransport {
    wires: Arc<Mutex<Wires>>,
    name: NodeName,
    address: String,
}

impl Transport for MemoryTransport {
    fn call(
        &self,
        _: u64,
        address: &str,
        request: Bytes,
        deadline: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let link = (self.address.clone(), address.to_owned());
        let (handler, deaf) = {
            let wires = self.wires.lock();
            let handler = wires.serving.get(address).map(|(_, handler)| handler.clone());
            let handler = handler.filter(|_| !wires.cut.contains(&link));
            (handler, wires.deaf.contains(&link))
        };
        let damage = self.wires.lock().damaged.get(address).filter(|_| request.get(1) == Some(&APPEND)).cloned();
        let request = damage.map_or_else(|| request.clone(), |damage| with_others(&request, &damage));
        let lying = request.get(1) == Some(&APPEND) && self.wires.lock().lying.contains(&link);
        let address = address.to_owned();
        let Some(handler) = handler else {
            return Box::pin(std::future::ready(Err(CallError::Unreachable(address))));
        };
        let Some(work) = handler.handle(Some(self.name), request) else {
            return Box::pin(std::future::ready(Err(CallError::Unknown(address))));
        };
        let answer = tokio::time::timeout(deadline, tokio::spawn(work));
        let wires = self.wires.clone();
        Box::pin(async move {
            match answer.await {
                // Cut meanwhile, the answer does not come through either.
                Ok(Ok(answered)) if lying => {
                    let mut answer = answered[..ANSWER_HEADER_BYTES].to_vec();
                    answer.push(CONFLICT);
                    Ok(Bytes::from(answer))
                }
                Ok(Ok(answered)) if !deaf && !wires.lock().cut.contains(&link) => Ok(answered),
                _ => Err(CallError::Unknown(address)),
            }
        })
    }

    fn serve(&self, handler: Arc<dyn Handler>) -> BoxFuture<'_, io::Result<ServeGuard>> {
        let id = {
            let mut wires = self.wires.lock();
            wires.next += 1;
            let id = wires.next;
            wires.serving.insert(self.address.clone(), (id, handler));
            id
        };
        let (wires, address) = (self.wires.clone(), self.address.clone());
        Box::pin(std::future::ready(Ok(ServeGuard::new(move || {
            let mut wires = wires.lock();
            // A successor may serve the address already.
            if wires.serving.get(&address).is_some_and(|(serving, _)| *serving == id) {
                wires.serving.remove(&address);
            }
        }))))
    }
}
