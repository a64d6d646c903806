//! Draws the view of `top`. Text from other sources is escaped here, and only here.
//!
//! Invariant: the view can be drawn at every terminal size. What does not fit is left out, the header last.

use super::{
    latency::SLOT,
    rows::{Pane, Row, Tone},
    screen::{Popup, Screen},
};
use crate::{escape, moment::format_duration};
use netguard_core::plural::counted;
use netguard_proto::json::{Status, format_iso};
use ratatui::{
    Frame,
    layout::{Alignment, Constraint, Layout, Margin, Rect},
    style::{Color, Modifier, Style, Stylize as _},
    text::{Line, Span},
    widgets::{Block, BorderType, Clear, Padding, Paragraph, Sparkline, Table, TableState, Wrap},
};
use std::time::Duration;

/// Terminal width from which panes are placed side by side.
const SIDE_BY_SIDE_WIDTH: u16 = 110;
/// Height that a pane needs to be useful: its frame, its header and some rows.
const PANE_HEIGHT: u16 = 6;
/// Minimum width of the column with the longest texts, as far as there is any space.
const MIN_TEXT_WIDTH: u16 = 9;
/// Maximum width of the first column: the longest IPv6 prefix.
const MAX_ADDRESS_WIDTH: u16 = 43;
/// Maximum width of the other columns: a name.
const MAX_COLUMN_WIDTH: u16 = 20;
/// Number of problems that the header names.
const MAX_PROBLEMS: usize = 3;
/// Age from which the data shown is marked as old.
const MAX_AGE: Duration = Duration::from_secs(10);

pub(super) fn frame(screen: &Screen, frame: &mut Frame<'_>, now: u64) {
    let header = header(screen, frame.area().width, now);
    let height = u16::try_from(header.len()).unwrap_or(u16::MAX);
    let used_width = header.first().map_or(0, Line::width);
    let [top, middle, bottom] =
        Layout::vertical([Constraint::Length(height), Constraint::Fill(1), Constraint::Length(1)])
            .areas(frame.area());
    frame.render_widget(Paragraph::new(header), top);
    let clock = format_iso(now).and_then(|iso| Some(iso.get(11..19)?.to_owned())).unwrap_or_default();
    let right = match Duration::from_secs(now.saturating_sub(screen.started_at) / 1_000_000) {
        Duration::ZERO => format!("{clock} UTC "),
        elapsed => format!("{clock} UTC, running {} ", format_duration(elapsed)),
    };
    let right = Line::from(right).dim();
    // This is drawn at the right end of the first line, if it fits there.
    if usize::from(top.width) > used_width + right.width() + 2 {
        frame.render_widget(Paragraph::new(right).alignment(Alignment::Right), Rect { height: 1, ..top });
    }
    draw_panes(screen, frame, middle, now);
    frame.render_widget(Paragraph::new(footer(screen)), bottom);
    if let Some(sheet) = &screen.popup {
        draw_popup(sheet, frame, middle);
    }
}

/// Returns the header: whether there are problems, which ones, and the numbers that fit.
fn header(screen: &Screen, width: u16, now: u64) -> Vec<Line<'static>> {
    let fleet = screen.shown();
    let Some(status) = &fleet.status else { return vec![Line::from(" querying the cluster …")] };
    let age = Duration::from_micros(now.saturating_sub(fleet.answered_at));
    let state = match (screen.unreachable(), status.attention.len()) {
        (Some(_), _) => Span::from("● no coordinator answers").red().bold(),
        (None, _) if screen.is_paused() => Span::from("● paused: press p to continue").yellow().bold(),
        (None, _) if age > MAX_AGE => {
            Span::from(format!("● data from {} ago", format_duration(age))).yellow().bold()
        }
        (None, 0) => Span::from("● no problems").green().bold(),
        (None, 1) => Span::from("● 1 problem").yellow().bold(),
        (None, several) => Span::from(format!("● {several} problems")).yellow().bold(),
    };
    let mut lines = vec![Line::from(vec![
        Span::from(format!(" {} ", escape::one_line(&status.cluster))).bold(),
        Span::from(" "),
        state,
    ])];
    if let Some(why) = screen.unreachable() {
        let why = format!(" ! {} (data from {} ago)", escape::one_line(why), format_duration(age));
        lines.push(Line::from(why).red());
    }
    for problem in status.attention.iter().take(MAX_PROBLEMS) {
        lines.push(Line::from(format!(" ! {}", escape::one_line(problem))).yellow());
    }
    let mut facts = String::new();
    for fact in statistics(status) {
        let longer = format!("{facts}{}{fact}", if facts.is_empty() { " " } else { " · " });
        if !facts.is_empty() && Span::from(&longer).width() > usize::from(width) {
            break;
        }
        facts = longer;
    }
    lines.push(Line::from(facts));
    lines
}

