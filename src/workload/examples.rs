//! The folder `workloads/` as a part of the program, so that the examples run in every folder.

use std::path::{Path, PathBuf};

use cachebench_support::words;

/// The folder that plans and messages name for a file that is a part of the program.
const FOLDER: &str = "(built in)";

/// The example that `cachebench init` copies unless another one is named.
pub const FIRST: &str = "lru_flood";

/// A file of the folder `workloads/`.
#[derive(Debug, PartialEq, Eq)]
pub struct BuiltIn {
    /// The path within `workloads/`, such as `ycsb/workloada.yaml`.
    pub path: &'static str,
    pub text: &'static str,
}

macro_rules! built_in {
    ($($path:literal,)+) => {
        &[$(BuiltIn { path: $path, text: include_str!(concat!("../../workloads/", $path)) }),+]
    };
}

/// All files but `schema.json`, which the program generates. A test compares this list with the folder.
static FILES: &[BuiltIn] = built_in![
    "add_a_node.yaml",
    "black_friday.yaml",
    "cluster_failover.yaml",
    "cluster_growth.yaml",
    "cluster_reshard.yaml",
    "failover_hit_ratio.yaml",
    "fan_out.yaml",
    "hosted_flood.yaml",
    "hot_slot.yaml",
    "intact.yaml",
    "leaderboard.yaml",
    "lru_exact.yaml",
    "lru_flood.yaml",
    "lru_samples.yaml",
    "moving_readers.yaml",
    "policies.yaml",
    "policy.lua",
    "queue.yaml",
    "rate_limiter.lua",
    "rate_limiter.yaml",
    "redis_or_memcached.yaml",
    "reference.yaml",
    "restart_empties_cache.yaml",
    "shared_cache.yaml",
    "shop.yaml",
    "shop_outage.yaml",
    "stampede.yaml",
    "traces/moving_readers.csv",
    "ttl_jitter.yaml",
    "visitors.yaml",
    "what_clients_see.yaml",
    "write_flood.yaml",
    "ycsb/workloada.yaml",
    "ycsb/workloadb.yaml",
    "ycsb/workloadc.yaml",
    "ycsb/workloadd.yaml",
    "ycsb/workloade.yaml",
    "ycsb/workloadf.yaml",
    "zipf_definitions.yaml",
    "zipf_read.yaml",
];

/// Returns the example workloads in alphabetical order.
pub fn all() -> impl Iterator<Item = &'static BuiltIn> {
    FILES.iter().filter(|file| file.path.ends_with(".yaml"))
}

/// Returns the example with this name. `.yaml` may follow the name, and `workloads/` precede it.
pub fn named(name: &Path) -> Option<&'static BuiltIn> {
    let name = name.strip_prefix(".").unwrap_or(name);
    let name = name.strip_prefix("workloads").unwrap_or(name);
    all().find(|example| name == Path::new(example.path) || name == Path::new(example.name()))
}

/// Returns the example of an eviction policy in Lua, if `name` means it.
pub fn policy_script(name: &Path) -> Option<&'static BuiltIn> {
    FILES.iter().find(|file| {
        file.path == "policy.lua" && name.with_extension("lua") == Path::new(file.path)
    })
}

/// Returns the next step for a user who has given a `name` that no example has.
pub fn advice(name: &Path) -> String {
    let stem = name.file_stem().unwrap_or_default().to_string_lossy();
    let stem_of = |example: &BuiltIn| example.name().rsplit('/').next().unwrap_or_default();
    let stems: Vec<&str> = all().map(stem_of).collect();
    let closest = words::closest_typo(&stem, &stems);
    match all().find(|example| Some(stem_of(example)) == closest) {
        Some(example) => format!(
            "the closest example is {}, and `cachebench examples` lists all",
            example.name()
        ),
        None => "`cachebench examples` lists them".to_owned(),
    }
}

/// Returns the file whose [`BuiltIn::location`] is `location`.
pub fn at(location: &Path) -> Option<&'static BuiltIn> {
    let path = location.strip_prefix(FOLDER).ok()?;
    FILES.iter().find(|file| path == Path::new(file.path))
}

impl BuiltIn {
    /// Returns the path without `.yaml`, such as `ycsb/workloada`.
    pub fn name(&self) -> &'static str {
        self.path.strip_suffix(".yaml").unwrap_or(self.path)
    }

    /// Returns the question with which the comment of an example begins.
    pub fn question(&self) -> &'static str {
        let mut comments = self.text.lines().filter_map(|line| line.strip_prefix("# "));
        comments
            .find(|line| line.ends_with('?'))
            .unwrap_or_default()
    }

    /// Returns the path that stands for this file in a plan.
    pub fn location(&self) -> PathBuf {
        Path::new(FOLDER).join(self.path)
    }

    /// Returns the file that this example means if it names the relative path `name`.
    pub fn beside(&self, name: &Path) -> Option<&'static Self> {
        at(&self.location().parent()?.join(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_has_every_file_of_the_folder() {
        let found = glob::glob("../../workloads/**/*")
            .unwrap()
            .map(Result::unwrap);
        let mut in_folder: Vec<String> = found
            .filter(|path| path.is_file() && !path.ends_with("schema.json"))
            .map(|path| {
                path.strip_prefix("../../workloads")
                    .unwrap()
                    .display()
                    .to_string()
            })
            .collect();
        in_folder.sort();
        let built_in: Vec<&str> = FILES.iter().map(|file| file.path).collect();
        assert_eq!(built_in, in_folder, "update FILES, in alphabetical order");
    }

    #[test]
    fn examples_are_found_by_name_and_by_path() {
        let found = |name: &str| named(Path::new(name)).map(|example| example.path);
        for name in ["lru_flood", "lru_flood.yaml", "./workloads/lru_flood.yaml"] {
            assert_eq!(found(name), Some("lru_flood.yaml"), "{name}");
        }
        assert_eq!(found("ycsb/workloada"), Some("ycsb/workloada.yaml"));
        for name in [
            "mine/lru_flood.yaml",
            "/lru_flood",
            "traces/moving_readers.csv",
            "workloads",
            "",
        ] {
            assert_eq!(found(name), None, "{name}");
        }
    }

    #[test]
    fn the_listed_question_is_that_of_the_report() {
        for example in all().filter(|example| example.name() != "reference") {
            let beside = |name: &str| Ok(example.beside(Path::new(name)).unwrap().text.to_owned());
            let plan = crate::resolve(
                example.path,
                example.text,
                &Default::default(),
                &beside,
                &|_, _| Ok(None),
            )
            .map(|resolved| resolved.experiment)
            .unwrap();
            assert_eq!(example.question(), plan.first().question);
        }
    }
}
