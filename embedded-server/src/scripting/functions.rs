//! Function libraries. A library is Lua code that registers functions, which clients call by name with FCALL.

use std::collections::{BTreeMap, HashMap};
use std::ffi::c_int;
use std::rc::Rc;

use super::host::Rules;

/// A function of a library.
#[derive(Debug)]
pub struct Function {
    /// The name with which clients call the function.
    pub name: String,
    /// The text that FUNCTION LIST shows for the function.
    pub description: Option<Vec<u8>>,
    /// The restrictions and permissions of the function, according to its flags.
    pub rules: Rules,
    /// The number under which the interpreter keeps the Lua function.
    pub(super) callback: c_int,
}

/// A function library.
#[derive(Debug, Clone)]
pub struct Library {
    /// The name from the first line of the code.
    pub name: String,
    /// The source code with its first line.
    pub code: Rc<[u8]>,
    /// The functions in the order in which the code has registered them.
    pub functions: Vec<Rc<Function>>,
}

/// The function libraries of a server. The names of functions are unique across all libraries.
#[derive(Debug, Clone, Default)]
pub struct Libraries {
    libraries: BTreeMap<String, Library>,
    /// The functions of all libraries by their names in lower case, since FCALL ignores case.
    functions: HashMap<String, Rc<Function>>,
}

impl Libraries {
    /// All libraries, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = &Library> {
        self.libraries.values()
    }

    /// Returns the library with this name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Library> {
        self.libraries.get(name)
    }

    /// Returns the function with this name, in upper or lower case.
    #[must_use]
    pub fn function(&self, name: &[u8]) -> Option<&Rc<Function>> {
        let name = std::str::from_utf8(name).ok()?;
        self.functions.get(&name.to_ascii_lowercase())
    }

    /// The number of libraries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.libraries.len()
    }

    /// Whether there are no libraries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.libraries.is_empty()
    }

    /// The number of functions in all libraries.
    #[must_use]
    pub(crate) fn functions_len(&self) -> usize {
        self.functions.len()
    }

    /// The estimated memory of the libraries and their functions in bytes, without that of the interpreter.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let of_function = |function: &Rc<Function>| {
            let description = function.description.as_ref().map_or(0, |text| text.len());
            size_of::<Function>() + 2 * function.name.len() + description
        };
        let of_library = |library: &Library| {
            let functions: usize = library.functions.iter().map(of_function).sum();
            size_of::<Library>() + 2 * library.name.len() + library.code.len() + functions
        };
        self.iter().map(of_library).sum()
    }

    /// Adds a function library. It replaces an existing library with the same name.
    ///
    /// # Errors
    /// An error message if another library has a function of the same name. The libraries are unchanged in this case, except that
    /// the one of the same name is removed.
    pub fn insert(&mut self, library: Library) -> Result<(), String> {
        self.remove(&library.name);
        let names = || {
            library
                .functions
                .iter()
                .map(|function| function.name.to_ascii_lowercase())
        };
        for (key, function) in names().zip(&library.functions) {
            if self.functions.contains_key(&key) {
                return Err(format!("ERR Function {} already exists", function.name));
            }
        }
        self.functions
            .extend(names().zip(library.functions.iter().cloned()));
        self.libraries.insert(library.name.clone(), library);
        Ok(())
    }

    /// Removes a library. Returns whether it existed.
    pub fn remove(&mut self, name: &str) -> bool {
        let removed = self.libraries.remove(name);
        for function in removed.iter().flat_map(|library| &library.functions) {
            self.functions.remove(&function.name.to_ascii_lowercase());
        }
        removed.is_some()
    }
}

/// The error for names of libraries and functions that contain other characters, in the words of Redis.
pub(super) const INVALID_NAME: &str = "ERR Library names can only contain letters, numbers, or underscores(_) and must be at \
                                       least one character long";

/// Returns whether a library or a function can have this name.
pub(super) fn is_valid_name(name: &[u8]) -> bool {
    let is_allowed = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
    !name.is_empty() && name.iter().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn library(name: &str, functions: &[&str]) -> Library {
        let functions = functions.iter().map(|name| {
            Rc::new(Function {
                name: (*name).to_owned(),
                description: None,
                rules: Rules::default(),
                callback: 0,
            })
        });
        Library {
            name: name.to_owned(),
            code: Rc::default(),
            functions: functions.collect(),
        }
    }

    #[test]
    fn functions_are_unique_across_libraries() {
        let mut libraries = Libraries::default();
        assert_eq!(libraries.insert(library("a", &["f", "g"])), Ok(()));
        let refused = libraries.insert(library("b", &["h", "F"]));
        assert_eq!(refused, Err("ERR Function F already exists".to_owned()));
        assert!(libraries.function(b"h").is_none());
        assert_eq!(libraries.insert(library("a", &["F"])), Ok(()));
        assert!(libraries.function(b"f").is_some() && libraries.function(b"g").is_none());
        assert!(libraries.remove("a") && !libraries.remove("a"));
        assert_eq!((libraries.len(), libraries.functions_len()), (0, 0));
    }
}
