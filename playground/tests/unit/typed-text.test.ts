import assert from "node:assert/strict";
import { test } from "node:test";
import type { Parsed } from "../../src/engine/abi";
import { decode, encode } from "../../src/engine/link";
import { proseOf } from "../../src/model/prose";
import { typedValue, valueWord, withHeading } from "../../src/model/script-edits";
import { stepsOf } from "../../src/state/origin";
import { core, runText, seeded } from "./library";

const RUN = "protocol paxos\nproposers P1\nacceptors A1 A2 A3\n";

/** The pieces from which random texts are made. */
const PIECES = [
  ...`# #1 " "" ' “ ” „ « » ＂ \\ \\n \\" $ $x $\{x} & &quot; , | ( ) { } = -> -- — … 1..3`.split(
    " ",
  ),
  ...`title about title=" with With crash expect case protocol > \`\`\` _ nil 12`.split(" "),
  ...["tea", "é", "e\u0301", "合意", "שלום\u200f", "👩‍💻", " ", " ", "  ", "\t", " # "],
  "https://example.org/synod/#L-08",
];
/** The language turns these into plain spaces within a value, or removes them. */
const TYPOGRAPHIC = ["\u00a0", "\u3000", "\u00ad", "\u200b", "\ufeff"];

function randomText(random: (below: number) => number, pieces: string[]): string {
  const text = Array.from({ length: 1 + random(6) }, () => pieces[random(pieces.length)]).join(
    "",
  );
  return text.trim() ? text : randomText(random, pieces);
}

/** Returns the text that `synod fmt` prints. */
function formatted(text: string): string {
  core.call("parse", core.input(text));
  const { errors, canonical } = core.json() as Parsed;
  assert.deepEqual(errors, [], text);
  return canonical;
}

test("any title, description and value survives the forms, a link and formatting", async () => {
  const random = seeded();
  for (let i = 0; i < 1000; i++) {
    const title = randomText(random, [...PIECES, ...TYPOGRAPHIC]);
    const about = randomText(random, [...PIECES, ...TYPOGRAPHIC, "\n", "\n\n", "\ncrash A1\n"]);
    const value = randomText(random, PIECES);
    const steps = `${RUN}P1 proposes ${valueWord(value)}\n`;
    // The second heading must replace the first, in whichever form that was written.
    const written = withHeading(withHeading(steps, 0, about, title), 0, title, about);

    const { text: received } = await decode(await encode(formatted(written)));
    const text = formatted(received);
    assert.equal(text, received);
    assert.deepEqual(stepsOf(text), stepsOf(formatted(steps)));

    const { describe, trace, verdict } = runText(text);
    assert.deepEqual([describe.title, describe.about], [title, [about]], text);
    assert.deepEqual([proseOf(text, "title"), proseOf(text, "about")], [title, about], text);
    assert.equal(typedValue(trace.value(0)), value, text);
    assert.ok(verdict.passed, text);
  }
});

test("a control character becomes a space, and cannot begin another line", () => {
  const text = withHeading(RUN, 0, "a\ncrash A1", "b\u202ec\rcrash A1");
  const { title, about } = runText(text).describe;
  assert.deepEqual([title, about], ["a crash A1", ["b c crash A1"]]);
});
