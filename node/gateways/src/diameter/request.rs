//! Credit-Control-Requests. That of a call depends only on the replicated state and the settings, so every leader builds
//! the same one.

use mpss_config::{AvpName, AvpValue, ExtraAvp, Settings};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::rails::call::{Call, CallStep};
use mpss_domain::rails::ocs::session_call;
use mpss_domain::{LogTime, Money, Msisdn};

use super::answer::Purpose;
use super::codes::{action, application, avp, command, request_type};
use super::message::{Avp, AvpData, Avps, Message};
use super::money::service_unit;
use crate::rail::{RailRequest, Sale};

/// Seconds from 1900, where Diameter's time begins, to 1970.
const UNIX_EPOCH_S: u64 = 2_208_988_800;
/// Subscription-Id-Type.
const END_USER_E164: u32 = 0;
/// Termination-Cause.
const LOGOUT: u32 = 1;
/// Multiple-Services-Indicator.
const MULTIPLE_SERVICES_SUPPORTED: u32 = 1;

/// The identities and the dialect that are agreed with the OCS.
#[derive(Debug, Clone)]
pub struct Dialect {
    /// The Origin-Host of calls; the same on all nodes of a province.
    pub origin_host: String,
    /// This node's own identity: the Origin-Host of its balance checks.
    pub node_host: String,
    /// Our realm.
    pub origin_realm: String,
    /// The realm of the OCS.
    pub destination_realm: String,
    /// The Service-Context-Id.
    pub service_context_id: String,
    /// Whether units are inside Multiple-Services-Credit-Control.
    pub units_in_mscc: bool,
    /// Further AVPs of every request.
    pub extra_avps: Vec<ExtraAvp>,
}

/// The parts in which requests differ.
struct Parts<'a> {
    session: String,
    origin_host: &'a str,
    end_to_end: u32,
    request_type: u32,
    action: Option<u32>,
    destination_host: &'a str,
    msisdn: Msisdn,
    at: LogTime,
    unit: Avp,
    sale: Option<&'a Sale>,
}

impl Dialect {
    /// Reads the section `[ocs]`.
    #[must_use]
    pub fn of(settings: &Settings) -> Self {
        let ocs = &settings.ocs;
        Self {
            origin_host: ocs.origin_host.clone(),
            node_host: ocs.host_of_node(settings.node.number),
            origin_realm: ocs.origin_realm.clone(),
            destination_realm: ocs.destination_realm.clone(),
            service_context_id: ocs.service_context_id.clone(),
            units_in_mscc: ocs.units_in_mscc,
            extra_avps: ocs.parsed_extra_avps(),
        }
    }

    /// Returns the request for a call, or `None` if an OCS has no such operation.
    pub(super) fn request_for(&self, request: &RailRequest) -> Option<(Message, Purpose)> {
        let call = &request.call;
        let purpose = purpose_of(call)?;
        let (request_type, unit) = match purpose {
            Purpose::Hold(amount) => (request_type::INITIAL, service_unit(avp::REQUESTED_SERVICE_UNIT, amount)),
            Purpose::Capture => (request_type::TERMINATION, service_unit(avp::USED_SERVICE_UNIT, call.amount)),
            Purpose::Release => (request_type::TERMINATION, service_unit(avp::USED_SERVICE_UNIT, Money::ZERO)),
            Purpose::Credit => (request_type::EVENT, service_unit(avp::REQUESTED_SERVICE_UNIT, call.amount)),
        };
        let first = session_call(call);
        let hold = call.original.as_ref().filter(|_| request_type == request_type::TERMINATION);
        let mut message = self.build(Parts {
            session: format!("{};{first}", session_id(&self.origin_host, first.bits())),
            origin_host: &self.origin_host,
            end_to_end: low_bits(call.keys.serial),
            request_type,
            action: (purpose == Purpose::Credit).then_some(action::REFUND_ACCOUNT),
            destination_host: hold.map_or("", |hold| &hold.reference),
            msisdn: call.msisdn,
            at: call.keys.at,
            unit,
            sale: request.sale.as_ref(),
        });
        // A credit is attempted again only if no earlier attempt has left a node.
        message.is_retransmitted = request.is_repeat() && purpose != Purpose::Credit;
        Some((message, purpose))
    }

    /// Returns a request that moves no money. `serial` must be unique for this node.
    pub(super) fn balance_check(&self, msisdn: Msisdn, serial: u64, at: LogTime) -> Message {
        self.build(Parts {
            session: session_id(&self.node_host, serial),
            origin_host: &self.node_host,
            end_to_end: low_bits(serial),
            request_type: request_type::EVENT,
            action: Some(action::CHECK_BALANCE),
            destination_host: "",
            msisdn,
            at,
            unit: service_unit(avp::REQUESTED_SERVICE_UNIT, Money::fen(1)),
            sale: None,
        })
    }

