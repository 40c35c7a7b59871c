//! The numbers of RFC 6733 (base protocol) and RFC 8506 (credit control) that this client uses.

/// Application ids.
pub mod application {
    /// Messages between two peers.
    pub const BASE: u32 = 0;
    /// Credit control.
    pub const CREDIT_CONTROL: u32 = 4;
}

/// Command codes.
pub mod command {
    /// CER and CEA.
    pub const CAPABILITIES_EXCHANGE: u32 = 257;
    /// RAR and RAA.
    pub const RE_AUTH: u32 = 258;
    /// CCR and CCA.
    pub const CREDIT_CONTROL: u32 = 272;
    /// ASR and ASA.
    pub const ABORT_SESSION: u32 = 274;
    /// DWR and DWA.
    pub const DEVICE_WATCHDOG: u32 = 280;
    /// DPR and DPA.
    pub const DISCONNECT_PEER: u32 = 282;
}

/// Codes of AVPs without a vendor.
#[expect(missing_docs, reason = "each constant has the name of its AVP")]
pub mod avp {
    pub const EVENT_TIMESTAMP: u32 = 55;
    pub const HOST_IP_ADDRESS: u32 = 257;
    pub const AUTH_APPLICATION_ID: u32 = 258;
    pub const VENDOR_SPECIFIC_APPLICATION_ID: u32 = 260;
    pub const SESSION_ID: u32 = 263;
    pub const ORIGIN_HOST: u32 = 264;
    pub const SUPPORTED_VENDOR_ID: u32 = 265;
    pub const VENDOR_ID: u32 = 266;
    pub const RESULT_CODE: u32 = 268;
    pub const PRODUCT_NAME: u32 = 269;
    pub const DISCONNECT_CAUSE: u32 = 273;
    pub const DESTINATION_REALM: u32 = 283;
    pub const PROXY_INFO: u32 = 284;
    pub const DESTINATION_HOST: u32 = 293;
    pub const TERMINATION_CAUSE: u32 = 295;
    pub const ORIGIN_REALM: u32 = 296;
    pub const EXPERIMENTAL_RESULT: u32 = 297;
    pub const CC_MONEY: u32 = 413;
    pub const CC_REQUEST_NUMBER: u32 = 415;
    pub const CC_REQUEST_TYPE: u32 = 416;
    pub const COST_INFORMATION: u32 = 423;
    pub const CURRENCY_CODE: u32 = 425;
    pub const EXPONENT: u32 = 429;
    pub const FINAL_UNIT_INDICATION: u32 = 430;
    pub const GRANTED_SERVICE_UNIT: u32 = 431;
    pub const REQUESTED_ACTION: u32 = 436;
    pub const REQUESTED_SERVICE_UNIT: u32 = 437;
    pub const SUBSCRIPTION_ID: u32 = 443;
    pub const SUBSCRIPTION_ID_DATA: u32 = 444;
    pub const UNIT_VALUE: u32 = 445;
    pub const USED_SERVICE_UNIT: u32 = 446;
    pub const VALUE_DIGITS: u32 = 447;
    pub const VALIDITY_TIME: u32 = 448;
    pub const SUBSCRIPTION_ID_TYPE: u32 = 450;
    pub const MULTIPLE_SERVICES_INDICATOR: u32 = 455;
    pub const MULTIPLE_SERVICES_CREDIT_CONTROL: u32 = 456;
    pub const SERVICE_CONTEXT_ID: u32 = 461;

    /// The AVPs whose members are decoded. Failed-AVP is not among them, because it may quote a malformed AVP.
    pub(crate) const GROUPED: [u32; 12] = [
        VENDOR_SPECIFIC_APPLICATION_ID,
        PROXY_INFO,
        EXPERIMENTAL_RESULT,
        CC_MONEY,
        COST_INFORMATION,
        FINAL_UNIT_INDICATION,
        GRANTED_SERVICE_UNIT,
        REQUESTED_SERVICE_UNIT,
        SUBSCRIPTION_ID,
        UNIT_VALUE,
        USED_SERVICE_UNIT,
        MULTIPLE_SERVICES_CREDIT_CONTROL,
    ];
}

/// Values of CC-Request-Type.
pub mod request_type {
    /// Opens a session.
    pub const INITIAL: u32 = 1;
    /// Ends a session.
    pub const TERMINATION: u32 = 3;
    /// A session of one request.
    pub const EVENT: u32 = 4;
}

/// Values of Requested-Action.
pub mod action {
    /// Credits the account.
    pub const REFUND_ACCOUNT: u32 = 1;
    /// Checks the balance, and reserves nothing.
    pub const CHECK_BALANCE: u32 = 2;
}

/// Values of Result-Code.
#[expect(missing_docs, reason = "each constant has the name of its result")]
pub mod result {
    use std::ops::Range;

    pub const SUCCESS: u32 = 2001;
    pub const COMMAND_UNSUPPORTED: u32 = 3001;
    pub const UNABLE_TO_DELIVER: u32 = 3002;
    pub const APPLICATION_UNSUPPORTED: u32 = 3007;
    pub const END_USER_SERVICE_DENIED: u32 = 4010;
    pub const CREDIT_CONTROL_NOT_APPLICABLE: u32 = 4011;
    pub const CREDIT_LIMIT_REACHED: u32 = 4012;
    pub const UNKNOWN_SESSION_ID: u32 = 5002;
    pub const UNABLE_TO_COMPLY: u32 = 5012;
    pub const USER_UNKNOWN: u32 = 5030;

    /// Errors of one hop, which an agent may report in place of the server.
    pub const PROTOCOL_ERRORS: Range<u32> = 3000..4000;
    pub const PERMANENT_FAILURES: Range<u32> = 5000..6000;
}
