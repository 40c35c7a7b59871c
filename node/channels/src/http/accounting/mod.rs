//! The doors of accounting (accounting 7.2).

mod custody;
mod days;
mod positions;

use utoipa_axum::router::OpenApiRouter;

use super::api_state::ApiState;

/// Routes of every module, in the order of the OpenAPI document.
const MODULES: &[fn() -> OpenApiRouter<ApiState>] = &[days::routes, positions::routes, custody::routes];

pub(super) fn routes() -> OpenApiRouter<ApiState> {
    MODULES.iter().fold(OpenApiRouter::new(), |all, module| all.merge(module()))
}
