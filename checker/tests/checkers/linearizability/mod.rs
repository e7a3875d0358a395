//! Tests of the linearizability checker: random small histories compared with a brute-force oracle, and handmade
//! histories.

mod agreement;
mod certificates;
mod fifo_queue;
mod figures;
mod models;
mod monitors;
mod objects;
mod oracle;
mod random;
mod specification;
mod stories;
mod synthetic;
mod unique_values;
mod words;
