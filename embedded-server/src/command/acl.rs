//! The ACL command.

use rand::rngs::SysRng;
use rand::{Rng, TryRng};

use super::error::{Handlers, Outcome, Refusal, handler, help, integer_in, unknown_subcommand};
use super::refusal;
use crate::acl;
use crate::acl::{Denial, RuleError, Selector, User};
use crate::command_info::{CATEGORIES, table};
use crate::log::Level;
use crate::resp::{Arguments, Reply};
use crate::server::context::Context;
use crate::server::users::all_channels;
use crate::text::is;

/// How many entries ACL LOG returns by default.
const DEFAULT_COUNT: usize = 10;
/// The default and the largest length of a password from ACL GENPASS, in bits.
const PASSWORD_BITS: i64 = 256;
const PASSWORD_BITS_MAX: i64 = 4096;

const NO_FILE: &str = "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the \
                       ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file \
                       set) in order to store users in the Redis configuration.";

pub(super) const HANDLERS: Handlers = &[
    ("acl", handler!(unknown_subcommand)),
    ("acl|cat", handler!(cat)),
    ("acl|deluser", handler!(deluser)),
    ("acl|dryrun", handler!(dryrun)),
    ("acl|genpass", handler!(genpass)),
    ("acl|getuser", handler!(getuser)),
    ("acl|list", handler!(list)),
    ("acl|load", handler!(load)),
    ("acl|log", handler!(log)),
    ("acl|save", handler!(save)),
    ("acl|setuser", handler!(setuser)),
    ("acl|users", handler!(users)),
    ("acl|whoami", handler!(whoami)),
    ("acl|help", |context, _| help(context, HELP)),
];

const HELP: &[&str] = &[
    "ACL <subcommand> [<arg> ...]. Subcommands are:",
    "CAT [<category>]",
    "    List the ACL categories, or the commands of a category.",
    "SETUSER <user> [<rule> ...]",
    "    Create or change a user. If one rule is invalid, nothing is changed.",
    "GETUSER <user> | LIST | USERS",
    "    Show the rules of one user or of all users, or only the names.",
    "DELUSER <user> [<user> ...]",
    "    Delete users and close their connections.",
    "DRYRUN <user> <command> [<arg> ...]",
    "    Check whether a user may execute a command.",
    "GENPASS [<bits>]",
    "    Generate a random password, by default with 256 bits.",
    "LOG [<count> | RESET]",
    "    Show the latest refused commands and logins.",
    "LOAD | SAVE",
    "    Load the ACL file, or save the users to it.",
    "WHOAMI",
    "    Show the user of this connection.",
    "HELP",
    "    Show this help.",
];

/// The error for an ACL subcommand with too many arguments.
fn too_many_arguments(arguments: &Arguments<'_>) -> Refusal {
    refusal::misused_subcommand(b"ACL", &arguments[1]).into()
}

fn cat(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let category = match (arguments.get(2), arguments.len()) {
        (None, _) => {
            context.reply.bulks(CATEGORIES.iter());
            return Ok(());
        }
        (Some(category), 3) => category,
        _ => return Err(too_many_arguments(arguments)),
    };
    if !CATEGORIES.iter().any(|name| is(category, name)) {
        return Err(Refusal::quoting(&[
            b"ERR Unknown category '",
            category,
            b"'",
        ]));
    }
    let members = table().all().iter().filter(|command| {
        let mut categories = command.categories().into_iter();
        categories.any(|name| is(category, name))
    });
    let names: Vec<_> = members.map(|command| command.full_name).collect();
    context.reply.bulks(names.iter());
    Ok(())
}

fn setuser(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let name = &arguments[2];
    if !acl::is_name(name) {
        return Err("ERR Usernames can't contain spaces or null characters".into());
    }
    let all_channels = all_channels(&context.server.config);
    let user = match context.server.users.get(name) {
        Some(user) => User::clone(user),
        None => User::new(name, all_channels),
    };
    let rules: Vec<&[u8]> = arguments.from(3).iter().collect();
    let user = user
        .with_rules(&rules, all_channels)
        .map_err(|refused| match refused.reason {
            RuleError::Unmatched => format!(
                "ERR Unmatched parenthesis in acl selector starting at '{}'.",
                refused.rule
            ),
            reason => format!(
                "ERR Error in ACL SETUSER modifier '{}': {reason}",
                refused.rule
            ),
        })?;
    context.server.set_user(context.client, user);
    context.reply.ok();
    Ok(())
}

fn deluser(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let names = arguments.from(2);
    if names.iter().any(|name| name == acl::DEFAULT_USER) {
        return Err("ERR The 'default' user cannot be removed".into());
    }
    let remove = |name: &&[u8]| context.server.remove_user(context.client, name);
    let removed = names.iter().filter(remove).count();
    context.reply.count(removed);
    Ok(())
}

fn getuser(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let Context { server, reply, .. } = context;
    let Some(user) = server.users.get(&arguments[2]) else {
        reply.null();
        return Ok(());
    };
    reply.map(6);
    reply.bulk(b"flags");
    let flags: Vec<_> = user.flags().collect();
    reply.set(flags.len());
    flags.iter().for_each(|flag| reply.bulk(flag.as_bytes()));
    reply.bulk(b"passwords");
    reply.bulks(user.passwords());
    put_selector(reply, user.root());
    reply.bulk(b"selectors");
    reply.array(user.selectors().len());
    for selector in user.selectors() {
        reply.map(3);
        put_selector(reply, selector);
    }
    Ok(())
}

