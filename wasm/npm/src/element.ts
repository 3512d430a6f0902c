// The <synod-run> element, which shows one run in any web page. It uses constructed style sheets,
// which a strict content security policy allows. Text from the scenario is either inserted as text
// nodes or escaped by the core.

import type * as api from "@synodlab/synod";
import { reason } from "./error";
import { draw, type Picture } from "./picture";

const NAME = "synod-run";
/** Below this element width, the diagram is drawn vertically. */
const NARROW_PX = 560;
/** The width that a vertical diagram needs for its time labels, margin, border and scroll bar. */
const SIDES_PX = 104;

// These colors match those of the diagram.
const STYLE = `
:host { display: block; width: 100%; contain: inline-size; color-scheme: light dark }
:host([hidden]) { display: none }
:host([theme=light]) { color-scheme: light }
:host([theme=dark]) { color-scheme: dark }
figure {
  margin: 0; overflow: hidden; overflow-wrap: anywhere; text-align: left; direction: ltr;
  font: 14px/1.45 system-ui, sans-serif;
  color: light-dark(#1d2026, #eceef2); background: light-dark(#fff, #14161b);
  border: 1px solid light-dark(#c3c8d0, #3d434e); border-radius: 8px;
}
p { margin: 0; color: light-dark(#5d6470, #a3aab6) }
a { color: light-dark(#0072b2, #4aa8e8) }
svg { display: block }
[part=title] { font-size: 16px; font-weight: 600; color: inherit }
[part=title], [part=about] { white-space: pre-wrap }
[part=caption], [part=result], [part=error], [part=loading] { padding: 12px 20px }
[part=diagram] { overflow: auto; max-height: 64rem; outline-offset: -2px }
[part=result] { border-top: inherit }
[part=violation], [part=error] { color: light-dark(#c4122f, #ff6b7d); white-space: pre-wrap }
`;

function part(tag: string, name: string, ...children: (Node | string)[]): HTMLElement {
  const element = document.createElement(tag);
  element.setAttribute("part", name);
  element.append(...children);
  return element;
}

function result({ verdict, link, describe }: Picture): HTMLElement {
  const broken = verdict.checks.filter((c) => c.status === "breaks");
  const summary = part("p", "summary", `${verdict.protocol} · ${verdict.events} events`);
  if (describe.code) {
    const label = document.createElement("span");
    label.textContent = describe.code.label;
    label.title = describe.code.explanation;
    summary.append(" · ", label);
  }
  if (!broken.length) summary.append(" · no violation in this run");
  if (verdict.explorations.length) summary.append(" · the search was not run here");
  if (!link.startsWith("#")) {
    const anchor = part("a", "link", "Open in the playground");
    anchor.setAttribute("href", link);
    summary.append(" · ", anchor);
  }
  const violations = broken.map((c) => part("p", "violation", `${c.name} breaks: ${c.detail}`));
  return part("div", "result", ...violations, summary);
}

/** Returns the children of the figure element, and the style sheet of the diagram. */
function contents(picture: Picture): [HTMLElement[], string] {
  const { title, about } = picture.describe;
  const caption = part("figcaption", "caption", part("p", "title", title || "A run of Synod"));
  caption.append(part("p", "about", about.join(" ")));
  const [before, style, after] = picture.svg.split(/<\/?style>/);
  const parsed = new DOMParser().parseFromString(`${before}${after}`, "image/svg+xml");
  const diagram = part("div", "diagram", parsed.documentElement);
  diagram.tabIndex = 0; // lets the keyboard scroll the diagram
  diagram.role = "group";
  diagram.ariaLabel = "Space-time diagram";
  return [[caption, diagram, result(picture)], style!];
}

/**
 * Registers the element, unless the runtime has no DOM or another copy of the package has already
 * registered it.
 */
export function defineElement(): void {
  if (!globalThis.customElements || customElements.get(NAME)) return;

  class SynodRun extends HTMLElement {
    static observedAttributes = ["src", "case", "theme", "words", "detail", "playground"];

    #figure = part("figure", "figure");
    #sheet = new CSSStyleSheet();
    #resized = new ResizeObserver(() => void this.#show());
    #edited = new MutationObserver(() => void this.#show());
    /**
     * The inputs of the most recently requested diagram, as JSON. It is used to skip redundant and
     * outdated drawings.
     */
    #wanted = "";

    constructor() {
      super();
      const root = this.attachShadow({ mode: "open" });
      root.adoptedStyleSheets = [this.#sheet];
      root.append(this.#figure);
      this.#fill([part("p", "loading", "Loading the run…")]);
    }

    get src(): string {
      return this.getAttribute("src") ?? "";
    }

    set src(link: string) {
      this.setAttribute("src", link);
    }

    connectedCallback(): void {
      // If src was assigned before the element was defined, that own property shadows the setter.
      if (Object.hasOwn(this, "src")) {
        const { src } = this;
        Reflect.deleteProperty(this, "src");
        this.src = src;
      }
      this.#resized.observe(this);
      this.#edited.observe(this, { childList: true, characterData: true, subtree: true });
      void this.#show();
    }

    disconnectedCallback(): void {
      this.#resized.disconnect();
      this.#edited.disconnect();
    }

    attributeChangedCallback(): void {
      void this.#show();
    }

    #fill(children: HTMLElement[], style = ""): void {
      this.#sheet.replaceSync(STYLE + style);
      this.#figure.replaceChildren(...children);
    }

    async #show(): Promise<void> {
      // Wait for a microtask, so that several attribute changes in a row cause only one drawing.
      await Promise.resolve();
      if (!this.isConnected) return;
      const source = this.src || this.textContent || "";
      // Round the width down to 20 pixels, so that resizing the window does not redraw for every
      // pixel.
      const width = Math.min(Math.floor(this.clientWidth / 20) * 20 || NARROW_PX, NARROW_PX);
      const attribute = (name: string) => this.getAttribute(name) ?? undefined;
      const options = {
        case: attribute("case"),
        theme: attribute("theme"),
        words: attribute("words"),
        detail: attribute("detail"),
        publicUrl: attribute("playground") ?? this.src.match(/^https?:\/\/[^\s#]+(?=#)/)?.[0],
        vertical: width < NARROW_PX,
        heading: false,
      } as api.SvgOptions;
      const wanted = JSON.stringify([source, options, width]);
      if (wanted === this.#wanted) return;
      this.#wanted = wanted;
      const fit = (nodes: number) => Math.max(40, Math.floor((width - SIDES_PX) / nodes));
      try {
        if (!source.trim()) throw new Error("the element needs a src or a scenario as its text");
        const picture = await draw(source, options, options.vertical ? fit : undefined);
        if (wanted !== this.#wanted) return;
        this.#fill(...contents(picture));
        this.dispatchEvent(new Event("load"));
      } catch (error) {
        if (wanted !== this.#wanted) return;
        const notice = part("p", "error", `This run cannot be shown: ${reason(error)}`);
        notice.role = "alert";
        this.#fill([notice]);
        this.dispatchEvent(new ErrorEvent("error", { error, message: reason(error) }));
      }
    }
  }
  customElements.define(NAME, SynodRun);
}
