//! libFuzzer over one decoder; started by `fuzz.sh`. Only that script compiles this file, so it contains no logic.

#![no_main]

use std::sync::LazyLock;

static DECODE: LazyLock<fn(&[u8]) -> bool> = LazyLock::new(mpss_tests::decoders::from_environment);

libfuzzer_sys::fuzz_target!(init: { LazyLock::force(&DECODE); }, |bytes: &[u8]| {
    (*DECODE)(bytes);
});
