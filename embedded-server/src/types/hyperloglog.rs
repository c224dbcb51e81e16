//! HyperLogLog in the byte format that Redis stores in a string. GET, SET, DUMP and RESTORE can therefore transfer a
//! HyperLogLog between this server and Redis.
//!
//! The value starts with a header of 16 bytes: the magic `HYLL`, the encoding (0 dense, 1 sparse), three unused bytes, and the
//! cached count as a little-endian integer whose highest bit marks it as outdated. The header is followed by 16384 registers. The
//! dense encoding uses six bits for each register, starting at the lowest bit. The sparse encoding stores runs of equal
//! registers, with the opcodes ZERO, XZERO and VAL:
//!
//! ```text
//! 00nnnnnn            ZERO    n + 1 registers of 0
//! 01nnnnnn nnnnnnnn   XZERO   n + 1 registers of 0
//! 1vvvvvnn            VAL     n + 1 registers of v + 1
//! ```
//!
//! The cardinality estimate is algorithm 6 of Otmar Ertl ("New cardinality estimation algorithms for HyperLogLog sketches",
//! 2017). The hash function is MurmurHash64A (Austin Appleby) with Redis's seed. Both must stay the same for results that equal
//! Redis's.

/// Number of registers of a HyperLogLog.
const REGISTERS: usize = 1 << INDEX_BITS;
/// Number of hash bits that select a register.
const INDEX_BITS: u32 = 14;
/// Number of hash bits in which the trailing zeros are counted. The other bits of the 64-bit hash select a register.
const RUN_BITS: u32 = 64 - INDEX_BITS;
/// Number of bits per register in the dense encoding of a HyperLogLog.
const REGISTER_BITS: usize = 6;
const HEADER: usize = 16;
/// Length in bytes of a HyperLogLog in the dense encoding.
const DENSE_LEN: usize = HEADER + REGISTERS * REGISTER_BITS / 8;
const SPARSE: u8 = 1;
/// The highest register value and the longest run that the opcode VAL can store.
const VALUE_MAX: u8 = 32;
const VALUE_RUN_MAX: usize = 4;
/// The longest run that the opcode ZERO can store.
const ZERO_RUN_MAX: usize = 64;
/// After a register has changed, this many runs around it are checked for neighbours that can be merged. Redis checks as many.
const JOIN_WINDOW: usize = 5;

/// The values of all registers of a HyperLogLog, one byte each.
pub(crate) type Registers = [u8; REGISTERS];

/// The error for a HyperLogLog in the sparse encoding whose runs do not add up to 16384 registers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Corrupt;

/// A run of equal registers in the sparse encoding.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Run {
    value: u8,
    len: usize,
    /// Length of the encoded run in bytes.
    bytes: usize,
}

impl Run {
    /// Reads the run of registers at the start of `bytes`.
    fn read(bytes: &[u8]) -> Option<Run> {
        let &first = bytes.first()?;
        Some(match first >> 6 {
            0 => Run {
                value: 0,
                len: usize::from(first) + 1,
                bytes: 1,
            },
            1 => {
                let low = usize::from(*bytes.get(1)?);
                Run {
                    value: 0,
                    len: (usize::from(first & 0x3f) << 8 | low) + 1,
                    bytes: 2,
                }
            }
            _ => Run {
                value: (first >> 2 & 0x1f) + 1,
                len: usize::from(first & 3) + 1,
                bytes: 1,
            },
        })
    }

    /// Appends the sparse encoding of `len` registers that all have the value `value`. A `len` of 0 appends nothing.
    fn write(out: &mut Vec<u8>, value: u8, len: usize) {
        match (value, len.wrapping_sub(1)) {
            (_, usize::MAX) => {}
            (0, n) if len <= ZERO_RUN_MAX => out.push(n as u8),
            (0, n) => out.extend([0x40 | (n >> 8) as u8, n as u8]),
            (value, n) => out.push(0x80 | (value - 1) << 2 | n as u8),
        }
    }
}

/// Creates an empty HyperLogLog in the sparse encoding.
pub(crate) fn new() -> Vec<u8> {
    let mut bytes = b"HYLL\x01\0\0\0\0\0\0\0\0\0\0\0".to_vec();
    Run::write(&mut bytes, 0, REGISTERS);
    bytes
}

/// Returns whether the header and the length of a string are those of a HyperLogLog. The registers are not checked.
pub(crate) fn is_valid(bytes: &[u8]) -> bool {
    match bytes {
        [b'H', b'Y', b'L', b'L', 0, ..] => bytes.len() == DENSE_LEN,
        [b'H', b'Y', b'L', b'L', SPARSE, ..] => bytes.len() >= HEADER,
        _ => false,
    }
}

