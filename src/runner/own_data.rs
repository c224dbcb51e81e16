//! Completes a plan with data that it only names: the sizes of values in files, and the names of keys that are in the server.

use std::borrow::Cow;
use std::collections::BTreeMap;

use xxhash_rust::xxh3::Xxh3;

use super::error::RunError;
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{
    ExistingKeys, GeneratedValues, HistogramBucket, Plan, SizeDistribution, Values,
};
use cachebench_targets::{self as targets, RunningTarget};
use cachebench_traffic::Texts;
use cachebench_traffic::phase::value_file;

/// Maximum number of sizes by which a plan describes the values of a file.
const SIZES_MAX: usize = 200;

pub(super) fn resolve<'a>(
    mut plan: Cow<'a, Plan>,
    interrupt: &StopFlag,
) -> Result<Cow<'a, Plan>, RunError> {
    if !plan.value_options.files.is_empty() {
        describe_value_files(plan.to_mut()).map_err(RunError::Trace)?;
    }
    let Some(ExistingKeys::Found(search)) = plan.existing_keys.clone() else {
        return Ok(plan);
    };
    let find = || {
        targets::permit(&plan)?;
        let mut server =
            RunningTarget::launch(&plan, &plan.target, &plan.directives, plan.seed, interrupt)?;
        server.find_keys(&search, plan.keys.count, interrupt)
    };
    let names = find().map_err(|error| RunError::unless_interrupted(error, interrupt))?;
    let of_type = search
        .key_type
        .as_ref()
        .map_or(String::new(), |name| format!(" of the type `{name}`"));
    let found = format!(
        "{} has {} keys{of_type} that match `{}`",
        plan.target.name(),
        names.len(),
        search.pattern
    );
    match plan.to_mut().use_found_keys(&search, &names) {
        Ok(()) => Ok(plan),
        Err(_) if names.is_empty() => Err(RunError::Target(format!(
            "{found}; check the database, and `match` and `type` in `existing`"
        ))),
        Err(phase) => Err(RunError::Target(format!(
            "{found}, but the phase `{phase}` needs more; write a smaller range in its `keys`"
        ))),
    }
}

/// Gives the plan the sizes of the values in its files, from which the memory of a run is estimated, and a hash of their contents.
pub fn describe_value_files(plan: &mut Plan) -> Result<(), String> {
    let mut options = plan.value_options.clone();
    for file in &mut options.files {
        let values = value_file::read(file)?;
        let sized = Values::Sized(GeneratedValues::of(sizes(&values)));
        let mut hash = Xxh3::new();
        for value in values.iter() {
            hash.update(&(value.len() as u64).to_le_bytes());
            hash.update(value);
        }
        file.xxh128 = Some(format!("{:032x}", hash.digest128()));
        match plan
            .keys
            .spaces
            .iter_mut()
            .find(|space| space.keys == file.keys)
        {
            Some(space) => space.values = sized,
            None => plan.values = sized,
        }
    }
    plan.value_options = options;
    Ok(())
}

/// Returns the distribution of the sizes. If there are many, neighbouring sizes are replaced by their mean.
fn sizes(values: &Texts) -> SizeDistribution {
    let mut counts = BTreeMap::<u64, u64>::new();
    values
        .iter()
        .for_each(|value| *counts.entry(value.len() as u64).or_default() += 1);
    let counts: Vec<(u64, u64)> = counts.into_iter().collect();
    let bucket = |sizes: &[(u64, u64)]| {
        let (bytes, count) = sizes.iter().fold((0, 0), |(bytes, all), (size, count)| {
            (bytes + size * count, all + count)
        });
        HistogramBucket {
            size: u64::div_ceil(bytes, count),
            weight: count as f64,
        }
    };
    match counts[..] {
        [(size, _)] => SizeDistribution::Fixed(size),
        _ => SizeDistribution::Histogram(
            counts
                .chunks(counts.len().div_ceil(SIZES_MAX).max(1))
                .map(bucket)
                .collect(),
        ),
    }
}
