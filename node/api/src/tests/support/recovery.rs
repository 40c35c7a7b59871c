//! Tests of the module `recovery` of `mpss-support`.
