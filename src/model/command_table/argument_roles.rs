//! Which arguments of a command are names, values, members or passwords, so that a trace can leave out what is private.
//!
//! `args=` in the command table has a sign for each argument. Arguments after the last sign are options, and keys are found by the key
//! specifications.
//!
//! | sign | meaning |
//! | --- | --- |
//! | `k` `v` `m` `c` `s` `p` `-` | a [`Role`]: name, value, member, coordinate, secret, public, option |
//! | `(…)` | repeats to the end of the command, or after `#` as often as that argument says |
//! | `*` | any number of keywords |
//! | `~` | the word `~` or `=`, if it is there |
//! | `,WORD:…` | the signs for the arguments after the option `WORD` |
//! | `>v` `>e` | at the end: what the command [`Returns`] |

use std::sync::LazyLock;

use super::{Command, Flag};

/// What an argument is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The name of a key or a channel, or a glob pattern for such names.
    Name,
    /// Data of which only the size matters to a cache.
    Value,
    /// A field, member or element, which later commands find by its bytes.
    Member,
    /// A longitude or a latitude.
    Coordinate,
    /// It can be a password, so that even its length is private.
    Secret,
    /// A name from a program's code, such as that of a command, or the SHA-1 of a script.
    Public,
    /// A keyword or a number, unless the command is wrong.
    Option,
}

/// What the reply to a command contains.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Returns {
    /// If it is an integer, that is a count, a position or a time.
    #[default]
    Count,
    /// Also an integer is a stored value.
    Value,
    /// An element for each key or field.
    Elements,
}

/// The parsed `args=` of a command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ArgumentRoles {
    signs: &'static str,
    /// Pieces such as `FIELDS:-(m)`, separated by commas.
    clauses: &'static str,
    pub returns: Returns,
}

impl ArgumentRoles {
    pub(crate) fn parse(text: &'static str) -> Option<Self> {
        let (text, returns) = match text.split_once('>') {
            None => (text, Returns::Count),
            Some((text, "v")) => (text, Returns::Value),
            Some((text, "e")) => (text, Returns::Elements),
            Some(_) => return None,
        };
        let (signs, clauses) = text.split_once(',').unwrap_or((text, ""));
        let roles = Self {
            signs,
            clauses,
            returns,
        };
        let are_valid = |signs: &str| {
            signs.bytes().all(|sign| b"kvmcsp-()#*~".contains(&sign)) && !signs.contains("()")
        };
        (are_valid(signs) && roles.clauses().all(|(_, signs)| are_valid(signs))).then_some(roles)
    }

    fn clauses(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        (self.clauses.split(',')).filter_map(|clause| clause.split_once(':'))
    }
}

/// The options of all commands that are not administrative, and the names of types.
const KEYWORDS: &str = "\
ABSTTL ACKED ACLCAT AFTER AGGREGATE ALPHA AND ANDOR ANY APPEND ASC ASYNC BCAST BEFORE BIT BLOCK BY BYBOX BYFLOAT BYINT BYLEX BYPOLYGON \
BYRADIUS BYSCORE BYTE CH CLAIM COUNT DB DELREF DESC DIFF DIFF1 ENTRIESADDED ENTRIESREAD ENX EX EXAT FAIL FATAL FIELDS FILTERBY FLUSH FNX \
FORCE FREQ FROMLONLAT FROMMEMBER FT FULL FXX GET GROUP GT HASH IDLE IDLETIME IDMP IDMP-DURATION IDMP-MAXSIZE IDMPAUTO IDS IDX IFDEQ IFDNE \
IFEQ IFNE INCR INCRBY JUSTID KEEPREF KEEPTTL KM LASTID LBOUND LEFT LEN LIB-NAME LIB-VER LIBRARYNAME LIMIT LIST LT M MATCH MAX MAXDELETEDID \
MAXLEN MI MIN MINID MINMATCHLEN MKSTREAM MODULE NO NOACK NOLOOP NOMKSTREAM NOSCORES NOSORT NOT NOVALUES NX OFF ON ONE OPTIN OPTOUT OR \
OVERFLOW PATTERN PERSIST PREFIX PX PXAT RANK RAW REDIRECT REPLACE RETRYCOUNT REV RIGHT SAMPLES SAT SATURATE SET SILENT SKIP SLOT STORE \
STOREDIST STREAM STREAMS STRING SUM SYNC TIME TYPE UBOUND USED VERSION WEIGHTS WITHCODE WITHCOORD WITHDIST WITHHASH WITHMATCHLEN WITHSCORE \
WITHSCORES WITHVALUES WRAP XOR XX YES ZSET";

