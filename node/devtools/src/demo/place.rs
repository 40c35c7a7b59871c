//! Ports, folder and settings file of each node of a small nation. Also used by the bench, whose nation is one
//! province.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};

use mpss_api::development::UNLIMITED_CALLERS;
use mpss_domain::ProvinceId;
pub(crate) use mpss_node::command_line::secret_files::{pepper, write_private};
use mpss_runtime::Random;
use mpss_runtime::real::OsRandom;
use serde::{Deserialize, Serialize};

use crate::command_line::Failure;

/// One replica's place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Place {
    /// Province code.
    pub(crate) province: u8,
    /// Number inside the province.
    pub(crate) number: u64,
    /// Listener of the public API.
    pub(crate) public: SocketAddr,
    /// Listener of the inter-province API.
    pub(crate) peer: SocketAddr,
    /// Replication.
    pub(crate) raft: SocketAddr,
    /// Pages for people, when the nation has them.
    #[serde(default)]
    pub(crate) portal: Option<SocketAddr>,
    /// The doors of partners, staff and monitoring, with `--secure`.
    #[serde(skip)]
    pub(crate) proved: Option<[SocketAddr; 3]>,
}

impl Place {
    /// A door that answers probes in the clear.
    pub(crate) fn health_url(&self) -> String {
        format!("http://{}", self.proved.map_or(self.public, |[.., metrics]| metrics))
    }

    /// The replica's province.
    pub(crate) fn province(&self) -> ProvinceId {
        ProvinceId::new(self.province).expect("places are made from provinces, and checked when read")
    }

    /// `44-1`.
    pub(crate) fn name(&self) -> String {
        format!("{}-{}", self.province(), self.number)
    }

    /// Base URL of the public API: `http://host:port`.
    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.public)
    }

    /// `http://host:port` of the portals.
    pub(crate) fn portal_url(&self) -> Option<String> {
        self.portal.map(|address| format!("http://{address}"))
    }

    /// The settings file below `folder`.
    pub(crate) fn settings_file(&self, folder: &Path) -> PathBuf {
        folder.join(format!("{}.toml", self.name()))
    }
}

/// Addresses of the simulated ISMP and the simulated bank.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OutsidePlaces {
    /// The ISMP.
    pub(crate) ismp: SocketAddr,
    /// ISO 8583 address of the bank.
    pub(crate) bank: SocketAddr,
    /// Control address of the bank.
    pub(crate) bank_testers: SocketAddr,
}

/// All places of a nation, kept in a file so that a second run finds its nodes where they were.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Map {
    /// Every replica, by province and number.
    pub(crate) places: Vec<Place>,
    /// The service providers' simulator.
    pub(crate) sp: SocketAddr,
    /// The SMS centre's simulator.
    pub(crate) sms: SocketAddr,
    /// Simulated external systems that hold subscribers' money, when the nation has them.
    #[serde(default)]
    pub(crate) outside: Option<OutsidePlaces>,
    /// The UPP's simulator, when the nation has one.
    #[serde(default)]
    pub(crate) upp: Option<SocketAddr>,
    /// The recharge platform's simulator, when the nation has one.
    #[serde(default)]
    pub(crate) recharge: Option<SocketAddr>,
    /// The secret of each province's payment passwords, by code.
    peppers: BTreeMap<u8, String>,
    /// What cards are sealed with and tickets signed with, by province code, and what the bank and the UPP sign with.
    #[serde(default)]
    secrets: BTreeMap<String, String>,
    /// Scripted days that were played; each has people of its own.
    #[serde(default)]
    pub(crate) days: u64,
}

const MAP_FILE: &str = "nation.json";
/// Setting that turns TLS off, which is allowed because every listener is on loopback.
pub(crate) const NO_TLS: &str = "tls.dir = \"\"";
/// The secret that the bank signs with.
const BANK_DOOR: &str = "bank-door";
/// The province of the built-in SP user's SP.
pub(crate) const SP_PROVINCE: u8 = 44;
/// That SP.
const PORTAL_SP: &str = "portal-sp";
/// The secret that the SMS centre signs with.
const WORDS_DOOR: &str = "words-door";
/// The secret that the UPP signs with.
const UPP_DOOR: &str = "upp-door";

