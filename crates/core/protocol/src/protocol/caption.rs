//! What trees say about a field, whatever its value.

use kafkascope_base::text::sanitize;

use super::{Caption, Catalog, Field};

impl Catalog {
    /// The name and the description of a field in trees.
    #[inline]
    pub fn caption<'f>(&self, field: &'f Field) -> &'f Caption {
        field.caption.get_or_init(|| {
            let note = sanitize(self.about(field).unwrap_or_default());
            Box::new(Caption { name: field.display_name().into(), note: note.into() })
        })
    }
}

impl Field {
    /// The name in trees. Fields of headers and batches are in snake case, as in Kafka's protocol guide.
    pub fn display_name(&self) -> String {
        if self.is_in_header() || self.is_in_batch() { snake_case(&self.name) } else { self.name.to_string() }
    }

    /// Whether the field belongs to the header of a request or response.
    #[inline]
    pub fn is_in_header(&self) -> bool {
        self.path.starts_with("RequestHeader.") || self.path.starts_with("ResponseHeader.")
    }

    /// Whether the field belongs to a record batch, a record or a legacy message.
    #[inline]
    pub fn is_in_batch(&self) -> bool {
        self.path.starts_with("RecordBatch.") || self.path.starts_with("MessageSet.")
    }
}

/// Converts the name of a field as [`Field::display_name`] does.
pub fn snake_case(name: &str) -> String {
    let mut text = String::with_capacity(name.len() + 4);
    for (index, character) in name.chars().enumerate() {
        if character.is_ascii_uppercase() && index > 0 {
            text.push('_');
        }
        text.push(character.to_ascii_lowercase());
    }
    text
}
