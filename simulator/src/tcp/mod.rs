//! TCP as a pure function of segments and time. The sockets of a simulation use it, and so does a switch that takes over a
//! connection in order to change an answer.

mod connection;
mod packet;

pub use connection::{Connection, KeepAlive, Phase, Timeouts};
pub use packet::{ACK, FIN, Header, Packet, RST, SYN};
