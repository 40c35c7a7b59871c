//! Runs every decoder on its seeds, on mutated seeds and on random bytes. A decoder may fail but must not panic.
//! `fuzz.sh` runs the same functions under libFuzzer.

#![allow(clippy::expect_used, reason = "a test")]

use mpss_tests::decoders::{self, Decoder};
use mpss_tests::seeded::SeededRng;

fn read(decoder: &Decoder, bytes: &[u8], origin: &str) -> bool {
    std::panic::catch_unwind(|| (decoder.decode)(bytes))
        .unwrap_or_else(|_| panic!("{} panics on {origin}: {:?}", decoder.name, String::from_utf8_lossy(bytes)))
}

#[test]
fn every_decoder_has_valid_and_invalid_seeds() {
    for decoder in decoders::ALL {
        let seeds = decoder.seeds();
        for (name, bytes) in &seeds {
            let understood = read(decoder, bytes, name);
            // A seed's name gives the expected result, so that a decoder that rejects everything fails the test.
            if !name.starts_with("any") {
                assert_eq!(understood, !name.starts_with("bad"), "{}/{name}", decoder.name);
            }
        }
        decoders::stop_node();
        assert!(
            seeds.iter().any(|(name, _)| !name.starts_with("bad") && !name.starts_with("any")),
            "{} has no valid seed",
            decoder.name
        );
        assert!(seeds.iter().any(|(name, _)| name.starts_with("bad")), "{} has no bad seed", decoder.name);
    }
}

#[test]
fn every_seed_directory_has_a_decoder() {
    let dir = decoders::seed_dir("");
    for entry in std::fs::read_dir(dir).expect("seeds") {
        let name = entry.expect("an entry").file_name().to_string_lossy().into_owned();
        assert!(decoders::by_name(&name).is_some(), "seeds/{name} has no decoder");
    }
}

#[test]
fn mutated_and_random_inputs_never_panic() {
    let seeded = SeededRng::from_environment();
    for decoder in decoders::ALL {
        let mut seeded = seeded.fork(decoder.name);
        let seeds = decoder.seeds();
        let (mut understood, mut refused) = (0, 0);
        for _ in 0..decoder.rounds {
            let bytes = if seeded.one_in(8) {
                seeded.bytes(512)
            } else {
                let seed = &seeded.pick(&seeds).1.clone();
                decoders::mutate(seed, &mut seeded)
            };
            if read(decoder, &bytes, "damage") { understood += 1 } else { refused += 1 }
        }
        decoders::stop_node();
        eprintln!("{:20} {understood} understood, {refused} refused", decoder.name);
        assert!(refused > 0, "{} refuses nothing", decoder.name);
    }
}
