//! Listen addresses that stay reserved while a node is down.
//!
//! A port that is merely free can be taken by another process between the choice and the `bind`, or while its node
//! restarts. Linux routes all of 127.0.0.0/8 to the loopback interface, so each process uses an IP address of its own,
//! derived from its process id, and never hands out a port twice. This needs no lock files and no privileges.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::ops::Range;
use std::sync::atomic::{AtomicU16, Ordering};

/// Below the ephemeral range, from which the kernel assigns ports to outgoing connections.
const PORTS: Range<u16> = 10_000..20_000;

/// Returns the loopback address reserved for this process and its children.
#[must_use]
pub fn host() -> Ipv4Addr {
    // Process ids have at most 22 bits, so this is an address in 127.64.0.0/10.
    Ipv4Addr::from_bits(Ipv4Addr::new(127, 64, 0, 0).to_bits() | std::process::id())
}

/// Reserves an address for the lifetime of this process.
///
/// # Panics
/// When all ports are used up.
#[must_use]
pub fn free() -> SocketAddr {
    free_in_a_row(1)
}

/// Reserves `count` consecutive ports for the lifetime of this process and returns the first address.
///
/// # Panics
/// When all ports are used up.
#[must_use]
pub fn free_in_a_row(count: u16) -> SocketAddr {
    static NEXT: AtomicU16 = AtomicU16::new(PORTS.start);
    loop {
        let first = NEXT.fetch_add(count, Ordering::Relaxed);
        assert!(first + count <= PORTS.end, "all ports in {PORTS:?} are used up");
        // A server that listens on 0.0.0.0 occupies its port on every address.
        if !(first..first + count).any(|port| is_listening((host(), port).into())) {
            return (host(), first).into();
        }
    }
}

/// Returns true if `address` accepts connections.
#[must_use]
pub fn is_listening(address: SocketAddr) -> bool {
    TcpStream::connect(address).is_ok()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn reserved_addresses_are_distinct_and_can_be_bound() {
        let addresses: Vec<_> = (0..50).map(|_| free()).collect();
        let _listeners: Vec<_> = addresses.iter().map(|address| TcpListener::bind(address).expect("free")).collect();
        for address in addresses {
            assert!(address.ip().is_loopback() && address.ip() != Ipv4Addr::LOCALHOST, "{address}");
            assert!(is_listening(address));
        }
    }
}
