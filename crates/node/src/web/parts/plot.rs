//! A small plot of one figure over time.

use maud::{Markup, html};

/// Number of steps from the left edge to the right.
pub const WIDTH: u64 = 120;
const HEIGHT: u64 = 30;

/// Stretches without a gap, each of points from left to right: the step and the value.
pub type Series = Vec<Vec<(u64, u64)>>;

/// Shows a series, from 0 up to its greatest value or to `full`.
pub fn plot(series: &Series, full: u64, label: &str) -> Markup {
    let top = series.iter().flatten().map(|(_, value)| *value).fold(full.max(1), u64::max);
    let height = |value: u64| HEIGHT - 1 - (u128::from(value) * u128::from(HEIGHT - 3) / u128::from(top)) as u64;
    let (mut line, mut area) = (String::new(), String::new());
    // A single point would only be a speck.
    for stretch in series.iter().filter(|stretch| stretch.len() > 1 || series.len() > 1) {
        let (Some((left, _)), Some((right, _))) = (stretch.first(), stretch.last()) else { continue };
        let points: Vec<String> = stretch.iter().map(|(step, value)| format!("{step} {}", height(*value))).collect();
        // The last command draws a dot for a single point.
        line += &format!("M{}h0", points.join(" "));
        area += &format!("M{left} {HEIGHT} {} {right} {HEIGHT}z", points.join(" "));
    }
    html! {
        svg.plot viewBox={ "0 0 " (WIDTH) " " (HEIGHT) } preserveAspectRatio="none" role="img" aria-label=(label) {
            path.area d=(area) {}
            path d=(line) {}
        }
    }
}
