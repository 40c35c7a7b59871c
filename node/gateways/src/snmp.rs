//! SNMPv3 traps with authentication and privacy (RFC 3412, 3414 and 3416). The objects are described in
//! `deploy/snmp/MPSS-ALARM-MIB.txt`.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use mpss_config::AlarmSettings;
use mpss_domain::ProvinceId;
use mpss_runtime::Env;
use mpss_secrets::snmp_user::{MAC_BYTES, SnmpKeys};
use tokio::net::{UdpSocket, lookup_host};

const INTEGER: u8 = 0x02;
const OCTETS: u8 = 0x04;
const OID: u8 = 0x06;
const SEQUENCE: u8 = 0x30;
const TIME_TICKS: u8 = 0x43;
const TRAP: u8 = 0xa7;
const SYS_UP_TIME: [u32; 9] = [1, 3, 6, 1, 2, 1, 1, 3, 0];
const SNMP_TRAP_OID: [u32; 11] = [1, 3, 6, 1, 6, 3, 1, 1, 4, 1, 0];
const ENTERPRISES: [u32; 6] = [1, 3, 6, 1, 4, 1];
/// The arc of our MIB below the operator's enterprise.
const MIB: u32 = 6_777;
const VERSION: u32 = 3;
const USER_BASED_SECURITY: u32 = 3;
const AUTH_AND_PRIVACY: u8 = 0b11;
const MESSAGE_BYTES_MAX: u32 = 65_507;
/// Maximum length of an `SnmpAdminString`, in bytes.
const TEXT_BYTES_MAX: usize = 255;
/// The engine has booted once, on 2020-01-01. Its time therefore never goes back, at a restart or between the nodes of a
/// province, and nothing needs to be stored.
const BOOTS: u32 = 1;
const BOOTED_AT_S: u64 = 1_577_836_800;

/// The value of an object in a trap.
#[derive(Debug, Clone, Copy)]
pub enum Value<'a> {
    /// An `INTEGER`, at most 2^31 - 1.
    Integer(u32),
    /// An `SnmpAdminString`, which is cut at 255 bytes.
    Text(&'a str),
}

/// Encodes a value by the basic encoding rules.
fn encode(tag: u8, content: &[u8]) -> Vec<u8> {
    let length = content.len().to_be_bytes();
    let digits = &length[length.iter().position(|byte| *byte != 0).unwrap_or(length.len() - 1)..];
    let long_form = [0x80 | digits.len() as u8];
    let parts: [&[u8]; 4] = [&[tag], if content.len() < 0x80 { &[] } else { &long_form }, digits, content];
    parts.concat()
}

fn sequence(items: &[Vec<u8>]) -> Vec<u8> {
    encode(SEQUENCE, &items.concat())
}

fn unsigned(tag: u8, number: u32) -> Vec<u8> {
    // One more bit for the sign.
    let bytes = (u32::BITS - number.leading_zeros()) as usize / 8 + 1;
    encode(tag, &u64::from(number).to_be_bytes()[8 - bytes..])
}

fn oid(arcs: &[u32]) -> Vec<u8> {
    let mut content = Vec::new();
    for arc in [arcs[0] * 40 + arcs[1]].iter().chain(&arcs[2..]) {
        let shifts = [28, 21, 14, 7].into_iter().filter(|shift| arc >> shift != 0);
        content.extend(shifts.map(|shift: u32| 0x80 | (arc >> shift) as u8));
        content.push(*arc as u8 & 0x7f);
    }
    encode(OID, &content)
}

/// The sender of a province's traps. All its nodes are one SNMP engine.
#[derive(Debug)]
pub struct TrapSender {
    managers: Vec<String>,
    user: String,
    enterprise: u32,
    engine_id: Vec<u8>,
    keys: SnmpKeys,
    env: Env,
}

impl TrapSender {
    /// Creates the sender, or returns `None` if no manager is configured.
    #[must_use]
    pub fn new(settings: &AlarmSettings, province: ProvinceId, env: Env) -> Option<Self> {
        settings.snmp_managers.first()?;
        // RFC 3411: the enterprise with its first bit set, and 4 for text.
        let mut engine_id = (settings.snmp_enterprise | (1 << 31)).to_be_bytes().to_vec();
        engine_id.extend(format!("\x04mpss-{province}").bytes());
        Some(Self {
            managers: settings.snmp_managers.clone(),
            user: settings.snmp_user.clone(),
            enterprise: settings.snmp_enterprise,
            keys: SnmpKeys::new(&settings.snmp_auth_password, &settings.snmp_privacy_password, &engine_id),
            engine_id,
            env,
        })
    }

