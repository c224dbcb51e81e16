//! Finds out which part of a run this process is, from the flag `--part` or from the variables that cluster managers set.

/// Maximum number of parts.
const SIZE_MAX: u32 = 1_000;

/// The place of this process among the parts of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    /// The rank of this part, counted from 0; `None` if the parts draw their ranks at the meeting server.
    pub rank: Option<u32>,
    /// The number of parts.
    pub size: u32,
    /// The name under which the parts of this run find each other; `None` for the name of the workload.
    pub run: Option<String>,
}

/// Parses the value of `--part`, such as `3/8`.
///
/// # Errors
///
/// When the text is not a part and the number of parts. The error is a message for the user.
pub fn from_flag(text: &str) -> Result<Place, String> {
    let numbers = text
        .split_once('/')
        .and_then(|(part, size)| Some((part.parse::<u32>().ok()?, size.parse::<u32>().ok()?)));
    match numbers {
        Some((part, size)) if (1..=size).contains(&part) && size <= SIZE_MAX => Ok(Place {
            rank: Some(part - 1),
            size,
            run: None,
        }),
        _ => Err(format!(
            "write the number of this part and that of all parts, as in 3/8; the first part is 1, and there are at most {SIZE_MAX}"
        )),
    }
}

/// Returns the place that the environment tells, which `variable` reads. The variables of cachebench itself come first, then
/// those of Open MPI (whose processes also see Slurm's variables), MPICH and Slurm. All tasks of a Slurm job array belong to the
/// same run, with every process that they start.
///
/// # Errors
///
/// When no place or an invalid one is given. The error is a message for the user.
pub fn from_environment(variable: &dyn Fn(&str) -> Option<String>) -> Result<Place, String> {
    if variable("CACHEBENCH_SIZE").is_some() {
        return checked(own(variable)?);
    }
    let number = |name: &str| variable(name)?.parse::<u32>().ok();
    let both = |rank: &str, size: &str| Some((number(rank)?, number(size)?));
    let array = of_slurm_array(&number);
    // Each task of a job array is a job with an ID of its own.
    let array_job = variable("SLURM_ARRAY_JOB_ID");
    let job = array_job.clone().or_else(|| variable("SLURM_JOB_ID"));
    let (numbers, found) = if let Some(numbers) =
        both("OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE")
    {
        (numbers, array_job.or_else(|| variable("PMIX_NAMESPACE")))
    } else if let Some(numbers) = both("PMI_RANK", "PMI_SIZE") {
        (numbers, job)
    } else if let (Some(step), Some(numbers)) = (
        variable("SLURM_STEP_ID"),
        both("SLURM_PROCID", "SLURM_STEP_NUM_TASKS"),
    ) {
        let job = job.unwrap_or_default();
        (numbers, Some(format!("{job}.{step}")))
    } else if array.is_some() {
        ((0, 1), array_job)
    } else if number("SLURM_NTASKS").is_some_and(|tasks| tasks > 1) {
        return Err(
            "this process is in a Slurm allocation of several tasks, but srun has not started it: write srun before the command"
                .to_owned(),
        );
    } else {
        return Err(
            "`--meet` is given, but nothing tells which part this is: add --part 1/4 for the first of four parts, or set \
             CACHEBENCH_SIZE and CACHEBENCH_RANK (counted from 0)"
                .to_owned(),
        );
    };
    let (rank, size) = within(array.unwrap_or((0, 1)), numbers);
    checked(Place {
        rank: Some(rank),
        size,
        run: variable("CACHEBENCH_RUN").or(found),
    })
}

/// Returns the rank of a process among the processes of all tasks of a job array, and their number. Every task has `size` processes.
fn within((task, tasks): (u32, u32), (rank, size): (u32, u32)) -> (u32, u32) {
    let before = task.saturating_mul(size);
    (before.saturating_add(rank), tasks.saturating_mul(size))
}

/// Returns the place from cachebench's own variables. Without a rank, the index of a Kubernetes job is used; without that,
/// the meeting server gives the ranks.
fn own(variable: &dyn Fn(&str) -> Option<String>) -> Result<Place, String> {
    let parsed = |name: &str, text: &str| {
        text.parse::<u32>()
            .map_err(|_| format!("{name} is \"{text}\", but must be a whole number"))
    };
    let size = variable("CACHEBENCH_SIZE").unwrap_or_default();
    let rank = match variable("CACHEBENCH_RANK") {
        // In a job of Docker Swarm, slots count from 0, and the template replaces slot 0 by the id of the node.
        Some(text) if variable("CACHEBENCH_NODE").as_ref() == Some(&text) => Some(0),
        Some(text) => Some(parsed("CACHEBENCH_RANK", &text)?),
        None => match variable("JOB_COMPLETION_INDEX") {
            Some(text) => Some(parsed("JOB_COMPLETION_INDEX", &text)?),
            None => None,
        },
    };
    let run = variable("CACHEBENCH_RUN");
    if rank.is_none() && run.is_none() {
        return Err(
            "CACHEBENCH_SIZE is set without CACHEBENCH_RANK, so the parts draw their ranks at the meeting server. This needs a new \
             name for every run: set CACHEBENCH_RUN, for example to $(date +%s), to the same text for all parts"
                .to_owned(),
        );
    }
    Ok(Place {
        rank,
        size: parsed("CACHEBENCH_SIZE", &size)?,
        run,
    })
}

