//! Parcels, `age` files, sessions and codes: what is read, and what is refused.

use std::io::Write;
use std::process::{Command, Stdio};

use bech32::{Bech32, Hrp};
use gundb_core::bundle::{Kind, WireLimits, decode_hello, frame_sealed, sealed_file};
use gundb_trust::age::{self, AgeError};
use gundb_trust::{Code, Invitation, OwnKeys, Secret, legacy, parcel};

use crate::site::{Site, says, terms};

const LIMITS: WireLimits = WireLimits::for_events_of(1 << 20);

fn own(number: u8) -> OwnKeys {
    OwnKeys::new(Secret::new([number; 32]), [number + 100; 32])
}

fn refusal(receiver: &OwnKeys, parcel: &[u8]) -> String {
    parcel::receive(receiver, parcel, &LIMITS).unwrap_err().message
}

fn run_age(arguments: &[&str], input: &[u8]) -> Vec<u8> {
    let mut age =
        Command::new("age").args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("age");
    let (mut stdin, input) = (age.stdin.take().unwrap(), input.to_vec());
    let feeding = std::thread::spawn(move || stdin.write_all(&input).unwrap());
    let output = age.wait_with_output().unwrap();
    feeding.join().unwrap();
    assert!(output.status.success());
    output.stdout
}

#[test]
fn files_of_the_age_program_are_read_and_it_reads_ours() {
    let (secret, other) = (Secret::new([1; 32]), Secret::new([2; 32]));
    let text = |prefix, bytes: [u8; 32]| bech32::encode::<Bech32>(Hrp::parse(prefix).unwrap(), &bytes).unwrap();
    let identity = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&identity, text("age-secret-key-", secret.opener()).to_uppercase()).unwrap();
    let recipients = [&other, &secret].map(|secret| secret.key().recipient().unwrap());
    for length in [0, 1, 65_535, 65_536, 65_537, 131_072, 200_000] {
        let plain: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
        let (front, back) = plain.split_at(length / 3);
        let ours = age::seal(&[front, back], &recipients, &[7; 32]).unwrap();
        assert!(run_age(&["-d", "-i", identity.path().to_str().unwrap()], &ours) == plain, "{length}");
        let theirs = run_age(&["-r", &text("age", recipients[0]), "-r", &text("age", recipients[1])], &plain);
        assert!(age::open(&theirs, &[secret.opener()]).unwrap() == plain, "{length}");
    }
}

#[test]
fn hostile_age_files_are_refused() {
    let secret = Secret::new([1; 32]);
    let (recipient, open) = (secret.key().recipient().unwrap(), |file: &[u8]| age::open(file, &[secret.opener()]));
    let header = |lines: &str| format!("age-encryption.org/v1\n{lines}--- {}\n", "A".repeat(43)).into_bytes();
    let stanza = format!("-> X25519 {0}\n{0}\n", "A".repeat(43));
    assert_eq!(open(&header(&stanza.repeat(10_000))), Err(AgeError::Header("it has too many recipients")));
    assert_eq!(open(&header(&stanza)), Err(AgeError::Header("a point has a low order")));
    assert_eq!(open(&header(&"-".repeat(1 << 20))), Err(AgeError::Header("it has no end")));
    assert_eq!(open(&header("-> scrypt c2FsdA 30\nAAAA\n")), Err(AgeError::Header("it needs a passphrase")));
    assert_eq!(open(&header("-> piv-p256 AAAA\nAAAA\n")), Err(AgeError::NotForUs));
    assert_eq!(age::seal(&[b"text"], &[[0; 32]], &[7; 32]), None);
    let file = age::seal(&[&[0; 70_000]], &[recipient], &[7; 32]).unwrap();
    assert_eq!(open(&file[..file.len() - (70_000 - 65_536) - 16]), Err(AgeError::Altered), "without its last chunk");
}

#[test]
fn parcel_opens_only_for_its_receiver_and_only_as_it_was_made() {
    let (paris, tokyo, osaka, hello) = (own(1), own(2), own(3), Site::new("paris").hello());
    let sealed = parcel::seal(own(1), &tokyo.key().unwrap(), &hello).unwrap();
    assert!(!sealed.windows(5).any(|window| window == b"paris"));
    let opened = parcel::receive(&tokyo, &sealed, &LIMITS).unwrap();
    assert_eq!((opened.message, opened.signer.unwrap().key), (hello.clone(), paris.key()));
    assert_eq!(parcel::open(&paris, &sealed, &LIMITS).unwrap().message, hello, "the sender can look at it");
    says(refusal(&osaka, &sealed), "sealed for another key");
    let file = sealed_file(&sealed, &LIMITS).unwrap();
    for at in (0..file.len()).step_by(7) {
        let mut altered = file.to_vec();
        altered[at] ^= 1;
        assert!(parcel::receive(&tokyo, &frame_sealed(Kind::SealedHello, &altered), &LIMITS).is_err(), "{at}");
        assert!(parcel::receive(&tokyo, &frame_sealed(Kind::SealedHello, &file[..at]), &LIMITS).is_err(), "{at}");
    }
    says(refusal(&tokyo, &frame_sealed(Kind::SealedBundle, file)), "does not contain a bundle");

    let mut inside = age::open(file, &[Secret::new([2; 32]).opener()]).unwrap();
    let for_osaka = |inside: &[u8]| {
        let file = age::seal(&[inside], &[osaka.key().unwrap().recipient().unwrap()], &[9; 32]).unwrap();
        frame_sealed(Kind::SealedHello, &file)
    };
    says(refusal(&osaka, &for_osaka(&inside)), "made the parcel for another site");
    let receiver = inside.len() - hello.len() - 32;
    inside[receiver..][..32].copy_from_slice(&osaka.key().unwrap().0);
    says(refusal(&osaka, &for_osaka(&inside)), "the signature is not valid");
    says(refusal(&osaka, &for_osaka(&hello)), "has no signature");
}

