//! Finds the patterns of all keys in one trace, or in two that are compared.
//!
//! Unlike the patterns of a sample, these keep rare words, because a test suite may have a single key of a kind. A word becomes `*`
//! only if it varies as data does: there are many in its place, or each of the two traces has its own.

mod random_names;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::compound::{IPV6_GROUPS, without_compound_ids, without_texts};
use super::random_text::without_random_text;
use super::{
    COMMON_WORD_IN, NAME_BYTES_MAX, PATTERNS_MAX, WORDS_MAX, first_word, masked, without_addresses,
};
use crate::numbered_keys::Keys;
use cachebench_model::usage::personal;
use random_names::{has_letters, has_name};

/// So many keys that differ only in a word, and are used alike, are one kind of key, such as pages with their slugs.
const SLUGS_MIN: usize = 4;
/// The same for words with hyphens.
const HYPHENATED_SLUGS_MIN: usize = 2;
/// If each trace has so many prefixes of its own, they are random. Fewer have probably been renamed.
const RANDOM_PREFIXES_MIN: usize = 3;
/// An id that cannot be guessed has at least so many letters, and few words do.
const ID_LETTERS_MIN: usize = 16;
/// Words that more keys share name a kind of key, even if they look like a person's name.
const KEYS_OF_PERSON_MAX: usize = 50;
/// A shorter word, such as the `v` of a version, follows different kinds of keys alike.
const KIND_LETTERS_MIN: usize = 3;
/// Words that follow more parts than this are not examined.
const PARTS_MAX: usize = 16;
/// Further patterns are shortened to their first word.
const DETAILED_MAX: usize = 3 * PATTERNS_MAX;
/// Random names have an outline each, so only the first ones are kept.
const OUTLINES_MAX: usize = 4096;
/// The start of the names that Django gives its keys by default, with the version of the cache.
const DJANGO: &str = ":*:";
/// The pattern of the keys that fit no other.
const ANY: &str = "*";

/// Collects the names of the keys.
#[derive(Debug, Default)]
pub(crate) struct KeyNames {
    /// The indices in `keys`. A name has one for all databases.
    numbers: Keys,
    keys: Vec<Key>,
    shapes: Shapes,
    /// The arguments of KEYS and SCAN.
    globs: Shapes,
    django_versions: BTreeSet<Vec<u8>>,
    /// The shape for each [`outline`] so far. Finding a shape takes long, and most names differ only in their digits.
    outlines: foldhash::HashMap<Vec<u8>, usize>,
}

/// The pattern of each key.
#[derive(Debug, Default)]
pub(crate) struct Patterns {
    /// The indices in `keys`. A name has one for all databases.
    numbers: Keys,
    keys: Vec<Key>,
    names: Vec<String>,
    /// For each pattern, whether most of its keys occur in only one trace.
    has_random_keys: Vec<bool>,
    of_shapes: Vec<usize>,
    /// The pattern for the parts of each glob.
    globs: HashMap<Vec<String>, String>,
}

#[derive(Debug)]
struct Key {
    /// The index of the key's shape, and later of its pattern.
    index: usize,
    /// Which of the traces have the key.
    traces: [bool; 2],
}

/// The keys whose names are equal apart from the identifiers that are known so far.
#[derive(Debug, Clone, Default)]
struct Shape {
    /// The first part is [`DJANGO`] or empty. Each other part begins with its separators.
    parts: Vec<String>,
    /// The number of keys in each trace.
    keys: [usize; 2],
    /// A bit for each command with which a key was first used.
    commands: u64,
    /// A bit for each length of a name. Names whose identifiers are numbers have none, because no word is mistaken for them.
    /// Those with a text have all, because a text can be any word.
    lengths: u64,
}

impl Shape {
    /// The shape without any keys for a name that consists of `start` and `rest`.
    fn of(start: &str, rest: &[u8], length: usize) -> Self {
        let short = without_texts(rest);
        // A text of one digit becomes another digit.
        let is_unchanged = short.len() == rest.len()
            && short
                .iter()
                .zip(rest)
                .all(|(new, old)| new == old || old.is_ascii_digit());
        let pattern = of_name(&short);
        let letters = |text: &[u8]| text.iter().filter(|one| one.is_ascii_alphabetic()).count();
        let has_only_numbers = pattern.ends_with('*')
            && letters(pattern.as_bytes()) == letters(rest)
            && !pattern.trim_end_matches('*').ends_with(char::is_alphabetic);
        Self {
            parts: std::iter::once(start.to_owned())
                .chain(parts(&pattern))
                .collect(),
            lengths: match is_unchanged {
                true => u64::from(!has_only_numbers) << (length % 64),
                false => u64::MAX,
            },
            ..Self::default()
        }
    }
}

/// A name with zeros for its digits, followed by `length`. `None` if the values of digits can matter: in `%40` or an IPv6 address.
fn outline(name: &[u8], length: u8) -> Option<Vec<u8>> {
    let (mut outline, mut colons) = (Vec::with_capacity(name.len() + 1), 0);
    for &byte in name {
        colons += usize::from(byte == b':');
        if byte == b'%' || byte == b':' && outline.ends_with(b":") || colons + 1 == IPV6_GROUPS {
            return None;
        }
        outline.push(if byte.is_ascii_digit() { b'0' } else { byte });
    }
    outline.push(length);
    (name.len() <= NAME_BYTES_MAX).then_some(outline)
}

