//! Checks that span the whole repository and start no server: the architecture rules, the decoder corpus, the
//! `ship` profile and the threat model's endpoints.

mod architecture;
mod decoders;
mod server_dependencies;
mod ship_profile;
mod threat_model;