/// Returns whether a HyperLogLog uses the sparse encoding.
pub(crate) fn is_sparse(bytes: &[u8]) -> bool {
    bytes.get(4) == Some(&SPARSE)
}

/// Returns the cached count of distinct elements, or `None` if the registers have changed since it was stored.
pub(crate) fn cached_count(bytes: &[u8]) -> Option<u64> {
    let count = u64::from_le_bytes(*bytes.get(8..)?.first_chunk()?);
    (count >> 63 == 0).then_some(count)
}

/// Stores the count of distinct elements in the header, so that PFCOUNT can reply it again.
pub(crate) fn cache_count(bytes: &mut [u8], count: u64) {
    if let Some(slot) = bytes.get_mut(8..HEADER) {
        slot.copy_from_slice(&count.to_le_bytes());
    }
}

/// Marks the cached count of distinct elements as outdated.
pub(crate) fn invalidate(bytes: &mut [u8]) {
    if let Some(highest) = bytes.get_mut(HEADER - 1) {
        *highest |= 0x80;
    }
}

/// Adds an element to the HyperLogLog `bytes` and returns whether a register changed. A sparse value that would grow
/// beyond `sparse_most` bytes becomes dense.
pub(crate) fn add(
    bytes: &mut Vec<u8>,
    element: &[u8],
    sparse_most: usize,
) -> Result<bool, Corrupt> {
    let (index, value) = register_of(element);
    let changed = raise(bytes, index, value, sparse_most)?;
    if changed {
        invalidate(bytes);
    }
    Ok(changed)
}

/// Returns the estimated number of distinct elements in a HyperLogLog.
pub(crate) fn count(bytes: &[u8]) -> Result<u64, Corrupt> {
    let mut registers = [0; REGISTERS];
    merge_into(bytes, &mut registers)?;
    Ok(estimate(&registers))
}

/// Merges the HyperLogLog `bytes` into `registers`: each register becomes the maximum of both values.
pub(crate) fn merge_into(bytes: &[u8], registers: &mut Registers) -> Result<(), Corrupt> {
    if !is_sparse(bytes) {
        for (index, register) in registers.iter_mut().enumerate() {
            *register = (*register).max(dense_get(bytes, index));
        }
        return Ok(());
    }
    let mut index = 0;
    for run in runs(bytes) {
        let covered = registers.get_mut(index..index + run.len).ok_or(Corrupt)?;
        covered
            .iter_mut()
            .for_each(|register| *register = (*register).max(run.value));
        index += run.len;
    }
    if index == REGISTERS {
        Ok(())
    } else {
        Err(Corrupt)
    }
}

/// Merges `registers` into the HyperLogLog `bytes`: each register becomes the maximum of both values. Marks the cached
/// count as outdated.
pub(crate) fn merge_registers(
    bytes: &mut Vec<u8>,
    registers: &Registers,
    sparse_most: usize,
) -> Result<(), Corrupt> {
    for (index, &value) in registers
        .iter()
        .enumerate()
        .filter(|(_, value)| **value > 0)
    {
        raise(bytes, index, value, sparse_most)?;
    }
    invalidate(bytes);
    Ok(())
}

/// Converts a HyperLogLog to the dense encoding.
pub(crate) fn make_dense(bytes: &mut Vec<u8>) -> Result<(), Corrupt> {
    if !is_sparse(bytes) {
        return Ok(());
    }
    let mut registers = [0; REGISTERS];
    merge_into(bytes, &mut registers)?;
    bytes.truncate(HEADER);
    bytes.resize(DENSE_LEN, 0);
    if let Some(encoding) = bytes.get_mut(4) {
        *encoding = 0;
    }
    for (index, &value) in registers.iter().enumerate() {
        dense_set(bytes, index, value);
    }
    Ok(())
}

/// Estimates the number of distinct elements from the registers.
pub(crate) fn estimate(registers: &Registers) -> u64 {
    /// The bias correction for an infinite number of registers, 1 / (2 ln 2).
    const ALPHA: f64 = 0.721_347_520_444_481_7;
    let mut histogram = [0u32; 64];
    registers
        .iter()
        .for_each(|&register| histogram[usize::from(register & 63)] += 1);
    let m = REGISTERS as f64;
    let full = f64::from(histogram[RUN_BITS as usize + 1]);
    let mut z = m * tau((m - full) / m);
    for &count in histogram[1..=RUN_BITS as usize].iter().rev() {
        z = (z + f64::from(count)) * 0.5;
    }
    z += m * sigma(f64::from(histogram[0]) / m);
    (ALPHA * m * m / z).round() as u64
}

