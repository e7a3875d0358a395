//! The table `[raft]` of a system file: where the messages of Raft can be read.

use crate::nearest::find_named;
use serde::{Deserialize, Deserializer, de::Error};
use std::{collections::BTreeMap, path::PathBuf};
use whitewater_checker::raft_messages::decode::{FIELDS, Protocol};

/// The command that stands for the decoder of etcd's messages. Other crates match all variants of [`MessageSource`] and
/// [`Protocol`], so neither can get a new one.
const ETCD_DECODER: &str = "<built in: etcd>";

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RaftSettings {
    pub messages: MessageSource,
    /// The port at which nodes accept the connections of Raft.
    pub port: Option<u16>,
    /// Further names for fields of the format.
    #[serde(deserialize_with = "names")]
    pub names: BTreeMap<String, Vec<String>>,
    /// Whether the nodes may as well speak another protocol than Raft.
    #[serde(skip)]
    pub is_guessed: bool,
    /// The folder in which a decoder runs.
    #[serde(skip)]
    pub folder: PathBuf,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(try_from = "Words")]
pub enum MessageSource {
    /// The lines of nodes for Maelstrom.
    #[default]
    Pipes,
    Off,
    /// The nodes append them to a file.
    Printed,
    Tcp(Protocol),
    /// This command decodes the TCP streams.
    Decoder(Vec<String>),
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a text or a list of texts")]
enum Words {
    One(String),
    List(Vec<String>),
}

impl MessageSource {
    #[doc(hidden)]
    pub fn etcd() -> MessageSource {
        MessageSource::Decoder(vec![ETCD_DECODER.to_owned()])
    }

    #[doc(hidden)]
    pub fn is_etcd(&self) -> bool {
        *self == MessageSource::etcd()
    }

    /// Returns whether the user's own code records the messages.
    #[doc(hidden)]
    pub fn is_self_reported(&self) -> bool {
        matches!(self, MessageSource::Printed | MessageSource::Decoder(_)) && !self.is_etcd()
    }
}

impl TryFrom<Words> for MessageSource {
    type Error = String;

    fn try_from(words: Words) -> Result<MessageSource, String> {
        use MessageSource::*;
        let named = [
            ("etcd", MessageSource::etcd()),
            ("hashicorp", Tcp(Protocol::Hashicorp)),
            ("whitewater", Tcp(Protocol::Whitewater)),
            ("printed", Printed),
            ("off", Off),
        ];
        match words {
            Words::One(name) => {
                find_named("source of messages", &name, &named, |(name, _)| name).map(|(_, source)| source.clone())
            }
            Words::List(command) if command.is_empty() => {
                Err("a command has at least the name of a program".to_owned())
            }
            Words::List(command) => Ok(Decoder(command)),
        }
    }
}

fn names<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, Vec<String>>, D::Error> {
    let each = BTreeMap::<String, Words>::deserialize(deserializer)?.into_iter().map(|(field, names)| {
        find_named("field of a message", &field, FIELDS, |name| name).map_err(D::Error::custom)?;
        Ok((
            field,
            match names {
                Words::One(name) => vec![name],
                Words::List(names) => names,
            },
        ))
    });
    each.collect()
}

impl RaftSettings {
    /// Returns why these settings do not fit the nodes.
    pub fn mistake(&self, are_on_pipes: bool) -> Option<&'static str> {
        match self.messages {
            MessageSource::Pipes if !are_on_pipes => {
                Some("`messages` is missing: write \"etcd\", \"hashicorp\", \"printed\", or the command of a decoder")
            }
            MessageSource::Tcp(_) | MessageSource::Decoder(_) if are_on_pipes => {
                Some("nodes of Maelstrom have no connections to decode")
            }
            MessageSource::Tcp(_) | MessageSource::Decoder(_) if self.port.is_none() => {
                Some("`port` is missing; it is the port at which the nodes speak Raft")
            }
            _ => None,
        }
    }

    /// Returns the settings unless they switch the check off.
    #[doc(hidden)]
    pub fn if_on(&self) -> Option<RaftSettings> {
        (self.messages != MessageSource::Off).then(|| self.clone())
    }
}
