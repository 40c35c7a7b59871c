//! Renders a step as VoiceXML 2.1, for document-driven gateways: one form that plays the prompts, collects keys and
//! submits the next step.
//!
//! Each prompt is an `audio` element whose source is its stable id below `prompts/`, with its text as the fallback. The
//! form is submitted to the same path; the proxy that signs for the gateway adds the headers.

use mpss_gateways::soap::XmlWriter;

use super::menu::{CallStep, NextAction};
use super::prompts::{PromptPart, language_tag};
use super::token::StepId;

/// Media type of a VoiceXML document.
pub const MEDIA_TYPE: &str = "application/voicexml+xml";

const NAMESPACE: &str = "http://www.w3.org/2001/vxml";

/// Form fields submitted with the next step.
const FIELDS: &str = "caller started_at step state digits";

/// The data of a VoiceXML document other than its prompts.
pub struct FormData<'a> {
    /// The step that the document responds to.
    pub step: &'a StepId<'a>,
    /// Start of the call, as the gateway formatted it.
    pub started_at: &'a str,
    /// Path that the next step is posted to.
    pub path: &'a str,
    /// The signed state for the next step.
    pub state: Option<&'a str>,
    /// Timeout for keys to be pressed, in ms.
    pub timeout_ms: u64,
    /// The number to which a transfer goes.
    pub transfer_to: &'a str,
    /// The work order of the call, which a transfer passes on as application-to-application information.
    pub work_order: Option<&'a str>,
}

/// Renders the document.
pub fn write(next: &CallStep, data: &FormData<'_>) -> String {
    let root = [("version", "2.1"), ("xmlns", NAMESPACE), ("xml:lang", language_tag(next.language))];
    XmlWriter::document(|xml| {
        xml.element("vxml", &root, |xml| match (next.action, data.state) {
            (NextAction::Collect(call_state), Some(state)) => {
                let digits_max = call_state.position.digits_max();
                collect(xml, next, data, state, digits_max);
            }
            (NextAction::Transfer, _) => {
                let to = format!("tel:{}", data.transfer_to);
                let mut attributes = vec![("dest", to.as_str()), ("bridge", "false")];
                attributes.extend(data.work_order.map(|id| ("aai", id)));
                xml.element("form", &[], |xml| {
                    xml.element("transfer", &attributes, |xml| write_prompts(xml, next));
                });
            }
            _ => xml.element("form", &[], |xml| {
                xml.element("block", &[], |xml| {
                    write_prompts(xml, next);
                    xml.empty("disconnect", &[]);
                });
            }),
        });
    })
}

fn collect(xml: &mut XmlWriter, next: &CallStep, data: &FormData<'_>, state: &str, digits_max: u8) {
    let step = (data.step.step + 1).to_string();
    let timeout = format!("{}ms", data.timeout_ms);
    let values = [
        ("caller", data.step.caller.map_or_else(|| "anonymous".to_owned(), |caller| caller.to_string())),
        ("started_at", data.started_at.to_owned()),
        ("step", step),
        ("state", state.to_owned()),
    ];
    xml.element("form", &[], |xml| {
        for (name, value) in &values {
            // Values contain only letters, digits, `:`, `+`, `-` and `.`, so they cannot end the literal.
            xml.empty("var", &[("name", name), ("expr", &format!("'{value}'"))]);
        }
        xml.element("field", &[("name", "digits")], |xml| {
            xml.empty("property", &[("name", "inputmodes"), ("value", "dtmf")]);
            xml.empty("property", &[("name", "termchar"), ("value", "#")]);
            xml.empty("property", &[("name", "timeout"), ("value", &timeout)]);
            grammar(xml, digits_max);
            write_prompts(xml, next);
            for event in ["noinput", "nomatch"] {
                xml.element(event, &[], |xml| {
                    xml.empty("assign", &[("name", "digits"), ("expr", if event == "noinput" { "''" } else { "'?'" })]);
                    submit(xml, data.path);
                });
            }
            xml.element("filled", &[], |xml| submit(xml, data.path));
        });
    });
}

/// Writes a grammar of 1 to `digits_max` keys.
fn grammar(xml: &mut XmlWriter, digits_max: u8) {
    let repeat = format!("1-{digits_max}");
    let attributes =
        [("mode", "dtmf"), ("version", "1.0"), ("root", "keys"), ("xmlns", "http://www.w3.org/2001/06/grammar")];
    xml.element("grammar", &attributes, |xml| {
        xml.element("rule", &[("id", "keys")], |xml| {
            xml.element("item", &[("repeat", &repeat)], |xml| {
                xml.element("one-of", &[], |xml| {
                    for key in ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "*"] {
                        xml.leaf("item", key);
                    }
                });
            });
        });
    });
}

fn submit(xml: &mut XmlWriter, path: &str) {
    xml.empty("submit", &[("next", path), ("method", "post"), ("namelist", FIELDS)]);
}

fn write_prompts(xml: &mut XmlWriter, next: &CallStep) {
    xml.element("prompt", &[], |xml| {
        for part in &next.prompts {
            let text = part.text(next.language);
            match part {
                PromptPart::Say(_) | PromptPart::Refused(_) => {
                    let source = format!("prompts/{}/{}.wav", language_tag(next.language), part.id());
                    xml.element("audio", &[("src", &source)], |xml| xml.text(&text));
                }
                PromptPart::Amount(_) => xml.element("say-as", &[("interpret-as", "currency")], |xml| xml.text(&text)),
                PromptPart::Digits(_) => xml.element("say-as", &[("interpret-as", "digits")], |xml| xml.text(&text)),
                PromptPart::Date(_) => xml.element("say-as", &[("interpret-as", "date")], |xml| xml.text(&text)),
                PromptPart::Time(_) => xml.element("say-as", &[("interpret-as", "time")], |xml| xml.text(&text)),
                PromptPart::Name(_) => xml.element("s", &[], |xml| xml.text(&text)),
            }
        }
    });
}
