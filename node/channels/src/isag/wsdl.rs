//! WSDL of the Parlay X interfaces, in ETSI's structure: the service WSDL imports the interface WSDL, which imports the
//! shared faults and types. It is generated from the tables below and from [`Namespaces`], which the parser uses too.

use mpss_gateways::parlay_x::names::{CTCC_COMMON, Family, Interface, Namespaces};
use mpss_gateways::parlay_x::{DeliveryStatus, NOTIFY_HEADER, REQUEST_HEADER};
use mpss_gateways::soap::XmlWriter;

pub(super) const WSDL: &str = "http://schemas.xmlsoap.org/wsdl/";
pub(super) const SOAP: &str = "http://schemas.xmlsoap.org/wsdl/soap/";
pub(super) const HTTP: &str = "http://schemas.xmlsoap.org/soap/http";
pub(super) const XSD: &str = "http://www.w3.org/2001/XMLSchema";

/// The exceptions that every operation may raise.
const EXCEPTIONS: [&str; 2] = ["ServiceException", "PolicyException"];

/// One document of an interface's description.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    /// The service and its address.
    Service,
    /// Its operations and messages.
    Interface,
    /// The shared faults.
    Faults,
    /// The shared types; in China Telecom's namespaces also the headers.
    Types,
}

/// Signature of an operation.
struct Signature {
    name: &'static str,
    parts: &'static [Field],
    /// Parts of the response.
    response_parts: &'static [Field],
}

const USER: Field = ("endUserIdentifier", "xsd:anyURI", "1", "1");
const CHARGE: Field = ("charge", "common:ChargingInformation", "1", "1");
const REFERENCE: Field = ("referenceCode", "xsd:string", "1", "1");
const RESERVATION: Field = ("reservationIdentifier", "xsd:string", "1", "1");
const CORRELATOR: Field = ("correlator", "xsd:string", "1", "1");
const TEXT: &[Field] = &[("result", "xsd:string", "1", "1")];

const AMOUNT_CHARGING: &[Signature] = &[
    Signature { name: "chargeAmount", parts: &[USER, CHARGE, REFERENCE], response_parts: &[] },
    Signature { name: "refundAmount", parts: &[USER, CHARGE, REFERENCE], response_parts: &[] },
];
const RESERVE_AMOUNT_CHARGING: &[Signature] = &[
    Signature { name: "reserveAmount", parts: &[USER, CHARGE], response_parts: TEXT },
    Signature { name: "reserveAdditionalAmount", parts: &[RESERVATION, CHARGE], response_parts: &[] },
    Signature { name: "chargeReservation", parts: &[RESERVATION, CHARGE, REFERENCE], response_parts: &[] },
    Signature { name: "releaseReservation", parts: &[RESERVATION], response_parts: &[] },
];
const SEND_SMS: &[Signature] = &[
    Signature {
        name: "sendSms",
        parts: &[
            ("addresses", "xsd:anyURI", "1", "unbounded"),
            ("senderName", "xsd:string", "0", "1"),
            ("charging", "common:ChargingInformation", "0", "1"),
            ("message", "xsd:string", "1", "1"),
            ("receiptRequest", "common:SimpleReference", "0", "1"),
        ],
        response_parts: TEXT,
    },
    Signature {
        name: "getSmsDeliveryStatus",
        parts: &[("requestIdentifier", "xsd:string", "1", "1")],
        response_parts: &[("result", "sms:DeliveryInformation", "0", "unbounded")],
    },
];

const RECEIPT: Signature = Signature {
    name: "notifySmsDeliveryReceipt",
    parts: &[CORRELATOR, ("deliveryStatus", "sms:DeliveryInformation", "1", "1")],
    response_parts: &[],
};
const SMS_NOTIFICATION: &[Signature] = &[
    Signature {
        name: "notifySmsReception",
        parts: &[CORRELATOR, ("message", "sms:SmsMessage", "1", "1")],
        response_parts: &[],
    },
    RECEIPT,
];
/// China Telecom calls the correlator of an inbound SMS `registrationIdentifier`.
const SMS_NOTIFICATION_CTCC: &[Signature] = &[
    Signature {
        name: "notifySmsReception",
        parts: &[("registrationIdentifier", "xsd:string", "1", "1"), ("message", "sms:SmsMessage", "1", "1")],
        response_parts: &[],
    },
    RECEIPT,
];

