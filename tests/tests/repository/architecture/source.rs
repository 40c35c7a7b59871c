//! Parses the production code of a package: every module reachable from a crate root, without `#[cfg(test)]` items.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use proc_macro2::{Spacing, TokenStream, TokenTree};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, ImplItem, Item, UseTree, Visibility};

/// Returns the contents of a file, given its path relative to the workspace root.
pub(super) type ReadFile<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The production code of a package's library and binaries.
#[derive(Default)]
pub(super) struct Package {
    pub name: String,
    /// The lines of each file, without those of `#[cfg(test)]` items.
    pub files: BTreeMap<String, Vec<String>>,
    pub modules: Vec<Module>,
}

/// A file or inline module. Other modules are referred to by their index in [`Package::modules`].
#[derive(Default)]
pub(super) struct Module {
    pub file: String,
    pub parent: Option<usize>,
    pub children: BTreeMap<String, usize>,
    /// Names of the items defined here.
    pub items: BTreeSet<String>,
    /// The name that each `use` binds (`*` for a glob) and its path.
    pub bindings: Vec<(String, Vec<String>)>,
    /// Every path in code, macro arguments and private `use` declarations. A re-export is only a binding.
    pub paths: BTreeSet<Vec<String>>,
    pub methods: Vec<Method>,
}

/// A function in an inherent `impl` block.
pub(super) struct Method {
    pub self_type: String,
    pub name: String,
    pub is_public: bool,
    pub takes_mut_self: bool,
}

impl Package {
    pub(super) fn parse(name: &str, crate_roots: &[String], read: ReadFile<'_>) -> Self {
        let mut package = Self { name: name.to_owned(), ..Self::default() };
        for file in crate_roots {
            let directory = file.rsplit_once('/').expect("a crate root is in a directory").0;
            package.parse_file(file, directory.to_owned(), None, read);
        }
        package
    }

    fn add_module(&mut self, file: &str, parent: Option<usize>) -> usize {
        self.modules.push(Module { file: file.to_owned(), parent, ..Module::default() });
        self.modules.len() - 1
    }

    fn parse_file(&mut self, file: &str, directory: String, parent: Option<usize>, read: ReadFile<'_>) -> usize {
        let text = read(file).unwrap_or_else(|| panic!("cannot read {file}"));
        let syntax = syn::parse_file(&text).unwrap_or_else(|error| panic!("{file}: {error}"));
        let module = self.add_module(file, parent);
        let mut visitor = Visitor { package: self, read, module, directory, test_lines: Vec::new() };
        visitor.visit_file(&syntax);
        let is_test = |number| visitor.test_lines.iter().any(|range| range.contains(&number));
        let lines = text.lines().zip(1..).filter(|(_, number)| !is_test(*number)).map(|(line, _)| line.to_owned());
        let lines = lines.collect();
        self.files.insert(file.to_owned(), lines);
        module
    }
}

struct Visitor<'a> {
    package: &'a mut Package,
    read: ReadFile<'a>,
    module: usize,
    /// Where the files of the current module's children are.
    directory: String,
    test_lines: Vec<RangeInclusive<usize>>,
}

impl Visitor<'_> {
    fn current(&mut self) -> &mut Module {
        &mut self.package.modules[self.module]
    }

    /// Returns whether `node` is `#[cfg(test)]`, and records its lines if it is.
    fn skip(&mut self, attributes: &[Attribute], node: &dyn Spanned) -> bool {
        let is_test = attributes.iter().any(|attribute| {
            attribute.path().is_ident("cfg") && attribute.parse_args::<syn::Ident>().is_ok_and(|name| name == "test")
        });
        if is_test {
            let span = node.span();
            self.test_lines.push(span.start().line..=span.end().line);
        }
        is_test
    }

    fn add_use(&mut self, tree: &UseTree, mut path: Vec<String>, is_private: bool) {
        let (last, alias) = match tree {
            UseTree::Path(next) => {
                path.push(next.ident.to_string());
                return self.add_use(&next.tree, path, is_private);
            }
            UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.add_use(tree, path.clone(), is_private));
            }
            UseTree::Name(name) => (Some(&name.ident), None),
            UseTree::Rename(rename) => (Some(&rename.ident), Some(rename.rename.to_string())),
            UseTree::Glob(_) => (None, Some("*".to_owned())),
        };
        path.extend(last.filter(|last| *last != "self").map(ToString::to_string));
        if is_private {
            self.current().paths.insert(path.clone());
        }
        let name = alias.or(path.last().cloned()).expect("a `use` has a path");
        self.current().bindings.push((name, path));
    }
}