    /// Sends the notification with number `notification` to every manager. `values` are the MIB's objects in the order
    /// of their numbers, and `uptime_ms` is the node's.
    ///
    /// # Errors
    /// Fails if it could be sent to none. A trap has no response, so success does not mean that it has arrived.
    pub async fn send(&self, notification: u32, values: &[Value<'_>], uptime_ms: u64) -> io::Result<()> {
        let message = self.message(self.pdu(notification, values, uptime_ms));
        let mut result = Err(io::ErrorKind::NotFound.into());
        for manager in &self.managers {
            let sent = send_to(manager, &message).await;
            if let (Err(error), true) = (&sent, self.managers.len() > 1) {
                tracing::warn!(manager, %error, "cannot send a trap to one manager");
            }
            result = result.or(sent);
        }
        result
    }

    fn random_id(&self) -> Vec<u8> {
        unsigned(INTEGER, self.env.random.below(1 << 31) as u32)
    }

    fn pdu(&self, notification: u32, values: &[Value<'_>], uptime_ms: u64) -> Vec<u8> {
        let ours = |arcs: &[u32]| oid(&[&ENTERPRISES[..], &[self.enterprise, MIB], arcs].concat());
        let mut bindings = vec![
            sequence(&[oid(&SYS_UP_TIME), unsigned(TIME_TICKS, (uptime_ms / 10) as u32)]),
            sequence(&[oid(&SNMP_TRAP_OID), ours(&[0, notification])]),
        ];
        for (number, value) in (1..).zip(values) {
            let value = match *value {
                Value::Integer(number) => unsigned(INTEGER, number),
                Value::Text(text) => encode(OCTETS, &text.as_bytes()[..text.floor_char_boundary(TEXT_BYTES_MAX)]),
            };
            bindings.push(sequence(&[ours(&[1, number, 0]), value]));
        }
        encode(TRAP, &[self.random_id(), unsigned(INTEGER, 0), unsigned(INTEGER, 0), sequence(&bindings)].concat())
    }

    fn message(&self, pdu: Vec<u8>) -> Vec<u8> {
        let time = (self.env.clock.real_ms() / 1_000).saturating_sub(BOOTED_AT_S) as u32;
        let mut iv = [0; 16];
        iv[..4].copy_from_slice(&BOOTS.to_be_bytes());
        iv[4..8].copy_from_slice(&time.to_be_bytes());
        self.env.random.fill(&mut iv[8..]);
        let mut scoped = sequence(&[encode(OCTETS, &self.engine_id), encode(OCTETS, &[]), pdu]);
        self.keys.encrypt(iv, &mut scoped);
        let (salt, encrypted) = (encode(OCTETS, &iv[8..]), encode(OCTETS, &scoped));
        let after_mac = salt.len() + encrypted.len();
        let header = sequence(&[
            self.random_id(),
            unsigned(INTEGER, MESSAGE_BYTES_MAX),
            encode(OCTETS, &[AUTH_AND_PRIVACY]),
            unsigned(INTEGER, USER_BASED_SECURITY),
        ]);
        let security = sequence(&[
            encode(OCTETS, &self.engine_id),
            unsigned(INTEGER, BOOTS),
            unsigned(INTEGER, time),
            encode(OCTETS, self.user.as_bytes()),
            encode(OCTETS, &[0; MAC_BYTES]),
            salt,
        ]);
        let mut message = sequence(&[unsigned(INTEGER, VERSION), header, encode(OCTETS, &security), encrypted]);
        let (mac, end) = (self.keys.authenticate(&message), message.len() - after_mac);
        message[end - MAC_BYTES..end].copy_from_slice(&mac);
        message
    }
}

async fn send_to(manager: &str, message: &[u8]) -> io::Result<()> {
    let address = lookup_host(manager).await?.next().ok_or(io::ErrorKind::NotFound)?;
    let any: SocketAddr =
        if address.is_ipv4() { (Ipv4Addr::UNSPECIFIED, 0).into() } else { (Ipv6Addr::UNSPECIFIED, 0).into() };
    UdpSocket::bind(any).await?.send_to(message, address).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_lengths_and_oids_have_their_shortest_encoding() {
        for (encoded, expected) in [
            (unsigned(INTEGER, 0), "020100"),
            (unsigned(INTEGER, 127), "02017f"),
            (unsigned(INTEGER, 128), "02020080"),
            (unsigned(TIME_TICKS, u32::MAX), "430500ffffffff"),
            (oid(&[1, 3, 6, 1, 4, 1, 32_473, 0]), "06092b0601040181fd5900"),
            (encode(OCTETS, &[]), "0400"),
            (encode(OCTETS, &[0; 127])[..2].to_vec(), "047f"),
            (encode(OCTETS, &[0; 128])[..3].to_vec(), "048180"),
            (encode(OCTETS, &[0; 256])[..4].to_vec(), "04820100"),
        ] {
            assert_eq!(hex::encode(encoded), expected);
        }
    }
}
