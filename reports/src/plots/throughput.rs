//! `throughput.png`: a chart of the number of completed operations per second, and of the periods in which clients were
//! served.

use super::{
    Drawn, PictureError,
    canvas::{Align, Canvas, paint},
    frame::{Frame, Key, LEFT, RIGHT, WIDTH},
};
use crate::{
    axis::{TimeAxis, count_ticks},
    operation::Buckets,
    palette::{self, INK, MUTED},
    run::Run,
    service::{self, Service},
    text::{count, duration},
};
use std::path::Path;
use whitewater_model::history::{Outcome, merged};

const PLOT: f64 = 280.0;
const STRIP: f64 = 18.0;
/// The minimum width of an outage, in points.
const MARK: f64 = 2.0;

/// Draws the chart.
pub fn draw(run: &Run, path: &Path) -> Result<bool, PictureError> {
    let frame = Frame::new(run, TimeAxis::new(0, run.end, LEFT, RIGHT));
    let height = frame.top + PLOT + STRIP + 14.0 + 48.0;
    paint(path, WIDTH, height.ceil() as u32, |canvas| {
        let bottom = frame.top + PLOT;
        let buckets = Buckets::of(&run.operations, run.end);
        let title = format!("Completed operations a second, over {}", duration(buckets.width));
        frame.header(canvas, run, &title, &legend())?;
        let most = buckets.buckets.iter().flatten().copied().max().unwrap_or(0);
        let levels = count_ticks(buckets.rate(most).ceil() as u64, 5);
        let highest = *levels.last().unwrap_or(&1) as f64;
        let y = |rate: f64| bottom - rate / highest * (PLOT - 10.0);
        frame.guides(canvas, bottom)?;
        for &level in &levels {
            frame.level(canvas, y(level as f64), &format!("{}/s", count(level)))?;
        }
        frame.faults(canvas)?;
        areas(canvas, &frame, &buckets, bottom, y)?;
        availability(canvas, run, &frame, bottom + 14.0)?;
        frame.time(canvas, run, bottom + 14.0 + STRIP)
    })?;
    Ok(true)
}

fn legend() -> Vec<(Key, String)> {
    vec![
        (Key::Field(palette::outcome(Outcome::Ok)), "ok".into()),
        (Key::Field(palette::outcome(Outcome::Fail)), "fail: did not happen".into()),
        (Key::Field(palette::outcome(Outcome::Info)), "info: outcome unknown".into()),
        (Key::Words, "Strip below:".into()),
        (Key::Field(palette::AVAILABLE), "a client was served".into()),
        (Key::Hatched(palette::UNAVAILABLE), "no client was served".into()),
    ]
}

fn areas(canvas: &Canvas, frame: &Frame, buckets: &Buckets, bottom: f64, y: impl Fn(f64) -> f64) -> Drawn {
    for outcome in [Outcome::Ok, Outcome::Fail, Outcome::Info] {
        let value = |position: u64| buckets.buckets[position as usize][outcome as usize];
        // Failures are rare, and a line at zero would only hide the axis.
        let shown = (0..buckets.buckets.len() as u64).filter(|&position| outcome == Outcome::Ok || value(position) > 0);
        for (start, end) in merged(shown.map(|position| (position, position + 1))) {
            let x = |position: u64| frame.axis.x(position * buckets.width);
            let mut outline = vec![(x(start), bottom)];
            for position in start..end {
                let height = y(buckets.rate(value(position)));
                outline.extend([(x(position), height), (x(position + 1), height)]);
                canvas.rect((x(position), height), (x(position + 1), bottom), palette::outcome(outcome), 0.14)?;
            }
            outline.push((x(end), bottom));
            canvas.line(&outline, palette::outcome(outcome), 1.5)?;
        }
    }
    Ok(())
}

/// Draws a strip that shows when clients were served.
fn availability(canvas: &Canvas, run: &Run, frame: &Frame, top: f64) -> Drawn {
    let stretches = service::stretches(run);
    if stretches.is_empty() {
        return Ok(());
    }
    canvas.text("availability", (LEFT - 8.0, top + STRIP / 2.0), 11.0, INK, Align::Right)?;
    let mut short = Vec::new();
    for stretch in stretches {
        let (left, right) = (frame.axis.x(stretch.start), frame.axis.x(stretch.end));
        let (from, to) = ((left, top), (right, top + STRIP));
        match stretch.service {
            Service::Served => canvas.rect(from, to, palette::AVAILABLE, 0.75)?,
            Service::Unserved if right - left < STRIP => short.push((left, right)),
            Service::Unserved => {
                canvas.rect(from, to, palette::UNAVAILABLE, 0.35)?;
                canvas.hatch(from, to, palette::UNAVAILABLE)?;
            }
        }
    }
    // Short outages are drawn last, so that even the shortest one is visible.
    for (left, right) in short {
        canvas.rect((left, top), (right.max(left + MARK), top + STRIP), palette::UNAVAILABLE, 1.0)?;
    }
    canvas.frame((LEFT, top), (RIGHT, top + STRIP), MUTED, 0.5)
}
