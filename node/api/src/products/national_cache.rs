//! National products in a province's catalogue: the replicated copies plus newer changes from the national platform.
//! Until the first copies arrive, the whole national catalogue is fetched instead. Responses are cached briefly.

use std::sync::Arc;
use std::time::Duration;

use mpss_api_types::CatalogueProduct;
use mpss_core::national_goods::{ChangeBody, ChangesBody};
use mpss_domain::products::national_goods::{GoodsChange, NationalProduct, NationalSp};
use mpss_domain::{Msisdn, ProvinceId, State};
use mpss_routing::PeerCall;
use mpss_routing::wire::DEADLINE_HEADER;
use parking_lot::Mutex;
use serde::Deserialize;

use crate::api_state::ApiParts;

/// The time for which a response of the national platform is cached. Failures are cached too, so that an outage does
/// not slow down every catalogue request.
const FRESH: Duration = Duration::from_secs(2);

/// Converts a replicated national product to a catalogue entry.
fn national_product((product, sp): &(NationalProduct, NationalSp)) -> CatalogueProduct {
    CatalogueProduct {
        product_id: product.id.to_string(),
        province: ProvinceId::NATIONAL.to_string(),
        sp_id: sp.id.to_string(),
        sp_name: sp.name.clone(),
        title: product.terms.title.clone(),
        application: product.terms.application.name().to_owned(),
        scope: product.terms.scope.name().to_owned(),
        price: product.terms.price.to_string(),
        delivery_deadline_ms: product.terms.delivery_deadline_ms,
        version: Some(product.version),
        sold_out: false,
    }
}

/// Cached catalogue of the national platform.
#[derive(Default)]
pub(crate) struct NationalGoods {
    /// The whole catalogue, used while there are no copies.
    all: Mutex<Kept<Vec<CatalogueProduct>>>,
    /// Changes newer than the copies.
    news: Mutex<Kept<News>>,
}

struct Kept<T> {
    at: Option<Duration>,
    said: Option<Arc<T>>,
    asking: bool,
}

impl<T> Default for Kept<T> {
    fn default() -> Self {
        Self { at: None, said: None, asking: false }
    }
}

/// Changes that are not in the log of this province yet.
struct News {
    upto: u64,
    changes: Vec<GoodsChange>,
}

/// The fields of the national platform's catalogue that are read here.
#[derive(Deserialize)]
struct NationalCatalogue {
    products: Vec<CatalogueProduct>,
}

impl ApiParts {
    /// Returns the national products, or `None` if there are no copies and the national platform does not respond. They
    /// are visible to all subscribers, so one cached response serves all.
    pub(crate) async fn national_goods(&self, view: &State, msisdn: Msisdn) -> Option<Vec<CatalogueProduct>> {
        let upto = view.national_goods_upto();
        if upto == 0 {
            let path = format!("/v1/catalogue?msisdn={msisdn}&location={}", self.here());
            let understand = |body: &[u8]| Some(serde_json::from_slice::<NationalCatalogue>(body).ok()?.products);
            return self.said(&self.goods.all, path, None, understand).await.map(|goods| (*goods).clone());
        }
        // The leader updates the copies periodically. Newer changes are fetched here, so that a product that was just
        // withdrawn is not shown. Without a response, the copies are used alone.
        let path = format!("/v1/national-goods?after={upto}");
        let understand = |body: &[u8]| {
            let told: ChangesBody = serde_json::from_slice(body).ok()?;
            let changes = told.changes.into_iter().filter_map(ChangeBody::understand).collect();
            Some(News { upto: told.upto, changes })
        };
        let patience = self.context.settings.dispatch.try_deadline();
        let news = self.said(&self.goods.news, path, Some(patience), understand).await;
        // Cached changes older than the copies would undo newer ones.
        let news = news.filter(|news| news.upto > upto);
        let changes = news.as_ref().map_or(&[][..], |news| &news.changes);
        Some(view.national_goods_with(changes).iter().map(national_product).collect())
    }

    /// Returns the cached response of the national platform, refreshing it if it is stale.
    async fn said<T>(
        &self,
        kept: &Mutex<Kept<T>>,
        path: String,
        patience: Option<Duration>,
        understand: impl FnOnce(&[u8]) -> Option<T>,
    ) -> Option<Arc<T>> {
        let now = self.context.seams.clock.monotonic();
        {
            let mut kept = kept.lock();
            let fresh = kept.at.is_some_and(|at| now.saturating_sub(at) < FRESH);
            // While one request refreshes the cache, the others use the old value.
            if fresh || (kept.asking && (kept.said.is_some() || patience.is_some())) {
                return kept.said.clone();
            }
            kept.asking = true;
        }
        let asking = Asking(kept);
        let deadline = patience.map(|patience| (DEADLINE_HEADER.to_owned(), patience.as_millis().to_string()));
        let headers = deadline.into_iter().collect();
        let call = PeerCall { method: "GET".to_owned(), path, headers, body: bytes::Bytes::new() };
        let said = match self.context.dispatch.forward(ProvinceId::NATIONAL, call).await {
            Ok(reply) if reply.status == 200 => understand(&reply.body).map(Arc::new),
            Ok(reply) => {
                tracing::debug!(status = reply.status, "cannot fetch the national catalogue");
                None
            }
            Err(error) => {
                tracing::debug!(%error, "cannot fetch the national catalogue");
                None
            }
        };
        drop(asking);
        let mut kept = kept.lock();
        kept.at = Some(self.context.seams.clock.monotonic());
        kept.said.clone_from(&said);
        said
    }
}

/// Clears the refresh flag on drop, even if the request is cancelled.
struct Asking<'a, T>(&'a Mutex<Kept<T>>);

impl<T> Drop for Asking<'_, T> {
    fn drop(&mut self) {
        self.0.lock().asking = false;
    }
}
