//! Divides XML into its elements. They keep their text as it was written, so they can be joined again.

use quick_xml::{Reader, escape::unescape, events::Event};

pub(super) struct Element<'a> {
    pub name: &'a str,
    /// The text with both tags, and that between them.
    pub whole: &'a str,
    pub inner: &'a str,
    /// The text before `inner`.
    pub opening: &'a str,
}

impl<'a> Element<'a> {
    pub fn root(document: &'a str) -> Option<Element<'a>> {
        elements(document.trim_start_matches('\u{feff}'))?.into_iter().next()
    }

    pub fn children(&self) -> Option<Vec<Element<'a>>> {
        elements(self.inner)
    }

    pub fn text(&self) -> Option<String> {
        unescape(self.inner).ok().map(String::from)
    }
}

/// Returns the outermost elements, or `None` if the text is not well-formed.
fn elements(text: &str) -> Option<Vec<Element<'_>>> {
    let (mut reader, mut found) = (Reader::from_str(text), Vec::new());
    loop {
        let start = reader.buffer_position() as usize;
        let (name_bytes, inner) = match reader.read_event().ok()? {
            Event::Start(tag) => (tag.name().as_ref().len(), reader.read_to_end(tag.name()).ok()?),
            Event::Empty(tag) => (tag.name().as_ref().len(), reader.buffer_position()..reader.buffer_position()),
            Event::Eof => return Some(found),
            _ => continue,
        };
        let [inner_start, inner_end, end] = [inner.start, inner.end, reader.buffer_position()].map(|at| at as usize);
        found.push(Element {
            name: text.get(start + 1..start + 1 + name_bytes)?,
            whole: text.get(start..end)?,
            inner: text.get(inner_start..inner_end)?,
            opening: text.get(start..inner_start)?,
        });
    }
}
