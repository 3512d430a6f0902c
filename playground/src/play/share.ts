// Play's Share menu. The code of the exports is fetched on first use.

import { render } from "lit-html";
import type { Footage } from "../export/clip";
import type { Caption } from "../export/still";
import { PLAY, publicBase } from "../state/screens";
import type { Offer } from "../state/store";
import { SAVE_PAGE, shareLink } from "../ui/clipboard";
import { menuView } from "../ui/menu";
import { PROBLEM } from "./brief";
import { causeOfFailure } from "./cause";
import type { Controller } from "./controller";
import { INTRODUCTION } from "./shared-account";

const TITLE = "Synod cluster";

/** Opens the menu below a button. Time stands still meanwhile, so that this moment is shared. */
export function openShare(play: Controller, button: HTMLElement): void {
  const resume = pause(play);
  const box = document.createElement("div");
  const close = (): void => {
    box.remove();
    button.focus();
    resume();
  };
  const items: Offer[] = [
    [SAVE_PAGE, () => attempt(play, pageSaver(play))],
    ["Save a clip (GIF)", () => attempt(play, saveLastSeconds)],
    ["Save as PNG", () => attempt(play, saveScreen)],
  ];
  if (publicBase()) items.unshift(["Copy link", () => void copyLink(play)]);
  const { left: x, bottom } = button.getBoundingClientRect();
  button.after(box);
  box.style.display = "contents";
  render(menuView({ x, y: bottom + 4, title: () => "Share this run", items }, close), box);
}

/** Copies a link to this run and this moment. */
export function copyLink(play: Controller): Promise<void> {
  const savePage = pageSaver(play);
  return shareLink(
    {
      text: () => linkOf(play),
      notice: () => ["Link copied. It opens this exact run at this moment."],
      savePage: () => attempt(play, savePage),
    },
    play.notify,
  );
}

async function linkOf(play: Controller): Promise<string> {
  const base = publicBase();
  return base && base + (await play.address.fragment(PLAY));
}

function attempt(play: Controller, save: (play: Controller) => Promise<void>): void {
  void save(play)
    .catch((error: Error) => play.notify(`The export failed: ${error.message}.`))
    .finally(pause(play));
}

/** Returns a function that saves this moment as a web page, even after the cluster has moved on. */
function pageSaver(play: Controller): () => Promise<void> {
  const { frame } = play.run;
  const fragment = play.address.fragment(PLAY);
  const { title } = footage(play);
  const { sentence, detail = "" } = currentCaption(play);
  const safeguard = play.missing ? `Safeguard off: ${play.step.effect}` : "";
  const { at } = play.run;
  return async () => {
    play.notify("Preparing the file…");
    // A core that has failed has no account, but its run can still be saved.
    const account = await play.run.actionsInWords().catch(() => []);
    const actions = account.filter((line) => line.at <= at).map((line) => line.text);
    const story = actions.length ? [INTRODUCTION, ...actions].join(" ") : "";
    const explanation = [PROBLEM, safeguard, story, `At this moment: ${sentence}`, detail];
    const { clusterStill, saveWebPage } = await import("../export/exports");
    const picture = frame && (await clusterStill(frame));
    play.notify(await saveWebPage({ fragment: await fragment, title, explanation, picture }));
  };
}

/** Pauses the cluster, and returns a function that lets it go on if it was playing. */
function pause(play: Controller): () => void {
  const { playing } = play;
  if (playing) play.togglePlaying();
  return () => {
    if (playing && !play.playing) play.togglePlaying();
  };
}

function currentCaption(play: Controller): Caption {
  const { run, conflict } = play;
  if (!conflict) return run.frame ?? { sentence: "" };
  const facts = conflict.facts.map(({ headline, text }) => `“${headline}”: ${text}`);
  return { sentence: conflict.title, detail: [...facts, causeOfFailure(play)].join(" ").trim() };
}

function footage(play: Controller): Footage {
  const { at } = play.run;
  const last = currentCaption(play);
  const { step, missing } = play;
  return {
    title: `Paxos: ${step.title}${step.lacks && !missing ? " (safeguard restored)" : ""}`,
    removed: missing?.name,
    length: at,
    async before(time) {
      const frame = await play.run.frameAt(Math.round(at - time));
      return { cluster: frame, caption: time ? frame : last };
    },
  };
}

async function saveLastSeconds(play: Controller): Promise<void> {
  const { saveClip } = await import("../export/exports");
  await saveClip(footage(play));
}

async function saveScreen(play: Controller): Promise<void> {
  const { clusterOnScreen, savePNG } = await import("../export/exports");
  const caption = currentCaption(play);
  const [picture, link] = await Promise.all([clusterOnScreen(), linkOf(play)]);
  await savePNG(picture, caption, TITLE, link);
}
