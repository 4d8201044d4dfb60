/**
 * Sends the forms of the explorer without loading the whole page again, so that the reader keeps
 * place and focus. Adds keys, and plays runs. Everything that a page says is decided in Python.
 */

export const explorer = {
  /**
   * The part of the page that depends on the address. A site without a server replaces this.
   * @param {string} query
   * @returns {Promise<string>}
   */
  async answer(query) {
    const response = await fetch(`?${query}`, { headers: { "Explorer-Part": "1" } });
    return response.text();
  },
};

/** @param {string} id of an element that the page is known to have */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Requests take turns, so that each key acts on the page that the one before has led to. */
let queue = Promise.resolve();

/** @param {() => Promise<void> | void} task */
function inTurn(task) {
  queue = queue.then(task).catch((error) => {
    pause();
    byId("explorer").ariaBusy = "false";
    const text = `No answer (${error}). Is the explorer still running?`;
    byId("now").textContent = byId("spoken").textContent = text;
  });
}

/**
 * Shows the answer to a request after those before it.
 * @param {string} query
 * @param {boolean} isNew whether it is a new entry in the browser's history
 */
export function go(query, isNew = true) {
  pause();
  inTurn(() => show(query, isNew));
}

/**
 * @param {string} query
 * @param {boolean} isNew
 * @param {() => boolean} isWanted whether the answer is still to be shown when it comes
 */
async function show(query, isNew, isWanted = () => true) {
  // Only a slow answer dims the page, since that paints all of it again.
  const timer = setTimeout(() => byId("explorer").setAttribute("aria-busy", "true"), 300);
  const html = await explorer.answer(query).finally(() => clearTimeout(timer));
  if (!isWanted()) return byId("explorer").removeAttribute("aria-busy");
  const focused = [document.activeElement, document.activeElement?.closest(".server")];
  const opened = [...document.querySelectorAll("details[id][open]")];
  const { className, scrollTop } = document.getElementById("view") ?? {};
  byId("explorer").outerHTML = html;
  const address = `?${byId("explorer").dataset.address ?? query}`;
  history[isNew && address !== location.search ? "pushState" : "replaceState"](null, "", address);
  for (const { id } of opened) document.getElementById(id)?.setAttribute("open", "");
  scrollView(className, scrollTop);
  labelPlay();
  const again = focused.map((each) => (each?.id ? document.getElementById(each.id) : null));
  (again.find((each) => each?.matches(":not(:disabled)")) ?? byId("now")).focus({
    preventScroll: true,
  });
  if (!playback) speak(); // a screen reader could not keep up
  await copy();
}

/** @param {string} selector */
const textOf = (selector) =>
  [...document.querySelectorAll(selector)].map((each) => each.textContent).join(" ");

function speak() {
  byId("spoken").textContent = textOf("[data-spoken]");
}

/** Milliseconds for which a playing run shows an action, and each character of a caption or alarm. */
const [ACTION_TIME, READING_TIME] = [900, 50];

/** @type {{ timer?: number } | null} A new object each time that the run begins to play. */
let playback = null;

/** @param {string} key the shortcut of a button that moves through the run */
const mover = (key) => /** @type {HTMLButtonElement | null} */ (byId(`key-${key}`));

/** Plays the run up to its end or its next exercise. At the end, starts from the beginning. */
function play() {
  /** @type {{ timer?: number }} */
  const mine = {};
  const isMine = () => playback === mine;
  /** @param {boolean} isFirst only the first action is a new entry in the browser's history */
  const advance = async (isFirst) => {
    if (!isMine()) return;
    const button = mover(mover("ArrowRight")?.disabled ? "Home" : "ArrowRight");
    if (!button?.form) return pause();
    await show(queryOf(button.form, button), isFirst, isMine);
    if (!isMine()) return;
    if (mover("ArrowRight")?.disabled || document.querySelector(".exercise")) return pause();
    const reading = READING_TIME * textOf(".broken[data-spoken], .story [data-spoken]").length;
    mine.timer = setTimeout(() => inTurn(() => advance(false)), ACTION_TIME + reading);
  };
  playback = mine;
  labelPlay();
  inTurn(() => advance(true));
}

