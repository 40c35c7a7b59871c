// Refreshes a page's content every five seconds. Pages also work without this script.
"use strict";

const INTERVAL_MS = 5000;
const button = document.getElementById("live");
let isPaused = false;
let hasInput = false;

function show(state) {
  button.dataset.state = state;
  button.textContent = button.dataset[state];
}

// Replacing the content would discard what the user has typed, expanded or selected.
function isInUse(element) {
  const selection = getSelection();
  const isSelected = !selection.isCollapsed && element.contains(selection.anchorNode);
  return hasInput || isSelected || element.querySelector("details[open], form:focus-within, :active") !== null;
}

function replace(id, page) {
  const [old, fresh] = [document, page].map((owner) => owner.getElementById(id));
  if (!fresh || isInUse(old) || old.innerHTML === fresh.innerHTML) return;
  const focusable = (element) => [...element.querySelectorAll("a, summary, [tabindex]")];
  const focused = focusable(old).indexOf(document.activeElement);
  const offsets = [...old.querySelectorAll(".scroll")].map((table) => table.scrollLeft);
  old.replaceChildren(...fresh.childNodes);
  old.querySelectorAll(".scroll").forEach((table, index) => (table.scrollLeft = offsets[index] ?? 0));
  focusable(old)[focused]?.focus({ preventScroll: true });
}

async function refresh() {
  // The header keeps the request from extending the session of an unattended browser.
  const options = { headers: { "mpss-refresh": "1" }, signal: AbortSignal.timeout(3 * INTERVAL_MS) };
  const response = await fetch(location.href, options);
  if (response.status === 401) return location.reload();
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  if (isPaused) return;
  replace("banner", page);
  if (response.ok) replace("content", page);
  show(response.ok ? "live" : "stale");
}

async function run() {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
    if (!isPaused && !document.hidden) await refresh().catch(() => isPaused || show("stale"));
  }
}

document.getElementById("content").addEventListener("input", () => (hasInput = true));
button.addEventListener("click", () => {
  isPaused = !isPaused;
  show(isPaused ? "paused" : "live");
});
show("live");
button.hidden = false;
run();
