// Shares the cluster of `synod play`. The page's own history holds keys and values, so only the
// traces that `synod play` has merged from the nodes' recordings may leave the page.

import type { ClusterApp } from "../live/cluster";
import type { SharedTrace } from "../live/incidents";
import type { Offer } from "../state/store";
import { SAVE_PAGE } from "../ui/clipboard";
import { copyTraceLink, saveTracePage } from "./links";

const NO_INCIDENT = { watched: undefined, current: undefined };

/** Opens the Share menu below a button. */
export function shareCluster(
  app: ClusterApp,
  button: HTMLElement,
  savePicture: () => void,
): void {
  const { cluster } = app;
  const { watched, current } = cluster.showsOverview ? cluster.incidents : NO_INCIDENT;
  // The timeline does not show by which messages a leader has taken over.
  const election = watched?.election ?? current?.elections.at(-1);
  const incident = election ?? current;
  const shared = async (): Promise<SharedTrace> =>
    incident ?? (await cluster.lastMinuteExcerpt());

  watched?.replay.pause();
  const items: Offer[] = [
    ["Copy link", () => copyTraceLink(app, shared())],
    [SAVE_PAGE, () => saveTracePage(app, shared())],
  ];
  // A picture holds only what the sender sees.
  if (!cluster.showsIncident) items.push(["Save as PNG", savePicture]);
  const subject = election ? "this election" : incident ? "this timeline" : "the last minute";
  const title = () => `Share ${subject}`;
  const { left: x, bottom } = button.getBoundingClientRect();
  app.store.set({ menu: { x, y: bottom + 4, title, items, from: button } });
}
