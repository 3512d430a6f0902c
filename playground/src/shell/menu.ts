// The context menu of a message, an event or a node. It offers the same actions as the inspector.

import { nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Hit } from "../diagram/scene";
import { Deed } from "../engine/core.gen";
import type { Arrow } from "../engine/layout";
import { type GameApp, nodeMoves } from "../learn/game";
import { takesAnyCommand, unansweredCommands } from "../model/commands";
import { MENU_ENTRIES } from "../model/menu-entries";
import { condition, eventForAction, messageEvents } from "../model/navigation";
import { staysOut } from "../model/reasons";
import { isolationItems, linkItems } from "../panels/faults";
import type { Menu } from "../state/store";
import { menuView } from "../ui/menu";
import { isExercise, isWipeForbidden } from "./exercise";
import { actOnMessage, actOnNode, addStep, delayBy } from "./moves";
import { askForValue, askToResend, requestVerb } from "./run-forms";

/** How much later a delayed message arrives in a timed run. */
const DELAY_MS = 50;

/** The most commands that a client's menu offers to resend. */
const MAX_RESENDS = 4;

type Offer = Pick<Menu, "title" | "items">;

export function openMenu(app: GameApp, hit: Hit, x: number, y: number): void {
  const offer = offerFor(app, hit);
  if (offer) app.store.set({ menu: { x, y, ...offer, from: document.activeElement } });
}

/** The most messages that openMessageList lists. Stepping forward brings in later ones. */
const LISTED = 40;

/** Lists the undelivered messages, for keyboard users. Choosing one opens its context menu. */
export function openMessageList(app: GameApp): void {
  const { layout, position } = app.run.state;
  const { narrator } = app.run;
  if (!layout || !narrator) return;
  const box = document.querySelector("#picture")!.getBoundingClientRect();
  const [x, y] = [box.left + 16, box.top + 16];
  const arrows: Arrow[] = [];
  for (let i = 0; i < layout.arrowCount; i++) {
    const arrow = layout.arrow(i);
    if (arrow.end >= 0 && arrow.end < position) continue;
    // The cluster view does not show a message before it is sent.
    if (arrow.send >= position && (app.picture === "cluster" || arrows.length >= LISTED)) break;
    arrows.push(arrow);
  }
  // Many runs open at their end. An action on an earlier message takes effect when that is sent.
  if (!arrows.length && app.store.state.reading)
    for (let i = 0; i < Math.min(layout.arrowCount, LISTED); i++) arrows.push(layout.arrow(i));
  // The page to read fades the messages that never arrive, so they come last here too.
  if (app.store.state.reading) arrows.sort((a, b) => Number(a.end < 0) - Number(b.end < 0));
  const items = arrows
    .slice(0, LISTED)
    .map(({ send, end, from, to }): Menu["items"][0] => [
      `${narrator.node(from)} → ${narrator.node(to)}: ${narrator.label(send)}`,
      () => openMenu(app, { is: "arrow", send, end }, x, y),
      send,
    ]);
  if (!items.length) return app.session.toast("There is no message to choose at this point.");
  const title = (): string => "Which message?";
  app.store.set({ menu: { x, y, title, items, from: document.activeElement } });
}

export function closeMenu(app: App): boolean {
  const { menu } = app.store.state;
  if (!menu) return false;
  app.store.set({ menu: undefined });
  // A tap in the picture leaves the focus on an earlier button, which may be far away.
  if (menu.from !== document.body && menu.from?.isConnected)
    (menu.from as HTMLElement).focus({ preventScroll: true });
  else (document.activeElement as HTMLElement | null)?.blur();
  return true;
}

