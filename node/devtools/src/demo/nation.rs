//! A nation in one process: provinces, the national platform, and what stands outside.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt;
use mpss_api::development;
use mpss_api_types::Client;
use mpss_core::staff::built_in;
use mpss_domain::{LogTime, ProvinceId};
use mpss_gateways::bank::wire::Wire;
use mpss_runtime::Clock;
use mpss_simulators::bank::{BankSimulator, PushDesk};
use mpss_simulators::ismp::IsmpSimulator;
use mpss_simulators::recharge::RechargeSimulator;
use mpss_simulators::sms::SmsSimulator;
use mpss_simulators::sp::SpSimulator;
use mpss_simulators::upp::UppSimulator;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::clocks::Clocks;
use super::fleet::{Fleet, READY_MAX};
use super::place::{Map, OutsidePlaces, Place, SP_PROVINCE};
use crate::command_line::Failure;

/// Provinces of the demo, by code; the national platform first.
pub(crate) const PROVINCES: [u8; 4] = [0, 11, 44, 51];
/// Pause between two looks at something that is awaited.
pub(crate) const LOOK_PAUSE: Duration = Duration::from_millis(50);
/// Timeout of one status request.
pub(crate) const LOOK_MAX: Duration = Duration::from_secs(3);
/// Nodes that start at once.
const STARTS_AT_ONCE: usize = 4;

/// The provinces of the demo.
pub(crate) fn provinces() -> Vec<ProvinceId> {
    PROVINCES.map(|code| ProvinceId::new(code).expect("a province or the national platform")).to_vec()
}

/// A running nation.
pub(crate) struct Nation {
    folder: PathBuf,
    map: Map,
    fleet: Arc<Fleet>,
    /// Where testers move the clock and stop nodes.
    control: SocketAddr,
    end_simulators: watch::Sender<bool>,
}

