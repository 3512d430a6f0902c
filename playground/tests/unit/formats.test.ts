import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Instance } from "../../src/engine/instance";
import { Layout, readLayout } from "../../src/engine/layout";
import { frame, goTest, mermaid } from "../../src/export/formats";

const core = new Instance(
  new WebAssembly.Module(readFileSync(process.env.SYNOD_WASM ?? "../bin/synod.wasm")),
);

const title = `"Quotes", \`ticks\`; #1 <b>%% end`;
const scenario = `title ${title}
protocol paxos
proposers P1 P2
acceptors A1 A2 A3
learners L1
lose prepare P1 -> A1
P1 proposes "red; #1 \`x\` <br/>" with 10
at 100ms crash A3
note "a; #35; and: \`colon\` end"
until 1s
expect agree
`;

test("the exported Go test matches tests/exported/run_test.go", () => {
  const kept = readFileSync("tests/exported/run_test.go", "utf8");
  assert.equal(goTest(scenario, title, "https://example.org/#K-15"), kept);
});

test("Go string literals preserve every character", () => {
  const plain = goTest("title a\nprotocol paxos\n", "", "");
  assert.match(plain, /^const textScenario = `title a\nprotocol paxos\n`\n$/m);
  assert.match(
    goTest('a`"\\\uFEFF\ud800\nb', "", ""),
    /= "a`\\"\\\\\\uFEFF\uFFFD\\n" \+\n\t"b"\n$/,
  );
});

test("a Mermaid diagram has every message, and escapes all text", () => {
  assert.equal(core.call("open", core.input(scenario), 0, 0), 1, core.out());
  while (core.call("advance", 100) === 0);
  const shape = { width: 60, flags: 0 };
  const { arrays, figures } = readLayout(core, shape);
  const layout = new Layout(arrays, figures, shape);
  const names = ["P1", "P2", "A1", "A2", "A3", "L;1"];
  const lines = mermaid(layout, names, title, (i) => `${i}: #35; "said"`).split("\n");
  assert.equal(lines[0], "sequenceDiagram");
  assert.equal(lines[1], "  title #34;Quotes#34;, #96;ticks#96;#59; #35;1 #60;b#62;#37;#37; end");
  assert.ok(lines.includes("  participant n5 as L#59;1"));
  const arrows = lines.filter((l) => /^ {2}n\d--?(>>|x|\))n\d: /.test(l));
  assert.equal(arrows.length, layout.arrowCount);
  assert.ok(arrows.some((l) => l.includes("#34;red#59; #35;1 #96;x#96; #60;br/#62;#34;")));
  assert.ok(arrows.some((l) => /-x/.test(l)));
  assert.ok(lines.some((l) => /^ {2}Note over n0,n5: \d+#58; #35;35#59; #34;said#34;$/.test(l)));
});

test("the iframe that embeds a link escapes its URL and title", () => {
  const html = frame("https://example.org/?a&b#K-15&at=3", `"><script>alert('x')</script>&amp;`);
  assert.match(html, /^<iframe src="https:\/\/example.org\/\?a&#38;b#K-15&#38;at=3" /);
  assert.equal(html.match(/[<>]/g)?.length, 4);
  assert.ok(
    html.includes(`title="&#34;&#62;&#60;script&#62;alert('x')&#60;/script&#62;&#38;amp;"`),
  );
});
