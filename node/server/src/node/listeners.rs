//! The sockets of a node, bound before it starts.

use std::net::{SocketAddr, TcpListener};

use mpss_api::Listener;
use mpss_config::{AuthMode, Settings};

use super::{NodeError, NodeTls};

/// Sockets that are bound already, so that their addresses are known.
#[derive(Debug)]
pub struct Listeners {
    /// Subscribers and channels; all callers in development mode.
    pub public: TcpListener,
    /// Other provinces.
    pub peer: TcpListener,
    /// The portals, if configured.
    pub portal: Option<TcpListener>,
    /// Partners, staff and monitoring, each with its name in `[listen]`; none in development mode.
    pub restricted: Vec<(Listener, &'static str, TcpListener)>,
    /// The node's certificates.
    pub tls: NodeTls,
}

impl Listeners {
    /// Binds the configured addresses.
    ///
    /// # Errors
    /// Names the setting that is missing, or whose address cannot be bound.
    pub fn bind(settings: &Settings) -> Result<Self, NodeError> {
        check_auth_mode(settings)?;
        let (tls, listen) = (NodeTls::open(settings)?, &settings.listen);
        let bind = |setting: &str, address: SocketAddr| {
            TcpListener::bind(address).map_err(|source| NodeError::Listen {
                setting: setting.to_owned(),
                address,
                source,
            })
        };
        let listeners = [
            (Listener::Sp, "sp", listen.sp),
            (Listener::Operator, "operator", listen.operator),
            (Listener::Metrics, "metrics", listen.metrics),
        ];
        let listeners = listeners.into_iter().filter(|_| tls.secures_api());
        let restricted =
            listeners.map(|(listener, name, address)| Ok((listener, name, bind(&format!("listen.{name}"), address)?)));
        Ok(Self {
            public: bind("listen.public", listen.public)?,
            peer: bind("listen.peer", listen.peer)?,
            portal: settings.portal.address().map(|address| bind("portal.listen", address)).transpose()?,
            restricted: restricted.collect::<Result<_, NodeError>>()?,
            tls,
        })
    }
}

pub(super) fn check_auth_mode(settings: &Settings) -> Result<(), NodeError> {
    let listen = &settings.listen;
    let mut addresses = [listen.public, listen.peer, listen.raft].into_iter().chain(settings.portal.address());
    let (mode, needs) = match settings.auth.mode {
        AuthMode::Development if addresses.any(|address| !address.ip().is_loopback()) => {
            ("development", "every listener on loopback")
        }
        AuthMode::Production if settings.tls.dir().is_none() => ("production", "tls.dir"),
        AuthMode::Production if settings.audit.key.is_empty() => ("production", "audit.key"),
        AuthMode::Production if settings.portal.key_bytes().is_none() => ("production", "portal.session_key"),
        AuthMode::Production if settings.disk.key.is_empty() => ("production", "disk.key"),
        _ => return Ok(()),
    };
    Err(NodeError::AuthMode { mode, needs })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn development_mode_with_any_listener_off_loopback_is_rejected() {
        let loopback = mpss_test_province::settings("unused".as_ref(), ([127, 0, 0, 1], 1).into());
        assert!(check_auth_mode(&loopback).is_ok());
        let changes: [fn(&mut Settings); 5] = [
            |settings| settings.listen.public = ([0, 0, 0, 0], 1).into(),
            |settings| settings.listen.peer = ([10, 44, 0, 1], 1).into(),
            |settings| settings.listen.raft = ([10, 44, 0, 1], 1).into(),
            |settings| settings.portal.listen = "0.0.0.0:1".to_owned(),
            // Production mode needs TLS even on loopback.
            |settings| settings.auth.mode = AuthMode::Production,
        ];
        for (index, change) in changes.into_iter().enumerate() {
            let mut settings = loopback.clone();
            change(&mut settings);
            assert!(check_auth_mode(&settings).is_err(), "change {index}");
        }
    }
}
