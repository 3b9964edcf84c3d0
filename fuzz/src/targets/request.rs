//! The credentials of a hello, with their requests to join: as they are, and signed by a key, as any device can.

use gundb_core::SiteId;
use gundb_core::bundle::{Kind, WireLimits, frame_sealed, with_credentials};
use gundb_trust::{OwnKeys, Secret, legacy};
use ring::signature::{Ed25519KeyPair, KeyPair};

pub fn run(bytes: &[u8]) {
    let (hello, device) = (frame_sealed(Kind::Hello, &[]), Ed25519KeyPair::from_seed_unchecked(&[1; 32]).unwrap());
    let body = [&[0x0a, 32], device.public_key().as_ref(), bytes].concat();
    let sign = |digest: &[u8; 32]| {
        let signature = device.sign(&[b"gundb offer\0".as_slice(), &[0; 32], digest, &body].concat());
        [signature.as_ref(), &body].concat()
    };
    let offers = [with_credentials(&hello, |_| bytes.to_vec()).unwrap(), with_credentials(&hello, sign).unwrap()];
    for offer in offers.into_iter().chain([frame_sealed(Kind::Hello, bytes)]) {
        if let Ok(Some(signer)) = legacy::verify_offer(&offer, &WireLimits::for_events_of(1 << 20)) {
            let _ = signer.proof(SiteId(uuid::Uuid::max()));
            let _ = legacy::answer(&OwnKeys::new(Secret::new([2; 32]), [3; 32]), &offer, &signer, &hello);
        }
    }
}
