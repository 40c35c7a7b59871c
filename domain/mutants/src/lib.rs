//! Mutants: deliberate bugs that show that the tests and simulations can fail.
//!
//! Start at [`Mutant`], which lists them. A mutant takes one line of the code that it breaks: [`is_planted`] in a
//! condition, or a [`mutant!`] statement. In a build for deployment that condition is the constant `false`.

mod registry;

use std::cell::Cell;
use std::sync::OnceLock;

pub use registry::Mutant;

/// Whether this build has mutants: always in the profile `dev`, never in `ship`, otherwise with the feature `mutants`.
pub const IS_AVAILABLE: bool = cfg!(feature = "mutants");

static IN_PROCESS: OnceLock<Mutant> = OnceLock::new();

thread_local! {
    static IN_THREAD: Cell<Option<Mutant>> = const { Cell::new(None) };
}

/// Returns `true` if `mutant` is planted in this process or on this thread.
#[inline(always)]
#[must_use]
pub fn is_planted(mutant: Mutant) -> bool {
    IS_AVAILABLE && is_selected(mutant)
}

fn is_selected(mutant: Mutant) -> bool {
    IN_THREAD.get() == Some(mutant) || IN_PROCESS.get() == Some(&mutant)
}

/// Evaluates an expression if the mutant is planted and an optional condition holds:
/// `mutant!(BankChargeNotPosted if kind == Charge, continue)`.
#[macro_export]
macro_rules! mutant {
    ($mutant:ident $(if $condition:expr)?, $bug:expr) => {
        if $crate::is_planted($crate::Mutant::$mutant) $(&& $condition)? {
            $bug;
        }
    };
}

impl Mutant {
    /// Plants this mutant in every node of this process. Only the first call has an effect.
    pub fn plant_in_process(self) {
        let _ = IN_PROCESS.set(self);
    }

    /// Plants this mutant on the current thread, replacing any earlier one. Other tests of the process are not affected.
    pub fn plant(self) {
        IN_THREAD.set(Some(self));
    }
}
