//! The deployed binary, `mpss` without default features, must not link the development tools.

use std::collections::BTreeSet;

use cargo_metadata::{DependencyKind, Metadata, MetadataCommand};

/// Returns the workspace crates that `mpss` links, with or without its optional dependencies.
///
/// The walk follows the manifests, because `cargo metadata` resolves features for the whole workspace at once. Optional
/// dependencies of the other crates count as linked.
fn linked_crates(workspace: &Metadata, with_optional: bool) -> BTreeSet<&str> {
    let (mut linked, mut pending) = (BTreeSet::new(), vec!["mpss"]);
    while let Some(name) = pending.pop() {
        if let Some(package) = workspace.packages.iter().find(|package| package.name.as_str() == name)
            && linked.insert(name)
        {
            let dependencies = package.dependencies.iter().filter(|dependency| {
                dependency.kind == DependencyKind::Normal && (with_optional || !dependency.optional || name != "mpss")
            });
            pending.extend(dependencies.map(|dependency| dependency.name.as_str()));
        }
    }
    linked
}

#[test]
fn server_without_default_features_links_no_tools_or_simulators() -> cargo_metadata::Result<()> {
    let workspace = MetadataCommand::new().current_dir(env!("CARGO_MANIFEST_DIR")).no_deps().exec()?;
    let (server, with_tools) = (linked_crates(&workspace, false), linked_crates(&workspace, true));

    assert!(server.contains("mpss-core"), "{server:?}");
    for tool in ["mpss-tools", "mpss-partners"] {
        assert!(with_tools.contains(tool), "{tool} is not in the default build");
        assert!(
            !server.contains(tool),
            "the server depends on {tool}: move the code that uses it to simulations/tools"
        );
    }
    Ok(())
}