/// A moment in the start that is worth showing.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Progress<'a> {
    /// A node's doors are open.
    Started(&'a Place),
    /// A node takes requests.
    Ready(&'a Place),
}

impl Nation {
    /// Starts nodes, this SMS centre and the other simulators; returns when every node takes requests.
    pub(crate) async fn start(
        folder: &Path,
        map: Map,
        sms: &SmsSimulator,
        settings: &[&str],
        starts_at: Option<LogTime>,
        mut progress: impl FnMut(Progress<'_>),
    ) -> Result<Self, Failure> {
        let (end_simulators, ended) = watch::channel(false);
        let fleet = Fleet::new(folder, map.places.clone(), Clocks::open(folder, &map.places, starts_at)?);
        let clock: Arc<dyn Clock> = fleet.clocks.outside.clone();
        simulate(map.sp, SpSimulator::new().following(clock.clone()).reading(fleet.clone()).router(), &ended)?;
        simulate(map.sms, sms.router(), &ended)?;
        if let Some(outside) = map.outside {
            simulate(outside.ismp, IsmpSimulator::new(0).following(clock.clone()).router(), &ended)?;
            simulate_bank(&map, outside, clock.clone(), &ended)?;
        }
        if let Some(recharge) = map.recharge {
            simulate(recharge, RechargeSimulator::new(0).following(clock.clone()).router(), &ended)?;
        }
        if let Some(upp) = map.upp {
            simulate_upp(&map, upp, clock, &ended)?;
        }
        let control = simulate((Ipv4Addr::LOCALHOST, 0).into(), super::control::router(fleet.clone()), &ended)?;
        super::certificates::issue(folder, &map)?;
        for place in &map.places {
            let outside = map.outside_settings(place);
            let all: Vec<_> = settings.iter().copied().chain(outside.iter().map(String::as_str)).collect();
            map.write_settings(folder, place, &all)?;
        }
        let nation = Self { folder: folder.to_owned(), map, fleet, control, end_simulators };
        {
            let starts = nation.map.places.iter().map(async |place| (nation.fleet.start(place).await, place));
            let mut starts = futures::stream::iter(starts).buffer_unordered(STARTS_AT_ONCE);
            while let Some((started, place)) = starts.next().await {
                started?;
                progress(Progress::Started(place));
            }
        }
        let caller = development::client("ready");
        for place in &nation.map.places {
            nation.fleet.ready(&caller, place).await?;
            progress(Progress::Ready(place));
        }
        Ok(nation)
    }

    /// Addresses and folders of all nodes.
    pub(crate) const fn map(&self) -> &Map {
        &self.map
    }

    /// The inside of a node that runs.
    pub(super) fn context(&self, place: &Place) -> Option<mpss_core::context::Context> {
        self.fleet.context(place)
    }

    /// Its folder.
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Notes that one more scripted day begins, and returns its number.
    pub(crate) fn begin_day(&mut self) -> Result<u64, Failure> {
        let day = self.map.days;
        self.map.days += 1;
        self.map.save(&self.folder)?;
        Ok(day)
    }

    /// Content of `--ready-file`.
    pub(crate) fn urls(&self) -> Value {
        let all: BTreeMap<String, Vec<String>> = provinces()
            .into_iter()
            .filter(|province| !province.is_national())
            .map(|province| (province.to_string(), self.map.urls(province)))
            .collect();
        json!({
            "national": self.map.urls(ProvinceId::NATIONAL),
            "provinces": all,
            "cdr_folders": self.folders(|settings| &settings.cdr_folder),
            "inboxes": self.folders(|settings| &settings.inbox),
            "portals": self.portals(),
            "simulators": self.simulators(),
            "door_keys": { "bank": self.map.bank_key(), "upp": self.map.upp_key(), "sms": self.map.words_key() },
        })
    }

    /// One of accounting's folders of each running node, by province.
    pub(crate) fn folders(&self, which: fn(&mpss_config::AccountingSettings) -> &String) -> Value {
        let of_node = |place| {
            let settings = self.context(place)?.settings;
            let folder = settings.node.data_dir.join(which(&settings.accounting));
            Some(std::path::absolute(&folder).unwrap_or(folder).display().to_string())
        };
        let of_province =
            |province: ProvinceId| (province.to_string(), self.map.of(province).map(of_node).collect::<Value>());
        provinces().into_iter().filter(|province| self.map.of(*province).next().is_some()).map(of_province).collect()
    }

    /// The portals of the national platform and of each province, by code.
    fn portals(&self) -> BTreeMap<String, Vec<String>> {
        provinces().into_iter().map(|province| (province.to_string(), self.map.portals(province))).collect()
    }

    /// Control URL of each simulator.
    pub(crate) fn simulators(&self) -> BTreeMap<&'static str, String> {
        let mut all = BTreeMap::from([("sp", self.map.sp_url()), ("sms", self.map.sms_url())]);
        all.insert("clock", format!("http://{}", self.control));
        all.extend(self.map.recharge.map(|recharge| ("recharge", format!("http://{recharge}"))));
        if let Some(outside) = self.map.outside {
            all.insert("ismp", format!("http://{}", outside.ismp));
            all.insert("bank", format!("http://{}", outside.bank_testers));
        }
        if let Some(upp) = self.map.upp {
            all.insert("upp", format!("http://{upp}"));
        }
        all
    }

    /// The fatal error of a node, if there is one.
    pub(crate) fn fatal(&self) -> Option<String> {
        self.fleet.fatal.borrow().clone()
    }

    /// Completes when a node must not go on.
    pub(crate) fn wait_fatal(&self) -> impl Future<Output = String> + use<> {
        let mut fatal = self.fleet.fatal.subscribe();
        async move {
            match fatal.wait_for(Option::is_some).await {
                Ok(why) => why.clone().unwrap_or_default(),
                Err(_) => std::future::pending().await,
            }
        }
    }

    /// Admits the SP of the built-in SP user, unless that was done in an earlier run.
    pub(crate) async fn admit_portal_sp(&mut self) -> Result<(), Failure> {
        if self.map.portal_sp().is_some() {
            return Ok(());
        }
        let province = ProvinceId::new(SP_PROVINCE).expect("a province of the demo");
        let caller = development::client("portal");
        let body = json!({ "name": "珠江商户", "notice_url": format!("{}/sps/portal/notices", self.map.sp_url()) });
        let answer = caller.post(&self.map.urls(province), "/v1/sps", &body).await?;
        if !answer.is_success() {
            return Err(Failure::start(format!("the portal's SP is not admitted: {answer}")));
        }
        let failed = |why: String| Failure::start(format!("the SP's user was not added: {why}"));
        let node = self.map.of(province).find_map(|place| self.context(place));
        let node = node.ok_or_else(|| failed("no node runs".to_owned()))?;
        let sp = answer.text("sp_id").parse().map_err(|_| failed(answer.to_string()))?;
        built_in::add_sp_user(&node, sp).await.map_err(|error| failed(error.to_string()))?;
        self.map.set_portal_sp(answer.text("sp_id"));
        self.map.save(&self.folder)
    }

    /// The replica that leads a province, as the nodes themselves say.
    pub(crate) async fn leader(&self, caller: &Client, province: ProvinceId) -> Result<Place, Failure> {
        let give_up = Instant::now() + READY_MAX;
        loop {
            for place in self.map.of(province) {
                let Ok(answer) = caller.probe(&place.url(), "/v1/cluster", LOOK_MAX).await else { continue };
                let named = answer.body["leader"].as_u64();
                let leader = self.map.of(province).find(|other| Some(other.number) == named);
                // A node that was killed can not lead; whoever names it has not noticed yet.
                if let Some(leader) = leader.filter(|leader| self.context(leader).is_some()) {
                    return Ok(leader.clone());
                }
            }
            if Instant::now() > give_up {
                return Err(Failure::check(format!("province {province} has no leader")));
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
    }

    /// Kills a node as a crash would.
    pub(crate) fn kill(&self, place: &Place) {
        self.fleet.kill(place);
    }

    /// Starts a node again where it was, and waits until it takes requests.
    pub(crate) async fn restart(&self, caller: &Client, place: &Place) -> Result<(), Failure> {
        self.fleet.start(place).await?;
        self.fleet.ready(caller, place).await
    }

    /// Ends everything at once. What was acknowledged is on disk; and where a whole nation ends there
    /// is no one to hand leadership to.
    pub(crate) fn stop(self) {
        let _ = self.end_simulators.send(true);
    }
}

/// The simulators hold the fleet too, and may outlive the nation; its nodes must not.
impl Drop for Nation {
    fn drop(&mut self) {
        self.map.places.iter().for_each(|place| self.fleet.kill(place));
    }
}

fn simulate_bank(
    map: &Map,
    outside: OutsidePlaces,
    clock: Arc<dyn Clock>,
    ended: &watch::Receiver<bool>,
) -> Result<(), Failure> {
    let failed = |error: String| Failure::start(format!("simulated bank at {}: {error}", outside.bank));
    let wire = Wire::of(&mpss_config::RailSettings::defaults()).map_err(|error| failed(error.to_string()))?;
    let listener = TcpListener::bind(outside.bank).map_err(|error| failed(error.to_string()))?;
    let bank = BankSimulator::new(0).following(clock);
    let key = hex::decode(map.bank_key()).map_err(|error| failed(error.to_string()))?;
    let doors = provinces().into_iter().map(|province| (province, map.urls(province)));
    let pushes = PushDesk::new(&bank, doors, &key).map_err(|error| failed(error.to_string()))?;
    simulate(outside.bank_testers, bank.router().merge(pushes.router()), ended)?;
    tokio::spawn(mpss_simulators::bank::serve(listener, bank, Arc::new(wire), ended.clone()));
    Ok(())
}

/// A UPP that asks the national platform.
fn simulate_upp(
    map: &Map,
    address: SocketAddr,
    clock: Arc<dyn Clock>,
    ended: &watch::Receiver<bool>,
) -> Result<(), Failure> {
    let failed = |error: String| Failure::start(format!("simulated UPP at {address}: {error}"));
    let key = hex::decode(map.upp_key()).map_err(|error| failed(error.to_string()))?;
    let upp = UppSimulator::new(0, &map.urls(ProvinceId::NATIONAL), key).map_err(|error| failed(error.to_string()))?;
    simulate(address, upp.following(clock).router(), ended).map(drop)
}

/// Serves `router` at `address`; returns the address, with the port it got.
fn simulate(address: SocketAddr, router: axum::Router, ended: &watch::Receiver<bool>) -> Result<SocketAddr, Failure> {
    let failed = |error: std::io::Error| Failure::start(format!("simulator at {address}: {error}"));
    let listener = TcpListener::bind(address).map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    tokio::spawn(mpss_simulators::serve(listener, router, ended.clone()));
    Ok(address)
}
