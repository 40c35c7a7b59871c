//! Prohibited words (违禁品) in the titles of products.
//!
//! Titles are matched when staff read them. A new word therefore also flags products that are already on sale, and
//! replicas with different Unicode tables cannot diverge.

use std::collections::BTreeMap;

use icu_normalizer::ComposingNormalizerBorrowed;
use mpss_domain::State;

/// The Hangul fillers, which are letters but invisible.
const FILLERS: [char; 2] = ['\u{115f}', '\u{1160}'];

/// A list of prohibited words, prepared for matching.
#[derive(Debug)]
pub struct WordList<'a> {
    /// The folded and the original form of each word, by the first character of the folded form.
    by_initial: BTreeMap<char, Vec<(String, &'a str)>>,
}

impl<'a> WordList<'a> {
    /// Returns the list of the active policy.
    #[must_use]
    pub fn of(state: &'a State) -> Self {
        Self::new(&state.compliance_policy().merchants.prohibited_words)
    }

    fn new(words: &'a [String]) -> Self {
        let mut by_initial: BTreeMap<char, Vec<(String, &'a str)>> = BTreeMap::new();
        for word in words {
            let folded = fold(word);
            if let Some(initial) = folded.chars().next() {
                by_initial.entry(initial).or_default().push((folded, word.as_str()));
            }
        }
        Self { by_initial }
    }

    /// Returns the words that `title` contains, as the policy spells them, each once and in the order of the title.
    #[must_use]
    pub fn matches(&self, title: &str) -> Vec<String> {
        let (title, mut found) = (fold(title), Vec::<String>::new());
        for (at, initial) in title.char_indices() {
            for (folded, word) in self.by_initial.get(&initial).into_iter().flatten() {
                if title[at..].starts_with(folded.as_str()) && !found.iter().any(|known| known.as_str() == *word) {
                    found.push((*word).to_owned());
                }
            }
        }
        found
    }
}

/// Applies NFKC, folds the case, and removes everything but letters and digits.
fn fold(text: &str) -> String {
    let normalized = ComposingNormalizerBorrowed::new_nfkc().normalize(text);
    // Lower case alone keeps ß and ς apart from ss and σ, and upper case alone keeps ẞ apart from ß.
    let letters = normalized.chars().flat_map(char::to_lowercase).flat_map(char::to_uppercase);
    letters.filter(|letter| letter.is_alphanumeric() && !FILLERS.contains(letter)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(title: &str) -> Vec<String> {
        WordList::new(&["枪支", "VPN", "K 粉", "straße", "六合彩", "--"].map(str::to_owned)).matches(title)
    }

    #[test]
    fn disguised_word_is_reported_as_the_policy_spells_it() {
        for (title, word) in [
            ("仿真枪支模型", "枪支"),
            ("枪 · 支", "枪支"),
            ("枪\u{200b}🔫\u{3164}支", "枪支"),
            // The second character is a Kangxi radical.
            ("枪\u{2f40}", "枪支"),
            ("ｖ－Ｐ＿ⓝ 包月", "VPN"),
            ("k粉", "K 粉"),
            ("STRASSE", "straße"),
            ("㊅合彩", "六合彩"),
        ] {
            assert_eq!(matches(title), [word], "{title}");
        }
    }

    #[test]
    fn several_words_are_reported_once_in_the_order_of_the_title() {
        assert_eq!(matches("vpn、枪支、VPN"), ["VPN", "枪支"]);
    }

    #[test]
    fn title_without_a_whole_word_is_not_flagged() {
        for title in ["水枪一支", "支枪", "VP1N", "--", ""] {
            assert!(matches(title).is_empty(), "{title}");
        }
    }
}
