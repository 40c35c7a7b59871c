//! Types for loss reports, identity checks, password resets and unlocks.
