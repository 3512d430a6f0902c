// The words of the steps of `synod play`. Every figure in them comes from the step's report.

import type { StepReport, StepResult } from "./report";
import { formatCount, formatDuration } from "./text";

export interface Step {
  name: string;
  title: string;
  hitsLeader: boolean;
  /** What is going to happen. */
  setting: string;
  /** The labels of the fault and of its end in the chart. */
  marks: [string, string];
  /** What is happening during the fault, and after it. */
  during(step: StepReport): string;
  after(step: StepReport): string;
  explain(step: StepReport, result: StepResult): string;
  /** What etcd 3.7 does after the same fault. */
  etcd: string;
}

export const steps: Step[] = [
  {
    name: "kill",
    title: "Kill the leader",
    hitsLeader: true,
    setting:
      "A client keeps writing while the leader's process is killed. How long must it wait?",
    marks: ["killed", "restarted"],
    during: ({ node }) => `Node ${node} was the leader, and has been killed.`,
    after: ({ node }) => `Node ${node} has restarted, and fetches the writes that it missed.`,
    explain: () =>
      "When a leader's process dies, its connections close. The others notice that, and use " +
      "Paxos to elect another leader at once.",
    etcd: "etcd first waits for its election timeout. The next step shows a silent failure.",
  },
  {
    name: "freeze",
    title: "Freeze the leader",
    hitsLeader: true,
    setting: "The leader hangs, but its connections stay open. The others notice only silence.",
    marks: ["frozen", "resumed"],
    during: ({ node }) => `Node ${node} was the leader, and is frozen.`,
    after: ({ node }) => `Node ${node} has resumed, and finds that it was replaced.`,
    explain: ({ node }) =>
      "A silent leader may only be slow, so the others waited briefly before they replaced it. " +
      `A busy machine makes them wait longer. Node ${node} then woke up, and caught up with them.`,
    etcd: "etcd waits for its whole election timeout, even after a plain crash.",
  },
  {
    name: "damage",
    title: "Damage a file",
    hitsLeader: false,
    setting: "A follower is killed, and a confirmed write in its log is overwritten with zeros.",
    marks: ["damaged", "restarted"],
    during: ({ node, file }) => `Node ${node} is stopped, and its file ${file} is damaged.`,
    after: ({ node }) => `Node ${node} has restarted, and checks its files.`,
    explain: ({ node, file }, { damage_found, recovery }) =>
      (damage_found
        ? `Node ${node} found the damage in ${file}, and repaired it without an operator. `
        : `Node ${node} did not need the damaged part of ${file} to start. `) +
      `It was healthy ${formatDuration(recovery)} after its restart.`,
    etcd: "With the same damage, an etcd member refuses to start, and you have to replace it.",
  },
  {
    name: "wipe",
    title: "Wipe a disk",
    hitsLeader: false,
    setting: "A follower is killed, loses its whole data directory, and starts with nothing.",
    marks: ["wiped", "restarted"],
    during: ({ node }) => `Node ${node} is stopped, and its data directory is deleted.`,
    after: ({ node }) =>
      `Node ${node} has forgotten its promises, so it may not vote. The others watch its new ` +
      "disk for a while before they admit it.",
    explain: ({ node }, { recovery }) =>
      `Node ${node} copied the data from its peers, and voted again ` +
      `${formatDuration(recovery)} after its restart. That needs only the setting ` +
      "`--auto-replace`.",
    etcd: "A wiped etcd member can rejoin safely only if you remove it and add it again.",
  },
];

/** States the measurements of a finished step. */
export function outcome(step: Step, confirmed: number, { pause, missing }: StepResult): string {
  const paused = `Writes paused for ${step.hitsLeader ? "" : "at most "}${formatDuration(pause)}`;
  const writes = `${formatCount(confirmed)} confirmed writes`;
  return missing
    ? `${paused}, and ${formatCount(missing)} of ${writes} could not be read back.`
    : `${paused}, and all ${writes} are still there.`;
}

/** Says what a running step is doing. */
export function activity(step: Step, report: StepReport): string {
  if (report.phase === "fault") return step.during(report);
  if (report.phase === "recovering") return step.after(report);
  return report.phase === "writing"
    ? `A client writes one key after another through node ${report.through}.`
    : "The client reads its writes back from every node.";
}
