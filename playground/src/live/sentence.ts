// The narration below the live cluster: a main sentence and a second one with more detail.

import { shorten } from "../cluster/geometry";
import type { Activity } from "../engine/frame";
import type { Narrator } from "../model/narration";
import type { Cluster } from "./cluster";
import { headline } from "./roster";

const LONGEST_LABEL = 26;

type Sentences = [sentence: string, detail: string];

/** Makes a label that quotes a key or a value fit for display. */
export function printable(label: string): string {
  // A new cluster's log begins with this entry, so it is the first one that a newcomer sees.
  const short = label.replace(/^raise the feature level to \d+$/, "cluster setup");
  // Keys and values can hold any bytes, including some that would reorder the text around them.
  return shorten(short.replace(/[\p{Cc}\p{Bidi_Control}]/gu, "\ufffd"), LONGEST_LABEL);
}

/** Describes the present in one sentence. */
export function summary({ reports, controlled, members }: Cluster): string {
  const { latest, stale } = reports;
  const node = latest?.observer ? `Node ${latest.observer}` : "The server";
  if (stale) return `${controlled ? "synod play" : node} no longer answers this page.`;
  if (latest?.health || latest?.tour) return headline(latest, reports.disconnected);
  const up = members.filter((m) => !m.down).length;
  return latest ? `This page can reach ${up} of ${members.length} nodes.` : "Connecting…";
}

export function describe(cluster: Cluster, news: Activity | undefined): Sentences {
  const { narrator, state } = cluster.run;
  const { stale, receivedAt, running } = cluster.reports;
  const event = news && narrator && describeEvent(narrator, news);
  if (state.moved) return [event ?? "The picture is paused.", "This is an earlier moment."];
  const sentence = summary(cluster);
  if (stale)
    return [sentence, `This picture is old: it shows ${receivedAt.toLocaleTimeString()}.`];
  if (running) return [sentence, "A sample of the messages is shown in slow motion."];
  if (event) return [sentence, `In slow motion: ${event}`];
  return [sentence, cluster.controlled ? "Click a node to kill or restart its process." : ""];
}

function describeEvent(narrator: Narrator, news: Activity): string {
  const name = narrator.title(news.node);
  const entry = `${printable(news.entry)} in slot ${news.slot}`;
  return {
    crash: `${name} stops answering.`,
    restart: `${name} answers again.`,
    lead: `${name} has promises from a majority, and takes the lead.`,
    "step-down": `${name} gives up the lead.`,
    chosen: `A majority has accepted ${entry}, so it is chosen.`,
    prepare: `${name} starts an election.`,
    accept: `${name} asks the others to accept ${entry}.`,
    fetch: `${name} fetches the entries that it missed.`,
    read: `${name} checks who leads before it answers a read.`,
  }[news.kind];
}