function pause() {
  if (!playback) return;
  clearTimeout(playback.timer);
  playback = null;
  labelPlay();
  speak();
}

/** The button is hidden until here, since it does nothing without this script. */
function labelPlay() {
  const button = document.getElementById("play");
  if (!button) return;
  button.hidden = false;
  button.textContent = playback ? "Pause" : "Play";
  button.classList.toggle("playing", playback !== null);
}

/**
 * Scrolls the view below the picture to the current action, or else to where the reader had it.
 * @param {string} [name] of the view before
 * @param {number} [top]
 */
function scrollView(name, top) {
  const view = document.getElementById("view");
  if (!view || view.querySelector("textarea")) return;
  if (view.className === name) view.scrollTop = top ?? 0;
  const action = view.querySelector(".run-list [aria-current]")?.getBoundingClientRect();
  if (!action) return;
  const shown = view.getBoundingClientRect();
  view.scrollTop += Math.max(action.bottom - shown.bottom, 0) + Math.min(action.top - shown.top, 0);
}

/** Puts an exported run on the clipboard, or selects it where the browser does not allow that. */
async function copy() {
  const text = document.querySelector("textarea");
  if (!text) return;
  try {
    await navigator.clipboard.writeText(text.value);
    byId("clipboard").textContent = byId("spoken").textContent = "(copied)";
  } catch {
    text.select();
  }
}

/**
 * @param {HTMLFormElement} form
 * @param {HTMLElement | null} button
 */
function queryOf(form, button) {
  const fields = [...new FormData(form, button)].map(([name, value]) => [name, String(value)]);
  return String(new URLSearchParams(fields));
}

function closeCards() {
  /** @type {HTMLElement | null} */ (document.querySelector(":popover-open"))?.hidePopover();
}

document.addEventListener("submit", (event) => {
  if (!(event.target instanceof HTMLFormElement)) return;
  event.preventDefault();
  closeCards();
  go(queryOf(event.target, event.submitter));
});

document.addEventListener("change", ({ target }) => {
  if (target instanceof HTMLInputElement && target.type === "range") target.form?.requestSubmit();
});

document.addEventListener("click", ({ target }) => {
  const action = target instanceof Element && target.closest("[data-action]");
  if (!action) return;
  const slider = /** @type {HTMLInputElement} */ (byId("slider"));
  slider.value = action.getAttribute("data-action") ?? slider.value;
  slider.form?.requestSubmit();
});

document.addEventListener("click", (event) => {
  const href = event.target instanceof Element && event.target.closest("a")?.getAttribute("href");
  if (!href || !/^[?#]/.test(href) || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  closeCards();
  const rest = href.slice(1);
  if (href.startsWith("?")) go(rest);
  else if (byId(rest).popover) {
    byId(rest).showPopover();
    byId(rest).querySelector("a")?.focus();
  }
});

// Any press pauses at once: if the next action replaced the page under it, its click would be lost.
let hasPressPaused = false;
for (const [down, up] of [
  ["pointerdown", "pointerup"],
  ["keydown", "keyup"],
]) {
  addEventListener(down, () => {
    hasPressPaused ||= playback !== null;
    pause();
  });
  addEventListener(up, () =>
    setTimeout(() => {
      hasPressPaused = false;
    }),
  );
}

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element) || target.id !== "play") return;
  if (playback || hasPressPaused) pause();
  else play();
});

scrollView();
labelPlay();

addEventListener("popstate", () => go(location.search.slice(1), false));

addEventListener("keydown", (event) => {
  const typing = "input:not([type=range]), select, textarea, .run, .wide, .card";
  if (event.target instanceof Element && event.target.closest(typing)) return;
  const selector = `[aria-keyshortcuts="${CSS.escape(event.key)}"]`;
  if (event.ctrlKey || event.metaKey || event.altKey || !document.querySelector(selector)) return;
  event.preventDefault();
  if (hasPressPaused && document.querySelector(selector)?.id === "play") return;
  inTurn(async () => {
    const target = document.querySelector(selector);
    if (target instanceof HTMLButtonElement && target.form && target.type === "submit") {
      if (!target.disabled) await show(queryOf(target.form, target), true);
    } else if (target instanceof HTMLElement) {
      target.focus();
      target.click();
    }
  });
});
