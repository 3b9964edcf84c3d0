// Keeps a page up to date, and adds the buttons that need a script. Every page works without this.
"use strict";
const PARTS = ["total", "pages", "answer", "live", "earlier", "state", "limits"];
// Milliseconds between the updates of a tab in the background, which only its title and the plots need.
const HIDDEN_EVERY = 45000;
const byId = (id, page = document) => page.getElementById(id);
const make = (tag, members) => Object.assign(document.createElement(tag), members);
const status = make("p", { role: "status", className: "unseen" });
let isPaused = false, announcedAt = 0, heading = document.querySelector("h1")?.textContent, timer;
// The time of the request that brought the heading, from which its data-fresh counts.
let askedAt = performance.timeOrigin;
document.documentElement.className = "script";

async function load(address) {
  const response = await fetch(address);
  if (response.redirected) location.reload();
  return new DOMParser().parseFromString(await response.text(), "text/html");
}

function announce(text) {
  if (text == heading || Date.now() - announcedAt < 10000) return;
  [status.textContent, heading, announcedAt] = [text, text, Date.now()];
}

// An update would take from the reader what is selected, unfolded, or being typed.
const isInUse = () =>
  byId("live").querySelector("details.data[open], :is(input, select):focus") || !getSelection().isCollapsed;

// Whatever keeps a newer reading away, an old one must not look well.
function checkAge() {
  const fresh = document.querySelector("h1[data-fresh]");
  if (!fresh || Date.now() - askedAt <= Number(fresh.dataset.fresh)) return;
  delete fresh.dataset.fresh;
  fresh.textContent = "Old reading";
  byId("live").classList.add("old");
}

// Replaces the parts that have changed. The focus, and what was entered into a form, stay.
function show(page) {
  for (const id of PARTS) {
    const [old, fresh] = [byId(id), byId(id, page)];
    if (!old || !fresh || old.isEqualNode(fresh)) continue;
    const controls = part => [...part.querySelectorAll("a, button, summary")];
    const isSame = (a, b) => a.tagName == b.tagName && a.getAttribute("href") == b.getAttribute("href");
    const focused = controls(old).find(control => control == document.activeElement);
    const place = controls(old).filter(control => focused && isSame(control, focused)).indexOf(focused);
    for (const field of old.querySelectorAll("input, select")) {
      const successor = fresh.querySelector(`[name="${field.name}"]`);
      if (successor) successor.value = field.value;
    }
    old.replaceWith(fresh);
    if (focused) controls(fresh).filter(control => isSame(control, focused))[place]?.focus({ preventScroll: true });
  }
}

async function refresh() {
  clearTimeout(timer);
  if (!isPaused) try {
    const [address, begun] = [new URL(location.href), Date.now()];
    address.searchParams.delete("refresh");
    const page = await load(address);
    if (byId("live").hasAttribute("data-placeholder") && !page.querySelector("[data-placeholder]")) location.reload();
    if (!byId("live", page)) throw new Error();
    document.title = page.title;
    if (!isInUse()) {
      show(page);
      askedAt = begun;
    }
    announce(document.querySelector("h1").textContent);
  } catch {
    askedAt = 0;
    checkAge();
    const text = "This page cannot be brought up to date. It shows an earlier state.";
    byId("answer").replaceChildren(make("p", { className: "card notice critical", textContent: text }));
    document.title = document.title.replace(/^(\(\S+\) )?/, "(?) ");
    for (const button of document.querySelectorAll("a.button")) button.removeAttribute("href");
    announce(text);
  }
  clearTimeout(timer);
  timer = setTimeout(refresh, document.hidden ? HIDDEN_EVERY : byId("live").dataset.every ?? 3000);
}

if (byId("live")) {
  const pause = make("button", { className: "link", textContent: "Pause updates" });
  pause.onclick = () => { pause.textContent = (isPaused = !isPaused) ? "Resume updates" : "Pause updates"; };
  document.querySelector(".stamp").append(pause);
  document.querySelector("main").append(status);
  document.onvisibilitychange = () => document.hidden || refresh();
  timer = setTimeout(refresh, 2000);
  setInterval(checkAge, 500);
}

document.onclick = async ({ target }) => {
  if (target.id == "print") print();
  if (!target.dataset.copy) return;
  try {
    await navigator.clipboard.writeText(target.dataset.copy);
    target.textContent = "Copied";
    setTimeout(() => target.textContent = "Copy", 1500);
  } catch {
    // Without TLS, only pages of this machine may write to the clipboard.
    prompt("Copy this:", target.dataset.copy);
  }
};

// The slider through the states of a row.
const slider = byId("at");
if (slider) slider.oninput = async () => {
  const [at, address] = [slider.value, "?" + new URLSearchParams(new FormData(slider.form))];
  const step = byId("step", await load(address));
  if (step && at == slider.value) {
    byId("step").replaceWith(step);
    history.replaceState(null, "", address);
  }
};
