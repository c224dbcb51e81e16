//! Generates `docs/reference.md` from the schema of workloads.

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use serde_json::{Map, Value};

    const UPDATE: &str = "UPDATE_DOCS=1 cargo test --workspace --lib reference_md";

    struct Page<'a> {
        schema: &'a Value,
        /// The definitions that get a section, in the order in which they are first linked.
        linked: Vec<&'a str>,
        text: String,
        /// The sections so far, each with its rows.
        sections: Vec<(String, Vec<Row>)>,
    }

    /// The cells under [`HEADINGS`].
    type Row = [String; 3];
    const HEADINGS: [&str; 3] = ["name", "value", "meaning"];
    /// A longer meaning is given once, and linked from other sections.
    const REPEATED_MAX: usize = 50;

    fn one_line(text: &Value) -> String {
        text.as_str()
            .unwrap_or_default()
            .replace('\n', " ")
            .replace('|', "\\|")
    }

    fn code(value: &Value) -> String {
        match value {
            Value::Null => String::new(),
            Value::String(text) if !text.is_empty() => format!("`{text}`"),
            other => format!("`{other}`"),
        }
    }

    fn forms(schema: &Value) -> impl Iterator<Item = &Value> {
        ["allOf", "anyOf", "oneOf"]
            .into_iter()
            .filter_map(|key| schema[key].as_array())
            .flatten()
    }

    fn properties(schema: &Value) -> impl Iterator<Item = (&String, &Value)> {
        schema["properties"]
            .as_object()
            .into_iter()
            .flat_map(Map::iter)
    }

    /// Whether a definition only offers others, and is described by the words of an error message. Its section would be a detour.
    fn is_only_a_choice(definition: &Value) -> bool {
        one_line(&definition["description"]).starts_with(char::is_lowercase)
            && forms(definition).count() > 1
            && forms(definition).all(|form| {
                form["$ref"].is_string()
                    || form["const"].is_string() && form["description"].is_null()
            })
    }

    impl<'a> Page<'a> {
        /// Says what a value can be, apart from the keys and words that have rows.
        fn kind(&mut self, schema: &'a Value) -> String {
            if let Some(name) = schema["$ref"]
                .as_str()
                .and_then(|path| path.rsplit('/').next())
            {
                let definition = &self.schema["definitions"][name];
                if is_only_a_choice(definition) {
                    return self.kind(definition);
                }
                if !self.linked.contains(&name) {
                    self.linked.push(name);
                }
                return format!("[{name}](#{name})");
            }
            let mut kinds = Vec::from_iter(forms(schema).map(|form| self.kind(form)));
            for (key, container) in [("items", "a list"), ("additionalProperties", "a map")] {
                if schema[key].is_object() {
                    let inner = self.kind(&schema[key]);
                    kinds.push(format!(
                        "{container} of {}",
                        if inner.is_empty() { "values" } else { &inner }
                    ));
                }
            }
            if schema["description"].is_null() {
                kinds.push(code(&schema["const"]));
            }
            kinds.extend(schema["enum"].as_array().into_iter().flatten().map(code));
            kinds.retain(|kind| !kind.is_empty());
            kinds.join(" or ")
        }

        fn rows(&mut self, schema: &'a Value, prefix: &str) -> Vec<Row> {
            let mut rows = Vec::new();
            for (key, value) in properties(schema) {
                let meaning = one_line(value.get("description").unwrap_or(&schema["description"]));
                let key_name = format!("`{prefix}{key}`");
                let is_same = |row: &Row| {
                    row[0] == key_name && row[2] == meaning && meaning.len() > REPEATED_MAX
                };
                let earlier = self
                    .sections
                    .iter()
                    .find(|(_, rows)| rows.iter().any(is_same));
                let link = earlier.map(|(name, _)| format!("As in [{name}](#{name})."));
                let mut kind = self.kind(value);
                if !value["default"].is_null() {
                    write!(kind, " (default {})", code(&value["default"])).unwrap();
                }
                rows.push([key_name, kind, link.unwrap_or(meaning)]);
                rows.extend(self.rows(value, &format!("{prefix}{key}.")));
            }
            for form in forms(schema) {
                if let (Some(word), Some(meaning)) = (form.get("const"), form.get("description")) {
                    rows.push([code(word), String::new(), one_line(meaning)]);
                }
                rows.extend(self.rows(form, prefix));
            }
            rows
        }

        /// Whether the introduction of a section only says again what the reader has seen in the row that links to it.
        fn repeats_its_key(&self, name: &str, introduction: &str, rows: &[Row]) -> bool {
            let link = format!("(#{name})");
            let mut earlier_rows = self.sections.iter().flat_map(|(_, rows)| rows);
            let is_quoted = earlier_rows.any(|[_, kind, meaning]| {
                kind.contains(&link) && meaning.starts_with(introduction.trim_end_matches('.'))
            });
            let lists_words = !rows.is_empty() && rows.iter().all(|[_, kind, _]| kind.is_empty());
            let is_error_text = introduction.starts_with(char::is_lowercase);
            is_error_text
                || is_quoted && !rows.is_empty()
                || lists_words && !introduction.contains(". ")
        }

        fn section(&mut self, name: &str, schema: &'a Value) {
            let (kind, rows) = (self.kind(schema), self.rows(schema, ""));
            write!(self.text, "\n## {name}\n").unwrap();
            let introduction = one_line(&schema["description"]);
            if !self.repeats_its_key(name, &introduction, &rows) {
                write!(self.text, "\n{introduction}\n").unwrap();
            }
            // Only other types need a link. Keywords such as `auto` are explained in the introduction or the table.
            if kind.contains("](#") {
                write!(self.text, "\nTakes {kind}.\n").unwrap();
            }
            if !rows.is_empty() {
                write!(self.text, "\n{}", table(&rows)).unwrap();
            }
            self.sections.push((name.to_owned(), rows));
        }
    }

    /// Leaves out the columns that are empty.
    fn table(rows: &[Row]) -> String {
        let columns: Vec<usize> = (0..HEADINGS.len())
            .filter(|column| rows.iter().any(|row| !row[*column].is_empty()))
            .collect();
        let head = [HEADINGS, ["---"; 3]].map(|cells| cells.map(str::to_owned));
        let line = |row: &Row| {
            let cells: Vec<&str> = columns.iter().map(|column| row[*column].as_str()).collect();
            format!("| {} |\n", cells.join(" | "))
        };
        head.iter().chain(rows).map(line).collect()
    }

    fn page(schema: &Value) -> String {
        let text = format!(
            "# Reference of workloads\n\nEvery key of a workload file. [Writing workloads](workloads.md) shows how they work together.\n\n\
         <!-- Generated from workloads/schema.json: {UPDATE} -->\n"
        );
        let mut page = Page {
            schema,
            linked: Vec::new(),
            text,
            sections: Vec::new(),
        };
        page.section("Top level", schema);
        let mut done = 0;
        while let Some(&name) = page.linked.get(done) {
            page.section(name, &page.schema["definitions"][name]);
            done += 1;
        }
        page.text
    }

    fn keys(schema: &Value) -> Vec<&String> {
        let inner = schema
            .as_object()
            .into_iter()
            .flat_map(Map::values)
            .chain(schema.as_array().into_iter().flatten());
        properties(schema)
            .map(|(key, _)| key)
            .chain(inner.flat_map(keys))
            .collect()
    }

    #[test]
    fn reference_md_is_current_and_has_every_key() {
        let folder = std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
        let read = |path: &str| std::fs::read_to_string(folder.join(path)).unwrap();
        let schema = serde_json::from_str(&read("workloads/schema.json")).unwrap();
        let current = page(&schema);
        if std::env::var_os("UPDATE_DOCS").is_some() {
            std::fs::write(folder.join("docs/reference.md"), &current).unwrap();
        }
        assert!(
            read("docs/reference.md") == current,
            "docs/reference.md is out of date; run: {UPDATE}"
        );
        for key in keys(&schema) {
            assert!(
                ['`', '.']
                    .iter()
                    .any(|before| current.contains(&format!("{before}{key}` |"))),
                "{key}"
            );
        }
    }
}
