//! The fault of a case: the request that it hits, and its harm.

use super::case::{name_of, times};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{fmt, time::Duration};
use whitewater_protocols::{Access, Answer, Code, RequestKind};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    pub harm: Harm,
    pub place: Place,
}

/// Requests are counted in each phase, because their number in the one before depends on the load of the machine.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Place {
    /// From 1 on.
    pub number: u32,
    pub role: Role,
    pub phase: Phase,
    /// The name of the request, such as `EndTxn commit`.
    pub request: String,
}

/// A client that replaces another one takes its role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    Producer,
    First,
    Second,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    #[default]
    Start,
    SecondRound,
    ThirdRound,
    Join,
    Leave,
    End,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Harm {
    /// The responses to this request and to the later ones of its name take longer, but no timeout comes near.
    Lag,
    ResetAfter,
    ResetBefore {
        span: Span,
    },
    CodeBefore {
        code: String,
    },
    CodeAfter {
        code: String,
        span: Span,
    },
    SlowReply,
    /// The connection is reset, and the broker gets the request after so many steps of the scenario.
    LateRequest {
        steps: u8,
    },
    /// The request takes effect, and then all connections of the client are reset.
    CutOff {
        span: Span,
    },
    /// The request takes effect, and then the client neither sends, receives nor is called.
    Pause,
    /// The request takes effect, and then the client is gone. A new one takes its role.
    Kill,
}

/// The time for which a fault goes on, relative to the timeouts of its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Span {
    Once,
    /// Longer than a session, and shorter than a send.
    Session,
    /// Longer than both.
    Delivery,
}

pub const LAG: Duration = Duration::from_millis(500);
pub const SLOW_REPLY: Duration = times::REQUEST.saturating_add(Duration::from_millis(1500));
const STEPS_MAX: u8 = 3;
/// Only the batches that are under way get this code. The broker refuses later ones before it appends them.
const BRIEF_CODE: &str = "NOT_ENOUGH_REPLICAS_AFTER_APPEND";

impl Span {
    pub fn length(self) -> Duration {
        match self {
            Span::Once => Duration::ZERO,
            Span::Session => (times::SESSION + times::DELIVERY) / 2,
            Span::Delivery => times::DELIVERY + Duration::from_secs(2),
        }
    }
}

impl Place {
    pub fn api(&self) -> &str {
        self.request.split(' ').next().unwrap_or_default()
    }

    pub fn kind(&self) -> Option<RequestKind> {
        RequestKind::parse(&self.request)?.ok().filter(RequestKind::is_of_kafka)
    }
}

impl Fault {
    pub fn check(&self) -> Result<(), String> {
        let kind = self.place.kind().ok_or_else(|| format!("no request is named `{}`", self.place.request))?;
        if Harm::all_for(&kind).iter().any(|(_, harm)| *harm == self.harm) {
            Ok(())
        } else {
            Err(format!("this {} is no fault for {kind}", self.harm.kind()))
        }
    }
}

