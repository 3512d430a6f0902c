// Network, disk and clock faults. A gesture in the diagram or a choice in a menu becomes a step of
// the scenario.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { type Draft, formatDuration, sides } from "../diagram/draft";
import { Deed } from "../engine/core.gen";
import { Links } from "../model/links";
import { MENU_ENTRIES } from "../model/menu-entries";
import { eventForAction, messageEvents } from "../model/navigation";

type Items = [string, () => void][];

/** Adds the partition or delay that the user has drawn to the scenario. */
export function applyDraft(app: App, draft: Draft): void {
  const { session } = app;
  if (draft.is === "wall") {
    app.store.set({ drawsPartition: false });
    return void session.write(`partition ${draft.text}`, Math.max(0, draft.position - 1));
  }
  const { trace, position } = app.run.state;
  const message = trace.message(draft.send);
  const { sent, ended } = messageEvents(trace, message);
  const when = eventForAction(sent, ended, position);
  if (draft.by > 0)
    return void session.act(Deed.Delay, when, message, ` by ${formatDuration(draft.by)}`);
  session.toast("Dragging can only delay a message. To speed it up, choose “Deliver now”.");
}

function namesOf(app: App): string[] {
  return app.run.state.describe?.nodes.map((n) => n.name) ?? [];
}

/** Adds a step to the scenario. */
type Write = (step: string) => void;

function writeAfter(app: App, event: number): Write {
  return (step) => void app.session.write(step, event);
}

const heal = (app: App, after: number, write = writeAfter(app, after)): Items =>
  new Links(app.run.state.trace, after).allWork ? [] : [[MENU_ENTRIES.heal, () => write("heal")]];

/**
 * Menu items that partition the network between two adjacent rows, as an alternative to drawing.
 */
export function partitions(app: App): Items {
  const names = namesOf(app);
  const after = Math.max(0, app.run.state.position - 1);
  const draw: Items[0] = [
    "Draw a line in the diagram",
    () => app.store.set({ drawsPartition: true }),
  ];
  const parted = names.slice(1, 13).map((_, row): Items[0] => {
    const statement = sides(names, row);
    return [statement, () => void app.session.write(`partition ${statement}`, after)];
  });
  return [draw, ...parted, ...heal(app, after)];
}

/**
 * The Partition button. The user can pick the sides from its menu, or draw a line in the diagram.
 */
export function partitionButton(app: App): TemplateResult | typeof nothing {
  const { describe, trace, source } = app.run.state;
  if (source !== "text" || !describe || describe.nodes.length < 2 || !trace.count) return nothing;
  const { drawsPartition } = app.store.state;
  const open = (e: Event): void => {
    if (drawsPartition) return app.store.set({ drawsPartition: false });
    const button = e.currentTarget as HTMLElement;
    const box = button.getBoundingClientRect();
    const title = (): string => "Partition the network from this moment on";
    const items = partitions(app);
    app.store.set({ menu: { x: box.left, y: box.bottom + 4, title, items, from: button } });
  };
  return html`<button class="act" aria-pressed=${drawsPartition} @click=${open}>
    ${drawsPartition ? "Drag between two nodes, or click to cancel" : "Partition"}
  </button>`;
}

/** Returns the menu items that delay a message or cut its link. */
export function linkItems(app: App, send: number, when: number): Items {
  const { trace } = app.run.state;
  const names = namesOf(app);
  const [from, to] = [names[trace.from(send)], names[trace.to(send)]];
  const message = trace.message(send);
  const write = (statement: string) => () => void app.session.write(statement, when);
  const later = (): void => void app.session.act(Deed.Delay, when, message, " by 10ms");
  // In a run by hand, a delay has no effect.
  const items: Items =
    app.run.state.describe?.schedule === "by-hand" ? [] : [["Delay by 10 ms", later]];
  if (from === to) return items;
  const links = new Links(trace, when);
  // Cutting a direction that is already cut is an error in a scenario.
  if (links.isCut(trace.from(send), trace.to(send))) return items;
  items.push([`Cut ${from} → ${to}`, write(`cut ${from} -> ${to}`)]);
  if (links.isCut(trace.to(send), trace.from(send))) return items;
  return [...items, [`Cut ${from} ↔ ${to}`, write(`cut ${from} <-> ${to}`)]];
}

/** Returns the menu items that isolate a node or heal the network. `add` replaces their action. */
export function isolationItems(app: App, node: number, add?: Write): Items {
  const names = namesOf(app);
  const after = Math.max(0, app.run.state.position - 1);
  const rest = names.filter((_, n) => n !== node);
  if (!rest.length) return [];
  const alone = `partition ${names[node]} | ${rest.join(" ")}`;
  const write = add ?? writeAfter(app, after);
  return [[MENU_ENTRIES.isolate, () => write(alone)], ...heal(app, after, write)];
}

/** Faults of a node's disk and clock. */
export const faults: [string, string, Deed][] = [
  ["Kill process", "Crash this node, but keep its unsynced writes", Deed.Kill],
  ["Stall disk", "No write completes until you repair the disk", Deed.Stall],
  ["Make disk lie", "The disk reports writes as durable, but loses them in a crash", Deed.Lie],
  ["Repair disk", "The disk is no longer slow or lying", Deed.Behave],
  ["Corrupt disk", "Damage its records, so that the node refuses to start", Deed.Corrupt],
  ["Back up disk", "Copy the data that is durable now", Deed.Backup],
  ["Restore backup", "Restart this node from its last backup", Deed.Restore],
  ["Speed up clock", "The clock runs 10% fast from now on", Deed.Hasten],
  ["Advance clock", "The clock jumps ahead by 50 ms", Deed.Jump],
];
