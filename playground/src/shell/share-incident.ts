// Shares the election or the incident that the overview of `synod play` shows.

import type { ClusterApp } from "../live/cluster";
import type { SharedTrace } from "../live/incidents";
import type { Offer } from "../state/store";
import { SAVE_PAGE } from "../ui/clipboard";
import { copyTraceLink, saveTracePage } from "./links";

/** Opens the Share menu below a button, and returns whether there is an incident to share. */
export function shareIncident(app: ClusterApp, button: HTMLElement): boolean {
  const { incidents, showsIncident } = app.cluster;
  if (!showsIncident) return false;
  const { watched, current } = incidents;
  // The timeline does not show by which messages a leader has taken over.
  const election = watched?.election ?? current?.elections.at(-1);
  const shared: SharedTrace | undefined = election ?? current;
  if (!shared) return false;

  watched?.replay.pause();
  const items: Offer[] = [
    ["Copy link", () => copyTraceLink(app, shared)],
    [SAVE_PAGE, () => saveTracePage(app, shared.trace)],
  ];
  const title = () => (election ? "Share this election" : "Share this timeline");
  const { left: x, bottom } = button.getBoundingClientRect();
  app.store.set({ menu: { x, y: bottom + 4, title, items, from: button } });
  return true;
}
