//! The first command shows its result on one screen, in the terminal and in its report.

use super::{assert_exit, browser::title_after, folder, latest, stdout, whitewater};

/// Names the parts that are wholly on the first screen. A chart counts only if it has coloured pixels.
const READER: &str = r#"<script type="module">
const isShown = part => { const box = part.getBoundingClientRect(); return box.height > 0 && box.top >= 0 && box.bottom <= 900 && box.right <= 1280; };
const hasColour = chart => chart.getContext('2d').getImageData(0, 0, chart.width, chart.height).data
  .some((red, at, all) => at % 4 === 0 && all[at + 3] > 100 && Math.abs(red - all[at + 2]) > 60);
const parts = [document.querySelector('h1'), ...[...document.querySelectorAll('canvas')].filter(hasColour)];
document.title = parts.filter(isShown).map(part => part.dataset.chart ?? part.textContent).join(', ');
</script>"#;

#[test]
#[ignore = "needs a sandbox and Chromium"]
fn the_verdict_and_the_charts_need_no_scrolling() {
    let out = folder();
    // A simulation has the same remarks on a busy machine.
    let arguments = "test --nemesis partition --deterministic --seed 1 --time-limit 5s --rate 50 --out";
    let output = whitewater().args(arguments.split(' ')).arg(out.path()).output().expect("the program starts");
    assert_exit(&output, 0);
    let said = stdout(&output);
    assert!(said.lines().count() <= 24 && said.contains("\nnot tested ") && !said.contains("p99"), "{said}");
    assert_eq!(title_after(READER, &latest(out.path())), "✓ VALID, faults, roles, latency, throughput");
}