#[derive(Debug, Default)]
struct Shapes {
    all: Vec<Shape>,
    indices: HashMap<Vec<String>, usize>,
}

impl Shapes {
    fn add(&mut self, shape: Shape) -> usize {
        let Some(&index) = self.indices.get(&shape.parts) else {
            self.indices.insert(shape.parts.clone(), self.all.len());
            self.all.push(shape);
            return self.all.len() - 1;
        };
        let known = &mut self.all[index];
        known.keys = [0, 1].map(|trace| known.keys[trace] + shape.keys[trace]);
        known.commands |= shape.commands;
        known.lengths |= shape.lengths;
        index
    }
}

impl KeyNames {
    /// Notes that `command` has used the key `name` in the first or the second trace. Its pattern is that of `seen_as`.
    pub(crate) fn add(&mut self, name: &[u8], seen_as: &[u8], command: &str, is_second: bool) {
        let trace = usize::from(is_second);
        if let Some(Key { index, traces }) =
            self.keys.get_mut(self.numbers.number(0, name) as usize)
        {
            self.shapes.all[*index].keys[trace] += usize::from(!traces[trace]);
            traces[trace] = true;
            return;
        }
        let key = Key {
            index: self.add_new((name.len(), seen_as), command, is_second),
            traces: [!is_second, is_second],
        };
        self.keys.push(key);
    }

    /// Notes a key of a further baseline. It adds nothing to a shape that the first one has, because the rules count the keys of one run.
    pub(crate) fn add_further(&mut self, name: &[u8], seen_as: &[u8], command: &str) {
        if self.numbers.number(0, name) as usize == self.keys.len() {
            let index = self.add_new((name.len(), seen_as), command, false);
            let [first, second] = &mut self.shapes.all[index].keys;
            *first -= usize::from(*first + *second > 1);
            self.keys.push(Key {
                index,
                traces: [false; 2],
            });
        }
    }

    /// Counts a key whose name has this `length`, without keeping the name. Returns the index of its shape.
    pub(crate) fn add_new(
        &mut self,
        (length, seen_as): (usize, &[u8]),
        command: &str,
        is_second: bool,
    ) -> usize {
        let (version, rest) = split_django_version(seen_as);
        if let Some(version) = version.filter(|_| self.django_versions.len() < 2) {
            self.django_versions.insert(version.to_vec());
        }
        let outline = outline(seen_as, (length % 64) as u8);
        let known = outline
            .as_ref()
            .and_then(|one| self.outlines.get(one))
            .copied();
        let index = known.unwrap_or_else(|| {
            let index = self
                .shapes
                .add(Shape::of(version.map_or("", |_| DJANGO), rest, length));
            self.outlines.extend(
                outline
                    .filter(|_| self.outlines.len() < OUTLINES_MAX)
                    .zip(Some(index)),
            );
            index
        });
        let shape = &mut self.shapes.all[index];
        shape.keys[usize::from(is_second)] += 1;
        shape.commands |= 1 << (xxhash_rust::xxh3::xxh3_64(command.as_bytes()) % 64);
        index
    }

    /// Notes an argument of KEYS or SCAN in the first or the second trace.
    pub(crate) fn add_glob(&mut self, glob: &[u8], is_second: bool) {
        let index = self.globs.add(Shape::of_glob(glob));
        self.globs.all[index].keys[usize::from(is_second)] = 1;
    }

    pub(crate) fn patterns(self) -> Patterns {
        let (mut keys, mut shapes, globs) = (self.keys, self.shapes.all, self.globs.all);
        let random = random_names::find(shapes.iter().chain(&globs));
        let unmasked: HashSet<String> = shapes
            .iter()
            .filter(|_| !globs.is_empty())
            .flat_map(Shape::words)
            .filter(|word| has_letters(word))
            .map(str::to_owned)
            .collect();
        let mut data = HashSet::new();
        let mut merged_into: Vec<usize> = (0..shapes.len()).collect();
        for place in 1..=PARTS_MAX {
            let has_strays = (place == 1 || place == PARTS_MAX) && adopt_strays(&mut shapes);
            if !mask_data(&mut shapes, place, &random, &mut data) && !has_strays {
                continue;
            }
            let mut merged = Shapes::default();
            let indices: Vec<usize> = shapes.into_iter().map(|one| merged.add(one)).collect();
            merged_into.iter_mut().for_each(|one| *one = indices[*one]);
            shapes = merged.all;
        }
        let django = match Vec::from_iter(&self.django_versions)[..] {
            [only] => format!(":{}:", only.escape_ascii()),
            _ => DJANGO.to_owned(),
        };
        let of_shapes = names(&shapes, &django, &data);
        let all: BTreeSet<&str> = of_shapes.iter().map(String::as_str).chain([ANY]).collect();
        let names: Vec<String> = all.into_iter().map(str::to_owned).collect();
        let index = |name: &String| names.binary_search(name).unwrap_or_default();
        let indices: Vec<usize> = of_shapes.iter().map(index).collect();
        let mut in_traces = vec![[0_usize; 3]; names.len()];
        for Key {
            index,
            traces: [first, second],
        } in &mut keys
        {
            *index = indices[merged_into[*index]];
            let counts = in_traces[*index].iter_mut();
            let has_key = [*first, *second, *first && *second];
            counts
                .zip(has_key)
                .for_each(|(count, has)| *count += usize::from(has));
        }
        let is_random = |[first, second, both]: [usize; 3]| both * 2 < first.min(second);
        Patterns {
            numbers: self.numbers,
            keys,
            names,
            globs: mask_globs(globs, (&unmasked, &shapes), &random),
            of_shapes: merged_into.iter().map(|one| indices[*one]).collect(),
            has_random_keys: in_traces.into_iter().map(is_random).collect(),
        }
    }
}