impl Map {
    /// Has every node prove its callers.
    pub(crate) fn secure(&mut self) -> Result<(), Failure> {
        let mut ports = Ports::besides(self.addresses());
        for place in &mut self.places {
            place.proved = Some([ports.free()?, ports.free()?, ports.free()?]);
            self.secrets.entry(format!("audit-{}", place.province)).or_insert_with(pepper);
        }
        Ok(())
    }

    /// The map in `folder`, or a new one on free ports with three replicas for each province.
    pub(crate) fn open(folder: &Path, provinces: &[ProvinceId]) -> Result<Self, Failure> {
        let path = folder.join(MAP_FILE);
        let refuse = |why: String| Failure::start(format!("{}: {why}", path.display()));
        match std::fs::read_to_string(&path) {
            Ok(text) => {
                let map: Self = serde_json::from_str(&text).map_err(|error| refuse(error.to_string()))?;
                match map.places.iter().find(|place| ProvinceId::new(place.province).is_none()) {
                    Some(place) => Err(refuse(format!("there is no province {}", place.province))),
                    None => Ok(map),
                }
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                let map = Self::new(provinces)?;
                map.save(folder)?;
                Ok(map)
            }
            Err(error) => Err(refuse(error.to_string())),
        }
    }

    fn new(provinces: &[ProvinceId]) -> Result<Self, Failure> {
        let mut ports = Ports::besides(BTreeSet::new());
        let mut free = || ports.free();
        let mut places = Vec::new();
        for province in provinces {
            for number in 1..=3 {
                places.push(Place {
                    province: province.code(),
                    number,
                    public: free()?,
                    peer: free()?,
                    raft: free()?,
                    portal: None,
                    proved: None,
                });
            }
        }
        let (sp, sms) = (free()?, free()?);
        let outside = Some(OutsidePlaces { ismp: free()?, bank: free()?, bank_testers: free()? });
        let upp = Some(free()?);
        let peppers = provinces.iter().map(|province| (province.code(), pepper())).collect();
        Ok(Self { places, sp, sms, outside, upp, recharge: None, peppers, secrets: BTreeMap::new(), days: 0 })
    }

    /// Every address that somebody has on this map.
    fn addresses(&self) -> BTreeSet<SocketAddr> {
        let of_nodes =
            self.places.iter().flat_map(|place| [place.public, place.peer, place.raft].into_iter().chain(place.portal));
        let outside = self.outside.iter().flat_map(|outside| [outside.ismp, outside.bank, outside.bank_testers]);
        of_nodes.chain(outside).chain([self.sp, self.sms]).chain(self.upp).chain(self.recharge).collect()
    }

    /// A province alone, without anybody outside but SPs and the SMS centre.
    pub(crate) fn alone(folder: &Path, province: ProvinceId) -> Result<Self, Failure> {
        let map = Self { outside: None, upp: None, ..Self::open(folder, &[province])? };
        map.save(folder)?;
        Ok(map)
    }

    /// Gives places to an ISMP, a bank and a UPP, and every secret that goes with them, cards and tickets. What has
    /// them already keeps them.
    pub(crate) fn with_outside(mut self, folder: &Path) -> Result<Self, Failure> {
        let mut ports = Ports::besides(self.addresses());
        if self.outside.is_none() {
            self.outside =
                Some(OutsidePlaces { ismp: ports.free()?, bank: ports.free()?, bank_testers: ports.free()? });
        }
        if self.recharge.is_none() {
            self.recharge = Some(ports.free()?);
        }
        if self.upp.is_none() {
            self.upp = Some(ports.free()?);
        }
        for place in &mut self.places {
            if place.portal.is_none() {
                place.portal = Some(ports.free()?);
            }
        }
        let secrets = ["vault", "tickets", "portal", "seal"];
        let provinces = self.peppers.keys().flat_map(|code| secrets.map(|what| format!("{what}-{code}")));
        for name in provinces.chain([BANK_DOOR, UPP_DOOR, WORDS_DOOR].map(str::to_owned)).collect::<Vec<_>>() {
            self.secrets.entry(name).or_insert_with(pepper);
        }
        self.save(folder)?;
        Ok(self)
    }

    /// The SP whose person signs in, once it is admitted.
    pub(crate) fn portal_sp(&self) -> Option<&str> {
        self.secrets.get(PORTAL_SP).map(String::as_str)
    }

    /// Notes which SP that is.
    pub(crate) fn set_portal_sp(&mut self, sp: &str) {
        self.secrets.insert(PORTAL_SP.to_owned(), sp.to_owned());
    }

