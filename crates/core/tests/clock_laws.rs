//! Clocks form a lattice, and each clock has one encoding. Run these tests when anything in `clock` changes.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use crate::strategies::*;
use gundb_core::*;
use proptest::prelude::*;

/// Tests by definition which of these dots a clock covers.
fn covered(clock: &Clock, dots: &[Dot]) -> Vec<bool> {
    dots.iter().map(|dot| clock.covers(dot)).collect()
}

/// The last dots of several clocks, and their successors. Clocks that differ differ on one of these.
fn probes(clocks: &[&Clock]) -> Vec<Dot> {
    let lasts = clocks.iter().flat_map(|clock| clock.iter());
    lasts.flat_map(|dot| [dot, Dot { seq: dot.seq.saturating_add(1), ..dot }]).collect()
}

proptest! {
    #![proptest_config(cases(1000))]

    #[test]
    fn join_and_meet_are_commutative_associative_idempotent_and_absorb(a in any_clock(), b in any_clock(), c in any_clock()) {
        prop_assert_eq!(a.join(&b), b.join(&a));
        prop_assert_eq!(a.meet(&b), b.meet(&a));
        prop_assert_eq!(a.join(&b).join(&c), a.join(&b.join(&c)));
        prop_assert_eq!(a.meet(&b).meet(&c), a.meet(&b.meet(&c)));
        prop_assert_eq!(&a.join(&a), &a);
        prop_assert_eq!(&a.meet(&a), &a);
        prop_assert_eq!(&a.join(&a.meet(&b)), &a);
        prop_assert_eq!(&a.meet(&a.join(&b)), &a);
        prop_assert_eq!(a.meet(&b.join(&c)), a.meet(&b).join(&a.meet(&c)));
        prop_assert_eq!(&a.join(&Clock::new()), &a);
        prop_assert!(a.meet(&Clock::new()).is_empty());
    }

    #[test]
    fn a_join_covers_what_either_covers_and_a_meet_what_both_cover(a in any_clock(), b in any_clock()) {
        for dot in probes(&[&a, &b]) {
            prop_assert_eq!(a.join(&b).covers(&dot), a.covers(&dot) || b.covers(&dot));
            prop_assert_eq!(a.meet(&b).covers(&dot), a.covers(&dot) && b.covers(&dot));
        }
    }

    #[test]
    fn an_encoded_clock_has_the_bytes_of_its_clock_after_each_step(
        start in any_clock(),
        other in any_clock(),
        steps in prop::collection::vec((any::<prop::sample::Index>(), 0..200u64, any::<bool>()), 0..40),
    ) {
        let lanes = start.join(&other).iter().collect::<Vec<_>>();
        let (mut plain, mut encoded) = (start.clone(), EncodedClock::new(start));
        for (lane, further, is_read) in steps.into_iter().filter(|_| !lanes.is_empty()) {
            let dot = *lane.get(&lanes);
            let dot = Dot { seq: (plain.get(dot.site, dot.stream, dot.lane) + further).saturating_sub(10), ..dot };
            plain.advance(&dot);
            encoded.advance(&dot);
            if is_read {
                prop_assert_eq!(encoded.bytes(), plain.encode());
            } else if further % 3 == 0 {
                prop_assert_eq!(encoded.clock(), &plain);
            }
        }
        prop_assert_eq!(encoded.into_clock(), plain);
    }

    #[test]
    fn compare_agrees_with_covers(a in any_clock(), b in any_clock()) {
        let dots = probes(&[&a, &b]);
        let (in_a, in_b) = (covered(&a, &dots), covered(&b, &dots));
        let a_below = in_a.iter().zip(&in_b).all(|(a, b)| a <= b);
        let b_below = in_a.iter().zip(&in_b).all(|(a, b)| a >= b);
        let expected = match (a_below, b_below) {
            (true, true) => Some(Ordering::Equal),
            (true, false) => Some(Ordering::Less),
            (false, true) => Some(Ordering::Greater),
            (false, false) => None,
        };
        prop_assert_eq!(a.compare(&b), expected);
        prop_assert_eq!(a.partial_cmp(&b), expected);
        prop_assert_eq!(a.concurrent(&b), expected.is_none());
        prop_assert_eq!(a == b, expected == Some(Ordering::Equal));
        prop_assert_eq!(a.join(&b) == b, a <= b);
    }

    #[test]
    fn a_difference_holds_just_what_is_missing(a in any_clock(), b in any_clock()) {
        let difference = a.difference(&b);
        prop_assert_eq!(difference.join(&b), a.join(&b));
        prop_assert_eq!(difference.is_empty(), a <= b);
        prop_assert!(difference.iter().all(|dot| !b.covers(&dot) && a.covers(&dot)));
    }

    #[test]
    fn advancing_covers_the_dot_and_its_predecessors_and_lowers_nothing(clock in any_clock(), dot in any_dot()) {
        let mut advanced = clock.clone();
        advanced.advance(&dot);
        prop_assert_eq!(&advanced, &clock.join(&Clock::from_iter([dot])));
        prop_assert_eq!(advanced.get(dot.site, dot.stream, dot.lane), dot.seq.max(clock.get(dot.site, dot.stream, dot.lane)));
    }

    #[test]
    fn restriction_keeps_only_the_selected_streams(clock in any_clock(), taken in any_stream()) {
        let restricted = clock.restrict_to_streams(|stream| stream == taken);
        let expected: Clock = clock.iter().filter(|dot| dot.stream == taken).collect();
        prop_assert_eq!(restricted, expected);
    }

    #[test]
    fn a_clock_follows_a_plain_map_and_leaves_its_copies_alone(
        start in any_clock(),
        steps in prop::collection::vec((any_dot(), any::<prop::sample::Index>(), 0..3u64), 0..40),
    ) {
        let (bytes, mut clock) = (start.encode(), start.clone());
        let mut model: BTreeMap<_, _> = start.iter().map(|dot| ((dot.site, dot.stream, dot.lane), dot)).collect();
        for (new, known, seq) in steps {
            let old = (seq < 2 && !model.is_empty()).then(|| *model.values().nth(known.index(model.len())).unwrap());
            let dot = old.map_or(new, |old| Dot { seq, ..old });
            clock.tree_digest();
            clock.set(&dot);
            model.insert((dot.site, dot.stream, dot.lane), dot);
            model.retain(|_, dot| dot.seq > 0);
            prop_assert_eq!(clock.iter().collect::<Vec<_>>(), model.values().copied().collect::<Vec<_>>());
            prop_assert_eq!(clock.len(), model.len());
            prop_assert_eq!(clock.tree_digest(), Clock::decode(&clock.encode()).unwrap().tree_digest());
            let of_site: Clock = model.values().filter(|other| other.site == new.site).copied().collect();
            prop_assert_eq!(clock.of_site(new.site).encode(), of_site.encode());
        }
        prop_assert_eq!(start.encode(), bytes);
    }

    #[test]
    fn tree_digests_depend_only_on_the_entries(a in any_clock(), b in any_clock()) {
        prop_assert_eq!(a == b, a.tree_digest() == b.tree_digest());
        for clock in [a.join(&b), a.meet(&b), a.difference(&b), a.restrict(|site, _| !b.of_site(site).is_empty())] {
            prop_assert_eq!(clock.tree_digest(), Clock::decode(&clock.encode()).unwrap().tree_digest());
        }
    }

    #[test]
    fn clock_round_trips_through_bytes_and_text(clock in any_clock()) {
        prop_assert_eq!(Clock::decode(&clock.encode()), Ok(clock.clone()));
        prop_assert_eq!(clock.to_string().parse(), Ok(clock));
    }

    #[test]
    fn bytes_and_digests_are_equal_exactly_when_clocks_are(a in any_clock(), b in any_clock()) {
        prop_assert_eq!(a == b, a.encode() == b.encode());
        prop_assert_eq!(a == b, a.digest() == b.digest());
    }

    #[test]
    fn clock_text_matches_jsonb_except_for_key_order(clock in any_clock()) {
        // Keys of equal length sort alike. The lengths of lane numbers vary, so compare the values and the length of
        // the text.
        let canonical = canonical_text(&clock.to_string(), Limits::default()).unwrap();
        prop_assert_eq!(canonical.len(), clock.to_string().len());
        prop_assert_eq!(canonical.parse::<Clock>().unwrap(), clock);
    }

    #[test]
    fn a_mutated_encoding_is_refused_or_encodes_to_itself(
        clock in any_clock(),
        edits in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>(), 0..3u8), 1..4),
    ) {
        let mut bytes = clock.encode();
        for (at, byte, edit) in edits {
            match edit {
                0 => { let at = at.index(bytes.len()); bytes[at] = byte }
                1 => bytes.insert(at.index(bytes.len() + 1), byte),
                _ if bytes.len() > 1 => { bytes.remove(at.index(bytes.len())); }
                _ => {}
            }
        }
        if let Ok(decoded) = Clock::decode(&bytes) {
            prop_assert_eq!(decoded.encode(), bytes);
        }
    }

    #[test]
    fn a_truncated_or_lengthened_encoding_is_refused(clock in any_clock(), cut in any::<prop::sample::Index>(), more in any::<u8>()) {
        let bytes = clock.encode();
        prop_assert!(Clock::decode(&bytes[..cut.index(bytes.len())]).is_err());
        prop_assert!(Clock::decode(&[&bytes[..], &[more]].concat()).is_err());
    }
}

