//! The picture of the page Sites: this site, and its peers in a ring. It repeats the list, so it is hidden from screen
//! readers.

use std::f64::consts::TAU;

use maud::{Markup, html};

use crate::web::text::{number, plain};
use crate::web::trouble::Mark;

/// Maximum peers that are drawn with their names. The others are a number for each state.
const NAMED_MAX: usize = 9;
/// Maximum characters of a label.
const LABEL_MAX: usize = 16;
/// Half of the ring's width and height.
const RADIUS: (f64, f64) = (230.0, 85.0);

/// Draws the peers, which must be ordered worst first.
pub fn picture(own: &str, peers: &[(Mark, &str)]) -> Markup {
    let troubled = peers.iter().take_while(|(mark, _)| *mark <= Mark::Warning).count();
    let (named, rest) = peers.split_at(if peers.len() <= NAMED_MAX { peers.len() } else { troubled.min(NAMED_MAX) });
    let groups = rest.chunk_by(|a, b| a.0 == b.0);
    let groups = groups.filter_map(|group| Some((group.first()?.0, format!("{} more", number(group.len() as u64)))));
    let nodes: Vec<(Mark, String)> = named.iter().map(|(mark, name)| (*mark, label(name))).chain(groups).collect();
    let place = |at: usize| {
        let angle = TAU * (at as f64 / nodes.len() as f64 + 0.5);
        ((RADIUS.0 * angle.cos()).round() as i32, (RADIUS.1 * angle.sin()).round() as i32)
    };
    html! {
        svg.ring viewBox="-310 -110 620 220" aria-hidden="true" {
            @for (at, (mark, _)) in nodes.iter().enumerate() {
                @let (x, y) = place(at);
                line class=(mark.class()) x2=(x) y2=(y) {}
            }
            @for (at, (mark, label)) in nodes.iter().enumerate() {
                @let (x, y) = place(at);
                text class=(mark.class()) x=(x) y=(y) { (mark.shown().0) " " (label) }
            }
            text.own { (label(own)) }
        }
    }
}

fn label(name: &str) -> String {
    let name = plain(name);
    if name.chars().count() > LABEL_MAX { name.chars().take(LABEL_MAX - 1).chain(['…']).collect() } else { name }
}
