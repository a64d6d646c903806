// Keeps open pages up to date, shows changes in a dialog whose preview follows its fields, shows times in the browser's zone, lets people drag a period, and sends no form twice.
// Everything else works without it.
//
// The console sends which topics have changed. The page then reads itself again, and replaces the parts that differ. A part in which
// somebody reads, selects or types stays, and a button says that there are changes.
"use strict";
(() => {
  // A double click sends a form once. Only the first answer has the secret of a new sign-in link or API token.
  const DOUBLE_CLICK = 1000; // in ms
  let sentAt = -DOUBLE_CLICK;
  document.addEventListener("submit", (event) => {
    // A dialog knows by itself whether its change is under way.
    if (event.target.matches(".change")) return;
    if (event.timeStamp - sentAt < DOUBLE_CLICK) event.preventDefault();
    else sentAt = event.timeStamp;
  });

  // ---- the browser's time zone and the names of countries

  // These do without Intl, whose first use would delay the first paint.
  const digits = (number, length = 2) => String(number).padStart(length, "0");
  const MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ");
  const minute = (at) => digits(at.getHours()) + ":" + digits(at.getMinutes());
  const seconds = (at) => minute(at) + ":" + digits(at.getSeconds());
  const FORMS = {
    hour: minute,
    minute,
    seconds,
    precise: (at) => seconds(at) + "." + digits(at.getMilliseconds(), 3),
    day: (at) => MONTHS[at.getMonth()] + " " + at.getDate(),
  };
  const afterPaint = (work) => (document.hidden ? work() : requestAnimationFrame(() => setTimeout(work)));

  function nameCountries(page) {
    const names = new Intl.DisplayNames(["en"], { type: "region" });
    for (const country of page.querySelectorAll("[data-country]")) {
      if (/^[A-Z]{2}$/.test(country.dataset.country)) country.textContent = names.of(country.dataset.country);
    }
  }

  function localise(page) {
    const today = new Date(Number(page.querySelector("main")?.dataset.now) || Date.now());
    for (const time of page.querySelectorAll("time[data-form]")) {
      const [at, form] = [new Date(time.dateTime), time.dataset.form];
      const needsDay = (form === "minute" || form === "seconds") && at.toDateString() !== today.toDateString();
      const year = Math.abs(at - today) > 300 * 86400e3 ? " " + at.getFullYear() : "";
      time.textContent = (needsDay ? FORMS.day(at) + year + " " : "") + FORMS[form](at);
    }
    for (const text of page.querySelectorAll("pre.commands")) {
      text.after(Object.assign(document.createElement("button"), { type: "button", className: "copies", textContent: "Copy" }));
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

  // On a phone, a list shows only its search and the filters that are set.
  document.addEventListener("click", (event) => event.target.closest?.(".unfolds")?.form.classList.add("unfolded"));

  // Without https, browsers have no clipboard for scripts, and the text is left selected.
  document.addEventListener("click", async ({ target }) => {
    if (!target.matches?.(".copies")) return;
    getSelection().selectAllChildren(target.previousElementSibling);
    const copied = navigator.clipboard?.writeText(target.previousElementSibling.textContent).then(() => true, () => false);
    target.textContent = (await copied) ? "Copied" : "Selected: press Ctrl+C";
  });

  // ---- changes in a dialog

  // A change and its result are pages of their own. Their main part is shown above the page on which the change began.
  const PREVIEW = "/ui/preview";
  const TYPING_PAUSE = 300; // in ms
  const RETRY_PAUSE = 2000; // in ms
  let dialog = null;
  // Where to go if a change has removed what this page is about. `null`: nothing was changed.
  let afterChange = null;
  // The number of the latest request. The answers to earlier ones are out of date.
  let latest = 0;
  let nextPreview = null;

  // Returns the status and the page of an answer. Status 0: there is none.
  function load(address, fields) {
    return new Promise((resolve) => {
      const loading = new XMLHttpRequest();
      loading.responseType = "document";
      loading.open(fields ? "POST" : "GET", address);
      loading.onloadend = () => {
        const page = loading.response?.querySelector("main h1") ? loading.response : null;
        if (page) [localise, nameCountries].forEach((work) => work(page));
        resolve({ status: loading.status, page, isSignedOut: !!page && new URL(loading.responseURL).pathname === "/ui/sign-in" });
      };
      loading.send(fields);
    });
  }

  function createDialog() {
    const created = document.createElement("dialog");
    created.setAttribute("aria-labelledby", "dialog-title");
    created.addEventListener("cancel", (event) => created.querySelector("[data-state=running]") && event.preventDefault());
    created.addEventListener("close", async () => {
      // A browser closes it at the second Escape, whatever runs.
      if (created.querySelector("[data-state=running]")) return created.showModal();
      created.remove();
      [dialog, latest] = [null, latest + 1];
      if (!afterChange) return;
      const answer = await fetch(location.href, { method: "HEAD" }).catch(() => null);
      if (answer?.status >= 400 && answer.status < 500) location.assign(afterChange);
      else if (answer) location.reload();
    });
    return document.querySelector("main").appendChild(created);
  }

  function showInDialog(page) {
    const closes = Object.assign(document.createElement("button"), { className: "closes", textContent: "×", ariaLabel: "Close" });
    closes.toggleAttribute("data-closes");
    dialog ??= createDialog();
    dialog.replaceChildren(closes, ...document.importNode(page.querySelector("main"), true).childNodes);
    const title = Object.assign(dialog.querySelector("h1"), { id: "dialog-title", tabIndex: -1 });
    if (!dialog.open) dialog.showModal();
    ([...dialog.querySelectorAll("input[required]")].find((input) => !input.value) ?? title).focus();
    sentAt = -DOUBLE_CLICK;
  }

  async function openDialog(address) {
    const own = ++latest;
    document.body.classList.add("waits");
    const { page, isSignedOut } = await load(address);
    document.body.classList.remove("waits");
    if (own !== latest) return;
    // The browser then shows the sign-in, or that there is no connection.
    if (!page || isSignedOut) location.assign(address);
    else showInDialog(page);
  }

  // "checking": the preview is of earlier values. "running": the change is under way. "lost": its answer is missing.
  function setState(form, state, notice) {
    if (state) form.dataset.state = state;
    else delete form.dataset.state;
    form.querySelector(".fields").inert = state === "running" || state === "lost";
    if (notice === undefined) return;
    const note = Object.assign(document.createElement("p"), { className: "note", textContent: notice });
    form.querySelector("[data-follows=notice]").replaceChildren(note);
  }

  // Takes the title, the preview and the marks of a new form. What the person has typed stays, and so does the focus.
  function followFields(form, fresh) {
    const controls = (within) => [...within.querySelectorAll(".field > [name]")];
    const labels = (within) => controls(within).map((control) => control.previousElementSibling.textContent).join();
    if (labels(form) !== labels(fresh)) {
      const focused = document.activeElement.id;
      for (const control of controls(fresh)) if (control.type === "password") control.value = form.elements[control.name]?.value ?? "";
      form.querySelector(".fields").replaceWith(fresh.querySelector(".fields"));
      document.getElementById(focused)?.focus();
    } else {
      for (const input of fresh.querySelectorAll(".fields > input[type=hidden]")) form.elements[input.name].value = input.value;
      for (const control of controls(fresh)) form.elements[control.name].ariaInvalid = control.ariaInvalid;
    }
    for (const part of [...fresh.querySelectorAll("[data-follows]")]) {
      form.querySelector(`[data-follows="${part.dataset.follows}"]`)?.replaceChildren(...part.childNodes);
    }
    form.querySelector("[aria-invalid]")?.closest("details")?.setAttribute("open", "");
  }

  // Shows an answer that is no result. `fate` says what became of the change.
  function showAnswer(form, { page, isSignedOut }, fate) {
    const fresh = page?.querySelector("form.change");
    if (fresh) followFields(form, document.importNode(fresh, true));
    if (fresh) setState(form, null);
    else if (isSignedOut) setState(form, null, `You are signed out. ${fate} Sign in in another tab, and press the button again.`);
    else if (page) setState(form, null, [...page.querySelectorAll("main h1, main p")].slice(0, 2).map((it) => it.textContent).join(". "));
    else setState(form, null, `There is no connection. ${fate}`);
  }

  async function preview(form) {
    const [own, fields] = [++latest, new URLSearchParams(new FormData(form))];
    // Without the seal, the console changes nothing.
    fields.delete("seal");
    const answer = await load(PREVIEW, fields);
    if (own === latest) showAnswer(form, answer, "Nothing has been changed.");
  }

  for (const type of ["input", "change"]) {
    document.addEventListener(type, ({ target }) => {
      const form = target.closest("form.change");
      if (!form || target.name === "reason" && !target.ariaInvalid) return;
      const waitsUntilLeft = target.matches("[data-when-left]");
      if (type === "change" && !waitsUntilLeft) return;
      latest += 1;
      setState(form, "checking");
      clearTimeout(nextPreview);
      if (type === "change" || !waitsUntilLeft) nextPreview = setTimeout(() => preview(form), target.matches("select") ? 0 : TYPING_PAUSE);
    });
  }

  // The same request takes effect once, so it is sent until there is an answer.
  async function makeChange(form) {
    if (["running", "lost"].includes(form.dataset.state)) return;
    clearTimeout(nextPreview);
    const [own, fields] = [++latest, new URLSearchParams(new FormData(form))];
    const back = form.querySelector("a[data-closes]").getAttribute("href");
    setState(form, "running", "Working on it …");
    let answer = await load(PREVIEW, fields);
    while (!answer.page || answer.status === 503) {
      afterChange = back;
      fields.set("again", "1");
      setState(form, "lost", "There is no answer, so it is not known yet whether the change was made. Trying again: it takes effect only once.");
      await new Promise((resolve) => setTimeout(resolve, RETRY_PAUSE));
      if (own !== latest) return;
      answer = await load(PREVIEW, fields);
    }
    // A channel is also stored if its test fails.
    afterChange = back;
    if (!answer.page.querySelector("[data-result]")) {
      showAnswer(form, answer, fields.has("again") ? "It is not known whether the change was made." : "The change was not made.");
      (form.querySelector("[aria-invalid]") ?? form.querySelector("button.primary")).focus();
    } else if (form.closest("main > section")) {
      form.replaceWith(document.importNode(answer.page.querySelector("[data-result]"), true));
    } else {
      showInDialog(answer.page);
    }
  }

  document.addEventListener("click", (event) => {
    const control = event.target.closest?.("a[href], button[data-closes]");
    if (!control || event.ctrlKey || event.metaKey || event.shiftKey) return;
    if (dialog?.querySelector("[data-state=running]")) event.preventDefault();
    else if (dialog && control.matches("[data-closes]")) dialog.close();
    else if (control.pathname === PREVIEW && location.pathname !== PREVIEW) openDialog(control.href);
    else return;
    event.preventDefault();
  });
  document.addEventListener("submit", (event) => {
    const [form, button] = [event.target, event.submitter];
    if (event.defaultPrevented) return;
    if (form.matches(".change")) makeChange(form);
    // The buttons below a list lead to a dialog too.
    else if (form.matches(".rows") && button?.name === "act" && button.value !== "export") {
      openDialog(form.getAttribute("action") + "?" + new URLSearchParams(new FormData(form, button)));
    } else return;
    event.preventDefault();
  });

  // ---- choosing a period

  for (const form of document.querySelectorAll(".period form")) {
    for (const input of form.querySelectorAll("[type=datetime-local][value]")) {
      const at = new Date(input.value + "Z");
      input.value = new Date(at - at.getTimezoneOffset() * 60e3).toISOString().slice(0, 16);
    }
    form.addEventListener("input", () => {
      const { from, to } = form.elements;
      to.setCustomValidity(to.value && to.value <= from.value ? "The period has to end after it begins." : "");
    });
    form.addEventListener("formdata", ({ formData }) => {
      for (const name of ["from", "to"]) if (formData.get(name)) formData.set(name, new Date(formData.get(name)).toISOString());
    });
  }

  // Dragging the mouse over several bars shows the same page for their period.
  let dragged = null;
  document.addEventListener("pointerdown", (event) => {
    const step = event.target.closest?.(".bars[data-until] > .step");
    dragged = step && event.button === 0 && event.pointerType === "mouse" ? { from: step, steps: [] } : null;
  });
  document.addEventListener("dragstart", (event) => dragged && event.preventDefault());
  document.addEventListener("pointermove", (event) => {
    if (!dragged) return;
    const all = [...dragged.from.parentElement.children];
    const ends = [all.indexOf(dragged.from), Math.max(0, all.findLastIndex((step) => step.getBoundingClientRect().left <= event.clientX))];
    dragged.steps = ends[0] === ends[1] ? [] : all.slice(Math.min(...ends), Math.max(...ends) + 1);
    for (const step of all) step.classList.toggle("dragged", dragged.steps.includes(step));
  });
  document.addEventListener("pointerup", () => {
    const steps = dragged?.steps ?? [];
    dragged = null;
    if (!steps.length) return;
    const begin = (step) => step?.querySelector(".tick time").dateTime;
    const address = new URL(location.href);
    for (const name of ["range", "page"]) address.searchParams.delete(name);
    address.searchParams.set("from", begin(steps[0]));
    address.searchParams.set("to", begin(steps.at(-1).nextElementSibling) ?? steps[0].parentElement.dataset.until);
    location.assign(address);
  });

  // ---- the counts in the menu

  const COUNT_PAUSE = 5000; // in ms
  let countedAt = -COUNT_PAUSE;
  let nextCount = null;

  function count() {
    if (nextCount || !document.querySelector("header nav")) return;
    nextCount = setTimeout(async () => {
      [nextCount, countedAt] = [null, performance.now()];
      // Without an answer, the menu keeps what it has.
      const counts = await fetch("/ui/counts", { headers: { "netguard-refresh": "1" } }).then((answer) => answer.json()).catch(() => ({}));
      for (const [address, [number, meaning]] of Object.entries(counts)) {
        const entry = document.querySelector(`header nav [href="${address}"]`);
        entry.querySelector("b")?.remove();
        if (number !== "0") entry.append(Object.assign(document.createElement("b"), { textContent: number, title: meaning }));
      }
    }, countedAt + COUNT_PAUSE - performance.now());
  }

  localise(document);
  document.documentElement.classList.add("has-script");
  afterPaint(() => {
    nameCountries(document);
    for (const zone of document.querySelectorAll("#zone, .zone")) zone.textContent = Intl.DateTimeFormat().resolvedOptions().timeZone;
    count();
  });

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
  const clock = (time) => FORMS.seconds(time);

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
    nameCountries(page);
    // Of the same moment, so that the passing of time alone is no difference.
    updateTimes(page);
    updateTimes(document);
    let left = 0;
    for (const part of document.querySelectorAll("[data-part]")) {
      const fresh = page.getElementById(part.id);
      if (!fresh && part.matches("[data-until-gone]")) location.reload();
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
      count();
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