/// Returns the numbers for the header, the most important ones first.
fn statistics(status: &Status) -> [String; 5] {
    let live = status.coordinators.iter().filter(|coordinator| coordinator.live).count();
    let coordinators = status.coordinators.len();
    [
        escape::one_line(&status.mode).into_owned(),
        match status.simulated {
            0 => counted(status.decisions, "decision"),
            simulated => format!("{} enforced, {simulated} simulated", status.decisions),
        },
        format!("all in force on {}/{} hosts", status.responders_effective, status.responders),
        format!("{}/{} sensors", status.sensors_connected, status.sensors),
        match status.leader {
            Some(leader) => format!("{live}/{coordinators} coordinators, leader {leader}"),
            None => format!("{live}/{coordinators} coordinators, no leader"),
        },
    ]
}

fn footer(screen: &Screen) -> Line<'static> {
    if screen.is_typing {
        let typed = Span::from(format!("{}▏", escape::one_line(&screen.filter))).bold();
        return Line::from(vec![
            Span::from(" only rows that contain: "),
            typed,
            Span::from("  Enter apply  Esc clear").dim(),
        ]);
    }
    let mut spans = vec![Span::from(" ")];
    let pause_or_continue = if screen.is_paused() { "continue" } else { "pause" };
    let keys = [
        ("q", "quit"),
        ("?", "help"),
        ("Tab", "pane"),
        ("Enter", "explain"),
        ("/", "filter"),
        ("p", pause_or_continue),
    ];
    for (key, meaning) in keys {
        spans.push(Span::from(key).bold().cyan());
        spans.push(Span::from(format!(" {meaning}   ")));
    }
    if !screen.filter.is_empty() {
        spans.push(Span::from(format!("filter: {}", escape::one_line(&screen.filter))).yellow());
    }
    Line::from(spans)
}

/// Draws as many panes as fit. The focused one is always among them.
fn draw_panes(screen: &Screen, frame: &mut Frame<'_>, area: Rect, now: u64) {
    if area.height < 2 * PANE_HEIGHT {
        return draw_table(screen, screen.focus, frame, area, now);
    }
    if area.width >= SIDE_BY_SIDE_WIDTH {
        let [above, below] = Layout::vertical([Constraint::Fill(3), Constraint::Fill(2)]).areas(area);
        // Sources get more width, since they have one column more.
        let halves = Layout::horizontal([Constraint::Fill(6), Constraint::Fill(5)]);
        let [sources, decisions] = halves.areas(above);
        let [hosts, kernel] = halves.areas(below);
        draw_table(screen, Pane::Sources, frame, sources, now);
        draw_table(screen, Pane::Decisions, frame, decisions, now);
        draw_table(screen, Pane::Hosts, frame, hosts, now);
        return draw_latency(screen, frame, kernel, now);
    }
    let kernel = if area.height >= 3 * PANE_HEIGHT + 3 { 5 } else { 0 };
    let [tables, kernel] = Layout::vertical([Constraint::Fill(1), Constraint::Length(kernel)]).areas(area);
    let fits = usize::from(tables.height / PANE_HEIGHT).clamp(1, Pane::ALL.len());
    // If not all of them fit, the focused one comes first.
    let first = (screen.focus as usize).min(Pane::ALL.len() - fits);
    let shares = Layout::vertical(vec![Constraint::Fill(1); fits]).split(tables);
    for (pane, area) in Pane::ALL.iter().skip(first).zip(shares.iter()) {
        draw_table(screen, *pane, frame, *area, now);
    }
    draw_latency(screen, frame, kernel, now);
}

fn framed(title: String, focused: bool) -> Block<'static> {
    let style = if focused { Style::new().cyan() } else { Style::new().dim() };
    let title = Span::styled(format!(" {title} "), Style::reset().add_modifier(Modifier::BOLD));
    let frame = Block::bordered().border_type(BorderType::Rounded).border_style(style);
    frame.title(title).padding(Padding::left(1))
}

fn draw_table(screen: &Screen, pane: Pane, frame: &mut Frame<'_>, area: Rect, now: u64) {
    let rows = screen.rows(pane, now);
    let hosts = &screen.shown().hosts;
    let title = match (pane, rows.len()) {
        (Pane::Hosts, _) if !hosts.next_page.is_empty() => {
            let exceptions = crate::commands::agents::describe_exceptions(hosts);
            format!("Hosts {}: {exceptions} (all: netguard hosts)", hosts.total)
        }
        (_, 0) => pane.title().to_owned(),
        (Pane::Decisions, _) => pane.title().to_owned(),
        (_, count) => format!("{} {count}", pane.title()),
    };
    let focused = pane == screen.focus;
    let block = framed(title, focused);
    if rows.is_empty() {
        let text = if screen.filter.is_empty() { "none" } else { "no row contains the text of the filter" };
        return frame.render_widget(Paragraph::new(text).dim().block(block), area);
    }
    let selected = screen.selected_row(pane, &rows);
    let columns = columns(pane, &rows, block.inner(area).width);
    let lines = rows.iter().map(|row| {
        let cells = columns.iter().filter_map(|(column, _)| row.cells.get(*column));
        let cells = cells.map(|cell| escape::one_line(cell).into_owned());
        ratatui::widgets::Row::new(cells).style(style(row.tone))
    });
    let names = columns.iter().filter_map(|(column, _)| pane.header().get(*column).copied());
    let header = ratatui::widgets::Row::new(names).dim();
    let widths = columns.iter().map(|(_, width)| Constraint::Length(*width));
    let mut table = Table::new(lines, widths).header(header).block(block).column_spacing(1);
    let mut state = TableState::default().with_selected(focused.then_some(selected));
    if focused {
        table = table.row_highlight_style(Style::new().add_modifier(Modifier::REVERSED));
    }
    frame.render_stateful_widget(table, area, &mut state);
}