#[test]
fn sealing_adds_at_most_500_bytes_and_16_for_each_further_chunk() {
    for length in [100, 60_000, 1_000_000] {
        let message = frame_sealed(Kind::Bundle, &vec![0; length]);
        let more = parcel::seal(own(1), &own(2).key().unwrap(), &message).unwrap().len() - message.len();
        println!("{length} bytes: {more} more");
        assert!(more <= 500 + 16 * (length >> 16));
    }
}

#[test]
fn signed_parcel_is_a_plain_message_for_earlier_releases_and_no_offer_of_a_session() {
    let hello = Site::new("paris").hello();
    let signed = parcel::sign(&own(1), &hello).unwrap();
    assert_eq!(decode_hello(&signed, &LIMITS), decode_hello(&hello, &LIMITS));
    assert_eq!(parcel::receive(&own(2), &signed, &LIMITS).unwrap().signer.unwrap().key, own(1).key());
    assert!(legacy::verify_offer(&signed, &LIMITS).is_err());
    // A field after the signature would replace a signed one.
    let (payload, field) = (&signed[9..signed.len() - 16], [6 << 3 | 2, 1, b'x']);
    says(refusal(&own(2), &frame_sealed(Kind::Hello, &[payload, &field].concat())), "is not the last field");
}

#[test]
fn legacy_session_is_of_no_use_to_whoever_replays_or_reorders_it() {
    let (hello, answering) = (Site::new("paris").hello(), |random| OwnKeys::new(Secret::new([2; 32]), [random; 32]));
    let (offered, offer) = legacy::offer(&own(1), &hello, Vec::new()).unwrap();
    let signer = legacy::verify_offer(&offered, &LIMITS).unwrap().unwrap();
    let (answer, mut server) = legacy::answer(&answering(1), &offered, &signer, &hello).unwrap();
    let (_, mut replayed) = legacy::answer(&answering(2), &offered, &signer, &hello).unwrap();
    let (theirs, mut client) = offer.answered(&answer, &LIMITS).unwrap().unwrap();
    assert_eq!(theirs.key, own(2).key());
    let [first, _, third] = [b"one", b"two", b"six"].map(|text| client.seal(text.to_vec()));
    assert!(replayed.open(first.clone()).is_err() && client.open(first.clone()).is_err());
    assert_eq!(server.open(first).unwrap(), b"one");
    assert!(server.open(third).is_err());
    let (_, later) = legacy::offer(&OwnKeys::new(Secret::new([1; 32]), [5; 32]), &hello, Vec::new()).unwrap();
    assert!(later.answered(&answer, &LIMITS).is_err(), "an answer fits only its offer");
}

#[test]
fn code_is_read_as_people_copy_it_and_refused_if_mistyped() {
    let code = Site::new("office").invite(&terms("ship"));
    let text = code.reveal();
    let copies =
        [text.to_lowercase(), text.replace('-', " "), text.replace('-', "\u{2013}"), format!("\u{feff}“{text}”\r\n")];
    for copy in copies.into_iter().chain([text.replace('0', "O").replace('1', "l")]) {
        assert_eq!(copy.parse().as_ref(), Ok(&code), "{copy}");
    }
    let mistyped = (0..text.len())
        .filter(|at| &text[*at..=*at] != "-")
        .map(|at| format!("{}{}{}", &text[..at], if &text[at..=at] == "7" { "8" } else { "7" }, &text[at + 1..]));
    let cut = (0..text.len() - 1).map(|at| text[..at].to_owned());
    for wrong in mistyped.chain(cut).chain([text.repeat(2), text.repeat(10_000), format!("Ж{text}")]) {
        let denial = wrong.parse::<Code>().unwrap_err();
        assert!(denial.message.starts_with("invalid code") && !denial.told().contains(&text[..11]));
    }
}

#[test]
fn code_cannot_make_a_device_run_a_command_or_read_a_file() {
    let invite = |address| {
        gundb_trust::invite(&Site::new("hub"), "hub", &terms("ship"), Some(address), None, Invitation::VALID_MS)
            .map(drop)
    };
    assert_eq!(invite("postgres://ship@hub/shop?sslmode=require"), Ok(()));
    for address in
        ["exec:sh", "file:///etc", "grpc://h?tokenfile=/etc/shadow", "postgres://h/d?p%61ssfile=/root/.pgpass"]
    {
        says(invite(address).unwrap_err().message, "cannot have this address");
    }
}
