//! The nodes of a nation that run: started, killed and started again by the scripted day and by testers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use mpss_api_types::Client;
use mpss_core::context::Context;
use mpss_domain::ProvinceId;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::clocks::Clocks;
use super::nation::{LOOK_MAX, LOOK_PAUSE};
use super::node_threads::{Fatal, NodeThreads};
use super::place::Place;
use crate::command_line::Failure;

/// Timeout for a node to become ready.
pub(super) const READY_MAX: Duration = Duration::from_secs(90);

/// The nodes of one process, and the clocks they go by.
pub(super) struct Fleet {
    folder: PathBuf,
    pub(super) places: Vec<Place>,
    pub(super) clocks: Clocks,
    pub(super) fatal: Fatal,
    running: Mutex<BTreeMap<(u8, u64), NodeThreads>>,
}

impl Fleet {
    /// A fleet of which no node runs yet.
    pub(super) fn new(folder: &Path, places: Vec<Place>, clocks: Clocks) -> Arc<Self> {
        let (folder, fatal) = (folder.to_owned(), watch::Sender::new(None));
        Arc::new(Self { folder, places, clocks, fatal, running: Mutex::default() })
    }

    /// Starts a node, unless it runs; returns when its doors are open.
    pub(super) async fn start(&self, place: &Place) -> Result<(), Failure> {
        if self.context(place).is_none() {
            let clock = self.clocks.of(place.province());
            let node = NodeThreads::start(&self.folder, place, clock, self.fatal.clone()).await?;
            self.running.lock().insert((place.province, place.number), node);
        }
        Ok(())
    }

    /// Kills a node as a crash would.
    pub(super) fn kill(&self, place: &Place) {
        self.running.lock().remove(&(place.province, place.number));
    }

    /// The inside of a node, while it runs.
    pub(super) fn context(&self, place: &Place) -> Option<Context> {
        self.running.lock().get(&(place.province, place.number)).map(|node| node.context.clone())
    }

    /// The nodes of a province that run, when they are a majority: fewer can not write to their log.
    pub(super) fn quorum(&self, province: ProvinceId) -> Option<Vec<Context>> {
        let places = self.places.iter().filter(|place| place.province() == province);
        let running: Vec<_> = places.clone().filter_map(|place| self.context(place)).collect();
        (running.len() * 2 > places.count()).then_some(running)
    }

    /// Waits until a node takes requests.
    pub(super) async fn ready(&self, caller: &Client, place: &Place) -> Result<(), Failure> {
        let give_up = Instant::now() + READY_MAX;
        loop {
            let why = match caller.probe(&place.health_url(), "/readyz", LOOK_MAX).await {
                Ok(answer) if answer.is_success() => return Ok(()),
                Ok(answer) => answer.to_string(),
                Err(why) => why.into(),
            };
            if let Some(fatal) = self.fatal.borrow().clone() {
                return Err(Failure::start(fatal));
            }
            if Instant::now() > give_up {
                return Err(Failure::start(format!("node {} is not ready: {why}", place.name())));
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
    }
}
