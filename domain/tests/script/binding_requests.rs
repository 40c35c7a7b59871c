//! Script steps for card binding requests.
//!
//! ```text
//! wish w1 msisdn=18900000001 card=1234      the subscriber applies; the request is queued for the bank
//! bind b1 msisdn=18900000001 wish=w1        the bank binds the requested card
//! refuse-wish w1 because=not_the_holder     the bank refuses
//! see-wish w1 status=told number=forgotten
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::base::sealed::SealedCardNumber;
use mpss_domain::rails::binding_request::{AskBinding, BindingRequestRefusal};
use mpss_domain::{BindingRequestId, LogTime, Verb, command};

use super::words::{Words, same};
use super::{START, Stage};

impl Stage {
    pub(super) fn binding_request_verb(&self, words: &Words<'_>) -> Result<Verb, String> {
        if words.verb == "refuse-wish" {
            let because = words.get("because").unwrap_or("not_said");
            let why = BindingRequestRefusal::ALL.into_iter().find(|why| why.name() == because);
            let why = why.ok_or_else(|| format!("nothing is refused because of {because}"))?;
            return Ok(Verb::RefuseBindingRequest(command::RefuseBindingRequest {
                binding_request: self.binding_request(words.name(0)?)?,
                why,
            }));
        }
        Ok(Verb::AskBinding(Box::new(AskBinding {
            msisdn: self.msisdn(words.need("msisdn")?)?,
            bank: "01020000".into(),
            last_four: words.get("card").unwrap_or("1234").into(),
            number: SealedCardNumber::new(if words.get("number") == Some("open") { Vec::new() } else { vec![7; 60] }),
        })))
    }

    pub(super) fn binding_request(&self, name: &str) -> Result<BindingRequestId, String> {
        if name == "unknown" {
            return Ok(BindingRequestId::issue(LogTime(START.0 - 1), self.state.province(), 1));
        }
        self.binding_requests.get(name).copied().ok_or_else(|| format!("no binding request is called {name}"))
    }

    pub(super) fn see_binding_request(&self, words: &Words<'_>) -> Result<(), String> {
        let binding_request = self
            .state
            .binding_request(self.binding_request(words.name(0)?)?)
            .ok_or("there is no such binding request")?;
        for (key, value) in &words.values {
            match *key {
                "status" => same(key, binding_request.status.name(), value)?,
                "number" => {
                    same(
                        key,
                        if binding_request.number.as_bytes().is_empty() { "forgotten" } else { "sealed" },
                        value,
                    )?;
                }
                other => return Err(format!("a binding request has no {other}")),
            }
        }
        Ok(())
    }
}
