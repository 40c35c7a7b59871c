//! Digest of an SP's own reference: 16 bytes that no other SP's reference has.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{ProvinceId, SpId};
use sha2::{Digest, Sha256};

/// The first 16 bytes of the SHA-256 of `what` it names, the SP and its own word. No secret: whoever knows the word
/// finds it.
pub fn sp_digest(what: &str, sp: SpId, word: &str) -> u128 {
    let digest = Sha256::new()
        .chain_update(what.as_bytes())
        .chain_update(sp.bits().to_be_bytes())
        .chain_update(word.as_bytes())
        .finalize();
    u128::from_be_bytes(digest[..16].try_into().expect("SHA-256 has 32 bytes"))
}

/// Binds a digest that another province has made to that province, which else could name the customer of anybody's SP.
#[must_use]
pub fn as_named_by(province: ProvinceId, digest: u128) -> u128 {
    let bound = Sha256::new().chain_update([province.code()]).chain_update(digest.to_be_bytes()).finalize();
    u128::from_be_bytes(std::array::from_fn(|place| bound[place]))
}
