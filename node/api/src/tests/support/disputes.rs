//! Tests of the module `disputes` of `mpss-support`.
