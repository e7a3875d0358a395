//! Suggestions for mistyped names.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

/// Returns the end of an error message about an unknown name: `; did you mean …?` if a known name is similar, and
/// otherwise the list of all known names.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known: Vec<&str> = known.into_iter().collect();
    match similar(name, known.iter().copied()) {
        Some(candidate) => format!("; did you mean `{candidate}`?"),
        None => format!("; the names are {}", known.join(", ")),
    }
}

/// Returns the known name of which this one may be a misspelling.
#[doc(hidden)]
pub fn similar<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let plain = name.trim().to_lowercase();
    let distance = |candidate: &str| strsim::damerau_levenshtein(&plain, &candidate.to_lowercase());
    let (distance, closest) = known.into_iter().map(|candidate| (distance(candidate), candidate)).min()?;
    (distance <= 2 + name.len() / 5).then_some(closest)
}

/// Returns the one of `all` that has this name, or an error that suggests the nearest name. `kind` is their noun.
pub fn find_named<'a, T: Copy>(
    kind: &str,
    name: &str,
    all: impl IntoIterator<Item = T> + Clone,
    name_of: impl Fn(T) -> &'a str,
) -> Result<T, String> {
    let found = all.clone().into_iter().find(|one| name_of(*one) == name);
    found.ok_or_else(|| format!("no {kind} is named `{name}`{}", nearest(name, all.into_iter().map(name_of))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_in_capitals_is_the_same_name() {
        assert_eq!(nearest("KILL", ["partition", "kill"]), "; did you mean `kill`?");
        assert_eq!(nearest("earthquake", ["partition", "kill"]), "; the names are partition, kill");
    }
}
