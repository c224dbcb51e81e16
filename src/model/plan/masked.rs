//! Finds the passwords in the parts of a plan, such as directives and commands, and the text of outside files.

use super::outside_files::{OutsideFile, Role, placeholder};
use super::{
    Application, Argument, ArgumentPart, Database, Directive, Operation, Phase, Plan,
    RecordedTrace, Servers, Target,
};
use cachebench_support::mask;

/// The commands whose arguments can be passwords. In others, a word such as `token` is the name of a key or field.
const WITH_PASSWORDS: [&str; 6] = ["ACL", "AUTH", "CONFIG", "HELLO", "MIGRATE", "SENTINEL"];

/// Whether an argument of `command` can be a password.
pub fn may_have_passwords(command: &str) -> bool {
    WITH_PASSWORDS.contains(&command.to_ascii_uppercase().as_str())
}

impl Plan {
    /// Has the passwords of the plan masked in all messages from now on.
    pub fn remember_passwords(&self) {
        self.spawn_command.remember_passwords();
        for Directive { name, value } in &self.directives {
            mask::remember_in_directive(name, value);
        }
        if let Target::Endpoint(endpoint) = &self.target {
            mask::remember(&endpoint.password);
            if let Servers::Sentinel(sentinels) = &endpoint.deployment.servers {
                mask::remember(&sentinels.password);
            }
        }
        let database = self.application.as_ref().map(|one| &one.origin.database);
        if let Some(Database::Postgres { password, .. }) = database {
            mask::remember(password);
        }
        for operation in self.operations() {
            mask::remember_in_arguments(&words_with_passwords(operation));
        }
    }
}

/// The constant text in each argument of a command that can contain passwords, and nothing for other commands.
fn words_with_passwords(operation: &Operation) -> Vec<String> {
    if !may_have_passwords(operation.command()) {
        return Vec::new();
    }
    let text = |word: &Argument| {
        let Argument::One(parts) = word else {
            return String::new();
        };
        let texts = parts.iter().filter_map(|part| match part {
            ArgumentPart::Text(text) => Some(text.as_str()),
            _ => None,
        });
        texts.collect()
    };
    operation.words.iter().map(text).collect()
}

pub(super) fn mask_arguments(operation: &mut Operation) {
    let words = words_with_passwords(operation);
    let pairs = words.iter().zip(mask::arguments(&words));
    for (argument, (word, masked)) in operation.words.iter_mut().zip(pairs) {
        if !word.is_empty() && *word != masked {
            *argument = Argument::One(vec![ArgumentPart::Text(masked)]);
        }
    }
}

pub(super) fn mask_directives(directives: &mut [Directive]) {
    for Directive { name, value } in directives {
        *value = mask::directive(name, value);
    }
}

pub(super) fn mask_application(application: &mut Option<Box<Application>>) {
    if let Some(Database::Postgres { url, .. }) =
        application.as_mut().map(|one| &mut one.origin.database)
    {
        *url = mask::excerpt(url);
    }
}

pub(super) fn mask_target(target: &mut Target) {
    let Target::Endpoint(endpoint) = target else {
        return;
    };
    endpoint.password.clear();
    if let Servers::Sentinel(sentinels) = &mut endpoint.deployment.servers {
        sentinels.password.clear();
        sentinels.password_env.clear();
    }
}

impl Plan {
    pub fn hides_trace(&self, trace: &RecordedTrace) -> bool {
        self.outside_files
            .iter()
            .any(|file| trace.files.contains(&file.path))
    }
}

/// The constant texts in all commands.
pub fn texts_mut(phases: &mut [Phase]) -> impl Iterator<Item = &mut String> {
    let loads = phases.iter_mut().filter_map(Phase::load_mut);
    loads
        .flat_map(|load| &mut load.operations)
        .flat_map(|operation| &mut operation.words)
        .flat_map(|word| match word {
            Argument::One(parts) => parts.as_mut_slice(),
            _ => &mut [],
        })
        .filter_map(|part| match part {
            ArgumentPart::Text(text) => Some(text),
            _ => None,
        })
}

pub fn hide_scripts(files: &[OutsideFile], phases: &mut [Phase]) {
    for text in texts_mut(phases) {
        if files
            .iter()
            .any(|file| matches!(&file.role, Role::Script(script) if text.contains(script)))
        {
            *text = placeholder(text);
        }
    }
}