const fn signatures(interface: Interface, family: Family) -> &'static [Signature] {
    match interface {
        Interface::AmountCharging => AMOUNT_CHARGING,
        Interface::ReserveAmountCharging => RESERVE_AMOUNT_CHARGING,
        Interface::SendSms => SEND_SMS,
        Interface::SmsNotification if matches!(family, Family::Ctcc) => SMS_NOTIFICATION_CTCC,
        Interface::SmsNotification => SMS_NOTIFICATION,
    }
}

impl Part {
    /// Parses the query of a WSDL URL: `?wsdl`, `?wsdl=interface`, `?wsdl=faults` or `?xsd=common`, each with an
    /// optional `&names=ctcc` for China Telecom's namespaces.
    pub(crate) fn requested(query: &str) -> Option<(Self, Family)> {
        let (mut part, mut family) = (None, Family::ParlayX);
        for (name, value) in form_urlencoded::parse(query.as_bytes()) {
            match (name.to_ascii_lowercase().as_str(), &*value) {
                ("wsdl", "") if part.is_none() => part = Some(Self::Service),
                ("wsdl", "interface") if part.is_none() => part = Some(Self::Interface),
                ("wsdl", "faults") if part.is_none() => part = Some(Self::Faults),
                ("xsd", "common") if part.is_none() => part = Some(Self::Types),
                ("names", word) => family = Family::ALL.into_iter().find(|family| family.name() == word)?,
                _ => return None,
            }
        }
        part.map(|part| (part, family))
    }

    /// Returns the query string that selects this document.
    fn query(self, family: Family) -> String {
        let part = match self {
            Self::Service => "wsdl",
            Self::Interface => "wsdl=interface",
            Self::Faults => "wsdl=faults",
            Self::Types => "xsd=common",
        };
        format!("{part}&names={}", family.name())
    }
}

/// Returns the document `part` of an interface that is served at `address`.
pub(crate) fn wsdl_document(part: Part, interface: Interface, family: Family, address: &str) -> String {
    let page = Page { interface, names: Namespaces::served_of(interface, family), address };
    match part {
        Part::Service => page.service(),
        Part::Interface => page.interface(),
        Part::Faults => page.faults(),
        Part::Types => page.types(),
    }
}

struct Page<'a> {
    interface: Interface,
    names: Namespaces,
    address: &'a str,
}

