//! Takes passwords and control characters out of a recording. All result files and reports are made from recordings, so
//! this is done once: when a run ends, and for passwords also when a file is read, which an older version may have written.

use super::records::{Outcome, Recording};
use crate::support::mask;

impl Recording {
    /// The recording without passwords, and without control characters in what servers have said.
    #[must_use]
    pub(crate) fn masked(mut self) -> Self {
        self.change_servers(|server| {
            let values = server.configuration.values_mut();
            for text in values.chain([&mut server.name, &mut server.version]) {
                *text = mask::one_line(text);
            }
        });
        self.messages()
            .for_each(|text| *text = mask::lines(&mask::message(text)));
        self.without_passwords()
    }

    #[must_use]
    pub(super) fn without_passwords(mut self) -> Self {
        self.plan = self.plan.masked();
        let merged = self.merged.iter_mut().map(|one| &mut one.command);
        for command in merged.chain([&mut self.command]) {
            *command = mask::arguments(command);
        }
        for directive in self.variants.iter_mut().flat_map(|one| &mut one.directives) {
            directive.value = mask::directive(&directive.name, &directive.value);
        }
        self.change_servers(|server| {
            for (name, value) in &mut server.configuration {
                *value = mask::directive(name, value);
            }
        });
        self
    }

    /// The texts that can quote a server.
    fn messages(&mut self) -> impl Iterator<Item = &mut String> {
        let repetitions = self
            .variants
            .iter_mut()
            .flat_map(|one| &mut one.repetitions);
        let events = repetitions.flat_map(|one| &mut one.events);
        let failures = events.filter_map(|event| event.failure.as_mut());
        let why = match &mut self.outcome {
            Outcome::Failed(why) => Some(why),
            Outcome::Complete | Outcome::Interrupted => None,
        };
        failures.chain(&mut self.warnings).chain(why)
    }
}
