//! Resolves the paths of a package to the files that define the items they name.

use std::collections::{BTreeMap, BTreeSet};

use super::source::Package;

/// For each pair of an importing and a defining file, the names of the imported items.
pub(super) type Imports<'a> = BTreeMap<(&'a str, &'a str), BTreeSet<&'a str>>;

/// A module, and the item in it unless the path names the module itself.
type Target<'a> = (usize, Option<&'a str>);

/// Returns the imports between the files of `package`. Declaring, re-exporting or naming a module imports nothing.
pub(super) fn imports(package: &Package) -> Imports<'_> {
    let mut imports = Imports::new();
    let mut resolver = Resolver { package, in_progress: Vec::new() };
    for (index, module) in package.modules.iter().enumerate() {
        for path in &module.paths {
            if let Some((owner, Some(item))) = resolver.resolve(index, path, false)
                && package.modules[owner].file != module.file
            {
                imports.entry((&module.file, &package.modules[owner].file)).or_default().insert(item);
            }
        }
    }
    imports
}

struct Resolver<'a> {
    package: &'a Package,
    /// Lookups that have not returned yet; glob imports can refer to each other.
    in_progress: Vec<(usize, &'a str, bool)>,
}

impl<'a> Resolver<'a> {
    /// Returns `None` for a local name or a path into another crate. A module and a function may have the same name;
    /// `prefer_module` decides between them for the last segment.
    fn resolve(&mut self, mut module: usize, path: &'a [String], prefer_module: bool) -> Option<Target<'a>> {
        let modules = &self.package.modules;
        for (position, segment) in path.iter().enumerate() {
            module = match segment.as_str() {
                "crate" => std::iter::successors(Some(module), |index| modules[*index].parent).last()?,
                "super" => modules[module].parent?,
                "self" => module,
                name => match self.look_up(module, name, prefer_module || position + 1 < path.len()) {
                    Some((child, None)) => child,
                    // A macro defines the item, or the module re-exports it from another crate.
                    None if position > 0 => return Some((module, Some(name))),
                    item => return item,
                },
            };
        }
        Some((module, None))
    }

    fn look_up(&mut self, index: usize, name: &'a str, prefer_module: bool) -> Option<Target<'a>> {
        if self.in_progress.contains(&(index, name, prefer_module)) {
            return None;
        }
        self.in_progress.push((index, name, prefer_module));
        let module = &self.package.modules[index];
        let bound_to = |name| module.bindings.iter().filter(move |binding| binding.0 == name).map(|binding| &binding.1);
        let mut found = Vec::from_iter(module.children.get(name).map(|child| (*child, None)));
        found.extend(module.items.contains(name).then_some((index, Some(name))));
        found.extend(bound_to(name).filter_map(|path| self.resolve(index, path, prefer_module)));
        if found.is_empty() {
            for glob in bound_to("*") {
                if let Some((source, None)) = self.resolve(index, glob, true) {
                    found.extend(self.look_up(source, name, prefer_module));
                }
            }
        }
        self.in_progress.pop();
        found.into_iter().min_by_key(|(_, item)| item.is_some() == prefer_module)
    }
}
