// The menus of a message and of a server, which are drawn over the cluster.

import { html, nothing, type TemplateResult } from "lit-html";
import { clamp, type Geometry, type Point } from "../cluster/geometry";
import { cellName } from "../cluster/log-table";
import {
  type Frame,
  type FrameCell,
  type FrameMessage,
  type FrameNode,
  WHOLE,
} from "../engine/frame";
import { damageDisk, isSlow, listed, timeOut, toggleClock } from "./actions";
import type { Controller } from "./controller";
import { slowClock } from "./safeguards";
import { send } from "./store-form";

const DELAY_SECONDS = 3;

export function messageMenu(
  play: Controller,
  frame: Frame,
  g: Geometry,
  message: FrameMessage,
  { x, y }: Point,
): TemplateResult {
  const act = (step: (selector: string, at: number) => string) =>
    play.act(async (now) => {
      const selector = await play.run.selector(now, message.id);
      return selector ? [step(selector, now.at)] : "That message has already arrived.";
    });
  const drop = () => act((selector) => `lose ${selector}`);
  // Use the `hold` statement rather than `delay`. It leaves events in the trace, so the view can
  // show that the message is waiting.
  const delay = () =>
    act((selector, at) => `hold every ${selector} until ${at + DELAY_SECONDS * 1000}ms`);
  const [from, to] = [frame.nodes[message.from]!.name, frame.nodes[message.to]!.name];
  const top = y + 110 > g.height ? y - 100 : y + 24;
  return html`<div class="popup message-menu" role="group" aria-labelledby="caught"
    .style=${`left: ${clamp(x, 136, g.width - 136)}px; top: ${top}px`}>
    <p id="caught" .textContent=${`${message.label}, from ${from} to ${to}`}></p>
    <button class="button" @click=${drop}>Drop</button>
    <button class="button" @click=${delay}>Delay ${DELAY_SECONDS} s</button>
    <button class="button" @click=${() => play.select(undefined)}>Let it go</button>
  </div>`;
}

/** Draws the button that opens each server's menu, on the rim of the server. */
export function menuButtons(play: Controller, frame: Frame, g: Geometry): unknown[] {
  return frame.nodes.map((node, server) => {
    const place = g.places[server];
    if (!place || node.role === "client") return nothing;
    // The button keeps clear of the server's status and log.
    const outward = place.x < g.width / 2 ? -1 : 1;
    const isBeside = place.side === "left" || place.side === "right";
    const [dx, dy] = isBeside ? [-0.6 * outward, -0.8] : [outward, 0];
    const reach = g.radius + (g.compact ? 14 : 10);
    return html`<button class="menu-button" aria-label="Menu of ${node.name}"
      title="Menu of ${node.name}" aria-expanded=${play.selectedServer === server}
      .style=${`left: ${place.x + dx * reach}px; top: ${place.y + dy * reach}px`}
      @click=${() => play.select({ server })}>
      <svg viewBox="0 0 16 16" aria-hidden="true"><path d="M3.5 8h0M8 8h0M12.5 8h0" /></svg>
    </button>`;
  });
}

export function serverMenu(
  play: Controller,
  frame: Frame,
  g: Geometry,
  index: number,
): TemplateResult | typeof nothing {
  const [node, place] = [frame.nodes[index], g.places[index]];
  if (!node || !place) return nothing;
  const item = (label: string, act: () => unknown, disabled = false) =>
    html`<button aria-disabled=${disabled} .textContent=${label} @click=${act}></button>`;
  const clock = item(isSlow(node) ? "Correct its clock" : "Slow its clock", () =>
    play.act(() => toggleClock(node)),
  );
  const damage = item("Damage its disk", () => play.act(() => damageDisk(node.name)));
  // The menu opens toward the middle of the ring, and scrolls if it is taller than the picture.
  const x = place.x + (place.x < g.width / 2 ? 1 : -1) * (g.radius + 168);
  const top = clamp(place.y - 60, 6, g.height - 330);
  return html`<div class="popup server-menu" role="group" aria-labelledby="caught"
    .style=${`left: ${clamp(x, 152, g.width - 152)}px; top: ${top}px;
      max-height: ${g.height - top - 6}px`}>
    <p id="caught" .textContent=${`${node.name}: ${node.status}`}></p>
    <details>
      <summary>Inspect</summary>
      <dl>${inspect(frame, node).map(([name, text]) => html`<dt>${name}</dt><dd>${text}</dd>`)}</dl>
    </details>
    ${item("Time out now", () => campaign(play, index), typeof timeOut(node) === "string")}
    ${item("Send my write here", () => send(play, "put", index))}
    ${item("Send my read here", () => send(play, "get", index))}
    ${play.run.script.survivesDamage ? damage : nothing}
    ${play.missing === slowClock ? clock : nothing}
  </div>`;
}

/** Makes a server time out, and says so if its replica refuses to start an election. */
async function campaign(play: Controller, index: number): Promise<void> {
  if (!(await play.act((now) => timeOut(now.nodes[index]!)))) return;
  const { name, role, lease } = play.run.frame!.nodes[index]!;
  if (role === "candidate") return;
  const until = lease?.left ? "until the lease that it granted has expired" : "yet";
  play.notify(`${name} cannot start an election ${until}.`);
}

/** Returns the state of a server, as pairs of a name and a text. */
function inspect(frame: Frame, node: FrameNode): [string, string][] {
  const inSlot = (cell: FrameCell) => `${cellName(cell)} in slot ${cell.slot}`;
  const chosen = node.log.filter((cell) => cell.chosen).at(-1);
  const votes = node.log
    .filter((cell) => !cell.chosen && !cell.lost)
    .map((cell) => `${inSlot(cell)}, ballot ${cell.ballot}`);
  const apart = frame.nodes.filter((other, i) => !other.hidden && node.cut.includes(i));
  const rows: [string, string][] = [
    ["Promised", node.promised ? `ballot ${node.promised}` : "nothing"],
    ["Last chosen", chosen ? inSlot(chosen) : "nothing"],
    ["Open votes", votes.join("\n") || "none"],
    ["Cut off from", listed(apart) || "nobody"],
  ];
  if (node.lease) rows.push(["Lease", `${(node.lease.left / 1000).toFixed(1)} s left`]);
  if (node.clock) rows.push(["Clock speed", `${(100 * node.clock.rate) / WHOLE}%`]);
  return rows;
}