/// Writes the fields `commands`, `keys` and `channels` of ACL GETUSER, which describe the rules of one of the user's
/// selectors.
fn put_selector(reply: &mut Reply, selector: &Selector) {
    reply.text_entry("commands", selector.command_rules());
    reply.text_entry("keys", selector.key_rules());
    reply.text_entry("channels", selector.channel_rules());
}

fn list(context: &mut Context<'_>, _: &Arguments<'_>) -> Outcome {
    let users = context.server.users.iter();
    context.reply.bulks(users.map(|user| user.describe()));
    Ok(())
}

fn users(context: &mut Context<'_>, _: &Arguments<'_>) -> Outcome {
    let users = context.server.users.iter();
    context.reply.bulks(users.map(|user| &user.name));
    Ok(())
}

fn whoami(context: &mut Context<'_>, _: &Arguments<'_>) -> Outcome {
    context.reply.bulk(&context.client.login.user.name);
    Ok(())
}

fn dryrun(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let (name, line) = (&arguments[2], arguments.from(3));
    let Context { server, reply, .. } = context;
    let user = server
        .users
        .get(name)
        .ok_or_else(|| Refusal::quoting(&[b"ERR User '", name, b"' not found"]))?;
    let command = server.config.renames.resolve(&line);
    let command = command
        .filter(|command| command.subcommands.is_empty() || line.len() == 1)
        .ok_or_else(|| Refusal::quoting(&[b"ERR Command '", &line[0], b"' not found"]))?;
    if !command.accepts(line.len()) {
        return Err(Refusal::arity(command.full_name));
    }
    let object = |position| line.get(position).unwrap_or_default();
    let (object, kind): (&[u8], &[u8]) = match user.check(command, &line) {
        Ok(()) => {
            reply.ok();
            return Ok(());
        }
        Err(Denial::Command) => {
            let name = &command.full_name;
            let text = format!("This user has no permissions to run the '{name}' command");
            reply.bulk(text.as_bytes());
            return Ok(());
        }
        Err(Denial::Key(position)) => (object(position), b"' key"),
        Err(Denial::Channel(position)) => (object(position), b"' channel"),
    };
    let text = b"This user has no permissions to access the '";
    reply.bulk(&[text, object, kind].concat());
    Ok(())
}

fn genpass(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let bits = match (arguments.get(2), arguments.len()) {
        (None, _) => PASSWORD_BITS,
        (Some(bits), 3) => integer_in(bits)?,
        _ => return Err(too_many_arguments(arguments)),
    };
    let digits = usize::try_from(bits).map_or(0, |bits| bits.div_ceil(4));
    if digits == 0 || bits > PASSWORD_BITS_MAX {
        return Err("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096".into());
    }
    let mut bytes = vec![0; digits.div_ceil(2)];
    if context.server.config.seed == 0 {
        let drawn = SysRng.try_fill_bytes(&mut bytes);
        drawn.map_err(|error| format!("ERR The system gives no random numbers: {error}"))?;
    } else {
        // If the configuration sets a seed, ACL GENPASS must return the same passwords in every run.
        context.server.random.fill_bytes(&mut bytes);
    }
    let mut password: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    password.truncate(digits);
    context.reply.bulk(password.as_bytes());
    Ok(())
}

fn log(context: &mut Context<'_>, arguments: &Arguments<'_>) -> Outcome {
    let Context { server, reply, .. } = context;
    let asked = match (arguments.get(2), arguments.len()) {
        (None, _) => DEFAULT_COUNT,
        (Some(word), 3) if is(word, "reset") => {
            server.acl_log.clear();
            reply.ok();
            return Ok(());
        }
        (Some(count), 3) => usize::try_from(integer_in(count)?).unwrap_or(0),
        _ => return Err(too_many_arguments(arguments)),
    };
    reply.array(server.acl_log.iter().len().min(asked));
    for entry in server.acl_log.iter().take(asked) {
        let age_ms = server.now_ms.saturating_sub(entry.at_ms).max(0);
        reply.map(7);
        reply.integer_entry("count", entry.count);
        reply.text_entry("reason", entry.reason.name());
        reply.text_entry("context", entry.context.name());
        reply.text_entry("object", &entry.object);
        reply.text_entry("username", &entry.user);
        reply.bulk(b"age-seconds");
        reply.double(age_ms as f64 / 1000.0);
        reply.text_entry("client-info", &entry.client);
    }
    Ok(())
}

fn load(context: &mut Context<'_>, _: &Arguments<'_>) -> Outcome {
    let reloaded = context.server.reload_users(context.client);
    if !reloaded.map_err(|error| format!("ERR {error}"))? {
        return Err(NO_FILE.into());
    }
    context.reply.ok();
    Ok(())
}

fn save(context: &mut Context<'_>, _: &Arguments<'_>) -> Outcome {
    match context.server.save_users() {
        Ok(true) => {
            context.reply.ok();
            Ok(())
        }
        Ok(false) => Err(NO_FILE.into()),
        Err(error) => {
            let message = format!("The ACL file cannot be written: {error}");
            context.server.log(Level::Warning, &message);
            Err("ERR There was an error trying to save the ACLs. Please check the server logs for more information".into())
        }
    }
}
