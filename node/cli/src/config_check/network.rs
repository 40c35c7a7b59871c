//! Checks of the connections to replicas, provinces and partners. One that does not respond is a warning, because the
//! machines of a new province are installed one after the other.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::time::{Duration, Instant, SystemTime};

use futures::future::join_all;
use mpss_channels::peer::directory::{PROBE_PATH, Probe};
use mpss_client::{Client, ClusterResponse, endpoints};
use mpss_cluster::{Member, slow_link_remedy};
use mpss_config::{Partner, Settings, local_address};
use mpss_gateways::forward_proxy::ForwardProxy;
use mpss_routing::PeerCall;
use mpss_runtime::real::handshake::Handshake;
use mpss_server::node::NodeTls;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::rustls;
use tokio_rustls::rustls::pki_types::ServerName;

use super::Report;
use crate::secrets;

/// Timeout of each connection and request.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of connections to a replica whose link seems slow. One may have been delayed by a pause.
const ROUND_TRIP_SAMPLES: usize = 3;
/// Resolution of the `Date` header: it has whole seconds, and a server reuses it for up to one more.
const DATE_RESOLUTION: Duration = Duration::from_secs(2);
/// Difference between clocks above which a node stops trusting its own.
const CLOCK_OFFSET_MAX: Duration = Duration::from_secs(1);

/// Returns this node's view of its group, if the node is running.
pub(super) async fn running_node(client: &Client, settings: &Settings) -> Option<ClusterResponse> {
    let url = format!("http://{}", local_address(settings.listen.public));
    let response = client.probe(&url, endpoints::cluster(), TIMEOUT).await.ok()?;
    let group: ClusterResponse = response.parse().ok()?;
    (group.province.as_str() == settings.node.province && group.reported_by == settings.node.number).then_some(group)
}

/// Returns the other members that the running node knows, or else the other initial members.
fn other_members(settings: &Settings, group: Option<&ClusterResponse>) -> BTreeMap<u64, Member> {
    let member = |raft: &str, url: &str| Member { raft_address: raft.to_owned(), http_url: url.to_owned() };
    let known = group.into_iter().flat_map(|group| &group.replicas);
    let mut members: BTreeMap<u64, Member> =
        known.map(|one| (one.node, member(&one.raft_address, &one.http_url))).collect();
    if members.is_empty() {
        let initial = settings.initial_members_by_number().into_iter();
        members.extend(initial.map(|(node, one)| (node, member(&one.raft_address, &one.public_url))));
    }
    members.remove(&settings.node.number);
    members
}

pub(super) async fn check_replicas(
    client: &Client,
    tls: &NodeTls,
    settings: &Settings,
    group: Option<&ClusterResponse>,
    report: &mut Report<'_>,
) {
    let (members, handshake) = (other_members(settings, group), tls.with_replicas(settings));
    if members.is_empty() {
        return report.skipped("replicas", "no other replica is known", "check again after `mpss node join`");
    }
    let fast = Duration::from_millis(settings.replication.heartbeat_ms) / 2;
    let probes = members.iter().map(async |(node, member)| {
        let round_trip = round_trip(&*handshake, *node, &member.raft_address, fast).await;
        let sent_at = SystemTime::now();
        let response = client.probe(&member.http_url, endpoints::health(), TIMEOUT).await.ok();
        let offset = response.map(|response| clock_offset(response.header("date"), sent_at, SystemTime::now()));
        (round_trip, offset)
    });
    let results = join_all(probes).await;
    for ((node, member), (round_trip, offset)) in members.iter().zip(results) {
        let name = format!("node {node} at {}", member.raft_address);
        match &round_trip {
            Ok(round_trip) => report_round_trip(&name, *round_trip, fast, report),
            Err(error) if error.kind() == ErrorKind::InvalidData => report.error(
                "replicas",
                format!("{name} fails the TLS handshake: {error}"),
                "give all nodes the same files in tls.dir, and check which node has this address",
            ),
            Err(error) => report.warning(
                "replicas",
                format!("{name} is unreachable: {error}"),
                "start that node; if it is running, check its name in the DNS and the firewall",
            ),
        }
        match offset {
            Some(offset) => report_clock(&format!("node {node}"), offset, report),
            None if round_trip.is_ok() => report.warning(
                "replicas",
                format!("node {node} does not respond at {}", member.http_url),
                "open its listen.public to the other nodes",
            ),
            None => {}
        }
    }
    if let Err(failure) = secrets::check_at_start(client, settings).await {
        report.error("secrets", failure.message, "copy the secrets from a working node");
    }
}

/// Reports the round trip to a replica. Above `fast`, the nodes extend their timers.
pub(super) fn report_round_trip(name: &str, round_trip: Duration, fast: Duration, report: &mut Report<'_>) {
    let message = format!("{name} responds in {round_trip:.1?}");
    if round_trip > fast {
        let message = format!("{message}, more than half of replication.heartbeat_ms: failover takes longer");
        report.warning("replicas", message, slow_link_remedy(round_trip));
    } else {
        report.ok("replicas", message);
    }
}

