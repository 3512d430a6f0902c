// The exercise in which the learner runs a whole ballot. It takes the place of a page's question,
// and shows each step in the lesson's picture.

import { html, nothing, type TemplateResult } from "lit-html";
import { keyed } from "lit-html/directives/keyed.js";
import type { App } from "../app";
import type { Cores } from "../engine/cores";
import { isFigure } from "../state/figure-frame";
import { Attempt, MAX_BALLOT, type Step } from "./ballot-attempt";
import { simulator } from "./ballot-observe";
import { generate, ownerOf, VALUES } from "./ballot-situation";

type Decision = () => void | Promise<void>;

const HEADINGS: Record<Step, [label: string, question: string]> = {
  ballot: ["Step 1 of 4", "Which ballot do you start?"],
  promises: ["Step 2 of 4", "Start phase 2 as soon as you may."],
  value: ["Step 3 of 4", "Which value do you propose?"],
  votes: ["Step 4 of 4", "Say when your ballot has won."],
  done: ["Finished", "You can now see every node."],
};

export class BallotExercise {
  private attempt: Attempt | undefined;
  /** Whether the core is checking a decision. Further clicks are ignored until it has finished. */
  private busy = false;

  constructor(
    private app: App,
    private cores: Cores,
  ) {}

  /** The attempt that the run on screen belongs to. Leaving the page or starting over ends it. */
  private get current(): Attempt | undefined {
    return this.app.lessons.revealed && this.attempt;
  }

  view(): TemplateResult {
    const attempt = this.current;
    if (!attempt) return this.invitation();
    const [label, question] = HEADINGS[attempt.step];
    return html`<div class="exercise" role="group" aria-labelledby="question"
      aria-busy=${this.busy} data-step=${attempt.step}>
      <p id="question" class="question" tabindex="-1"><i>${label}</i> ${question}</p>
      ${keyed(attempt.step, this.controls(attempt))}
      <div role="status">
        ${attempt.objection ? html`<p class="objection">${attempt.objection}</p>` : nothing}
      </div>
      ${attempt.step === "done" ? nothing : inbox(attempt)}
    </div>`;
  }

  private invitation(): TemplateResult {
    const { lessons, run } = this.app;
    // The first situation comes from the run's seed, so a link sets everyone the same task.
    const begin = () => this.begin(run.state.describe!.seed);
    const start = (label: string) =>
      html`<button class="act on" ?disabled=${run.state.pending} @click=${begin}>${label}</button>`;
    if (!lessons.changed)
      return html`<div class="exercise prompt">${start("Start the exercise")}</div>`;
    // A reload or a link brings back the run of an attempt, but not its decisions.
    return html`<div class="exercise prompt">
      <p>The picture shows an earlier attempt.</p>
      <div class="decisions">${start("Try the same situation")} ${this.anotherButton()}</div>
    </div>`;
  }

  private anotherButton(): TemplateResult {
    const another = () => this.begin(crypto.getRandomValues(new Uint32Array(1))[0]! >>> 1);
    return html`<button class="act" @click=${another}>Another one</button>`;
  }

  private controls(attempt: Attempt): TemplateResult {
    const button = (text: string, decision: Decision) =>
      html`<button class="act" @click=${() => this.decide(attempt, decision)}>${text}</button>`;
    const row = (...buttons: TemplateResult[]) => html`<div class="decisions">${buttons}</div>`;
    const wait = button("Wait for a reply", () => attempt.wait());
    switch (attempt.step) {
      case "ballot":
        return this.ballotForm(attempt);
      case "promises":
        return row(
          wait,
          button("Start phase 2", () => attempt.endPhase1()),
        );
      case "value":
        return row(
          ...VALUES.map((value) => button(`The ${value}`, () => attempt.propose(value))),
        );
      case "votes":
        return row(
          wait,
          button("It is chosen", () => attempt.announce()),
        );
      case "done":
        return this.result(attempt);
    }
  }

  private ballotForm(attempt: Attempt): TemplateResult {
    const { latest } = attempt.situation;
    const submit = (event: SubmitEvent): void => {
      event.preventDefault();
      const ballot = Number(new FormData(event.target as HTMLFormElement).get("ballot"));
      void this.decide(attempt, () => attempt.prepare(ballot));
    };
    return html`<p>The last ballot that you heard of is ${ownerOf(latest)}'s ballot ${latest}.</p>
      <form class="decisions" novalidate @submit=${submit}>
        <input name="ballot" type="number" min="1" max=${MAX_BALLOT} aria-label="Ballot number" />
        <button class="act">Send prepare</button>
      </form>`;
  }

  private result({ outcome, mistakes }: Attempt): TemplateResult {
    const count = mistakes === 1 ? "one mistake" : `${mistakes} mistakes`;
    return html`<p>${outcome}</p>
      ${mistakes ? html`<p>You made ${count}. Run a ballot with none to finish.</p>` : nothing}
      <div class="decisions">${this.anotherButton()}</div>`;
  }

  private begin(seed: number): void {
    this.attempt = new Attempt(generate(seed), simulator(this.cores));
    void this.app.lessons.showExercise(this.attempt.scenario, []);
    this.refresh();
  }

  private async decide(attempt: Attempt, decision: Decision): Promise<void> {
    if (this.busy) return;
    const { lessons, store } = this.app;
    this.busy = true;
    store.changed();
    try {
      await decision();
    } catch (error) {
      attempt.objection = `The simulation failed: ${(error as Error).message}. Please try again.`;
    }
    // The learner may leave the page during either wait.
    if (attempt === this.current && !attempt.objection)
      await lessons.showExercise(attempt.scenario, attempt.revealed);
    if (attempt === this.current && attempt.step === "done" && !attempt.mistakes)
      lessons.finish();
    this.busy = false;
    this.refresh();
  }

  /** Renders the exercise, and keeps it in sight and in focus when its controls are replaced. */
  private refresh(): void {
    this.app.store.changed();
    requestAnimationFrame(() => {
      const box = document.querySelector(".exercise");
      if (!box?.contains(document.activeElement))
        box?.querySelector<HTMLElement>(".question")?.focus({ preventScroll: true });
      // In a figure, this would also scroll the article.
      if (!isFigure()) box?.scrollIntoView({ block: "nearest" });
    });
  }
}

function inbox(attempt: Attempt): TemplateResult {
  return html`<ul class="inbox" aria-label="Replies">
    ${attempt.inbox.map(({ from, text }) => html`<li><b>${from}</b> ${text}.</li>`)}
  </ul>`;
}
