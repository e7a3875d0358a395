//! Assembles the violation: its texts, its operations, and other operations for context.

use super::{Beginning, Conflict, Described, Obstacle, Texts};
use crate::{
    DeadEnd, Impossible, Precedence, Violation, Witness, WitnessEdge, WitnessOperation, WitnessOrder, objects::Object,
    property::Property, text::labelled,
};

/// The maximum number of operations near the core that are shown.
const CONTEXT_MAX: usize = 40;

impl<'a, O: Object> Conflict<'a, O> {
    /// Returns the violation. `accused` is the operation whose answer shows it, and `proof` is the proof that is special
    /// to the object, if there is one.
    pub fn violation(&self, accused: usize, summary: String, proof: Option<Vec<String>>) -> Violation {
        self.texts.violation(accused, summary, proof, &self.near())
    }

    /// Returns the operations outside the core that are nearest to the failing return.
    fn near(&self) -> Vec<Described<'a>> {
        let others = (0..self.history.entries.len()).filter(|i| self.core.members.binary_search(i).is_err());
        let mut near: Vec<(u64, usize)> = others.map(|i| (self.history.entries[i].call.abs_diff(self.at), i)).collect();
        near.sort_unstable();
        near.truncate(CONTEXT_MAX);
        near.into_iter().map(|(_, i)| self.source(i)).collect()
    }
}

impl Texts<'_> {
    /// Returns the violation. `proof` is the proof that is special to the object, if there is one, and `near` are the
    /// operations near the failing return.
    fn violation(&self, accused: usize, summary: String, proof: Option<Vec<String>>, near: &[Described]) -> Violation {
        let described = self.operations.iter().zip(&self.entries);
        Violation {
            property: Property::Linearizability.name().into(),
            summary,
            explanation: self.argument(accused, proof),
            time: self.operations[accused].end_time.or(Some(self.operations[accused].call_time)),
            witness: Witness::Operations {
                order: self.order(),
                initial: self.initial.clone(),
                minimal: self.minimal,
                operations: described.map(|(of, entry)| WitnessOperation::of(of, entry.op.clone())).collect(),
                context: self.context(near),
                key: labelled(&self.key, self.noun.name).to_owned(),
            },
        }
    }

    /// Returns the precedences and the longest prefixes as evidence.
    fn order(&self) -> WitnessOrder {
        let index = |i: usize| self.operations[i].call;
        let edge = |(i, j): (usize, usize)| WitnessEdge {
            from: index(i),
            to: index(j),
            by: Precedence::RealTime,
            key: None,
            because: self.was_over(i, j),
        };
        let because = |obstacle: &Obstacle| match obstacle {
            Obstacle::Earlier(first) => format!("{} was over before it began", self.name(*first)),
            Obstacle::State(reason) => reason.clone(),
        };
        let impossible =
            |(i, obstacle): &(usize, Obstacle)| Impossible { index: index(*i), because: because(obstacle) };
        let dead_end = |beginning: &Beginning| DeadEnd {
            order: beginning.order.iter().map(|&i| index(i)).collect(),
            state: beginning.state.clone(),
            impossible: beginning.obstacles.iter().map(impossible).collect(),
        };
        WitnessOrder {
            edges: self.precedences().into_iter().map(edge).collect(),
            dead_ends: self.beginnings.iter().map(dead_end).collect(),
        }
    }

    /// Returns other operations on the key: those near the failing return, and those that the explanation mentions.
    fn context(&self, near: &[Described]) -> Vec<WitnessOperation> {
        let shown = near.iter().chain(self.spoken_of());
        let mut context: Vec<WitnessOperation> = shown.map(Described::witness).collect();
        context.retain(|shown| self.operations.iter().all(|operation| operation.call != shown.index));
        crate::sort::by_number(&mut context, |operation| operation.index);
        context.dedup_by_key(|operation| operation.index);
        context
    }
}
