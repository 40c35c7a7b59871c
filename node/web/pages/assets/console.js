// Refreshes a live page every five seconds, and keeps the files of a refused form. Pages also work without this script.
"use strict";

const INTERVAL_MS = 5000;
const UPLOAD_FORM = "form[enctype='multipart/form-data']";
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

function showFailure(form, text) {
  const alert = Object.assign(document.createElement("p"), { className: "alert unsent", textContent: text });
  alert.setAttribute("role", "alert");
  form.append(alert);
  alert.scrollIntoView({ block: "nearest" });
}

// The server marks each file that it has dropped through no fault of the file.
function restoreFiles(files) {
  for (const notice of document.querySelectorAll(".lost")) {
    const input = notice.closest("label").control;
    if (!files.has(input.name)) continue;
    const transfer = new DataTransfer();
    transfer.items.add(files.get(input.name));
    input.files = transfer.files;
    notice.remove();
  }
}

async function download(response) {
  const name = /filename="([^"]*)"/.exec(response.headers.get("content-disposition"))?.[1] ?? "";
  Object.assign(document.createElement("a"), { href: URL.createObjectURL(await response.blob()), download: name }).click();
}

// A navigation would discard the chosen files, and no page can fill them in again.
async function upload(form, submitter) {
  const url = new URL(submitter?.getAttribute("formaction") ?? form.getAttribute("action"), location.href);
  const body = new FormData(form, submitter);
  const response = await fetch(url, { method: "POST", body });
  if (response.redirected) {
    location.assign(response.url);
    // The form stays busy until the next page replaces it.
    return new Promise((resolve) => addEventListener("pagehide", resolve, { once: true }));
  }
  if (response.headers.has("content-disposition")) return download(response);
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  // A page that only reports an overload or an oversized file must not take the place of the input.
  if ((response.status >= 500 || [413, 429].includes(response.status)) && !page.querySelector(UPLOAD_FORM)) {
    return showFailure(form, page.querySelector("[role=alert], h1")?.textContent ?? form.dataset.failure);
  }
  document.title = page.title;
  document.body.replaceWith(page.body);
  restoreFiles(new Map([...body].filter(([, value]) => value instanceof File && value.name)));
  const target = document.getElementById(decodeURIComponent(url.hash.slice(1))) ?? document.querySelector("[role=alert] a");
  scrollTo(0, 0);
  target?.focus();
}

document.addEventListener("submit", async (event) => {
  const form = event.target;
  if (!form.matches(UPLOAD_FORM)) return;
  event.preventDefault();
  if (form.hasAttribute("aria-busy")) return;
  form.setAttribute("aria-busy", "true");
  form.querySelector(".unsent")?.remove();
  await upload(form, event.submitter).catch(() => showFailure(form, form.dataset.failure));
  form.removeAttribute("aria-busy");
});

if (button) {
  document.addEventListener("input", (event) => (hasInput ||= event.target.closest("#content") !== null));
  button.addEventListener("click", () => {
    isPaused = !isPaused;
    show(isPaused ? "paused" : "live");
  });
  show("live");
  button.hidden = false;
  run();
}