/// Returns the runs of the sparse encoding in the format of PFDEBUG DECODE, or `None` for the dense encoding.
pub(crate) fn describe(bytes: &[u8]) -> Option<String> {
    let described = runs(bytes).map(|run| match run {
        Run {
            value: 0,
            bytes: 1,
            len,
        } => format!("z:{len}"),
        Run { value: 0, len, .. } => format!("Z:{len}"),
        Run { value, len, .. } => format!("v:{value},{len}"),
    });
    is_sparse(bytes).then(|| described.collect::<Vec<_>>().join(" "))
}

/// The function σ of Ertl's paper, which corrects the estimate for registers of 0.
fn sigma(mut x: f64) -> f64 {
    if x == 1.0 {
        return f64::INFINITY;
    }
    let (mut y, mut z) = (1.0, x);
    loop {
        x *= x;
        let before = z;
        z += x * y;
        y += y;
        if z == before {
            return z;
        }
    }
}

/// The function τ of Ertl's paper, which corrects the estimate for registers of the highest value.
fn tau(mut x: f64) -> f64 {
    if x == 0.0 || x == 1.0 {
        return 0.0;
    }
    let (mut y, mut z) = (1.0, 1.0 - x);
    loop {
        x = x.sqrt();
        let before = z;
        y *= 0.5;
        z -= (1.0 - x) * (1.0 - x) * y;
        if z == before {
            return z / 3.0;
        }
    }
}

/// Returns the index of the register that an element belongs to, and the value that this register must have at least
/// after the element was added.
fn register_of(element: &[u8]) -> (usize, u8) {
    let hash = murmur64a(element, 0xadc8_3b19);
    let run = (hash >> INDEX_BITS | 1 << RUN_BITS).trailing_zeros() + 1;
    (hash as usize & (REGISTERS - 1), run as u8)
}

fn murmur64a(bytes: &[u8], seed: u64) -> u64 {
    const M: u64 = 0xc6a4_a793_5bd1_e995;
    let mut hash = seed ^ (bytes.len() as u64).wrapping_mul(M);
    let (words, tail) = bytes.as_chunks::<8>();
    for word in words {
        let mut k = u64::from_le_bytes(*word).wrapping_mul(M);
        k = (k ^ k >> 47).wrapping_mul(M);
        hash = (hash ^ k).wrapping_mul(M);
    }
    if !tail.is_empty() {
        let rest = tail
            .iter()
            .rev()
            .fold(0, |rest, &byte| rest << 8 | u64::from(byte));
        hash = (hash ^ rest).wrapping_mul(M);
    }
    hash = (hash ^ hash >> 47).wrapping_mul(M);
    hash ^ hash >> 47
}

/// Returns the value of the register at `index` of a HyperLogLog in the dense encoding.
fn dense_get(bytes: &[u8], index: usize) -> u8 {
    let (at, shift) = (
        HEADER + index * REGISTER_BITS / 8,
        index * REGISTER_BITS % 8,
    );
    let low = bytes.get(at).copied().unwrap_or(0);
    let high = bytes.get(at + 1).copied().unwrap_or(0);
    (u16::from_le_bytes([low, high]) >> shift & 0x3f) as u8
}

/// Sets the register at `index` of a HyperLogLog in the dense encoding to `value`.
fn dense_set(bytes: &mut [u8], index: usize, value: u8) {
    let (at, shift) = (
        HEADER + index * REGISTER_BITS / 8,
        index * REGISTER_BITS % 8,
    );
    let wide = u16::from(value) << shift;
    let mask = 0x3fu16 << shift;
    for (slot, part) in bytes.iter_mut().skip(at).take(2).zip(0..) {
        let shift = 8 * part;
        *slot = *slot & !((mask >> shift) as u8) | (wide >> shift) as u8;
    }
}

/// Raises a register to `value` if its current value is lower. Returns whether the register changed.
fn raise(
    bytes: &mut Vec<u8>,
    index: usize,
    value: u8,
    sparse_most: usize,
) -> Result<bool, Corrupt> {
    if is_sparse(bytes) {
        if let Some(changed) = sparse_raise(bytes, index, value, sparse_most)? {
            return Ok(changed);
        }
        make_dense(bytes)?;
    }
    let higher = dense_get(bytes, index) < value;
    if higher {
        dense_set(bytes, index, value);
    }
    Ok(higher)
}

/// Returns the runs of equal registers in the sparse encoding, in order.
fn runs(bytes: &[u8]) -> impl Iterator<Item = Run> {
    let mut rest = bytes.get(HEADER..).unwrap_or_default();
    std::iter::from_fn(move || {
        let run = Run::read(rest)?;
        rest = rest.get(run.bytes..)?;
        Some(run)
    })
}

