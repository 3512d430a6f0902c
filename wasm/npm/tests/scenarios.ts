import { explore, link, open, run, SynodError, svg, type Verdict } from "@synodlab/synod";
import { equal, fails, holds } from "./claim.js";

/** The output of the synod command for one scenario. */
export interface Printed {
  id: string;
  text: string;
  verdict: Verdict;
  svg: string;
  /** The output of `synod explore --symmetry`. */
  explored?: Verdict;
}

const HEAD = "protocol paxos\nproposers P1 P2\nacceptors A1..A5\n";
const VAST = `${HEAD}explore numbers 0..9 values red blue\n`;
const unlinked = (picture: string) => picture.replace(/#s=\d\.[^"<]+/g, "LINK");

/**
 * Compares the package's results with the command's. Returns the link made in this runtime, so that
 * the Go test can decode it.
 */
export async function resultsMatchTheCommand(printed: Printed): Promise<string> {
  const { id, text, verdict, explored } = printed;
  const ours = await run(text);
  equal({ ...ours, link: verdict.link }, verdict, `verdict of ${id}`);
  equal(await open(ours.link), await open(verdict.link), `link of ${id}`);
  equal(await link(id), ours.link, `link by the id ${id}`);
  equal(unlinked(await svg(verdict.link)), unlinked(printed.svg), `picture of ${id}`);
  if (explored) equal(await explore(text, { symmetry: true }), explored, `search of ${id}`);
  return ours.link;
}

export async function linksAndOptionsSelectTheDiagram(): Promise<void> {
  const selection = { case: "beyond", run: 3, publicUrl: "https://example.org/" };
  const made = await link("M-50", { ...selection, at: 5 });
  const { text, ...view } = await open(made);
  equal(view, { at: 5, run: 3, case: 1 }, "view");
  equal((await open(`> see (${made.replace(/.{70}(?=.{60})/g, "$&\n> ")}).`)).text, text, "mail");
  equal((await open("https://example.org/#K-15&at=3")).at, 3, "short link");
  const heading = false;
  equal(
    await svg(made, { heading }),
    await svg(text, { ...selection, heading }),
    "run of a link",
  );
  holds((await svg(made, { heading })) !== (await svg(text, { heading })), "it is not the first");
  const options = [
    ...[{}, { control: 0 }, { vertical: true }, { spacing: 90 }, { from: 9 }, { to: 9 }],
    ...([{ theme: "dark" }, { theme: "light" }, { words: "karp" }, { detail: "story" }] as const),
  ];
  const pictures = await Promise.all(options.map((o) => svg("B-01", { ...o, heading })));
  equal(new Set(pictures).size, options.length, "different pictures");
  equal((await run("M-50", { case: "none" })).cases.length, 1, "cases that ran");
}

export async function everyKindOfLinkOpens(): Promise<void> {
  const { text } = await open("paxos.ballots");
  for (const form of [
    "https://page.test/#paxos.ballots",
    "https://edge.test/d/paxos.ballots.svg",
  ])
    equal((await open(form)).text, text, form);
  const events = '{"event":0,"at":0,"node":"A1","kind":"promise","ballot":10}\n';
  const made = await link(events);
  const opened = await open(`https://edge.test/r/${made.slice(1)}`);
  equal([opened.text, opened.trace], [events, true], "a trace");
  for (const source of [events, made]) holds((await svg(source)).includes("A1"), "its picture");
  await fails(() => run(made), /^SynodError: a trace cannot be run/);
}

export async function runStaysWithinItsMemoryLimit(): Promise<void> {
  const text = "protocol multi-paxos\nservers S1..S5\nclients C1\nC1 sends m1..m5000\nuntil 300s";
  const bytes = 16 << 20;
  await fails(() => run(text, { bytes }), /^SynodError: this needs more than 92 MiB/);
  holds((await run("K-15", { bytes })).passed, "the next run");
}

export async function searchReportsProgressAndCanBeAborted(): Promise<void> {
  const stop = new AbortController();
  const states: number[] = [];
  const search = explore(VAST, {
    signal: stop.signal,
    onProgress(progress) {
      // Abort from a timer, which can fire only if the search yields to the event loop.
      if (states.push(progress.states) === 3) setTimeout(() => stop.abort(new Error("enough")));
    },
  });
  const [beside] = await Promise.all([run("K-15"), fails(() => search, /enough/)]);
  holds(beside.passed, "a run beside a search passes");
  holds(states[2]! > states[0]!, `states grow: ${states}`);
  await fails(() => explore(VAST, { signal: AbortSignal.abort() }), /AbortError/);
  await fails(() => explore(VAST, { onProgress: () => holds(false, "mine") }), /mine/);
  const [cut] = (await run(VAST, { states: 1000 })).explorations;
  equal([cut?.complete, cut?.bounded], [false, "states"], "a bounded search");
  holds((await svg(VAST)).startsWith("<svg"), "a picture waits for no search");
}

export async function scenarioWithoutAnExploreLineIsSearched(): Promise<void> {
  const lucky = (protocol: string): string =>
    `protocol ${protocol}\nproposers P1 P2\nacceptors A1..A3\nP1 proposes red\n`;

  holds((await run(lucky("textbook quorum=1"))).passed, "the run alone passes");
  const broken = await explore(lucky("textbook quorum=1"));
  equal([broken.passed, broken.cases[0]?.passed], [false, false], "a search finds a violation");
  const { checks } = await run(broken.explorations.at(-1)!.counterexample);
  holds(checks.map((check) => check.status).includes("breaks"), "its counterexample fails");

  const cut = await explore(lucky("paxos"), { states: 10 });
  equal([cut.passed, cut.explorations.length], [false, 4], "unfinished searches do not pass");

  const vote = "protocol vote\nproposers P1\nacceptors A1\ncase a one\nP1 proposes red\n";
  const { passed, cases } = await explore(`${vote}case b two\nP1 proposes blue\n`);
  equal([passed, ...cases.map((c) => c.explorations.length)], [true, 4, 4], "each case is safe");

  const own = await explore("M-05", { states: 10 });
  holds(own.cases[0]!.violations.length > 0, "the run's own violation is reported");

  const flawed = await explore("protocol two-servers\nservers S1 S2\nclients C1\n");
  holds(!flawed.passed && flawed.explorations[0]!.unknown !== "", "an unknown answer fails");
}

export async function badInputIsRefusedWithoutSideEffects(): Promise<void> {
  const before = await run("K-15");
  for (const call of [run, explore, svg, link]) {
    await fails(() => call(`${HEAD}P1 propses red`), /^SynodError: 4:4: .*proposes/);
    await fails(() => call("# x\n".repeat(300_000)), /^SynodError: .*at most 65536/);
    await fails(() => call(before.link.slice(0, -20)), /^SynodError: link/);
    await fails(() => call("K-999"), /^SynodError: the library has no scenario K-999/);
    await fails(() => call("my.synod"), /^SynodError: my.synod is not a scenario/);
    await fails(() => call("M-50", { case: "no" }), /^SynodError: .*case.*within/);
    await fails(() => call(7 as never), /^TypeError: the scenario must be a string, not 7/);
    await fails(() => call("K-15", null as never), /^TypeError: options must be an object/);
    await fails(() => call("K-15", { cas: 1 } as never), /^TypeError: unknown option cas/);
  }
  await fails(() => run(""), /^SynodError: .*protocol/);
  await fails(() => open(HEAD), /^SynodError: link/);
  await fails(() => open("#s=1.AAAA"), /^SynodError: .*damaged/);
  await fails(() => run("K-15", { states: Number.NaN }), /states must be an integer/);
  await fails(() => svg("K-15", { words: "x" as never }), /words must be one of lamport/);
  await fails(() => svg("K-15", { from: 9999 }), /past the last event/);
  await fails(() => svg("K-15", { run: 1 }), /no run 1/);
  await fails(() => link("K-15", { control: 0 }), /no control 0/);
  await fails(() => link("K-15", { publicUrl: "mailto:a" }), /http or https/);
  const error = await run(`${HEAD}P1 propses red`).catch((e: unknown) => e);
  holds(error instanceof SynodError && error.errors[0]?.line === 4, "an error has its place");
  equal(await run("K-15"), before, "the verdict afterwards");
}
