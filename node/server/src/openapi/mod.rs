//! The OpenAPI 3.1 document. It is generated from the handlers; this module adds the headers and errors common to all
//! operations.

use std::sync::OnceLock;

use axum::Extension;
use axum::extract::State;
use axum::http::HeaderValue;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use bytes::Bytes;
use mpss_api::access::{Listener, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::Refusal;
use mpss_http::ErrorCode;
use mpss_http::problem::ProblemDocument;
use mpss_http::validation::field;
use serde_json::json;
use utoipa::openapi::content::ContentBuilder;
use utoipa::openapi::header::HeaderBuilder;
use utoipa::openapi::path::{Operation, Parameter, ParameterBuilder, ParameterIn};
use utoipa::openapi::response::{Response as OpenApiResponse, ResponseBuilder};
use utoipa::openapi::schema::{ObjectBuilder, Schema, SchemaType, Type};
use utoipa::openapi::security::{ApiKey, ApiKeyValue, HttpAuthScheme, HttpBuilder, SecurityScheme};
use utoipa::openapi::{OpenApi as Document, Ref, RefOr, Required, Server};
use utoipa::{OpenApi, PartialSchema, ToSchema};

use self::audience::Audience;

mod audience;
mod responses;
pub(crate) mod schemas;
pub(crate) mod webhooks;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, DocsRead)]
}

#[derive(OpenApi)]
#[openapi(
    info(
        title = "MPSS",
        description = "移动支付业务系统 (mobile payment service system): the public API of a node of one province, or of the national platform (`00`).\n\n\
Amounts are decimal strings in yuan with two decimals, never numbers. Times are RFC 3339. Provinces are two-digit GB/T 2260 codes. \
Subscriber numbers have 11 digits; the prefixes `+86`, `86` and `tel:` are removed. Unknown fields are refused.\n\n\
A write requires an `Idempotency-Key` if it lists that header, as nearly all do: the same key with the same content replays the first response, with `Idempotent-Replayed: true`; \
with other content it is refused as `duplicate_request`. Subscribers may send requests to any node of any province. \
Any request may have a `traceparent` header (W3C Trace Context).\n\n\
`x-mpss-listener` names the listeners at which an operation is served, and `x-mpss-permission` its permissions in the table that `mpss admin permissions` prints. \
In development mode one listener serves all operations and accepts the built-in tokens.\n\n\
Errors are `application/problem+json` (RFC 9457) with a stable `code` and `number`: 400 malformed, 404 not found, 422 refused by a business rule, \
429 and 503 not applied, retry later (`Retry-After`, `mpss-not-done: 1`), 504 outcome unknown, retry with the same key.",
        license(name = "Apache-2.0", identifier = "Apache-2.0"),
    ),
    tags(
        (name = "accounts", description = "Subscribers and their accounts, in the home province"),
        (name = "bank", description = "Called by the bank, signed: bindings, top-ups, freezing"),
        (name = "upp", description = "Called by the UPP (unified payment platform, 统一支付平台), signed"),
        (name = "catalogue", description = "SPs (service providers), their products, and purchase visibility"),
        (name = "orders", description = "Purchases, reversals and refunds, in the serving province"),
        (name = "sp", description = "Direct SP interface, signed (RFC 9421), and the platform's public keys"),
        (name = "webhooks", description = "Requests that the platform sends to an SP's webhook URL, signed (RFC 9421)"),
        (name = "awards", description = "Prizes for bets (派奖): prize pools, awards, batch files"),
        (name = "transfers", description = "Transfers between subscribers (手机转账)"),
        (name = "corporate", description = "Corporate pay (集团代付): customers, payer accounts, members, phone bills and collections"),
        (name = "compliance", description = "Compliance (合规): policy, real names, risk control, the supervision of merchants, and reports"),
        (name = "accounting", description = "CDR files, reconciliation, balancing, settlement and the day-end close"),
        (name = "imports", description = "Migration from another system, as `mpss data import` performs it"),
        (name = "number plan", description = "Number ranges, home provinces and ported numbers"),
        (name = "support", description = "Customer service: explanations of orders, work orders, account recovery and disputes"),
        (name = "staff", description = "Sessions, staff users, tokens, approvals and the audit log"),
        (name = "operation", description = "Health, metrics, cluster and trial balance of a node"),
    ),
)]
struct Frame;

/// Returns the document without any routes.
pub(crate) fn frame() -> Document {
    Frame::openapi()
}

const PROBLEM: &str = "application/problem+json";

/// The name and description of the security scheme for SPs.
const SP_SIGNATURE: (&str, &str) = (
    "sp_signature",
    "HTTP Message Signatures (RFC 9421) in the headers `Signature-Input` and `Signature`. The signature covers `@method`, `@target-uri` (or \
     `@authority`, `@path` and `@query`), and for a write `content-type`, `content-digest` (RFC 9530) and `idempotency-key`; with `created`, \
     `keyid`, `alg` and `nonce`. `/docs/become-an-sp` has a runnable example.",
);

