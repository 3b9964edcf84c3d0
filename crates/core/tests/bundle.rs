//! Messages between sites as bytes: each decodes to what was encoded, and anything else is an error with its reason.
//! Run these tests when `bundle` changes.

use crate::strategies::cases;
use crate::strategies::wire::*;
use gundb_core::bundle::*;
use proptest::prelude::*;

proptest! {
    #![proptest_config(cases(500))]

    #[test]
    fn bundle_round_trips_with_every_compression(bundle in any_bundle(), level in 0..4i32) {
        prop_assert_eq!(decode_bundle(&encode_bundle(&bundle, level), &WireLimits::default()), Ok(bundle));
    }

    #[test]
    fn hello_round_trips(hello in any_hello()) {
        prop_assert_eq!(decode_hello(&encode_hello(&hello), &WireLimits::default()), Ok(hello));
    }

    #[test]
    fn receipt_round_trips(receipt in any_receipt()) {
        prop_assert_eq!(decode_receipt(&encode_receipt(&receipt), &WireLimits::default()), Ok(receipt));
    }
}