impl Patterns {
    /// Takes over the result of an analysis: for each of its `keys`, an index in `names`.
    pub(crate) fn of_keys(keys: &Keys, indices: &[u32], names: &[String]) -> Self {
        let mut patterns = Self {
            names: names.to_vec(),
            ..Self::default()
        };
        for (key, index) in (0..).zip(indices) {
            if patterns.numbers.number(0, keys.name(key)) as usize == patterns.keys() {
                patterns.keys.push(Key {
                    index: *index as usize,
                    traces: [true, false],
                });
            }
        }
        patterns
    }

    /// Gives keys the patterns that are `known` from an analysis of the same log.
    pub(crate) fn adopt<'a>(&mut self, known: impl Fn(&[u8]) -> Option<&'a str>) {
        let indices: foldhash::HashMap<String, usize> =
            self.names.iter().cloned().zip(0..).collect();
        let mut added = BTreeMap::<&str, Vec<&mut Key>>::new();
        for (number, key) in (0..).zip(&mut self.keys) {
            match known(self.numbers.name(number))
                .map(|pattern| indices.get(pattern).ok_or(pattern))
            {
                Some(Ok(index)) => key.index = *index,
                Some(Err(pattern)) => added.entry(pattern).or_default().push(key),
                None => {}
            }
        }
        for (pattern, keys) in added {
            keys.into_iter()
                .for_each(|key| key.index = self.names.len());
            self.names.push(pattern.to_owned());
        }
    }

    /// The number of the key `name`, and the index of its pattern. Names that were not collected get the number [`Self::keys`].
    pub(crate) fn of(&self, name: &[u8]) -> (usize, usize) {
        let any = || self.names.iter().position(|one| one == ANY);
        match self.numbers.find(0, name) {
            Some(number) => (number as usize, self.keys[number as usize].index),
            None => (self.keys(), any().unwrap_or_default()),
        }
    }

    /// The index of the pattern for a result of [`KeyNames::add_new`].
    pub(crate) fn of_shape(&self, shape: usize) -> usize {
        self.of_shapes[shape]
    }

    /// The pattern of an argument of [`KeyNames::add_glob`].
    pub(crate) fn of_glob(&self, glob: &[u8]) -> String {
        let pattern = self.globs.get(&Shape::of_glob(glob).parts);
        pattern.map_or(ANY, String::as_str).to_owned()
    }

    pub(crate) fn keys(&self) -> usize {
        self.keys.len()
    }

    pub(crate) fn names(&self) -> &[String] {
        &self.names
    }

    /// Whether most keys of a pattern occur in only one of the two traces.
    pub(crate) fn has_random_keys(&self, pattern: usize) -> bool {
        self.has_random_keys.get(pattern) == Some(&true)
    }
}

/// Finds the pattern of each key from the names alone, as a sample or an RDB file gives them.
pub(super) fn of_names(names: &[Vec<u8>]) -> Vec<String> {
    let mut collected = KeyNames::default();
    for name in names {
        collected.add(name, name, "", false);
    }
    let patterns = collected.patterns();
    let of = |name: &Vec<u8>| {
        let pattern = &patterns.names[patterns.of(name).1];
        let is_cut = name.len() > NAME_BYTES_MAX && !pattern.ends_with('*');
        format!("{pattern}{}", if is_cut { ANY } else { "" })
    };
    names.iter().map(of).collect()
}

/// The pattern of a name by itself, with all its words.
pub(super) fn of_name(name: &[u8]) -> String {
    match name.len() > NAME_BYTES_MAX {
        true => masked(&without_random_text(
            masked(name).replace('*', "0").as_bytes(),
        )),
        false => {
            let name = without_addresses(&without_compound_ids(name), false);
            masked(&without_random_text(&name))
        }
    }
}

/// Hides in `globs` the `random` names, and the words that the keys had `before` their data was masked and lack `after` it.
fn mask_globs(
    globs: Vec<Shape>,
    (before, after): (&HashSet<String>, &[Shape]),
    random: &HashSet<String>,
) -> HashMap<Vec<String>, String> {
    let kept: HashSet<&str> = after.iter().flat_map(Shape::words).collect();
    let data = before
        .iter()
        .map(String::as_str)
        .filter(|word| !kept.contains(word));
    let data: HashSet<&str> = data.chain(random.iter().map(String::as_str)).collect();
    let masked = globs.into_iter().map(|mut glob| {
        let parts = glob.parts.clone();
        for place in 1..parts.len() {
            if !kept.contains(glob.word(place)) && has_name(glob.word(place), &data) {
                glob.mask(place);
            }
        }
        let text = personal::without_names(&personal::without_values(&glob.text()), &|_| false);
        (parts, personal::without_unknown_names(&text, false))
    });
    masked.collect()
}

pub(super) fn split_django_version(name: &[u8]) -> (Option<&[u8]>, &[u8]) {
    let mut parts = name.splitn(3, |byte| *byte == b':');
    match (parts.next(), parts.next(), parts.next()) {
        (Some([]), Some(version), Some(rest))
            if (1..10).contains(&version.len()) && version.iter().all(u8::is_ascii_digit) =>
        {
            (Some(version), rest)
        }
        _ => (None, name),
    }
}

