//! Review console at `/review`: products and merchant applications. The domain rejects a review by the
//! submitter.

use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_pages::page::Page;
use mpss_pages::request::PageRequest;
use serde::de::IgnoredAny;
use serde_json::json;

mod applications;
mod products;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at("/review").get(products::show),
        Page::at("/review/products/{id}/review").post(products::review),
        Page::at("/review/products/{id}/publish").post(products::publish),
        Page::at("/review/products/{id}/withdraw").post(products::withdraw),
        Page::at("/review/applications").get(applications::show),
        Page::at("/review/applications/{id}/review").post(applications::review),
    ]
}

/// Posts `action` for the item in the path, of the API collection `of`, as the signed-in reviewer.
async fn submit(request: &PageRequest, reviewer: &str, [of, action]: [&str; 2]) -> Result<(), ApiProblem> {
    let body = (action == "review").then(|| {
        let mut body = json!({ "decision": request.form.get("decision") });
        for field in ["reason", "risk_grade"] {
            if let Some(value) = request.form.non_empty(field) {
                body[field] = value.into();
            }
        }
        if let Ok(version) = request.form.get("version").parse::<u32>() {
            body["version"] = version.into();
        }
        body
    });
    let key = request.idempotency_key(reviewer)?;
    let call = Request::<IgnoredAny>::at("POST", &[of, request.id(), action]).with_key(key);
    request.api().call(body.into_iter().fold(call, Request::json)).await?;
    Ok(())
}