/// Raises a register of the sparse encoding to `value` if its current value is lower. Returns whether the register
/// changed, or `None` if the result needs the dense encoding.
fn sparse_raise(
    bytes: &mut Vec<u8>,
    index: usize,
    value: u8,
    most: usize,
) -> Result<Option<bool>, Corrupt> {
    if value > VALUE_MAX {
        return Ok(None);
    }
    let (mut at, mut before, mut first) = (HEADER, HEADER, 0);
    let run = loop {
        let run = bytes.get(at..).and_then(Run::read).ok_or(Corrupt)?;
        if index < first + run.len {
            break run;
        }
        first += run.len;
        before = at;
        at += run.bytes;
    };
    if run.value >= value {
        return Ok(Some(false));
    }
    let mut split = Vec::with_capacity(5);
    Run::write(&mut split, run.value, index - first);
    Run::write(&mut split, value, 1);
    Run::write(&mut split, run.value, first + run.len - index - 1);
    if split.len() > run.bytes && bytes.len() + split.len() - run.bytes > most {
        return Ok(None);
    }
    bytes.splice(at..at + run.bytes, split);
    join_runs(bytes, before);
    Ok(Some(true))
}

/// Merges neighbouring runs of the same value near the offset `at`, as far as a single VAL opcode can store them.
fn join_runs(bytes: &mut Vec<u8>, mut at: usize) {
    for _ in 0..JOIN_WINDOW {
        let Some(run) = bytes.get(at..).and_then(Run::read) else {
            return;
        };
        let next = bytes.get(at + run.bytes..).and_then(Run::read);
        match next {
            Some(next)
                if run.value > 0
                    && next.value == run.value
                    && run.len + next.len <= VALUE_RUN_MAX =>
            {
                let mut joined = Vec::with_capacity(1);
                Run::write(&mut joined, run.value, run.len + next.len);
                bytes.splice(at..at + 2, joined);
            }
            _ => at += run.bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Pairs of a number n and the reply of PFCOUNT from redis-server 7.0.15 after PFADD of the elements 1 to n in
    /// order.
    const EXPECTED: [(u32, u64); 8] = [
        (1, 1),
        (10, 10),
        (100, 100),
        (500, 503),
        (1000, 1001),
        (5000, 4985),
        (20_000, 19_891),
        (100_000, 99_562),
    ];

    fn registers(bytes: &[u8]) -> Registers {
        let mut registers = [0; REGISTERS];
        merge_into(bytes, &mut registers).unwrap();
        registers
    }

    #[test]
    fn counts_equal_those_of_redis() {
        let mut hll = new();
        let mut added = 0;
        for (n, expected) in EXPECTED {
            for i in added + 1..=n {
                add(&mut hll, i.to_string().as_bytes(), 3000).unwrap();
            }
            added = n;
            assert_eq!(count(&hll), Ok(expected), "after {n} elements");
        }
        assert!(!is_sparse(&hll));
    }

    proptest! {
        #[test]
        fn both_encodings_have_the_same_registers(elements in prop::collection::vec(any::<u16>(), 0..400)) {
            let (mut sparse, mut dense) = (new(), new());
            make_dense(&mut dense).unwrap();
            for element in &elements {
                let changed = add(&mut sparse, &element.to_le_bytes(), usize::MAX);
                prop_assert_eq!(changed, add(&mut dense, &element.to_le_bytes(), 0));
            }
            prop_assert_eq!(registers(&sparse), registers(&dense));
            prop_assert_eq!(count(&sparse), count(&dense));
            make_dense(&mut sparse).unwrap();
            prop_assert_eq!(sparse, dense);
        }

        #[test]
        fn a_merge_equals_the_union(a in prop::collection::vec(any::<u16>(), 0..200), b in prop::collection::vec(any::<u16>(), 0..200)) {
            let build = |elements: &[u16]| {
                let mut hll = new();
                elements.iter().for_each(|element| assert!(add(&mut hll, &element.to_le_bytes(), 3000).is_ok()));
                hll
            };
            let mut merged = build(&a);
            merge_registers(&mut merged, &registers(&build(&b)), 3000).unwrap();
            prop_assert_eq!(registers(&merged), registers(&build(&[a, b].concat())));
        }

        #[test]
        fn invalid_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..80), element in any::<u16>()) {
            let mut hll = b"HYLL\x01\0\0\0\0\0\0\0\0\0\0\0".to_vec();
            hll.extend(bytes);
            let _ = add(&mut hll, &element.to_le_bytes(), 3000);
            let _ = (count(&hll), describe(&hll), make_dense(&mut hll));
        }
    }
}
