//! Recognizes random identifiers that consist of letters, or that contain separators, as base64 does.

/// A shorter text cannot be told from an abbreviation.
const LETTERS_MIN: usize = 8;
/// No common word has so many consonants in a row.
const CONSONANTS_MIN: usize = 6;
/// In random text of both cases, about 15% of the characters look like syllables, and in `getUserById` 55%.
const SYLLABLES_PERCENT_MAX: usize = 45;
const SYLLABLE_LETTERS_MIN: usize = 3;

/// Replaces each random identifier in `name` by a digit.
pub(super) fn without_random_text(name: &[u8]) -> Vec<u8> {
    let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/=_-".contains(byte);
    let mut result = Vec::with_capacity(name.len());
    for part in name.chunk_by(|a, b| is_base64(a) && is_base64(b)) {
        let (words, rest) = part.split_at(leading_words(part));
        let mut keep = |text: &[u8]| {
            for word in text.chunk_by(|a, b| a.is_ascii_alphabetic() && b.is_ascii_alphabetic()) {
                result.extend_from_slice(if is_unspeakable(word) { b"0" } else { word });
            }
        };
        keep(words);
        keep(if has_random_case(rest) { b"0" } else { rest });
    }
    result
}

/// The length of words such as `sess_` or `/api/users/` at the start of `text`.
fn leading_words(text: &[u8]) -> usize {
    let slash = usize::from(text.starts_with(b"/"));
    let parts = text[slash..].split_inclusive(|byte| b"/=_-".contains(byte));
    let is_word = |part: &&[u8]| {
        let last = part.split_last();
        last.is_some_and(|(last, word)| !last.is_ascii_alphanumeric() && is_syllable(word))
    };
    match parts.take_while(is_word).map(<[u8]>::len).sum() {
        // One base64 text in 64 begins with a slash.
        0 => 0,
        length => slash + length,
    }
}

fn is_vowel(letter: &u8) -> bool {
    b"aeiouy".contains(letter)
}

fn is_syllable(text: &[u8]) -> bool {
    text.len() >= SYLLABLE_LETTERS_MIN
        && text.iter().all(u8::is_ascii_lowercase)
        && text.iter().any(is_vowel)
}

fn has_random_case(text: &[u8]) -> bool {
    let changes_case = |pair: &[u8]| matches!(pair, [b'a'..=b'z', b'A'..=b'Z']);
    if text.len() < LETTERS_MIN || !text.windows(2).any(changes_case) && !text.ends_with(b"=") {
        return false;
    }
    let runs = text.chunk_by(|a, b| a.is_ascii_lowercase() && b.is_ascii_lowercase());
    let in_syllables: usize = runs.filter(|run| is_syllable(run)).map(<[u8]>::len).sum();
    // The number in `userId_1234567` says nothing about its letters.
    let number = text.iter().rev().take_while(|byte| byte.is_ascii_digit());
    in_syllables * 100 < (text.len() - number.count()) * SYLLABLES_PERCENT_MAX
}

fn is_unspeakable(word: &[u8]) -> bool {
    word.len() >= LETTERS_MIN
        && word.iter().all(u8::is_ascii_lowercase)
        && word.split(is_vowel).any(|run| run.len() >= CONSONANTS_MIN)
}
