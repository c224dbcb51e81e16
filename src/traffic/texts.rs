//! A list of values or key names that were read instead of generated.

/// Many texts of any bytes in one buffer.
#[derive(Debug, Clone, Default)]
pub struct Texts {
    bytes: Vec<u8>,
    /// For each text, the position in `bytes` at which it ends.
    ends: Vec<usize>,
}

impl Texts {
    pub(crate) fn of<'a>(texts: impl Iterator<Item = &'a [u8]>) -> Self {
        let mut all = Self::default();
        texts.for_each(|text| all.push(text));
        all
    }

    pub(crate) fn push(&mut self, text: &[u8]) {
        self.bytes.extend_from_slice(text);
        self.ends.push(self.bytes.len());
    }

    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns the text with this number. After the last text comes the first one again.
    pub(crate) fn get(&self, number: u64) -> &[u8] {
        let index = (number % self.ends.len().max(1) as u64) as usize;
        let end = |index: Option<usize>| {
            index
                .and_then(|index| self.ends.get(index))
                .map_or(0, |end| *end)
        };
        let text = self.bytes.get(end(index.checked_sub(1))..end(Some(index)));
        text.unwrap_or_default()
    }

    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.ends.len() as u64).map(|number| self.get(number))
    }
}
