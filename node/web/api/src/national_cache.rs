//! National products in a province's catalogue: the replicated copies plus newer changes from the national platform.
//! Until the first copies arrive, the whole national catalogue is fetched instead. Responses are cached briefly.

use std::sync::Arc;
use std::time::Duration;

use mpss_client::CatalogueProduct;
use mpss_core::national_products::{ProductChangeMessage, ProductChangesResponse};
use mpss_domain::products::national_products::{NationalProduct, NationalSp, ProductChange};
use mpss_domain::{Msisdn, ProvinceId, State};
use mpss_routing::PeerCall;
use mpss_routing::wire::DEADLINE_HEADER;
use parking_lot::Mutex;
use serde::Deserialize;

use crate::api_state::ApiParts;

/// The time for which a response of the national platform is cached. Failures are cached too, so that an outage does
/// not slow down every catalogue request.
const CACHE_TTL: Duration = Duration::from_secs(2);

/// Converts a replicated national product to a catalogue entry.
fn national_product((product, sp): &(NationalProduct, NationalSp)) -> CatalogueProduct {
    CatalogueProduct {
        product_id: product.id.into(),
        product_code: product.code.to_string(),
        province: ProvinceId::NATIONAL.into(),
        sp_id: sp.id.into(),
        sp_name: sp.name.clone(),
        title: product.terms.title.clone(),
        application: product.terms.application.into(),
        scope: product.terms.scope.into(),
        price: product.terms.price.into(),
        delivery_deadline_ms: product.terms.delivery_deadline_ms,
        version: Some(product.version),
        sold_out: false,
    }
}

/// Cached catalogue of the national platform.
#[derive(Default)]
pub struct NationalCache {
    /// The whole national catalogue, used while this province's state has no copies of national products.
    all: Mutex<CacheEntry<Vec<CatalogueProduct>>>,
    /// Changes newer than the copies.
    updates: Mutex<CacheEntry<NationalUpdates>>,
}

struct CacheEntry<T> {
    at: Option<Duration>,
    value: Option<Arc<T>>,
    is_refreshing: bool,
}

impl<T> Default for CacheEntry<T> {
    fn default() -> Self {
        Self { at: None, value: None, is_refreshing: false }
    }
}

/// Changes that are not in the log of this province yet.
struct NationalUpdates {
    upto: u64,
    changes: Vec<ProductChange>,
}

/// The fields of the national platform's catalogue that are read here.
#[derive(Deserialize)]
struct NationalCatalogue {
    products: Vec<CatalogueProduct>,
}

impl ApiParts {
    /// Returns the national products, or `None` if there are no copies and the national platform does not respond. They
    /// are visible to all subscribers, so one cached response serves all.
    pub async fn national_products(&self, view: &State, msisdn: Msisdn) -> Option<Vec<CatalogueProduct>> {
        let upto = view.national_products_upto();
        if upto == 0 {
            let path = format!("/v1/catalogue?msisdn={msisdn}&location={}", self.here());
            let parse = |body: &[u8]| Some(serde_json::from_slice::<NationalCatalogue>(body).ok()?.products);
            return self
                .cached_response(&self.national_cache.all, path, None, parse)
                .await
                .map(|products| (*products).clone());
        }
        // The leader updates the copies periodically. Newer changes are fetched here, so that a product that was just
        // withdrawn is not shown. Without a response, the copies are used alone.
        let path = format!("/v1/national-products?after={upto}");
        let parse = |body: &[u8]| {
            let response: ProductChangesResponse = serde_json::from_slice(body).ok()?;
            let changes = response.changes.into_iter().filter_map(ProductChangeMessage::parse).collect();
            Some(NationalUpdates { upto: response.upto, changes })
        };
        let timeout = self.context.settings.dispatch.attempt_timeout();
        let updates = self.cached_response(&self.national_cache.updates, path, Some(timeout), parse).await;
        // Cached changes older than the copies would undo newer ones.
        let updates = updates.filter(|updates| updates.upto > upto);
        let changes = updates.as_ref().map_or(&[][..], |updates| &updates.changes);
        Some(view.national_products_with(changes).iter().map(national_product).collect())
    }

    /// Returns the cached response of the national platform, refreshing it if it is stale.
    async fn cached_response<T>(
        &self,
        cached: &Mutex<CacheEntry<T>>,
        path: String,
        timeout: Option<Duration>,
        parse: impl FnOnce(&[u8]) -> Option<T>,
    ) -> Option<Arc<T>> {
        let now = self.context.env.clock.monotonic();
        {
            let mut cached = cached.lock();
            let fresh = cached.at.is_some_and(|at| now.saturating_sub(at) < CACHE_TTL);
            // While one request refreshes the cache, the others use the old value.
            if fresh || (cached.is_refreshing && (cached.value.is_some() || timeout.is_some())) {
                return cached.value.clone();
            }
            cached.is_refreshing = true;
        }
        let refresh = RefreshGuard(cached);
        let deadline = timeout.map(|timeout| (DEADLINE_HEADER.to_owned(), timeout.as_millis().to_string()));
        let headers = deadline.into_iter().collect();
        let call = PeerCall { method: "GET".to_owned(), path, headers, body: bytes::Bytes::new() };
        let body = match self.context.dispatch.forward(ProvinceId::NATIONAL, call).await {
            Ok(reply) if reply.status == 200 => parse(&reply.body).map(Arc::new),
            Ok(reply) => {
                tracing::debug!(status = reply.status, "cannot fetch the national catalogue");
                None
            }
            Err(error) => {
                tracing::debug!(%error, "cannot fetch the national catalogue");
                None
            }
        };
        drop(refresh);
        let mut cached = cached.lock();
        cached.at = Some(self.context.env.clock.monotonic());
        cached.value.clone_from(&body);
        body
    }
}

/// Clears the refresh flag on drop, even if the request is cancelled.
struct RefreshGuard<'a, T>(&'a Mutex<CacheEntry<T>>);

impl<T> Drop for RefreshGuard<'_, T> {
    fn drop(&mut self) {
        self.0.lock().is_refreshing = false;
    }
}
