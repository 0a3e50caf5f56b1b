//! Parses the text of one `.proto` file.

use prost::Message as _;

use super::descriptor::File;
use super::simplify::simplify;

/// Parses a text, without resolving names.
pub(super) fn parse(name: &str, text: &str) -> Result<File, String> {
    let simple = simplify(text).map_err(|(line, cause)| format!("{name}:{line}: {cause}"))?;
    let mut parsed = protox_parse::parse(name, &simple.text).map_err(|error| {
        let before = error.span().and_then(|span| simple.text.get(..span.start)).unwrap_or(simple.text.trim_end());
        format!("{name}:{}: {error}", before.split('\n').count())
    })?;
    if let Some(source) = &mut parsed.source_code_info {
        // Odd paths lead to parts of declarations, such as their names.
        source.location.retain(|location| location.path.len().is_multiple_of(2));
    }
    // Encoding converts between the two views of `descriptor.proto`.
    let mut file = File::decode(parsed.encode_to_vec().as_slice()).map_err(|error| format!("{name}: {error}"))?;
    file.imports = simple.imports;
    if let Some(edition) = simple.edition {
        "editions".clone_into(&mut file.syntax);
        file.edition = edition;
    }
    Ok(file)
}
