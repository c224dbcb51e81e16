//! Finds the server of a key among servers that the client shards, in the same way as twemproxy with equal weights and
//! `hash_tag: "{}"`. The ketama ring with MD5 is also that of libmemcached with `MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED`.

use md5::{Digest as _, Md5};

use crate::slot;
use cachebench_model::plan::{Hashing, KeyHash, Sharding};

/// The number of MD5 digests of each server. Each gives four points of the ring.
const DIGESTS: f32 = 40.0;

/// The servers that get keys at one time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ring {
    sharding: Sharding,
    /// The name of every server of the target, from which its points follow.
    names: Vec<String>,
    /// The indices of the servers that get keys, sorted.
    members: Vec<u16>,
    /// For ketama hashing, the sorted points with their servers.
    points: Vec<(u32, u16)>,
}

impl Ring {
    pub fn new(sharding: Sharding, names: Vec<String>) -> Self {
        let members = (0..).take(names.len()).collect();
        Self::of_members(sharding, names, members)
    }

    /// The ring after the server with the index `server` has joined or left.
    pub fn with(&self, server: u16, is_member: bool) -> Self {
        let mut members = self.members.clone();
        members.retain(|member| *member != server);
        members.extend(is_member.then_some(server));
        members.sort_unstable();
        Self::of_members(self.sharding, self.names.clone(), members)
    }

    fn of_members(sharding: Sharding, names: Vec<String>, members: Vec<u16>) -> Self {
        // The libraries compute a server's share in single precision, so that it gets only 39 digests with some numbers of servers.
        let count = members.len() as f32;
        let digests = match sharding.hashing {
            Hashing::Ketama => (1.0 / count * DIGESTS * count).floor() as u32,
            Hashing::Modulo => 0,
        };
        let mut points = Vec::new();
        for (server, name) in (0..).zip(&names).filter(|(one, _)| members.contains(one)) {
            for number in 0..digests {
                let digest = Md5::digest(format!("{name}-{number}"));
                points.extend(digest.chunks(4).map(|word| (little_endian(word), server)));
            }
        }
        points.sort_unstable();
        Self {
            sharding,
            names,
            members,
            points,
        }
    }

    /// Returns the index of the server of `key`.
    #[inline]
    pub fn server(&self, key: &[u8]) -> u16 {
        let hash = hash(self.sharding.hash, slot::tag(key));
        let server = match self.sharding.hashing {
            Hashing::Modulo => {
                let place = (hash as usize).checked_rem(self.members.len());
                place.and_then(|place| self.members.get(place))
            }
            Hashing::Ketama => {
                let next = self.points.partition_point(|(point, _)| *point < hash);
                let point = self.points.get(next).or(self.points.first());
                point.map(|(_, server)| server)
            }
        };
        server.copied().unwrap_or_default()
    }

    /// Returns the largest share of all hashes that belongs to one server.
    pub fn largest_share(&self) -> f64 {
        let Some((mut before, _)) = self.points.last().copied() else {
            return 1.0 / self.members.len().max(1) as f64;
        };
        let mut shares = vec![0.0; self.names.len()];
        for (point, server) in &self.points {
            if let Some(share) = shares.get_mut(usize::from(*server)) {
                *share += f64::from(point.wrapping_sub(before)) / f64::from(u32::MAX);
            }
            before = *point;
        }
        shares.into_iter().fold(0.0, f64::max)
    }
}

fn hash(function: KeyHash, key: &[u8]) -> u32 {
    match function {
        KeyHash::Md5 => little_endian(&Md5::digest(key)),
        KeyHash::Crc32a => {
            let mut sum = flate2::Crc::new();
            sum.update(key);
            sum.sum()
        }
        // twemproxy reads the bytes as `char`, which has a sign on x86.
        KeyHash::Fnv1a64 => key.iter().fold(0x8422_2325, |hash: u32, byte| {
            (hash ^ i32::from(byte.cast_signed()).cast_unsigned()).wrapping_mul(0x1b3)
        }),
    }
}

fn little_endian(bytes: &[u8]) -> u32 {
    u32::from_le_bytes(bytes.first_chunk().copied().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fourth_server_takes_a_quarter_of_the_keys_only_with_ketama() {
        let keys: Vec<String> = (0..4000).map(|key| format!("key-{key}")).collect();
        for (hashing, moved_share) in [(Hashing::Ketama, 0.25), (Hashing::Modulo, 0.75)] {
            let names = (1..=4).map(|number| format!("server{number}")).collect();
            let four = Ring::new(Sharding::new(hashing, None), names);
            let three = four.with(3, false);
            assert_eq!(three.with(3, true), four);
            let places = |key: &String| [&three, &four].map(|ring| ring.server(key.as_bytes()));
            let moved: Vec<_> = keys.iter().map(places).filter(|[a, b]| a != b).collect();
            assert!((moved.len() as f64 / 4000.0 - moved_share).abs() < 0.04);
            let only_to_new = moved.iter().all(|[_, to]| *to == 3);
            assert_eq!(only_to_new, hashing == Hashing::Ketama);
            assert!((0.25..0.3).contains(&four.largest_share()));
            assert_eq!(four.server(b"a{tag}"), four.server(b"tag"));
        }
    }
}