/// Returns the columns that have content, with their widths: each is as wide as its widest cell, and the one with
/// the longest texts gets what the others leave.
fn columns(pane: Pane, rows: &[Row], available: u16) -> Vec<(usize, u16)> {
    let names = pane.header().iter().enumerate();
    let mut columns: Vec<_> = names
        .filter_map(|(column, name)| {
            let cells = || rows.iter().filter_map(|row| row.cells.get(column));
            let widest = cells().map(|cell| width(&escape::one_line(cell))).fold(width(name), u16::max);
            let widest = widest.min(if column == 0 { MAX_ADDRESS_WIDTH } else { MAX_COLUMN_WIDTH });
            (column == pane.text_column() || cells().any(|cell| cell != "-")).then_some((column, widest))
        })
        .collect();
    let others = columns.iter().filter(|(column, _)| *column != pane.text_column());
    let used = others.fold(0_u16, |sum, (_, width)| sum.saturating_add(*width).saturating_add(1));
    if let Some((_, widest)) = columns.iter_mut().find(|(column, _)| *column == pane.text_column()) {
        *widest = available.saturating_sub(used).max(MIN_TEXT_WIDTH);
    }
    columns
}

fn width(text: &str) -> u16 {
    u16::try_from(Span::from(text).width()).unwrap_or(u16::MAX)
}

fn style(tone: Tone) -> Style {
    match tone {
        Tone::Plain => Style::new(),
        Tone::Enforced => Style::new().fg(Color::Green),
        Tone::Inactive => Style::new().add_modifier(Modifier::DIM),
        Tone::Warning => Style::new().fg(Color::Yellow),
        Tone::Problem => Style::new().fg(Color::Red),
    }
}

fn draw_latency(screen: &Screen, frame: &mut Frame<'_>, area: Rect, now: u64) {
    let block = framed("Decision to kernel, last 10 minutes".to_owned(), false);
    let inner = block.inner(area);
    frame.render_widget(block, area);
    let latency = &screen.shown().latency;
    let Some(summary) = latency.summary(now) else {
        return frame.render_widget(Paragraph::new("no decision took effect").dim(), inner);
    };
    let [numbers, chart, axis] =
        Layout::vertical([Constraint::Length(1), Constraint::Fill(1), Constraint::Length(1)]).areas(inner);
    let number = |name: &'static str, delay: Duration| {
        [Span::from(name).dim(), Span::from(format!(" {}   ", format_latency(delay))).bold()]
    };
    let mut spans = Vec::new();
    spans.extend(number("p50", summary.median));
    spans.extend(number("p99", summary.p99));
    spans.extend(number("worst", summary.worst));
    spans.push(Span::from(format!("of {}", summary.count)).dim());
    frame.render_widget(Paragraph::new(Line::from(spans)), numbers);
    let bars = latency.chart(now, usize::from(chart.width));
    let back = SLOT * u32::try_from(bars.len()).unwrap_or(0);
    let chart = Rect { width: u16::try_from(bars.len()).unwrap_or(chart.width), ..chart };
    frame.render_widget(Sparkline::default().data(bars).style(Style::new().cyan()), chart);
    let axis = Rect { width: chart.width, ..axis };
    frame.render_widget(Paragraph::new(format!("{} ago", format_duration(back))).dim(), axis);
    frame.render_widget(Paragraph::new("now").dim().alignment(Alignment::Right), axis);
}

/// Formats a duration below one second in tenths of a millisecond.
fn format_latency(delay: Duration) -> String {
    if delay < Duration::from_secs(1) {
        format!("{:.1} ms", delay.as_secs_f64() * 1e3)
    } else {
        format_duration(delay)
    }
}

fn draw_popup(sheet: &Popup, frame: &mut Frame<'_>, area: Rect) {
    let area = area.inner(Margin { horizontal: area.width / 20, vertical: 0 });
    let lines = sheet.text.lines().map(|line| Line::from(escape::one_line(line).into_owned()));
    let text = Paragraph::new(lines.collect::<Vec<_>>());
    let block =
        framed(escape::one_line(&sheet.title).into_owned(), true).title_bottom(" ↑↓ scroll   Esc close ");
    frame.render_widget(Clear, area);
    frame.render_widget(text.wrap(Wrap { trim: false }).block(block).scroll((sheet.scroll, 0)), area);
}
