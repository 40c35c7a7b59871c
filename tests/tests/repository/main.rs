//! Checks that span the whole repository and start no node: the architecture rules and the decoder corpus.

mod architecture;
mod decoders;
