// The actions that `synod play` carries out for the page.

import type { Cluster, ClusterApp } from "./cluster";
import type { Member } from "./member";
import type { StepReport } from "./report";
import { type Step, steps } from "./steps";

/** Sends requests in turn, and reports a failure. A double click sends them only once. */
async function request(app: ClusterApp, action: string, ...paths: string[]): Promise<void> {
  const { cluster } = app;
  if (cluster.pending.has(action)) return;
  cluster.pending.add(action);
  app.store.changed();
  try {
    for (const path of paths) await cluster.reports.post(path);
  } catch (error) {
    app.session.toast(`Could not ${action}: ${(error as Error).message}.`, 10_000);
  }
  cluster.pending.delete(action);
  app.store.changed();
}

/** The second click of a double click would undo the first, or hit the button that replaces it. */
export function isSecondClick(event: Event): boolean {
  return event instanceof MouseEvent && event.detail > 1;
}

/** Returns the step to show. The server keeps the results, so they survive a reload. */
export function currentStep({ reports, chosenStep }: Cluster): Step {
  const name = reports.running?.name ?? chosenStep ?? reports.latest?.tour?.steps.at(-1)?.name;
  return steps.find((step) => step.name === name) ?? steps[0]!;
}

export function reportOf({ reports }: Cluster, step: Step): StepReport | undefined {
  return reports.latest?.tour?.steps.find(({ name }) => name === step.name);
}

export function stoppedMembers({ members }: Cluster): Member[] {
  return members.filter((m) => m.action === "Restart");
}

/** Whether the page is asking the visitor to kill the leader. */
export function invitesKill(cluster: Cluster): boolean {
  const [tour, step] = [cluster.reports.latest?.tour, currentStep(cluster)];
  if (!tour || tour.unavailable || !cluster.showsOverview || cluster.showsKeys) return false;
  return step === steps[0] && !reportOf(cluster, step) && !stoppedMembers(cluster).length;
}

/** Turns the guide to a step, and the large area to that step's incident. */
export function chooseStep({ cluster, store }: ClusterApp, step: Step): void {
  cluster.chosenStep = step.name;
  cluster.incidents.dismissed = cluster.reports.latest?.tour?.incident ?? 0;
  cluster.incidents.watched = undefined;
  store.changed();
}

export function runStep(app: ClusterApp, step: Step): void {
  chooseStep(app, step);
  void request(app, "start the step", `steps/${step.name}`);
}

export function toggleProcess(app: ClusterApp, member: Member): void {
  const verb = member.action!.toLowerCase();
  void request(app, `${verb} node ${member.name}`, `${member.listing.control}/${verb}`);
}

export function restartAll(app: ClusterApp): void {
  const paths = stoppedMembers(app.cluster).map((m) => `${m.listing.control}/restart`);
  void request(app, "restart the nodes", ...paths);
}

export function startAfresh(app: ClusterApp): void {
  app.cluster.chosenStep = undefined;
  void request(app, "start a new cluster", "reset");
}
