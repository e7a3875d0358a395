//! Reads YAML with merge keys, the tags of Compose, and a limit on the size to which aliases expand.

use crate::Mapping;
use serde::de::{DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde_json::Value;
use std::{collections::BTreeMap, fmt};

/// The parser only limits how often aliases are followed, and not the size of what they stand for.
const EXPANDED_BYTES_MAX: usize = 16 << 20;
const MERGE_KEY: &str = "<<";

pub struct Document {
    pub value: Value,
    /// The keys that lead to each value with `!reset` or `!override`. Such a value inherits nothing.
    pub replaced: Vec<Vec<String>>,
}

pub fn parse(text: &str) -> Result<Vec<Document>, serde_yaml_ng::Error> {
    let (mut documents, mut builder) = (Vec::new(), Builder::default());
    let text = super::anchors::with_unique_names(text);
    for document in serde_yaml_ng::Deserializer::from_str(&text) {
        let value = builder.deserialize(document)?;
        let replaced = std::mem::take(&mut builder.tags).into_keys().collect();
        if !value.is_null() {
            documents.push(Document { value, replaced });
        }
    }
    Ok(documents)
}

#[derive(PartialEq)]
enum Tag {
    Reset,
    Override,
}

#[derive(Default)]
struct Builder {
    path: Vec<String>,
    tags: BTreeMap<Vec<String>, Tag>,
    bytes: usize,
}

impl Builder {
    fn is_reset(&self, key: &str) -> bool {
        !self.tags.is_empty() && self.tags.get(&[&self.path[..], &[key.to_owned()]].concat()) == Some(&Tag::Reset)
    }
}

impl<'de> DeserializeSeed<'de> for &mut Builder {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        self.bytes += size_of::<Value>();
        if self.bytes > EXPANDED_BYTES_MAX {
            return Err(Error::custom(format!("its aliases expand to more than {} MiB", EXPANDED_BYTES_MAX >> 20)));
        }
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Builder {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number of at most 64 bits, or a string in quotes")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(if value.is_finite() { value.into() } else { value.to_string().into() })
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        self.bytes += value.len();
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        loop {
            self.path.push(items.len().to_string());
            let item = access.next_element_seed(&mut *self)?;
            let tag = self.tags.remove(&self.path);
            self.path.pop();
            match item {
                None => return Ok(items.into()),
                Some(_) if tag == Some(Tag::Reset) => {}
                Some(item) => items.push(item),
            }
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let (mut mapping, mut bases) = (Mapping::new(), Vec::new());
        while let Some(key) = access.next_key::<String>()? {
            if key == MERGE_KEY {
                bases.extend(super::items(access.next_value_seed(&mut *self)?));
                continue;
            }
            if mapping.contains_key(&key) {
                return Err(Error::custom(format!("the key `{key}` occurs twice")));
            }
            self.bytes += key.len();
            self.path.push(key.clone());
            mapping.insert(key, access.next_value_seed(&mut *self)?);
            self.path.pop();
        }
        for base in bases {
            let Value::Object(base) = base else { return Err(Error::custom("`<<` takes only mappings")) };
            for (key, value) in base {
                mapping.entry(key).or_insert(value);
            }
        }
        mapping.retain(|key, _| !self.is_reset(key));
        Ok(mapping.into())
    }

    fn visit_enum<A: EnumAccess<'de>>(self, access: A) -> Result<Value, A::Error> {
        let (name, content) = access.variant::<String>()?;
        let tag = match name.as_str() {
            "reset" => Tag::Reset,
            "override" => Tag::Override,
            _ => return Err(Error::custom(format!("the tag `!{name}` is unknown; put the value in quotes"))),
        };
        self.tags.insert(self.path.clone(), tag);
        content.newtype_variant_seed(self)
    }
}
