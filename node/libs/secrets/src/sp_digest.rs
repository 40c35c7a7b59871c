//! Fixed-size digests of SP-assigned references, scoped to the SP.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{ProvinceId, SpId};
use sha2::{Digest, Sha256};

/// Returns the first 16 bytes of the SHA-256 of the reference's `kind`, the SP and the reference. The digest is not
/// keyed, so it does not hide a guessable reference.
pub fn sp_digest(kind: &str, sp: SpId, reference: &str) -> u128 {
    let digest = Sha256::new()
        .chain_update(kind.as_bytes())
        .chain_update(sp.bits().to_be_bytes())
        .chain_update(reference.as_bytes())
        .finalize();
    u128::from_be_bytes(digest[..16].try_into().expect("SHA-256 has 32 bytes"))
}

/// Scopes a digest received from another province to that province, which could otherwise name any SP's customer.
#[must_use]
pub fn scoped_to(province: ProvinceId, digest: u128) -> u128 {
    let scoped = Sha256::new().chain_update([province.code()]).chain_update(digest.to_be_bytes()).finalize();
    u128::from_be_bytes(std::array::from_fn(|index| scoped[index]))
}
