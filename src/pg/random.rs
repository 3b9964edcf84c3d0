//! Random bytes from the operating system, drawn in blocks. Otherwise the salt and the id of each event would take two
//! system calls.

use crate::error::{Error, Result, state};
use gundb_core::Hlc;
use pgrx::pg_sys;
use std::cell::RefCell;

const BLOCK: usize = 4096;

struct Pool {
    bytes: [u8; BLOCK],
    left: usize,
}

thread_local! {
    // Empty until first used, so a forked backend never inherits bytes that another one has too.
    static POOL: RefCell<Pool> = const { RefCell::new(Pool { bytes: [0; BLOCK], left: 0 }) };
}

/// `N` random bytes, fit for secrets.
pub fn bytes<const N: usize>() -> Result<[u8; N]> {
    POOL.with_borrow_mut(|pool| {
        if pool.left < N {
            // SAFETY: the buffer has BLOCK bytes.
            if !unsafe { pg_sys::pg_strong_random(pool.bytes.as_mut_ptr().cast(), BLOCK) } {
                return Err(Error::new(state::INTERNAL, "the operating system gave no random bytes").into());
            }
            pool.left = BLOCK;
        }
        let mut out = [0; N];
        let start = pool.left - N;
        out.copy_from_slice(&pool.bytes[start..pool.left]);
        // Keep no copy of what was handed out.
        pool.bytes[start..pool.left].fill(0);
        pool.left = start;
        Ok(out)
    })
}

/// Returns a uuid of version 7 (RFC 9562) for an event with this stamp: 48 bits of milliseconds, 12 of the stamp's
/// counter, 62 random ones. So the ids of a site ascend like its stamps, and are inserted at the right end of their
/// index.
pub fn uuid_v7(stamp: Hlc) -> Result<[u8; 16]> {
    let mut id = [0; 16];
    // The counter grows beyond 12 bits while the clock is ahead of the time, as after a start. The rest carries over.
    id[..6].copy_from_slice(&(stamp.millis() + u64::from(stamp.counter() >> 12)).to_be_bytes()[2..]);
    id[6..8].copy_from_slice(&(0x7000 | (stamp.counter() & 0x0FFF)).to_be_bytes());
    id[8..].copy_from_slice(&bytes::<8>()?);
    id[8] = (id[8] & 0x3F) | 0x80;
    Ok(id)
}
