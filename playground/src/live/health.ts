// The facts of `synod status`: the verdict, the spare voters, the space, and each problem.

import { html, nothing, type TemplateResult } from "lit-html";
import { type Condition, currentHealth, type Health, type Reports } from "./report";
import { formatBytes, prose } from "./text";

/** The verdict, as the heading of a node's own page. */
export function verdict(reports: Reports): string {
  const health = currentHealth(reports);
  if (!health) return "The health of your cluster is unknown.";
  return health.healthy ? "Your cluster is healthy." : "Your cluster is not healthy.";
}

export function healthView(reports: Reports): TemplateResult {
  const health = currentHealth(reports);
  const { space, observer, tour } = (!reports.stale && reports.latest) || {};
  const conditions = [...(health?.problems ?? []), ...(health?.notes ?? [])];
  // A step applies its own remedy, and the disk that it has replaced needs no checking.
  const advises = (c: Condition) => !reports.running && !(tour && c.severity === "note");
  const tone = health ? (health.healthy ? "good" : "bad") : "";
  const quota = space?.quota ? ` of ${formatBytes(space.quota)}` : "";
  const fact = (name: string, kind: string, value: string | undefined) =>
    html`<div><dt>${name}</dt><dd class=${kind} .textContent=${value ?? "unknown"}></dd></div>`;
  const source = `This is the view of node ${observer}. \`synod status\` asks every node.`;
  return html`<section class="health" aria-label="Health">
    <dl class="vitals">
      ${fact("Status", `state ${tone}`, health && (health.healthy ? "healthy" : "not healthy"))}
      ${fact("Survives", "survives", health && survives(health))}
      ${fact("Space in use", "space", space && formatBytes(space.used) + quota)}
    </dl>
    <ul class="conditions">${conditions.map((c) => condition(c, advises(c)))}</ul>
    ${observer && !tour ? html`<p class="remark">${prose(source)}</p>` : nothing}
  </section>`;
}

function survives({ leader, survives, members }: Health): string | undefined {
  // The figure is a lower bound, which counts a member of unknown health as failed.
  const inDoubt = members?.some((m) => m.voter && m.running && !m.known);
  if (!leader || (inDoubt && !survives)) return undefined;
  return `${inDoubt ? "at least " : ""}${survives} more failure${survives === 1 ? "" : "s"}`;
}

function condition(c: Condition, advises: boolean): TemplateResult {
  const subject = c.node && !c.what.startsWith(`node ${c.node} `) ? `node ${c.node}: ` : "";
  return html`<li class="is-${c.severity}" data-name=${c.name} data-about=${c.node ?? 0}>
    <b>${prose(subject + c.what)}</b>
    ${c.do && advises ? html`<p>${prose(c.do)}</p>` : nothing}
  </li>`;
}
