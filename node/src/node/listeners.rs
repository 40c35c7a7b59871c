//! The sockets of a node, bound before it starts.

use std::net::{SocketAddr, TcpListener};

use mpss_channels::http::Door;
use mpss_config::{Callers, Settings};

use super::{NodeError, NodeTls};

/// Sockets that are bound already, so that their addresses are known.
#[derive(Debug)]
pub struct Listeners {
    /// Subscribers and channels; all callers where none is proved.
    pub public: TcpListener,
    /// Other provinces.
    pub peer: TcpListener,
    /// The portals, when the settings have them.
    pub portal: Option<TcpListener>,
    /// Partners, staff and monitoring, each with its name in `[listen]`; none without TLS, or on loopback.
    pub proved: Vec<(Door, &'static str, TcpListener)>,
    /// The node's certificates.
    pub tls: NodeTls,
}

impl Listeners {
    /// Binds the addresses of the settings.
    ///
    /// # Errors
    /// Names the setting that is missing, or whose address cannot be had.
    pub fn bind(settings: &Settings) -> Result<Self, NodeError> {
        check_callers(settings)?;
        let (tls, listen) = (NodeTls::open(settings)?, &settings.listen);
        let bind = |setting: &str, address: SocketAddr| {
            TcpListener::bind(address).map_err(|source| NodeError::Listen {
                setting: setting.to_owned(),
                address,
                source,
            })
        };
        let doors = [
            (Door::Sp, "sp", listen.sp),
            (Door::Operator, "operator", listen.operator),
            (Door::Metrics, "metrics", listen.metrics),
        ];
        let doors = doors.into_iter().filter(|_| tls.is_for_callers());
        let proved = doors.map(|(door, name, address)| Ok((door, name, bind(&format!("listen.{name}"), address)?)));
        Ok(Self {
            public: bind("listen.public", listen.public)?,
            peer: bind("listen.peer", listen.peer)?,
            portal: settings.portal.address().map(|address| bind("portal.listen", address)).transpose()?,
            proved: proved.collect::<Result<_, NodeError>>()?,
            tls,
        })
    }
}

fn check_callers(settings: &Settings) -> Result<(), NodeError> {
    let listen = &settings.listen;
    let mut addresses = [listen.public, listen.peer, listen.raft].into_iter().chain(settings.portal.address());
    let (mode, needs) = match settings.door.callers {
        Callers::Loopback if addresses.any(|address| !address.ip().is_loopback()) => {
            ("loopback", "every listener on loopback")
        }
        Callers::Proved if settings.tls.dir().is_none() => ("proved", "tls.dir"),
        Callers::Proved if settings.audit.key.is_empty() => ("proved", "audit.key"),
        Callers::Proved if settings.portal.key_bytes().is_none() => ("proved", "portal.session_key"),
        Callers::Trusted => {
            tracing::warn!("door.callers is \"trusted\": listen.public serves everything to everybody who reaches it");
            return Ok(());
        }
        _ => return Ok(()),
    };
    Err(NodeError::Callers { mode, needs })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn callers_on_a_network_are_proved_unless_the_settings_trust_them() {
        let mut settings = mpss_test_province::settings("unused".as_ref(), ([127, 0, 0, 1], 1).into());
        assert!(check_callers(&settings).is_ok());
        settings.listen.public = ([0, 0, 0, 0], 1).into();
        for (callers, starts) in [(Callers::Loopback, false), (Callers::Proved, false), (Callers::Trusted, true)] {
            settings.door.callers = callers;
            assert_eq!(check_callers(&settings).is_ok(), starts, "{callers:?}");
        }
    }
}
