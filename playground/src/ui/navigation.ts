// The header, which is the same on every screen.

import { html, nothing, type TemplateResult } from "lit-html";
import { standalone } from "../engine/site";
import { hasClusterScreen, type Screen } from "../state/screens";
import { type Icon, icon } from "./icons";

interface Header {
  /** It is undefined in the Workbench, and on the page of a shared scenario. */
  screen: Screen | undefined;
  /** It is set if the library can open beside this screen. Otherwise a link leads there. */
  library?: { isOpen: boolean; toggle(): void } | undefined;
  /** The screen's own controls, after the links to the screens and before the common buttons. */
  left?: TemplateResult;
  right?: TemplateResult;
  toggleTheme(): void;
  /** It is undefined if the run has no link. */
  copyLink: (() => void) | undefined;
  share(button: HTMLElement): void;
}

export function pageHeader(h: Header): TemplateResult {
  const link = html`<button class="solid wide-only" @click=${h.copyLink}
    title="Copy a link that opens this run at this moment">${icon("link")}Copy link</button>`;
  return html`${logo()} ${screenLinks(h)} ${h.left}
    <div class="grow"></div>
    <button class="ghost about-button" aria-label="About" aria-haspopup="dialog" @click=${openAbout}>
      ${icon("about")}<span>About</span>
    </button>
    ${h.right} ${iconButton("theme", "Switch between light and dark", h.toggleTheme)}
    ${h.copyLink ? link : nothing}
    <button class="solid share" aria-label="Share" aria-haspopup="menu"
      title="Share a link, a web page, a clip or a picture"
      @click=${(e: Event) => h.share(e.currentTarget as HTMLElement)}>
      ${icon("share")}<span>Share</span>
    </button>`;
}

/** Renders a button of the header. `key` is its keyboard shortcut. */
export function iconButton(
  name: Icon,
  label: string,
  click: () => void,
  key = "",
): TemplateResult {
  return html`<button class="ghost square ${name}-button" aria-label=${label}
    title=${key ? `${label} (${key})` : label} @click=${click}>${icon(name)}</button>`;
}

export function openAbout(): void {
  import("./about")
    .then((about) => about.openAbout())
    .catch(() => alert("This part of the page could not be loaded. Check your connection."));
}

function screenLinks({ screen, library }: Header): TemplateResult {
  const link = (to: Screen, title: unknown) =>
    html`<a href="#${to}" aria-current=${to === screen ? "page" : nothing}>${title}</a>`;
  const cluster = link("cluster", html`<span class="wide-only">Your&nbsp;</span>cluster`);
  const libraryEntry = library
    ? html`<button class="library-button" aria-expanded=${library.isOpen}
        @click=${library.toggle}>Library</button>`
    : html`<a href="#library">Library</a>`;
  const article = standalone ? nothing : html`<a href="paxos.html">Article</a>`;
  // The last three entries are a menu on a phone. Elsewhere, the style sheet shows them in line.
  return html`<nav class="screens" aria-label="Screens">
    ${hasClusterScreen() ? cluster : nothing} ${link("play", "Play")} ${link("learn", "Learn")}
    ${link("new", html`New<span class="wide-only">&nbsp;run</span>`)}
    <button popovertarget="more-screens">Explore${icon("down")}</button>
    <div id="more-screens" popover
      @click=${(e: Event) => (e.currentTarget as HTMLElement).togglePopover(false)}>
      ${link("break", "Break a rule")} ${article} ${libraryEntry}
    </div>
  </nav>`;
}

/** Renders the logo as a link to the front page. */
function logo(): TemplateResult {
  return html`<a class="mark" href=${standalone ? "#play" : "./"} aria-label="Synod, start page">
    <svg class="logo" viewBox="0 0 20 20" aria-hidden="true" focusable="false">
      <path d="M4 4l6 6M16 4l-6 6M10 10v6" fill="none" stroke="currentColor" stroke-width="1.6" />
      <circle cx="4" cy="4" r="2.4" class="one" />
      <circle cx="16" cy="4" r="2.4" class="two" />
      <circle cx="10" cy="16.4" r="2.6" class="three" />
    </svg>
    <span>Synod</span>
  </a>`;
}
