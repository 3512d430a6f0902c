import assert from "node:assert/strict";
import { test } from "node:test";
import { Deed } from "../../src/engine/core.gen";
import { Layout, readLayout } from "../../src/engine/layout";
import { type Group, waitingGroups } from "../../src/model/deliveries";
import { core, runText, seeded } from "./library";

function open(text: string) {
  const { trace } = runText(text);
  const shape = { width: 60, flags: 0 };
  const { arrays, figures } = readLayout(core, shape);
  const layout = new Layout(arrays, figures, shape);
  const arrows = Array.from({ length: layout.arrowCount }, (_, i) => layout.arrow(i));
  return { trace, groups: waitingGroups(trace, arrows).flat() };
}

/** Identifies each group by all its messages, whose number decides the size of its buttons. */
const shapes = (groups: Group[]) => groups.map(({ all }) => all.map((m) => m.send));

test("delivering a message changes no group above it, nor its own while that is unfinished", () => {
  const random = seeded();
  let partial = 0;
  for (const options of ["", "refuse=nack", "stale=counted", "learn=all", "numbers=counter"]) {
    let text = `protocol textbook ${options}\nproposers P1 P2\nacceptors A1..A4\nschedule by-hand\n`;
    for (let steps = 0; steps < (process.env.SYNOD_SOAK ? 80 : 30); steps++) {
      const { trace, groups } = open(text);
      const at = random(groups.length || 1);
      const { waiting = [] } = groups[at] ?? {};
      if (!waiting.length || !random(15)) {
        text += `P${1 + random(2)} proposes v${steps}\n`;
        continue;
      }

      const message = trace.message(waiting[random(waiting.length)]!.send);
      const deed = [Deed.Hold, Deed.Duplicate][random(16)] ?? Deed.Deliver;
      core.call("statement", deed, trace.count - 1, message);
      text += `try ${core.out()}\n`;
      if (deed !== Deed.Deliver) continue;

      const fixed = waiting.length > 1 ? at + 1 : at;
      const after = open(text).groups;
      assert.deepEqual(shapes(after.slice(0, fixed)), shapes(groups.slice(0, fixed)), text);
      if (waiting.length > 1) partial++;
    }
  }
  assert.ok(partial > 25, `${partial} partial deliveries`);
});
