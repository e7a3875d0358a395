//! The table `[http]`. Each table in it inherits the fields that it lacks: `[http.read.set]` from `[http.read]`, and that
//! from `[http]`. The exception is `read_first`, which inherits from `[http.read]`.

use super::{
    super::{description::Either, template::Template},
    answer::{Condition, Encoding},
    first_read::Part,
    request::Text,
};
use crate::{
    client::DataType,
    nearest::find_named,
    protocol::program::{KINDS, all_requests, field_names, request_type},
};
use serde::{
    Deserialize, Deserializer,
    de::{DeserializeSeed, Error, MapAccess, Visitor},
};
use std::{collections::BTreeMap, fmt};

/// One condition, or a list of which one has to be met.
pub type Conditions = Either<Vec<Condition>, Condition>;

/// The tables for the steps of an operation that reads first.
const READ_FIRST: &str = "read_first";
const IF_MISSING: &str = "if_missing";
/// The requests that can read first, each with the kind of data that it reads.
const UPDATES: [(&str, DataType); 4] = [
    ("write", DataType::Register),
    ("cas", DataType::Register),
    ("add", DataType::Set),
    ("add-and-get", DataType::Counter),
];

/// Defines a table with these optional fields. Serde's `flatten` would lose the lines of mistakes.
macro_rules! request {
    ($($field:ident: $type:ty,)*) => {
        #[derive(Clone, Debug, Default)]
        pub struct Request {
            /// The type of the request, such as `read`.
            pub name: String,
            $(pub $field: Option<$type>,)*
            /// The request that precedes this one.
            pub read_first: Option<Box<Request>>,
            /// The request that replaces this one if the first read finds no key.
            pub if_missing: Option<Box<Request>>,
            inner: BTreeMap<String, Request>,
        }

        const FIELDS: &[&str] = &[$(stringify!($field)),*];

        impl Request {
            fn read<'de, A: MapAccess<'de>>(&mut self, key: String, table: &mut A) -> Result<(), A::Error> {
                match key.as_str() {
                    $(stringify!($field) => self.$field = Some(table.next_value()?),)*
                    "read" => _ = self.inner.insert(key, table.next_value_seed(Table(&KINDS.map(|(_, kind)| kind)))?),
                    name if UPDATES.iter().any(|(update, _)| *update == name) => {
                        self.inner.insert(key, table.next_value_seed(Table(&[READ_FIRST, IF_MISSING]))?);
                    }
                    _ => _ = self.inner.insert(key, table.next_value_seed(Table(&[]))?),
                }
                Ok(())
            }

            fn or(&self, name: &str, outer: &Request) -> Request {
                let headers = outer.headers.iter().chain(&self.headers).flatten();
                let headers = Some(headers.map(|(name, text)| (name.to_ascii_lowercase(), text.clone())).collect());
                let inherited = Request { $($field: self.$field.clone().or(outer.$field.clone()),)* ..Request::default() };
                Request { name: name.to_owned(), headers, ..inherited }
            }
        }
    };
}

request! {
    port: u16,
    method: String,
    path: Text,
    headers: BTreeMap<String, Text>,
    body: Text,
    follow_redirects: bool,
    value: String,
    revision: String,
    decode: Encoding,
    done: Conditions,
    not_executed: Conditions,
    missing: Conditions,
    mismatch: Conditions,
    conflict: Conditions,
    keep: BTreeMap<String, Part>,
    may_be_stale: bool,
}

/// Reads a table that may contain tables with these names.
struct Table<'a>(&'a [&'static str]);
/// Reads a key of such a table.
struct Key<'a>(&'a [&'static str]);

impl<'de> DeserializeSeed<'de> for Key<'_> {
    type Value = String;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<String, D::Error> {
        let key = String::deserialize(deserializer)?;
        find_named("field or request", &key, [FIELDS, self.0].concat(), |name| name).map(|_| key).map_err(Error::custom)
    }
}

impl<'de> DeserializeSeed<'de> for Table<'_> {
    type Value = Request;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Request, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Table<'_> {
    type Value = Request;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a table with fields such as `path`")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut table: A) -> Result<Request, A::Error> {
        let mut request = Request::default();
        while let Some(key) = table.next_key_seed(Key(self.0))? {
            request.read(key, &mut table)?;
        }
        Ok(request)
    }
}

/// The complete requests, by their type or, for a `read`, by its kind.
#[derive(Clone, Debug)]
pub struct Api(BTreeMap<String, Request>);

