//! Seeds for every API operation and every linked page and form, so that new ones are fuzzed without further work.

use std::collections::BTreeSet;

use mpss_client::encoded;
use mpss_test_province::{TEST_PASSWORD, local};
use serde_json::Value;

use super::Seed;
use super::node::{quoted_after, with_node};

/// Returns the examples of the OpenAPI document, each without and with its optional parameters and fields.
pub(super) fn of_api() -> Vec<Seed> {
    let document =
        serde_json::to_value(mpss_server::capabilities::ROUTES.document.clone()).expect("the document is JSON");
    let mut requests = BTreeSet::new();
    for (path, operations) in document["paths"].as_object().expect("paths") {
        for (method, operation) in operations.as_object().expect("operations") {
            for is_full in [false, true] {
                requests.insert(format!("{} {}", method.to_uppercase(), example(&document, path, operation, is_full)));
            }
        }
    }
    let known = [("A", "$account"), ("O", "$order"), ("G", "$product"), ("S", "$sp")];
    let known = known.map(|(letter, placeholder)| (placeholder, format!("{letter}20260101120000000-44-00001")));
    let localized =
        |request: &String| request.replace("18912345678", &local(1).to_string()).replace("482913", TEST_PASSWORD);
    requests.iter().map(|request| seed(localized(request), &known)).collect()
}

/// Returns a request without its method.
fn example(document: &Value, path: &str, operation: &Value, is_full: bool) -> String {
    let text_of = |item: &Value| {
        let derived = mpss_api::samples::examples(document, &item["schema"]);
        let value = item.get("example").unwrap_or(&derived[usize::from(is_full)]);
        value.as_str().map_or_else(|| value.to_string(), str::to_owned)
    };
    let mut request = path.to_owned();
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        let (name, value) = (parameter["name"].as_str().unwrap_or_default(), encoded(&text_of(parameter)));
        if parameter["in"] == "path" {
            request = request.replace(&format!("{{{name}}}"), &value);
        } else if parameter["in"] == "query" && (is_full || parameter["required"] == true) {
            request = format!("{request}{}{name}={value}", if request.contains('?') { '&' } else { '?' });
        }
    }
    match operation["requestBody"]["content"].as_object().and_then(|content| content.iter().next()) {
        Some((media_type, content)) => format!("{request}\ncontent-type: {media_type}\n\n{}", text_of(content)),
        None => request,
    }
}

/// Follows the links of the portal as each kind of user, and returns a request for each page and form.
pub(super) fn of_portal() -> Vec<Seed> {
    with_node(async |node| {
        let (mut requests, mut seen) = (Vec::new(), BTreeSet::new());
        // Targets that differ only in an id, a date or the query have the same handler.
        let mut is_new = |method: &'static str, target: &str| {
            seen.insert((method, target.split('?').next().unwrap_or_default().replace(char::is_numeric, "")))
        };
        for (user, start) in [
            ("subscriber", "/"),
            ("", "/open"),
            ("cai", "/finance"),
            ("hua", "/review"),
            ("wei", "/operator"),
            ("zhu", "/sp"),
        ] {
            let mut pending = vec![start.to_owned()];
            while let Some(target) = pending.pop() {
                let request = format!("GET {target}\nuser: {user}");
                let Some(reply) = node.call_portal(request.as_bytes()).await else { continue };
                requests.push(request);
                let page = String::from_utf8_lossy(&reply.body).replace("&#38;", "&").replace("&amp;", "&");
                let links = page.split("<a").filter_map(|tag| quoted_after(tag, " href=\""));
                pending.extend(links.filter(|link| link.starts_with('/') && is_new("link", link)).map(str::to_owned));
                for form in page.split("<form").skip(1).filter_map(|rest| rest.split("</form>").next()) {
                    let action = quoted_after(form, " action=\"").unwrap_or(&target);
                    if form.contains("method=\"post\"") {
                        requests.extend(
                            is_new("post", action).then(|| format!("POST {action}\nuser: {user}\n\n{}", filled(form))),
                        );
                    } else if is_new("get", action) {
                        requests.push(format!("GET {action}?{}\nuser: {user}", filled(form)));
                    }
                }
            }
        }
        requests.into_iter().map(|request| seed(request, &node.ids)).collect()
    })
}

/// Returns the encoded fields of a form, with plausible values.
fn filled(form: &str) -> String {
    let fields = form.split('<').filter_map(|tag| {
        let name = quoted_after(tag, " name=\"")?;
        let value = match name {
            "form_token" => "$token".to_owned(),
            "request_id" => "$key".to_owned(),
            _ if name.ends_with("password") => TEST_PASSWORD.to_owned(),
            _ if name.ends_with("msisdn") => local(2).to_string(),
            _ => encoded(quoted_after(tag, " value=\"").filter(|value| !value.is_empty()).unwrap_or("1")),
        };
        Some(format!("{name}={value}"))
    });
    fields.collect::<Vec<_>>().join("&")
}

/// Returns a request as a seed, with placeholders for `ids`.
fn seed(request: String, ids: &[(&str, String)]) -> Seed {
    let request = ids.iter().fold(request, |request, (placeholder, id)| request.replace(id.as_str(), placeholder));
    (format!("any {}", request.lines().next().unwrap_or_default()), request.into_bytes())
}
