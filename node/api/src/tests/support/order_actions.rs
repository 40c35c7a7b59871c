//! Tests of the module `order_actions` of `mpss-support`.
