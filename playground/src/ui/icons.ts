// The page's icons, drawn with a uniform stroke width on a 16 by 16 grid.

import { html, svg, type TemplateResult } from "lit-html";

const shapes = {
  play: svg`<path d="M5 3.2v9.6l7.6-4.8z" fill="currentColor"/>`,
  pause: svg`<path d="M5 3.5v9M11 3.5v9" stroke-width="2.4"/>`,
  next: svg`<path d="M4.5 3.8v8.4L10.6 8z" fill="currentColor"/><path d="M12.2 3.8v8.4"/>`,
  back: svg`<path d="M11.5 3.8v8.4L5.4 8z" fill="currentColor"/><path d="M3.8 3.8v8.4"/>`,
  first: svg`<path d="M3.5 3.5v9M12.5 4L7.5 8l5 4"/>`,
  last: svg`<path d="M12.5 3.5v9M3.5 4l5 4-5 4"/>`,
  reverse: svg`<path d="M11 3.2v9.6L3.4 8z"/>`,
  undo: svg`<path d="M6 3.2L3 6.2l3 3M3.2 6.2h5.6a3.4 3.4 0 0 1 0 6.8H6.5"/>`,
  redo: svg`<path d="M10 3.2l3 3-3 3M12.8 6.2H7.2a3.4 3.4 0 0 0 0 6.8h2.3"/>`,
  link: svg`<path d="M6.7 9.3a2.6 2.6 0 0 0 3.7 0l2.3-2.3A2.6 2.6 0 0 0 9 3.3l-.8.8"/>
    <path d="M9.3 6.7a2.6 2.6 0 0 0-3.7 0L3.3 9A2.6 2.6 0 0 0 7 12.7l.8-.8"/>`,
  share: svg`<path d="M8 10V2.5M5.2 5L8 2.3 10.8 5M3 8.5v5h10v-5"/>`,
  theme: svg`<circle cx="8" cy="8" r="5.2"/>
    <path d="M8 2.8a5.2 5.2 0 0 1 0 10.4z" fill="currentColor"/>`,
  hand: svg`<path d="M6 8.6V3.4a1.1 1.1 0 0 1 2.2 0v3.4l3.6.8a1.4 1.4 0 0 1 1.1 1.6l-.5 2.6a2 2
    0 0 1-2 1.7H8.2a2.4 2.4 0 0 1-1.9-.9L3.6 9.3a1 1 0 0 1 1.5-1.3z"/>`,
  help: svg`<circle cx="8" cy="8" r="6"/>
    <path d="M6.3 6.3a1.8 1.8 0 1 1 2.6 1.8c-.6.3-.9.6-.9 1.3M8 11.4v.1"/>`,
  about: svg`<circle cx="8" cy="8" r="6"/><path d="M8 7.4v3.8M8 4.9v.1"/>`,
  close: svg`<path d="M4 4l8 8M12 4l-8 8"/>`,
  rename: svg`<path d="M3 13l.6-3L11 2.6 13.4 5 6 12.4zM9.4 4.2l2.4 2.4"/>`,
  down: svg`<path d="M4 6.2L8 10l4-3.8"/>`,
  code: svg`<path d="M2.5 2.5h4v4h-4zM9.5 2.5h4v4h-4zM2.5 9.5h4v4h-4z"/>
    <path d="M9.5 9.5H11V11M13.5 10v3.5H10"/>`,
  stage: svg`<path d="M1.8 3h12.4M3 3v7.5h10V3M8 10.5v1.3M5.4 14L8 11.8l2.6 2.2"/>`,
  full: svg`<path d="M3 6.2V3h3.2M9.8 3H13v3.2M13 9.8V13H9.8M6.2 13H3V9.8"/>`,
  holds: svg`<path d="M3.5 8.4l3 3 6-6.6" stroke-width="2"/>`,
  broken: svg`<path d="M4.2 4.2l7.6 7.6M11.8 4.2l-7.6 7.6" stroke-width="2"/>`,
  unknown: svg`<path d="M4 8h8"/>`,
  later: svg`<circle cx="8" cy="8" r="4.8" stroke-dasharray="2 2.2"/>`,
} as const;

export type Icon = keyof typeof shapes;

export function icon(name: Icon): TemplateResult {
  return html`<svg
    class="icon"
    viewBox="0 0 16 16"
    aria-hidden="true"
    focusable="false"
    fill="none"
    stroke="currentColor"
    stroke-width="1.5"
    stroke-linecap="round"
    stroke-linejoin="round"
  >
    ${shapes[name]}
  </svg>`;
}
