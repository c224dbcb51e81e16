//! The arguments of a run in several parts, and the environment variables with the same meaning.

use cachebench_model::plan::Experiment;
use std::path::PathBuf;
use std::time::Duration;

use crate::command_line::options::password;
use crate::command_line::terminal;
use cachebench_model::plan::modes::Mode;
use cachebench_model::recording::records::Recording;
use cachebench_runner::parts::{
    Invitation, Meeting, PATIENCE, PartsError, Place, from_environment, from_flag,
};
use cachebench_runner::{StopFlag, threads};
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_traces::check_traces::look;
use cachebench_workload as workload;

/// The environment variable that replaces `--meet`.
const MEET: &str = "CACHEBENCH_MEET";

#[derive(Debug, clap::Args)]
pub(crate) struct PartArgs {
    /// Run only this part of the workload's load, as in 3/8, together with the other parts on other machines; needs
    /// --meet
    #[arg(long, value_name = "PART/PARTS")]
    part: Option<String>,
    /// Where the parts connect to each other: the host of part 1 with a free port, or a Redis server other than the target, as
    /// redis://HOST:PORT. Without --part, the part number comes from Slurm, Open MPI, or CACHEBENCH_RANK and CACHEBENCH_SIZE
    #[arg(long, value_name = "URL")]
    meet: Option<String>,
    /// How long to wait for the other parts [default: 60s]
    #[arg(long, value_name = "DURATION")]
    wait: Option<String>,
}

impl PartArgs {
    pub(crate) fn is_given(&self) -> bool {
        self.part.is_some() || self.meet.is_some() || self.wait.is_some()
    }

    /// Meets the other parts if this process is a part of a run.
    ///
    /// # Errors
    ///
    /// [`BadInput`] when the arguments or the workload do not allow a run in parts, and
    /// [`PartsError`](cachebench_runner::parts::PartsError) when the parts cannot meet.
    pub(crate) fn join(
        &self,
        experiment: &Experiment,
        traces: &Traces,
        is_quiet: bool,
        interrupt: &StopFlag,
    ) -> anyhow::Result<Option<Meeting>> {
        let variable = |name: &str| std::env::var(name).ok().filter(|text| !text.is_empty());
        let Some(url) = self.meeting_url(&variable).map_err(BadInput)? else {
            return Ok(None);
        };
        let place = self.place(&variable).map_err(BadInput)?;
        experiment
            .plans()
            .try_for_each(|plan| Mode::Parts.check(plan))
            .map_err(BadInput)?;
        // The parts compare the contents of their traces, because the paths may differ.
        let (look, mut experiment) = (
            look(experiment, traces).map_err(BadInput)?,
            experiment.clone(),
        );
        // The parts compare files by their contents, because their paths may differ between machines.
        experiment
            .change_loads(cachebench_runner::own_data::describe_value_files)
            .map_err(BadInput)?;
        look.add_to(&mut experiment);
        let experiment = &experiment;
        let mut server =
            workload::endpoint(&url).map_err(|why| BadInput(format!("--meet: {why}")))?;
        password::fill_endpoint(&mut server, &experiment.first().timeouts)?;
        let patience = self.patience()?;
        if !is_quiet {
            terminal::note(&format!("Waiting for {} parts at {server}", place.size));
        }
        let invitation = Invitation {
            server: &server,
            place: &place,
            patience,
            workers: threads(experiment.first()),
        };
        let meeting = cachebench_runner::parts::join(experiment, &invitation, interrupt)?;
        if !is_quiet {
            terminal::note(&format!(
                "This is {}, and all parts are there",
                meeting.name()
            ));
        }
        Ok(Some(meeting))
    }

