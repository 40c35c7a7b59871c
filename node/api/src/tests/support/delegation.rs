//! Tests of staff requests between provinces.
