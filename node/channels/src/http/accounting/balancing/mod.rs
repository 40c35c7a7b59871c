//! Balancing (平账, accounting 4): differences, the items of `suspense`, and the adjustments that end them.

use utoipa_axum::router::OpenApiRouter;

use crate::http::api_state::ApiState;

mod adjustments;
mod difference_files;
mod differences;
mod suspense;

pub(super) fn routes() -> OpenApiRouter<ApiState> {
    differences::routes().merge(difference_files::routes()).merge(adjustments::routes()).merge(suspense::routes())
}
