// Keeps open pages up to date, shows times in the browser's zone, and sends no form twice. Everything else works without it.
//
// The console sends which topics have changed. The page then reads itself again, and replaces the parts that differ. A part in which
// somebody reads, selects or types stays, and a button says that there are changes.
"use strict";
(() => {
  // A double click sends a form once. Only the first answer has the secret of a new sign-in link or API token.
  const DOUBLE_CLICK = 1000; // in ms
  let sentAt = -DOUBLE_CLICK;
  document.addEventListener("submit", (event) => {
    if (event.timeStamp - sentAt < DOUBLE_CLICK) event.preventDefault();
    else sentAt = event.timeStamp;
  });

  // ---- the browser's time zone and the names of countries

  const format = (options) => new Intl.DateTimeFormat("en-US", { hourCycle: "h23", ...options });
  const MINUTE = { hour: "2-digit", minute: "2-digit" };
  const FORMS = {
    hour: format(MINUTE),
    minute: format(MINUTE),
    seconds: format({ ...MINUTE, second: "2-digit" }),
    precise: format({ ...MINUTE, second: "2-digit", fractionalSecondDigits: 3 }),
    day: format({ month: "short", day: "numeric" }),
  };
  const COUNTRIES = new Intl.DisplayNames(["en"], { type: "region" });

  function localise(page) {
    const today = new Date(Number(page.querySelector("main")?.dataset.now) || Date.now());
    for (const time of page.querySelectorAll("time[data-form]")) {
      const [at, form] = [new Date(time.dateTime), time.dataset.form];
      const needsDay = (form === "minute" || form === "seconds") && at.toDateString() !== today.toDateString();
      const year = Math.abs(at - today) > 300 * 86400e3 ? " " + at.getFullYear() : "";
      time.textContent = (needsDay ? FORMS.day.format(at) + year + " " : "") + FORMS[form].format(at);
    }
    for (const country of page.querySelectorAll("[data-country]")) {
      if (/^[A-Z]{2}$/.test(country.dataset.country)) country.textContent = COUNTRIES.of(country.dataset.country);
    }
    for (const bars of page.querySelectorAll(".bars")) {
      // A label is at the first bar of a round hour or a day of this zone, whose offset can change within a chart.
      let last = null;
      for (const tick of bars.querySelectorAll(".tick")) {
        const at = new Date(tick.firstElementChild.dateTime);
        const place = Math.floor((at / 1000 - at.getTimezoneOffset() * 60) / bars.dataset.every);
        tick.hidden = last === null || place <= last;
        last = Math.max(place, last);
      }
      // A chart is one stop of the tab key, at its newest bar. The arrow keys lead to the others.
      const links = [...bars.querySelectorAll("a.bar")];
      links.forEach((bar, at) => (bar.tabIndex = at === links.length - 1 ? 0 : -1));
    }
  }

  document.addEventListener("keydown", (event) => {
    if (event.key === "Escape") document.body.classList.add("no-tips");
    const links = [...(event.target.closest?.(".bars")?.querySelectorAll("a.bar") ?? [])];
    const at = links.indexOf(event.target);
    const next = links[{ ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: links.length - 1 }[event.key]];
    if (!next) return;
    event.preventDefault();
    next.focus();
  });
  for (const type of ["focusin", "pointermove"]) document.addEventListener(type, () => document.body.classList.remove("no-tips"));

  // The box in the head of a list selects all its rows.
  document.addEventListener("change", (event) => {
    if (!event.target.matches("[data-selects-all]")) return;
    for (const box of event.target.closest("table").querySelectorAll("tbody input[type=checkbox]")) box.checked = event.target.checked;
  });

  localise(document);
  document.documentElement.classList.add("has-script");
  const zone = document.getElementById("zone");
  if (zone) zone.textContent = FORMS.day.resolvedOptions().timeZone;
  // On a phone the menu is wider than the screen.
  const current = document.querySelector("header nav [aria-current]");
  if (current) current.parentElement.scrollLeft = current.offsetLeft - innerWidth / 2;

  const main = document.querySelector("main[data-topics]");
  if (!main || !main.dataset.topics) return;
  const topics = main.dataset.topics.split(" ");
  const live = document.getElementById("live");
  const changes = document.getElementById("changes");
  // Shortest pause between two readings, in ms. With the time until the console knows of a change, it stays below a second.
  const PAUSE = 500;
  // Unit of a duration in seconds, and its name.
  const UNITS = [[86400, "d"], [3600, "h"], [60, "min"], [1, "s"]];

  let source = null;
  let clockAhead = 0; // of the cluster's clock before this browser's, in ms
  let waiting = 0; // changes that parts in use have not shown yet
  let request = null;
  let isDue = false;
  let isForcedNext = false;
  let lostAt = null;

  // ---- times

  const now = () => new Date(Date.now() + clockAhead);
  const clock = (time) => FORMS.seconds.format(time);

  function setClock(page) {
    const time = Number(page.querySelector("main").dataset.now);
    if (time) clockAhead = time - Date.now();
  }

  function length(seconds) {
    const largest = UNITS.findIndex(([size]) => seconds >= size);
    if (largest < 0) return "0 s";
    const [size, name] = UNITS[largest];
    const text = Math.floor(seconds / size) + " " + name;
    const next = UNITS[largest + 1];
    const rest = next ? Math.floor((seconds % size) / next[0]) : 0;
    return rest && size > 60 ? text + " " + rest + " " + next[1] : text;
  }

  function updateTimes(page) {
    for (const time of page.querySelectorAll("time[data-relative]")) {
      const seconds = Math.floor((new Date(time.dateTime) - now()) / 1000);
      const isPast = time.dataset.relative === "since";
      const text = isPast
        ? seconds >= 0 ? "just now" : length(-seconds) + " ago"
        : seconds > 0 ? "in " + length(seconds) : "ended";
      if (time.textContent !== text) time.textContent = text;
    }
  }

  // ---- parts

  // Whether somebody reads, selects or types in a part.
  function isInUse(part) {
    if (part.contains(document.activeElement) || part.querySelector("tbody input:checked")) return true;
    if (matchMedia("(hover: hover)").matches && part.matches(":hover")) return true;
    const selection = getSelection();
    return !selection.isCollapsed && selection.rangeCount > 0 && selection.getRangeAt(0).intersectsNode(part);
  }

  // What somebody has opened or closed stays so.
  function keepFolds(part, fresh) {
    const old = part.querySelectorAll("details");
    fresh.querySelectorAll("details").forEach((fold, at) => {
      if (old[at] && old[at].firstElementChild.isEqualNode(fold.firstElementChild)) fold.open = old[at].open;
    });
  }

  function show(page, isForced) {
    lostAt = null;
    live.classList.remove("lost");
    live.removeAttribute("role");
    setClock(page);
    localise(page);
    // Of the same moment, so that the passing of time alone is no difference.
    updateTimes(page);
    updateTimes(document);
    let left = 0;
    for (const part of document.querySelectorAll("[data-part]")) {
      const fresh = page.getElementById(part.id);
      if (!fresh) continue;
      keepFolds(part, fresh);
      if (part.isEqualNode(fresh)) continue;
      if (!isForced && isInUse(part)) left += 1;
      else part.replaceWith(document.importNode(fresh, true));
    }
    waiting = left ? waiting + 1 : 0;
    changes.hidden = !waiting;
    changes.textContent = waiting === 1 ? "Show 1 change" : "Show " + waiting + " changes";
    live.textContent = source && source.readyState === EventSource.CLOSED
      ? "As of " + clock(now()) + ". Reload the page to see what is new: too many pages are open"
      : "Live, " + clock(now());
  }

  // ---- reading the page again

  function refresh(isForced) {
    if (request) {
      isDue = true;
      isForcedNext = isForcedNext || isForced;
      return;
    }
    request = new XMLHttpRequest();
    request.responseType = "document";
    request.open("GET", location.href);
    request.setRequestHeader("netguard-refresh", "1");
    request.onload = () => {
      const page = request.response;
      // Another address: the person has to sign in again.
      if (new URL(request.responseURL).pathname !== location.pathname) location.reload();
      else if (request.status === 200 && page) show(page, isForced);
      else lose();
    };
    request.onerror = lose;
    request.onloadend = () => {
      setTimeout(() => {
        request = null;
        if (isDue) {
          const wasForced = isForcedNext;
          isDue = isForcedNext = false;
          refresh(wasForced);
        }
      }, PAUSE);
    };
    request.send();
  }

  function lose() {
    lostAt = lostAt || now();
    live.textContent = "Out of date: no connection since " + clock(lostAt);
    live.classList.add("lost");
    live.setAttribute("role", "alert");
  }

  function listen() {
    source = new EventSource("/ui/events");
    source.onopen = () => refresh(false);
    source.onmessage = (event) => {
      const changed = event.data.split(" ");
      if (changed.some((topic) => topic === "all" || topics.includes(topic))) refresh(false);
    };
    source.addEventListener("signed-out", () => location.reload());
    source.onerror = () => {
      // It is closed if too many pages are open, or if the person was signed out while this one was hidden: then it leads to the sign-in.
      if (source.readyState === EventSource.CLOSED) refresh(false);
      else lose();
    };
  }

  // Browsers allow few connections to a host, so a hidden page has none.
  function follow() {
    if (source) source.close();
    source = null;
    if (!document.hidden) listen();
  }

  setClock(document);
  changes.addEventListener("click", () => refresh(true));
  document.addEventListener("visibilitychange", follow);
  setInterval(() => {
    updateTimes(document);
    const isBack = lostAt && source && source.readyState === EventSource.OPEN;
    if (isBack || waiting && ![...document.querySelectorAll("[data-part]")].some(isInUse)) refresh(false);
  }, 5000);
  // Charts move on with the time, also while nothing changes.
  if (document.querySelector(".chart")) setInterval(() => document.hidden || refresh(false), 30000);
  follow();
})();
