//! The OpenAPI document: it has every route, every operation in it is served, and it conforms to OpenAPI 3.1.

use std::collections::BTreeSet;
use std::path::PathBuf;

use mpss_domain::products::Application;
use mpss_domain::staff::Permission;
use mpss_server::capabilities::ROUTES;

use super::*;

const METHODS: [&str; 4] = ["get", "post", "put", "patch"];

pub(super) fn openapi_document() -> Value {
    serde_json::from_slice(&ROUTES.served).unwrap()
}

pub(super) fn operations(document: &Value) -> Vec<(String, &'static str, Value)> {
    let mut found = Vec::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            let method = METHODS.iter().find(|known| *known == method).expect("a method that is served");
            found.push((path.clone(), *method, operation.clone()));
        }
    }
    found
}

#[tokio::test(start_paused = true)]
async fn exactly_the_documented_operations_are_served() {
    let api = TestApi::open().await;
    let served = api.get("/openapi.json").await.is(200);
    assert_eq!(served.header("content-type"), Some("application/json"));
    let document = openapi_document();
    assert_eq!(served.json(), document);
    // Requests that are forwarded to the national platform count as served.
    api.peers.replies(Reply::Responds(200, Vec::new(), "{}".to_owned()));
    for (path, item) in document["paths"].as_object().unwrap() {
        let concrete = path.replace("{id}", "x").replace("{msisdn}", "x");
        for method in ["GET", "POST", "PUT", "PATCH", "DELETE"] {
            let request = TestRequest::change(method, concrete.clone(), "k", &Value::Null).without("content-type");
            let response = api.execute(request.anonymous()).await;
            let described = item.get(method.to_lowercase()).is_some();
            assert_ne!(response.status, 404, "{method} {path} is described and not served");
            assert_eq!(response.status != 405, described, "{method} {path}: {}", response.status);
            // Metrics need no token on loopback.
            let operation = &item[method.to_lowercase()];
            let signed = operation["x-mpss-permission"][0] == "partner.call"
                || operation["security"][0].is_object() && path != "/metrics";
            assert_eq!(response.status == 401, signed, "{method} {path} without a credential: {}", response.status);
        }
    }
}

#[test]
fn every_amount_in_fen_of_a_request_is_bounded() {
    let document = openapi_document();
    let operations = operations(&document);
    let mut pending: Vec<&Value> = Vec::new();
    for (_, _, operation) in &operations {
        pending.extend([&operation["requestBody"], &operation["parameters"]]);
    }
    let mut followed = BTreeSet::new();
    let mut fields: Vec<(&str, &Value)> = Vec::new();
    while let Some(value) = pending.pop() {
        if let Some(reference) = value["$ref"].as_str().filter(|reference| followed.insert(*reference)) {
            pending.push(document.pointer(&reference[1..]).unwrap());
        }
        let properties = value["properties"].as_object().into_iter().flatten();
        fields.extend(properties.map(|(name, schema)| (name.as_str(), schema)));
        fields.extend(value["name"].as_str().map(|parameter| (parameter, &value["schema"])));
        pending.extend(value.as_array().into_iter().flatten());
        pending.extend(value.as_object().into_iter().flat_map(|object| object.values()));
    }
    fields.retain(|(name, _)| name.ends_with("_fen"));
    assert!(fields.len() >= 20, "{fields:?}");
    let is_bound = |end: &Value| end.as_i64().and_then(mpss_domain::Money::from_input).is_some();
    fields.retain(|(_, schema)| !is_bound(&schema["minimum"]) || !is_bound(&schema["maximum"]));
    assert!(fields.is_empty(), "give these fields the type `mpss_values::Fen`: {fields:#?}");
}

#[test]
fn routes_are_added_only_with_their_description() {
    // `.route(` would serve an undocumented route; `route!` cannot.
    let mut declared = 0;
    let mut dirs = Vec::from(
        ["src/docs", "src/openapi", "../capabilities"].map(|dir| PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(dir)),
    );
    while let Some(dir) = dirs.pop() {
        for entry in std::fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() && !path.ends_with("tests") {
                dirs.push(path);
            } else if path.extension().is_some_and(|ending| ending == "rs") {
                let source = std::fs::read_to_string(&path).unwrap();
                assert!(!source.contains(".route(") && !source.contains(".nest"), "{}", path.display());
                let code = source.lines().filter(|line| !line.starts_with("//"));
                declared += code.map(|line| line.matches("route!(").count()).sum::<usize>();
            }
        }
    }
    assert_eq!(declared, operations(&openapi_document()).len());
}