impl Harm {
    /// Returns the harms for a request. Those with `true` differ most from each other in what a library has to do about them.
    pub fn all_for(kind: &RequestKind) -> Vec<(bool, Harm)> {
        let fitting = |names: &'static [&'static str], answer: fn(Code) -> Answer| {
            let fits = move |name: &&&str| answer(Code::named(name).expect("a known code")).fits(kind);
            names.iter().filter(fits).map(|name| (*name).to_owned())
        };
        // A request that decides what stays in a log or a group has more ways to go wrong.
        let is_decisive = kind.access() == Access::ConditionalWrite;
        let mut harms = vec![
            (true, Harm::ResetAfter),
            (true, Harm::CutOff { span: Span::Delivery }),
            (false, Harm::SlowReply),
            (is_decisive, Harm::Lag),
        ];
        if kind.access() != Access::Read {
            for steps in 1..=STEPS_MAX {
                harms.push((steps == 1 || steps == 2 && is_decisive, Harm::LateRequest { steps }));
            }
            harms.extend([Span::Once, Span::Session].map(|span| (false, Harm::ResetBefore { span })));
            harms.extend([Harm::CutOff { span: Span::Session }, Harm::Pause, Harm::Kill].map(|harm| (false, harm)));
        }
        for (position, code) in fitting(&Code::BEFORE, Answer::Code).enumerate() {
            harms.push((position == 0 || !Code::RETRIABLE_BEFORE.contains(&&*code), Harm::CodeBefore { code }));
        }
        for code in fitting(&Code::AFTER, Answer::CodeAfter) {
            let spans =
                [Span::Once, Span::Delivery].into_iter().filter(|span| *span == Span::Once || code != BRIEF_CODE);
            harms.extend(spans.map(|span| (false, Harm::CodeAfter { code: code.clone(), span })));
        }
        harms.retain(|_| Answer::ResetAfter.fits(kind));
        harms
    }

    pub fn kind(&self) -> String {
        name_of(&json!(self)["kind"])
    }

    pub fn code(&self) -> Option<&str> {
        match self {
            Harm::CodeBefore { code } | Harm::CodeAfter { code, .. } => Some(code),
            _ => None,
        }
    }

    /// Returns the time after its first hit for which it disturbs its client.
    pub fn length(&self) -> Duration {
        match self {
            Harm::ResetBefore { span } | Harm::CodeAfter { span, .. } | Harm::CutOff { span } => span.length(),
            Harm::Pause => Span::Delivery.length(),
            Harm::SlowReply => SLOW_REPLY,
            Harm::Lag | Harm::ResetAfter | Harm::CodeBefore { .. } | Harm::LateRequest { .. } | Harm::Kill => {
                Duration::ZERO
            }
        }
    }

    /// Returns whether its request only marks the time from which on it disturbs the whole client.
    pub fn hits_all_requests(&self) -> bool {
        matches!(self, Harm::CutOff { .. } | Harm::Pause | Harm::Kill)
    }

    /// Returns whether it fails a single request, in a way that the protocol means to be retried.
    pub fn is_retriable(&self) -> bool {
        match self {
            Harm::Lag | Harm::ResetAfter | Harm::SlowReply | Harm::LateRequest { .. } => true,
            Harm::CodeBefore { code } => Code::RETRIABLE_BEFORE.contains(&code.as_str()),
            Harm::ResetBefore { span } | Harm::CodeAfter { span, .. } => *span == Span::Once,
            Harm::CutOff { .. } | Harm::Pause | Harm::Kill => false,
        }
    }
}

impl fmt::Display for Harm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.length().as_secs_f64();
        match self {
            Harm::Lag => write!(f, "its response takes {} ms, as do the later ones to this API", LAG.as_millis())?,
            Harm::ResetAfter => f.write_str("it takes effect, and then its connection is reset")?,
            Harm::ResetBefore { .. } => f.write_str("the broker does not get it, and its connection is reset")?,
            Harm::CodeBefore { code } => write!(f, "the broker does not get it, and the client gets {code}")?,
            Harm::CodeAfter { code, .. } => write!(f, "it takes effect, but the client gets {code}")?,
            Harm::SlowReply => write!(f, "its response takes {seconds} s")?,
            Harm::LateRequest { .. } => f.write_str("its connection is reset, and the broker gets it later")?,
            Harm::CutOff { .. } => write!(f, "it takes effect, and then the client is cut off for {seconds} s")?,
            Harm::Pause => write!(f, "it takes effect, and then the client is paused for {seconds} s")?,
            Harm::Kill => f.write_str("it takes effect, and then the client is killed and replaced")?,
        }
        if matches!(self, Harm::ResetBefore { .. } | Harm::CodeAfter { .. }) && seconds > 0.0 {
            write!(f, "; the same happens to each such request for {seconds} s")?;
        }
        Ok(())
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Role::Producer => "the producer",
            Role::First => "the first member",
            Role::Second => "the second member",
        })
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Place { number, role, phase, request } = self;
        let since = match phase {
            Phase::Start => "its start",
            Phase::SecondRound => "the start of its second round",
            Phase::ThirdRound => "the start of its third round",
            Phase::Join => "the second member began to join",
            Phase::Leave => "the second member began to leave",
            Phase::End => "it began to close",
        };
        write!(f, "{request} number {number} of {role} since {since}")
    }
}
