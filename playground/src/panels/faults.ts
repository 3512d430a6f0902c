// Hands on the network: what a person draws into the picture, or chooses in a menu, becomes a
// statement about the network, a client, a disk or a clock.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { type Draft, isByHand, sides, written } from "../diagram/draft";
import { Deed } from "../engine/core.gen";
import { Links } from "../model/links";
import { messageEvents, whenToTouch } from "../model/navigation";

type Items = [string, () => void][];

/** Writes what was drawn into the text. */
export function carryOut(app: App, draft: Draft): void {
  const { session } = app;
  if (draft.is === "wall") {
    app.store.set({ walling: false });
    const statement = `partition ${sides(namesOf(app), draft.row)}`;
    return void session.write(statement, Math.max(0, draft.position - 1));
  }
  const { trace, position } = app.run.state;
  const message = trace.message(draft.send);
  const { sent, ended } = messageEvents(trace, message);
  const when = whenToTouch(sent, ended, position);
  if (draft.by > 0)
    return void session.act(Deed.Delay, when, message, ` by ${written(draft.by)}`);
  session.toast("A message can be made later here. To have it earlier, choose “Deliver now”.");
}

function namesOf(app: App): string[] {
  return app.run.state.describe?.nodes.map((n) => n.name) ?? [];
}

const heal = (app: App, after: number): Items =>
  new Links(app.run.state.trace, after).allWork
    ? []
    : [["Heal the network", () => void app.session.write("heal", after)]];

/** The partitions that part the rows of the picture, for who does not draw them. */
export function partitions(app: App): Items {
  const names = namesOf(app);
  const after = Math.max(0, app.run.state.position - 1);
  const draw: Items[0] = [
    "Draw it between two lifelines",
    () => app.store.set({ walling: true }),
  ];
  const parted = names.slice(1, 13).map((_, row): Items[0] => {
    const statement = sides(names, row);
    return [statement, () => void app.session.write(`partition ${statement}`, after)];
  });
  return [draw, ...parted, ...heal(app, after)];
}

/** The button of the network: a stroke in the picture, or a choice, parts it. */
export function partitionButton(app: App): TemplateResult | typeof nothing {
  const { describe, trace, source } = app.run.state;
  if (source !== "text" || !describe || describe.nodes.length < 2 || !trace.count) return nothing;
  const { walling } = app.store.state;
  const open = (e: Event): void => {
    if (walling) return app.store.set({ walling: false });
    const button = e.currentTarget as HTMLElement;
    const box = button.getBoundingClientRect();
    const title = (): string => "Part the network from this moment on";
    const items = partitions(app);
    app.store.set({ menu: { x: box.left, y: box.bottom + 4, title, items, from: button } });
  };
  return html`<button class="act" aria-pressed=${walling} @click=${open}>
    ${walling ? "Draw a line between two lifelines" : "Partition"}
  </button>`;
}

/** What can be done to the link of a message. */
export function linkItems(app: App, send: number, when: number): Items {
  const { trace } = app.run.state;
  const names = namesOf(app);
  const [from, to] = [names[trace.from(send)], names[trace.to(send)]];
  const message = trace.message(send);
  const write = (statement: string) => () => void app.session.write(statement, when);
  const later = (): void => void app.session.act(Deed.Delay, when, message, " by 10ms");
  const items: Items = isByHand(app.run.state.text) ? [] : [["Delay by 10 ms", later]];
  if (from === to) return items;
  const links = new Links(trace, when);
  // Cutting a direction that is already cut is an error in a scenario.
  if (links.isCut(trace.from(send), trace.to(send))) return items;
  items.push([`Cut ${from} → ${to}`, write(`cut ${from} -> ${to}`)]);
  if (links.isCut(trace.to(send), trace.from(send))) return items;
  return [...items, [`Cut ${from} ↔ ${to}`, write(`cut ${from} <-> ${to}`)]];
}

/** What can be done to a node's place in the network. */
export function placeItems(app: App, node: number): Items {
  const names = namesOf(app);
  const after = Math.max(0, app.run.state.position - 1);
  const rest = names.filter((_, n) => n !== node);
  if (!rest.length) return [];
  const alone = `partition ${names[node]} | ${rest.join(" ")}`;
  return [
    ["Cut it off from all others", () => void app.session.write(alone, after)],
    ...heal(app, after),
  ];
}

/** Faults of a node's disk and clock. */
export const faults: [string, string, Deed][] = [
  ["Kill", "Crash this node; what its system was to write is written", Deed.Kill],
  ["Disk stalls", "Its disk ends no write until it behaves again", Deed.Stall],
  ["Disk lies", "Its disk calls writes durable that the next crash takes", Deed.Lie],
  ["Disk behaves", "Its disk is neither slow nor lying any more", Deed.Behave],
  ["Corrupt disk", "What it has written is damaged: it will refuse to start", Deed.Corrupt],
  ["Back up disk", "Copies what is durable now", Deed.Backup],
  ["Restore backup", "Restarts this node with its disk as it was copied", Deed.Restore],
  ["Clock fast", "Its clock runs 10 % fast from now on", Deed.Hasten],
  ["Clock jumps", "Its clock jumps ahead by 50 ms", Deed.Jump],
];
