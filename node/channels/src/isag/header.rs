//! China Telecom's ISAG SOAP header: the SP's identity, its password digest and the time stamp.
//!
//! Clients differ widely, so fields are matched by name only: in any order, case and namespace, inside
//! `RequestSOAPHeader` or next to it.

use mpss_gateways::soap::Element;

use super::fault::Fault;

/// Maximum size of a field, in bytes.
const FIELD_BYTES_MAX: usize = 128;

/// The SOAP header of a request.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct RequestHeader {
    /// The SP's number.
    pub(crate) sp: Option<String>,
    /// Password digest that authenticates the SP.
    pub(crate) password: Option<String>,
    /// `MMDDHHMMSS` in China Standard Time.
    pub(crate) time_stamp: Option<String>,
    /// The product, used if the body names none.
    pub(crate) product: Option<String>,
    /// The sender's transaction id.
    pub(crate) transaction: Option<String>,
    /// The payer's number.
    pub(crate) fee_address: Option<String>,
    /// In notifications: the SP number that the ISAG addresses.
    pub(crate) notified_sp: Option<String>,
    /// In notifications: the digest that authenticates the ISAG.
    pub(crate) notification_password: Option<String>,
}

impl std::fmt::Debug for RequestHeader {
    /// Omits the password digests, because debug output ends up in logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RequestHeader").field("sp", &self.sp).finish_non_exhaustive()
    }
}

impl RequestHeader {
    /// Parses the fields from all header blocks of a message.
    ///
    /// # Errors
    /// A fault if a field is too long, or occurs twice with different values.
    pub(crate) fn read(headers: &[Element]) -> Result<Self, Fault> {
        let mut header = Self::default();
        for block in headers {
            for field in std::iter::once(block).chain(&block.children) {
                header.read_field(field)?;
            }
        }
        Ok(header)
    }

    fn read_field(&mut self, field: &Element) -> Result<(), Fault> {
        let target = match field.name.to_ascii_lowercase().as_str() {
            "spid" => &mut self.sp,
            "sppassword" => &mut self.password,
            "timestamp" => &mut self.time_stamp,
            "productid" => &mut self.product,
            "transactionid" => &mut self.transaction,
            "fa" => &mut self.fee_address,
            "sprevid" => &mut self.notified_sp,
            "sprevpassword" => &mut self.notification_password,
            // `SAN`, `OA`, `linkId` and other fields are not used.
            _ => return Ok(()),
        };
        let Some(value) = field.trimmed_text() else { return Ok(()) };
        let contradicts = target.as_deref().is_some_and(|known| known != value);
        if contradicts || value.len() > FIELD_BYTES_MAX {
            return Err(Fault::input(&field.name));
        }
        *target = Some(value.to_owned());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mpss_gateways::soap::read;

    fn header(inside: &str) -> Result<RequestHeader, Fault> {
        let text = format!("<h xmlns:t='http://www.chinatelecom.com.cn/schema/ctcc/common/v2_1'>{inside}</h>");
        RequestHeader::read(&read(text.as_bytes()).expect("a header").children)
    }

    #[test]
    fn fields_are_found_in_any_order_and_namespace() {
        let fields = |sp, password, at| {
            let (sp, password, at) = [sp, password, at].map(|text: &str| Some(text.to_owned())).into();
            RequestHeader { sp, password, time_stamp: at, ..RequestHeader::default() }
        };
        let expected = fields("35100123", "AB", "0722101010");
        for inside in [
            "<t:RequestSOAPHeader><t:spId>35100123</t:spId><t:spPassword>AB</t:spPassword><t:timeStamp>0722101010</t:timeStamp></t:RequestSOAPHeader>",
            "<t:RequestSOAPHeader><timeStamp>0722101010</timeStamp><SPNumber>1</SPNumber><spPassword> AB </spPassword><spId>35100123</spId></t:RequestSOAPHeader>",
            "<spID>35100123</spID><timeStamp>0722101010</timeStamp><spPassword>AB</spPassword>",
            "<spID>35100123</spID><RequestSOAPHeader><spId>35100123</spId><spPassword>AB</spPassword></RequestSOAPHeader><TimeStamp>0722101010</TimeStamp>",
        ] {
            assert_eq!(header(inside).as_ref(), Ok(&expected), "{inside}");
        }
        assert_eq!(header(""), Ok(RequestHeader::default()));
    }

    #[test]
    fn conflicting_or_oversized_field_is_rejected() {
        assert_eq!(header("<spId>35100123</spId><x><spID>35100124</spID></x>"), Err(Fault::input("spID")));
        assert_eq!(header(&format!("<productId>{}</productId>", "p".repeat(129))), Err(Fault::input("productId")));
        let shown = format!("{:?}", header("<spId>1</spId><spPassword>SECRET</spPassword>"));
        assert!(!shown.contains("SECRET"), "{shown}");
    }
}
