//! Checks that span the whole repository and start no server: the architecture rules, the decoder corpus and the
//! `ship` profile.

mod architecture;
mod decoders;
mod server_dependencies;
mod ship_profile;
