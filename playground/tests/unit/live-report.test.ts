import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Condition,
  currentHealth,
  lossOfMajority,
  type MemberState,
  type Report,
} from "../../src/live/report";
import { headline, roster } from "../../src/live/roster";
import { outcome, steps } from "../../src/live/steps";
import { editableText, formatStored } from "../../src/live/text";

const NONE = new Set<string>();

/** The report of node 2, which takes node 9 for the leader. */
function reportWith(leader: Partial<MemberState>, ...problems: Condition[]): Report {
  const members = [2, 5, 9].map((node) => ({ node, voter: true, running: true, known: true }));
  Object.assign(members[2]!, leader);
  const health = { healthy: false, leader: 9, survives: 0, members, problems, notes: [] };
  return { nodes: [{ name: "2", trace: "trace" }], observer: 2, health };
}

test("a silent leader has no crown", () => {
  assert.equal(roster(reportWith({}), NONE)[2]!.role, "leader");
  assert.equal(roster(reportWith({ running: false }), NONE)[2]!.role, "stopped");
  assert.doesNotMatch(headline(reportWith({ running: false }), NONE), /9/);
});

test("a cluster is not called healthy beside a process that is known to be halted", () => {
  const verdict = (healthy: boolean, process: { pid?: number; frozen?: boolean }) => {
    const latest = reportWith({});
    latest.health!.healthy = healthy;
    Object.assign(latest.nodes[0]!, { control: "nodes/2" }, process);
    return currentHealth({ latest, stale: false, disconnected: NONE })?.healthy;
  };
  assert.equal(verdict(true, { pid: 7 }), true);
  assert.equal(verdict(true, {}), undefined);
  assert.equal(verdict(true, { pid: 7, frozen: true }), undefined);
  assert.equal(verdict(false, {}), false);
});

test("an old report does not vouch for a node whose connection has closed", () => {
  const latest = reportWith({});
  latest.health!.healthy = true;
  const disconnected = new Set(["9"]);
  assert.equal(currentHealth({ latest, stale: false, disconnected }), undefined);
  assert.equal(roster(latest, disconnected)[2]!.status, "no answer");
  assert.equal(headline(latest, disconnected), "Node 9 does not answer this page.");

  // A report that knows of the failure describes the rest of the cluster again.
  latest.health!.leader = 5;
  latest.health!.members![2]!.running = false;
  assert.match(headline(latest, disconnected), /Node 5 is the leader, and 2 of 3/);
});

test("a member that reports nothing is marked as unknown", () => {
  assert.match(roster(reportWith({ known: false }), NONE)[2]!.status, /unknown/);
});

test("a broken link keeps its direction", () => {
  const link: Condition = { name: "link_broken", severity: "warning", what: "", from: 9, to: 5 };
  const cuts = roster(reportWith({}, link), NONE).map((node) => node.cut);
  assert.deepEqual(cuts, [[], [], [1]]);
});

test("missing writes are never said to be there", () => {
  const result = { pause: 21, pause_before: 4, recovery: 1, missing: 2 };
  assert.match(outcome(steps[0]!, 1204, result), /2 of 1,204 confirmed writes could not/);
});

test("stored bytes are shown as text, and escaped if they are none", () => {
  const shown = (text: string, limit = 99) => formatStored(new TextEncoder().encode(text), limit);
  assert.equal(shown("grün\n"), "grün\n");
  assert.equal(shown("üü", 3), "ü…");
  assert.equal(shown("a\0\u202e"), "a\\x00\\xe2\\x80\\xae");
  assert.equal(formatStored(new Uint8Array([107, 0xc3]), 99), "k\\xc3");
});

test("a value is offered for editing only if writing it back would change nothing", () => {
  const offered = (text: string, limit = 99) =>
    editableText(new TextEncoder().encode(text), limit);
  assert.equal(offered("grün\t\\x00"), "grün\t\\x00");
  for (const text of ["a\nb", "a\rb", "a\0"]) assert.equal(offered(text), undefined);
  assert.equal(offered("abcdef", 3), undefined);
  assert.equal(editableText(new Uint8Array([0xff]), 99), undefined);
});

test("a majority of silent nodes is lost, although their processes exist", () => {
  const report = reportWith({ running: false });
  assert.equal(lossOfMajority(report), undefined);
  report.health!.members![1]!.running = false;
  assert.equal(lossOfMajority(report), "silent");
  assert.equal(lossOfMajority({ nodes: report.nodes }), "silent");
  report.tour = { temporary: true, steps: [], lost: "stopped" };
  assert.equal(lossOfMajority(report), "stopped");
});
