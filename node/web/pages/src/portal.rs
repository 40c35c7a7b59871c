//! State shared by all page handlers of one listener.

use std::sync::{Arc, LazyLock};

use mpss_api::InProcessClient;
use mpss_config::PortalSettings;
use mpss_core::context::Context;
use mpss_http::body::BodyLimits;
use mpss_http::rate_limit::RateLimiter;

use crate::capability::Capability;
use crate::catalogue::Catalogue;
use crate::knowledge_base::KnowledgeBase;
use crate::navigation::Link;
use crate::session::SessionKeys;

/// Shared state of the portal pages. Cheap to clone.
#[derive(Clone)]
pub struct Portal(pub Arc<PortalParts>);

/// The contents of a [`Portal`].
pub struct PortalParts {
    /// The node's settings, replica and environment.
    pub context: Context,
    /// The API client without a caller. Pages normally use that of their request.
    pub api: InProcessClient,
    /// The keys of cookies and forms.
    pub session_keys: SessionKeys,
    /// The limits of a form's body.
    pub body: BodyLimits,
    /// The rate limit for each client address.
    pub addresses: RateLimiter,
    /// The set of pages that the listener serves.
    pub site: Site,
    /// The help articles.
    pub help: KnowledgeBase,
    /// The sidebar's links and the generated forms.
    pub map: &'static SiteMap,
    /// The path templates of the pages that accept a file.
    pub upload_routes: Vec<&'static str>,
}

/// The contents of the console, which are the same for all nodes of a process.
pub struct SiteMap {
    /// The capabilities with their pages and links.
    pub capabilities: &'static [Capability],
    /// The generated forms. Built on first use, so that a node starts without them.
    pub catalogue: LazyLock<Catalogue>,
}

impl SiteMap {
    pub(crate) fn links(&self) -> impl Iterator<Item = &'static Link> + use<> {
        self.capabilities.iter().flat_map(|capability| capability.navigation)
    }
}

impl std::ops::Deref for Portal {
    type Target = PortalParts;
    fn deref(&self) -> &PortalParts {
        &self.0
    }
}

impl PortalParts {
    pub(crate) fn settings(&self) -> &PortalSettings {
        &self.context.settings.portal
    }

    /// Returns the node's wall-clock time, in ms since 1970.
    pub fn now_ms(&self) -> u64 {
        self.context.env.clock.wall_ms()
    }

    /// Returns real time in ms, for sessions and one-time codes.
    pub fn real_ms(&self) -> u64 {
        self.context.env.clock.real_ms()
    }
}

/// The set of pages that a listener serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Site {
    /// Subscriber pages.
    Subscribers,
    /// Staff pages.
    Staff,
}