impl<'de> Deserialize<'de> for Api {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Api, D::Error> {
        let shared = Table(&all_requests()).deserialize(deserializer)?;
        // The questions to a single node have little in common with operations.
        let of_node = Request { port: shared.port, headers: shared.headers.clone(), ..Request::default() };
        let mut all = BTreeMap::new();
        for (name, written) in &shared.inner {
            let mut request = written.or(name, if name == "leader" || name == "dump" { &of_node } else { &shared });
            let has_kinds = name == "read" && !written.inner.is_empty();
            if has_kinds {
                all.extend(written.inner.iter().map(|(kind, inner)| (kind.clone(), inner.or(name, &request))));
            }
            if let Some((_, data)) = UPDATES.iter().find(|(update, _)| update == name) {
                request.add_steps(written, &shared.read_of(*data));
            }
            if !has_kinds || request.path.is_some() && request.value.is_some() {
                all.insert(name.clone(), request);
            }
        }
        Ok(Api(all))
    }
}

impl Api {
    pub fn request(&self, data: DataType, function: &str) -> Option<&Request> {
        let kind = KINDS.iter().find(|(known, _)| *known == data && function == "read");
        kind.and_then(|(_, kind)| self.0.get(*kind)).or_else(|| self.0.get(request_type(data, function)?))
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.values().map(|request| request.name.as_str())
    }

    /// Returns each text with the type of its request.
    pub fn templates(&self) -> impl Iterator<Item = (&str, &Template)> {
        self.0.values().flat_map(|request| {
            let steps = [Some(request), request.read_first.as_deref(), request.if_missing.as_deref()];
            steps.into_iter().flatten().flat_map(Request::templates).map(|text| (request.name.as_str(), text))
        })
    }

    /// Returns the type of the first request that has a mistake, and a sentence about it.
    pub fn mistake(&self) -> Option<(&str, String)> {
        let none = self.0.is_empty().then(|| ("", "[http] has no request; add a table such as [http.read]".to_owned()));
        none.or_else(|| self.0.values().find_map(|request| Some((request.name.as_str(), request.mistake()?))))
    }
}

impl Request {
    /// Returns the complete `read` of this kind of data. `self` is the table `[http]`.
    fn read_of(&self, data: DataType) -> Request {
        let read = self.inner.get("read");
        let of_kind = KINDS.iter().find(|(known, _)| *known == data).and_then(|(_, kind)| read?.inner.get(*kind));
        read.into_iter().chain(of_kind).fold(self.or("read", self), |outer, inner| inner.or("read", &outer))
    }

    fn add_steps(&mut self, written: &Request, read: &Request) {
        let own_read = written.inner.get(READ_FIRST);
        if own_read.is_some() || self.kept().next().is_some() {
            let first = own_read.unwrap_or(read).or("read", read);
            self.may_be_stale = written.may_be_stale.or(first.may_be_stale);
            self.read_first = Some(Box::new(first));
        } else {
            self.may_be_stale = written.may_be_stale;
        }
        if let Some(creation) = written.inner.get(IF_MISSING) {
            let mut outer = self.clone();
            outer.headers.iter_mut().for_each(|headers| headers.retain(|_, text| !text.has_kept_part()));
            self.if_missing = Some(Box::new(creation.or(&self.name, &outer)));
        }
    }

    pub(super) fn is_conditional(&self) -> bool {
        ["cas", "grant", "renew"].contains(&self.name.as_str())
    }

    pub(super) fn mistake(&self) -> Option<String> {
        let name = &self.name;
        let needed = [
            (self.port.is_none(), "`port`"),
            (self.path.is_none(), "`path`"),
            (
                self.value.is_none() && field_names(name).1.is_some(),
                "`value`: the place of the result, such as \"/data/value\", or \"\" for the whole body",
            ),
            (
                self.mismatch.is_none() && self.is_conditional() && self.read_first.is_none(),
                "`mismatch`: the status or the text of a failed comparison",
            ),
        ];
        if let Some((_, field)) = needed.iter().find(|(is_missing, _)| *is_missing) {
            return Some(format!("the request `{name}` lacks {field}"));
        }
        for (field, place) in [("value", &self.value), ("revision", &self.revision)] {
            if let Some(place) = place.as_ref().filter(|place| !place.is_empty() && !place.starts_with('/')) {
                return Some(format!("`{field}` is a JSON pointer: write \"/{}\"", place.replace('.', "/")));
            }
        }
        let optional: &[&str] = if self.read_first.is_some() { &["from"] } else { &[] };
        self.mistake_in_steps().or_else(|| self.mistake_in_texts(optional))
    }
}
