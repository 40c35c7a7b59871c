//! `node/build.rs` finds the profile in the layout of cargo's target directory, so it is tested with cargo itself.

use std::fs;
use std::process::Command;

const MANIFEST: &str = r#"
[package]
name = "empty"
edition = "2024"
[features]
mutants = []
[profile.ship]
inherits = "release"
[workspace]
"#;

#[test]
fn ship_profile_with_mutants_does_not_build() -> std::io::Result<()> {
    let package = tempfile::tempdir()?;
    fs::create_dir(package.path().join("src"))?;
    fs::write(package.path().join("src/lib.rs"), "")?;
    fs::write(package.path().join("Cargo.toml"), MANIFEST)?;
    fs::write(package.path().join("build.rs"), include_str!("../../../node/build.rs"))?;
    let check = |features| {
        Command::new(env!("CARGO"))
            .args(["check", "--offline", "--target-dir", "target", "--profile", "ship", "--features", features])
            .current_dir(package.path())
            .output()
    };

    let plain = check("")?;
    assert!(plain.status.success(), "{}", String::from_utf8_lossy(&plain.stderr));

    let with_mutants = check("mutants")?;
    let errors = String::from_utf8_lossy(&with_mutants.stderr);
    assert!(!with_mutants.status.success() && errors.contains("must not contain the feature `mutants`"), "{errors}");
    Ok(())
}
