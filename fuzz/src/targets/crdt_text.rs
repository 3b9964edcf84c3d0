//! CRDT values as text: a value survives printing and encoding.

use gundb_core::crdt::{Crdt, Kind};

pub fn run(text: &str) {
    for kind in Kind::ALL {
        let Ok(value) = Crdt::parse_as(text, *kind) else { continue };
        assert_eq!(value.to_string().parse().as_ref(), Ok(&value));
        assert_eq!(Crdt::decode(&value.encode()).as_ref(), Ok(&value));
        let mut merged = value.clone();
        merged.merge(&value).unwrap();
        assert_eq!(merged, value);
    }
}
