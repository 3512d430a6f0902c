// Why something is as it is: what led to an event stays, the rest of the picture fades, and the way
// there is told in sentences. A command is followed in the same manner.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { time, withFullStop } from "../model/narration";
import type { Trace } from "../model/trace";

/** How many sentences tell the way to an event. */
const TOLD = 12;

/**
 * What events follow from: the event that each names as its cause, and what became of a message
 * before it arrived.
 */
export function past(trace: Trace, from: number[]): Set<number> {
  const found = new Set<number>();
  const sent = new Map<number, number>();
  const last = Math.max(-1, ...from);
  for (let i = 0; i <= last && i < trace.count; i++) {
    const message = trace.message(i);
    if (message && !sent.has(message)) sent.set(message, i);
  }
  const left = [...from];
  for (let i = left.pop(); i !== undefined; i = left.pop()) {
    if (i < 0 || found.has(i)) continue;
    found.add(i);
    left.push(trace.cause(i), sent.get(trace.message(i)) ?? -1);
  }
  return found;
}

/** The events in which a value is proposed, carried, accepted, chosen or executed. */
export function following(trace: Trace, value: string): Set<number> {
  const found = new Set<number>();
  for (let i = 0; i < trace.count; i++)
    if (trace.value(i) === value || trace.vValue(i) === value) found.add(i);
  return found;
}

/** Asks why some events happened. */
export function ask(app: App, title: string, events: number[]): void {
  app.run.set({ focus: { title, events: past(app.run.state.trace, events) } });
  app.show("inspect");
}

export function follow(app: App, value: string): void {
  const events = following(app.run.state.trace, value);
  app.run.set({ focus: { title: `Following ${value}`, events } });
}

/** Asks why the event shown happened, where something led to it. */
export function whyButton(app: App, event: number): TemplateResult | typeof nothing {
  const { trace, focus } = app.run.state;
  if (focus || trace.cause(event) < 0) return nothing;
  const press = (): void => ask(app, `Why event ${event + 1}?`, [event]);
  return html`<button class="jump why" title="Show only what led to this" @click=${press}>
    Why?
  </button>`;
}

/** What the picture is reduced to, told in sentences. */
export function focused(app: App): TemplateResult | typeof nothing {
  const { focus, trace, position } = app.run.state;
  const { speech } = app.run;
  if (!focus || !speech) return nothing;
  const events = [...focus.events].sort((a, b) => a - b);
  const told = events.slice(-TOLD);
  return html`<section class="chosen focus">
    <h2>
      ${focus.title}<button
        class="jump right"
        @click=${() => app.run.set({ focus: undefined })}
      >
        Show everything
      </button>
    </h2>
    ${
      told.length < events.length
        ? html`<p class="quiet">The last ${told.length} of ${events.length} events:</p>`
        : nothing
    }
    <ol class="path">
      ${told.map(
        (i) =>
          html`<li aria-current=${i === position - 1 ? "step" : nothing}>
            <button class="jump" @click=${() => app.go(i + 1)}>${time(trace.at(i))}</button>
            <span>${withFullStop(speech.sentence(i))}</span>
          </li>`,
      )}
    </ol>
  </section>`;
}
