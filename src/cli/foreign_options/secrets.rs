//! Keeps passwords out of the command lines that are suggested.

/// Masks the value of a property such as `sasl.password=x`.
pub(super) fn without_secret(word: &str) -> String {
    const SECRETS: [&str; 8] =
        ["password", "passphrase", "secret", "key.pem", "keystore.key", "jaas", "bearer.config", "user.info"];
    let start = SECRETS.iter().filter_map(|name| word.find(name)).min();
    let end = start.and_then(|start| Some(start + word.get(start..)?.find('=')?));
    let name = end
        .and_then(|end| word.get(..end))
        .filter(|name| name.contains('.') && !name.contains([' ', '&', '|']) && !name.contains("records."));
    name.map_or_else(|| word.to_owned(), |name| format!("{name}=***"))
}
