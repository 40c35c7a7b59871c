//! `domain/mutants/build.rs` finds the profile in the layout of cargo's target directory, so it is tested with cargo itself.

use std::fs;
use std::process::Command;

use cargo_metadata::MetadataCommand;

const MANIFEST: &str = r#"
[package]
name = "probe"
edition = "2024"
[features]
mutants = []
[profile.plain]
inherits = "dev"
[profile.ship]
inherits = "release"
[workspace]
"#;
const SOURCE: &str = r#"#[cfg(feature = "mutants")] compile_error!("mutants are compiled");"#;
const SCRIPT: &str = include_str!("../../../domain/mutants/build.rs");

#[test]
fn mutants_are_default_in_dev_opt_in_in_release_and_rejected_in_ship() -> std::io::Result<()> {
    let package = tempfile::tempdir()?;
    fs::create_dir(package.path().join("src"))?;
    fs::write(package.path().join("src/lib.rs"), SOURCE)?;
    fs::write(package.path().join("Cargo.toml"), MANIFEST)?;
    fs::write(package.path().join("build.rs"), SCRIPT)?;

    for (profile, features, expected_error) in [
        ("dev", "", Some("mutants are compiled")),
        ("test", "", Some("mutants are compiled")),
        ("plain", "", None),
        ("release", "", None),
        ("release", "mutants", Some("mutants are compiled")),
        ("ship", "", None),
        ("ship", "mutants", Some("must not contain the feature `mutants`")),
    ] {
        let output = Command::new(env!("CARGO"))
            .args(["check", "--offline", "--target-dir", "target", "--profile", profile, "--features", features])
            .current_dir(package.path())
            .output()?;
        let errors = String::from_utf8_lossy(&output.stderr);
        let is_expected = expected_error.map_or(output.status.success(), |expected| errors.contains(expected));
        assert!(is_expected, "--profile {profile} --features '{features}':\n{errors}");
    }
    Ok(())
}

/// A dependency that enabled the feature would put the faults into every build of the whole workspace.
#[test]
fn no_manifest_enables_mutants_by_default() -> cargo_metadata::Result<()> {
    let workspace = MetadataCommand::new().current_dir(env!("CARGO_MANIFEST_DIR")).no_deps().exec()?;
    for package in &workspace.packages {
        let of_dependencies = package.dependencies.iter().flat_map(|dependency| &dependency.features);
        let of_features = package.features.iter().filter(|(name, _)| *name != "mutants").flat_map(|(_, list)| list);
        let enabled = of_dependencies.chain(of_features).find(|feature| feature.ends_with("mutants"));
        assert_eq!(enabled, None, "{} must leave the feature to `--features mutants`", package.name);
    }
    Ok(())
}
