//! What every other folder may use: text as people save it, addresses, the machine, and masking.

pub(crate) mod input;
pub(crate) mod json;
pub(crate) mod mask;
pub(crate) mod shell;
pub(crate) mod system;
#[cfg(test)]
pub(crate) mod test_runtime;
pub(crate) mod url;
pub(crate) mod words;
pub(crate) mod yaml_text;
