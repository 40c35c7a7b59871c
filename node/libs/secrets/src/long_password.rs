//! Hashing of staff sign-in passwords with Argon2id. A hash is a PHC string that includes its parameters and salt.

use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use mpss_runtime::Random;

/// Minimum password length, in characters.
pub const CHARS_MIN: usize = 12;
/// Maximum password length, in bytes.
pub const BYTES_MAX: usize = 256;
/// Dummy hash that never matches. It is verified for unknown users, so that timing does not reveal which exist.
pub const DUMMY_HASH: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

/// Hashes a password with a random salt.
pub fn hash(password: &str, random: &dyn Random) -> String {
    let mut salt = [0; 16];
    random.fill(&mut salt);
    let hash = Argon2::default().hash_password_with_salt(password.as_bytes(), &salt);
    hash.expect("the usual parameters and a salt of 16 bytes are valid").to_string()
}

/// Returns `true` if `password` matches `hash`. A malformed hash matches nothing.
pub fn verify(password: &str, hash: &str) -> bool {
    let Ok(hash) = PasswordHash::new(hash) else { return false };
    password.len() <= BYTES_MAX && Argon2::default().verify_password(password.as_bytes(), &hash).is_ok()
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::OsRandom;

    use super::*;

    #[test]
    fn password_matches_only_its_own_hash() {
        let first = hash("correct horse battery", &OsRandom);
        assert!(first.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{first}");
        assert!(verify("correct horse battery", &first));
        assert!(!verify("correct horse batterz", &first));
        assert_ne!(first, hash("correct horse battery", &OsRandom), "each has a salt of its own");
        assert!(!verify("anything", "$argon2id$nothing$at$all$"));
    }
}
