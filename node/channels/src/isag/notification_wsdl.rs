//! WSDL of the notification interface that SPs implement, served for SP developers.

use mpss_gateways::isag::{NOTIFY, WEBHOOK_NAMESPACE};
use mpss_gateways::parlay_x::NOTIFY_HEADER;
use mpss_gateways::parlay_x::names::CTCC_COMMON;
use mpss_gateways::soap::XmlWriter;

use super::wsdl::{HTTP, SOAP, WSDL, XSD};

/// Name of the interface, and the last path segment of its WSDL.
pub(super) const INTERFACE: &str = "DeliveryNotification";

/// A field: name, type and `minOccurs`.
type Field = (&'static str, &'static str, &'static str);

const NOTIFICATION_FIELDS: &[Field] = &[
    ("notificationIdentifier", "xsd:string", "1"),
    ("eventNumber", "xsd:unsignedLong", "0"),
    ("kind", "n:Kind", "1"),
    ("orderIdentifier", "xsd:string", "1"),
    ("referenceCode", "xsd:string", "0"),
    ("productIdentifier", "xsd:string", "1"),
    ("title", "xsd:string", "1"),
    ("application", "xsd:string", "1"),
    ("quantity", "xsd:int", "1"),
    ("amount", "xsd:decimal", "1"),
    ("billNumber", "xsd:string", "0"),
    ("drawIdentifier", "xsd:string", "0"),
    ("recipient", "n:Recipient", "0"),
    ("servingProvince", "xsd:string", "1"),
    ("endUserMasked", "xsd:string", "1"),
    ("deliverBy", "xsd:dateTime", "1"),
];
const RECIPIENT_FIELDS: &[Field] =
    &[("name", "xsd:string", "1"), ("phone", "xsd:string", "1"), ("address", "xsd:string", "1")];
const RESPONSE_FIELDS: &[Field] = &[("orderIdentifier", "xsd:string", "1"), ("result", "n:Result", "1")];

/// Returns the WSDL. `services` is the base URL of the ISAG interfaces.
pub(super) fn wsdl_document(services: &str) -> String {
    let (response, header) = (format!("{NOTIFY}Response"), format!("{services}/AmountCharging?xsd=common&names=ctcc"));
    XmlWriter::document(|root| {
        let namespaces = [
            ("name", INTERFACE),
            ("targetNamespace", WEBHOOK_NAMESPACE),
            ("xmlns:n", WEBHOOK_NAMESPACE),
            ("xmlns:head", CTCC_COMMON),
            ("xmlns:wsdl", WSDL),
            ("xmlns:soap", SOAP),
            ("xmlns:xsd", XSD),
        ];
        root.element("wsdl:definitions", &namespaces, |wsdl| {
            wsdl.element("wsdl:types", &[], |types| {
                let schema = [("targetNamespace", WEBHOOK_NAMESPACE), ("elementFormDefault", "qualified")];
                types.element("xsd:schema", &schema, |schema| {
                    schema.empty("xsd:import", &[("namespace", CTCC_COMMON), ("schemaLocation", &header)]);
                    choice(schema, "Kind", ["deliver", "cancel"]);
                    choice(schema, "Result", ["accepted", "refused"]);
                    record(schema, "Recipient", RECIPIENT_FIELDS);
                    record(schema, "Notification", NOTIFICATION_FIELDS);
                    record(schema, "DeliveryResult", RESPONSE_FIELDS);
                    list(schema, NOTIFY, ("notification", "n:Notification", "1"));
                    list(schema, &response, ("deliveryResult", "n:DeliveryResult", "0"));
                });
            });
            let head = format!("head:{NOTIFY_HEADER}");
            for (name, part, element) in [
                (NOTIFY_HEADER, NOTIFY_HEADER, head),
                (NOTIFY, "parameters", format!("n:{NOTIFY}")),
                (&response, "parameters", format!("n:{response}")),
            ] {
                wsdl.element("wsdl:message", &[("name", name)], |message| {
                    message.empty("wsdl:part", &[("name", part), ("element", &element)]);
                });
            }
            wsdl.element("wsdl:portType", &[("name", INTERFACE)], |port| {
                port.element("wsdl:operation", &[("name", NOTIFY)], |operation| {
                    operation.empty("wsdl:input", &[("message", &format!("n:{NOTIFY}"))]);
                    operation.empty("wsdl:output", &[("message", &format!("n:{response}"))]);
                });
            });
            write_binding(wsdl);
        });
    })
}

fn write_binding(wsdl: &mut XmlWriter) {
    let binding = format!("{INTERFACE}Binding");
    wsdl.element("wsdl:binding", &[("name", &binding), ("type", &format!("n:{INTERFACE}"))], |element| {
        element.empty("soap:binding", &[("style", "document"), ("transport", HTTP)]);
        element.element("wsdl:operation", &[("name", NOTIFY)], |operation| {
            operation.empty("soap:operation", &[("soapAction", ""), ("style", "document")]);
            operation.element("wsdl:input", &[], |input| {
                let message = format!("n:{NOTIFY_HEADER}");
                input.empty("soap:header", &[("message", &message), ("part", NOTIFY_HEADER), ("use", "literal")]);
                input.empty("soap:body", &[("use", "literal")]);
            });
            operation.element("wsdl:output", &[], |output| output.empty("soap:body", &[("use", "literal")]));
        });
    });
    wsdl.element("wsdl:service", &[("name", &format!("{INTERFACE}Service"))], |service| {
        service.element("wsdl:port", &[("name", INTERFACE), ("binding", &format!("n:{binding}"))], |port| {
            // A placeholder: each SP has its own address.
            port.empty("soap:address", &[("location", "http://sp.example/isag/webhooks")]);
        });
    });
}

fn record(schema: &mut XmlWriter, name: &str, fields: &[Field]) {
    schema.element("xsd:complexType", &[("name", name)], |kind| {
        kind.element("xsd:sequence", &[], |sequence| {
            for (name, kind, min_occurs) in fields {
                sequence.empty("xsd:element", &[("name", *name), ("type", *kind), ("minOccurs", *min_occurs)]);
            }
        });
    });
}

fn list(schema: &mut XmlWriter, name: &str, (item, kind, min_occurs): Field) {
    schema.element("xsd:element", &[("name", name)], |element| {
        element.element("xsd:complexType", &[], |all| {
            all.element("xsd:sequence", &[], |sequence| {
                let item = [("name", item), ("type", kind), ("minOccurs", min_occurs), ("maxOccurs", "unbounded")];
                sequence.empty("xsd:element", &item);
            });
        });
    });
}

fn choice(schema: &mut XmlWriter, name: &str, values: [&str; 2]) {
    schema.element("xsd:simpleType", &[("name", name)], |kind| {
        kind.element("xsd:restriction", &[("base", "xsd:string")], |restriction| {
            for value in values {
                restriction.empty("xsd:enumeration", &[("value", value)]);
            }
        });
    });
}