#[test]
fn published_operations_still_exist() {
    let document = openapi_document();
    let have: BTreeSet<_> =
        operations(&document).into_iter().map(|(path, method, _)| format!("{method} {path}")).collect();
    for published in [
        "post /v1/accounts",
        "get /v1/accounts/{id}",
        "get /v1/subscribers/{msisdn}",
        "patch /v1/accounts/{id}",
        "post /v1/accounts/{id}/top-ups",
        "get /v1/top-ups/{id}",
        "post /v1/accounts/{id}/freeze",
        "post /v1/accounts/{id}/unfreeze",
        "post /v1/accounts/{id}/withdrawals",
        "post /v1/accounts/{id}/close",
        "get /v1/accounts/{id}/statement",
        "post /v1/sps",
        "post /v1/products",
        "post /v1/products/{id}/review",
        "post /v1/products/{id}/publish",
        "post /v1/products/{id}/withdraw",
        "post /v1/products/{id}/delete",
        "post /v1/product-files",
        "post /v1/sp-applications",
        "post /v1/sp-applications/{id}/review",
        "post /v1/products/{id}/cards",
        "get /v1/products/{id}/stock",
        "get /v1/catalogue",
        "post /v1/orders",
        "get /v1/orders/{id}",
        "post /v1/orders/{id}/reversal",
        "post /v1/orders/{id}/refunds",
        "post /v1/orders/{id}/cards",
        "post /v1/transfers",
        "get /v1/number-plan/{msisdn}",
        "get /v1/trial-balance",
        "get /v1/cluster",
        "get /healthz",
        "get /readyz",
        "get /health/weight",
        "get /metrics",
        "get /openapi.json",
    ] {
        assert!(have.contains(published), "{published}");
    }
}

#[test]
fn every_operation_describes_its_parameters_responses_and_problems() {
    let document = openapi_document();
    assert!(document["openapi"].as_str().unwrap().starts_with("3.1."), "{}", document["openapi"]);
    assert_eq!(document["info"]["version"], env!("CARGO_PKG_VERSION"));
    let tags: BTreeSet<_> =
        document["tags"].as_array().unwrap().iter().map(|tag| tag["name"].clone().to_string()).collect();
    let mut ids = BTreeSet::new();
    for (path, method, operation) in operations(&document) {
        let endpoint = format!("{method} {path}");
        assert!(ids.insert(operation["operationId"].to_string()), "{endpoint}: its id is used twice");
        assert!(operation["summary"].as_str().is_some_and(|text| !text.is_empty()), "{endpoint}: no summary");
        assert!(operation["tags"].as_array().unwrap().iter().all(|tag| tags.contains(&tag.to_string())), "{endpoint}");
        let parameters = operation["parameters"].as_array().cloned().unwrap_or_default();
        let placeholders: BTreeSet<_> =
            path.split('{').skip(1).map(|rest| rest.split('}').next().unwrap().to_owned()).collect();
        let in_path: BTreeSet<_> = parameters
            .iter()
            .filter(|parameter| parameter["in"] == "path")
            .collect::<Vec<_>>()
            .iter()
            .map(|parameter| parameter["name"].as_str().unwrap().to_owned())
            .collect();
        assert_eq!(placeholders, in_path, "{endpoint}");
        for parameter in &parameters {
            assert!(parameter["description"].as_str().is_some_and(|text| !text.is_empty()), "{endpoint}: {parameter}");
            assert!(parameter["schema"].is_object(), "{endpoint}: {parameter}");
            assert!(parameter["in"] != "path" || parameter["required"] == true, "{endpoint}: {parameter}");
        }
        let change = method != "get";
        let key = parameters.iter().find(|parameter| parameter["name"] == "Idempotency-Key");
        let is_own_key =
            ["send_reconciliation_file", "send_cdr_receipt"].iter().any(|id| operation["operationId"] == *id);
        assert_eq!(key.map(|key| key["required"] == true), change.then_some(!is_own_key), "{endpoint}");
        let responses = operation["responses"].as_object().unwrap();
        assert!(responses.keys().any(|status| status.starts_with('2')), "{endpoint}");
        let wanted: &[&str] = match (path.starts_with("/v1/"), change) {
            (true, true) => &["400", "405", "408", "413", "415", "422", "429", "500", "503", "504"],
            (true, false) => &["400", "405", "422", "429", "500", "503"],
            _ => &["500", "503"],
        };
        for status in wanted {
            let schema = &responses[*status]["content"]["application/problem+json"]["schema"]["$ref"];
            assert_eq!(schema, "#/components/schemas/Problem", "{endpoint} {status}");
        }
        for (status, response) in responses {
            assert!(response["description"].as_str().is_some_and(|text| !text.is_empty()), "{endpoint} {status}");
            if change && status.starts_with('2') {
                let headers = response["headers"].as_object().unwrap();
                assert!(
                    headers.contains_key("Mpss-Log-Index") && headers.contains_key("Idempotent-Replayed"),
                    "{endpoint}"
                );
            }
            if matches!(status.as_str(), "429" | "503") {
                assert!(response["headers"]["Retry-After"].is_object(), "{endpoint} {status}");
            }
        }
    }
}

