//! Reads the passwords of external servers from the environment or from a command, and has all passwords masked in messages. A workload
//! contains only the name of the variable.

use cachebench_model::plan::Dimension;
use cachebench_model::plan::Experiment;
use std::ffi::OsString;
use std::sync::OnceLock;
use std::time::Duration;

use super::password_command::PasswordCommand;
use crate::command_line::run::provenance::variable;
use cachebench_application::origin;
use cachebench_model::plan::{Database, Endpoint, Plan, Servers, Target, Timeouts};
use cachebench_support::input::BadInput;
use cachebench_support::mask;
use cachebench_targets as targets;
use cachebench_workload as workload;
use cachebench_workload::printed::{OtherPassword, USUAL_VARIABLE};

/// The variable with the password of servers for which no other is given. As in valkey-cli, it comes before that of redis-cli.
const VALKEY_FALLBACK: &str = "VALKEYCLI_AUTH";

/// The options that take the name of a variable with a secret. With a `$` too many, they get the secret itself.
const VARIABLE_OPTIONS: [&str; 2] = ["--password-env", "--hash-key-env"];

/// The `password_env` of a server whose password comes from [`COMMAND`]. A workload file cannot name this variable.
const FROM_COMMAND: &str = "--password-command";
static COMMAND: OnceLock<PasswordCommand> = OnceLock::new();

/// The options of all subcommands that connect to a server.
#[derive(Debug, clap::Args)]
pub(crate) struct PasswordArgs {
    /// Environment variable with the password of the server [default: VALKEYCLI_AUTH or REDISCLI_AUTH, if no other password is given]
    #[arg(long, value_name = "NAME")]
    password_env: Option<String>,
    /// Shell command that prints the password of the server, such as an IAM or Entra ID token; it runs again before the token
    /// expires
    #[arg(long, value_name = "COMMAND", conflicts_with = "password_env")]
    password_command: Option<String>,
    /// Time after which --password-command runs again; it also runs when the server rejects the password [default: 2m]
    #[arg(long, value_name = "TIME", requires = "password_command", value_parser = refresh)]
    password_refresh: Option<Duration>,
}

/// The Azure CLI has a new token 5 minutes before the old one expires, and Azure asks for it 3 minutes before.
const REFRESH: Duration = Duration::from_secs(120);

fn refresh(text: &str) -> Result<Duration, String> {
    match workload::duration(text)? {
        time if time < Duration::from_millis(100) => Err("write at least 100ms".to_owned()),
        time => Ok(time),
    }
}

impl PasswordArgs {
    /// The variable that the user has named.
    pub(crate) fn variable(&self) -> Option<&str> {
        self.password_env.as_deref().filter(|name| !name.is_empty())
    }

    /// The name of the option that is given.
    pub(crate) fn given(&self) -> Option<&'static str> {
        let command = self.password_command.as_ref().map(|_| FROM_COMMAND);
        self.variable().map(|_| "--password-env").or(command)
    }

    pub(crate) fn command(&self) -> Option<PasswordCommand> {
        Some(PasswordCommand {
            text: self.password_command.clone()?,
            refresh: self.password_refresh.unwrap_or(REFRESH),
        })
    }

    /// The password with which these options replace that of an address.
    pub(crate) fn replacement(&self) -> OtherPassword {
        match self.variable() {
            Some(name) => OtherPassword::Variable {
                name: name.to_owned(),
                value: std::env::var(name).unwrap_or_default(),
            },
            None if self.password_command.is_some() => OtherPassword::Command,
            None => OtherPassword::None,
        }
    }

    /// Lets the password of `endpoint` come from these options, in place of any other.
    pub(crate) fn apply(&self, endpoint: &mut Endpoint) {
        if let Some(name) = self.variable() {
            name.clone_into(&mut endpoint.password_env);
        } else if let Some(command) = self.command() {
            COMMAND.get_or_init(|| command);
            FROM_COMMAND.clone_into(&mut endpoint.password_env);
        }
    }

    /// The password from these options, or else in `VALKEYCLI_AUTH` or `REDISCLI_AUTH`.
    ///
    /// # Errors
    ///
    /// [`BadInput`] when the named variable is not set.
    pub(crate) fn read(&self) -> anyhow::Result<Option<String>> {
        match self.variable() {
            Some(name) => read(name, "server").map(Some),
            None => self
                .command()
                .map_or_else(|| Ok(fallback()), |command| command.start().map(Some)),
        }
    }
}