    /// HMAC key of the bank's requests, in hex.
    pub(crate) fn bank_key(&self) -> &str {
        &self.secrets[BANK_DOOR]
    }

    /// HMAC key of the SMS centre's requests, in hex.
    pub(crate) fn words_key(&self) -> &str {
        &self.secrets[WORDS_DOOR]
    }

    /// HMAC key of the UPP's requests, in hex.
    pub(crate) fn upp_key(&self) -> &str {
        &self.secrets[UPP_DOOR]
    }

    /// The settings by which a node reaches the ISMP, the bank and the UPP, and seals cards and signs tickets.
    pub(crate) fn outside_settings(&self, place: &Place) -> Vec<String> {
        let (Some(outside), Some(upp)) = (self.outside, self.upp) else { return Vec::new() };
        let (code, secret) = (place.province, |name: String| self.secrets[&name].as_str());
        let mut lines = vec![
            format!("rails.ismp_url = \"http://{}\"", outside.ismp),
            format!("rails.bank_address = \"{}\"", outside.bank),
            // Messages are told apart by it and by numbers that each province counts for itself.
            format!("rails.bank_institution = \"4802{}00\"", place.province()),
            format!("rails.bank_terminal = \"DEMO{code:02}01\""),
            format!("rails.bank_merchant = \"898{code:02}0148140001\""),
            format!("rails.bank_door_key = \"{}\"", self.bank_key()),
            format!("outbox.sms_door_key = \"{}\"", self.words_key()),
            format!("upp.door_key = \"{}\"", self.upp_key()),
            format!("upp.notice_url = \"http://{upp}/upp/v1/notices\""),
            format!("upp.account_url = \"http://{upp}\""),
            format!("portal.listen = \"{}\"", place.portal.map_or_else(String::new, |address| address.to_string())),
            format!("portal.session_key = \"{}\"", secret(format!("portal-{code}"))),
            format!("vault.key = \"{}\"", secret(format!("vault-{code}"))),
            format!("tickets.key = \"{}\"", secret(format!("tickets-{code}"))),
            format!("seal.keys.1 = \"{}\"", secret(format!("seal-{code}"))),
        ];
        lines.extend(self.recharge.map(|recharge| format!("recharge.url = \"http://{recharge}\"")));
        lines
    }

    /// Writes the map; readable by its owner alone, because it holds secrets.
    pub(crate) fn save(&self, folder: &Path) -> Result<(), Failure> {
        let text = serde_json::to_string_pretty(self).expect("a map is always written");
        write_private(&folder.join(MAP_FILE), &text)
    }

    /// The replicas of a province.
    pub(crate) fn of(&self, province: ProvinceId) -> impl Iterator<Item = &Place> {
        self.places.iter().filter(move |place| place.province == province.code())
    }

    /// Public API addresses of a province.
    pub(crate) fn urls(&self, province: ProvinceId) -> Vec<String> {
        self.of(province).map(Place::url).collect()
    }

    /// The portals of a province.
    pub(crate) fn portals(&self, province: ProvinceId) -> Vec<String> {
        self.of(province).filter_map(Place::portal_url).collect()
    }

    /// `http://…` of the service providers' simulator.
    pub(crate) fn sp_url(&self) -> String {
        format!("http://{}", self.sp)
    }

    /// `http://…` of the SMS centre's simulator.
    pub(crate) fn sms_url(&self) -> String {
        format!("http://{}", self.sms)
    }

    /// Writes the settings file of `place`: what differs from the defaults, plus `more`, lines of
    /// `section.key = value`.
    pub(crate) fn write_settings(&self, folder: &Path, place: &Place, more: &[&str]) -> Result<PathBuf, Failure> {
        let path = place.settings_file(folder);
        write_private(&path, &self.settings(folder, place, more))?;
        Ok(path)
    }

