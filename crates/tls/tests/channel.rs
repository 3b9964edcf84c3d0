//! The handshake and the framing of messages, between two keys.

use std::sync::Arc;

use gundb_core::bundle::{Kind, WireLimits, frame_sealed};
use gundb_tls::Rustls;
use gundb_trust::tls::{self, Client, HandshakeKey, LocalKey, Server};
use gundb_trust::{Channel, Denial, Key, OwnKeys, Secret};

const LIMITS: WireLimits = WireLimits::for_events_of(1 << 20);
/// Bytes of a record with 16 KiB of plaintext.
const FULL_RECORD_BYTES: usize = (16 << 10) + 22;

fn own(number: u8) -> OwnKeys {
    OwnKeys::new(Secret::new([number; 32]), [number + 100; 32])
}

fn hello() -> Vec<u8> {
    frame_sealed(Kind::Hello, &[])
}

/// Connects a client with this key to a server with key 2. The two hellos are signed by the keys with these numbers.
fn connect_as(key: impl HandshakeKey + 'static, signers: [u8; 2]) -> Result<(Channel, Channel), Denial> {
    let signed = tls::sign_hello(&own(signers[0]), &hello())?;
    let (client_hello, mut client) = Client::start(&Rustls, Arc::new(key))?;
    let (flight, mut server) = Server::start(&Rustls, &own(2), &client_hello)?;
    let (arrived, caller) = server.finish(&client.finish(&flight, &signed)?, &LIMITS)?;
    let (answer, server) = server.answer(&own(signers[1]), &arrived, &hello())?;
    let (_, called, client) = client.answered(&signed, &answer, &LIMITS)?;
    assert_eq!([caller.key, called.key], signers.map(|number| own(number).key()));
    Ok((client, server))
}

fn connect() -> (Channel, Channel) {
    connect_as(LocalKey::of_client(&own(1)), [1, 2]).unwrap()
}

#[test]
fn message_costs_26_bytes_and_22_for_each_further_record() {
    let (mut client, mut server) = connect();
    for length in [0, 1, 16_380, 16_381, 3_000_000] {
        let message = (length > 0).then(|| vec![7; length]);
        let sealed = client.seal_optional(message.clone()).unwrap();
        assert_eq!(sealed.len(), length + 4 + 22 * (length + 4).div_ceil(16 << 10));
        assert!(server.open_optional(Some(sealed)).unwrap() == message);
        assert!(client.open_optional(server.seal_optional(message.clone())).unwrap() == message);
    }
}

#[test]
fn only_the_next_whole_message_is_opened() {
    type Tamper = fn(&[u8], &[u8]) -> Option<Vec<u8>>;
    let cases: [(&str, Tamper); 8] = [
        ("altered", |first, _| Some([&first[..99], &[first[99] ^ 1], &first[100..]].concat())),
        ("dropped", |_, second| Some(second.to_vec())),
        ("cut in a record", |first, _| Some(first[..first.len() - 1].to_vec())),
        ("cut after a record", |first, _| Some(first[..FULL_RECORD_BYTES].to_vec())),
        ("joined with the next", |first, second| Some([first, second].concat())),
        ("joined with a part of the next", |first, second| Some([first, &second[..9]].concat())),
        ("replaced by no bytes", |_, _| Some(Vec::new())),
        ("replaced by NULL", |_, _| None),
    ];
    for (case, tamper) in cases {
        let (mut client, mut server) = connect();
        let (first, second) = (client.seal(vec![1; 20_000]), client.seal_optional(None).unwrap());
        assert!(server.open_optional(tamper(&first, &second)).is_err(), "{case}");
        assert!(server.open(first).is_err(), "{case}: the channel stays closed");
    }
}

#[test]
fn message_is_opened_only_once_and_only_by_its_receiver() {
    let ((mut client, mut server), (_, mut other)) = (connect(), connect());
    let sealed = client.seal_optional(None);
    assert_eq!(server.open_optional(sealed.clone()), Ok(None));
    for end in [&mut server, &mut client, &mut other] {
        assert!(end.open_optional(sealed.clone()).is_err());
    }
}

#[test]
fn hello_counts_only_with_the_key_of_the_handshake() {
    for signers in [[3, 2], [1, 3]] {
        let denial = connect_as(LocalKey::of_client(&own(1)), signers).unwrap_err();
        assert_eq!(denial.message, "the hello has another key than the TLS handshake");
    }
}

#[test]
fn public_key_without_its_secret_fails_the_handshake() {
    #[derive(Debug)]
    struct Impostor;
    impl HandshakeKey for Impostor {
        fn public_key(&self) -> Option<Key> {
            own(1).key()
        }

        fn sign(&self, content: &[u8]) -> Result<Vec<u8>, Denial> {
            LocalKey::of_client(&own(3)).sign(content)
        }
    }
    let denial = connect_as(Impostor, [1, 2]).unwrap_err();
    assert!(denial.message.contains("BadSignature"), "{denial}");
}

#[test]
fn key_of_a_client_signs_only_its_handshake() {
    let key = LocalKey::of_client(&own(1));
    let signs = |end, bytes| {
        key.sign(format!("{:64}TLS 1.3, {end} CertificateVerify\0{}", "", "h".repeat(bytes)).as_bytes()).is_ok()
    };
    assert!(signs("client", 32) && !signs("server", 32) && !signs("client", 33));
    assert!(key.sign(b"gundb successor\0").is_err());
}
