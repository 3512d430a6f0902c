// Compares two runs, one above the other: for example a branch and its parent, or the same steps
// under another protocol variant. One playhead moves both, and the first difference is marked.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import type { Cores } from "../engine/cores";
import type { View } from "../engine/link";
import { statementOf } from "../engine/statements";
import { withFullStop } from "../model/narration";
import type { Trace } from "../model/trace";
import { entryOf, textOf } from "../state/catalog";
import type { Run } from "../state/run";
import { Session } from "../state/session";
import type { Entry, Menu, Store } from "../state/store";
import { icon } from "../ui/icons";

/** The app, with the second run. */
export interface CompareApp extends App {
  comparison: Comparison;
}

/** How many runs the menu offers. */
const LISTED = 9;

/** A run that the shown one can be compared with. */
interface Other {
  /** Identifies the other run across edits of the displayed run. */
  id: string;
  caption: string;
  /** Its scenario, or the library entry that has the scenario. */
  source: string | Entry;
  view: View;
}

export class Comparison {
  run: Run;
  /** The description of the second run, or "" if no comparison is open. */
  caption = "";
  private id = "";
  private session: Session | undefined;
  /** The inputs that the second run was opened with, as JSON. */
  private opened = "";
  private traces: [Trace, Trace] | undefined;
  private same = 0;

  constructor(
    private store: Store,
    private cores: Cores,
  ) {
    this.run = store.newRun();
  }

  get open(): boolean {
    return this.caption !== "";
  }

  begin({ id, caption }: Other): void {
    this.close();
    [this.id, this.caption] = [id, caption];
    this.session = new Session(this.store, this.run, this.cores);
  }

  /**
   * Runs the second run again after the user has changed the first, so that both still have the
   * same steps. It closes the comparison if the Compare menu no longer lists the second run, as
   * when another scenario is opened.
   */
  private async update(session: Session): Promise<void> {
    const { pending, parsed, words, position } = this.store.run.state;
    // While the scenario is changing or has an error, the first diagram shows the previous run.
    if (pending || !parsed?.ok) return;
    const other = others(this.store).find((o) => o.id === this.id);
    if (!other) return this.close();
    const { source, view } = other;
    const inputs = JSON.stringify([typeof source === "string" ? source : source.id, view, words]);
    if (inputs === this.opened) return;
    this.opened = inputs;
    const text = typeof source === "string" ? source : await textOf(this.store, source);
    if (session === this.session)
      await session.begin(text, { ...view, at: position - 1 }, undefined, words);
  }

  close(): void {
    this.caption = this.opened = "";
    this.session?.core.close();
    this.session = undefined;
    this.run = this.store.newRun();
    this.store.changed();
  }

  reshape(rowHeight: number, vertical: boolean): void {
    this.session?.loader.reshape(rowHeight, vertical);
  }

  /** How many events the two runs have in common. Undefined until both runs are available. */
  get common(): number | undefined {
    const { trace, pending } = this.store.run.state;
    const other = this.run.state.trace;
    if (!this.open || pending || this.run.state.pending || !trace.count || !other.count)
      return undefined;
    if (this.traces?.[0] !== trace || this.traces[1] !== other)
      [this.traces, this.same] = [[trace, other], 0];
    const most = Math.min(trace.count, other.count);
    while (this.same < most && alike(trace, other, this.same)) this.same++;
    return this.same;
  }

  /** Updates the second run, and moves its playhead to match the first. */
  follow(): void {
    if (this.session) void this.update(this.session);
    this.run.hide(this.store.run.hiddenNames);
    const { common } = this;
    if (common === undefined) return;
    const { trace, position } = this.store.run.state;
    const there = counterpart(trace, position, this.run.state.trace, common);
    if (there !== this.run.state.position)
      this.run.set({ position: there, moved: true, cursor: undefined });
  }

  /** Returns the position in the first run that corresponds to an event of the second. */
  positionAt(event: number): number {
    const { trace } = this.store.run.state;
    return counterpart(this.run.state.trace, event + 1, trace, this.common ?? 0);
  }
}

/**
 * Returns the position in the other run that corresponds to `position`. Until the runs diverge,
 * that is the same event. Afterward it is the same simulated time.
 */
function counterpart(trace: Trace, position: number, other: Trace, common: number): number {
  if (position <= common) return position;
  if (position >= trace.count) return other.count;
  const now = trace.at(position - 1);
  let there = common;
  while (there < other.count && other.at(there) <= now) there++;
  return there;
}

