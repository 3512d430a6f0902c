// Runs the same SQL in a plain object and in a group, in workerd, and compares every result.

import { group, replicate, stub, toBackup } from "@synodlab/synod";
import { sqlite } from "@synodlab/synod/sqlite";
import { encode } from "../../src/group/common/codec";
import { Random } from "../../src/testing/random";
import { CONTENTLESS_QUERIES, EDGES, UNUSUAL_QUERIES, UNUSUAL_TABLES } from "./edges";
import { Generator } from "./random";
import { type Step, Subject } from "./subject";

const CALLS = 60;
const OPTIONS = { timeoutMs: 30_000 };
const REFUSAL = /^a replicated class cannot use|^the call was undone/;

export interface Report {
  compared: number;
  /** The steps that threw the same error, and the calls that both objects have undone. */
  errors: number;
  undone: number;
  difference?: string;
}

interface Objects {
  getByName(name: string): Pick<Locks, "runPlain">;
}

export class Locks extends replicate(Subject, { sqlite }) {
  #plain: Subject;

  constructor(ctx: { storage: object }, env: object) {
    super(ctx, env);
    this.#plain = new Subject(ctx);
  }

  runPlain(steps: Step[]): Promise<unknown[]> {
    return this.#plain.run(steps);
  }
}

/** Repeats a call that a busy machine has let time out. */
function patiently<T>(call: () => Promise<T>, attempts = 4): Promise<T> {
  return call().catch((error: Error) => {
    if (error.name !== "UnavailableError" || attempts === 1) throw error;
    return patiently(call, attempts - 1);
  });
}

class Comparison {
  readonly report: Report = { compared: 0, errors: 0, undone: 0 };

  constructor(
    private objects: Objects,
    private plainName: string,
    private groupName: string,
  ) {}

  /** Reports whether both objects still have the same data. */
  async compare(steps: Step[]): Promise<boolean> {
    const { objects, report } = this;
    const toError = (error: Error) => error;
    const plain = await objects.getByName(this.plainName).runPlain(steps).catch(toError);
    const client = stub<Subject>(objects, this.groupName, {
      ...OPTIONS,
      key: crypto.randomUUID(),
    });
    const wrapped = await patiently(() => client.run(steps)).catch(toError);

    if (plain instanceof Error && wrapped instanceof Error && REFUSAL.test(wrapped.message)) {
      report.undone++;
      // A plain object keeps what it has committed earlier in the call.
      return !/"(sync|transaction|read a body|deleteAll)"/.test(JSON.stringify(steps));
    }
    if (plain instanceof Error || wrapped instanceof Error)
      return this.differ(steps, String(plain), String(wrapped));

    const show = (value: unknown) => encode(value, "result");
    const found = [...plain.keys()].filter((i) => show(plain[i]) !== show(wrapped[i]));
    const isFlat = plain.length === steps.length;
    for (const i of found)
      this.differ(isFlat ? steps[i] : steps, show(plain[i]), show(wrapped[i]));
    report.compared += plain.length;
    report.errors += plain.filter((result) => /^\w*Error/.test(String(result))).length;
    return !found.length;
  }

  private differ(steps: unknown, plain: string, wrapped: string): false {
    const lines = [JSON.stringify(steps), `  plain:   ${plain}`, `  wrapped: ${wrapped}`];
    const short = lines.map((line) => line.replaceAll(/(long ){3,}/g, "long...").slice(0, 1500));
    this.report.difference = `${this.report.difference ?? ""}\n${short.join("\n")}`;
    return false;
  }
}

/** Runs the calls of a seed. After a call that the objects undo differently, both start again. */
async function compareCalls(comparison: Comparison, generator: Generator, calls: number) {
  for (let n = 0; n < calls && !comparison.report.difference; n++) {
    const isEqual = await comparison.compare(generator.call());
    if (!isEqual && !comparison.report.difference)
      await comparison.compare([["deleteAll"], ...generator.schema()]);
  }
  await comparison.compare(generator.dump());
}

async function compareSeed(objects: Objects, seed: string): Promise<Report> {
  const generator = new Generator(new Random(Number(seed)));
  const comparison = new Comparison(objects, `plain ${seed}`, `group ${seed}`);
  await comparison.compare(generator.schema());
  await compareCalls(comparison, generator, CALLS);
  return comparison.report;
}