/// Replaces each byte by every other value, in a clock that uses all features of the encoding.
#[test]
fn every_single_byte_mutation_is_refused_or_encodes_to_itself() {
    let clock: Clock =
        [(1, 1, 1, 0, 1), (1, 1, 1, 1, 300), (1, 1, 9, 65535, SEQ_MAX), (1, 2, 1, 7, 1), (2, 1, 1, 0, 128)]
            .map(|(s, t, run, number, seq)| Dot { site: site(s), stream: stream(t), lane: lane(run, number), seq })
            .into_iter()
            .collect();
    let bytes = clock.encode();
    for at in 0..bytes.len() {
        for byte in 0..=255 {
            let mut mutated = bytes.clone();
            mutated[at] = byte;
            if let Ok(decoded) = Clock::decode(&mutated) {
                assert_eq!(decoded.encode(), mutated);
            }
        }
    }
}

fn one_lane(tail: &[u8]) -> Vec<u8> {
    [&[1, 1][..], &[7; 16], &[1], &[8; 16], &[1], &[0, 0, 0, 0, 0, 9], tail].concat()
}

#[test]
fn noncanonical_clock_is_rejected_with_a_reason() {
    use ClockDecodeError::*;
    assert!(Clock::decode(&one_lane(&[1, 0, 1])).is_ok());
    for (bytes, error) in [
        (vec![], Truncated { offset: 0 }),
        (vec![2, 0], Version { found: 2 }),
        (vec![1], Truncated { offset: 1 }),
        (vec![1, 0, 0], Trailing { offset: 2 }),
        (vec![1, 0x80, 0], Integer { offset: 1 }),
        // A count far beyond the remaining bytes.
        (vec![1, 0xff, 0xff, 0xff, 0xff, 0x7f], Truncated { offset: 6 }),
        (vec![1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02], Integer { offset: 1 }),
        (one_lane(&[0]), Truncated { offset: 43 }),
        (one_lane(&[0, 0, 0]), Integer { offset: 42 }),
        // A seq that is zero, one that is padded, and one above i64::MAX.
        (one_lane(&[1, 0, 0]), Integer { offset: 44 }),
        (one_lane(&[1, 0, 0x81, 0]), Integer { offset: 44 }),
        (one_lane(&[1, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 1]), Integer { offset: 44 }),
        // A lane number above 16 bits, given directly and reached by addition.
        (one_lane(&[1, 0x80, 0x80, 4, 1]), Integer { offset: 43 }),
        (one_lane(&[2, 0xff, 0xff, 3, 1, 0, 1]), Integer { offset: 47 }),
    ] {
        assert_eq!(Clock::decode(&bytes), Err(error), "{bytes:?}");
    }
}

