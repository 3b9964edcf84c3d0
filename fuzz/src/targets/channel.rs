//! The TLS channel of a session: any bytes in place of each flight, as plaintext from a peer that has a key, and as
//! damage to a message. A message is opened as it was sent, or not at all.

use gundb_core::bundle::{Kind, WireLimits, frame_sealed};
use gundb_tls::Rustls;
use gundb_trust::tls::{self, Client, LocalKey, Provider, Server};
use gundb_trust::{OwnKeys, Secret};
use std::sync::Arc;

const LIMITS: WireLimits = WireLimits::for_events_of(1 << 20);

fn length(message: &[u8]) -> [u8; 4] {
    (message.len() as u32).to_be_bytes()
}

pub fn run(input: &[u8]) {
    let Some((step, bytes)) = input.split_first().map(|(step, bytes)| (step % 6, bytes)) else { return };
    let own = OwnKeys::new(Secret::new([1; 32]), [2; 32]);
    let key = Arc::new(LocalKey::of_client(&own));
    match step {
        0 => return drop(Server::start(&Rustls, &own, bytes)),
        1 => return assert!(Client::start(&Rustls, key).unwrap().1.finish(bytes, &[]).is_err()),
        _ => {}
    }
    let mut peer = Rustls.client(key).unwrap();
    let (flight, mut server) = Server::start(&Rustls, &own, &peer.take_records().unwrap()).unwrap();
    if step == 2 {
        return assert!(server.finish(bytes, &LIMITS).is_err());
    }
    peer.read(&flight).unwrap();
    let mut send = |header: &[u8], body: &[u8]| peer.write(header, body).and_then(|()| peer.take_records()).unwrap();
    if step == 3 {
        let hello = frame_sealed(Kind::Hello, bytes);
        return drop(server.finish(&send(&length(&hello), &hello), &LIMITS));
    }
    let hello = frame_sealed(Kind::Hello, &[]);
    let signed = tls::sign_hello(&own, &hello).unwrap();
    server.finish(&send(&length(&signed), &signed), &LIMITS).unwrap();
    let (_, mut channel) = server.answer(&own, &signed, &hello).unwrap();
    assert_eq!(channel.open(send(&length(bytes), bytes)).unwrap(), bytes);
    if step == 4 {
        let framed = bytes.split_first_chunk().filter(|(header, body)| **header == length(body));
        return assert_eq!(channel.open(send(&[], bytes)).ok().as_deref(), framed.map(|(_, body)| body));
    }
    // The input gives the length of the damaged records, and the bits that are flipped.
    let records = send(&length(&hello), &hello);
    let damaged: Vec<u8> = records.iter().cycle().zip(bytes).map(|(byte, flips)| byte ^ flips).collect();
    assert!(channel.open(damaged).ok().is_none_or(|opened| opened == hello));
}