/** Moves the plain object of a seed into a group after a restart, and goes on with both. */
async function compareImport(objects: Objects, seed: string): Promise<Report> {
  const generator = new Generator(new Random(-Number(seed)));
  const restarted = new Comparison(objects, `plain ${seed}`, `group ${seed}`);
  await restarted.compare(generator.dump());
  if (restarted.report.difference) return restarted.report;

  await patiently(() => group(objects, `plain ${seed}`, OPTIONS).importPlainObject());
  const comparison = new Comparison(objects, `plain ${seed}`, `plain ${seed}`);
  await comparison.compare(generator.dump());
  await compareCalls(comparison, generator, CALLS / 3);
  return comparison.report;
}

/** Copies a group under another name, so that it can be compared with its plain object afterward. */
async function copyGroup(objects: Objects, name: string, copy: string): Promise<void> {
  const backup = await patiently(() => group(objects, name, OPTIONS).export());
  await patiently(() => group(objects, copy, OPTIONS).import(backup, { replace: true }));
}

/** Moves a seed's first group out, over the tables of its plain object, which has moved on. */
async function compareExport(objects: Objects, seed: string): Promise<Report> {
  const name = `plain ${seed}`;
  await group(objects, name, OPTIONS).destroy();
  await patiently(() => group(objects, name, OPTIONS).import(toBackup([])));
  await copyGroup(objects, `group ${seed}`, name);
  await patiently(() => group(objects, name, OPTIONS).moveOut());

  const comparison = new Comparison(objects, name, `group ${seed}`);
  await comparison.compare(new Generator(new Random(0)).dump());
  return comparison.report;
}

/** Moves unusual tables into a group, and from there into another plain object. */
async function compareMoves(objects: Objects): Promise<Report> {
  for (const name of ["imported", "started"])
    await objects.getByName(name).runPlain([["exec", "raw", "CREATE TABLE empty (a)"]]);
  await stub<Subject>(objects, "started", OPTIONS).run([]);
  for (const name of ["imported", "imported", "started"])
    await group(objects, name, OPTIONS).importPlainObject();
  const empty = new Comparison(objects, "imported", "imported");
  await empty.compare([["exec", "raw", "SELECT * FROM empty"]]);
  if (empty.report.difference) return empty.report;

  await objects.getByName("source").runPlain(UNUSUAL_TABLES);
  const client = group(objects, "source", OPTIONS);
  await client.importPlainObject();
  const { pages } = JSON.parse(await client.export()).state;
  if (pages.some((page: string) => atob(page).includes("confidential")))
    throw new Error("the import has brought the terms of a deleted row");
  const into = new Comparison(objects, "source", "source");
  await into.compare([...UNUSUAL_QUERIES, ...CONTENTLESS_QUERIES]);
  if (into.report.difference) return into.report;

  // Some of those queries have written to the plain object.
  await client.erasePlainObject({ force: true });
  const source = stub<Subject>(objects, "source", OPTIONS);
  await source.run([["exec", "raw", "DROP TABLE contentless"]]);
  await copyGroup(objects, "source", "target");
  await group(objects, "target", OPTIONS).moveOut();
  const out = new Comparison(objects, "target", "source");
  await out.compare(UNUSUAL_QUERIES);

  // A rebuilt index would show this row, which the class has left out.
  const hide = "DROP TRIGGER indexed; INSERT INTO docs (body) VALUES ('a private fox')";
  await source.run([["exec", "raw", hide]]);
  const refusal = await client.moveOut().then(String, String);
  if (!refusal.includes("external does not match its content"))
    throw new Error(`an index was rebuilt with other rows: ${refusal}`);
  // The plain object is unchanged, or the group would refuse this call.
  await out.compare([["exec", "raw", "SELECT rowid FROM external('fox')"]]);
  return out.report;
}

async function compareEdges(objects: Objects): Promise<Report> {
  const comparison = new Comparison(objects, "plain edges", "group edges");
  for (const steps of Object.values(EDGES)) await comparison.compare([["deleteAll"], ...steps]);
  return comparison.report;
}

const PHASES = {
  calls: compareSeed,
  import: compareImport,
  export: compareExport,
  moves: compareMoves,
  edges: compareEdges,
};

export default {
  async fetch({ url }: Request, { OBJECTS }: { OBJECTS: Objects }): Promise<Response> {
    const [, phase, seed] = new URL(url).pathname.split("/");
    const report = PHASES[phase as keyof typeof PHASES](OBJECTS, seed!);
    return Response.json(await report.catch((error: Error) => ({ difference: error.stack })));
  },
};