#[test]
fn entries_that_do_not_ascend_are_refused() {
    let site = |id: u8, run: u8| [&[id; 16][..], &[1], &[8; 16], &[1], &[0, 0, 0, 0, 0, run, 1, 0, 1]].concat();
    let clock = |sites: &[Vec<u8>]| [&[1, sites.len() as u8][..], &sites.concat()].concat();
    assert!(Clock::decode(&clock(&[site(1, 1), site(2, 1)])).is_ok());
    assert_eq!(Clock::decode(&clock(&[site(1, 1), site(1, 2)])), Err(ClockDecodeError::Order { offset: 45 }));
    assert_eq!(Clock::decode(&clock(&[site(2, 1), site(1, 1)])), Err(ClockDecodeError::Order { offset: 45 }));
    assert_eq!(Clock::decode(&clock(&[site(1, 0)])), Err(ClockDecodeError::Integer { offset: 36 }));
}

#[test]
fn a_clock_reads_any_order_and_white_space_and_skips_empty_objects() {
    let (a, b) = ("00000000-0000-0000-0000-00000000000a", "00000000-0000-0000-0000-00000000000b");
    let text = format!(
        " {{\"{b}\":{{\"{a}\":{{\"000000000001-1\":1,\n\"000000000001-0\":2}}, \"{b}\": {{}} }},\t\"{a}\":{{}} , \"{a}\": {{\"{a}\": {{\"000000000001-0\": 9}}}}}} "
    );
    let clock: Clock = text.parse().unwrap();
    assert_eq!(
        clock.to_string(),
        format!(
            "{{\"{a}\": {{\"{a}\": {{\"000000000001-0\": 9}}}}, \"{b}\": {{\"{a}\": {{\"000000000001-0\": 2, \"000000000001-1\": 1}}}}}}"
        )
    );
    assert_eq!("{}".parse(), Ok(Clock::new()));
    assert_eq!(Clock::new().to_string(), "{}");
}

