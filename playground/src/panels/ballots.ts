// The ballot table has a row for each ballot and a column for each voting node. It shows the
// promises, the accepted values and the earlier votes that each promise reported, from which you
// can see why a chosen value cannot change.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Describe } from "../engine/abi";
import { Kind, NO_NUMBER, Note } from "../engine/core.gen";
import { EventIndex } from "../model/event-index";
import type { Trace } from "../model/trace";

/** One node's part in one ballot. `promised` is an event index, or -1. */
interface Vote {
  promised: number;
  /** The vote that the node's promise reported: its last accepted ballot and value. */
  reported: string;
  /** The values that the node accepted, each with its event. */
  accepted: Map<string, number>;
  /** The event in which the node first rejected the ballot, having promised a higher one. */
  rejected?: number;
}

/** A ballot has several values only if the protocol is broken. */
export interface Ballot {
  number: number;
  votes: Map<number, Vote>;
  /** The values that have been proposed so far. */
  proposes: Set<string>;
  /** The values that a quorum has accepted. */
  chosen: Set<string>;
  /** The kind of message that carried the first proposal. */
  carrier?: number;
}

/** How many of the latest ballots are shown. */
const MAX_BALLOTS = 24;

/** How many slots the menu offers on each side of the selected one, and across the whole log. */
const NEARBY = 20;

const accepts = new EventIndex((trace, i) =>
  trace.kind(i) === Kind.Accept ? slotAt(trace, i) : undefined,
);
/** The events that carry a ballot, by the slot to which they apply. */
const bySlot = new EventIndex((trace, i) => {
  if (trace.ballot(i) === NO_NUMBER) return undefined;
  // A message that reports a vote may report those of the following slots too.
  const reports = trace.kind(i) === Kind.Send && trace.vBallot(i) !== NO_NUMBER;
  return trace.kind(i) === Kind.Promise || reports ? "all" : slotAt(trace, i);
});

const configurations = new EventIndex((trace, i) =>
  trace.kind(i) === Kind.Configure && trace.slot(i) !== NO_NUMBER ? "all" : undefined,
);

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

/** Returns the accepted values that event i reports, for consecutive slots from its own. */
export function reportedValues(trace: Trace, describe: Describe, i: number): string[] {
  const [first, ...others] = describe.promises?.[trace.message(i)] ?? [];
  // The trace has the better name for a change of members.
  return [trace.vValue(i) || (first ?? ""), ...others];
}

/** Returns what the promise that event i sends reports about a slot, or "". */
function reportOf(trace: Trace, describe: Describe, i: number, slot: number): string {
  // In this protocol, several votes form one set, in which each has its own slot and round.
  if (describe.protocol === "rounds" && trace.slot(i) === NO_NUMBER) return trace.vValue(i);
  const value = reportedValues(trace, describe, i)[slot - slotAt(trace, i)];
  return value ? `${trace.vBallot(i)}: ${value}` : "";
}

/** Returns the ballots of one slot after `position` events. A promise applies to all slots. */
export function ballotsOf(
  trace: Trace,
  describe: Describe,
  position: number,
  slot: number,
  { rejections = false } = {},
): Ballot[] {
  const ballots = new Map<number, Ballot>();
  const row = (number: number): Ballot => {
    const known = ballots.get(number);
    if (known) return known;
    const made: Ballot = { number, votes: new Map(), proposes: new Set(), chosen: new Set() };
    ballots.set(number, made);
    return made;
  };
  const vote = (i: number): Vote => {
    const { votes } = row(trace.ballot(i));
    const found = votes.get(trace.node(i)) ?? { promised: -1, reported: "", accepted: new Map() };
    votes.set(trace.node(i), found);
    return found;
  };
  const isMember = membersOf(trace, describe, position, slot);
  const votesFor = ({ votes }: Ballot, value: string): number =>
    [...votes].filter(([node, { accepted }]) => isMember(node) && accepted.has(value)).length;
  // The trace marks only the vote that first chooses a value. That vote shows the size of the
  // slot's quorum, whatever the protocol's options are.
  let quorum = Infinity;
  const events = bySlot.find(trace, "all", position).concat(bySlot.find(trace, slot, position));
  for (const i of events.sort((a, b) => a - b)) {
    const kind = trace.kind(i);
    const isOvertaken = trace.note(i) === Note.Refuses && trace.vBallot(i) > trace.ballot(i);
    if (kind === Kind.Promise) vote(i).promised = i;
    else if (rejections && isOvertaken) vote(i).rejected ??= i;
    else if (kind === Kind.Accept) {
      vote(i).accepted.set(trace.value(i), i);
      const b = row(trace.ballot(i));
      b.proposes.add(trace.value(i));
      const count = votesFor(b, trace.value(i));
      if (trace.note(i) === "chosen") quorum = count;
      if (count >= quorum) b.chosen.add(trace.value(i));
    } else if (kind === Kind.Send && trace.vBallot(i) === NO_NUMBER) {
      const asked = ballots.get(trace.ballot(i));
      if (!asked || !trace.value(i)) continue;
      // Other kinds of messages may pass on a value that a different ballot chose.
      asked.carrier ??= trace.type(i);
      if (asked.carrier === trace.type(i)) asked.proposes.add(trace.value(i));
    } else if (kind === Kind.Send && trace.vValue(i)) {
      const promised = ballots.get(trace.ballot(i))?.votes.get(trace.node(i))?.promised ?? -1;
      const report = reportOf(trace, describe, i, slot);
      if (promised >= 0 && report) vote(i).reported = report;
    }
  }
  return [...ballots.values()].sort((a, b) => a.number - b.number);
}

