//! What the subcommands share in reading their options.

pub(super) mod guessed_options;
pub(super) mod help;
pub(super) mod objective_args;
pub(super) mod option_values;
pub(super) mod output_format;
pub(super) mod password;
pub(super) mod password_command;
pub(super) mod png_args;
pub(super) mod server_name;
pub(super) mod short_help;
pub(super) mod wrong_arguments;
