//! The doors of accounting (accounting 7.2).

use utoipa_axum::router::OpenApiRouter;

use super::api_state::ApiState;

mod balancing;
mod download;
mod reports;
mod rows;
mod second_person;
mod settlements;
mod terms;

/// Routes of every module, in the order of the OpenAPI document.
const MODULES: &[fn() -> OpenApiRouter<ApiState>] =
    &[terms::routes, balancing::routes, settlements::routes, reports::routes];

pub(super) fn routes() -> OpenApiRouter<ApiState> {
    MODULES.iter().fold(OpenApiRouter::new(), |all, module| all.merge(module()))
}