/// Splits a pattern before its strongest separators. Weaker ones belong to the parts, as the hyphens in `page:about-us`.
fn parts(pattern: &str) -> Vec<String> {
    let all = [":|{}", "/", ".", "_", "-"].into_iter();
    let mut present = all.filter(|separators| pattern.contains(|one| separators.contains(one)));
    let separators = present.next().unwrap_or_default();
    let most = if separators == "-" { 2 } else { PARTS_MAX };
    let mut parts = vec![String::new()];
    let mut has_text = false;
    for character in pattern.chars() {
        // Behind a namespace, a path begins with the kind of its key, as in `shop:profile/ann`.
        let is_kind = |part: &String| {
            part.strip_prefix(':').is_some_and(|word| {
                word.len() > 2
                    && word
                        .bytes()
                        .all(|byte| byte.is_ascii_lowercase() || byte == b'_')
            })
        };
        let is_separator =
            separators.contains(character) || character == '/' && parts.last().is_some_and(is_kind);
        if is_separator && has_text && parts.len() < most {
            parts.push(String::new());
        }
        has_text = !is_separator;
        if let Some(part) = parts.last_mut() {
            part.push(character);
        }
    }
    parts
}

/// Splits a part into its separators and its text.
fn split_part(part: &str) -> (&str, &str) {
    let first = part.chars().next().filter(|one| "/._-".contains(*one));
    let text = part.trim_start_matches(|one| first.map_or(":|{}".contains(one), |is| is == one));
    part.split_at(part.len() - text.len())
}

impl Shape {
    /// The shape of an argument of KEYS, in which `*` stays.
    fn of_glob(glob: &[u8]) -> Self {
        let digit_for_star = |byte: &u8| if *byte == b'*' { b'0' } else { *byte };
        let glob: Vec<u8> = glob
            .iter()
            .take(NAME_BYTES_MAX)
            .map(digit_for_star)
            .collect();
        Self::of("", &glob, glob.len())
    }

    /// The pattern without Django's start.
    fn text(&self) -> String {
        let mut text = String::new();
        for (separators, word) in self.parts.iter().skip(1).map(|part| split_part(part)) {
            let repeats_wildcard = word == ANY && text.ends_with('*');
            if !repeats_wildcard || separators.contains(['{', '}']) {
                text.extend([separators, word]);
            }
        }
        text
    }

    fn mask(&mut self, place: usize) {
        self.parts[place] = format!("{}*", split_part(&self.parts[place]).0);
    }

    fn words(&self) -> impl Iterator<Item = &str> {
        (1..self.parts.len()).map(|place| self.word(place))
    }

    fn word(&self, place: usize) -> &str {
        split_part(&self.parts[place]).1
    }

    /// The key among `ends` to which only the other trace appends something, as in `search:red` and `search:red:17`.
    fn extends<'a>(&self, ends: &HashMap<&str, &'a Self>, place: usize) -> Option<&'a Self> {
        let end = *ends.get(self.word(place))?;
        let is_apart = (0..2).all(|trace| self.keys[trace] == 0 || end.keys[trace] == 0);
        is_apart.then_some(end)
    }

    fn most_keys(&self) -> usize {
        self.keys[0].max(self.keys[1])
    }
}

/// An identifier of an unknown form can contain a word by chance. Its key then has a shape of its own in one trace, and is given the
/// shape of the others: one that matches its name and its first command. That shape must also have names of the same length,
/// or have no fixed length and match such single keys in both traces. Words that the other trace has too are not there by chance.
fn adopt_strays(shapes: &mut [Shape]) -> bool {
    let has_ids = |one: &&Shape| one.keys[0].min(one.keys[1]) > 1 && one.lengths != 0;
    let homes = shapes.iter().filter(has_ids).take(DETAILED_MAX);
    let mut homes: Vec<_> = homes.map(|one| (one.parts.concat(), one.clone())).collect();
    homes.retain(|(pattern, _)| pattern.contains(char::is_alphabetic));
    homes.sort_by_key(|(pattern, _)| std::cmp::Reverse(pattern.len()));
    let words_of_trace = [0, 1].map(|trace| {
        let own = shapes
            .iter()
            .filter(|one| one.keys[trace] > 0 && !homes.is_empty());
        own.flat_map(|one| &one.parts)
            .flat_map(|part| letter_runs(part))
            .map(str::to_owned)
            .collect::<HashSet<_>>()
    });
    let (mut strays, mut in_traces) = (Vec::new(), vec![[false; 2]; homes.len()]);
    for shape in shapes
        .iter_mut()
        .filter(|one| one.keys[0] + one.keys[1] == 1)
    {
        let name = shape.parts.concat();
        let found = homes.iter().position(|(pattern, home)| {
            home.commands & shape.commands != 0
                && describes(pattern, &name)
                && !has_known_words(&name, pattern, &words_of_trace[shape.keys[0]])
        });
        if let Some(home) = found {
            in_traces[home][shape.keys[1]] = true;
            strays.push((shape, home));
        }
    }
    strays.retain(|(shape, home)| {
        let lengths = homes[*home].1.lengths;
        in_traces[*home] == [true; 2] && (!lengths.is_power_of_two() || shape.lengths == 0)
            || lengths & shape.lengths != 0
    });
    for (shape, home) in &mut strays {
        shape.parts.clone_from(&homes[*home].1.parts);
    }
    !strays.is_empty()
}

