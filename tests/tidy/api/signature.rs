//! Writes the types and signatures in the JSON output of rustdoc as text.

use std::collections::BTreeMap;

use serde_json::Value;

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The name and the content of a variant of an enum, as serde writes it.
pub(super) fn tagged(value: &Value) -> (&str, &Value) {
    let entry = value.as_object().and_then(|map| map.iter().next());
    entry.map_or((text(value), &Value::Null), |(tag, inner)| (tag, inner))
}

fn joined(values: &Value, separator: &str, show: impl Fn(&Value) -> String) -> String {
    list(values)
        .iter()
        .map(show)
        .collect::<Vec<_>>()
        .join(separator)
}

fn wrapped(before: &str, text: &str, after: &str) -> String {
    if text.is_empty() {
        String::new()
    } else {
        format!("{before}{text}{after}")
    }
}

/// Names the items of a crate by their public paths, so that moving one inside the crate changes no text.
pub(super) struct Names<'a> {
    json: &'a Value,
    pub(super) public: BTreeMap<String, String>,
}

impl<'a> Names<'a> {
    /// Stands before the name of a type without a public path.
    pub(super) const PRIVATE: &'static str = "private ";

    pub(super) fn new(json: &'a Value) -> Self {
        Self {
            json,
            public: BTreeMap::new(),
        }
    }

    pub(super) fn item(&self, id: &Value) -> &'a Value {
        &self.json["index"][id.to_string()]
    }

    pub(super) fn member(&self, item: &Value) -> String {
        self.declaration(item, text(&item["name"]))
    }

    /// A function, a constant or an alias. The names of arguments are left out, because no caller depends on them.
    pub(super) fn declaration(&self, item: &Value, name: &str) -> String {
        let (kind, inner) = tagged(&item["inner"]);
        let generics = self.generics(&inner["generics"]);
        match kind {
            "function" => {
                let words = ["const", "async", "unsafe"].into_iter();
                let words = words.filter(|word| inner["header"][format!("is_{word}")] == true);
                let words: String = words.map(|word| format!("{word} ")).collect();
                let required = if inner["has_body"] == true {
                    ""
                } else {
                    "required "
                };
                format!(
                    "{required}{words}fn {name} {generics}{}",
                    self.signature(&inner["sig"])
                )
            }
            "macro" => format!("macro {name}"),
            "type_alias" | "assoc_type" => {
                format!("type {name}{generics} = {}", self.type_(&inner["type"]))
            }
            _ => format!("const {name} of {}", self.type_(&inner["type"])),
        }
    }

    fn signature(&self, signature: &Value) -> String {
        let input = |input: &Value| {
            let receiver = if input[0] == "self" { "self: " } else { "" };
            format!("{receiver}{}", self.type_(&input[1]))
        };
        let inputs = joined(&signature["inputs"], ", ", input);
        format!(
            "({inputs}){}",
            wrapped(" -> ", &self.type_(&signature["output"]), "")
        )
    }

    pub(super) fn generics(&self, generics: &Value) -> String {
        let parameters = list(&generics["params"]).iter();
        let written = parameters.filter(|one| one["kind"]["type"]["is_synthetic"] != true);
        let parameters = written.map(|one| {
            let kind = &one["kind"]["type"];
            let bounds = wrapped(": ", &self.bounds(&kind["bounds"]), "");
            format!(
                "{}{bounds}{}",
                text(&one["name"]),
                wrapped(" = ", &self.type_(&kind["default"]), "")
            )
        });
        let conditions = list(&generics["where_predicates"]).iter().map(|one| {
            let one = tagged(one).1;
            format!(
                "{}: {}",
                self.type_(&one["type"]),
                self.bounds(&one["bounds"])
            )
        });
        wrapped(
            "<",
            &parameters.chain(conditions).collect::<Vec<_>>().join(", "),
            ">",
        )
    }

    pub(super) fn bounds(&self, bounds: &Value) -> String {
        joined(bounds, " + ", |bound| match tagged(bound) {
            ("trait_bound", bound) if bound["modifier"] == "maybe" => {
                format!("?{}", self.path(&bound["trait"]))
            }
            ("trait_bound", bound) => self.path(&bound["trait"]),
            ("use", captured) => format!(
                "use<{}>",
                joined(captured, ", ", |one| text(tagged(one).1).to_owned())
            ),
            (_, lifetime) => text(lifetime).to_owned(),
        })
    }

    pub(super) fn path(&self, path: &Value) -> String {
        let id = path["id"].to_string();
        let name = self.public.get(&id).cloned().unwrap_or_else(|| {
            let known = &self.json["paths"][&id];
            let name = text(&path["path"]).rsplit("::").next().unwrap_or_default();
            let name = list(&known["path"]).last().map_or(name, text);
            match text(&known["path"][0]) {
                "std" | "core" | "alloc" => name.to_owned(),
                _ if known.is_null() || known["crate_id"] == 0 => {
                    format!("{}{name}", Self::PRIVATE)
                }
                library => format!("{name}@{library}"),
            }
        });
        name + &self.arguments(&path["args"])
    }

    fn arguments(&self, arguments: &Value) -> String {
        let (kind, inner) = tagged(arguments);
        if kind == "parenthesized" {
            let inputs = joined(&inner["inputs"], ", ", |one| self.type_(one));
            return format!(
                "({inputs}){}",
                wrapped(" -> ", &self.type_(&inner["output"]), "")
            );
        }
        let arguments = list(&inner["args"]).iter().map(|one| match tagged(one) {
            ("type", type_) => self.type_(type_),
            ("const", constant) => text(&constant["expr"]).to_owned(),
            (_, lifetime) => text(lifetime).to_owned(),
        });
        let constraints = list(&inner["constraints"]).iter().map(|one| {
            format!(
                "{} = {}",
                text(&one["name"]),
                self.type_(&one["binding"]["equality"]["type"])
            )
        });
        wrapped(
            "<",
            &arguments.chain(constraints).collect::<Vec<_>>().join(", "),
            ">",
        )
    }

    pub(super) fn type_(&self, type_: &Value) -> String {
        let (kind, inner) = tagged(type_);
        let mutable = if inner["is_mutable"] == true {
            "mut "
        } else {
            ""
        };
        let lifetime = text(&inner["lifetime"]);
        match kind {
            "" => String::new(),
            "resolved_path" => self.path(inner),
            "generic" | "primitive" => text(inner).to_owned(),
            "borrowed_ref" => format!(
                "&{}{mutable}{}",
                wrapped("", lifetime, " "),
                self.type_(&inner["type"])
            ),
            "raw_pointer" => format!("*{mutable}{}", self.type_(&inner["type"])),
            "tuple" => format!("({})", joined(inner, ", ", |one| self.type_(one))),
            "slice" => format!("[{}]", self.type_(inner)),
            "array" => format!("[{}; {}]", self.type_(&inner["type"]), text(&inner["len"])),
            "impl_trait" => format!("impl {}", self.bounds(inner)),
            "dyn_trait" => {
                let traits = joined(&inner["traits"], " + ", |one| self.path(&one["trait"]));
                format!("dyn {traits}{}", wrapped(" + ", lifetime, ""))
            }
            "function_pointer" => format!("fn{}", self.signature(&inner["sig"])),
            "qualified_path" => format!(
                "<{}>::{}",
                self.type_(&inner["self_type"]),
                text(&inner["name"])
            ),
            _ => panic!("rustdoc describes a type as `{kind}`, which this test cannot write"),
        }
    }
}
