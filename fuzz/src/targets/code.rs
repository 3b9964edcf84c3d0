//! Codes: one that is accepted means the same when it is printed again. The checksum is put right, to get past it.

use gundb_trust::Code;

const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

fn check(text: &str) {
    match text.parse::<Code>() {
        Ok(code) => assert_eq!(code.reveal().parse(), Ok(code)),
        Err(denial) => assert!(!denial.told().is_empty()),
    }
}

pub fn run(bytes: &[u8]) {
    check(&String::from_utf8_lossy(bytes));
    let checked = [bytes, &blake3::derive_key("gundb code", bytes)[..4]].concat();
    let bits: Vec<u8> = checked.iter().flat_map(|byte| (0..8).rev().map(move |bit| byte >> bit & 1)).collect();
    let symbol =
        |bits: &[u8]| ALPHABET[(0..5).fold(0, |value, at| value << 1 | usize::from(*bits.get(at).unwrap_or(&0)))];
    check(&bits.chunks(5).map(|bits| char::from(symbol(bits))).collect::<String>());
}
