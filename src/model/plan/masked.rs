//! The plan as it is shown and stored: without the passwords that directives and commands can contain.

use super::{
    Action, Argument, ArgumentPart, Database, Directive, Operation, Plan, Servers, Target,
};
use crate::support::mask;

/// The commands whose arguments can be passwords. In others, a word such as `token` is the name of a key or field.
const WITH_PASSWORDS: [&str; 6] = ["ACL", "AUTH", "CONFIG", "HELLO", "MIGRATE", "SENTINEL"];

impl Plan {
    /// The plan without passwords. It can no longer be run.
    #[must_use]
    pub(crate) fn masked(mut self) -> Self {
        if self.has_own_plans() {
            self.change_all(|plan| *plan = plan.clone().masked());
            self.forget_passwords_of_variants();
            return self;
        }
        let of_variants = self.variants.iter_mut().flat_map(|one| &mut one.directives);
        for Directive { name, value } in of_variants.chain(&mut self.directives) {
            *value = mask::directive(name, value);
        }
        let of_variants = self
            .variants
            .iter_mut()
            .flat_map(|one| &mut one.application);
        for application in of_variants.chain(&mut self.application) {
            if let Database::Postgres { url, .. } = &mut application.origin.database {
                *url = mask::excerpt(url);
            }
        }
        if let Target::Endpoint(endpoint) = &mut self.target {
            endpoint.change_listed(|listed| {
                if let Servers::Sentinel(sentinels) = &mut listed.deployment.servers {
                    sentinels.password.clear();
                }
            });
        }
        self.forget_found_keys();
        for phase in &mut self.phases {
            if let Action::Load(load) = &mut phase.action {
                load.operations.iter_mut().for_each(mask_arguments);
            }
        }
        self
    }

    /// Has the passwords of the plan masked in all messages from now on.
    pub(crate) fn remember_passwords(&self) {
        let of_variants = self.variants.iter().flat_map(|one| &one.directives);
        for Directive { name, value } in of_variants.chain(&self.directives) {
            mask::remember_in_directive(name, value);
        }
        if let Target::Endpoint(endpoint) = &self.target {
            mask::remember(&endpoint.password);
            if let Servers::Sentinel(sentinels) = endpoint.deployment().servers {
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
    if !WITH_PASSWORDS.contains(&operation.command().to_ascii_uppercase().as_str()) {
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

fn mask_arguments(operation: &mut Operation) {
    let words = words_with_passwords(operation);
    let pairs = words.iter().zip(mask::arguments(&words));
    for (argument, (word, masked)) in operation.words.iter_mut().zip(pairs) {
        if !word.is_empty() && *word != masked {
            *argument = Argument::One(vec![ArgumentPart::Text(masked)]);
        }
    }
}
