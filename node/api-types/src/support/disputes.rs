//! Types for disputes and chargebacks.
