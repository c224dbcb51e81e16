//! The names of ARM processors, for which Linux shows only the numbers of their implementer and their part.

/// The cores of common servers and small computers, with the names that `lscpu` prints.
const CORES: &[(&str, &str, &str)] = &[
    ("0x41", "0xd03", "ARM Cortex-A53"),
    ("0x41", "0xd05", "ARM Cortex-A55"),
    ("0x41", "0xd07", "ARM Cortex-A57"),
    ("0x41", "0xd08", "ARM Cortex-A72"),
    ("0x41", "0xd0b", "ARM Cortex-A76"),
    ("0x41", "0xd0c", "ARM Neoverse-N1"),
    ("0x41", "0xd40", "ARM Neoverse-V1"),
    ("0x41", "0xd49", "ARM Neoverse-N2"),
    ("0x41", "0xd4f", "ARM Neoverse-V2"),
    ("0x41", "0xd84", "ARM Neoverse-V3"),
    ("0x41", "0xd8e", "ARM Neoverse-N3"),
    ("0x46", "0x001", "Fujitsu A64FX"),
    ("0x48", "0xd01", "HiSilicon Kunpeng-920"),
    ("0xc0", "0xac3", "Ampere-1"),
    ("0xc0", "0xac4", "Ampere-1a"),
];

/// Virtual machines on a Mac show the implementer, but not always the part.
const APPLE: &str = "0x61";

/// Unknown processors keep their numbers, so that a gate still notices that a baseline is from another one.
pub(super) fn name(implementer: &str, part: &str) -> String {
    match CORES
        .iter()
        .find(|core| (core.0, core.1) == (implementer, part))
    {
        Some((.., name)) => (*name).to_owned(),
        None if implementer == APPLE => format!("Apple silicon (part {part})"),
        None => format!("ARM (implementer {implementer}, part {part})"),
    }
}