/// Connects to a replica as the node would, and returns the shortest round trip.
async fn round_trip(handshake: &dyn Handshake, node: u64, address: &str, fast: Duration) -> io::Result<Duration> {
    let mut shortest = Duration::MAX;
    for _ in 0..ROUND_TRIP_SAMPLES {
        let (socket, round_trip) = connect(address).await?;
        let mut stream = timeout(TIMEOUT, handshake.connect(socket, node)).await??;
        // The replica would log a connection that is reset during its side of the handshake.
        let close = async {
            stream.shutdown().await?;
            stream.read_u8().await
        };
        let _ = timeout(TIMEOUT, close).await;
        shortest = shortest.min(round_trip);
        if shortest <= fast {
            break;
        }
    }
    Ok(shortest)
}

/// Opens a TCP connection, and returns it with the time that it took after the name was resolved: one round trip.
async fn connect(address: &str) -> io::Result<(TcpStream, Duration)> {
    let addresses = timeout(TIMEOUT, tokio::net::lookup_host(address)).await;
    let addresses: Vec<_> = addresses.map_err(|_| io::Error::other("the DNS does not respond"))??.collect();
    let start = Instant::now();
    let socket = timeout(TIMEOUT, TcpStream::connect(addresses.as_slice())).await;
    Ok((socket.map_err(|_| io::Error::from(ErrorKind::TimedOut))??, start.elapsed()))
}

/// Returns the least difference between the clocks that explains the `Date` header of a response.
pub(super) fn clock_offset(date: Option<&str>, sent_at: SystemTime, received_at: SystemTime) -> Option<Duration> {
    let date = httpdate::parse_http_date(date?).ok()?;
    let ahead = date.duration_since(received_at).unwrap_or_default();
    Some(ahead.max(sent_at.duration_since(date + DATE_RESOLUTION).unwrap_or_default()))
}

fn report_clock(name: &str, offset: Option<Duration>, report: &mut Report<'_>) {
    match offset {
        Some(offset) if offset > CLOCK_OFFSET_MAX => {
            let message = format!("differs from that of {name} by at least {} s", offset.as_secs());
            report.warning("clock", message, "synchronise both machines by NTP");
        }
        Some(_) => report.ok("clock", format!("agrees with that of {name} within a few seconds")),
        None => {}
    }
}

pub(super) async fn check_provinces(tls: &NodeTls, settings: &Settings, report: &mut Report<'_>) {
    let (link, provinces) = (tls.link(), settings.other_provinces());
    let body = serde_json::json!(Probe { onward: false }).to_string().into();
    let call = PeerCall { method: "POST".to_owned(), path: PROBE_PATH.to_owned(), headers: Vec::new(), body };
    let nodes: Vec<_> =
        provinces.iter().flat_map(|(code, one)| one.peer_urls.iter().map(move |url| (*code, url))).collect();
    let probes = nodes.iter().map(async |(province, url)| {
        let sent_at = SystemTime::now();
        match link.send_to_province(*province, url, &call, TIMEOUT).await {
            Ok(reply) if reply.status == 200 => {
                Ok(Some(clock_offset(reply.header("date"), sent_at, SystemTime::now())))
            }
            // A new node is refused until it is a member.
            Ok(reply) if reply.status == 403 => Ok(None),
            Ok(reply) => Err(format!("responds with status {}", reply.status)),
            // The link does not tell why it failed.
            Err(_) => Err(match connect(&address_of(url)).await {
                Ok(_) => "accepts connections, but not this province's certificate, or has another one's".to_owned(),
                Err(error) => format!("is unreachable: {error}"),
            }),
        }
    });
    let results = join_all(probes).await;
    for ((province, url), result) in nodes.iter().zip(results) {
        match result {
            Ok(None) => report.skipped(
                "provinces",
                format!("{province} responds at {url}, but does not know this node as a member of its group"),
                "check again once this node has joined its group",
            ),
            Ok(Some(offset)) => {
                report.ok("provinces", format!("{province} responds at {url}"));
                report_clock(url, offset.filter(|offset| *offset > CLOCK_OFFSET_MAX), report);
            }
            Err(reason) => report.warning(
                "provinces",
                format!("{province} at {url} {reason}"),
                format!("check provinces.{province}.peer_urls, the firewall, and that both have joined one nation"),
            ),
        }
    }
}