#[test]
fn every_reference_resolves_and_every_field_is_described() {
    let document = openapi_document();
    let schemas = document["components"]["schemas"].as_object().unwrap();
    let mut used = BTreeSet::new();
    references(&document, &mut used);
    for reference in &used {
        let name = reference.strip_prefix("#/components/schemas/").unwrap_or_else(|| panic!("{reference}"));
        assert!(schemas.contains_key(name), "{reference} leads nowhere");
    }
    for (name, schema) in schemas {
        assert!(used.contains(&format!("#/components/schemas/{name}")), "{name} is never used");
        fields_are_described(name, schema);
    }
    let order = &schemas["PlaceOrder"];
    let needs = |schema: &Value, field: &str| schema["required"].as_array().unwrap().contains(&json!(field));
    for field in ["msisdn", "product_id", "quantity", "channel"] {
        assert!(needs(order, field), "{field}");
    }
    // Only a bill payment and a top-up may omit the password.
    let with_password = schemas.iter().filter(|(_, schema)| schema["properties"]["payment_password"].is_object());
    for (name, schema) in with_password {
        let is_optional = ["PlaceOrder", "TopUpAccount"].contains(&name.as_str());
        assert_eq!(needs(schema, "payment_password"), !is_optional, "{name}");
    }
    assert_eq!(order["additionalProperties"], false);
    assert_eq!(order["properties"]["payment_password"]["format"], "password");
}

/// The operations that return a list without a cursor, grouped by what bounds its length.
const UNPAGED: &[&str] = &[
    // A fixed set of kinds, rules or periods.
    "get_automatic_limit get_automatic_limit_summary get_award_policy get_bill_policy get_difference \
     get_disclosures get_go_live_checklist get_recent_purchases get_subscriber list_order_actions list_risk_rules",
    // The provinces, nodes and keys of the deployment.
    "get_cluster get_nation get_platform_keys get_positions get_topology list_alarms",
    // The request or file that wrote the record.
    "get_accounting_policy get_adjustment get_approval get_corporate_customer get_fee_plan get_incident \
     get_journal_entry get_member get_payment_signature get_phone_bill_file get_product get_sp_application \
     get_subscriber_coverage get_tickets",
    // A limit on the number or age of the rows that are kept.
    "get_accepted_terms get_payer_account get_payout_file get_policy_file get_regulator_report get_sp_supervision \
     get_work_order list_imports list_payer_statements list_port_files list_risk_backtests list_sp_keys sp_get_work_order",
    // The store keeps no more: 50 cases of each pattern, 400 days, and 20 rejections of a number in each province.
    "get_risk_backtest list_accounting_days list_rejections",
    // A summary of the newest rows. All are in `get_statement`, `list_rejections`, `list_risk_cases` or `list_sms`.
    // A risk case keeps only the evidence that it shows.
    "get_account_month get_risk_case get_subscriber_overview list_purchases",
    // A diagnostic sample: up to 50 orders from a node's cache of recent traces.
    "get_trace",
    // The history of one order, top-up, dispute or statement entry.
    "explain_order get_dispute get_order get_statement_entry get_top_up list_order_disputes \
     sp_explain_order sp_get_dispute",
    // The ledger accounts, which must be read as one snapshot.
    "get_accounting_day get_chart_of_accounts get_trial_balance",
    // One table with its totals. A query with more than 100 000 groups in a province is refused.
    "get_statistics",
    // The losses that operators have accepted.
    "get_storage",
    // At most 60 periods.
    "get_resources",
];

