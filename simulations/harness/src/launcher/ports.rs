//! Loopback ports that stay reserved while a node is down.
//!
//! Ports are below the ephemeral range, where no outgoing connection can take them, and come from blocks. A process
//! reserves a block by keeping its first port bound until it exits, so launchers in different processes never choose
//! the same port.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::ops::Range;

use mpss_runtime::Random;
use mpss_runtime::real::OsRandom;
use parking_lot::Mutex;

const BLOCK: u16 = 64;
/// Ends where the ephemeral range of Linux begins by default.
const PORTS: Range<u16> = 160 * BLOCK..512 * BLOCK;

/// Reserves an address for the lifetime of this process.
///
/// # Panics
/// Panics if all ports are taken.
#[must_use]
pub fn free() -> SocketAddr {
    free_range(1)
}

/// Reserves `count` consecutive ports, at most 63, for the lifetime of this process and returns the first address.
///
/// # Panics
/// Panics if all ports are taken.
#[must_use]
pub fn free_range(count: u16) -> SocketAddr {
    static UNUSED: Mutex<Range<u16>> = Mutex::new(0..0);
    let mut unused = UNUSED.lock();
    loop {
        while unused.len() < usize::from(count) {
            *unused = reserve_block();
        }
        let first = unused.start;
        unused.start += count;
        // Other programs know nothing of the blocks.
        if !(first..first + count).any(|port| is_listening((Ipv4Addr::LOCALHOST, port).into())) {
            return (Ipv4Addr::LOCALHOST, first).into();
        }
    }
}

/// Returns `true` if `address` accepts connections.
#[must_use]
pub fn is_listening(address: SocketAddr) -> bool {
    TcpStream::connect(address).is_ok()
}

/// Returns the address `index` ports after `first`.
pub(super) fn nth(first: SocketAddr, index: u16) -> SocketAddr {
    SocketAddr::new(first.ip(), first.port() + index)
}

/// Reserves a random block and returns its usable ports.
fn reserve_block() -> Range<u16> {
    let ephemeral = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let end = ephemeral.split_whitespace().next().and_then(|first| first.parse::<u16>().ok());
    let end = end.filter(|end| *end > PORTS.start + 5_000).unwrap_or(PORTS.end);
    let mut blocks: Vec<u16> = (PORTS.start..end - BLOCK).step_by(BLOCK.into()).collect();
    let skipped = OsRandom.below(blocks.len() as u64) as usize;
    blocks.rotate_left(skipped);
    let bind = |first: u16| Some((first, TcpListener::bind((Ipv4Addr::LOCALHOST, first)).ok()?));
    let (first, reservation) = blocks.into_iter().find_map(bind).expect("a free block of loopback ports");
    std::mem::forget(reservation);
    first + 1..first + BLOCK
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserved_addresses_are_distinct_and_can_be_bound() {
        let addresses: Vec<_> = (0..100).map(|_| free()).collect();
        let _listeners: Vec<_> = addresses.iter().map(|address| TcpListener::bind(address).expect("free")).collect();
        assert!(addresses.into_iter().all(is_listening));
    }

    #[test]
    fn reserved_block_cannot_be_reserved_again() {
        let first = reserve_block().start - 1;
        assert!(first.is_multiple_of(BLOCK) && TcpListener::bind((Ipv4Addr::LOCALHOST, first)).is_err());
    }
}