    fn build(&self, parts: Parts<'_>) -> Message {
        let is_termination = parts.request_type == request_type::TERMINATION;
        let mut avps = vec![
            Avp::text(avp::SESSION_ID, &parts.session),
            Avp::text(avp::ORIGIN_HOST, parts.origin_host),
            Avp::text(avp::ORIGIN_REALM, &self.origin_realm),
            Avp::text(avp::DESTINATION_REALM, &self.destination_realm),
            Avp::u32(avp::AUTH_APPLICATION_ID, application::CREDIT_CONTROL),
            Avp::text(avp::SERVICE_CONTEXT_ID, &self.service_context_id),
            Avp::u32(avp::CC_REQUEST_TYPE, parts.request_type),
            Avp::u32(avp::CC_REQUEST_NUMBER, is_termination.into()),
        ];
        if !parts.destination_host.is_empty() {
            avps.push(Avp::text(avp::DESTINATION_HOST, parts.destination_host));
        }
        avps.push(Avp::u32(avp::EVENT_TIMESTAMP, low_bits(parts.at.0 / 1_000 + UNIX_EPOCH_S)));
        let number = Avp::text(avp::SUBSCRIPTION_ID_DATA, &format!("86{}", parts.msisdn));
        avps.push(Avp::group(avp::SUBSCRIPTION_ID, [Avp::u32(avp::SUBSCRIPTION_ID_TYPE, END_USER_E164), number]));
        if is_termination {
            avps.push(Avp::u32(avp::TERMINATION_CAUSE, LOGOUT));
        }
        avps.extend(parts.action.map(|action| Avp::u32(avp::REQUESTED_ACTION, action)));
        if self.units_in_mscc {
            if !is_termination {
                avps.push(Avp::u32(avp::MULTIPLE_SERVICES_INDICATOR, MULTIPLE_SERVICES_SUPPORTED));
            }
            avps.push(Avp::group(avp::MULTIPLE_SERVICES_CREDIT_CONTROL, [parts.unit]));
        } else {
            avps.push(parts.unit);
        }
        for extra in &self.extra_avps {
            if let Some(value) = value_of(&extra.value, parts.sale) {
                insert(&mut avps, &extra.groups, named(extra.name, AvpData::Bytes(value)));
            }
        }
        Message {
            is_request: true,
            is_proxiable: true,
            command: command::CREDIT_CONTROL,
            application: application::CREDIT_CONTROL,
            end_to_end: parts.end_to_end,
            avps: Avps(avps),
            ..Message::default()
        }
    }
}

fn purpose_of(call: &Call) -> Option<Purpose> {
    // A company's part of a bill must not become a balance that the subscriber can spend.
    if call.subject.is_corporate() {
        return None;
    }
    match call.step {
        CallStep::Hold => Some(Purpose::Hold(call.amount)),
        CallStep::Capture => Some(Purpose::Capture),
        CallStep::Release | CallStep::Undo => Some(Purpose::Release),
        CallStep::Void | CallStep::Refund | CallStep::Credit => Some(Purpose::Credit),
        CallStep::Debit | CallStep::Mandate | CallStep::EndMandate => None,
    }
}

/// Returns the required fields of a Session-Id (RFC 6733, section 8.8).
fn session_id(host: &str, serial: u64) -> String {
    format!("{host};{};{}", serial >> 32, low_bits(serial))
}

const fn low_bits(number: u64) -> u32 {
    (number & 0xffff_ffff) as u32
}

/// Returns the data of an extra AVP, or `None` if it describes a sale and the request belongs to none.
fn value_of(value: &AvpValue, sale: Option<&Sale>) -> Option<Vec<u8>> {
    let text = match (value, sale) {
        (AvpValue::Constant(bytes), _) => return Some(bytes.clone()),
        (_, None) => return None,
        (AvpValue::Sp, Some(Sale::Here { sp, .. })) => sp.to_string(),
        (AvpValue::Product, Some(Sale::Here { product, .. })) => product.to_string(),
        (AvpValue::Sp, Some(Sale::Elsewhere { serving, .. })) => serving.to_string(),
        (AvpValue::Product, Some(Sale::Elsewhere { title, .. })) => title.clone(),
    };
    Some(text.into_bytes())
}

const fn named(name: AvpName, data: AvpData) -> Avp {
    Avp { code: name.code, vendor: name.vendor, is_mandatory: name.is_mandatory, data }
}

/// Adds `member` inside the nested `groups`, and creates those that are missing.
fn insert(avps: &mut Vec<Avp>, groups: &[AvpName], member: Avp) {
    let Some((outer, inner)) = groups.split_first() else { return avps.push(member) };
    let existing = avps.iter_mut().find_map(|avp| match &mut avp.data {
        AvpData::Group(members) if avp.code == outer.code && avp.vendor == outer.vendor => Some(members),
        _ => None,
    });
    if let Some(members) = existing {
        return insert(&mut members.0, inner, member);
    }
    let mut members = Vec::new();
    insert(&mut members, inner, member);
    avps.push(named(*outer, AvpData::Group(Avps(members))));
}
