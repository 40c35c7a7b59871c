//! The macro that declares enumerations.

use arrayvec::ArrayString;

use crate::value::{InvalidValue, ValueKind};

/// A name that this release does not know. A province with a newer release may send one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnrecognizedName(ArrayString<40>);

impl UnrecognizedName {
    pub(super) fn new(name: &str) -> Result<Self, InvalidValue> {
        let is_plain = name.bytes().all(|byte| byte.is_ascii_graphic());
        let name = ArrayString::from(name).ok().filter(|_| is_plain);
        name.map(Self).ok_or_else(|| ValueKind::Choice.invalid("a name has at most 40 visible ASCII characters"))
    }

    /// Returns the name as it was received.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Returns the position of `text` in `names`.
pub(super) fn position(names: &[&str], text: &str) -> Result<usize, InvalidValue> {
    let found = names.iter().position(|name| *name == text);
    found.ok_or_else(|| ValueKind::Choice.invalid(format!("must be one of: {}", names.join(", "))))
}

/// Declares enumerations, each variant with its name in the API.
///
/// An `open` one also has the variant `Unrecognized`, so that a response of a newer province can be shown and passed on.
/// A request never yields that variant. A `closed` one is for requests, whose handlers match it.
///
/// | relation to an enum of `domain` | meaning |
/// |---|---|
/// | `from` | converts from it exhaustively, so a new variant there fails the build; `and` adds variants of the API alone |
/// | `into` | a request yields it, but may allow only some of its variants |
/// | `mirrors` | both |
macro_rules! choices {
    ($(#[doc = $doc:literal] $openness:ident $name:ident $($relation:ident $domain:path)?
       { $($shared:tt)* } $(and { $($own:tt)* })?;)*) => {
        $(
            choices!(@$openness $doc $name { $($shared)* $($($own)*)? });
            choices!(@relation [$($relation $domain)?] $doc $name { $($shared)* });
        )*

        pub(super) const FORMATS: &[$crate::Format] = &[$(<$name as $crate::Value>::FORMAT,)*];
    };

    (@open $($rest:tt)*) => { choices!(@enum $($rest)* Unrecognized); };
    (@closed $($rest:tt)*) => { choices!(@enum $($rest)*); };
    (@enum $doc:literal $name:ident { $($variant:ident $word:literal,)* } $($unrecognized:ident)?) => {
        #[doc = $doc]
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name {
            $(#[doc = concat!("`", $word, "`")] $variant,)*
            $(#[doc = "A value of a newer release."] $unrecognized($crate::UnrecognizedName),)?
        }

        impl $name {
            /// All values that this release knows.
            pub const ALL: [Self; Self::NAMES.len()] = [$(Self::$variant,)*];
            const NAMES: &[&str] = &[$($word,)*];

            /// Returns the name in the API.
            #[must_use]
            pub fn name(&self) -> &str {
                match self {
                    $(Self::$variant => $word,)*
                    $(Self::$unrecognized(name) => name.as_str(),)?
                }
            }
        }

        impl std::str::FromStr for $name {
            type Err = $crate::InvalidValue;
            fn from_str(text: &str) -> Result<Self, Self::Err> {
                match super::declare::position(Self::NAMES, text) {
                    Ok(position) => Ok(Self::ALL[position]),
                    $(Err(_) if !text.is_empty() => Ok(Self::$unrecognized($crate::UnrecognizedName::new(text)?)),)?
                    Err(error) => Err(error),
                }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.name())
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.name())
            }
        }

        $crate::value::string_value!($name);
    };

    (@relation [] $doc:literal $name:ident $variants:tt) => { choices!(@value $doc $name, Self, Self::ALL); };
    (@relation [from $domain:path] $doc:literal $name:ident $variants:tt) => {
        choices!(@relation [] $doc $name $variants);
        choices!(@from $domain, $name $variants);
    };
    (@relation [into $domain:path] $doc:literal $name:ident { $($variant:ident $word:literal,)* }) => {
        choices!(@value $doc $name, $domain, [$(<$domain>::$variant,)*]);
    };
    (@relation [mirrors $domain:path] $doc:literal $name:ident $variants:tt) => {
        choices!(@relation [into $domain] $doc $name $variants);
        choices!(@from $domain, $name $variants);
    };

    (@value $doc:literal $name:ident, $parsed:ty, $all:expr) => {
        impl $crate::Value for $name {
            type Parsed = $parsed;
            const FORMAT: $crate::Format = $crate::Format {
                name: stringify!($name),
                example: Self::NAMES[0],
                syntax: $crate::Syntax::Choice { description: $doc, names: Self::NAMES },
            };

            fn parse_input(text: &str) -> Result<$parsed, $crate::InvalidValue> {
                Ok($all[super::declare::position(Self::NAMES, text)?])
            }
        }
    };
    (@from $domain:path, $name:ident { $($variant:ident $($word:literal)?,)* }) => {
        impl From<&$domain> for $name {
            fn from(value: &$domain) -> Self {
                type Domain = $domain;
                match value { $(Domain::$variant { .. } => Self::$variant,)* }
            }
        }

        impl From<$domain> for $name {
            fn from(value: $domain) -> Self {
                Self::from(&value)
            }
        }
    };
}

pub(super) use choices;
