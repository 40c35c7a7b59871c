//! Checks that span the whole repository and start no server: the architecture rules, the decoder corpus, the
//! `ship` profile, the threat model's endpoints, the examples for partners and the compliance matrix.

mod architecture;
mod compliance_matrix;
mod decoders;
mod interfaces;
mod server_dependencies;
mod ship_profile;
mod threat_model;
