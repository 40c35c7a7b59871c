//! Tests of the module `work_orders` of `mpss-support`.
