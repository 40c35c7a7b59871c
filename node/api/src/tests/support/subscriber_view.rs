//! Tests of the module `subscriber_view` of `mpss-support`.