/// The security scheme for the bank, the UPP, the SMSC and voice gateways.
const SHARED_KEY: (&str, &str) = (
    "shared_key",
    "`t=MILLISECONDS,v1=HMAC` with the HMAC-SHA256 in hex of `MILLISECONDS\\nMETHOD\\nTARGET\\nIDEMPOTENCY-KEY\\n` and the body, using the key that the caller shares with the province. \
     A request without an `Idempotency-Key` omits that line. A request that is forwarded needs one `v1` for each province that handles it.",
);

/// The description of the security scheme for subscribers, channels, staff users and scripts.
const BEARER: &str = "`Authorization: Bearer` with a session or a token. A channel sends the subscriber's session beside its token, as \
     `mpss-session`. Staff give their reason as `mpss-reason` and their work order as `mpss-work-order`. With a reason, `mpss-unmask: true` \
     asks for one response with full numbers.";

fn header_parameter(name: &str, description: &str, required: Required) -> Parameter {
    let text = ObjectBuilder::new().schema_type(SchemaType::new(Type::String));
    let text = if name == "Idempotency-Key" {
        text.min_length(Some(1)).max_length(Some(64)).pattern(Some("^[!-~]{1,64}$"))
    } else {
        text
    };
    ParameterBuilder::new()
        .name(name)
        .parameter_in(ParameterIn::Header)
        .required(required)
        .description(Some(description))
        .schema(Some(text))
        .build()
}

/// Adds the parts common to all operations: the idempotency key, the log index and the error responses.
pub(crate) fn complete(document: &mut Document) {
    document.info.version = env!("CARGO_PKG_VERSION").to_owned();
    for (path, item) in &mut document.paths.paths {
        let reads = [&mut item.get];
        for operation in reads.into_iter().flatten() {
            complete_one(operation, path, false);
        }
        let changes = [&mut item.post, &mut item.put, &mut item.patch, &mut item.delete];
        for operation in changes.into_iter().flatten() {
            complete_one(operation, path, true);
        }
    }
    document.servers = Some(vec![Server::new("/")]);
    webhooks::describe(document);
    let components = document.components.get_or_insert_default();
    components.schemas.insert(ProblemDocument::name().into_owned(), with_known_codes(ProblemDocument::schema()));
    components.schemas.insert("ErrorCode".to_owned(), error_codes());
    for ((name, description), header) in [(SP_SIGNATURE, "Signature"), (SHARED_KEY, "mpss-signature")] {
        let key = ApiKeyValue::with_description(header, description);
        components.security_schemes.insert(name.to_owned(), SecurityScheme::ApiKey(ApiKey::Header(key)).into());
    }
    let bearer = HttpBuilder::new().scheme(HttpAuthScheme::Bearer).description(Some(BEARER)).build();
    components.security_schemes.insert("bearer".to_owned(), SecurityScheme::Http(bearer).into());
    schemas::resolve_values(document);
    responses::simplify(document);
}

/// Returns the schema of all current error codes.
fn error_codes() -> RefOr<Schema> {
    let codes = ErrorCode::ALL.iter().map(|code| code.code()).chain(Refusal::LIST.iter().map(|refusal| refusal.code));
    let schema = ObjectBuilder::new()
        .schema_type(SchemaType::new(Type::String))
        .description(Some("Stable error codes; `/docs/errors` explains each"))
        .enum_values(Some(codes));
    schema.build().into()
}

/// Links a problem's `code` to the current codes. The field stays a string, so that generated clients accept codes that
/// are added later.
fn with_known_codes(mut problem: RefOr<Schema>) -> RefOr<Schema> {
    if let RefOr::T(Schema::Object(object)) = &mut problem
        && let Some(RefOr::T(Schema::Object(code))) = object.properties.get_mut("code")
    {
        let known = json!({ "$ref": Ref::from_schema_name("ErrorCode").ref_location });
        code.extensions.get_or_insert_default().insert("x-mpss-known-values".to_owned(), known);
    }
    problem
}