/// Returns the rank and the size of a Slurm job array, whose indices may start anywhere and have gaps of equal width.
fn of_slurm_array(number: &dyn Fn(&str) -> Option<u32>) -> Option<(u32, u32)> {
    let index = number("SLURM_ARRAY_TASK_ID")?.checked_sub(number("SLURM_ARRAY_TASK_MIN")?)?;
    let step = number("SLURM_ARRAY_TASK_STEP").unwrap_or(1).max(1);
    Some((index / step, number("SLURM_ARRAY_TASK_COUNT")?))
}

fn checked(place: Place) -> Result<Place, String> {
    let Place { rank, size, .. } = place;
    let is_valid = (1..=SIZE_MAX).contains(&size) && rank.is_none_or(|rank| rank < size);
    if is_valid {
        return Ok(place);
    }
    Err(format!(
        "the environment says that this is the part with rank {} of {size}: ranks count from 0, and there are at most {SIZE_MAX} \
         parts",
        rank.unwrap_or_default()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(variables: &[(&str, &str)]) -> Result<(Option<u32>, u32, Option<String>), String> {
        let variable = |name: &str| {
            let mut variables = variables.iter();
            let found = variables.find(|(known, _)| *known == name);
            found.map(|(_, value)| (*value).to_owned())
        };
        from_environment(&variable).map(|place| (place.rank, place.size, place.run))
    }

    #[test]
    fn the_flag_counts_from_one() {
        let place = from_flag("3/8").unwrap();
        assert_eq!((place.rank, place.size), (Some(2), 8));
        for wrong in ["0/8", "9/8", "3", "a/b", "1/0", "1/1001", "-1/2"] {
            assert!(from_flag(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn variables_of_cluster_managers_are_understood() {
        let run = |text: &str| Some(text.to_owned());
        let slurm = [
            ("SLURM_JOB_ID", "7"),
            ("SLURM_STEP_ID", "0"),
            ("SLURM_PROCID", "2"),
            ("SLURM_STEP_NUM_TASKS", "4"),
        ];
        assert_eq!(found(&slurm), Ok((Some(2), 4, run("7.0"))));
        let mut mpi = slurm.to_vec();
        mpi.extend([("OMPI_COMM_WORLD_RANK", "1"), ("OMPI_COMM_WORLD_SIZE", "3")]);
        assert_eq!(found(&mpi), Ok((Some(1), 3, None)));
        let array = [
            ("SLURM_ARRAY_TASK_ID", "14"),
            ("SLURM_ARRAY_TASK_MIN", "10"),
            ("SLURM_ARRAY_TASK_STEP", "2"),
            ("SLURM_ARRAY_TASK_COUNT", "5"),
            ("SLURM_ARRAY_JOB_ID", "9"),
        ];
        assert_eq!(found(&array), Ok((Some(2), 5, run("9"))));
        let kubernetes = [
            ("CACHEBENCH_SIZE", "4"),
            ("CACHEBENCH_RUN", "u"),
            ("JOB_COMPLETION_INDEX", "3"),
        ];
        assert_eq!(found(&kubernetes), Ok((Some(3), 4, run("u"))));
        let swarm = [
            ("CACHEBENCH_SIZE", "4"),
            ("CACHEBENCH_RANK", "node"),
            ("CACHEBENCH_NODE", "node"),
        ];
        assert_eq!(found(&swarm), Ok((Some(0), 4, None)));
        let compose = [("CACHEBENCH_SIZE", "4"), ("CACHEBENCH_RUN", "u")];
        assert_eq!(found(&compose), Ok((None, 4, run("u"))));
    }

    #[test]
    fn every_process_of_a_job_array_is_another_part() {
        let place = |task: &str, others: &[(&str, &str)]| {
            let array = [
                ("SLURM_ARRAY_TASK_ID", task),
                ("SLURM_ARRAY_TASK_MIN", "0"),
                ("SLURM_ARRAY_TASK_COUNT", "2"),
                ("SLURM_ARRAY_JOB_ID", "9"),
                ("SLURM_JOB_ID", task),
            ];
            found(&[&array[..], others].concat())
        };
        let run = |text: &str| Some(text.to_owned());
        let srun = |rank, size| {
            [
                ("SLURM_STEP_ID", "0"),
                ("SLURM_PROCID", rank),
                ("SLURM_STEP_NUM_TASKS", size),
            ]
        };
        assert_eq!(place("0", &srun("0", "1")), Ok((Some(0), 2, run("9.0"))));
        assert_eq!(place("1", &srun("0", "1")), Ok((Some(1), 2, run("9.0"))));
        assert_eq!(place("0", &srun("2", "3")), Ok((Some(2), 6, run("9.0"))));
        assert_eq!(place("1", &srun("0", "3")), Ok((Some(3), 6, run("9.0"))));
        let mpi = [("OMPI_COMM_WORLD_RANK", "0"), ("OMPI_COMM_WORLD_SIZE", "1")];
        assert_eq!(place("1", &mpi), Ok((Some(1), 2, run("9"))));
    }

    #[test]
    fn incomplete_variables_are_errors_with_advice() {
        assert!(found(&[]).unwrap_err().contains("--part 1/4"));
        let sbatch = [("SLURM_NTASKS", "4"), ("SLURM_PROCID", "0")];
        assert!(found(&sbatch).unwrap_err().contains("srun before"));
        let unnamed = [("CACHEBENCH_SIZE", "4")];
        assert!(found(&unnamed).unwrap_err().contains("CACHEBENCH_RUN"));
        let beyond = [("CACHEBENCH_SIZE", "4"), ("CACHEBENCH_RANK", "4")];
        assert!(found(&beyond).unwrap_err().contains("rank 4 of 4"));
    }
}