fn letter_runs(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphabetic())
        .filter(|run| !run.is_empty())
}

/// Whether `name` has words beyond those of `pattern`, and all are `known`. Up to three letters can be the same by chance.
fn has_known_words(name: &str, pattern: &str, known: &HashSet<String>) -> bool {
    let own = || letter_runs(name).filter(|word| letter_runs(pattern).all(|other| other != *word));
    own().any(|word| word.len() > 2)
        && own().map(str::len).sum::<usize>() > 3
        && own().all(|word| known.contains(word))
}

fn describes(pattern: &str, name: &str) -> bool {
    let mut pieces = pattern.split('*');
    let ends = pieces.next().zip(pieces.next_back());
    let middle = ends.and_then(|(start, end)| name.strip_prefix(start)?.strip_suffix(end));
    let rest =
        middle.and_then(|all| pieces.try_fold(all, |rest, one| Some(rest.split_once(one)?.1)));
    rest.is_some()
}

/// Replaces the words at `place` that are data by `*`, and adds them to `masked`. Returns whether there were any.
fn mask_data(
    shapes: &mut [Shape],
    place: usize,
    random: &HashSet<String>,
    masked: &mut HashSet<String>,
) -> bool {
    let mut by_start = BTreeMap::<&[String], Vec<usize>>::new();
    for (index, shape) in shapes.iter().enumerate() {
        if shape.parts.len() > place && !shape.word(place).is_empty() {
            let start = &shape.parts[..place];
            by_start.entry(start).or_default().push(index);
        }
    }
    let data = by_start.values().flat_map(|indices| {
        let siblings = Siblings::of(shapes, indices, place);
        let is_data = move |index: &usize| {
            let shape = &siblings.shapes[*index];
            let word = shape.word(place);
            random.contains(word)
                || personal::is_owner(shape.word(place - 1), word)
                || siblings.is_data(shape)
        };
        indices.iter().copied().filter(is_data)
    });
    let data: Vec<usize> = data.collect();
    for index in &data {
        masked.insert(shapes[*index].word(place).to_owned());
        shapes[*index].mask(place);
    }
    !data.is_empty()
}

/// Shapes are alike if they have the same parts after a word. For a single key, those may be random too, so their number and the key's
/// first command count instead.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Likeness<'a> {
    SingleKey { parts: usize, commands: u64 },
    Rest(&'a [String]),
}

/// The words of shapes that are alike.
#[derive(Default)]
struct Words<'a> {
    all: BTreeSet<&'a str>,
    /// How many of them only the first trace has, and only the second.
    in_one_trace: [usize; 2],
    has_hyphen: bool,
}

/// The shapes that are equal up to a place.
#[derive(Default)]
struct Siblings<'a> {
    shapes: &'a [Shape],
    place: usize,
    keys: usize,
    /// Which traces have each word, and whether it has at most one key of each shape.
    words: HashMap<&'a str, ([bool; 2], bool)>,
    /// The single keys that end with their word.
    ends: HashMap<&'a str, &'a Shape>,
    alike: BTreeMap<Likeness<'a>, Words<'a>>,
    /// The shapes with `*` in this place.
    wildcards: Vec<&'a Shape>,
    /// Whether the words name kinds of keys, as in `rq:job:*` and `rq:queues`.
    is_namespace: bool,
    /// Whether each trace has words in this place, and they share none.
    is_replaced: bool,
    /// The words that have the same keys as several others, as the users in `ann:cart` and `bob:cart`.
    owners: HashSet<&'a str>,
}

impl<'a> Siblings<'a> {
    fn of(shapes: &'a [Shape], indices: &[usize], place: usize) -> Self {
        let all = || indices.iter().map(|index| &shapes[*index]);
        let ends = all().filter(|shape| shape.parts.len() == place + 1 && shape.most_keys() == 1);
        let ends: HashMap<&str, &Shape> = ends.map(|shape| (shape.word(place), shape)).collect();
        let is_named =
            |shape: &&Shape| shape.word(place) != ANY && shape.extends(&ends, place).is_none();
        let named = || all().filter(is_named);
        let has_identifier = |shape: &Shape| {
            let mut later = place + 1..shape.parts.len();
            later.any(|place| shape.word(place) == ANY) || shape.most_keys() > SLUGS_MIN
        };
        let mut siblings = Self {
            shapes,
            place,
            keys: all().map(Shape::most_keys).sum(),
            ends: ends.clone(),
            wildcards: all().filter(|shape| shape.word(place) == ANY).collect(),
            is_namespace: named().any(has_identifier),
            ..Self::default()
        };
        for shape in named() {
            let word = siblings.words.entry(shape.word(place));
            let (traces, is_single) = word.or_insert(([false; 2], true));
            *traces = [0, 1].map(|trace| traces[trace] || shape.keys[trace] > 0);
            *is_single &= shape.most_keys() == 1;
        }
        for shape in named() {
            let (word, likeness) = (shape.word(place), siblings.likeness(shape));
            let only_trace = siblings.only_trace(shape);
            let words = siblings.alike.entry(likeness).or_default();
            words.has_hyphen |= word.contains('-');
            if let (true, Some(trace)) = (words.all.insert(word), only_trace) {
                words.in_one_trace[trace] += 1;
            }
        }
        let has = |wanted: [bool; 2]| siblings.words.values().any(|(traces, _)| *traces == wanted);
        siblings.is_replaced = siblings.wildcards.is_empty()
            && has([true, false])
            && has([false, true])
            && !has([true; 2]);
        // The first words of different kinds of keys have nothing to do with each other, so one with ids says nothing about the rest.
        if place == 1 || !siblings.is_namespace {
            let kinds = named().filter(|shape| has_identifier(shape));
            let kinds: HashSet<&str> = kinds.map(|shape| shape.word(place)).collect();
            siblings.owners = owners(
                named().filter(|shape| !kinds.contains(shape.word(place))),
                place,
            );
        }
        siblings.owners.extend(tenants(named(), place));
        siblings
    }

