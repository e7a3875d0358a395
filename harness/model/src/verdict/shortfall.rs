//! The ways in which a system can fail to recover, and which of them damaged data excuses.

use super::{
    Accusation, Identity, Origin,
    identity::notation::{before_brackets, with_answer},
};
use crate::{mask::HttpError, symptom::RECOVERY};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortfall {
    /// The cluster did not come up before the workload.
    NoStart,
    NotServing,
    /// A node did not get ready.
    NotBack,
    /// A supervised node fails again after each restart.
    KeepsFailing,
    /// A node has exited with 0, although it stays up without faults.
    GaveUp,
    Unhealthy,
    /// The log of a node stays behind those of the others.
    Behind,
    ReplicasDiffer,
    /// No node answers for acknowledged data.
    Unreadable,
    /// One node refuses final reads that others answer.
    RefusedReads,
    /// A queue does not become empty.
    Backlog,
    HungCheck,
    /// An operation, a watcher, a command or a request does worse than before the faults.
    Worse,
}

/// The nodes whose damaged data excuses a shortfall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DamageAt {
    /// A test that damages data has to leave enough good copies.
    NoNode,
    /// The node that falls short. It may rightly refuse to work.
    OwnNode,
    /// Any node, because the others may depend on it.
    AnyNode,
}

/// A shortfall of one run.
#[derive(Clone, Debug, PartialEq)]
pub struct RecoveryFailure {
    pub shortfall: Shortfall,
    /// The role or the command that it concerns. The same shortfall of another one is another bug.
    pub subject: Option<String>,
    /// Other errors come from a client, and depend on the fault.
    pub answer: Option<HttpError>,
    pub sentence: String,
}

impl Shortfall {
    /// Those that had the identity of an outage before each got its own.
    const OUTAGES: [Shortfall; 10] = {
        use Shortfall::*;
        [
            NoStart,
            NotServing,
            NotBack,
            KeepsFailing,
            Behind,
            ReplicasDiffer,
            Unreadable,
            RefusedReads,
            Backlog,
            HungCheck,
        ]
    };

    /// Returns its name in the identity of a finding. Accept files have it, so it must not change.
    fn name(self) -> &'static str {
        match self {
            Shortfall::NoStart => "no start",
            Shortfall::NotServing => "not serving",
            Shortfall::NotBack => "not back",
            Shortfall::KeepsFailing => "keeps failing",
            Shortfall::GaveUp => "gave up",
            Shortfall::Unhealthy => "unhealthy",
            Shortfall::Behind => "left behind",
            Shortfall::ReplicasDiffer => "replicas differ",
            Shortfall::Unreadable => "unreadable data",
            Shortfall::RefusedReads => "refused reads",
            Shortfall::Backlog => "not drained",
            Shortfall::HungCheck => "hung check",
            Shortfall::Worse => "worse than before",
        }
    }

    pub fn excused_by(self) -> DamageAt {
        use Shortfall::*;
        match self {
            NoStart | NotServing | Unreadable | Backlog | HungCheck => DamageAt::NoNode,
            NotBack | KeepsFailing | Behind | ReplicasDiffer | RefusedReads => DamageAt::OwnNode,
            GaveUp | Unhealthy | Worse => DamageAt::AnyNode,
        }
    }

    pub fn failure(self, sentence: String) -> RecoveryFailure {
        RecoveryFailure { shortfall: self, subject: None, answer: None, sentence }
    }

    pub fn failure_of(self, subject: &str, sentence: String) -> RecoveryFailure {
        RecoveryFailure { shortfall: self, subject: Some(subject.to_owned()), answer: None, sentence }
    }
}

impl RecoveryFailure {
    pub fn with_error(self, error: &str) -> RecoveryFailure {
        RecoveryFailure { answer: HttpError::find(error), ..self }
    }

    pub fn accusation(&self) -> Accusation {
        let mut property = match (self.shortfall, &self.subject) {
            // Stored entries name only the operation or the command.
            (Shortfall::Worse, Some(subject)) => subject.clone(),
            (shortfall, Some(subject)) => format!("{}: {subject}", shortfall.name()),
            (shortfall, None) => shortfall.name().to_owned(),
        };
        if self.answer.is_some() {
            property = with_answer(&property, self.answer.as_ref());
        }
        let accusation = Accusation::not_recovered(self.sentence.clone());
        let identity = Identity::Property { checker: RECOVERY.to_owned(), property };
        Accusation { origin: Origin { identity, ..accusation.origin }, ..accusation }
    }
}

