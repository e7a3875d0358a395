//! Fills the placeholders of the statements in the catalog. No value comes from a user, or from a server.

/// Replaces each `{name}` by its value.
pub(crate) fn fill(template: &str, value: &dyn Fn(&str) -> String) -> String {
    let mut filled = String::new();
    let mut rest = template;
    while let Some((before, inside)) = rest.split_once('{') {
        let (name, after) = inside.split_once('}').expect("each placeholder of the catalog is closed");
        filled += before;
        filled += &value(name);
        rest = after;
    }
    filled + rest
}

pub(crate) fn fill_with(template: &str, values: &[(&str, &(dyn ToString + Sync))]) -> String {
    fill(template, &|name| match values.iter().find(|(known, _)| *known == name) {
        Some((_, value)) => value.to_string(),
        None => unreachable!("`{template}` cannot have the placeholder {name}"),
    })
}