fn complete_one(operation: &mut Operation, path: &str, changes: bool) {
    problem(operation, "401", "Credential or signature missing or invalid; `code` says why", false);
    problem(operation, "403", "The caller lacks the permission", false);
    if !path.starts_with("/v1/") {
        // Health checks and documentation have no idempotency key and no business refusals.
        if operation.responses.responses.contains_key("400") {
            problem(operation, "400", "Malformed request; `field` names the invalid parameter", false);
        }
        problem(operation, "503", "Temporarily unavailable; the request was not applied", true);
        problem(operation, "500", "Internal error", false);
        return;
    }
    if changes {
        let parameters = operation.parameters.get_or_insert_default();
        let key = "Idempotency key: the same key with the same content gets the same response";
        // An operation that derives its key from the body declares the header itself.
        let is_key = |parameter: &RefOr<Parameter>| matches!(parameter, RefOr::T(own) if own.name == "Idempotency-Key");
        let own = parameters.iter().position(is_key).map(|position| parameters.remove(position));
        parameters.push(RefOr::T(match &own {
            Some(RefOr::T(own)) => {
                header_parameter(&own.name, own.description.as_deref().unwrap_or(key), Required::False)
            }
            _ => header_parameter("Idempotency-Key", key, Required::True),
        }));
        for (status, response) in &mut operation.responses.responses {
            if let RefOr::T(response) = response
                && status.starts_with('2')
            {
                response_header(
                    response,
                    "Mpss-Log-Index",
                    "Position of the change in the province's log",
                    Type::Integer,
                );
                response_header(
                    response,
                    "Idempotent-Replayed",
                    "`true` if this is a replay of the first response",
                    Type::String,
                );
                if matches!(status.as_str(), "201" | "202") {
                    response_header(response, "Location", "URL of the new resource", Type::String);
                }
            }
        }
    }
    problem(operation, "400", "Malformed request; `field` names the invalid field", false);
    problem(operation, "404", "The record does not exist, or this listener does not serve the endpoint", false);
    problem(operation, "405", "The method is not allowed here; `Allow` names those that are", false);
    if changes {
        problem(operation, "408", "The body did not arrive in time; the request was not applied", false);
        problem(operation, "413", "The body is too large", false);
        problem(operation, "415", "The body is of another media type", false);
    }
    problem(operation, "422", "Refused by a business rule; `code` and `number` name it", false);
    problem(operation, "429", "The caller's rate limit is exceeded; the request was not applied", true);
    problem(operation, "431", "The headers are too large", false);
    problem(operation, "500", "Internal error", false);
    problem(operation, "503", "Temporarily unavailable; the request was not applied", true);
    if changes {
        problem(operation, "504", "The outcome is unknown: retry with the same key", false);
    }
}

fn problem(operation: &mut Operation, status: &str, description: &str, retry_after: bool) {
    let reference = RefOr::Ref(Ref::from_schema_name(ProblemDocument::name()));
    let content = ContentBuilder::new().schema(Some(reference)).build();
    let mut response = ResponseBuilder::new().description(description).content(PROBLEM, content).build();
    if retry_after {
        response_header(&mut response, "Retry-After", "Seconds to wait before retrying", Type::Integer);
        response_header(&mut response, "mpss-not-done", "`1`: the request was definitely not applied", Type::String);
    }
    operation.responses.responses.insert(status.to_owned(), RefOr::T(response));
}

fn response_header(response: &mut OpenApiResponse, name: &str, description: &str, kind: Type) {
    let schema = ObjectBuilder::new().schema_type(SchemaType::new(kind));
    let header = HeaderBuilder::new().schema(Some(schema)).description(Some(description)).build();
    response.headers.insert(name.to_owned(), header.into());
}

/// Get the OpenAPI document.
///
/// By default it has the operations of the listener that serves it, and at the SP listener those of merchants. In
/// development mode it has all.
#[utoipa::path(
    get, path = "/openapi.json", tag = "operation", operation_id = "openapi",
    params((
        "audience" = Option<String>, Query, pattern = "^(merchant|partner|public|operator|all)$", example = "merchant",
        description = "The callers whose operations the document has: `merchant`, `partner`, `public`, `operator` or `all`",
    )),
    responses((status = 200, description = "The document", body = Object, content_type = "application/json"), (status = 400)),
)]
pub(crate) async fn show(
    State(api): State<ApiState>,
    listener: Option<Extension<Listener>>,
    call: ApiRequest,
) -> HandlerResult {
    // The whole document is the same for all nodes of a process.
    static EXTRACTS: [OnceLock<Bytes>; Audience::NAMES.len()] = [const { OnceLock::new() }; Audience::NAMES.len()];

    let audience = match (call.query(&["audience"])?.get("audience"), listener) {
        (Some(name), _) => field::choice("audience", name, &Audience::NAMES)?,
        (None, Some(Extension(listener))) if !api.context.settings.auth.is_development() => Audience::of(listener),
        (None, _) => Audience::All,
    };
    let extract = || {
        let whole = serde_json::from_slice(&api.document).expect("the document is JSON");
        Bytes::from(audience.extract(whole).to_string())
    };
    let document = match audience {
        Audience::All => &api.document,
        _ => EXTRACTS[audience as usize].get_or_init(extract),
    };
    Ok(([(CONTENT_TYPE, HeaderValue::from_static("application/json"))], document.clone()).into_response())
}