/// Whether `word` is an option of some command, such as `NX`. Upper and lower case are equal.
pub fn is_keyword(word: &[u8]) -> bool {
    fn packed(word: &[u8]) -> u128 {
        let add = |packed: u128, byte: &u8| packed << 8 | u128::from(byte.to_ascii_uppercase());
        word.iter().fold(1, add)
    }
    /// With about six buckets per keyword, few collide.
    const BUCKETS: usize = 1024;
    /// The bucket that has the word, or else the free one at which the search ends.
    fn bucket(buckets: &[u128], packed: u128) -> usize {
        let mut at = ((packed as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 48) as usize % BUCKETS;
        while buckets[at] != 0 && buckets[at] != packed {
            at = (at + 1) % BUCKETS;
        }
        at
    }
    static TABLE: LazyLock<Vec<u128>> = LazyLock::new(|| {
        let mut buckets = vec![0; BUCKETS];
        for word in KEYWORDS.split(' ').map(|word| packed(word.as_bytes())) {
            let at = bucket(&buckets, word);
            buckets[at] = word;
        }
        buckets
    });
    word.len() < size_of::<u128>() && TABLE[bucket(&TABLE, packed(word))] != 0
}

impl Command {
    /// Sets `roles` to the role of each of the `count` words of a call of this command, with its name. `word` returns one of them, and
    /// is called only if a role depends on it.
    pub fn roles<'a>(&self, count: usize, word: impl Fn(usize) -> &'a [u8], roles: &mut Vec<Role>) {
        let is_subcommand = self.name.bytes().any(|byte| byte == b'|');
        roles.clear();
        roles.resize(count.min(1 + usize::from(is_subcommand)), Role::Public);
        // Only an unknown subcommand leaves a command that has subcommands.
        if self.has(Flag::Admin) || self.has_subcommands {
            return roles.resize(count, Role::Secret);
        }
        let mut reader = RoleReader {
            of: &self.arguments,
            count,
            word: &word,
            roles,
        };
        reader.follow(self.arguments.signs);
        while reader.roles.len() < count {
            reader.option();
        }
        self.for_each_key(count, &word, |place| match roles.get_mut(place) {
            Some(Role::Secret) | None => {}
            Some(role) => *role = Role::Name,
        });
    }
}

/// Goes through the words of a call.
struct RoleReader<'r, W> {
    of: &'r ArgumentRoles,
    count: usize,
    word: &'r W,
    roles: &'r mut Vec<Role>,
}

impl<'a, W: Fn(usize) -> &'a [u8]> RoleReader<'_, W> {
    fn next_word(&self) -> Option<&'a [u8]> {
        (self.roles.len() < self.count).then(|| (self.word)(self.roles.len()))
    }

    fn follow(&mut self, signs: &str) {
        let (mut at, mut group, mut repetitions) = (0, 0, usize::MAX);
        while let Some(sign) = signs.as_bytes().get(at)
            && self.roles.len() < self.count
        {
            at += 1;
            match sign {
                b'(' => group = at,
                b')' if repetitions > 1 => (at, repetitions) = (group, repetitions - 1),
                b'#' => {
                    let number = self
                        .next_word()
                        .and_then(|word| str::from_utf8(word).ok())
                        .and_then(|text| text.parse().ok());
                    repetitions = number.unwrap_or(usize::MAX);
                    self.roles.push(Role::Option);
                }
                b'*' => {
                    while self.next_word().is_some_and(is_keyword) {
                        self.option();
                    }
                }
                b'~' if matches!(self.next_word(), Some(b"~" | b"=")) => {
                    self.roles.push(Role::Option)
                }
                b'k' => self.roles.push(Role::Name),
                b'v' => self.roles.push(Role::Value),
                b'm' => self.roles.push(Role::Member),
                b'c' => self.roles.push(Role::Coordinate),
                b's' => self.roles.push(Role::Secret),
                b'p' => self.roles.push(Role::Public),
                b'-' => self.roles.push(Role::Option),
                _ => {}
            }
        }
    }

    /// Reads an option, and the arguments that belong to it.
    fn option(&mut self) {
        let word = (!self.of.clauses.is_empty())
            .then(|| self.next_word())
            .flatten();
        self.roles.push(Role::Option);
        // The most frequent options, such as EX and its number, need no search.
        let Some(word @ [b'A'..=b'z', _, _, ..]) = word else {
            return;
        };
        let is_it = |(name, _): &(&str, _)| word.eq_ignore_ascii_case(name.as_bytes());
        let clause = self.of.clauses().find(is_it);
        if let Some((_, signs)) = clause {
            self.follow(signs);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_argument_has_its_role() {
        for (line, expected) in [
            ("SET k NX EX 10 NX", "pkv---"),
            ("SET k v IFEQ 5 GET", "pkv-v-"),
            ("HSET k 1 2 3 4", "pkmvmv"),
            ("ZADD k NX CH 1 NX 2 7", "pk---m-m"),
            ("XADD k NOMKSTREAM MAXLEN ~ 9 LIMIT 5 * a 1", "pk-------mv"),
            ("XADD k MINID 9 1-1 limit 1", "pk---mv"),
            ("HSETEX k EX 5 FIELDS 1 a 2", "pk----mv"),
            ("MSETEX 2 a 1 b 2 EX 5", "p-kvkv--"),
            ("EVALSHA abc 1 k 5", "pp-kv"),
            ("BLPOP a b 0", "pkk-"),
            ("XREADGROUP GROUP g c STREAMS a >", "p-mm-k-"),
            ("GEOADD k NX 1 2 home", "pk-ccm"),
            ("SCAN 0 MATCH a* COUNT 5", "p--k--"),
            ("HELLO 3 AUTH default 1234", "p-sss"),
            ("MIGRATE h 1 k 0 5 AUTH 1234", "psssssss"),
            ("CONFIG SET requirepass 1234", "ppss"),
            ("CONFIG 1234", "ps"),
        ] {
            let words: Vec<_> = line.split(' ').map(str::as_bytes).collect();
            let command = Command::named(words[0]).unwrap();
            let command = command.subcommand(words[1]).unwrap_or(command);
            let mut roles = Vec::new();
            command.roles(words.len(), |place| words[place], &mut roles);
            let sign = |role: &Role| char::from(b"kvmcsp-"[*role as usize]);
            assert_eq!(
                roles.iter().map(sign).collect::<String>(),
                expected,
                "{line}"
            );
        }
    }

    #[test]
    fn options_with_arguments_are_keywords() {
        for command in Command::all() {
            for (word, signs) in command.arguments.clauses() {
                assert!(word.len() >= 3 && is_keyword(word.as_bytes()), "{word}");
                // With `*`, a command could make the reader recurse without a limit.
                assert!(!signs.contains('*'), "{}", command.name);
            }
        }
    }
}