    /// Returns the URL at which the parts meet, or `None` if this process runs the whole workload. The error is a message for
    /// the user.
    fn meeting_url(
        &self,
        variable: &dyn Fn(&str) -> Option<String>,
    ) -> Result<Option<String>, String> {
        if let Some(url) = self.meet.clone().or_else(|| variable(MEET)) {
            return Ok(Some(url));
        }
        let is_set = |name: &&str| variable(name).is_some();
        let set = ["CACHEBENCH_SIZE", "CACHEBENCH_RANK"]
            .into_iter()
            .find(is_set);
        let (given, otherwise) = match (&self.part, set) {
            (Some(_), _) => ("--part", ""),
            (None, Some(name)) => (
                name,
                ". To run the whole workload in this process, unset CACHEBENCH_SIZE and CACHEBENCH_RANK",
            ),
            (None, None) if self.wait.is_some() => {
                terminal::ignored(
                    "--wait",
                    "it is for a run in parts; add --meet, or remove it",
                );
                return Ok(None);
            }
            (None, None) => return Ok(None),
        };
        Err(format!(
            "{given} needs --meet redis://HOST:PORT, where the parts find each other: write the machine of part 1 and a free port, the \
             same for all parts{otherwise}"
        ))
    }

    fn place(&self, variable: &dyn Fn(&str) -> Option<String>) -> Result<Place, String> {
        let Some(text) = &self.part else {
            return from_environment(variable);
        };
        let place = from_flag(text).map_err(|why| format!("--part {text}: {why}"))?;
        Ok(Place {
            run: variable("CACHEBENCH_RUN"),
            ..place
        })
    }

    fn patience(&self) -> Result<Duration, BadInput> {
        let Some(text) = &self.wait else {
            return Ok(PATIENCE);
        };
        workload::duration(text).map_err(|why| BadInput(format!("--wait {text}: {why}")))
    }
}

/// Whether the user has stopped this part while it waited for the others.
pub(crate) fn is_interrupt(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(PartsError::Interrupted))
}

/// Tells the user that part 1 has the results of this part and writes the report. Returns false if this part must save its
/// results itself: it is the first one, runs alone, or has lost part 1.
pub(crate) fn has_handed_in(meeting: Option<&Meeting>, is_quiet: bool) -> bool {
    let Some(meeting) = meeting.filter(|meeting| meeting.has_ended() && !meeting.is_first()) else {
        return false;
    };
    if !is_quiet {
        terminal::note(&format!(
            "Part 1 on {} has the results of {} and writes the report",
            meeting.first_host(),
            meeting.name()
        ));
    }
    true
}

/// Returns the folder for the results of this part. Several parts may share a file system and have the same `--out`.
pub(crate) fn folder(meeting: Option<&Meeting>, folder: PathBuf) -> PathBuf {
    let Some(meeting) = meeting.filter(|meeting| !meeting.is_first()) else {
        return folder;
    };
    let mut name = folder.into_os_string();
    name.push(format!("-{}", meeting.name().replace(' ', "-")));
    name.into()
}

/// Says how to add the results of the other parts, if the recording has only those of this part.
pub(crate) fn advise_merge(meeting: Option<&Meeting>, recording: &Recording) {
    if let Some(meeting) = meeting.filter(|meeting| meeting.size() > 1)
        && recording.parts.len() == 1
    {
        let repetitions = recording.variants.iter().map(|one| one.repetitions.len());
        let advice = match repetitions.sum::<usize>() {
            0..=1 => "`cachebench merge` adds those of the other parts",
            _ => {
                "If part 1 still runs, its report contains the repetitions that all parts have completed. Otherwise, `cachebench merge` adds \
                 the results of the other parts"
            }
        };
        terminal::note(&format!(
            "These are the results of {} alone. {advice}",
            meeting.name()
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_without_a_meeting_server_is_an_error_with_advice() {
        let url = |part: Option<&str>, set: &[&str]| {
            let arguments = PartArgs {
                part: part.map(str::to_owned),
                meet: None,
                wait: None,
            };
            arguments.meeting_url(&|name| set.contains(&name).then(|| "1".to_owned()))
        };
        assert_eq!(url(None, &["SLURM_PROCID", "CACHEBENCH_RUN"]), Ok(None));
        let both = ["CACHEBENCH_RANK", "CACHEBENCH_SIZE"];
        for (part, set, start) in [
            (Some("1/2"), &[][..], "--part needs --meet"),
            (None, &both[..], "CACHEBENCH_SIZE needs --meet"),
            (None, &both[..1], "CACHEBENCH_RANK needs --meet"),
        ] {
            let error = url(part, set).unwrap_err();
            assert!(error.starts_with(start), "{error}");
        }
        assert_eq!(url(None, &[MEET, both[0]]), Ok(Some("1".to_owned())));
    }
}
