//! Places the labels of arrows in the gaps between rows, so that each is on its arrow and none overlaps another.

use whitewater_model::checker::Precedence;

/// The height of a line of labels.
pub const WORDS: f64 = 17.0;
/// An arrow whose position is not yet known.
pub struct Link {
    /// The row in which the arrow begins.
    pub from: usize,
    /// The row in which the arrow ends.
    pub to: usize,
    /// The reason for the order, or `None` for an arrow that stands for omitted transactions.
    pub by: Option<Precedence>,
    pub label: String,
    /// The explanation of the order.
    pub because: String,
}

/// Returns the gap and the line for the label of each arrow. A gap is identified by the row above it. Each label has a
/// line of its own in the gap with the fewest labels that its arrow crosses. If there are several, the middle one is
/// chosen.
pub fn places(links: &[Link], rows: usize) -> Vec<(usize, usize)> {
    let mut lines = vec![0; rows];
    let place = |link: &Link| {
        let (upper, lower) = (link.from.min(link.to), link.from.max(link.to));
        let gap =
            (upper..lower).min_by_key(|&gap| (lines[gap], (2 * gap + 1).abs_diff(upper + lower))).unwrap_or(upper);
        lines[gap] += 1;
        (gap, lines[gap] - 1)
    };
    links.iter().map(place).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_keep_to_their_arrow_and_none_shares_a_line() {
        let link = |from, to| Link { from, to, by: None, label: String::new(), because: String::new() };
        let links = [link(0, 1), link(1, 2), link(2, 3), link(3, 0), link(0, 3), link(1, 0)];
        assert_eq!(places(&links, 4), [(0, 0), (1, 0), (2, 0), (1, 1), (0, 1), (0, 2)]);
    }
}
