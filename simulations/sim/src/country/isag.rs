//! The Parlay X interface of simulated nodes.
//!
//! An operator lists an admitted SP under `isag_sps` and restarts the nodes. To save those restarts, the simulator builds
//! the node's own router again with the new setting, and serves it on a port of its own.

use std::sync::Arc;

use mpss_channels::isag;
use mpss_config::{IsagSpSettings, Settings};
use mpss_core::home::Home;
use mpss_core::isag_sps::IsagSpRegistry;
use mpss_core::serving::Serving;
use mpss_domain::ProvinceId;
use mpss_domain::base::ids::IssuedId;
use mpss_gateways::isag_sps::IsagSp;

use super::{Country, Process};
use crate::access::ISAG_PORT;

impl Country {
    /// Connects an SP of `province` through the ISAG. The SP must be admitted and have its `isag-md5` key.
    pub(crate) fn connect_through_isag(&self, province: ProvinceId, sp: IsagSp) {
        self.sps().add_isag_sp(sp);
        for name in self.names_of(province) {
            self.serve_isag(&name);
        }
    }

    /// Serves Parlay X on a running machine, if its province has an SP behind the ISAG.
    pub(super) fn serve_isag(&self, name: &str) {
        let (context, spawner) = match &self.parts.machines.lock()[name].process {
            Process::On { node, spawner } => (node.context().clone(), spawner.clone()),
            _ => return,
        };
        let mut sps = self.sps().isag_sps();
        sps.retain(|sp| sp.sp.province() == Some(context.province));
        if sps.is_empty() {
            return;
        }
        let mut settings = Settings::clone(&context.settings);
        for sp in sps {
            settings
                .isag_sps
                .insert(sp.number, IsagSpSettings { sp_id: sp.sp.to_string(), webhook_url: sp.webhook_url });
        }
        let clock = Arc::clone(&context.env.clock);
        let registry = IsagSpRegistry::new(&settings, context.replica.clone(), context.pins.clone(), clock);
        let serving = Serving::new(context.clone(), Home::new(context.clone()));
        let (router, _) = isag::router(context, serving, Arc::new(registry));
        self.network().listen_http(&format!("{name}:{ISAG_PORT}"), spawner, router);
    }
}
