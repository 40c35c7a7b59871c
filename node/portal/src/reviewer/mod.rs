//! The reviewer's desk, at `/desk`: products and merchants that somebody else has entered. Whoever has signed in is who
//! reviews; that it is not the uploader is the domain's rule.

use axum::routing::{get, post};
use mpss_channels::http::ApiProblem;
use serde_json::json;

use crate::routes::{GET, POST, Pages};
use crate::view::Anything;
use crate::visit::Visit;

mod applications;
mod merchants;
mod products;

pub(crate) fn pages() -> Pages {
    vec![
        ("/desk", get(products::show), GET),
        ("/desk/goods/{id}/review", post(products::review), POST),
        ("/desk/goods/{id}/publish", post(products::publish), POST),
        ("/desk/goods/{id}/withdraw", post(products::withdraw), POST),
        ("/desk/applications", get(applications::show), GET),
        ("/desk/applications/{id}/review", post(applications::review), POST),
        ("/desk/sps", get(merchants::show), GET),
        ("/desk/sps/{id}/suspend", post(merchants::suspend), POST),
        ("/desk/sps/{id}/resume", post(merchants::resume), POST),
    ]
}

/// Has something done with one of `of`, in the name of the reviewer who has signed in.
async fn act(visit: &Visit, reviewer: &str, [of, action]: [&str; 2]) -> Result<(), ApiProblem> {
    let body = (action == "review").then(|| {
        let mut body = json!({ "decision": visit.form.get("decision"), "reviewed_by": reviewer });
        for field in ["reason", "risk_grade"] {
            if let Some(said) = visit.form.said(field) {
                body[field] = said.into();
            }
        }
        body
    });
    let key = visit.request_key(reviewer)?;
    let Anything {} = visit.api().post(&[of, visit.id(), action], &key, body.as_ref()).await?;
    Ok(())
}
