//! Options of another tool that cachebench knows only to refuse them with advice.

use std::marker::PhantomData;

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches};

/// The options of a tool that are not supported.
pub(super) trait Table {
    /// The spellings of options, separated by spaces, and the nearest way to their effect.
    const ROWS: &'static [(&'static str, &'static str)];
}

/// Makes a command line with one of the options in `T` fail.
#[derive(Debug)]
pub(super) struct Unsupported<T>(PhantomData<T>);

fn options<T: Table>() -> impl Iterator<Item = (&'static str, &'static str)> {
    let rows = T::ROWS.iter();
    rows.flat_map(|(names, advice)| names.split(' ').map(move |name| (name, *advice)))
}

impl<T: Table> clap::Args for Unsupported<T> {
    fn augment_args(command: clap::Command) -> clap::Command {
        command.args(options::<T>().map(|(name, _)| {
            let option = Arg::new(name).hide(true).action(ArgAction::Append);
            let option = option.num_args(0..=1).default_missing_value("");
            match name.strip_prefix("--") {
                Some(long) => option.long(long),
                None => option.short(name.chars().last()),
            }
        }))
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        Self::augment_args(command)
    }
}

impl<T: Table> clap::FromArgMatches for Unsupported<T> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        match options::<T>().find(|(name, _)| matches.contains_id(name)) {
            None => Ok(Self(PhantomData)),
            Some((name, advice)) => Err(clap::Error::raw(
                ErrorKind::UnknownArgument,
                format!("{name} is not supported; {advice}"),
            )),
        }
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(drop)
    }
}
