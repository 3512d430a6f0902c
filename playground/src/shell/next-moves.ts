// The buttons with which a visitor builds a run: one for each broadcast, and one for each proposer.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { Flag } from "../engine/core.gen";
import type { Arrow } from "../engine/layout";
import { condition } from "../model/navigation";
import { listOf } from "../model/reasons";
import { icon } from "../ui/icons";
import { openMessageList } from "./menu";
import { addStep, deliver, enqueue, isBuilding, isOpenEnded } from "./moves";
import { requestVerb, suggestedValue } from "./run-forms";

/** Older broadcasts have no button, but their messages can still be clicked. */
const MAX_BROADCASTS = 4;

export function nextMoves(app: App): TemplateResult {
  const { trace } = app.run.state;
  const list = (name: string) =>
    html`<button class="jump" aria-haspopup="menu"
      @click=${() => openMessageList(app)}>${name}</button>`;
  const hint = (content: unknown) =>
    html`<p class="invitation">${icon("hand")}<span>${content}</span></p>`;
  if (!isBuilding(app)) {
    const resume = html`<button class="jump"
      @click=${() => app.go(trace.count)}>Continue from the end</button>`;
    return hint(html`Click a message to deliver, delay or drop it, or a node to crash it.
      ${list("List the messages")} ${isOpenEnded(app) ? resume : nothing}`);
  }
  const groups = broadcasts(app);
  return html`<div class="next-moves" role="group" aria-label="Next steps">
      ${groups.slice(0, MAX_BROADCASTS).map((group) => deliveryButton(app, group))}
      ${proposalButtons(app)}
    </div>
    ${hint(
      groups.length
        ? html`Click a message to deliver only that one, or a node to crash it.
        ${list("Delay or drop a message")}`
        : "Start a ballot with a button, or click a proposer to choose its value.",
    )}`;
}

/** Groups the messages in flight into broadcasts and the replies to them, the newest first. */
function broadcasts(app: App): Arrow[][] {
  const { layout, trace } = app.run.state;
  const groups = new Map<string, Arrow[]>();
  for (let i = 0; layout && i < layout.arrowCount; i++) {
    const arrow = layout.arrow(i);
    if (arrow.end >= 0 || condition(trace, trace.count, arrow.to) === "paused") continue;
    const { send, flags } = arrow;
    const key = [
      trace.type(send),
      trace.ballot(send),
      trace.slot(send),
      flags & (Flag.Held | Flag.Copy),
    ].join();
    groups.set(key, [...(groups.get(key) ?? []), arrow]);
  }
  const isHeld = (group: Arrow[]) => group[0]!.flags & Flag.Held;
  return [...groups.values()].reverse().sort((a, b) => isHeld(a) - isHeld(b));
}

function deliveryButton(app: App, group: Arrow[]): TemplateResult {
  const narrator = app.run.narrator!;
  const labels = new Set(group.map((a) => narrator.label(a.send)));
  const [first = ""] = labels;
  const names = (end: "from" | "to") => listOf(new Set(group.map((a) => narrator.node(a[end]))));
  const messages = group.map((a) => narrator.trace.message(a.send));
  return html`<button class="act delivery" @click=${() => deliver(app, messages)}>
    Deliver ${group[0]!.flags & Flag.Held ? "the delayed" : ""}
    <b>${labels.size > 1 ? first.replace(/\(.*/, "") : first}</b>
    from ${names("from")} to ${names("to")}
  </button>`;
}

function proposalButtons(app: App): unknown[] {
  const { describe, trace } = app.run.state;
  return describe!.nodes.map(({ name }, n) => {
    if (requestVerb(describe!, n) !== "proposes" || condition(trace, trace.count, n) !== "up")
      return nothing;
    const step = `${name} proposes ${suggestedValue(app, n)}`;
    return html`<button class="act" @click=${() => propose(app, step)}>${step}</button>`;
  });
}

function propose(app: App, step: string): void {
  addStep(app, step);
  // The keyboard continues with the new broadcast, so that Enter alone completes the ballot.
  enqueue(app, async () => {
    await new Promise(requestAnimationFrame);
    document
      .querySelector<HTMLElement>(".next-moves:focus-within .delivery")
      ?.focus({ preventScroll: true });
  });
}
