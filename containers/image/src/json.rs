//! Reads JSON as the container tools do, which are written in Go: the case of a key does not matter, the last of equal keys
//! wins, and `null` is the default. So the types that are read here name their keys in lower case.

use serde::de::{Deserialize, DeserializeOwned, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::fmt;

/// The keys of these objects are data, such as paths.
const TABLES: [&str; 3] = ["annotations", "exposedports", "volumes"];

pub fn parse<T: DeserializeOwned>(json: &[u8]) -> serde_json::Result<T> {
    let Folded(value) = serde_json::from_slice(json)?;
    serde_json::from_value(value)
}

/// A value whose keys are in lower case.
struct Folded(Value);

impl<'de> Deserialize<'de> for Folded {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Folded, D::Error> {
        deserializer.deserialize_any(Folder).map(Folded)
    }
}

struct Folder;

impl<'de> Visitor<'de> for Folder {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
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
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(Folded(item)) = access.next_element()? {
            items.push(item);
        }
        Ok(items.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut object = Map::new();
        while let Some(key) = access.next_key::<String>()? {
            let key = key.to_lowercase();
            let value =
                if TABLES.contains(&key.as_str()) { access.next_value()? } else { access.next_value::<Folded>()?.0 };
            match (object.get_mut(&key), value) {
                (Some(Value::Object(earlier)), Value::Object(later)) => earlier.extend(later),
                (_, Value::Null) => drop(object.remove(&key)),
                (_, value) => drop(object.insert(key, value)),
            }
        }
        Ok(object.into())
    }
}
