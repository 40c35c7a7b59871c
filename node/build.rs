//! Refuses to compile deliberate faults into the binary that is deployed.

use std::env;
use std::path::PathBuf;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Cargo names a custom profile only in the output directory: <target>/<profile>/build/<package>/out.
    let out_dir = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    let is_shipped = out_dir.ancestors().nth(3).is_some_and(|profile| profile.ends_with("ship"));
    if is_shipped && env::var_os("CARGO_FEATURE_MUTANTS").is_some() {
        println!(
            "cargo::error=the `ship` profile must not contain the feature `mutants`, which a build of the whole \
             workspace enables. Run `cargo build --profile ship -p mpss --no-default-features`"
        );
    }
}