impl Page<'_> {
    fn at(&self, part: Part, family: Family) -> String {
        format!("{}?{}", self.address, part.query(family))
    }

    fn definitions(
        &self,
        name: &str,
        target: &str,
        more: &[(&str, &str)],
        inside: impl FnOnce(&mut XmlWriter),
    ) -> String {
        let mut attributes =
            vec![("name", name), ("targetNamespace", target), ("xmlns:wsdl", WSDL), ("xmlns:xsd", XSD)];
        attributes.extend(more);
        XmlWriter::document(|root| root.element("wsdl:definitions", &attributes, inside))
    }

    fn import(&self, inside: &mut XmlWriter, namespace: &str, part: Part) {
        let location = self.at(part, self.names.family);
        inside.empty("wsdl:import", &[("namespace", namespace), ("location", &location)]);
    }

    fn service(&self) -> String {
        let name = self.interface.name();
        let (target, interface) =
            (self.names.wsdl(self.interface, "service"), self.names.wsdl(self.interface, "interface"));
        let namespaces = [("xmlns:interface", interface.as_str()), ("xmlns:service", &target), ("xmlns:soap", SOAP)];
        self.definitions(&format!("{name}_service"), &target, &namespaces, |wsdl| {
            self.import(wsdl, &interface, Part::Interface);
            let binding = format!("{name}Binding");
            let port_type = format!("interface:{name}");
            wsdl.element("wsdl:binding", &[("name", &binding), ("type", &port_type)], |bound| {
                bound.empty("soap:binding", &[("style", "document"), ("transport", HTTP)]);
                let header = header_of(self.interface);
                for signature in signatures(self.interface, self.names.family) {
                    bound
                        .element("wsdl:operation", &[("name", signature.name)], |bound| bound_operation(bound, header));
                }
            });
            wsdl.element("wsdl:service", &[("name", &format!("{name}Service"))], |service| {
                let port = [("name", name), ("binding", &format!("service:{binding}"))];
                service.element("wsdl:port", &port, |port| port.empty("soap:address", &[("location", self.address)]));
            });
        })
    }

    fn interface(&self) -> String {
        let name = self.interface.name();
        let (target, local) = (self.names.wsdl(self.interface, "interface"), self.names.local(self.interface));
        let shared = self.names.shared();
        let faults = self.names.faults();
        let sms_namespace = self.names.sms();
        let mut namespaces = vec![
            ("xmlns:interface", target.as_str()),
            ("xmlns:local", &local),
            ("xmlns:common", &shared),
            ("xmlns:faults", &faults),
            ("xmlns:head", CTCC_COMMON),
        ];
        let is_sms = self.interface.is_sms();
        if is_sms {
            namespaces.push(("xmlns:sms", &sms_namespace));
        }
        self.definitions(&format!("{name}_interface"), &target, &namespaces, |wsdl| {
            self.import(wsdl, &faults, Part::Faults);
            wsdl.element("wsdl:types", &[], |types| {
                if is_sms {
                    types.element("xsd:schema", &[("targetNamespace", sms_namespace.as_str())], sms_types);
                }
                let schema = [("targetNamespace", local.as_str()), ("elementFormDefault", "qualified")];
                types.element("xsd:schema", &schema, |schema| {
                    if is_sms {
                        schema.empty("xsd:import", &[("namespace", &sms_namespace)]);
                    }
                    self.import_types(schema, self.names.family);
                    if self.names.family != Family::Ctcc {
                        self.import_types(schema, Family::Ctcc);
                    }
                    for signature in signatures(self.interface, self.names.family) {
                        elements(schema, signature);
                    }
                });
            });
            let header = header_of(self.interface);
            message(wsdl, header, &format!("head:{header}"));
            for signature in signatures(self.interface, self.names.family) {
                for suffix in ["", "Response"] {
                    let element = format!("{}{suffix}", signature.name);
                    message(wsdl, &message_name(signature.name, suffix), &format!("local:{element}"));
                }
            }
            wsdl.element("wsdl:portType", &[("name", name)], |port| {
                for signature in signatures(self.interface, self.names.family) {
                    port.element("wsdl:operation", &[("name", signature.name)], |operation| {
                        port_operation(operation, signature.name)
                    });
                }
            });
        })
    }

    fn import_types(&self, schema: &mut XmlWriter, family: Family) {
        let (namespace, location) = (Namespaces::served(family).shared(), self.at(Part::Types, family));
        schema.empty("xsd:import", &[("namespace", &namespace), ("schemaLocation", &location)]);
    }

    fn faults(&self) -> String {
        let (target, shared) = (self.names.faults(), self.names.shared());
        self.definitions("common_faults", &target, &[("xmlns:common", &shared)], |wsdl| {
            wsdl.element("wsdl:types", &[], |types| {
                types.element("xsd:schema", &[], |schema| self.import_types(schema, self.names.family));
            });
            for exception in EXCEPTIONS {
                message(wsdl, exception, &format!("common:{exception}"));
            }
        })
    }

    fn types(&self) -> String {
        let target = self.names.shared();
        let schema = [("targetNamespace", target.as_str()), ("xmlns:common", &target), ("xmlns:xsd", XSD)];
        XmlWriter::document(|root| {
            root.element("xsd:schema", &schema, |schema| {
                for exception in EXCEPTIONS {
                    schema.empty("xsd:element", &[("name", exception), ("type", &format!("common:{exception}"))]);
                }
                for exception in EXCEPTIONS {
                    record(
                        schema,
                        exception,
                        &[
                            ("messageId", "xsd:string", "1", "1"),
                            ("text", "xsd:string", "1", "1"),
                            ("variables", "xsd:string", "0", "unbounded"),
                        ],
                    );
                }
                record(
                    schema,
                    "ChargingInformation",
                    &[
                        ("description", "xsd:string", "1", "1"),
                        ("currency", "xsd:string", "0", "1"),
                        ("amount", "xsd:decimal", "0", "1"),
                        ("code", "xsd:string", "0", "1"),
                    ],
                );
                record(
                    schema,
                    "SimpleReference",
                    &[
                        ("endpoint", "xsd:anyURI", "1", "1"),
                        ("interfaceName", "xsd:string", "1", "1"),
                        ("correlator", "xsd:string", "1", "1"),
                    ],
                );
                if self.names.family == Family::Ctcc {
                    headers(schema);
                }
            });
        })
    }
}

