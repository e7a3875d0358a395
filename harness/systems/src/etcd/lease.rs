//! Leases. The holder is the ID of etcd's lease, and the value of the key that is attached to it. The field numbers are those
//! in etcd's `rpc.proto`.

use super::{
    client::{TXN, comparison},
    message::{bytes, number, parsed},
};
use crate::{outcome::CallError, protocol::grpc::Channel};

/// Returns whether the key was free.
pub(super) async fn grant(channel: &mut Channel, key: &str, holder: u64, ttl_ms: u64) -> Result<bool, CallError> {
    let request = [number(1, ttl_ms.div_ceil(1000)), number(2, holder)].concat();
    let granted = channel.call("/etcdserverpb.Lease/LeaseGrant", &request).await;
    granted.map_err(|error| CallError::from(error).before_writing())?;
    let put = [bytes(1, key.as_bytes()), bytes(2, holder.to_string().as_bytes()), number(3, holder)].concat();
    let answer = channel.call(TXN, &[comparison(key, 0), bytes(2, &bytes(2, &put))].concat()).await?;
    Ok(parsed(&answer)?.number(2) == 1)
}

/// Returns whether the lease still existed.
pub(super) async fn renew(channel: &mut Channel, holder: u64) -> Result<bool, CallError> {
    let answer = channel.call("/etcdserverpb.Lease/LeaseKeepAlive", &number(1, holder)).await?;
    let ttl_s = parsed(&answer)?.number(3).cast_signed();
    Ok(ttl_s > 0)
}
