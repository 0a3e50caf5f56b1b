//! The error for a name that is no field.

use kafkascope_base::suggest::did_you_mean;

/// Why a name can't be used as a field.
#[derive(Debug, thiserror::Error)]
#[error("{problem}{suggestion}")]
pub struct FieldError {
    problem: String,
    /// The result of [`did_you_mean`].
    suggestion: String,
}

impl FieldError {
    /// Suggests some of these names, unless there is a suggestion already.
    #[must_use]
    pub fn or_suggest<'n>(mut self, name: &str, names: impl IntoIterator<Item = &'n str>) -> Self {
        if self.suggestion.is_empty() {
            self.suggestion = did_you_mean(name, names);
        }
        self
    }
}

impl From<String> for FieldError {
    fn from(problem: String) -> Self {
        Self { problem, suggestion: String::new() }
    }
}

impl From<FieldError> for String {
    fn from(error: FieldError) -> Self {
        error.to_string()
    }
}