/// Writes the types of China Telecom's headers.
fn headers(schema: &mut XmlWriter) {
    for (name, fields) in [(REQUEST_HEADER, REQUEST_FIELDS), (NOTIFY_HEADER, NOTIFY_FIELDS)] {
        schema.empty("xsd:element", &[("name", name), ("type", &format!("common:{name}"))]);
        record(schema, name, fields);
    }
}

/// A field: name, type, `minOccurs` and `maxOccurs`.
type Field = (&'static str, &'static str, &'static str, &'static str);

const REQUEST_FIELDS: &[Field] = &[
    ("spId", "xsd:string", "1", "1"),
    ("spPassword", "xsd:string", "1", "1"),
    ("timeStamp", "xsd:string", "1", "1"),
    ("productId", "xsd:string", "0", "1"),
    ("SAN", "xsd:string", "0", "1"),
    ("transactionId", "xsd:string", "0", "1"),
    ("transEnd", "xsd:string", "0", "1"),
    ("linkId", "xsd:string", "0", "1"),
    ("OA", "xsd:anyURI", "0", "1"),
    ("FA", "xsd:anyURI", "0", "1"),
    ("multicastMessaging", "xsd:boolean", "0", "1"),
];
const NOTIFY_FIELDS: &[Field] = &[
    ("spRevId", "xsd:string", "0", "1"),
    ("spRevpassword", "xsd:string", "0", "1"),
    ("spId", "xsd:string", "1", "1"),
    ("SAN", "xsd:string", "0", "1"),
    ("transactionId", "xsd:string", "0", "1"),
    ("linkId", "xsd:string", "0", "1"),
];

fn record(schema: &mut XmlWriter, name: &str, fields: &[Field]) {
    schema.element("xsd:complexType", &[("name", name)], |kind| {
        kind.element("xsd:sequence", &[], |sequence| {
            for (name, kind, min_occurs, max_occurs) in fields {
                let field = [("name", *name), ("type", *kind), ("minOccurs", *min_occurs), ("maxOccurs", *max_occurs)];
                sequence.empty("xsd:element", &field);
            }
        });
    });
}

/// Writes the SMS types.
fn sms_types(schema: &mut XmlWriter) {
    schema.element("xsd:simpleType", &[("name", "DeliveryStatus")], |kind| {
        kind.element("xsd:restriction", &[("base", "xsd:string")], |restriction| {
            for status in DeliveryStatus::ALL {
                restriction.empty("xsd:enumeration", &[("value", status.name())]);
            }
        });
    });
    record(
        schema,
        "DeliveryInformation",
        &[("address", "xsd:anyURI", "1", "1"), ("deliveryStatus", "sms:DeliveryStatus", "1", "1")],
    );
    record(
        schema,
        "SmsMessage",
        &[
            ("message", "xsd:string", "1", "1"),
            ("senderAddress", "xsd:anyURI", "1", "1"),
            ("smsServiceActivationNumber", "xsd:anyURI", "1", "1"),
            ("dateTime", "xsd:dateTime", "0", "1"),
        ],
    );
}

/// Writes the request and response elements of an operation.
fn elements(schema: &mut XmlWriter, signature: &Signature) {
    let parts = |sequence: &mut XmlWriter, parts: &[Field]| {
        for (name, kind, min_occurs, max_occurs) in parts {
            let mut field = vec![("name", *name), ("type", *kind)];
            if (*min_occurs, *max_occurs) != ("1", "1") {
                field.extend([("minOccurs", *min_occurs), ("maxOccurs", *max_occurs)]);
            }
            sequence.empty("xsd:element", &field);
        }
    };
    let response_parts = signature.response_parts;
    for (name, inside) in
        [(signature.name.to_owned(), signature.parts), (format!("{}Response", signature.name), response_parts)]
    {
        schema.element("xsd:element", &[("name", &name)], |element| {
            element.element("xsd:complexType", &[], |kind| {
                kind.element("xsd:sequence", &[], |sequence| parts(sequence, inside));
            });
        });
    }
}

fn message_name(operation: &str, suffix: &str) -> String {
    format!("{operation}{}", if suffix.is_empty() { "Request" } else { suffix })
}

