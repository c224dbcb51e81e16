//! Reads the passwords of external servers from the environment, and has all passwords masked in messages. A workload
//! contains only the name of the variable.

use std::ffi::OsString;

use super::exit_code::BadInput;
use crate::workload::plan::{Database, Endpoint, Plan, Target};
use crate::{mask, origin};

/// Has the passwords in the command line `args` masked in all messages.
pub(super) fn remember(args: &[OsString]) {
    let words = args.iter().map(|word| word.to_string_lossy().into_owned());
    mask::remember_in_arguments(&words.collect::<Vec<_>>());
}

/// Sets the passwords of the server and of the database from the environment variables that the plan names.
///
/// # Errors
///
/// [`BadInput`] when the variable is not set.
pub(super) fn fill(plan: &mut Plan) -> anyhow::Result<()> {
    plan.remember_passwords();
    let variants = plan.variants.iter_mut();
    let applications = variants.filter_map(|variant| variant.application.as_mut());
    for application in applications.chain(&mut plan.application) {
        if let Database::Postgres {
            password,
            password_env,
            ..
        } = &mut application.origin.database
        {
            fill_text(password, password_env, "database")?;
            let variables = std::env::vars_os().filter_map(|(name, value)| {
                Some((name.into_string().ok()?, value.into_string().ok()?))
            });
            origin::use_environment(variables);
        }
    }
    match &mut plan.target {
        Target::Endpoint(endpoint) => fill_endpoint(endpoint),
        _ => Ok(()),
    }
}

/// Sets the endpoint's password from the environment variable `password_env`, if that is not empty.
///
/// # Errors
///
/// [`BadInput`] when the variable is not set.
pub(super) fn fill_endpoint(endpoint: &mut Endpoint) -> anyhow::Result<()> {
    fill_text(&mut endpoint.password, &endpoint.password_env, "server")
}

/// Sets `password` from the environment variable `name`, if that is not empty. Error messages say that `whose` needs it.
fn fill_text(password: &mut String, name: &str, whose: &str) -> anyhow::Result<()> {
    if name.is_empty() {
        mask::remember(password);
        return Ok(());
    }
    *password = std::env::var(name).map_err(|_| {
        BadInput(format!(
            "the environment variable {name}, which should contain the password of the {whose}, is not set; run `export \
             {name}='PASSWORD'` first"
        ))
    })?;
    mask::remember(password);
    Ok(())
}
