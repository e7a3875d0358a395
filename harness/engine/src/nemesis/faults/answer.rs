//! Other answers to HTTP requests. A fault begins when a request has got its answer, which is also its evidence. Most hit that
//! one request. For the fault's duration, an error can also hit the retries of that request, or all that fit.

use super::*;
use crate::{
    nemesis::{
        injection::request::unreadable_numbers,
        plan::answer::{REACHES, REQUESTS, STATUS},
    },
    net::{Progress, Reach},
    words::plural,
};
use whitewater_protocols::{Answer, Unreadable};

pub(super) const FAMILY: Family = Family {
    name: "answer",
    summary: "let a dependency answer HTTP requests with an error, or with a part of its answer; needs the sandbox",
    kinds: &[&ERROR_BEFORE, &ERROR_AFTER, &RESET_AFTER, &CUT_BODY, &ERROR_IN_200, &FAILED_KEYS, &CONFLICT, &SHORT_PAGE],
};

const STATUSES: Parameter = Parameter::new(STATUS, "the status code", Domain::Words(&["500", "502", "503", "429"]));
pub(super) const HIT_REQUESTS: Parameter = Parameter::new(
    REQUESTS,
    "`one` request, also its `retries`, or `all` that fit, until the fault ends",
    Domain::Words(&REACHES),
);

pub(super) const fn traits(answer: fn(&Parameters) -> Answer, words: &'static str) -> Traits {
    Traits {
        answer: Some(answer),
        needs_no_target: true,
        words: Words::Shown(words),
        gaps: Some(unreadable),
        ..Traits::NONE
    }
}

const ERROR_BEFORE: FaultKind = FaultKind {
    name: "error-before",
    summary: "a request does not reach the server, and gets an error status",
    needs: Need::Processes,
    parameters: &[STATUSES, HIT_REQUESTS],
    aims: Aims::Nodes(&[All]),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0)],
    traits: traits(|it| Answer::Error(it.status()), "answered with the status {status} in place of {nodes}"),
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
};

const ERROR_AFTER: FaultKind = FaultKind {
    name: "error-after",
    summary: "the server carries out a request, but the client gets an error status",
    // Many clients take 503 and 429 as a promise that nothing has happened, and most servers keep it.
    parameters: &[Parameter { drawn: Domain::Words(&["500", "502"]), ..STATUSES }, HIT_REQUESTS],
    traits: traits(|it| Answer::ErrorAfter(it.status()), "replaced an answer of {nodes} with the status {status}"),
    ..ERROR_BEFORE
};

pub(super) const RESET_AFTER: FaultKind = FaultKind {
    name: "reset-after",
    summary: "the server carries out a request, but the client's connection is reset",
    parameters: &[],
    traits: traits(|_| Answer::ResetAfter, "replaced an answer of {nodes} with a reset"),
    ..ERROR_BEFORE
};

const CUT_BODY: FaultKind = FaultKind {
    name: "cut-body",
    summary: "the connection ends in the middle of the body of a successful answer",
    traits: traits(|_| Answer::CutBody, "cut the body of an answer of {nodes} short"),
    ..RESET_AFTER
};

const ERROR_IN_200: FaultKind = FaultKind {
    name: "error-in-200",
    summary: "S3: a copy, or the completion of an upload, has no effect, and gets the status 200 with an error as its body",
    traits: traits(
        |_| Answer::ErrorIn200,
        "answered in place of {nodes}, with the status 200 and an error as the body",
    ),
    ..RESET_AFTER
};

const FAILED_KEYS: FaultKind = FaultKind {
    name: "failed-keys",
    summary: "S3: a deletion of several objects has no effect, and gets the status 200 with an error for each key",
    traits: traits(
        |_| Answer::FailedKeys,
        "answered in place of {nodes}, with the status 200 and an error for each key",
    ),
    ..RESET_AFTER
};

const CONFLICT: FaultKind = FaultKind {
    name: "write-conflict",
    summary: "S3: a conditional write has no effect, and gets the status 409",
    traits: traits(|_| Answer::Conflict, "answered with the status 409 in place of {nodes}"),
    ..RESET_AFTER
};

const SHORT_PAGE: FaultKind = FaultKind {
    name: "short-page",
    summary: "S3: a page of a listing has only half of its keys, and the next page has the rest",
    traits: traits(|_| Answer::ShortPage, "moved half of a page of {nodes} to the next page"),
    ..RESET_AFTER
};

fn unreadable(faults: &[Fault], _: &[String]) -> Vec<String> {
    let was_seen = |reason: &Unreadable| faults.iter().any(|fault| fault.evidence.numbers.contains_key(reason.name()));
    Unreadable::ALL.into_iter().filter(was_seen).map(|reason| reason.words().to_owned()).collect()
}

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let answer = planned.answer().expect("each kind of this file has an answer");
    let (interception, planned) = match context.await_request(answer, planned, fault).await {
        Ok(begun) => begun,
        Err(reason) => return fault.evidence.note = reason,
    };
    if let Some(name) = planned.error_parameter() {
        fault.summary += &format!(" {}", planned.parameters.word(name));
    }
    let told_errors = &context.cluster.activity.told_errors;
    if let Some(status) = answer.error() {
        told_errors.begin(fault.id, status, interception.recipients());
    }
    if planned.reach() == Reach::One && !answer.lasts() {
        context.begin(fault, "1 request got this answer");
    } else {
        fault.summary += match planned.reach() {
            Reach::All => " for all requests",
            Reach::Retries => " for all retries",
            Reach::One | Reach::Client => "",
        };
        // A server that only refuses is of no more use than one that is cut off.
        fault.links_impaired = context.cluster.links().counters().into_keys().collect();
        context.begin(fault, "under way");
        context.await_end(&planned, fault).await;
    }
    let progress @ Progress { hits, .. } = interception.end();
    told_errors.end(fault.id, context.cluster.now());
    fault.healed = Some(context.now());
    fault.evidence.effect = Effect::Installed;
    fault.evidence.numbers.insert("requests".to_owned(), hits);
    fault.evidence.numbers.extend(unreadable_numbers(&progress));
    let mut notes = vec![format!("{} got this answer", plural(hits, "request", "requests"))];
    if !progress.statuses.is_empty() {
        let statuses = Vec::from_iter(progress.statuses.iter().map(u16::to_string));
        notes.push(format!("the server had answered with {}", statuses.join(" and ")));
    }
    fault.evidence.note = notes.join("; ");
}