/// Connects to each configured partner, with a TLS handshake if the node would make one, and sends no request.
pub(super) async fn check_partners(tls: &NodeTls, settings: &Settings, report: &mut Report<'_>) {
    let proxy = &settings.outbound.proxy.address;
    if !proxy.is_empty() {
        match connect(proxy).await {
            Ok(_) => report
                .ok("partners", format!("outbound.proxy.address: {proxy} accepts connections; no webhook was tried")),
            Err(error) => report.warning(
                "partners",
                format!("outbound.proxy.address: {proxy} is unreachable: {error}"),
                "check the setting, the DNS and the firewall",
            ),
        }
    }
    let fixed = [
        ("outbox.sms_url", Partner::Smsc, &settings.outbox.sms_url),
        ("smpp.address", Partner::Smsc, &settings.smpp.address),
        ("smgp.address", Partner::Smsc, &settings.smgp.address),
        ("isag_sms.url", Partner::Isag, &settings.isag_sms.url),
        ("rails.ismp_url", Partner::Ismp, &settings.rails.ismp_url),
        ("rails.bank_address", Partner::Bank, &settings.rails.bank_address),
        ("rails.bank_webhook_url", Partner::Bank, &settings.rails.bank_webhook_url),
        ("ocs.address", Partner::Ocs, &settings.ocs.address),
        ("ocs.second_address", Partner::Ocs, &settings.ocs.second_address),
        ("recharge.url", Partner::Recharge, &settings.recharge.url),
        ("identity.url", Partner::Identity, &settings.identity.url),
        ("upp.webhook_url", Partner::Upp, &settings.upp.webhook_url),
        ("upp.account_url", Partner::Upp, &settings.upp.account_url),
        ("accounting.cdr_push_url", Partner::Billing, &settings.accounting.cdr_push_url),
        ("alarms.webhook_url", Partner::Alarms, &settings.alarms.webhook_url),
        ("operator.oidc.issuer", Partner::Oidc, &settings.operator.oidc.issuer),
        ("telemetry.traces_url", Partner::Traces, &settings.telemetry.traces_url),
    ];
    let mut partners: Vec<_> =
        fixed.into_iter().map(|(setting, partner, value)| (setting.to_owned(), partner, value)).collect();
    for (name, bank) in settings.named_banks() {
        partners.push((format!("banks.{name}.address"), Partner::NamedBank(name), &bank.rails.bank_address));
        partners.push((format!("banks.{name}.webhook_url"), Partner::NamedBank(name), &bank.rails.bank_webhook_url));
    }
    partners.retain(|(_, _, value)| !value.is_empty());
    let results =
        join_all(partners.iter().map(|(_, partner, value)| probe_partner(tls, settings, *partner, value))).await;
    for ((setting, _, value), result) in partners.iter().zip(results) {
        // A URL may contain a credential, so only its host and port are shown.
        let address = address_of(value);
        match result {
            Ok(state) => report.ok("partners", format!("{setting}: {address} {state}")),
            Err((fault, remedy)) => report.warning("partners", format!("{setting}: {address} {fault}"), remedy),
        }
    }
}

/// Returns the state of the partner at the URL or address `value`, or else its fault and the remedy.
async fn probe_partner(
    tls: &NodeTls,
    settings: &Settings,
    partner: Partner,
    value: &str,
) -> Result<&'static str, (String, String)> {
    let address = address_of(value);
    let is_secure = value.starts_with("https://") || value.starts_with("tls://");
    let socket = async {
        match ForwardProxy::of(&settings.outbound.proxy, partner)?.filter(|_| is_secure) {
            Some(proxy) => timeout(TIMEOUT, proxy.connect(&address)).await?,
            None => Ok(connect(&address).await?.0),
        }
    };
    let socket = socket.await.map_err(|error| {
        (format!("is unreachable: {error}"), "check the setting, the DNS and the firewall".to_owned())
    })?;
    if !is_secure {
        return Ok("accepts connections");
    }
    let Err(error) = partner_handshake(tls, partner, &address, socket).await else {
        return Ok("accepts connections, and its certificate is trusted");
    };
    let name = partner.name();
    Err(match error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>()) {
        Some(rustls::Error::InvalidCertificate(_)) => (
            format!("has a certificate that is not trusted: {error}"),
            format!(
                "put its CA in tls/partners/{name}.ca.pem; the certificate must also be current and name this host"
            ),
        ),
        _ => (
            format!("fails the TLS handshake: {error}"),
            format!("check that this port uses TLS, and put any client certificate in tls/partners/{name}.client.pem"),
        ),
    })
}

/// Makes the node's TLS handshake with `partner` at `address`, which is `host:port`, and closes the connection.
async fn partner_handshake(tls: &NodeTls, partner: Partner, address: &str, socket: TcpStream) -> io::Result<()> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let connector = tls.partner_connector(partner).map_err(|error| io::Error::other(error.to_string()))?;
    let mut stream = timeout(TIMEOUT, connector.connect(name, socket)).await??;
    // In TLS 1.3, a server refuses a client certificate only after the client has finished its handshake.
    let close = async {
        let _ = stream.shutdown().await;
        stream.read_u8().await
    };
    match timeout(TIMEOUT, close).await {
        Ok(Err(error)) if error.kind() == ErrorKind::InvalidData => Err(error),
        _ => Ok(()),
    }
}

/// Returns `host:port` of a URL, of `tls://host:port` or of `host:port`.
pub(super) fn address_of(value: &str) -> String {
    let url = reqwest::Url::parse(value).ok();
    let address = url.and_then(|url| Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?)));
    address.unwrap_or_else(|| value.to_owned())
}
