//! The doors of accounting (accounting 7.2).

use utoipa_axum::router::OpenApiRouter;

use super::api_state::ApiState;

mod alarms;
mod cdr_files;
mod custody;
mod days;
mod our_lines;
mod positions;
mod reconciliations;
pub(crate) mod uploads;

/// Routes of every module, in the order of the OpenAPI document.
const MODULES: &[fn() -> OpenApiRouter<ApiState>] = &[
    cdr_files::routes,
    uploads::routes,
    reconciliations::routes,
    our_lines::routes,
    alarms::routes,
    days::routes,
    positions::routes,
    custody::routes,
];

pub(super) fn routes() -> OpenApiRouter<ApiState> {
    MODULES.iter().fold(OpenApiRouter::new(), |all, module| all.merge(module()))
}
