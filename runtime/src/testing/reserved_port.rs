//! Loopback ports that stay reserved while their server is down.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use tokio::net::TcpSocket;

/// A loopback port that the kernel gives to no other socket until this value is dropped.
///
/// Connections are refused until a listener binds [`ReservedPort::address`], and again after it closes. This relies on
/// Linux, where a bound socket that does not listen shares its port with a listener if both set `SO_REUSEADDR`.
#[derive(Debug)]
pub struct ReservedPort {
    address: SocketAddr,
    _socket: TcpSocket,
}

impl ReservedPort {
    /// Reserves a free port.
    ///
    /// # Errors
    /// If no socket can be bound.
    pub fn new() -> io::Result<Self> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        Ok(Self { address: socket.local_addr()?, _socket: socket })
    }

    /// Returns the reserved address.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }
}
