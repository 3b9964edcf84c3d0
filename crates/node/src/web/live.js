// Keeps a page up to date while it is visible. Every page works without this.
"use strict";
const PARTS = ["pages", "answer", "live", "earlier", "state"];
const byId = (id, page = document) => page.getElementById(id);
const status = Object.assign(document.createElement("p"), { role: "status" });
let isPaused = false, announcedAt = 0, heading = document.querySelector("h1")?.textContent;
// The time of the request that brought the heading, from which its data-fresh counts.
let askedAt = performance.timeOrigin;

async function load(address) {
  const response = await fetch(address);
  if (response.redirected) location.reload();
  return new DOMParser().parseFromString(await response.text(), "text/html");
}

function announce(text) {
  if (text == heading || Date.now() - announcedAt < 10000) return;
  [status.textContent, heading, announcedAt] = [text, text, Date.now()];
}

// Replacing what has the focus, or is selected, would take it from the reader.
const isInUse = () =>
  PARTS.some(id => byId(id)?.contains(document.activeElement)) || !getSelection().isCollapsed;

// Whatever keeps a newer reading away, an old one must not look well.
function checkAge() {
  const fresh = document.querySelector("h1[data-fresh]");
  if (!fresh || Date.now() - askedAt <= Number(fresh.dataset.fresh)) return;
  delete fresh.dataset.fresh;
  fresh.textContent = "Old reading, from the time at the end of this page";
  byId("live").classList.add("old");
}

async function refresh() {
  if (!isPaused && !document.hidden && !isInUse()) try {
    const [address, begun] = [new URL(location.href), Date.now()];
    address.searchParams.delete("refresh");
    const page = await load(address);
    if (!byId("live", page)) throw new Error();
    if (!isInUse()) {
      for (const id of PARTS) byId(id)?.replaceWith(byId(id, page) ?? "");
      askedAt = begun;
    }
    announce(document.querySelector("h1").textContent);
  } catch {
    askedAt = 0;
    checkAge();
    const text = "This page cannot be brought up to date. It shows the state of the time at its end.";
    byId("answer").replaceChildren(Object.assign(document.createElement("p"), { className: "trouble critical", textContent: text }));
    for (const button of document.querySelectorAll("a.button")) button.removeAttribute("href");
    announce(text);
  }
  setTimeout(refresh, byId("live").dataset.every ?? 3000);
}

if (byId("live")) {
  const pause = Object.assign(document.createElement("button"), { textContent: "Pause updates" });
  pause.onclick = () => { pause.textContent = (isPaused = !isPaused) ? "Resume updates" : "Pause updates"; };
  status.className = "unseen";
  document.querySelector("footer").append(pause, status);
  setTimeout(refresh, 2000);
  setInterval(checkAge, 500);
}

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
