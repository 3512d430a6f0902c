// The text beside the cluster: the problem that Paxos solves, and the current step.

import { html, nothing, render, type TemplateResult } from "lit-html";
import type { Offer } from "../state/store";
import { oncePerDoubleClick } from "../ui/double-click";
import { icon } from "../ui/icons";
import { menuView } from "../ui/menu";
import type { Controller } from "./controller";
import { sharedAccount } from "./shared-account";
import { type Step, steps } from "./steps";

export const PROBLEM =
  "Paxos makes servers agree on one log of writes, even when some crash or lose contact.";

export function problem(): TemplateResult {
  return html`<h1 class="problem">${PROBLEM}</h1>`;
}

/** The step's title and place in the sequence and, until it is over, the next thing to do. */
export function instruction(play: Controller): TemplateResult {
  const { step, hint, missing } = play;
  const segment = (other: Step) =>
    html`<i class=${other === step ? "current" : play.won.has(other) ? "won" : ""}></i>`;
  const effect = `Safeguard off: ${step.effect}`;
  const isLater = step !== steps[0];
  const setting = isLater
    ? `This step starts with a new cluster. ${step.setting ?? ""}`
    : "This simulation runs in slow motion.";
  const [label, act] = hint?.offer ?? [];
  const press = oncePerDoubleClick(() => act?.(play));
  const offer = html`<button class="button filled" @click=${press}>${label}</button>`;
  const classes = [isLater && "later", !hint && "over", play.shared && "shared"].filter(Boolean);
  return html`<section class="instruction ${classes.join(" ")}">
    <button class="steps" aria-haspopup="menu" title="Go to another step"
      @click=${(event: Event) => openSteps(play, event.currentTarget as HTMLElement)}>
      <span class="segments">${steps.map(segment)}</span>
      <span .textContent=${`Step ${steps.indexOf(step) + 1} of ${steps.length}`}></span>
      ${icon("down")}
    </button>
    <h2 .textContent=${play.shared ? "A shared run" : step.title}></h2>
    ${hint && !play.shared ? html`<p class="setting" .textContent=${setting}></p>` : nothing}
    ${play.shared ? sharedAccount(play) : nothing}
    ${missing && (hint || play.shared) ? html`<p class="effect">${effect}</p>` : nothing}
    <div class="next-step">
      <p aria-live="polite" .textContent=${hint?.text ?? ""}></p>
      ${act ? offer : nothing}
    </div>
  </section>`;
}

function openSteps(play: Controller, button: HTMLElement): void {
  const box = document.createElement("div");
  const close = (): void => {
    box.remove();
    button.focus();
  };
  const items = steps.map((step, i): Offer => {
    const notes = `${step.lacks ? " (challenge)" : ""}${play.won.has(step) ? " ✓" : ""}`;
    return [`${i + 1}. ${step.title}${notes}`, oncePerDoubleClick(() => play.start(step))];
  });
  const { left: x, bottom } = button.getBoundingClientRect();
  button.closest("main")!.append(box);
  box.style.display = "contents";
  const title = () => "Each step starts a new cluster";
  render(menuView({ x, y: bottom + 4, title, items }, close), box);
}