#[test]
fn invalid_clock_is_rejected_with_position_and_reason() {
    let id = "00000000-0000-0000-0000-00000000000a";
    let lane = |seq: &str| format!("{{\"{id}\": {{\"{id}\": {{\"000000000001-0\": {seq}}}}}}}");
    let error = |text: &str| text.parse::<Clock>().unwrap_err().to_string();
    for (text, expected) in [
        ("", "unexpected end of the JSON text: expected a value, at byte 0"),
        ("[]", "a clock looks like {\"site uuid\": {\"stream uuid\": {\"9f3c01ab77e2-3\": 17}}}, at byte 0"),
        ("{} {}", "expected the end of the text, found '{', at byte 3"),
        (
            "{\"paris\": {}}",
            "invalid site in a clock: \"paris\" is not a uuid of the form xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx, at byte 1",
        ),
    ] {
        assert_eq!(error(text), expected);
    }
    assert!(error(&format!("{{\"{id}\": 1}}")).starts_with("a clock looks like"));
    assert!(error(&format!("{{\"{id}\": {{\"orders\": {{}}}}}}")).starts_with("invalid stream in a clock: \"orders\""));
    assert!(
        error(&format!("{{\"{id}\": {{\"{id}\": {{\"1\": 2}}}}}}"))
            .starts_with("invalid lane in a clock: a lane is a run")
    );
    for seq in ["0", "-1", "1.0", "1e1", "9223372036854775808", "\"1\"", "null", "true", "[1]", "{}", "1e999999999"] {
        assert_eq!(error(&lane(seq)), "a seq is an integer from 1 to 9223372036854775807, at byte 101", "{seq}");
    }
    let twice = lane("1, \"000000000001-0\": 2");
    assert_eq!(error(&twice), "the lane 000000000001-0 occurs twice in the clock, at byte 122");
    let deep = "{\"a\":".repeat(100_000);
    assert!(deep.parse::<Clock>().is_err());
}

#[test]
fn a_clock_of_a_million_lanes_is_read_in_linear_time() {
    let clock: Clock = (0..1_000_000u64)
        .map(|n| Dot { site: site(1), stream: stream(1), lane: lane(1 + n / 1000, (n % 1000) as u16), seq: 1 + n })
        .collect();
    let text = clock.to_string();
    let started = std::time::Instant::now();
    assert_eq!(text.parse::<Clock>().as_ref(), Ok(&clock));
    let bytes = clock.encode();
    assert_eq!(Clock::decode(&bytes).as_ref(), Ok(&clock));
    println!("text of {} bytes, encoding of {} bytes, read in {:?}", text.len(), bytes.len(), started.elapsed());
    // Takes seconds in a debug build on a slow machine; quadratic time would be hours.
    assert!(started.elapsed().as_secs() < 60);
}
