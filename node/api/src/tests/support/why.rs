//! Tests of the module `why` of `mpss-support`.