/// Returns true if `schema` is an array, or has one within `depth` levels of fields.
fn has_array(document: &Value, schema: &Value, depth: usize) -> bool {
    if let Some(reference) = schema["$ref"].as_str() {
        return has_array(document, document.pointer(&reference[1..]).unwrap(), depth);
    }
    let mut parts = ["allOf", "oneOf", "anyOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten();
    let mut fields = schema["properties"].as_object().into_iter().flatten();
    schema.get("items").is_some()
        || parts.any(|part| has_array(document, part, depth))
        || depth > 0 && fields.any(|(_, field)| has_array(document, field, depth - 1))
}

#[test]
fn every_list_is_paged_or_has_a_stated_bound() {
    let document = openapi_document();
    let mut unpaged = BTreeSet::new();
    for (_, method, operation) in operations(&document) {
        let mut parameters = operation["parameters"].as_array().into_iter().flatten();
        let is_paged = parameters.any(|parameter| parameter["name"] == "cursor" || parameter["name"] == "after");
        let successes =
            operation["responses"].as_object().unwrap().iter().filter(|(status, _)| status.starts_with('2'));
        let mut bodies = successes.filter_map(|(_, response)| response["content"].as_object()).flatten();
        if method == "get" && !is_paged && bodies.any(|(_, body)| has_array(&document, &body["schema"], 1)) {
            unpaged.insert(operation["operationId"].as_str().unwrap().to_owned());
        }
    }
    for id in UNPAGED.iter().flat_map(|group| group.split_whitespace()) {
        assert!(unpaged.remove(id), "{id} is stale or repeated in UNPAGED");
    }
    assert!(unpaged.is_empty(), "page these lists, or state their bound in UNPAGED: {unpaged:?}");
}

pub(super) fn references(value: &Value, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(fields) => {
            if let Some(reference) = fields.get("$ref").and_then(Value::as_str) {
                found.insert(reference.to_owned());
            }
            fields.values().for_each(|value| references(value, found));
        }
        Value::Array(values) => values.iter().for_each(|value| references(value, found)),
        _ => {}
    }
}