/** Whether event i is the same in both runs, ignoring which scenario line caused it. */
function alike(a: Trace, b: Trace, i: number): boolean {
  return (
    a.kind(i) === b.kind(i) &&
    a.at(i) === b.at(i) &&
    a.node(i) === b.node(i) &&
    a.from(i) === b.from(i) &&
    a.to(i) === b.to(i) &&
    a.ballot(i) === b.ballot(i) &&
    a.slot(i) === b.slot(i) &&
    a.value(i) === b.value(i) &&
    a.note(i) === b.note(i)
  );
}

/** Lists the runs to compare with: other branches, protocol variants, and related scenarios. */
function others(store: Store): Other[] {
  const { branches, branch, text, parsed, case: chosen, run, control } = store.run.state;
  const { library } = store.state;
  const same = { case: chosen, run };
  const parent = branches[branch]?.parent ?? -1;
  const texts = branches
    .filter((b) => b.id !== branch)
    .sort((a, b) => Number(b.id === parent) - Number(a.id === parent))
    .map((b) => ({
      id: `branch ${b.id}`,
      caption: b.id === 0 ? "the original" : `the branch “${b.said}”`,
      source: b.text,
      view: same,
    }));
  const controls = parsed?.cases?.[chosen]?.controls ?? [];
  const rules = ["the original protocol", ...controls.map(describeControl)]
    .map((caption, i) => ({
      id: caption,
      caption,
      source: text,
      view: { ...same, control: i - 1 },
    }))
    .filter(({ view }) => view.control !== control);
  const here = entryOf(library, branches[0]?.text ?? text);
  const related = library
    .filter((e) => here?.next.includes(e.id) || here?.previous.includes(e.id))
    .map((e) => ({ id: e.id, caption: `${e.id}, ${e.title}`, source: e, view: {} }));
  return [...texts, ...rules, ...related];
}

/**
 * Describes the run of a scenario's `control` line, which repeats the same steps under another
 * protocol variant.
 */
function describeControl(control: string): string {
  return `the same steps with ${statementOf(control).args.join(" ")}`;
}

/** The Compare button, which opens a menu of the runs to compare with. */
export function compareButton(app: CompareApp): TemplateResult | typeof nothing {
  const all = app.run.state.source === "text" ? others(app.store).slice(0, LISTED) : [];
  if (!all.length || app.comparison.open) return nothing;
  const open = (e: Event): void => {
    const button = e.currentTarget as HTMLElement;
    const box = button.getBoundingClientRect();
    const items = all.map((o): Menu["items"][0] => [o.caption, () => app.comparison.begin(o)]);
    const title = (): string => "Compare this run with";
    app.store.set({ menu: { x: box.left, y: box.bottom + 4, title, items, from: button } });
  };
  return html`<button class="act" title="Show another run below this one" @click=${open}>
    Compare
  </button>`;
}

/** The heading of the second run, which names it and says where the two runs diverge. */
export function comparison(app: CompareApp): TemplateResult | typeof nothing {
  const { comparison: c } = app;
  if (!c.open) return nothing;
  const { common, run } = c;
  const { errors, running } = run.state;
  const first = app.run.state.trace;
  const ends = common !== undefined && common >= Math.max(first.count, run.state.trace.count);
  const parts = common !== undefined && !ends && !(running && common >= run.state.trace.count);
  const sentence = (of: Run): string => {
    if (common! >= of.state.trace.count) return "The run ends here.";
    return withFullStop(of.narrator?.sentence(common!) ?? "");
  };
  return html`<div class="beneath">
    <p>
      <span>Compared with <b>${c.caption}</b></span>
      <button
        class="ghost square right"
        aria-label="Close the comparison"
        @click=${() => c.close()}
      >
        ${icon("close")}
      </button>
    </p>
    ${errors.length ? html`<p class="alarm">${errors[0]!.text}</p>` : nothing}
    ${ends ? html`<p class="quiet">The two runs are identical.</p>` : nothing}
    ${
      parts
        ? html`<p class="parting" role="status">
            <button class="jump" @click=${() => app.go(common! + 1)}>
              The runs diverge at event ${common! + 1}</button
            ><span><b>Above:</b> ${sentence(app.run)}</span>
            <span><b>Below:</b> ${sentence(run)}</span>
          </p>`
        : nothing
    }
  </div>`;
}