function offerFor(app: GameApp, hit: Hit): Offer | undefined {
  const { trace } = app.run.state;
  const narrator = app.run.narrator;
  if (!narrator) return undefined;
  if (hit.is === "node")
    return app.run.state.source === "text" ? nodeItems(app, hit.node) : undefined;
  if (hit.is === "axis") return undefined;
  const event = hit.is === "event" ? hit.event : hit.send;
  const here: [string, () => void] = ["Go to this event", () => app.go(event + 1)];
  if (app.run.state.source !== "text")
    return { title: () => narrator.sentence(event), items: [here] };
  const message = trace.message(event);
  if (!message)
    return {
      title: () => narrator.sentence(event),
      items: [here, ...(nodeItems(app, trace.node(event))?.items ?? [])],
    };
  const { sent, ended } = messageEvents(trace, message);
  const when = eventForAction(sent, ended, app.run.state.position);
  const act = (deed: Deed) => () => actOnMessage(app, deed, message);
  const { reading } = app.store.state;
  const hold = reading ? "Delay until I deliver it" : MENU_ENTRIES.hold;
  const delays: Menu["items"] = [[hold, act(Deed.Hold)]];
  if (reading && narrator.describe.schedule === "timed")
    delays.unshift([`Delay by ${DELAY_MS} ms`, () => delayBy(app, message, DELAY_MS)]);
  const ends = ` from ${narrator.node(trace.from(event))} to ${narrator.node(trace.to(event))}`;
  return {
    title: () => narrator.label(event) + (reading ? ends : ""),
    items: [
      ...(app.picture === "diagram" ? [here] : []),
      [MENU_ENTRIES.lose, act(Deed.Lose)],
      [MENU_ENTRIES.duplicate, act(Deed.Duplicate)],
      ...delays,
      [MENU_ENTRIES.deliver, act(Deed.Deliver)],
      ...(app.calm ? [] : linkItems(app, sent, when)),
    ],
  };
}

function nodeItems(app: GameApp, node: number): Offer | undefined {
  const { trace, position, describe } = app.run.state;
  const narrator = app.run.narrator;
  if (!narrator || !describe?.nodes[node]) return undefined;
  const moves = nodeMoves(app, describe.nodes[node].name);
  if (moves)
    return moves.length ? { title: () => narrator.title(node), items: moves } : undefined;
  const act = (deed: Deed) => () => actOnNode(app, deed, node);
  const how = condition(trace, position, node);
  const takesPart = !staysOut(narrator, node, position);
  const verb =
    app.store.state.reading && how === "up" && takesPart && requestVerb(describe, node);
  // A proposer leads by proposing.
  const lead: [string, () => void][] =
    describe.nodes[node].leads && takesPart && !verb ? [[MENU_ENTRIES.lead, act(Deed.Lead)]] : [];
  const wipe: [string, () => void][] = isWipeForbidden(app)
    ? []
    : [[MENU_ENTRIES.wipe, act(Deed.Wipe)]];
  const items: [string, () => void][] =
    how === "down"
      ? [[MENU_ENTRIES.restart, act(Deed.Restart)]]
      : [
          [MENU_ENTRIES.crash, act(Deed.Crash)],
          ...wipe,
          how === "paused"
            ? [MENU_ENTRIES.resume, act(Deed.Resume)]
            : [MENU_ENTRIES.pause, act(Deed.Pause)],
          ...lead,
        ];
  if (verb === "sends") items.unshift(...resendItems(app, node));
  if (verb)
    items.unshift([
      verb === "sends" ? "Send a command…" : "Propose a value…",
      () => askForValue(app, node),
    ]);
  const addToAnswer = (step: string) => addStep(app, step);
  items.push(...isolationItems(app, node, isExercise(app) ? addToAnswer : undefined));
  return { title: () => narrator.title(node), items };
}

/** Offers to send a client's latest unanswered commands again. An exercise has no such step. */
function resendItems(app: App, client: number): [string, () => void][] {
  const { trace, position, describe } = app.run.state;
  if (!describe!.hasLog || !takesAnyCommand(describe!) || isExercise(app)) return [];
  return unansweredCommands(trace, client, position)
    .slice(-MAX_RESENDS)
    .map((command) => [`Resend ${command}…`, () => askToResend(app, client, command)]);
}

export function menu(app: App): TemplateResult | typeof nothing {
  const { menu: open } = app.store.state;
  return open ? menuView(open, () => closeMenu(app)) : nothing;
}
