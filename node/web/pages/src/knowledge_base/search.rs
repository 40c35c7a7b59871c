//! Full-text search. The terms of English are word stems. Chinese has no spaces, so its terms are pairs of adjacent
//! characters, which need no dictionary.

use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of results.
pub(super) const RESULTS_MAX: usize = 10;
/// A result is dropped if the best one scores more than this many times as much.
pub(super) const SCORE_RATIO_MAX: u32 = 4;
/// The number of characters of a query that are searched for, which bounds the work for an anonymous request.
const QUERY_CHARS_MAX: usize = 64;

/// The weight of a term in the title, and in the keywords.
const TITLE_WEIGHT: u32 = 6;
const KEYWORD_WEIGHT: u32 = 8;
/// Each occurrence in the text weighs 1, up to this maximum.
const TEXT_WEIGHT_MAX: u32 = 4;

/// The parts of a question that say nothing about its subject.
const CHINESE_STOP_WORDS: [&str; 8] = ["怎么办", "怎么", "怎样", "如何", "为什么", "请问", "我的", "可以"];
const ENGLISH_STOP_WORDS: &str =
    "a an and are can did do does for how i if in is it me my of on or the to was what when where why with you your";

/// The weight of each term of an article.
#[derive(Debug)]
pub(super) struct Index(BTreeMap<String, u32>);

impl Index {
    pub(super) fn new(title: &str, keywords: &str, text: &str) -> Self {
        let mut weights = BTreeMap::<String, u32>::new();
        for term in terms(text, true) {
            let weight = weights.entry(term).or_default();
            *weight = TEXT_WEIGHT_MAX.min(*weight + 1);
        }
        for (field, weight) in [(title, TITLE_WEIGHT), (keywords, KEYWORD_WEIGHT)] {
            for term in BTreeSet::from_iter(terms(field, true)) {
                *weights.entry(term).or_default() += weight;
            }
        }
        Self(weights)
    }
}

/// Returns the terms to search for.
pub(super) fn query_terms(query: &str) -> BTreeSet<String> {
    let query: String = query.chars().take(QUERY_CHARS_MAX).collect();
    let query = CHINESE_STOP_WORDS.into_iter().fold(query, |query, word| query.replace(word, " "));
    terms(&query, false).into_iter().collect()
}

/// Returns the score of each article, which is zero without a match. A term counts more the fewer articles have it.
pub(super) fn scores(articles: &[&Index], terms: &BTreeSet<String>) -> Vec<u32> {
    let mut scores = vec![0; articles.len()];
    for term in terms {
        let matches = articles.iter().filter(|index| index.0.contains_key(term)).count();
        let Some(ratio) = (2 * articles.len()).checked_div(matches) else { continue };
        for (score, index) in scores.iter_mut().zip(articles) {
            *score += index.0.get(term).map_or(0, |weight| weight * ratio.ilog2());
        }
    }
    scores
}

/// Splits a text into terms. A Chinese character is a term of its own if it stands alone, or if `with_characters`.
fn terms(text: &str, with_characters: bool) -> Vec<String> {
    let is_chinese = |character: char| ('\u{3400}'..='\u{9fff}').contains(&character);
    let characters: Vec<char> = text.chars().map(normalize).collect();
    let is_same_run = |left: &char, right: &char| {
        (is_chinese(*left) && is_chinese(*right)) || (left.is_ascii_alphanumeric() && right.is_ascii_alphanumeric())
    };
    let mut terms = Vec::new();
    for run in characters.chunk_by(is_same_run) {
        if is_chinese(run[0]) {
            terms.extend(run.windows(2).map(|pair| pair.iter().collect::<String>()));
            if with_characters || run.len() == 1 {
                terms.extend(run.iter().map(char::to_string));
            }
        } else if run[0].is_ascii_alphanumeric() {
            let word: String = run.iter().collect();
            if !ENGLISH_STOP_WORDS.split(' ').any(|stop_word| stop_word == word) {
                terms.push(stem(&word).to_owned());
            }
        }
    }
    terms
}

/// Converts a full-width form, which Chinese keyboards produce, to ASCII, and a letter to lowercase.
fn normalize(character: char) -> char {
    let narrow = match character {
        '！'..='～' => char::from_u32(u32::from(character) - 0xfee0).unwrap_or(character),
        _ => character,
    };
    narrow.to_ascii_lowercase()
}

/// Removes a common ending, so that `close`, `closes`, `closed` and `closing` are one term.
fn stem(word: &str) -> &str {
    let mut stems = ["ing", "ed", "es", "s", "e"].into_iter().filter_map(|ending| word.strip_suffix(ending));
    stems.find(|stem| stem.len() >= 3).unwrap_or(word)
}
