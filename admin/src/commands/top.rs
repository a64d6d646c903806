//! `top`: shows the state of the cluster live on a terminal.
//!
//! Invariants: it only reads; however it ends, the terminal is restored.

mod draw;
mod feed;
mod fleet;
mod latency;
mod rows;
mod screen;
#[cfg(test)]
mod tests;

use crate::{
    Failure,
    cluster::{Cluster, ClusterClock},
    moment,
    output::{Format, Output},
};
use feed::Feed;
use fleet::Update;
use ratatui::{
    Terminal,
    backend::TestBackend,
    buffer::Buffer,
    crossterm::event::{self, Event, KeyEventKind},
};
use screen::{Action, Screen};
use std::{
    io::{IsTerminal as _, stdin, stdout},
    time::Duration,
};
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::mpsc::{self, Receiver},
    time::{MissedTickBehavior, interval},
};

/// Shortest time between two redraws for new data. After a key, the screen is redrawn immediately.
const REDRAW_INTERVAL: Duration = Duration::from_millis(100);
/// Without new data, the screen is redrawn after this number of intervals, to update ages and the clock.
const IDLE_INTERVALS: u32 = 10;
/// Longest time until the thread that reads keys notices that it should end.
const KEY_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Width and height of the view that `--once` prints where there is no terminal.
const DEFAULT_SIZE: (u16, u16) = (120, 32);

pub(super) async fn run(once: bool, cluster: &mut Cluster, output: &mut Output<'_>) -> Result<(), Failure> {
    if output.format != Format::Table {
        return Err(Failure::usage(
            "`top` prints text only: for JSON or YAML use `status`, `blocklist` or `watch`",
        ));
    }
    let has_terminal = stdin().is_terminal() && stdout().is_terminal();
    if !once && !has_terminal {
        return Err(Failure::usage(
            "`top` needs a terminal: use `netguard top --once` to print the view once, or `netguard status` for a summary",
        ));
    }
    // A wrong address or identity fails here, instead of showing an empty screen.
    let answers = feed::query_all(cluster).await?;
    let clock = cluster.clock();
    let mut screen = Screen::new(moment::by(&clock));
    for timing in feed::recent_latencies(cluster, &answers).await? {
        screen.apply(timing, moment::by(&clock));
    }
    screen.apply(Update::Answers(Box::new(answers)), moment::by(&clock));
    if once {
        let size = if stdout().is_terminal() { ratatui::crossterm::terminal::size()? } else { DEFAULT_SIZE };
        return output.write(&draw_once(&screen, size, moment::by(&clock))?);
    }
    // From here on, a panic restores the terminal too.
    let mut terminal = ratatui::try_init()?;
    let (feed, receive) = Feed::new(cluster);
    let result = tokio::select! {
        result = show(&mut terminal, screen, feed, &clock) => result,
        () = receive => Ok(()),
    };
    ratatui::try_restore()?;
    result
}

/// Draws the view once, as text.
fn draw_once(screen: &Screen, (width, height): (u16, u16), now: u64) -> Result<String, Failure> {
    let Ok(mut terminal) = Terminal::new(TestBackend::new(width, height));
    let Ok(_) = terminal.draw(|frame| draw::frame(screen, frame, now));
    Ok(text(terminal.backend().buffer()))
}

fn text(buffer: &Buffer) -> String {
    let width = usize::from(buffer.area.width).max(1);
    let lines = buffer.content.chunks(width).map(|cells| {
        let line: String = cells.iter().map(|cell| cell.symbol()).collect();
        line.trim_end().to_owned()
    });
    lines.collect::<Vec<_>>().join("\n")
}

async fn show(
    terminal: &mut ratatui::DefaultTerminal,
    mut screen: Screen,
    mut feed: Feed,
    clock: &ClusterClock,
) -> Result<(), Failure> {
    let mut keys = read_keys();
    let mut terminated = signal(SignalKind::terminate())?;
    let mut hung_up = signal(SignalKind::hangup())?;
    let mut ticks = interval(REDRAW_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut changed, mut idle) = (true, 0);
    loop {
        tokio::select! {
            _ = terminated.recv() => return Ok(()),
            _ = hung_up.recv() => return Ok(()),
            Some(update) = feed.updates.recv() => {
                screen.apply(update, moment::by(clock));
                changed = true;
                continue;
            }
            event = keys.recv() => match event {
                // The terminal was closed.
                None => return Ok(()),
                Some(Event::Key(key)) if key.kind != KeyEventKind::Release => {
                    match screen.handle_key(key, moment::by(clock)) {
                        Action::Quit => return Ok(()),
                        Action::Explain(query) => feed.explain(query),
                        Action::Nothing => {}
                    }
                }
                Some(_) => {}
            },
            _ = ticks.tick() => {
                idle += 1;
                if !changed && idle < IDLE_INTERVALS {
                    continue;
                }
            }
        }
        let now = moment::by(clock);
        terminal.draw(|frame| draw::frame(&screen, frame, now))?;
        (changed, idle) = (false, 0);
    }
}

/// Reads keys and changes of the terminal's size. It uses a thread, since reading from a terminal blocks.
fn read_keys() -> Receiver<Event> {
    let (sender, events) = mpsc::channel(16);
    std::thread::spawn(move || {
        while !sender.is_closed() {
            let event = match event::poll(KEY_POLL_INTERVAL) {
                Ok(false) => continue,
                Ok(true) => event::read(),
                Err(error) => Err(error),
            };
            let Ok(event) = event else { return };
            if sender.blocking_send(event).is_err() {
                return;
            }
        }
    });
    events
}
