// The ballot table has a row for each ballot and a column for each voting node. It shows the
// promises, the accepted values and the earlier votes that each promise reported, from which you
// can see why a chosen value cannot change.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { Kind, NO_NUMBER } from "../engine/core.gen";
import { EventIndex } from "../model/event-index";
import type { Trace } from "../model/trace";

/** One node's part in one ballot. `promised` and `accepted` are event indexes, or -1. */
interface Vote {
  promised: number;
  /** The vote that the node's promise reported: its last accepted ballot and value. */
  told: string;
  accepted: number;
  value: string;
}

interface Ballot {
  number: number;
  votes: Map<number, Vote>;
  /** The value that the ballot's leader proposes, or "" if it has not proposed one yet. */
  proposes: string;
  /** The value that a quorum has accepted; "" if none has. */
  chosen: string;
}

/** How many of the latest ballots are shown. */
const MOST = 24;

/** How many slots the menu offers on each side of the selected one, and across the whole log. */
const NEARBY = 20;

const accepts = new EventIndex((trace, i) =>
  trace.kind(i) === Kind.Accept ? slotAt(trace, i) : undefined,
);
/** The events that carry a ballot, by the slot to which they apply. */
const bySlot = new EventIndex((trace, i) => {
  if (trace.ballot(i) === NO_NUMBER) return undefined;
  return trace.kind(i) === Kind.Promise ? "all" : slotAt(trace, i);
});

const NO_VOTE: Vote = { promised: -1, told: "", accepted: -1, value: "" };

/** Returns the slots in which a value was accepted, or [0] if the protocol has no log. */
export function slotsOf(trace: Trace, position: number): number[] {
  const slots = accepts.keys(trace, position);
  return slots.length ? slots.sort((a, b) => a - b) : [0];
}

/** Returns the slot of event i, or 0 if the protocol has no log. */
export function slotAt(trace: Trace, i: number): number {
  const slot = trace.slot(i);
  return slot === NO_NUMBER ? 0 : slot;
}

/** Returns the ballots of one slot after `position` events. A promise applies to all slots. */
export function ballotsOf(trace: Trace, position: number, slot: number): Ballot[] {
  const ballots = new Map<number, Ballot>();
  const row = (number: number): Ballot => {
    const known = ballots.get(number);
    if (known) return known;
    const made = { number, votes: new Map<number, Vote>(), proposes: "", chosen: "" };
    ballots.set(number, made);
    return made;
  };
  const vote = (i: number, patch: Partial<Vote>): void => {
    const { votes } = row(trace.ballot(i));
    votes.set(trace.node(i), { ...(votes.get(trace.node(i)) ?? NO_VOTE), ...patch });
  };
  const events = bySlot.find(trace, "all", position).concat(bySlot.find(trace, slot, position));
  for (const i of events.sort((a, b) => a - b)) {
    const kind = trace.kind(i);
    if (kind === Kind.Promise) vote(i, { promised: i });
    else if (kind === Kind.Accept) {
      vote(i, { accepted: i, value: trace.value(i) });
      const b = row(trace.ballot(i));
      b.proposes = trace.value(i);
      if (trace.note(i) === "chosen") b.chosen = trace.value(i);
    } else if (kind === Kind.Send && trace.vBallot(i) === NO_NUMBER) {
      const asked = ballots.get(trace.ballot(i));
      if (asked) asked.proposes ||= trace.value(i);
    } else if (kind === Kind.Send && trace.vValue(i)) {
      const promised = ballots.get(trace.ballot(i))?.votes.get(trace.node(i))?.promised ?? -1;
      if (promised >= 0) vote(i, { told: `${trace.vBallot(i)}: ${trace.vValue(i)}` });
    }
  }
  return [...ballots.values()].sort((a, b) => a.number - b.number);
}

export function ballotBoard(app: App): TemplateResult {
  const { trace, position, describe } = app.run.state;
  const slots = slotsOf(trace, position);
  const wanted = app.store.state.slot;
  const slot = slots.includes(wanted) ? wanted : slots.at(-1)!;
  const all = visible(app, ballotsOf(trace, position, slot));
  const ballots = all.slice(-MOST);
  const voters = app.run.visible.filter((n) => ballots.some((b) => b.votes.has(n)));
  if (!ballots.length)
    return app.lessons.hidden.length
      ? html`<p class="quiet">You know of no promise or vote yet.</p>`
      : html`<p class="quiet">No ballot has started yet.</p>`;
  const names = describe!.nodes;
  return html`${slots.length > 1 ? picker(app, slots, slot) : nothing}
    ${
      all.length > MOST
        ? html`<p class="quiet">Showing the last ${MOST} of ${all.length} ballots.</p>`
        : nothing
    }
    <div class="scroll" tabindex="0" role="region" aria-label="Ballots">
      <table class="state ballots">
        <thead>
          <tr>
            <th scope="col">ballot</th>
            ${voters.map((n) => html`<th scope="col">${names[n]!.name}</th>`)}
            <th scope="col">proposed</th>
          </tr>
        </thead>
        <tbody>
          ${ballots.map(
            (b) =>
              html`<tr class=${b.chosen ? "chosen" : ""}>
                <th scope="row">${b.number}</th>
                ${voters.map((n) => cell(app, b.votes.get(n) ?? NO_VOTE, b.chosen))}
                <td>
                  ${b.proposes}${b.chosen ? html` <small>chosen by a quorum</small>` : nothing}
                </td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>`;
}

/** Omits the votes of the nodes that a lesson conceals, and anything that would reveal them. */
function visible(app: App, ballots: Ballot[]): Ballot[] {
  const { hidden } = app.lessons;
  if (!hidden.length) return ballots;
  const { nodes } = app.run.state.describe!;
  return ballots.flatMap(({ number, votes: all }) => {
    const votes = new Map([...all].filter(([n]) => !hidden.includes(nodes[n]!.name)));
    const proposes = [...votes.values()].find((vote) => vote.value)?.value ?? "";
    return votes.size ? [{ number, votes, proposes, chosen: "" }] : [];
  });
}

function cell(app: App, vote: Vote, chosen: string): TemplateResult {
  const { position } = app.run.state;
  const { accepted, promised, value, told } = vote;
  const event = accepted >= 0 ? accepted : promised;
  if (event < 0) return html`<td></td>`;
  const fresh = event === position - 1 ? " fresh" : "";
  const kind = accepted < 0 ? "promised" : value === chosen ? "accepted quorum" : "accepted";
  return html`<td class="${kind}${fresh}">
    <button class="jump" @click=${() => app.go(event + 1)}>
      ${accepted < 0 ? "promised" : value}
    </button>
    ${told ? html`<small>reported ${told}</small>` : nothing}
  </td>`;
}

function picker(app: App, slots: number[], slot: number): TemplateResult {
  const choose = (e: Event): void =>
    app.store.set({ slot: Number((e.target as HTMLSelectElement).value) });
  // A long log has thousands of slots, which would take longer to render than a frame lasts.
  const selected = slots.indexOf(slot);
  const stride = Math.ceil(slots.length / NEARBY);
  const offered = slots.filter(
    (_, i) => Math.abs(i - selected) <= NEARBY || i % stride === 0 || i === slots.length - 1,
  );
  return html`<label class="picker"
    ><span>Slot</span
    ><select aria-label="Slot" @change=${choose}>
      ${offered.map((s) => html`<option value=${s} .selected=${s === slot}>${s}</option>`)}
    </select></label
  >`;
}