    fn settings(&self, folder: &Path, place: &Place, more: &[&str]) -> String {
        let mut text = String::new();
        let mut line = |text_of_line: String| {
            text.push_str(&text_of_line);
            text.push('\n');
        };
        line(format!("node.province = \"{}\"", place.province()));
        line(format!("node.number = {}", place.number));
        line(format!("node.data_dir = {:?}", folder.join(place.name()).display().to_string()));
        line(format!("listen.public = \"{}\"", place.public));
        line(format!("listen.peer = \"{}\"", place.peer));
        line(format!("listen.raft = \"{}\"", place.raft));
        if let Some([sp, operator, metrics]) = place.proved {
            line(format!("listen.sp = \"{sp}\"\nlisten.operator = \"{operator}\"\nlisten.metrics = \"{metrics}\""));
            line(format!("audit.key = \"{}\"", self.secrets[&format!("audit-{}", place.province)]));
        } else {
            line("auth.mode = \"development\"".to_owned());
            let is_set = |limit: &&str| more.iter().any(|set| set.split([' ', '=']).next() == limit.split(' ').next());
            UNLIMITED_CALLERS.into_iter().filter(|limit| !is_set(limit)).for_each(|limit| line(limit.to_owned()));
        }
        let has_tls = !more.contains(&NO_TLS);
        if has_tls {
            line(format!("tls.dir = {:?}", super::certificates::dir(folder).display().to_string()));
        }
        line(format!("outbox.sms_url = \"{}/messages\"", self.sms_url()));
        line(format!("password.peppers.1 = \"{}\"", self.peppers[&place.province]));
        if !more.iter().any(|set| set.starts_with("accounting.sign_key")) {
            // Derived from the pepper, so that it stays the same across restarts.
            let seed = mpss_secrets::staff_keys::digest(&format!("accounting {}", self.peppers[&place.province]));
            line(format!("accounting.sign_key = \"{}\"", hex::encode(seed)));
        }
        for founder in self.of(place.province()) {
            line(format!("founders.{}.raft_address = \"{}\"", founder.number, founder.raft));
            line(format!("founders.{}.public_url = \"{}\"", founder.number, founder.url()));
        }
        let others: std::collections::BTreeSet<u8> =
            self.places.iter().map(|other| other.province).filter(|code| *code != place.province).collect();
        let scheme = if has_tls { "https" } else { "http" };
        for code in others {
            let province = ProvinceId::new(code).expect("checked when the map was opened");
            let urls: Vec<_> = self.of(province).map(|other| format!("{scheme}://{}", other.peer)).collect();
            line(format!("provinces.{province}.peer_urls = {urls:?}"));
        }
        more.iter().for_each(|more| line((*more).to_owned()));
        text
    }
}

/// Allocates free loopback ports below the ephemeral range, where an outgoing connection cannot take the port of a node that
/// is down.
///
/// Ports come from blocks. A process reserves a block by keeping its first port bound until it exits, so that two demos that
/// start together never choose the same port.
struct Ports {
    next: u16,
    end: u16,
    /// Bound until all are handed out.
    held: Vec<TcpListener>,
    /// Handed out before, and perhaps not in use yet.
    taken: BTreeSet<SocketAddr>,
}

impl Ports {
    const BLOCK: u16 = 64;
    const FIRST: u16 = 160 * Self::BLOCK;
    /// Lowest port that the system usually gives to outgoing connections.
    const USUAL_END: u16 = 32_768;

    /// Ports from a random one on, none of those that are `taken`.
    fn besides(taken: BTreeSet<SocketAddr>) -> Self {
        let range = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
        let first = range.split_whitespace().next().and_then(|first| first.parse().ok());
        let end = first.filter(|first| *first > Self::FIRST + 5_000).unwrap_or(Self::USUAL_END);
        let mut drawn = [0; 2];
        OsRandom.fill(&mut drawn);
        let next = Self::FIRST + u16::from_be_bytes(drawn) % (end - Self::FIRST) / Self::BLOCK * Self::BLOCK;
        Self { next, end, held: Vec::new(), taken }
    }

    fn free(&mut self) -> Result<SocketAddr, Failure> {
        for _ in Self::FIRST..self.end {
            let address = SocketAddr::from((Ipv4Addr::LOCALHOST, self.next));
            let starts_block = self.next.is_multiple_of(Self::BLOCK);
            let listener = TcpListener::bind(address).ok().filter(|_| !self.taken.contains(&address));
            let step = if starts_block && listener.is_none() { Self::BLOCK } else { 1 };
            self.next = self.next.checked_add(step).filter(|next| *next < self.end).unwrap_or(Self::FIRST);
            match listener {
                Some(reservation) if starts_block => std::mem::forget(reservation),
                Some(listener) => {
                    self.held.push(listener);
                    return Ok(address);
                }
                None => {}
            }
        }
        Err(Failure::start(format!("no free loopback port from {} to {}", Self::FIRST, self.end - 1)))
    }
}

/// A folder that is removed at the end, unless it is to be looked at.
#[derive(Debug)]
pub(crate) struct Folder {
    path: PathBuf,
    temporary: bool,
}