    fn only_trace(&self, shape: &Shape) -> Option<usize> {
        let ([first, second], _) = self.words.get(shape.word(self.place))?;
        (first != second).then_some(usize::from(*second))
    }

    fn likeness(&self, shape: &'a Shape) -> Likeness<'a> {
        match self.words.get(shape.word(self.place)) {
            Some((_, true)) => Likeness::SingleKey {
                parts: shape.parts.len(),
                commands: shape.commands,
            },
            _ => Likeness::Rest(&shape.parts[self.place + 1..]),
        }
    }

    fn is_data(&self, shape: &'a Shape) -> bool {
        let shape = shape.extends(&self.ends, self.place).unwrap_or(shape);
        let likeness = self.likeness(shape);
        let Some(words) = self.alike.get(&likeness) else {
            return false;
        };
        if shape.word(self.place) == ANY {
            return false;
        }
        if self.owners.contains(shape.word(self.place)) {
            return true;
        }
        let (count, is_first) = (words.all.len(), self.place == 1);
        let random = match self.only_trace(shape) {
            Some(_) => words.in_one_trace[0].min(words.in_one_trace[1]),
            None => 0,
        };
        if let Likeness::Rest(rest) = likeness {
            let has_word = rest.iter().any(|part| split_part(part).1 != ANY);
            let is_rare = shape.most_keys() * COMMON_WORD_IN < self.keys;
            let most = if has_word { WORDS_MAX } else { PATTERNS_MAX };
            // The id of a session with several keys can look like a word by chance, but is long, and stands among other ids.
            let word = shape.word(self.place);
            let is_id = word.len() >= ID_LETTERS_MIN
                && word.bytes().all(|byte| byte.is_ascii_alphabetic())
                && !is_first
                && self.wildcards.iter().any(|one| one.lengths != 0);
            // Where names are drawn from a list, some are in both traces by chance.
            let [gone, new] = words.in_one_trace;
            let is_among_random = gone.min(new) >= RANDOM_PREFIXES_MIN.max(count - gone - new)
                && (has_word || !is_first);
            return count > most && is_rare
                || random >= RANDOM_PREFIXES_MIN
                || is_id
                || is_among_random
                || self.is_replaced && !is_first && random > 1;
        }
        let used_alike = |one: &&&Shape| {
            one.parts.len() == shape.parts.len() && one.commands & shape.commands != 0
        };
        let mut wildcards = self.wildcards.iter().filter(used_alike).peekable();
        let fits_wildcards = self.wildcards.is_empty() || wildcards.peek().is_some();
        // The word after an id names a kind of key, as in `user:7:cart` and `shop:1:profile:ann`.
        let follows_identifier = !is_first && shape.word(self.place - 1) == ANY;
        let slugs_min = match words.has_hyphen {
            true => HYPHENATED_SLUGS_MIN,
            false => SLUGS_MIN,
        };
        let may_be_slug = !is_first && !self.is_namespace && !follows_identifier && fits_wildcards;
        count > WORDS_MAX
            || may_be_slug && (count >= slugs_min || self.is_replaced)
            || random >= if is_first { RANDOM_PREFIXES_MIN } else { 1 }
            // A random identifier can look like a word by chance, but has the length of the others.
            || wildcards.any(|one| one.lengths & shape.lengths != 0)
    }
}

/// The words at `place` of single keys that go on with the same words.
fn owners<'a>(shapes: impl Iterator<Item = &'a Shape>, place: usize) -> HashSet<&'a str> {
    let mut by_rest = HashMap::<_, Vec<&str>>::new();
    for shape in
        shapes.filter(|shape| shape.most_keys() == 1 && shape.words().skip(place).any(has_letters))
    {
        by_rest
            .entry(&shape.parts[place + 1..])
            .or_default()
            .push(shape.word(place));
    }
    by_rest.retain(|_, words| words.len() >= SLUGS_MIN);
    by_rest.into_values().flatten().collect()
}

/// The words at `place` that may be names, and that go on with the same kind of key as another such word of their trace, as in
/// `acme:invoice:*` and `globex:invoice:*`.
fn tenants<'a>(shapes: impl Iterator<Item = &'a Shape>, place: usize) -> HashSet<&'a str> {
    let mut by_kind = HashMap::<(usize, &str), HashSet<&str>>::new();
    for shape in shapes.filter(|shape| shape.parts.len() > place + 1) {
        let kind = shape.word(place + 1);
        let letters = kind.chars().filter(char::is_ascii_alphabetic).count();
        if letters < KIND_LETTERS_MIN || !personal::has_unknown_word(shape.word(place)) {
            continue;
        }
        for trace in (0..2).filter(|trace| shape.keys[*trace] > 0) {
            let words = by_kind.entry((trace, kind)).or_default();
            words.insert(shape.word(place));
        }
    }
    by_kind.retain(|_, words| words.len() > 1);
    by_kind.into_values().flatten().collect()
}

