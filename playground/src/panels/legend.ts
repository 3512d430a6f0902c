// The legend explains the colors, lines and glyphs in the visible part of the diagram. It draws the
// same glyphs as the diagram.

import { html, nothing, type SVGTemplateResult, svg, type TemplateResult } from "lit-html";
import type { App } from "../app";
import {
  type Delivery,
  deliveryParts,
  type GlyphPart,
  headParts,
  markParts,
} from "../diagram/glyphs";
import { DASHES, DENSE } from "../diagram/paint";
import { arrowEnd, extent, type Scene, timeAt } from "../diagram/scene";
import { type Dash, Flag, type Head, Mark } from "../engine/core.gen";
import type { Arrow } from "../engine/layout";
import { hasAccount } from "../model/trace-account";

const DELIVERY_NAMES: Record<Delivery, string> = {
  flying: "in flight",
  held: "held",
  lost: "lost",
  corrupt: "corrupted",
};
const SKIPPED_TIME: GlyphPart[] = [["thin", "M-9 0H9M-4 4L0-4M0 4L4-4"]];

/** The most message names that the legend lists for one style of arrow. */
const NAMES = 3;

/**
 * The legend's text for each event symbol. The texts use verbs, to distinguish an event from a
 * message of the same name.
 */
const MARK_NAMES: Record<Mark, string> = {
  [Mark.NoMark]: "",
  [Mark.Note]: "",
  [Mark.Promise]: "promises",
  [Mark.Accept]: "accepts",
  [Mark.Chosen]: "learns the value",
  [Mark.Execute]: "executes",
  [Mark.Reply]: "gets its result",
  [Mark.Lead]: "leads",
  [Mark.StepDown]: "steps down",
  [Mark.Timer]: "timer fires",
  [Mark.Write]: "writes to disk",
  [Mark.Sync]: "write is durable",
  [Mark.Crash]: "crashes",
  [Mark.Restart]: "restarts",
  [Mark.Configure]: "membership changes",
  [Mark.Violation]: "violation",
  [Mark.Proposes]: "proposes",
  [Mark.Refuses]: "rejects",
  [Mark.Suspects]: "suspects",
  [Mark.Trusts]: "trusts",
  [Mark.Waits]: "waits",
  [Mark.Commits]: "commits",
  [Mark.Aborts]: "aborts",
  [Mark.Alarm]: "raises an alarm",
};

export function legend(app: App, scene: Scene): TemplateResult {
  const { layout, view } = scene;
  const [from, to] = [timeAt(view, view.gutter), timeAt(view, view.gutter + extent(view))];
  const inSight = (x: number) => from <= x && x <= to;
  const arrows = collect((add) => layout.arrowsWithin(from, to, add))
    .map((i) => layout.arrow(i))
    .filter((a) => arrowEnd(scene, a) >= from);
  const marks = collect((add) => layout.marksWithin(from, to, add)).map((i) => layout.mark(i));
  const kinds = [...new Set(marks.map((m) => m.kind))].filter((kind) => MARK_NAMES[kind]);
  const deliveries = new Set(arrows.flatMap((a) => deliveriesOf(a, scene, inSight)));
  const skips = layout.folds.some((fold) => inSight(fold.x));
  const names = { ...DELIVERY_NAMES };
  if (arrows.some((a) => a.isStub)) names.flying = "in flight, or arrival not recorded";
  const markNames = { ...MARK_NAMES };
  if (hasAccount(app.run.state.trace)) markNames[Mark.Crash] = "recording ends";
  return html`<ul class="key" aria-label="Legend">
    ${owners(app, arrows)} ${styles(arrows)}
    ${(Object.keys(DELIVERY_NAMES) as Delivery[])
      .filter((delivery) => deliveries.has(delivery))
      .map((delivery) => html`<li>${onArrow(deliveryParts(delivery))}${names[delivery]}</li>`)}
    ${kinds.sort((a, b) => a - b).map((m) => html`<li>${glyph(markParts(m))}${markNames[m]}</li>`)}
    ${skips ? html`<li>${glyph(SKIPPED_TIME)}time skipped</li>` : nothing}
  </ul>`;
}

/** Returns the indexes that `search` finds, or none if they are too many to be drawn one by one. */
function collect(search: (add: (i: number) => void) => void): number[] {
  const found: number[] = [];
  search((i) => void found.push(i));
  return found.length > DENSE ? [] : found;
}

/** Returns the visible glyphs of a message: one at the playhead, and one at its end. */
function deliveriesOf(a: Arrow, scene: Scene, inSight: (x: number) => boolean): Delivery[] {
  if (a.flags & Flag.Self) return [];
  const deliveries: Delivery[] = [];
  const inFlight = a.send < scene.position && (a.end < 0 || a.end >= scene.position);
  if (inFlight && inSight(a.isStub ? a.x2 : scene.playhead))
    deliveries.push(a.flags & Flag.Held ? "held" : "flying");
  if (a.flags & (Flag.Lost | Flag.Corrupt) && inSight(a.x2))
    deliveries.push(a.lost ? "lost" : "corrupt");
  return deliveries;
}

/** Lists the nodes whose ballots or commands give the arrows their colors. */
function owners(app: App, arrows: Arrow[]): unknown[] {
  if (app.run.state.layout?.coloursValues) return [html`<li>colors show the values</li>`];
  const hues = new Map(arrows.map((a) => [a.owner, a.hue]));
  return app.run.state.describe!.nodes.map(({ name }, n) =>
    hues.get(n) ? html`<li><i class="hue${hues.get(n)}"></i>started by ${name}</li>` : nothing,
  );
}

/** Lists the styles of the arrows, each with the names of its messages. */
function styles(arrows: Arrow[]): TemplateResult[] {
  const found = new Map<string, { dash: Dash; head: Head; names: Set<string> }>();
  for (const { dash, head, label } of arrows) {
    if (!label) continue;
    const style = found.get(`${dash} ${head}`) ?? { dash, head, names: new Set() };
    found.set(`${dash} ${head}`, style);
    if (style.names.size < NAMES) style.names.add(label.replace(/\(.*/, ""));
  }
  return [...found.values()].map(
    ({ dash, head, names }) => html`<li>${line(dash, head)}${[...names].join(", ")}</li>`,
  );
}

function glyph(parts: GlyphPart[]): TemplateResult {
  return html`<svg viewBox="-10 -10 20 20" width="18" height="18" aria-hidden="true">
    ${drawn(parts)}
  </svg>`;
}

/**
 * Draws a glyph at the tip of a line, so that it is not mistaken for the similar symbol of an event
 * on a lifeline.
 */
function onArrow(parts: GlyphPart[]): TemplateResult {
  return html`<svg viewBox="-20 -10 28 20" width="26" height="18" aria-hidden="true">
    <path class="part" d="M-20 0H0" />${drawn(parts)}
  </svg>`;
}

function line(dash: Dash, head: Head): TemplateResult {
  return html`<svg viewBox="0 -8 36 16" width="36" height="16" aria-hidden="true">
    <path
      d="M0 0H26"
      fill="none"
      stroke="currentColor"
      stroke-width="1.4"
      stroke-dasharray=${DASHES[dash].join(" ") || nothing}
    />
    <g transform="translate(34 0)">${drawn(headParts(head))}</g>
  </svg>`;
}

function drawn(parts: GlyphPart[]): SVGTemplateResult[] {
  return parts.map(([part, path]) => svg`<path class=${`part ${part}`} d=${path}></path>`);
}
