// Decides what a standalone page opens, and writes the preview that it shows without scripts. The
// preview tells only what the link holds, so it has neither a learner's answers nor a search's.

import type { App } from "../app";
import { pageCores } from "../engine/cores";
import { encode, encodeTrace, withChecksum } from "../engine/link";
import type { WebPage } from "../export/web-page";
import { isGame } from "../learn/game";
import { unmarked } from "../learn/markup";
import { extentOf } from "../live/extent";
import { electionOf } from "../model/election";
import { sensitiveNotice } from "../model/sensitive";
import { accountOf, withQuotes } from "../model/trace-account";
import { hasSearch } from "../panels/search-results";
import { describeSettings } from "../panels/settings-answer";
import type { SettingsApp } from "../panels/settings-form";
import { soleAnswer } from "../panels/vote-answer";
import { inCourse, type Place, place } from "../state/course";
import { ExternalRun } from "../state/external-run";
import { ANY_LAYOUT } from "../state/question";
import { timelineOf } from "../timeline/format";
import { plainAccount } from "./account";
import { defaultHeading } from "./reading";
import { ACCOUNT_TITLE } from "./trace-page";

const REPEATS_SEARCH =
  "In a browser, this page searches for a run that fails, and shows the answer.";

/** About as many events as a failover takes. `synod link --html` uses the same number. */
const INCIDENT_EVENTS = 150;

/** Returns the page for the run, the search or the lesson on screen. */
export async function displayedPage(app: SettingsApp): Promise<WebPage> {
  if (app.run.state.source === "file") return traceWebPage(app, app.heading.title);
  if (app.run.state.source === "text") {
    await app.session.runTyped();
    await app.address.write();
  }
  const { short, writing } = app.store.state;
  const fragment = short || app.address.fragment;

  const { here } = app.lessons;
  // An author's link opens the first page, whichever page is on screen.
  if (here && short) return lessonPage(fragment, writing ? place(here.path, 0)! : here);
  if (app.run.state.source === "text" && app.experiment.current?.isSearch)
    return { fragment, ...searchPreview(app) };
  if (isGame(app)) return gamePage(fragment, app.heading.title);
  return runPage(app, fragment);
}

export function gamePage(fragment: string, caption: string): WebPage {
  const rules = "You decide what happens to each message, and try to make the protocol fail.";
  return { fragment, title: "Break it: a game about Paxos", explanation: [caption, rules] };
}

/** Returns the page that repeats a search of the settings on screen. */
export async function searchPage(app: SettingsApp, scenario: string): Promise<WebPage> {
  const preview = searchPreview(app);
  return { fragment: withChecksum(await encode(scenario)), ...preview };
}

function searchPreview(app: SettingsApp): Omit<WebPage, "fragment"> {
  return {
    title: "Can Paxos go wrong with these settings?",
    explanation: [describeSettings(app), REPEATS_SEARCH],
  };
}

async function runPage(app: SettingsApp, fragment: string): Promise<WebPage> {
  const { trace, errors } = app.run.state;
  // The picture on screen would be that of an earlier text.
  if (errors[0]) throw new Error(`line ${errors[0].line} has an error`);

  const { title, about } = app.heading;
  const untitled = defaultHeading(app, false);
  const lead = (about || untitled.about).split("\n");
  const { paragraphs, steps } = plainAccount(app);
  const answer = soleAnswer(app);
  const search = hasSearch(app) ? REPEATS_SEARCH : "";
  const result = answer ? `${answer.headline} ${answer.outlook}`.trim() : search;
  return {
    fragment,
    title: title || untitled.title,
    explanation: [...lead, ...paragraphs, result],
    steps,
    picture: trace.count ? svgFile(await app.core.svg("", "The run over time", "")) : undefined,
  };
}

/** Returns the page for a trace that is not open, given as JSON lines. */
export async function pageOfTrace(app: App, lines: string): Promise<WebPage> {
  const file = new ExternalRun(app.store.newRun(), pageCores(), "file", ACCOUNT_TITLE);
  try {
    await file.begin([], 0);
    await file.core.feed(new TextEncoder().encode(lines));
    await file.end();
    return await traceWebPage(file, ACCOUNT_TITLE);
  } finally {
    file.core.close();
  }
}

async function traceWebPage(app: Pick<App, "run" | "core">, title: string): Promise<WebPage> {
  const { trace, position } = app.run.state;
  // A file can hold a link that is too long to be sent by itself.
  const fragment = await encodeTrace(await app.core.lines(0), position - 1, Infinity);
  if (!fragment)
    throw new Error("the trace is too large. To abridge it, run synod link --html on its file");

  const account = accountOf(trace).map(({ event }) => withQuotes(trace.note(event)));
  const { timeline, problem = "" } = timelineOf(trace);
  const drawn = account.length ? INCIDENT_EVENTS : 0;
  return {
    fragment,
    title: electionOf(trace)?.title ?? (account.length ? ACCOUNT_TITLE : title),
    timeline,
    explanation: [problem, ...account, extentOf(app)],
    // The diagram has space for only a moment of the period, which may well look healthy.
    picture: timeline ? undefined : svgFile(await app.core.svg("", "", "", drawn)),
    remark: sensitiveNotice(trace),
  };
}

async function lessonPage(fragment: string, at: Place): Promise<WebPage> {
  const { path, number, page } = at;
  const count = path.pages.length;
  const texts = [
    inCourse(at) ? "" : "This lesson is not part of the Synod course.",
    count > 1 ? `${path.title || "A lesson"}: page ${number + 1} of ${count}.` : "",
    ...page.say.split("\n\n"),
    page.question?.text ?? "",
    ...(page.question?.answers.map((answer) => `○ ${answer.text}`) ?? []),
    // A goal often answers the question.
    page.goal && !page.question ? `Your goal: ${page.goal}` : "",
  ];
  return {
    fragment,
    title: page.title,
    explanation: texts.map(unmarked),
    remark: "It holds the lesson, and none of your answers.",
    // The diagram would reveal the nodes that the lesson conceals.
    picture: page.hidden?.length ? undefined : await openingDiagram(page.run),
  };
}

/** Draws a lesson's run up to its opening, because the rest would answer the lesson's question. */
async function openingDiagram(text: string): Promise<Blob | undefined> {
  let finish: (events: number) => void;
  const opening = new Promise<number>((resolve) => (finish = resolve));
  const core = pageCores().create((s) => {
    if (s.stream === "ended" || s.stream === "searching") finish((s.describe?.openAt ?? -1) + 1);
    else if (s.stream === "failed" || s.stream === "broken") finish(0);
  });
  try {
    const { errors } = await core.open({ text, case: 0, run: 0, control: -1 }, ANY_LAYOUT, false);
    const events = errors.length ? 0 : await opening;
    return events > 0 ? svgFile(await core.svg("", "The run so far", "", events)) : undefined;
  } finally {
    core.close();
  }
}

function svgFile(text: string): Blob {
  return new Blob([text], { type: "image/svg+xml" });
}