fn fallback() -> Option<String> {
    let password = variable(VALKEY_FALLBACK).or_else(|| variable(USUAL_VARIABLE));
    password.inspect(|password| mask::remember(password))
}

/// Has the passwords in the command line `args` masked in all messages.
pub(crate) fn remember(args: &[OsString]) {
    let words = args.iter().map(|word| word.to_string_lossy().into_owned());
    let words: Vec<String> = words.collect();
    mask::remember_in_arguments(&words);
    misplaced(&words).for_each(|(place, start)| mask::remember(&words[place][start..]));
}

/// The command line `words` without what stands in place of a variable's name.
pub(crate) fn without_misplaced(mut words: Vec<String>) -> Vec<String> {
    for (place, start) in misplaced(&words).collect::<Vec<_>>() {
        words[place].replace_range(start.., mask::MASK);
    }
    words
}

/// Finds the values of [`VARIABLE_OPTIONS`] that name no variable. Returns the index of each word, and where the value begins in it.
fn misplaced(words: &[String]) -> impl Iterator<Item = (usize, usize)> {
    words.iter().enumerate().filter_map(|(place, word)| {
        let (place, start) = match word.split_once('=') {
            Some((name, _)) if VARIABLE_OPTIONS.contains(&name) => (place, name.len() + 1),
            None if VARIABLE_OPTIONS.contains(&word.as_str()) => (place + 1, 0),
            _ => return None,
        };
        let value = &words.get(place)?[start..];
        // An option in this place shows that the value is missing.
        let is_misplaced =
            !value.is_empty() && !value.starts_with("--") && std::env::var_os(value).is_none();
        is_misplaced.then_some((place, start))
    })
}

/// Sets the passwords of the server and of the database from the environment variables that the plan names.
///
/// # Errors
///
/// [`BadInput`] when the variable is not set.
pub(crate) fn fill(experiment: &mut Experiment) -> anyhow::Result<()> {
    experiment.plans().for_each(Plan::remember_passwords);
    for application in experiment
        .plans_mut()
        .flat_map(|plan| &mut plan.application)
    {
        if let Database::Postgres {
            password,
            password_env,
            ..
        } = &mut application.origin.database
        {
            if !password_env.is_empty() {
                *password = read(password_env, "database")?;
            }
            mask::remember(password);
            let variables = std::env::vars_os().filter_map(|(name, value)| {
                Some((name.into_string().ok()?, value.into_string().ok()?))
            });
            origin::use_environment(variables);
        }
    }
    let has_targets = experiment.compares(Dimension::TARGET);
    experiment.change_loads(|plan| {
        if let Target::Endpoint(endpoint) = &mut plan.target {
            fill_endpoint(endpoint, &plan.timeouts)?;
            // One option gives the password for all compared servers.
            if has_targets {
                targets::login::drop_needless_password(endpoint, &plan.timeouts);
            }
        }
        Ok(())
    })
}

/// Sets the endpoint's password from the environment variable `password_env`. If it has neither, the server may be asked
/// which login it accepts.
///
/// # Errors
///
/// [`BadInput`] when the variable is not set.
pub(crate) fn fill_endpoint(endpoint: &mut Endpoint, timeouts: &Timeouts) -> anyhow::Result<()> {
    if let Servers::Sentinel(sentinels) = &mut endpoint.deployment.servers
        && !sentinels.password_env.is_empty()
    {
        sentinels.password = read(&sentinels.password_env, "Sentinels")?;
        mask::remember(&sentinels.password);
    }
    if let Some(command) = COMMAND
        .get()
        .filter(|_| endpoint.password_env == FROM_COMMAND)
    {
        targets::login::set_password(endpoint, command.start()?, timeouts);
        return Ok(());
    }
    if endpoint.password.is_empty() && endpoint.password_env.is_empty() {
        targets::login::complete(endpoint, fallback(), timeouts);
    }
    if !endpoint.password_env.is_empty() {
        let password = read(&endpoint.password_env, "server")?;
        mask::remember(&password);
        targets::login::set_password(endpoint, password, timeouts);
    }
    mask::remember(&endpoint.password);
    Ok(())
}

/// Reads the environment variable `name`. The error says that `whose` needs it, and never has the name, which may be the password itself.
fn read(name: &str, whose: &str) -> anyhow::Result<String> {
    std::env::var(name).map_err(|_| {
        BadInput(format!(
            "the environment variable for the password of the {whose} is not set; run `export NAME='PASSWORD'` first, and give \
             --password-env or `password_env` only its name, without `$`"
        ))
        .into()
    })
}