/** Returns a test for the nodes whose votes count in a slot, which are its members. */
function membersOf(
  trace: Trace,
  { nodes }: Describe,
  position: number,
  slot: number,
): (node: number) => boolean {
  const latest = configurations
    .find(trace, "all", position)
    .filter((i) => trace.slot(i) <= slot)
    .sort((a, b) => trace.slot(b) - trace.slot(a))[0];
  if (latest === undefined) return (node) => !nodes[node]!.roles.includes("spare");
  const names = trace.value(latest).split(/[ ,]/);
  return (node) => names.includes(nodes[node]!.name);
}

export function ballotBoard(app: App): TemplateResult {
  const { trace, position, describe } = app.run.state;
  const slots = slotsOf(trace, position);
  const wanted = app.store.state.slot;
  const slot = slots.includes(wanted) ? wanted : slots.at(-1)!;
  const rejections = app.store.state.reading;
  const known = ballotsOf(trace, describe!, position, slot, { rejections });
  const all = withoutNodes(known, app.lessons.hidden, describe!);
  const ballots = all.slice(-MAX_BALLOTS);
  // Someone who builds a run also needs to see who has not answered.
  const isAwaited = (n: number) =>
    app.store.state.reading && describe!.nodes[n]!.roles.includes("acceptor");
  const voters = app.run.visible.filter(
    (n) => isAwaited(n) || ballots.some((b) => b.votes.has(n)),
  );
  if (!ballots.length)
    return app.lessons.hidden.length
      ? html`<p class="quiet">You know of no promise or vote yet.</p>`
      : html`<p class="quiet">No node has promised or voted yet.</p>`;
  const names = describe!.nodes;
  return html`${slots.length > 1 ? picker(app, slots, slot) : nothing}
    ${
      all.length > MAX_BALLOTS
        ? html`<p class="quiet">Showing the last ${MAX_BALLOTS} of ${all.length} ballots.</p>`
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
              html`<tr class=${b.chosen.size ? "chosen" : ""}>
                <th scope="row">${b.number}</th>
                ${voters.map((n) => cell(app, b.votes.get(n), b.chosen))}
                <td>${[...b.proposes].map((value) => proposal(value, b.chosen.has(value)))}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>`;
}

/** Omits the votes of the nodes that a lesson conceals, and anything that would reveal them. */
export function withoutNodes(ballots: Ballot[], hidden: string[], describe: Describe): Ballot[] {
  if (!hidden.length) return ballots;
  const { nodes } = describe;
  return ballots.flatMap(({ number, votes: all }) => {
    const votes = new Map([...all].filter(([n]) => !hidden.includes(nodes[n]!.name)));
    const proposes = new Set([...votes.values()].flatMap((vote) => [...vote.accepted.keys()]));
    return votes.size ? [{ number, votes, proposes, chosen: new Set<string>() }] : [];
  });
}

/** A long value may wrap anywhere, or else it would push the other columns out of sight. */
function wrapping(value: string): string | typeof nothing {
  return value.length > 12 ? "long" : nothing;
}

function proposal(value: string, chosen: boolean): TemplateResult {
  const remark = chosen ? html` <small>chosen by a quorum</small>` : nothing;
  return html`<div class=${wrapping(value)}>${value}${remark}</div>`;
}

function cell(app: App, vote: Vote | undefined, chosen: Set<string>): TemplateResult {
  if (!vote) return html`<td></td>`;
  const { accepted, promised, reported, rejected } = vote;
  const steps: [string, number][] = [...accepted];
  if (!accepted.size && promised >= 0) steps.push(["promised", promised]);
  if (!accepted.size && rejected !== undefined) steps.push(["rejected", rejected]);
  const fresh = steps.some(([, event]) => event === app.run.state.position - 1) ? " fresh" : "";
  const inQuorum = [...chosen].some((value) => accepted.has(value));
  const kind = !accepted.size ? "promised" : inQuorum ? "accepted quorum" : "accepted";
  return html`<td class="${kind}${fresh}">
    ${steps.map(
      ([text, event]) =>
        html`<div class=${wrapping(text)}><button class="jump"
          @click=${() => app.go(event + 1)}>${text}</button></div>`,
    )}
    ${reported ? html`<small>reported ${reported}</small>` : nothing}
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