/// The pattern of each shape. A word that is `data` in other keys is hidden at the end of a single key too.
fn names(shapes: &[Shape], django: &str, data: &HashSet<String>) -> Vec<String> {
    let name = |shape: &Shape, is_short: bool| {
        let text = personal::without_values(&shape.text());
        let is_data = |part: &str| {
            shape.most_keys() == 1
                && text.ends_with(part)
                && !part.contains('*')
                && data.contains(part)
        };
        let rest = match shape.most_keys() > KEYS_OF_PERSON_MAX {
            true => text,
            false => personal::without_unknown_names(
                &personal::without_names(&text, &is_data),
                shape.most_keys() == 1,
            ),
        };
        let is_django = shape.parts.first().is_some_and(|start| start == DJANGO);
        let rest = if is_short { first_word(&rest) } else { rest };
        format!("{}{rest}", if is_django { django } else { "" })
    };
    let mut by_keys: Vec<usize> = (0..shapes.len()).collect();
    by_keys.sort_by_key(|index| std::cmp::Reverse(shapes[*index].most_keys()));
    let (mut names, mut short) = (vec![String::new(); shapes.len()], BTreeSet::new());
    for (rank, index) in by_keys.into_iter().enumerate() {
        let name = name(&shapes[index], rank >= DETAILED_MAX);
        if rank >= DETAILED_MAX && short.len() < PATTERNS_MAX {
            short.insert(name.clone());
        }
        let has_room = rank < DETAILED_MAX || short.contains(&name);
        names[index] = if has_room { name } else { ANY.to_owned() };
    }
    names
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// Each trace is a list of keys, which may have a command before them, as in `llen>queue`.
    fn found(traces: [&str; 2]) -> Vec<String> {
        let mut names = KeyNames::default();
        let mut all = Vec::new();
        for (trace, keys) in traces.into_iter().enumerate() {
            for key in keys.split_whitespace() {
                let (command, key) = key.split_once('>').unwrap_or(("get", key));
                names.add(key.as_bytes(), key.as_bytes(), command, trace == 1);
                all.push(key);
            }
        }
        let patterns = names.patterns();
        let used = all.iter().map(|key| patterns.of(key.as_bytes()).1);
        let used: BTreeSet<usize> = used.collect();
        used.iter()
            .map(|one| patterns.names[*one].clone())
            .collect()
    }

    #[test]
    fn a_few_keys_keep_their_words() {
        for (keys, expected) in [
            (
                "product:1 user:7:cart config",
                "config product:* user:*:cart",
            ),
            (":1:menu :1:product:7 :1:product:8", ":1:menu :1:product:*"),
            (":1:menu :2:menu", ":*:menu"),
            ("{user:1}:cart {user:2}:cart", "{user:*}:cart"),
            ("page:about page:contact page:jobs page:press", "page:*"),
            ("post:my-first-post post:top-10", "post:*"),
            (
                "user:ann:cart user:bob:cart user:eve:cart user:joe:cart",
                "user:*:cart",
            ),
            (
                "s:x7k2m9q4:1 s:x7k2m9q4:2 s:wolitupakemosina:1 s:wolitupakemosina:2 s:new:1 s:new:2",
                "s:* s:new:*",
            ),
            ("product:1234 product:list", "product:* product:list"),
            (
                "memo:getUserById:7 memo:getOrders:7",
                "memo:getOrders:* memo:getUserById:*",
            ),
            (
                "hmset>bull:mail:17 hmset>bull:mail:meta llen>bull:mail:wait llen>bull:mail:active llen>bull:mail:paused \
                 llen>bull:mail:other set>bull:mail:17:lock",
                "bull:mail:* bull:mail:*:lock bull:mail:active bull:mail:meta bull:mail:other bull:mail:paused bull:mail:wait",
            ),
            (
                "rq:job:550e8400-e29b-41d4-a716-446655440000 rq:wip:low rq:failed:low rq:finished:low rq:queue:low",
                "rq:failed:low rq:finished:low rq:job:* rq:queue:low rq:wip:low",
            ),
        ] {
            assert_eq!(found([keys, ""]).join(" "), expected);
        }
    }

    const USERS: [&str; 10] = [
        "ann", "bob", "cyd", "dora", "eve", "finn", "gus", "hal", "ida", "joe",
    ];

    fn of_users(forms: &str, command: &str, users: &[&str]) -> String {
        let keys = users.iter().flat_map(|user| {
            forms
                .split(' ')
                .map(move |form| format!("{command}>{}", form.replace('@', user)))
        });
        keys.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn random_names_are_masked_although_their_commands_have_changed() {
        for (forms, users_min, expected) in [
            ("shop:1:profile:@", 1, "shop:*:profile:*"),
            ("profile_@", 1, "profile_*"),
            ("user:@:cart user:@:prefs", 1, "user:*:cart user:*:prefs"),
            ("@:cart @:order:1 @:order:2", 2, "*:cart *:order:*"),
            ("{@}:cart", 2, "{*}:cart"),
            ("inbox:@:1 inbox:@:2", 2, "inbox:*"),
            (
                "shop:1:@:cart shop:1:item:7",
                2,
                "shop:*:cart shop:*:item:*",
            ),
        ] {
            for users in users_min..=5 {
                let before = of_users(forms, "get", &USERS[..users]);
                let now = of_users(forms, "exists", &USERS[5..5 + users]);
                assert_eq!(found([&before, &now]).join(" "), expected, "{users}");
            }
        }
    }

    #[test]
    fn a_log_has_the_same_patterns_alone_and_beside_another() {
        for forms in ["shop:1:profile:@", "@:cart @:prefs", "user:@:cart"] {
            let expected = forms.replace(['@', '1'], "*");
            let before = of_users(forms, "get", &USERS[..5]);
            for users in [
                &USERS[..0],
                &USERS[..5],
                &USERS[2..7],
                &USERS[3..],
                &USERS[5..],
            ] {
                let now = of_users(forms, "exists", users);
                assert_eq!(found([&before, &now]).join(" "), expected, "{users:?}");
            }
        }
    }

    #[test]
    fn a_random_name_is_masked_in_new_keys_and_in_globs() {
        let traces = ["cart:ann cart:bob", "cart:eve cart:joe lock:joe"];
        assert_eq!(found(traces), ["cart:*", "lock:*"]);
        let mut names = KeyNames::default();
        for key in USERS.map(|user| format!("cart:{user}")) {
            names.add(key.as_bytes(), key.as_bytes(), "get", false);
        }
        let globs = ["cart:ann*", "seen:bob:*", "app:search:*"].map(str::as_bytes);
        for glob in globs {
            names.add_glob(glob, true);
        }
        let patterns = names.patterns();
        assert_eq!(
            globs.map(|glob| patterns.of_glob(glob)),
            ["cart:*", "seen:*", "app:search:*"]
        );
    }

    #[test]
    fn tenants_are_masked_and_namespaces_are_not() {
        for (forms, expected) in [
            (
                "acme:invoice:# globex:invoice:# globex:user:#",
                "*:invoice:* *:user:*",
            ),
            (
                "app:t_acme:invoice:# app:t_globex:invoice:#",
                "app:*:invoice:*",
            ),
            ("tenant:acme:invoice:#", "tenant:*:invoice:*"),
            ("cache:user:# lock:user:#", "cache:user:* lock:user:*"),
            ("laden:ware:# laden:kunde:#", "laden:kunde:* laden:ware:*"),
        ] {
            let keys = (0..60).map(|id| forms.replace('#', &id.to_string()) + " ");
            assert_eq!(found([&keys.collect::<String>(), ""]).join(" "), expected);
        }
    }

    #[test]
    fn a_renamed_prefix_stays_apart() {
        let found = found(["product:1 product:2", "item:1 item:2"]);
        assert_eq!(found, ["item:*", "product:*"]);
    }

    #[test]
    fn slugs_keep_their_pattern_when_something_is_appended() {
        let found = found([
            "q:red q:blue q:green q:black",
            "q:red:1 q:red:2 q:blue:3 q:green:4 q:black:5",
        ]);
        assert_eq!(found, ["q:*"]);
    }

    #[test]
    fn random_identifiers_of_two_small_traces_have_one_pattern() {
        fn text(rng: &mut StdRng, alphabet: &[u8], length: usize) -> String {
            let letter = |_| char::from(alphabet[rng.random_range(0..alphabet.len())]);
            (0..length).map(letter).collect()
        }
        const ALL: &[u8] = b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
        let kinds: [fn(&mut StdRng) -> String; 8] = [
            |rng| text(rng, &ALL[10..36], 8),
            |rng| text(rng, &ALL[10..36], 16),
            |rng| text(rng, &ALL[10..], 12),
            |rng| text(rng, &ALL[..36], 32),
            |rng| text(rng, &ALL[..16], 8),
            |rng| text(rng, ALL, 10),
            |rng| STANDARD.encode(rng.random::<[u8; 16]>()),
            |rng| URL_SAFE_NO_PAD.encode(rng.random::<[u8; 16]>()),
        ];
        let mut rng = StdRng::seed_from_u64(1);
        for (kind, identifier) in kinds.iter().enumerate() {
            for count in [1, 2, 3, 10, 30].repeat(10) {
                let mut keys = || {
                    let keys = (0..count).map(|_| format!("session:{} ", identifier(&mut rng)));
                    keys.collect::<String>()
                };
                let traces = [keys(), keys()];
                let found = found([&traces[0], &traces[1]]);
                assert_eq!(found, ["session:*"], "{kind}: {traces:?}");
            }
        }
    }

    #[test]
    fn the_number_of_patterns_is_limited() {
        let word = |number: u32| char::from(b'g' + (number % 18) as u8);
        let key = |n| format!("{}:{}:{}:7 ", word(n), word(n / 18), word(n / 324));
        let keys: String = (0..2000).map(key).collect();
        let keys = keys.clone() + &keys.replace('7', "8");
        assert_eq!(found([&keys, ""]).len(), DETAILED_MAX + 18);
    }

    proptest::proptest! {
        #[test]
        fn names_with_the_same_outline_have_the_same_shape(name in "(user|fe80|2001|[0-9a-f]{1,4}|%40|%20|aB|::|[-:_/. ]){0,16}") {
            if let Some(outline) = outline(name.as_bytes(), 0) {
                let [own, other] = [name.as_bytes(), &outline[..name.len()]].map(|one| Shape::of("", one, name.len()));
                proptest::prop_assert_eq!((own.parts, own.lengths), (other.parts, other.lengths));
            }
        }
    }
}