impl Visit<'_> for Visitor<'_> {
    fn visit_item(&mut self, item: &Item) {
        let (attributes, name) = match item {
            Item::Const(syn::ItemConst { attrs, ident, .. })
            | Item::Enum(syn::ItemEnum { attrs, ident, .. })
            | Item::Fn(syn::ItemFn { attrs, sig: syn::Signature { ident, .. }, .. })
            | Item::Macro(syn::ItemMacro { attrs, ident: Some(ident), .. })
            | Item::Static(syn::ItemStatic { attrs, ident, .. })
            | Item::Struct(syn::ItemStruct { attrs, ident, .. })
            | Item::Trait(syn::ItemTrait { attrs, ident, .. })
            | Item::Type(syn::ItemType { attrs, ident, .. }) => (&attrs[..], Some(ident)),
            Item::ExternCrate(syn::ItemExternCrate { attrs, .. })
            | Item::Impl(syn::ItemImpl { attrs, .. })
            | Item::Macro(syn::ItemMacro { attrs, .. })
            | Item::Mod(syn::ItemMod { attrs, .. })
            | Item::Use(syn::ItemUse { attrs, .. }) => (&attrs[..], None),
            _ => (&[][..], None),
        };
        if !self.skip(attributes, item) {
            self.current().items.extend(name.map(ToString::to_string));
            visit::visit_item(self, item);
        }
    }

    fn visit_item_impl(&mut self, block: &syn::ItemImpl) {
        block.trait_.iter().for_each(|(path, _)| self.visit_path(path));
        self.visit_generics(&block.generics);
        self.visit_type(&block.self_ty);
        for item in &block.items {
            if let ImplItem::Const(syn::ImplItemConst { attrs, .. }) | ImplItem::Fn(syn::ImplItemFn { attrs, .. }) =
                item
                && self.skip(attrs, item)
            {
                continue;
            }
            if let (ImplItem::Fn(function), None, syn::Type::Path(self_type)) = (item, &block.trait_, &*block.self_ty) {
                let receiver = function.sig.receiver().map(|receiver| &receiver.kind);
                self.current().methods.push(Method {
                    self_type: self_type.path.segments.last().expect("a type has a name").ident.to_string(),
                    name: function.sig.ident.to_string(),
                    is_public: matches!(function.vis, Visibility::Public(_)),
                    takes_mut_self: matches!(receiver, Some(syn::ReceiverKind::Reference(_, _, Some(_)))),
                });
            }
            self.visit_impl_item(item);
        }
    }

    fn visit_item_mod(&mut self, declaration: &syn::ItemMod) {
        let (name, parent) = (declaration.ident.to_string(), self.module);
        let directory = format!("{}/{name}", self.directory);
        let child = if let Some((_, items)) = &declaration.content {
            let file = self.current().file.clone();
            self.module = self.package.add_module(&file, Some(parent));
            let outer_directory = std::mem::replace(&mut self.directory, directory);
            items.iter().for_each(|item| self.visit_item(item));
            self.directory = outer_directory;
            std::mem::replace(&mut self.module, parent)
        } else {
            let nested = format!("{directory}/mod.rs");
            let file = if (self.read)(&nested).is_some() { nested } else { format!("{directory}.rs") };
            self.package.parse_file(&file, directory, Some(parent), self.read)
        };
        self.current().children.insert(name, child);
    }

    fn visit_item_use(&mut self, declaration: &syn::ItemUse) {
        self.add_use(&declaration.tree, Vec::new(), matches!(declaration.vis, Visibility::Inherited));
    }

    fn visit_path(&mut self, path: &syn::Path) {
        self.current().paths.insert(path.segments.iter().map(|segment| segment.ident.to_string()).collect());
        visit::visit_path(self, path);
    }

    /// Finds paths in the arguments of macros and attributes, which `syn` does not parse.
    fn visit_token_stream(&mut self, tokens: &TokenStream) {
        let mut paths: Vec<Vec<String>> = Vec::new();
        let mut continues_path = false;
        for token in tokens.clone() {
            match (&token, paths.last_mut()) {
                (TokenTree::Ident(name), Some(path)) if continues_path => path.push(name.to_string()),
                (TokenTree::Ident(name), _) => paths.push(vec![name.to_string()]),
                (TokenTree::Group(group), _) => self.visit_token_stream(&group.stream()),
                _ => {}
            }
            continues_path = matches!(&token, TokenTree::Punct(punct)
                if punct.as_char() == ':' && (continues_path || punct.spacing() == Spacing::Joint));
        }
        self.current().paths.extend(paths);
    }
}
