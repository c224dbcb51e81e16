//! What the subcommands share in reading their options. [`table`] defines those that change a workload, and [`shared`] the others.

pub(super) mod guessed_options;
pub(super) mod help;
pub(super) mod objective_args;
pub(super) mod option_values;
pub(super) mod output_format;
pub(super) mod password;
pub(super) mod password_command;
pub(super) mod png_args;
pub(super) mod server_name;
pub(super) mod shared;
pub(super) mod short_help;
mod table;
pub(super) mod wrong_arguments;

use clap::{Arg, ArgAction, ArgMatches, Command};

use cachebench_support::input::BadInput;
use cachebench_support::shell;
use cachebench_workload::{Edit, Setting, ttl_patterns};
use option_values::List;
use table::{ROWS, Row};

/// The subcommands that cannot compare the values of a list.
const WITHOUT_VARIANTS: [&str; 4] = ["plan", "tune", "fit", "cluster"];

/// The options of [`table`] that the user has given. A subcommand gets all that are meant for it by having a field of this type.
#[derive(Debug, Clone, Default)]
pub(super) struct Options(Vec<(&'static Row, List<String>)>);

impl Options {
    pub(super) fn values(&self, setting: Setting) -> &[String] {
        let given = self.0.iter().find(|(row, _)| row.setting == setting);
        given.map_or(&[], |(_, list)| &list.values)
    }

    pub(super) fn has(&self, setting: Setting) -> bool {
        !self.values(setting).is_empty()
    }

    /// The value of an option of which the subcommand cannot compare several.
    pub(super) fn only(&self, setting: Setting) -> Result<Option<&str>, BadInput> {
        match self.values(setting) {
            [first, _, ..] => Err(BadInput(format!(
                "{0} takes one value here; run the command once for each, beginning with `{0} {first}`",
                name(setting)
            ))),
            values => Ok(values.first().map(String::as_str)),
        }
    }

    pub(super) fn has_lists(&self) -> bool {
        self.refuse_lists().is_err()
    }

    /// For a command that has no variants.
    pub(super) fn refuse_lists(&self) -> Result<(), BadInput> {
        let has_one_ttl = ttl_patterns::combined(self.values(Setting::Ttl)).len() == 1;
        let settings = self.0.iter().map(|(row, _)| row.setting);
        settings
            .filter(|setting| {
                *setting != Setting::Path && !(*setting == Setting::Ttl && has_one_ttl)
            })
            .try_for_each(|setting| self.only(setting).map(drop))
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.0.iter().map(|(row, _)| row.names[0])
    }

    /// The options for `settings` as the words of a command, each after a space.
    pub(super) fn words(&self, settings: &[Setting]) -> String {
        let given = self
            .0
            .iter()
            .filter(|(row, _)| settings.contains(&row.setting));
        given
            .map(|(row, list)| words(row.names[0], &[list.values.join(",")]))
            .collect()
    }

    pub(super) fn without(&self, settings: &[Setting]) -> Self {
        let kept = self
            .0
            .iter()
            .filter(|(row, _)| !settings.contains(&row.setting));
        Self(kept.cloned().collect())
    }

    /// Gives the option for `setting` these `values` in place of the user's.
    pub(super) fn with(&self, setting: Setting, values: Vec<String>) -> Self {
        let mut options = self.without(&[setting]);
        let row = ROWS
            .iter()
            .find(|row| row.setting == setting && !values.is_empty());
        options.0.extend(row.map(|row| (row, List::from(values))));
        options
    }

    pub(super) fn edits(&self) -> Vec<Edit> {
        option_values::warn_of_millions(self.values(Setting::Capacity));
        let mut edits = Vec::new();
        for (row, List { values }) in &self.0 {
            let option = row.names[0];
            match row.setting {
                Setting::Path => edits.extend(values.iter().map(|text| Edit::set(option, text))),
                Setting::Ttl => edits.push(Edit::new(
                    option,
                    row.setting,
                    ttl_patterns::combined(values),
                )),
                setting => edits.push(Edit::new(option, setting, values.clone())),
            }
        }
        edits
    }
}

/// An `option` once for each of its `values`, as the words of a command, each after a space.
pub(super) fn words(option: &str, values: &[String]) -> String {
    let with_value = |value: &String| format!(" {option} {}", shell::word(value));
    values.iter().map(with_value).collect()
}

/// The option for `setting`, with its dashes.
pub(super) fn name(setting: Setting) -> &'static str {
    let row = ROWS.iter().find(|row| row.setting == setting);
    row.map_or("", |row| row.names[0])
}

fn argument(row: &Row, subcommand: &str) -> Option<Arg> {
    let taker = if ["check", "gate"].contains(&subcommand) {
        "run"
    } else {
        subcommand
    };
    let (_, help) = row
        .helps
        .iter()
        .find(|(takers, _)| takers.split(' ').any(|one| one == taker))?;
    // As with the options of redis-benchmark, the last one counts.
    let is_repeated = row.is_repeated && (taker != "bench" || row.setting == Setting::Path);
    let (help, value_name) = match WITHOUT_VARIANTS.contains(&taker) {
        true => (
            help.replace("; several are compared", ""),
            row.value_name.trim_end_matches(",..."),
        ),
        false => ((*help).to_owned(), row.value_name),
    };
    let mut names = row.names.iter().map(|name| name.trim_start_matches('-'));
    let argument = Arg::new(row.names[0])
        .long(names.next())
        .aliases(names)
        .help(help.trim().to_owned());
    let action = if is_repeated {
        ArgAction::Append
    } else {
        ArgAction::Set
    };
    Some(
        argument
            .value_name(value_name)
            .value_parser(row.parse)
            .action(action),
    )
}

impl clap::Args for Options {
    fn augment_args(command: Command) -> Command {
        let subcommand = command.get_name().to_owned();
        command.args(ROWS.iter().filter_map(|row| argument(row, &subcommand)))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl clap::FromArgMatches for Options {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let given = |row: &'static Row| {
            let lists = matches.try_get_many::<List<String>>(row.names[0]).ok()??;
            Some((row, lists.cloned().reduce(List::followed_by)?))
        };
        Ok(Self(ROWS.iter().filter_map(given).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

#[cfg(test)]
mod rule_tests;
#[cfg(test)]
mod tests;