fn message(wsdl: &mut XmlWriter, name: &str, element: &str) {
    wsdl.element("wsdl:message", &[("name", name)], |message| {
        let is_named = [REQUEST_HEADER, NOTIFY_HEADER].contains(&name) || EXCEPTIONS.contains(&name);
        let part = if is_named { name } else { "parameters" };
        message.empty("wsdl:part", &[("name", part), ("element", element)]);
    });
}

fn port_operation(operation: &mut XmlWriter, name: &str) {
    for (element, suffix) in [("wsdl:input", ""), ("wsdl:output", "Response")] {
        operation.empty(element, &[("message", &format!("interface:{}", message_name(name, suffix)))]);
    }
    for exception in EXCEPTIONS {
        operation.empty("wsdl:fault", &[("name", exception), ("message", &format!("faults:{exception}"))]);
    }
}

/// Returns the header element of an interface's messages.
fn header_of(interface: Interface) -> &'static str {
    if interface == Interface::SmsNotification { NOTIFY_HEADER } else { REQUEST_HEADER }
}

fn bound_operation(operation: &mut XmlWriter, header: &str) {
    operation.empty("soap:operation", &[("soapAction", ""), ("style", "document")]);
    operation.element("wsdl:input", &[], |input| {
        let message = format!("interface:{header}");
        input.empty("soap:header", &[("message", &message), ("part", header), ("use", "literal")]);
        input.empty("soap:body", &[("use", "literal")]);
    });
    operation.element("wsdl:output", &[], |output| output.empty("soap:body", &[("use", "literal")]));
    for exception in EXCEPTIONS {
        operation.element("wsdl:fault", &[("name", exception)], |fault| {
            fault.empty("soap:fault", &[("name", exception), ("use", "literal")]);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mpss_gateways::soap::{Element, read};

    const ADDRESS: &str = "http://node.example:8080/isag/services/AmountCharging";

    fn page(part: Part, family: Family) -> Element {
        read(wsdl_document(part, Interface::AmountCharging, family, ADDRESS).as_bytes()).expect("well-formed")
    }

    #[test]
    fn each_document_is_selected_by_its_import_url() {
        for family in Family::ALL {
            for part in [Part::Service, Part::Interface, Part::Faults, Part::Types] {
                assert_eq!(Part::requested(&part.query(family)), Some((part, family)));
            }
        }
        assert_eq!(Part::requested("wsdl"), Some((Part::Service, Family::ParlayX)));
        assert_eq!(Part::requested("WSDL"), Some((Part::Service, Family::ParlayX)));
        for query in ["", "wsdl=x", "xsd", "names=ctcc", "wsdl&xsd=common", "wsdl&names=x", "wsdl&wsdl"] {
            assert_eq!(Part::requested(query), None, "{query}");
        }
    }

    #[test]
    fn service_imports_interface_faults_and_types() {
        for family in Family::ALL {
            let names = Namespaces::served(family);
            let service = page(Part::Service, family);
            let import = service.child("import").expect("an import");
            let expected = format!("{ADDRESS}?wsdl=interface&names={}", family.name());
            assert_eq!(import.attribute("", "location"), Some(expected.as_str()));
            let at = service
                .child("service")
                .and_then(|service| service.child("port")?.child("address")?.attribute("", "location"));
            assert_eq!(at, Some(ADDRESS));
            let interface = page(Part::Interface, family);
            assert_eq!(import.attribute("", "namespace"), interface.attribute("", "targetNamespace"));
            let faults = page(Part::Faults, family);
            let import = interface.child("import").expect("an import");
            assert_eq!(import.attribute("", "namespace"), faults.attribute("", "targetNamespace"));
            let schema = interface.child("types").and_then(|types| types.child("schema")).expect("a schema");
            let imported: Vec<_> =
                schema.children_named("import").filter_map(|import| import.attribute("", "namespace")).collect();
            let types = page(Part::Types, family);
            assert!(imported.contains(&types.attribute("", "targetNamespace").expect("a target")), "{imported:?}");
            assert!(imported.contains(&CTCC_COMMON), "headers are China Telecom's in both: {imported:?}");
            assert_eq!(types.attribute("", "targetNamespace"), Some(names.shared().as_str()));
        }
    }
}
