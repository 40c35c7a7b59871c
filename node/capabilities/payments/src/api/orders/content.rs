//! The content of a purchase, for the digest in its request id. Writing the fields is cheaper than writing JSON.

use mpss_client::{PlaceOrderRequest, Str};
use mpss_http::validation::request_id::RequestContent;

/// The fields of a purchase, without the password.
pub(super) struct PurchaseContent<'a>(pub(super) &'a PlaceOrderRequest<'a>);

impl RequestContent for PurchaseContent<'_> {
    fn write_content(&self, content: &mut Vec<u8>) {
        // No `..`, so that a new field cannot be left out.
        let PlaceOrderRequest {
            msisdn,
            product_id,
            quantity,
            price,
            account_id,
            account_kind,
            payment_password,
            confirm_by_sms,
            channel,
            location,
            bill_number,
            bill_amount,
            recipient_name,
            recipient_phone,
            recipient_address,
        } = self.0;
        content.extend_from_slice(&quantity.to_be_bytes());
        content.extend_from_slice(&[u8::from(payment_password.is_some()), u8::from(*confirm_by_sms)]);
        let texts = [
            Some(msisdn.as_str()),
            Some(product_id.as_str()),
            Some(channel.as_str()),
            price.as_deref(),
            account_id.as_deref(),
            account_kind.as_deref(),
            location.as_deref(),
            bill_number.as_deref(),
            bill_amount.as_deref(),
            recipient_name.as_ref().map(Str::as_str),
            recipient_phone.as_ref().map(Str::as_str),
            recipient_address.as_ref().map(Str::as_str),
        ];
        for text in texts {
            // UTF-8 never contains these two bytes, so they separate the fields.
            content.extend_from_slice(text.unwrap_or_default().as_bytes());
            content.push(if text.is_some() { 0xff } else { 0xfe });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{Value, json};

    use super::*;

    fn content(field: &str, value: Value) -> Vec<u8> {
        let mut body = json!({"msisdn": "1", "product_id": "2", "quantity": 1, "channel": "3"});
        body[field] = value;
        let (text, mut content) = (body.to_string(), Vec::new());
        let request: PlaceOrderRequest<'_> = serde_json::from_str(&text).expect("a purchase");
        PurchaseContent(&request).write_content(&mut content);
        content
    }

    #[test]
    fn content_depends_on_every_field_but_not_on_the_digits_of_the_password() {
        let texts = "msisdn product_id channel account_id account_kind location bill_number bill_amount \
            recipient_name recipient_phone recipient_address";
        let mut all: Vec<_> =
            texts.split(' ').flat_map(|field| ["", "x"].map(|text| content(field, json!(text)))).collect();
        let password = content("payment_password", json!("482913"));
        assert_eq!(password, content("payment_password", json!("135792")));
        all.extend([password, content("confirm_by_sms", json!(true))]);
        all.extend([1, 2].map(|quantity| content("quantity", json!(quantity))));
        assert_eq!(all.iter().collect::<BTreeSet<_>>().len(), all.len());
    }
}
