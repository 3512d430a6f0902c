// Hands out a run, a search or a lesson, either as a link or as a page that opens that link.

import type { App } from "../app";
import { encodeTrace } from "../engine/link";
import type { WebPage } from "../export/web-page";
import type { SharedTrace } from "../live/incidents";
import { FAILURE_TITLE } from "../model/failure";
import { sensitiveNotice } from "../model/sensitive";
import type { SettingsApp } from "../panels/settings-form";
import type { Offer } from "../state/store";
import { type SharedLink, shareLink } from "../ui/clipboard";
import { afterActions, isActing } from "./moves";
import { displayedPage, gamePage, pageOfTrace, searchPage } from "./web-page";

/** Some chat apps truncate a link that is longer than this. */
const LONG_LINK = 8000;

/** How long a toast about a link or a file stays on screen. */
const NOTICE_MS = 10_000;

/**
 * Copies the link to the displayed run. For an unchanged library scenario or lesson, it copies the
 * short link, and offers the full link that contains the whole scenario.
 */
export function copyRunLink(app: SettingsApp): void {
  const search = searchToShare(app);
  if (search) return copySearchLink(app, search);

  const { store, session, address } = app;
  const { playing, describe, trace, source } = app.run.state;
  // A counterexample plays by itself, so the moment on screen is not one that the visitor chose.
  if (playing && describe?.title === FAILURE_TITLE) app.go(trace.count);
  if (playing) address.follow(); // the address does not follow playback

  const current = (): string => address.base + (store.state.short || address.fragment);
  const updated = async (): Promise<string> => {
    await afterActions(app);
    await session.runTyped();
    await address.write();
    return current();
  };
  const isOutdated = source === "text" && (session.isTyping || isActing() || !address.isCurrent);
  copyLinkOfRun(app, isOutdated ? updated : current);
}

function copyLinkOfRun(app: SettingsApp, text: SharedLink["text"]): void {
  const notice = (copied: string): [string, ...Offer[]] => {
    const { link } = app.store.state;
    const { base } = app.address;
    // A teacher's lesson is in no library, so its only link is the one that holds all of it.
    if (copied.startsWith(`${base}#l=`))
      return [fullLinkNotice("lesson", copied.length - base.length)];
    const full = base + link;
    const { source, trace } = app.run.state;
    const contents = source === "file" ? ` ${sensitiveNotice(trace)}`.trimEnd() : "";
    if (copied === full) return [fullLinkNotice("run", link.length) + contents];
    const { open } = app.run.state;
    return [
      `Link copied. It opens ${open ? `${open} from the library` : "this lesson page"}.`,
      ["Copy the full link", () => copyLinkOfRun(app, () => full)],
    ];
  };
  copy(app, { text, notice, savePage: () => saveRunPage(app) });
}

function fullLinkNotice(content: "run" | "lesson", length: number): string {
  const size = length.toLocaleString("en");
  const notice = `Link copied. It holds the whole ${content} in ${size} characters.`;
  if (length <= LONG_LINK) return notice;
  return `${notice} Some chat apps truncate links this long, so send the file instead.`;
}

/** Saves what is on screen once the visitor's earlier clicks have been carried out. */
export function saveRunPage(app: SettingsApp): void {
  const page = afterActions(app).then(() => {
    const search = searchToShare(app);
    return search ? searchPage(app, search) : displayedPage(app);
  });
  void save(app, page);
}

/** Returns the search beside an empty run, whose answer is then the only thing worth sending. */
function searchToShare(app: SettingsApp): string | undefined {
  const isShown = app.store.state.reading && app.experiment.unfolded;
  return isShown && !app.run.state.trace.count ? app.settingsSearch.current?.scenario : undefined;
}

export function copySearchLink(app: SettingsApp, scenario: string): void {
  // The settings may have changed by the time that the visitor asks for the file.
  const page = searchPage(app, scenario);
  copy(app, {
    text: async () => app.address.base + (await page).fragment,
    notice: () => ["Link copied. It repeats this search."],
    savePage: () => void save(app, page),
  });
}

/** Copies the link to a trace that is not open. */
export function copyTraceLink(app: App, shared: Promise<SharedTrace>): void {
  let contents = "";
  const link = async (): Promise<string> => {
    const { trace, notice } = await shared;
    contents = notice;
    const fragment = await encodeTrace(trace, undefined);
    if (!fragment) throw new Error("the trace is too large; save it as a web page");
    return app.address.base + fragment;
  };
  copy(app, {
    text: link,
    notice: () => [`Link copied. ${contents}`.trimEnd()],
    savePage: () => saveTracePage(app, shared),
  });
}

export function saveTracePage(app: App, shared: Promise<SharedTrace>): void {
  const page = shared.then(({ trace }) => pageOfTrace(app, trace));
  void save(app, page);
}

/** Copies a sentence about a level of the game, followed by its link. */
export function copyGameLink(app: App, caption: string, link: string): void {
  const page = gamePage(link.slice(link.indexOf("#")), caption);
  copy(app, {
    text: () => `${caption} ${link}`,
    notice: () => ["Copied the text and its link."],
    savePage: () => void save(app, Promise.resolve(page)),
  });
}

function copy({ session }: App, link: SharedLink): void {
  shareLink(link, (text, offers) => session.toast(text, NOTICE_MS, offers)).catch(
    (error: Error) => session.toast(`Cannot create a link: ${error.message}.`),
  );
}

async function save({ session }: App, page: Promise<WebPage>): Promise<void> {
  session.toast("Preparing the file…", 60_000);
  try {
    const [{ saveWebPage }, content] = await Promise.all([import("../export/exports"), page]);
    session.toast(await saveWebPage(content), NOTICE_MS);
  } catch (error) {
    session.toast(`The page cannot be saved: ${(error as Error).message}.`, NOTICE_MS);
  }
}
