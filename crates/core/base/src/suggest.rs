//! Suggestions for misspelled names.

/// Whether one letter is missing, extra, wrong or out of place.
pub fn is_typo_of(word: &str, name: &str) -> bool {
    strsim::osa_distance(word, name) == 1
}

/// Returns `; did you mean A, B?` with up to four similar names, or nothing if there are none.
pub fn did_you_mean<'n>(word: &str, names: impl IntoIterator<Item = &'n str>) -> String {
    let word = word.to_ascii_lowercase();
    let mut scored: Vec<(f64, &str)> = Vec::new();
    for name in names {
        let lower = name.to_ascii_lowercase();
        let overlaps = word.len() > 2 && (lower.contains(&word) || word.contains(&lower));
        let similarity = strsim::jaro_winkler(&word, &lower) + if overlaps { 0.5 } else { 0.0 };
        if similarity > 0.85 {
            scored.push((similarity, name));
        }
    }
    // Best match first, then in alphabetical order.
    scored.sort_by(|(a, left), (b, right)| b.total_cmp(a).then_with(|| left.cmp(right)));
    let best: Vec<&str> = scored.into_iter().map(|(_, name)| name).take(4).collect();
    if best.is_empty() { String::new() } else { format!("; did you mean {}?", best.join(", ")) }
}
