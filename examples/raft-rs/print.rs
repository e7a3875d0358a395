//! Prints the messages of raft-rs 0.7 for `messages = "printed"`; see docs/reference/raft.md. Copy it into your server.
//!
//! Call `print` for each message of a `Ready` just before you send it. The IDs of the nodes must be their numbers.
//! raft-rs forbids using an ID again, so a node that returns needs a new one: print its number in place of that ID.
//! If you propose a `ConfChangeV2`, print its lists of nodes, with `joint`.

use protobuf::Message as _;
use raft::eraftpb::{ConfChange, ConfChangeType, Entry, EntryType, Message, MessageType::*};
use serde_json::{Value, json};
use std::{fs::File, io::Write};

fn entry(entry: &Entry) -> Value {
    let mut shown = json!({"term": entry.term, "op": format!("{:x?}", &entry.data[..])});
    if entry.entry_type == EntryType::EntryConfChange {
        let change = ConfChange::parse_from_bytes(&entry.data).unwrap();
        let field = match change.change_type {
            ConfChangeType::AddNode => "add_voter",
            ConfChangeType::AddLearnerNode => "add_learner",
            ConfChangeType::RemoveNode => "remove_node",
        };
        shown[field] = json!(change.node_id);
    }
    shown
}

/// `file` is `$WHITEWATER_RAFT_MESSAGES`, opened to append.
pub fn print(mut file: &File, m: &Message) {
    let snapshot = m.get_snapshot().get_metadata();
    let body = match m.msg_type {
        MsgRequestVote => json!({"last_log_index": m.index, "last_log_term": m.log_term}),
        MsgRequestVoteResponse => json!({"vote_granted": !m.reject}),
        MsgAppend => json!({"prev_log_index": m.index, "prev_log_term": m.log_term, "leader_commit": m.commit,
                            "entries": Vec::from_iter(m.entries.iter().map(entry))}),
        MsgAppendResponse if m.reject => json!({"success": false, "rejected_index": m.index, "reject_hint": m.reject_hint}),
        MsgAppendResponse => json!({"success": true, "match_index": m.index}),
        MsgHeartbeat => json!({"heartbeat": "request", "leader_commit": m.commit}),
        MsgHeartbeatResponse => json!({"heartbeat": "answer"}),
        MsgSnapshot => json!({"last_included_index": snapshot.index, "last_included_term": snapshot.term,
                              "voters": snapshot.get_conf_state().voters,
                              "old_voters": snapshot.get_conf_state().voters_outgoing}),
        _ => return,
    };
    let line = json!({"src": m.from, "dest": m.to, "term": m.term, "body": body});
    file.write_all(format!("{line}\n").as_bytes()).unwrap();
}
