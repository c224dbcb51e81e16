//! The page of a key: the result of its query as JSON.

use std::sync::Arc;

/// The maximum size of a page in bytes. A query with a larger result fails.
pub(super) const PAGE_BYTES_MAX: usize = cachebench_model::limits::PAGE_BYTES as usize;

/// The page of a key, as an application server sends it to a user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    /// The number in the column `version`, which every update of the row increments. Of several rows, it is the
    /// highest. It is absent if the result has no such column, or no row.
    pub version: Option<u64>,
    /// A JSON object with the columns of the row. For no row or several, it is an array of such objects.
    pub body: Arc<[u8]>,
}

/// The value of a column.
#[derive(Debug, Clone, Copy)]
pub(super) enum Column<'a> {
    /// There is no value.
    Null,
    /// The value is valid JSON, such as a number.
    Json(&'a str),
    /// The value is any other text.
    Text(&'a str),
}

impl Page {
    /// Whether the query has found no row.
    pub(super) fn is_empty(&self) -> bool {
        *self.body == *b"[]"
    }
}

/// Writes rows into a page.
#[derive(Debug, Default)]
pub(super) struct PageWriter {
    body: Vec<u8>,
    rows: usize,
    has_columns: bool,
    version: Option<u64>,
}

impl PageWriter {
    /// Begins the first or the next row.
    pub(super) fn begin_row(&mut self) {
        let start: &[u8] = if self.rows == 0 { b"[{" } else { b"},{" };
        self.body.extend_from_slice(start);
        self.rows += 1;
        self.has_columns = false;
    }

    /// Appends a column to the row.
    pub(super) fn column(&mut self, name: &str, value: Column<'_>) {
        if std::mem::replace(&mut self.has_columns, true) {
            self.body.push(b',');
        }
        self.text(name);
        self.body.push(b':');
        match value {
            Column::Null => self.body.extend_from_slice(b"null"),
            Column::Json(json) => self.body.extend_from_slice(json.as_bytes()),
            Column::Text(text) => self.text(text),
        }
        if let ("version", Column::Json(text) | Column::Text(text)) = (name, value) {
            self.version = self.version.max(text.parse().ok());
        }
    }

    /// The size of the page so far.
    pub(super) fn bytes(&self) -> usize {
        self.body.len()
    }

    /// Returns the page.
    pub(super) fn finish(mut self) -> Page {
        self.body.extend_from_slice(b"}]");
        let body = match self.rows {
            0 => b"[]",
            1 => &self.body[1..self.body.len() - 1],
            _ => self.body.as_slice(),
        };
        Page {
            version: self.version,
            body: body.into(),
        }
    }

    fn text(&mut self, text: &str) {
        // Writing a text into memory cannot fail.
        let _ = serde_json::to_writer(&mut self.body, text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_a_json_object_with_the_version_of_its_row() {
        let mut page = PageWriter::default();
        page.begin_row();
        page.column("name", Column::Text("a \"b\"\n"));
        page.column("version", Column::Json("12"));
        page.column("gone", Column::Null);
        let page = page.finish();
        assert_eq!(page.version, Some(12));
        assert_eq!(
            *page.body,
            *br#"{"name":"a \"b\"\n","version":12,"gone":null}"#
        );
        assert_eq!(*PageWriter::default().finish().body, *b"[]");
    }
}
