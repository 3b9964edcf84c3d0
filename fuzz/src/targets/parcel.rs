//! Parcels: as they are, as the `age` file in a frame, and as the text that anybody can seal for a public key. None is
//! taken as sealed by a site, since that needs a signature.

use gundb_core::bundle::{Kind, WireLimits, frame_sealed};
use gundb_trust::{OwnKeys, Secret, age, parcel};
use std::sync::LazyLock;

static OWN: LazyLock<OwnKeys> = LazyLock::new(|| OwnKeys::new(Secret::new([1; 32]), [2; 32]));

pub fn run(bytes: &[u8]) {
    let sealed = age::seal(&[bytes], &[OWN.key().unwrap().recipient().unwrap()], &[3; 32]).unwrap();
    for parcel in [bytes.to_vec(), frame_sealed(Kind::SealedBundle, bytes), frame_sealed(Kind::SealedHello, &sealed)] {
        let opened = parcel::receive(&OWN, &parcel, &WireLimits::for_events_of(1 << 20));
        assert!(opened.ok().is_none_or(|opened| opened.receiver.is_none()));
    }
}