impl Folder {
    /// The folder named, or a new one below the machine's temporary folder.
    pub(crate) fn open(named: Option<&Path>, what: &str) -> Result<Self, Failure> {
        let (path, temporary) = match named {
            Some(path) => (path.to_owned(), false),
            None => (std::env::temp_dir().join(format!("mpss-{what}-{}", std::process::id())), true),
        };
        std::fs::create_dir_all(&path).and_then(|()| path.canonicalize()).map(|path| Self { path, temporary }).map_err(
            |error| Failure::start(format!("--data-dir {}: {error}", named.unwrap_or(Path::new("")).display())),
        )
    }

    /// Path of the folder.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Keeps a temporary folder, because someone will want to look into it.
    pub(crate) fn keep(&mut self) -> &Path {
        self.temporary = false;
        &self.path
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if self.temporary {
            let _ = std::fs::remove_dir_all(&self.path);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn provinces() -> Vec<ProvinceId> {
        [0, 11, 44].map(|code| ProvinceId::new(code).expect("a province")).to_vec()
    }

    #[test]
    fn no_port_is_given_to_two() {
        let first = Ports::besides(BTreeSet::new()).free().expect("a free port");
        let mut ports = Ports { next: first.port(), ..Ports::besides(BTreeSet::from([first])) };
        assert_ne!(ports.free().expect("another"), first);
    }

    #[test]
    fn reserved_block_is_skipped_although_its_ports_are_unbound() {
        let block = Ports::besides(BTreeSet::new()).free().expect("a free port").port() / Ports::BLOCK;
        let mut ports = Ports { next: block * Ports::BLOCK, ..Ports::besides(BTreeSet::new()) };
        assert_ne!(ports.free().expect("another").port() / Ports::BLOCK, block);
    }

    #[test]
    fn a_second_run_finds_the_nodes_where_they_were() {
        let folder = tempfile::tempdir().expect("a folder");
        let first = Map::open(folder.path(), &provinces()).expect("a map");
        assert_eq!(first.places.len(), 9);
        let ports: std::collections::BTreeSet<_> =
            first.places.iter().flat_map(|place| [place.public, place.peer, place.raft]).collect();
        assert_eq!(ports.len(), 27, "no port twice");
        assert!(ports.iter().all(|port| (Ports::FIRST..Ports::USUAL_END).contains(&port.port())), "{ports:?}");
        assert_eq!(Map::open(folder.path(), &provinces()).expect("the same map"), first);
        let mode = std::fs::metadata(folder.path().join(MAP_FILE)).expect("a file").permissions().mode();
        assert_eq!(mode & 0o077, 0, "it holds secrets");
    }

    #[test]
    fn every_settings_file_is_accepted_by_the_node_that_reads_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let map = Map::open(folder.path(), &provinces()).expect("a map");
        let map = map.with_outside(folder.path()).expect("more places");
        assert_eq!(Map::open(folder.path(), &provinces()).expect("the same map"), map);
        assert_eq!(map.clone().with_outside(folder.path()).expect("the same places"), map);
        for place in &map.places {
            let mut more = map.outside_settings(place);
            more.push("telemetry.log = \"warn\"".into());
            let more: Vec<_> = more.iter().map(String::as_str).collect();
            let path = map.write_settings(folder.path(), place, &more).expect("written");
            let settings = mpss_config::Settings::load(Some(&path), []).unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(settings.node.number, place.number);
            assert_eq!(settings.listen.raft, place.raft);
            assert_eq!(settings.founders.len(), 3);
            assert_eq!(settings.provinces.len(), 2, "every province but its own");
            assert_eq!(settings.telemetry.log, "warn");
            assert_eq!(settings.rails.bank_institution, format!("4802{}00", place.province()));
            assert!(settings.vault.key_bytes().is_some() && settings.tickets.key_bytes().is_some());
            assert!(settings.upp.door_key_bytes().is_some() && !settings.upp.notice_url.is_empty());
        }
    }

    #[test]
    fn a_temporary_folder_is_removed_and_a_named_one_stays() {
        let named = tempfile::tempdir().expect("a folder");
        drop(Folder::open(Some(named.path()), "test").expect("opened"));
        assert!(named.path().exists());
        let temporary = Folder::open(None, "folder-test").expect("made");
        let path = temporary.path().to_owned();
        assert!(path.exists());
        drop(temporary);
        assert!(!path.exists());
    }
}