impl Identity {
    /// Returns whether stored runs and accept files may have [`Identity::Outage`] for this one.
    pub fn was_outage(&self) -> bool {
        self.is_among(&Shortfall::OUTAGES)
    }

    pub(super) fn is_among(&self, shortfalls: &[Shortfall]) -> bool {
        let Identity::Property { checker, property } = self else { return false };
        let property = before_brackets(property).unwrap_or(property);
        let name = property.split_once(": ").map_or(property, |(name, _)| name);
        checker == RECOVERY && shortfalls.iter().any(|shortfall| shortfall.name() == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(shortfall: Shortfall, subject: &str) -> Identity {
        shortfall.failure_of(subject, String::new()).accusation().origin.identity
    }

    #[test]
    fn each_shortfall_of_each_role_is_another_bug_and_a_stored_outage_is_any_of_them() {
        for shortfall in Shortfall::OUTAGES {
            let own = identity(shortfall, "web");
            assert!(Identity::Outage.covers(&own), "{own}");
            assert_eq!(own.covers(&Identity::Outage), matches!(shortfall, Shortfall::NotServing | Shortfall::NotBack));
            assert!(!own.covers(&identity(shortfall, "db")), "{own}");
            for other in Shortfall::OUTAGES {
                assert_eq!(own.covers(&identity(other, "web")), other == shortfall, "{own}");
            }
        }
        assert!(!Identity::Outage.covers(&identity(Shortfall::Worse, "add")));
    }

    #[test]
    fn each_answer_of_http_is_another_bug_and_a_stored_entry_is_any_of_them() {
        let with = |error| Shortfall::NotServing.failure(String::new()).with_error(error).accusation().origin.identity;
        let (broken, silent) = (with("status 500: pool 7 is empty"), with("timeout after 500 ms"));
        assert!(broken.covers(&with("error 13: HTTP Error 500: pool 812 is empty")));
        assert!(!broken.covers(&with("status 502: pool 7 is empty")));
        assert!(!broken.covers(&with("status 500: the disk is full")) && !with("status 500").covers(&broken));
        let json = |message| {
            let fields =
                r#""timestamp":"2020-01-05T13:20:38","status":500,"error":"Internal Server Error","path":"/kv""#;
            let error = format!(r#"status 500 {{{fields},"message":"failed ({message})"}}"#);
            Shortfall::NotServing.failure(String::new()).with_error(&error).accusation().origin.identity
        };
        assert!(!json("no index").covers(&json("no pool")));
        assert!(!broken.covers(&silent) && !silent.covers(&broken) && Identity::Outage.covers(&broken));
        let health = |error| Identity::of_health("Health of web", error);
        assert!(!health("status 500").covers(&health("status 502")) && !health("").covers(&health("status 502")));
        let stored =
            |checker: &str, property: &str| Identity::Property { checker: checker.into(), property: property.into() };
        assert!(stored(RECOVERY, "not serving [after status 500]").covers(&broken));
        assert!(["", "status 502"].iter().all(|error| stored("health", "Health of web").covers(&health(error))));
    }

    #[test]
    fn only_an_answer_in_the_words_of_the_system_names_its_bug() {
        for (error, names_it) in [
            ("status 500 database is locked", true),
            ("HTTP Error 500: Internal Server Error", false),
            ("an unclear answer (it has no meaning): status 500", false),
            ("the connection was refused", false),
        ] {
            let outage = Shortfall::NotServing.failure(String::new()).with_error(error).accusation().origin.identity;
            for identity in [outage, Identity::of_health("Health of web", error)] {
                assert_eq!(identity.names_its_bug(), names_it, "{identity}");
            }
        }
    }

    #[test]
    fn the_manual_has_each_shortfall_with_the_damage_that_excuses_it() {
        let manual = include_str!("../../../../docs/reference/checkers.md");
        for shortfall in
            Shortfall::OUTAGES.into_iter().chain([Shortfall::GaveUp, Shortfall::Unhealthy, Shortfall::Worse])
        {
            let row = manual.lines().find(|line| line.starts_with(&format!("| {} |", shortfall.name())));
            let damage = match shortfall.excused_by() {
                DamageAt::NoNode => "no",
                DamageAt::OwnNode => "at that node",
                DamageAt::AnyNode => "at any node",
            };
            assert!(row.is_some_and(|row| row.ends_with(&format!("| {damage} |"))), "{shortfall:?}: {row:?}");
        }
    }
}
