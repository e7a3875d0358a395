//! Gives each anchor of a YAML text a name of its own.
//!
//! An alias means the last anchor of its name before it. `serde_yaml_ng` confuses an anchor whose name is repeated with the
//! next anchor. Only its scanner can tell an anchor from an `&` in a string or a comment.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem::MaybeUninit,
    ops::Range,
};

pub fn with_unique_names(text: &str) -> String {
    let tokens = anchors_and_aliases(text);
    let name_of = |token: &Range<usize>| &text[token.start + 1..token.end];
    let written = BTreeSet::from_iter(tokens.iter().map(name_of));
    let mut suffixes = BTreeMap::new();
    let (mut result, mut copied, mut numbers) = (String::new(), 0, 1_u64..);
    for token in &tokens {
        let name = name_of(token);
        if text[token.start..].starts_with('&') {
            let mut suffix = String::new();
            while suffixes.contains_key(name) && written.contains(format!("{name}{suffix}").as_str()) {
                suffix = format!("-{}", numbers.next().expect("the range has no end"));
            }
            suffixes.insert(name, suffix);
        }
        result += &text[copied..token.end];
        result += suffixes.get(name).map_or("", String::as_str);
        copied = token.end;
    }
    result + &text[copied..]
}

/// Returns the bytes of each, with its `&` or `*`. It stops at a mistake, which the parser reports later.
#[allow(unsafe_code)]
fn anchors_and_aliases(text: &str) -> Vec<Range<usize>> {
    let mut tokens = Vec::new();
    let mut parser = MaybeUninit::<unsafe_libyaml::yaml_parser_t>::uninit();
    let parser = parser.as_mut_ptr();
    // SAFETY: the parser is initialised first, never moves, and is deleted before the text. A token is read only after the
    // scanner has filled it, and is then deleted once.
    unsafe {
        assert!(unsafe_libyaml::yaml_parser_initialize(parser).ok, "only a lack of memory fails");
        unsafe_libyaml::yaml_parser_set_encoding(parser, unsafe_libyaml::YAML_UTF8_ENCODING);
        unsafe_libyaml::yaml_parser_set_input_string(parser, text.as_ptr(), text.len() as u64);
        let mut token = MaybeUninit::<unsafe_libyaml::yaml_token_t>::uninit();
        let token = token.as_mut_ptr();
        while unsafe_libyaml::yaml_parser_scan(parser, token).ok {
            let (kind, bytes) = ((*token).type_, (*token).start_mark.index as usize..(*token).end_mark.index as usize);
            unsafe_libyaml::yaml_token_delete(token);
            match kind {
                unsafe_libyaml::YAML_ANCHOR_TOKEN | unsafe_libyaml::YAML_ALIAS_TOKEN => tokens.push(bytes),
                unsafe_libyaml::YAML_STREAM_END_TOKEN | unsafe_libyaml::YAML_NO_TOKEN => break,
                _ => {}
            }
        }
        unsafe_libyaml::yaml_parser_delete(parser);
    }
    tokens
}
