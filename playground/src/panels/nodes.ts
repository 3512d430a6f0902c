// The "Nodes" button: its popover adds nodes to the scenario, and hides them from the views.

import { html, nothing, type TemplateResult } from "lit-html";
import { live } from "lit-html/directives/live.js";
import type { App } from "../app";
import { PHONE_WIDTH } from "../diagram/diagram";
import type { Cores } from "../engine/cores";
import { isMove, statementsOf } from "../engine/statements";
import { addableRoles, addNode } from "../model/add-node";
import { isSearchAlone } from "./search-results";

const REFUSAL_MS = 10_000;
/** The minimum distance between the popover and the edge of the window. */
const EDGE = 8;
const MIN_HEIGHT = 280;

export function nodesButton(app: App, cores: Cores): TemplateResult | typeof nothing {
  const { describe, hidden } = app.run.state;
  if (!describe) return nothing;
  const isLast = (n: number): boolean => app.run.visible.join() === String(n);
  const boxes = describe.nodes.map(
    ({ name, roles }, n) =>
      html`<label class="check"
        ><input
          type="checkbox"
          .checked=${live(!hidden.includes(n))}
          ?disabled=${isLast(n)}
          @change=${() => app.run.toggleHidden(n)}
        /><b translate="no">${name}</b> <span class="quiet">${roles.join(", ")}</span></label
      >`,
  );
  return html`<button class="act" popovertarget="node-menu" title="Add or hide nodes">Nodes</button>
    <div id="node-menu" popover role="group" aria-label="Nodes" @beforetoggle=${placePopover}>
      <h2>Add to the scenario</h2>
      <div class="actions">
        ${addableRoles(describe).map(
          (role) =>
            html`<button class="act" @click=${(e: Event) => add(app, cores, role, e)}>
              Add ${role}
            </button>`,
        )}
      </div>
      ${isSearchAlone(app) ? nothing : html`<h2>Show in the diagram and tables</h2>${boxes}`}
    </div>`;
}

/** Puts a popover below its button, inside the window. */
export function placePopover(e: ToggleEvent): void {
  const popover = e.currentTarget as HTMLElement;
  const { left, bottom } = popover.previousElementSibling!.getBoundingClientRect();
  const width = Number.parseFloat(getComputedStyle(popover).width);
  popover.style.left = `${Math.max(EDGE, Math.min(left, innerWidth - width - EDGE))}px`;
  // On a phone the button may be too low for the popover to fit below it.
  const top = Math.max(EDGE, Math.min(bottom + 4, innerHeight - MIN_HEIGHT));
  popover.style.top = `${top}px`;
  popover.style.maxHeight = `${innerHeight - top - EDGE}px`;
}

/** Nodes are added one at a time, so that two quick clicks add two nodes. */
let adding = Promise.resolve();

function add(app: App, cores: Cores, role: string, click: Event): void {
  // On a phone the popover would cover the toast that reports the result.
  if (innerWidth <= PHONE_WIDTH)
    (click.target as Element).closest<HTMLElement>("[popover]")?.hidePopover();
  adding = adding
    .then(() => tryToAdd(app, cores, role))
    .catch((error: Error) => {
      const reason = error.message.replaceAll("`", "");
      app.session.toast(`Cannot add another ${role}: ${reason}.`, REFUSAL_MS);
    });
}

async function tryToAdd(app: App, cores: Cores, role: string): Promise<void> {
  const { session } = app;
  await session.runTyped();
  const { text: before, parsed, describe, case: chosen, run, control } = session.run.state;
  if (!parsed?.ok || !describe) throw new Error("fix the errors in the scenario first");
  const { text, name } = addNode(parsed.canonical, chosen, role, describe.nodes);
  // Only the protocol knows how many nodes it allows. Try the new scenario in a separate core, so
  // that a rejection leaves the current run unchanged.
  const trial = cores.create(() => undefined);
  const { errors } = await trial
    .open({ text, case: chosen, run, control }, { width: 0, flags: 0 }, false)
    .finally(() => trial.close());
  if (errors[0]) throw new Error(errors[0].text);
  if (session.text !== before) throw new Error("the scenario changed in the meantime");
  const caveat = statementsOf(text).some(isMove)
    ? " Steps that start with “at event” may now happen at a different moment."
    : "";
  await session.rewrite(text, `${role} ${name}`, `Added ${role} ${name}.${caveat}`);
}
