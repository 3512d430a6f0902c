// The panel beside the cluster, and the two strips that stand in for it on a phone.

import { html, nothing, type TemplateResult } from "lit-html";
import type { Frame } from "../engine/frame";
import { icon } from "../ui/icons";
import { addServer, hasCuts, heal, type Plan, removeServer, split } from "./actions";
import { type Challenge, challenges } from "./challenges";
import type { Controller } from "./controller";
import { playButton } from "./controls";
import { guaranteeOf, guarantees } from "./guarantees";
import { type Safeguard, STEPS, safeguards, slowClock, without } from "./safeguards";
import { send, storeForm } from "./store-form";

export function panel(play: Controller, frame: Frame): TemplateResult {
  return html`<div class="intro">
      <h1>Five servers, one log.<br />Try to break it.</h1>
      <p>
        This is a real Paxos cluster. It runs in your tab, on the same code as the Synod server.
      </p>
    </div>
    ${storeForm(play, frame)} ${faults(play, frame)}
    ${switches(play, frame)} ${play.missing ? nothing : thingsToTry(play)} ${checked(frame)}
    <div class="onward">
      <a class="course" href="#learn">New to Paxos? Start the course</a>
      <button class="course" @click=${() => play.openGame()}>
        Break other protocols in the game
      </button>
    </div>`;
}

/** The next thing to try, above the cluster on a phone. */
export function instruction(play: Controller, frame: Frame): TemplateResult {
  const { missing } = play;
  const next = nextChallenge(play);
  const [title, text] = missing
    ? [missing.goal, missing.hint(frame).text]
    : [next?.title ?? "Now break it", next?.how ?? "Press More, and take away a safeguard."];
  const welcome = !missing && !play.met.size;
  return html`${welcome ? html`<i>A real Paxos cluster. Try to break it.</i>` : nothing}
    <b .textContent=${`${title}.`}></b> <span .textContent=${text}></span>`;
}

/** The main actions, at the bottom of a phone's screen. */
export function actionBar(play: Controller, frame: Frame): TemplateResult {
  const more = () => document.querySelector(".switches")!.scrollIntoView({ block: "end" });
  return html`<div class="action-bar">
    ${playButton(play)}
    <button class="button" @click=${() => send(play, "put")}>Write</button>
    <button class="button" @click=${() => send(play, "get")}>Read</button>
    ${networkButton(play, frame, "")}
    <button class="button" @click=${more}>More${icon("down")}</button>
  </div>`;
}

/** A button for an action. If the action is impossible, pressing the button says why. */
function button(play: Controller, frame: Frame, label: string, plan: (frame: Frame) => Plan) {
  return html`<button class="button" aria-disabled=${typeof plan(frame) === "string"}
    .textContent=${label} @click=${() => play.act(plan)}></button>`;
}

function networkButton(play: Controller, frame: Frame, object: string): TemplateResult {
  return hasCuts(frame)
    ? button(play, frame, `Heal${object}`, heal)
    : button(play, frame, `Split${object}`, (now) => split(now, play.missing === slowClock));
}

function faults(play: Controller, frame: Frame): TemplateResult {
  return html`<section>
    <h2>Change the cluster</h2>
    <p>Click a server to stop it, a link to cut it, or a message to drop it.</p>
    <div class="buttons">
      ${networkButton(play, frame, " the network")}
      <button class="button" aria-pressed=${play.catching} aria-keyshortcuts="M"
        @click=${() => play.catchMessage()}>Catch a message</button>
      ${button(play, frame, "Add a server", addServer)}
      ${button(play, frame, "Remove a server", removeServer)}
    </div>
  </section>`;
}

function nextChallenge(play: Controller): Challenge | undefined {
  return challenges.find((challenge) => !play.met.has(challenge));
}

function thingsToTry(play: Controller): TemplateResult {
  const next = nextChallenge(play);
  return html`<section>
    <details class="things">
      <summary>
        <h2>Things to try <small>${`${play.met.size} of ${challenges.length}`}</small></h2>
        ${icon("down")}
      </summary>
      <ol class="challenges">
        ${challenges.map((challenge) => {
          const done = play.met.has(challenge);
          return html`<li class=${done ? "done" : ""}>
            <span class="box" role="img" aria-label=${done ? "Done" : "Not done yet"}>
              ${done ? icon("holds") : nothing}
            </span>
            <span>${challenge.title}</span>
          </li>`;
        })}
      </ol>
    </details>
    <p class="next-step">
      <b .textContent=${next?.title ?? "Now break it"}></b>
      <span .textContent=${next?.how ?? "Turn on one of the switches above."}></span>
    </p>
  </section>`;
}

function switches(play: Controller, frame: Frame): TemplateResult {
  const toggle = (safeguard: Safeguard) =>
    html`<button role="switch" aria-checked=${safeguard === play.missing} title=${safeguard.effect}
      @click=${() => play.newCluster(safeguard === play.missing ? undefined : without(safeguard))}
      >${safeguard.name}</button>`;
  return html`<section>
    <div class="switches"><h2>Take away a safeguard</h2>${safeguards.map(toggle)}</div>
    <div aria-live="polite">${play.missing ? challenge(play, frame, play.missing) : nothing}</div>
  </section>`;
}

function challenge(play: Controller, frame: Frame, safeguard: Safeguard): TemplateResult {
  const { step, text } = safeguard.hint(frame);
  const hint = play.conflict
    ? "Done. Now replay it with the safeguard."
    : `Hint ${step} of ${STEPS}: ${text}`;
  return html`<p class="effect" .textContent=${safeguard.effect}></p>
    <p class="next-step">
      <b .textContent=${safeguard.goal}></b><span .textContent=${hint}></span>
    </p>`;
}

function checked(frame: Frame): TemplateResult {
  const item = (text: string, broken: boolean) =>
    html`<li class=${broken ? "bad" : ""}>
      <span role="img" aria-label=${broken ? "Broken" : "Holds"}>
        ${icon(broken ? "broken" : "holds")}
      </span>
      <span>${text}</span>
    </li>`;
  // A check that belongs to no guarantee, such as that of promises, can fail before harm is done.
  const failed = frame.broken.map(guaranteeOf);
  return html`<section>
    <h2>Checked after every event</h2>
    <ul class="guarantees">
      ${guarantees.map((guarantee) => item(guarantee.text, failed.includes(guarantee)))}
      ${failed.includes(undefined) ? item("Every server follows the rules", true) : nothing}
    </ul>
  </section>`;
}
