// The article's only script. It makes a figure live by covering it with a frame that shows its
// lesson, so the text never moves, and the core is fetched only on request.

import { applyTheme, otherTheme, savedTheme } from "../diagram/theme";
import { FIGURE_CLOSED, FIGURE_READY, FRAME_PREFIX } from "../state/figure-frame";

let theme = savedTheme();
applyTheme(theme);
document.documentElement.classList.add("scripted");

/** A download that takes longer than this may have failed, which the article cannot always see. */
const PATIENCE_MS = 20_000;
const LOADING = "Loading…";

let live: HTMLIFrameElement | undefined;

/** Turns the live figure back into a still, with a remark beside its button. */
function stop(remark = ""): void {
  if (!live) return;
  const figure = live.closest("figure")!;
  figure.classList.remove("live");
  figure.querySelector(".loading")!.textContent = remark;
  live.remove();
  live = undefined;
}

function start(figure: HTMLElement, link: HTMLAnchorElement): void {
  const name = FRAME_PREFIX + link.dataset.start;
  const status = figure.querySelector(".loading")!;
  // An impatient second touch must not restart the download.
  if (live?.name === name && status.textContent === LOADING) return;
  stop();
  const frame = document.createElement("iframe");
  frame.name = name;
  frame.title = `Live figure: ${figure.closest("section")!.querySelector("h2")!.textContent}`;
  frame.src = link.href;
  frame.inert = true;
  frame.addEventListener("load", () => {
    // A frame has no error event. After a failure, it holds the browser's or the server's page.
    if (!frame.contentDocument?.querySelector("#stage")) stop("Loading failed. Try again.");
  });
  frame.addEventListener(FIGURE_READY, () => {
    const hadFocus = document.activeElement === link;
    figure.classList.add("live");
    status.textContent = "";
    frame.inert = false;
    if (hadFocus) frame.focus({ preventScroll: true });
  });
  frame.addEventListener(FIGURE_CLOSED, () => {
    stop();
    link.focus({ preventScroll: true });
  });
  status.textContent = LOADING;
  setTimeout(() => {
    if (live === frame && frame.inert) status.textContent = "Slow. Wait, or try again.";
  }, PATIENCE_MS);
  figure.prepend(frame);
  live = frame;
}

function switchTheme(): void {
  theme = otherTheme(theme);
  applyTheme(theme);
  live?.contentDocument?.documentElement.setAttribute("data-theme", theme);
}

const answers = (): HTMLDetailsElement[] => [...document.querySelectorAll("details")];

document.addEventListener("click", (event) => {
  const target = event.target as HTMLElement;
  if (target.id === "theme") switchTheme();
  if (target.id === "unfold")
    for (const answer of answers()) answer.open = (target as HTMLInputElement).checked;
  // With a modifier, a link opens its lesson in a new tab or window as usual.
  if (event.ctrlKey || event.metaKey || event.shiftKey) return;
  if (target.matches(".watch")) {
    event.preventDefault();
    const figure = target.closest("section")!.querySelector<HTMLElement>("figure.result")!;
    start(figure, target as HTMLAnchorElement);
    figure.scrollIntoView({ block: "nearest" });
  } else if (target.closest(".still, .run")) {
    event.preventDefault();
    const figure = target.closest("figure")!;
    start(figure, figure.querySelector(".run")!);
  }
});

// Paper cannot be unfolded. The style sheet does the same, but only in recent browsers.
addEventListener("beforeprint", () => {
  const folded = answers().filter((answer) => !answer.open);
  const setOpen = (open: boolean): void => {
    for (const answer of folded) answer.open = open;
  };
  setOpen(true);
  addEventListener("afterprint", () => setOpen(false), { once: true });
});