fn fields_are_described(name: &str, schema: &Value) {
    for part in schema["allOf"].as_array().into_iter().flatten() {
        fields_are_described(name, part);
    }
    for (field, property) in schema["properties"].as_object().into_iter().flatten() {
        let mut forms = property["oneOf"].as_array().into_iter().flatten().chain([property]);
        let described = forms.any(|form| form["description"].as_str().is_some_and(|text| !text.is_empty()));
        assert!(described || property.get("$ref").is_some(), "{name}.{field} is not described");
        let has_type = ["type", "$ref", "oneOf", "allOf", "anyOf"].iter().any(|key| property.get(*key).is_some());
        assert!(has_type, "{name}.{field} has no type");
        // Money is never a number.
        let money = ["amount", "price", "balance", "limit", "refunded", "debit", "credit"];
        if money.iter().any(|value| field.contains(value)) && property["type"] == "number" {
            panic!("{name}.{field} is a number");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn responses_match_their_schemas() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let order = api.post("/v1/orders", "buy", purchase(1, &product)).await.is(201).json();
    let id = order["order_id"].as_str().unwrap();
    for path in [
        format!("accounts/{account}"),
        format!("accounts/{account}/statement"),
        format!("subscribers/{}", local(1)),
        format!("orders/{id}"),
        format!("products/{product}"),
        format!("products/{product}/stock"),
        format!("number-plan/{}", local(1)),
    ] {
        api.get(&format!("/v1/{path}")).await.is(200);
    }
    for path in [
        "products",
        "sps",
        "policy",
        "bill-policy",
        "cluster",
        "storage",
        "topology",
        "nation",
        "go-live",
        "port-files",
        "imports",
        "trial-balance",
        "clearing-postings",
    ] {
        api.get(&format!("/v1/{path}")).await.is(200);
    }
}

#[tokio::test(start_paused = true)]
async fn document_is_served_as_html_pages() {
    let api = TestApi::open().await;
    let page = async |path: &str| {
        let page = api.get(path).await.is(200);
        assert!(page.header("content-security-policy").unwrap().starts_with("default-src 'none'"), "{path}");
        let text = String::from_utf8(page.bytes.to_vec()).unwrap();
        assert!(text.starts_with("<!DOCTYPE html>") && !text.contains("<script"), "{path}");
        text
    };
    let first = page("/docs").await;
    let document = openapi_document();
    for (path, _, operation) in operations(&document) {
        let (id, tag) = (operation["operationId"].as_str().unwrap(), operation["tags"][0].as_str().unwrap());
        assert!(first.contains(&format!("?tag={}#{id}", tag.replace(' ', "%20"))), "{path}: {id}");
    }
    let orders = page("/docs?tag=orders").await;
    assert!(orders.contains("id=\"place_order\"") && orders.contains("&#34;payment_password&#34;: &#34;482913&#34;"));
    let errors = page("/docs/errors").await;
    for code in document["components"]["schemas"]["ErrorCode"]["enum"].as_array().unwrap() {
        assert!(errors.contains(&format!("id=\"{}\"", code.as_str().unwrap())), "{code}");
    }
    let guide = page("/docs/become-an-sp").await;
    assert!(guide.contains("<table>"), "{guide}");
    let examples =
        BTreeSet::from_iter(guide.split("href=\"/docs/examples/").skip(1).flat_map(|rest| rest.split('"').next()));
    assert_eq!(examples.len(), 7, "{examples:?}");
    for name in examples {
        let source = std::fs::read(format!("{}/../../docs/examples/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap();
        assert_eq!(api.get(&format!("/docs/examples/{name}")).await.is(200).bytes, source);
    }
    assert!(guide.contains("href=\"/docs/zh/become-an-sp\""), "with a link to the translation: {guide}");
    let chinese = page("/docs/zh/become-an-sp").await;
    assert!(chinese.contains("商户接入指南") && !chinese.contains("href=\"../"), "without relative links: {chinese}");
}

#[tokio::test(start_paused = true)]
async fn search_lists_the_operations_and_errors_that_have_every_word() {
    let api = TestApi::open().await;
    let results = async |path: &str| {
        let page = String::from_utf8(api.get(path).await.is(200).bytes.to_vec()).unwrap();
        assert!(!page.contains("<script"), "{path}");
        page.split_once("<main>").unwrap().1.to_owned()
    };
    let orders = results("/docs?q=Place+payment_password").await;
    assert!(orders.contains("#place_order\"") && !orders.contains("#docs_errors\""), "{orders}");
    assert!(results("/docs?q=1001").await.contains("/docs/errors#duplicate_request"));
    assert!(results("/docs?q=%22%3E%3Cscript%3E").await.contains("No operation or error code"));
}

#[tokio::test(start_paused = true)]
async fn examples_in_production_use_the_listener_and_credential_of_their_operation() {
    let node = TestNode::start().await;
    let mut context = node.context.clone();
    let settings = Arc::make_mut(&mut context.settings);
    settings.auth.mode = mpss_config::AuthMode::Production;
    let listen = &mut settings.listen;
    [listen.public, listen.sp, listen.operator, listen.metrics] =
        [1, 2, 3, 4].map(|port| std::net::SocketAddr::from(([10, 0, 0, 1], port)));
    let (home, options) = (Home::new(context.clone()), HttpOptions::new(&context.settings.http, Arc::new(String::new)));
    let client = api(context.clone(), home.clone(), Serving::new(context, home), options);

    let (document, mut pages) = (openapi_document(), String::new());
    for tag in document["tags"].as_array().unwrap() {
        let path = format!("/docs?tag={}", mpss_client::encoded(tag["name"].as_str().unwrap()));
        let page =
            client.download(mpss_client::Request::new("GET", path).header("host", "pay.test:443")).await.unwrap();
        pages.push_str(std::str::from_utf8(&page.into_body().collect().await.unwrap().to_bytes()).unwrap());
    }
    let example = |id: &str| {
        let card = pages.split_once(&format!("class=\"card\" id=\"{id}\"")).unwrap().1.split("</section>").next();
        card.unwrap().split_once("<pre class=\"example\">").map(|(_, rest)| rest.split("</pre>").next().unwrap())
    };
    for (path, _, operation) in operations(&document) {
        let Some(example) = example(operation["operationId"].as_str().unwrap()) else {
            let permission = operation["x-mpss-permission"][0].as_str().and_then(Permission::from_name).unwrap();
            assert!(permission.rule().makers.is_empty() && operation["x-mpss-listener"][0] == "operator", "{path}");
            continue;
        };
        let listener = &operation["x-mpss-listener"][0];
        let port = 1 + ["public", "sp", "operator", "metrics"].iter().position(|name| *listener == *name).unwrap();
        assert!(example.contains(&format!("\"https://pay.test:{port}/")), "{example}");
        for (scheme, text) in
            [("bearer", "Bearer $"), ("sp_signature", "sp_request"), ("shared_key", "partner_request")]
        {
            assert!(!operation["security"][0][scheme].is_array() || example.contains(text), "{example}");
        }
        let variable = match (operation["x-mpss-permission"][0].as_str().unwrap(), path.ends_with("{id}/top-ups")) {
            ("account.open", _) | (_, true) => "$CHANNEL_TOKEN",
            ("own.use" | "order.read", _) => "$SESSION",
            ("group.read" | "order.refund", _) => "$MPSS_TOKEN",
            _ => continue,
        };
        assert!(example.contains(variable), "{example}");
    }
}

/// An example copied from the pages must pass validation.
#[tokio::test(start_paused = true)]
async fn sample_requests_pass_validation() {
    let api = TestApi::open().await;
    api.peers.replies(Reply::Responds(200, Vec::new(), "{}".to_owned()));
    let mut wrong = Vec::new();
    for (position, (method, path, sample)) in mpss_server::docs::samples(&ROUTES.served).enumerate() {
        let letter = match path.split('/').nth(2).unwrap_or_default() {
            "accounts" => 'A',
            "orders" => 'O',
            "transfers" => 'T',
            "disputes" => 'E',
            "products" => 'G',
            "sps" => 'S',
            "sp-applications" => 'L',
            "awards" => 'W',
            "work-orders" => 'K',
            "risk-cases" => 'K',
            "adjustments" => 'J',
            "settlements" => 'N',
            "approvals" | "journal-entries" => 'M',
            "payout-files" => 'I',
            "statement-entries" => 'D',
            "corporate-customers" => 'F',
            "terminals" | "signs" => 'Y',
            _ => 'Q',
        };
        let id = match path.split('/').nth(2) {
            Some("channels" | "users" | "tokens") => "sample".to_owned(),
            Some("persons") => "4400000000016".to_owned(),
            Some("provinces") => "51".to_owned(),
            _ => format!("{letter}20260101120000000-44-00001"),
        };
        let path = path.replace("{id}", &id).replace("{msisdn}", &local(1).to_string());
        let path = path.replace("{counterparty}", "bank").replace("{name}", "canonical");
        let path = path.replace("{payer}", "H20260101120000000-44-00001").replace("{cycle}", "2026-01");
        let path = path.replace("{product}", "02012345678").replace("{reference}", "sale-1");
        let path = path.replace("{entry}", "1").replace("{day}", "2026-01-01");
        let body: Value = serde_json::from_str(sample).unwrap();
        let response =
            api.execute(TestRequest::change(method, path.clone(), &format!("sample-{position}"), &body)).await;
        if response.status == 400 {
            wrong.push(format!("{method} {path}: {}", String::from_utf8_lossy(&response.bytes)));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Webhooks are documented with separate types, which must match those that are sent and parsed.
#[test]
fn webhooks_match_their_schemas() {
    use mpss_gateways::sp::{BillQuery, BillResponse, ShippingRecipient, Webhook, WebhookKind, WebhookResult};
    let document = openapi_document();
    let schemas = &document["components"]["schemas"];
    let text = |text: &str| text.to_owned();
    let webhook = Webhook {
        webhook_id: text("44-1"),
        event_number: Some(1),
        kind: WebhookKind::Deliver,
        order_id: text("O"),
        reference: Some(text("R")),
        sp_id: text("S"),
        product_id: text("G"),
        title: text("t"),
        application: "shopping",
        quantity: 1,
        amount: text("1.00"),
        bill_number: Some(text("E")),
        draw_id: Some(text("1")),
        recipient: Some(ShippingRecipient { name: text("n"), phone: text("p"), address: text("a") }),
        serving_province: text("44"),
        msisdn_masked: text("189****0001"),
        deliver_by: text("2026-01-01T00:00:00Z"),
    };
    let query = BillQuery { sp_id: text("S"), product_id: text("G"), bill_number: text("E") };
    for (name, sent) in [("Webhook", json!(webhook)), ("BillQuery", json!(query))] {
        assert_eq!(super::contract::check(&json!({ "$ref": format!("#/components/schemas/{name}") }), &sent), Ok(()));
        let (described, sent) = (schemas[name]["properties"].as_object().unwrap(), sent.as_object().unwrap());
        assert!(described.keys().all(|field| sent.contains_key(field)), "{name} has what is never sent");
    }
    let sample = |name: &str| {
        let fields = schemas[name]["properties"].as_object().unwrap().iter();
        Value::Object(
            fields
                .map(|(name, field)| (name.clone(), mpss_api::samples::examples(&document, field)[1].clone()))
                .collect(),
        )
    };
    assert!(
        serde_json::from_value::<WebhookResult>(sample("WebhookResult"))
            .is_ok_and(|response| response.result == "accepted")
    );
    let bill = serde_json::from_value::<BillResponse>(sample("BillDetails")).unwrap();
    assert!(bill.amount.is_some() && bill.payer.is_some() && bill.period.is_some() && bill.customer.is_some());
}

#[test]
fn documented_enum_values_are_complete() {
    let document = openapi_document();
    let reported = |schema: &str, field: &str| -> BTreeSet<String> {
        let field = &document["components"]["schemas"][schema]["properties"][field];
        let segments = mpss_api::samples::target(&document, field)["enum"].as_array();
        segments.into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
    };
    let names = |all: &[&str]| all.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<_>>();
    assert_eq!(reported("Order", "status"), names(&mpss_domain::OrderStatus::ALL.map(mpss_domain::OrderStatus::name)));
    assert_eq!(reported("Order", "channel"), names(&mpss_domain::Channel::ALL.map(mpss_domain::Channel::name)));
    assert_eq!(reported("PlaceOrder", "account_kind"), names(&["virtual", "communication", "bank"]));
    assert_eq!(reported("Webhook", "application"), names(&Application::ALL.map(Application::name)));
    assert_eq!(reported("DayCheck", "id"), (1..=9).map(|number| format!("K{number}")).collect());
    assert!(reported("TrialBalanceLine", "name").is_empty(), "names of accounts are open");
}

#[test]
fn every_operation_has_permission_and_listener_and_every_permission_is_used() {
    // A header asks for this permission, on any operation that masks its response.
    let mut used = BTreeSet::from([mpss_domain::staff::Permission::Unmask.rule().name.to_owned()]);
    // The node opens the approval request of a held refund.
    used.insert(mpss_domain::staff::Permission::RefundAdvance.rule().name.to_owned());
    for (path, method, operation) in operations(&openapi_document()) {
        let has_all = operation["x-mpss-listener"][0].is_string() && operation["security"].is_array();
        assert!(has_all, "{method} {path} has no listener or no security scheme");
        used.extend(
            operation["x-mpss-permission"]
                .as_array()
                .unwrap()
                .iter()
                .map(|permission| permission.as_str().unwrap().to_owned()),
        );
    }
    assert_eq!(
        used,
        mpss_domain::staff::Permission::ALL.iter().map(|permission| permission.rule().name.to_owned()).collect()
    );
}
