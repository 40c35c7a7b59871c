//! Randomly mutated files and environments never cause a panic, and no error message reveals a pepper.

use mpss_config::Settings;

const PEPPER: &str = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";

/// SplitMix64.
struct Draw(u64);

impl Draw {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((z ^ (z >> 31)) % bound as u64).expect("below a usize")
    }

    fn one_of<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.below(choices.len())]
    }
}

fn whole_file() -> String {
    let example = include_str!("../examples/guangdong-1.toml");
    let replication = include_str!("../defaults/replication.toml");
    format!(
        "{example}\n{replication}\n[password.peppers]\n1 = \"{PEPPER}\"\n[password_encryption.keys]\n1 = \"{PEPPER}\"\n"
    )
}

const PIECES: [&str; 24] = [
    "\"",
    "[",
    "]",
    "[[",
    "]]",
    "=",
    "\n",
    "{",
    "}",
    "'''",
    "\"\"\"",
    ".",
    ",",
    "0",
    "-1",
    "1e9",
    "inf",
    "true",
    "initial_members",
    "1979-05-27",
    "password",
    "44",
    "\u{0}",
    "号",
];

#[test]
fn mutated_files_never_panic() {
    mangle_files(400);
}

#[test]
fn mutated_environments_never_panic() {
    mangle_environments(200);
}

#[test]
#[ignore = "full tier: ten times as many cases"]
fn many_mutated_settings_never_panic() {
    mangle_files(4_000);
    mangle_environments(2_000);
}

fn mangle_files(cases: u64) {
    let whole = whole_file();
    let (mut accepted, mut refused) = (0, 0);
    for seed in 0..cases {
        let mut draw = Draw(seed);
        let mut lines: Vec<String> = whole.lines().map(str::to_owned).collect();
        for _ in 0..=draw.below(3) {
            let at = draw.below(lines.len());
            match draw.below(5) {
                0 => drop(lines.remove(at)),
                1 => {
                    let other = draw.below(lines.len());
                    lines.swap(at, other);
                }
                2 => lines.insert(at, lines[at].clone()),
                _ => {
                    let boundaries: Vec<usize> =
                        (0..=lines[at].len()).filter(|i| lines[at].is_char_boundary(*i)).collect();
                    let offset = boundaries[draw.below(boundaries.len())];
                    lines[at].insert_str(offset, draw.one_of(&PIECES));
                }
            }
        }
        match Settings::parse(&lines.join("\n"), "file x.toml", []) {
            Ok(settings) => {
                accepted += 1;
                // Accepted settings must be usable.
                let _ = (settings.node.province_id(), settings.other_provinces(), settings.initial_members_by_number());
                assert!(!settings.password.pepper_keys().is_empty());
            }
            Err(error) => {
                refused += 1;
                assert!(!error.to_string().contains(&PEPPER[..16]), "seed {seed}: {error}");
                assert!(!format!("{error:?}").contains(&PEPPER[..16]), "seed {seed}: {error:?}");
            }
        }
    }
    assert!(accepted > cases / 40 && refused > cases / 4, "the search reaches both: {accepted} {refused}");
}

fn mangle_environments(cases: u64) {
    let parts = [
        "NODE",
        "NUMBER",
        "PROVINCE",
        "DATA_DIR",
        "INITIAL_MEMBERS",
        "1",
        "RAFT_ADDRESS",
        "",
        "PASSWORD",
        "PEPPERS",
        "号",
        "[0]",
    ];
    let values = ["1", "44", "", "http://h:1", "h:1", PEPPER, "a,b", "18446744073709551616", "号", "\u{0}"];
    for seed in 0..cases {
        let mut draw = Draw(seed);
        let variables: Vec<(String, String)> = (0..draw.below(6))
            .map(|_| {
                let name: Vec<&str> = (0..draw.below(5)).map(|_| draw.one_of(&parts)).collect();
                (format!("MPSS__{}", name.join("__")), draw.one_of(&values).to_owned())
            })
            .collect();
        if let Err(error) = Settings::parse(&whole_file(), "file x.toml", variables.clone()) {
            let secret_elsewhere = variables.iter().any(|(name, value)| value == PEPPER && !name.contains("PEPPERS"));
            assert!(secret_elsewhere || !error.to_string().contains(&PEPPER[..16]), "seed {seed}: {error}");
        }
    }
}
