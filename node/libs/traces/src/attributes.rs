//! The allow-list of span names and attributes. A value is a constant of the program, a route pattern, an id that a
//! node has issued, or a number that describes the system. No variant takes a string that was built at run time.

use axum::extract::MatchedPath;
use mpss_domain::{OrderId, PaymentId, ProvinceId, RailName, SpId};
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue};
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;

/// The work that a span measures.
#[derive(Debug, Clone, Copy)]
pub enum Operation<'a> {
    /// Serving an HTTP request: its method, and the pattern of its route if one matches.
    Request(&'static str, Option<&'a MatchedPath>),
    /// Committing the command with this name.
    Commit(&'static str),
    /// One attempt of a call to another province.
    ProvinceCall(ProvinceId),
    /// One attempt of the effect with this name.
    Effect(&'static str),
    /// A call to a payment rail, and the name of its step.
    RailCall(RailName, &'static str),
    /// One attempt of a webhook to an SP.
    Webhook(SpId),
}

impl Operation<'_> {
    /// Returns the name, kind and first attributes of the span.
    pub(crate) fn describe(self) -> (String, SpanKind, Vec<KeyValue>) {
        match self {
            Self::Request(method, route) => {
                let route = route.map_or("unmatched", MatchedPath::as_str);
                let attributes = vec![text("http.request.method", method), text("http.route", route)];
                (format!("{method} {route}"), SpanKind::Server, attributes)
            }
            Self::Commit(command) => (format!("commit {command}"), SpanKind::Internal, Vec::new()),
            Self::ProvinceCall(province) => {
                ("call province".to_owned(), SpanKind::Client, vec![text("mpss.peer.province", province)])
            }
            Self::Effect(effect) => (format!("effect {effect}"), SpanKind::Internal, Vec::new()),
            Self::RailCall(rail, step) => {
                let attributes = vec![text("mpss.rail.name", rail), text("mpss.rail.step", step)];
                ("call rail".to_owned(), SpanKind::Client, attributes)
            }
            Self::Webhook(sp) => ("webhook".to_owned(), SpanKind::Client, vec![text("mpss.sp.id", sp)]),
        }
    }
}

/// A fact about a span.
#[derive(Debug, Clone, Copy)]
pub enum Attribute {
    /// The order that the work is for.
    Order(OrderId),
    /// The payment that the work is for.
    Payment(PaymentId),
    /// The HTTP status of the response. From 500 on, the span has failed.
    Status(u16),
    /// Number of the node that commits a command. If it is not the span's node, the command is forwarded to it.
    Leader(u64),
    /// Log index of a committed command.
    LogIndex(u64),
    /// Name of the result, such as the code of a refusal.
    Result(&'static str),
    /// Name of the error with which the span has failed.
    Error(&'static str),
}

impl Attribute {
    pub(crate) const fn is_failure(self) -> bool {
        matches!(self, Self::Error(_) | Self::Status(500..))
    }

    pub(crate) fn key_value(self) -> KeyValue {
        match self {
            Self::Order(order) => text("mpss.order.id", order),
            Self::Payment(payment) => text("mpss.payment.id", payment),
            Self::Status(status) => number("http.response.status_code", status.into()),
            Self::Leader(node) => number("mpss.raft.leader", node),
            Self::LogIndex(index) => number("mpss.raft.index", index),
            Self::Result(result) => text("mpss.result", result),
            Self::Error(error) => text("error.type", error),
        }
    }
}

/// Returns the attributes that identify a node.
pub(crate) fn of_node(province: ProvinceId, node: u64) -> Vec<KeyValue> {
    vec![
        text("service.namespace", "mpss"),
        text("service.name", format!("mpss-{province}")),
        text("service.instance.id", format!("{province}-{node}")),
        text("service.version", env!("CARGO_PKG_VERSION")),
    ]
}

fn text(key: &str, value: impl ToString) -> KeyValue {
    pair(key, Value::StringValue(value.to_string()))
}

fn number(key: &str, value: u64) -> KeyValue {
    pair(key, Value::IntValue(i64::try_from(value).unwrap_or(i64::MAX)))
}

fn pair(key: &str, value: Value) -> KeyValue {
    KeyValue { key: key.to_owned(), value: Some(AnyValue { value: Some(value) }), ..KeyValue::default() }
}
