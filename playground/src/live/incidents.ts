// Fetches the incident that the overview shows: the trace of a step, or of kills and restarts by
// hand. native/synod/internal/play/incident.go describes the fields.

import { type Election, readElection } from "../model/election";
import { parseTimeline, type Timeline } from "../timeline/format";
import { Replay } from "./replay";
import { post } from "./report";

/** A trace that Share can send. */
export interface SharedTrace {
  /** JSON lines. */
  trace: string;
  /** Tells the sender what the trace holds. */
  notice: string;
}

export interface RecordedElection extends SharedTrace {
  replay: Election;
}

export interface Incident extends SharedTrace {
  account: { clock?: string; text: string }[];
  timeline: Timeline | undefined;
  elections: RecordedElection[];
  /** Whether the incident is not over yet. */
  ongoing?: boolean;
}

/** How often an incident is fetched again while it goes on. */
const REFRESH_MS = 1500;

export class Incidents {
  /** The number of the incident to show, or 0. */
  id = 0;
  /** Both are undefined while the incident is being fetched. */
  current: Incident | undefined;
  error: string | undefined;
  /** The election that has taken the place of the nodes and the timeline. */
  watched: { election: RecordedElection; replay: Replay } | undefined;
  /** Whether the visitor has asked for the election before the incident has arrived. */
  awaitsElection = false;
  /** The number of an incident outside the steps, after which the visitor has chosen a step. */
  dismissed = 0;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(private changed: () => void) {}

  /** Turns to another incident, unless that is the current one. */
  follow(id: number): void {
    if (id === this.id) return;
    this.id = id;
    this.awaitsElection = false;
    // A later incident does not interrupt a replay, but a step or a new cluster does.
    if (!id) this.watched = undefined;
    void this.load();
  }

  async load(): Promise<void> {
    this.current = undefined;
    this.error = undefined;
    clearTimeout(this.timer);
    if (this.id) await this.refresh();
  }

  /** Fetches the incident, and keeps doing so until it is over. */
  private async refresh(): Promise<void> {
    const { id } = this;
    const result = await fetchIncident(id).catch((error: Error) => error);
    // If the incident has been replaced, the next report names its successor.
    if (id !== this.id || !result) return;
    this.error = result instanceof Error ? result.message : undefined;
    if (!(result instanceof Error)) this.current = result;
    clearTimeout(this.timer);
    if (this.current?.ongoing) this.timer = setTimeout(() => void this.refresh(), REFRESH_MS);

    const latest = this.current?.elections.at(-1);
    if (this.awaitsElection && latest) this.watch(latest);
    this.awaitsElection = false;
    this.changed();
  }

  watch(election: RecordedElection): void {
    this.watched = { election, replay: new Replay(election.replay) };
  }
}

async function fetchIncident(id: number): Promise<Incident | undefined> {
  const response = await post(`incidents/${id}`);
  if (response.status === 204) return undefined;

  const answer = await response.json();
  const elections = (answer.elections as RecordedElection[]).map((election) => ({
    ...election,
    replay: readElection(election.replay),
  }));
  const { timeline } = parseTimeline(JSON.stringify(answer.timeline) ?? "");
  return { ...answer, account: answer.account ?? [], timeline, elections };
}
