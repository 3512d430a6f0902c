// Describes single events in words. The core supplies the names of messages and a sentence template
// for each kind of event, and this file fills in the templates. Which events matter, and why, is in
// the core's account.

import type { Account, Describe } from "../engine/abi";
import {
  Kind,
  NO_NODE,
  NO_NUMBER,
  NOTE_SENTENCES,
  PARTS_FROM,
  SENTENCES,
} from "../engine/core.gen";
import type { Layout } from "../engine/layout";
import { changesLink, endOfChange, Links } from "./links";
import type { Trace } from "./trace";

export class Narrator {
  constructor(
    readonly trace: Trace,
    readonly describe: Describe,
    private layout: Layout | undefined,
    /** The selected notation, which determines the names of messages and variables. */
    private words: string,
    private stateText: (history: number) => string,
    /** The core's account, once it has arrived. A real cluster or a trace file has none. */
    readonly account?: Account,
  ) {}

  /** Returns a node's name for use in a sentence. A numeric name such as 2 becomes "node 2". */
  node(n: number): string {
    const name = this.describe.nodes[n]?.name ?? "";
    return /^\d/.test(name) ? `node ${name}` : name;
  }

  /** Like `node`, but capitalized for the start of a sentence or a title. */
  title(n: number): string {
    return capitalNode(this.node(n));
  }

  /** Returns the name of a row of the state table. */
  row(row: number): string {
    const r = this.describe.rows[row];
    return r ? (r.words?.[this.words] ?? r.name) : "";
  }

  /** Returns the symbol for an empty cell in a row, such as -1, nil or ⊥. */
  emptySymbol(row: number): string {
    return this.describe.rows[row]?.none?.[this.words] ?? "–";
  }

  /**
   * Returns the name of event i's message, such as Q1(11). If the message has an arrow in the
   * diagram, this is the arrow's label.
   */
  label(i: number): string {
    const { layout } = this;
    const kind = this.describe.kinds?.[this.trace.type(i)];
    const plain = kind?.words?.[this.words] || kind?.name || "a message";
    return layout?.labelOf(i) || layout?.labelOf(this.trace.cause(i)) || plain;
  }

  /** Whether event i is the last of the run and is hidden in the diagram. */
  isHiddenEnd(i: number): boolean {
    const { layout, trace } = this;
    const whole = layout?.count === trace.count && i === trace.count - 1;
    return whole && layout!.endsHidden;
  }

  /**
   * Returns, in order, the commands that a state machine had executed at event i. For a reply, they
   * are the commands that the reply reflects.
   */
  state(i: number): string {
    return this.history(this.trace.state(i));
  }

  /**
   * Returns the text of the sequence of executed commands that has number h. Sequence 0 is empty.
   */
  history(h: number): string {
    return h === 0 ? "" : this.stateText(h);
  }

  /** Whether event i is a note that was written for a different run, and may be false. */
  withholds(i: number): boolean {
    return this.describe.withheld?.includes(i) ?? false;
  }

  /** Describes event i in one sentence, without a period. */
  sentence(i: number): string {
    if (this.isHiddenEnd(i)) return "The run ends";
    if (this.withholds(i)) return "The note here is hidden, because it describes a different run";
    const whole = template(this.trace, i)
      .replace(/\[([^\]]*)\]/g, (_, part: string) =>
        names(part).some((name) => !this.field(i, name)) ? "" : part,
      )
      .replace(NAME, (_, name: string, none = "") => this.field(i, name) || none);
    const network = this.networkChange(i);
    if (!network) return secondPerson(capitalNode(whole));
    // A partition has one event for each link that it cuts. For all but the last, also name the
    // link, so that the sentences differ.
    return i === endOfChange(this.trace, i)
      ? network
      : `${network} (${whole.replace(/^T/, "t")})`;
  }

  /** Describes the violation at event i without the name of its property, and without a period. */
  violation(i: number): string {
    const clause = this.trace.value(i);
    const [first = ""] = clause.split(" ");
    // The name of a node or a value keeps its case.
    const isName = this.trace.hasText(first) || this.describe.nodes.some((n) => n.name === first);
    return isName ? clause : clause.charAt(0).toUpperCase() + clause.slice(1);
  }

  /** Describes the resulting network, if event i is one of several simultaneous link changes. */
  private networkChange(i: number): string | undefined {
    const { trace } = this;
    if (!changesLink(trace, i)) return undefined;
    const last = endOfChange(trace, i);
    if (last === i && endOfChange(trace, i - 1) !== i) return undefined;
    const links = new Links(trace, i);
    if (links.allWork) return "The network is healed";
    const sides = links.sides();
    if (!sides) return undefined;
    const names = this.describe.nodes.map((n) => n.name);
    const parted = sides.flat();
    if (parted.length === 2 && names.length > 2)
      return `${this.title(parted[0]!)} and ${this.node(parted[1]!)} cannot reach each other`;
    const listed = sides.map((side) => side.map((n) => names[n]).join(" ")).join(" | ");
    const rest = names.filter((_, n) => !parted.includes(n));
    const exempt = rest.length ? `, but everyone can reach ${rest.join(", ")}` : "";
    return `The network is partitioned into ${listed}${exempt}`;
  }

  /** Returns the value of a template's placeholder for event i, or "" if the event has none. */
  private field(i: number, name: string): string {
    const t = this.trace;
    switch (name) {
      case "node":
        return this.node(t.node(i));
      case "from":
        return this.node(t.from(i));
      case "to":
        return this.node(t.to(i));
      case "message":
        return this.label(i);
      case "ballot":
        return number(t.ballot(i));
      case "vBallot":
        return number(t.vBallot(i));
      case "slot":
        return number(t.slot(i));
      case "value":
        return t.value(i);
      case "vValue":
        return t.vValue(i);
      case "state":
        return t.vValue(i) || this.state(i);
      default:
        return t.note(i);
    }
  }
}

/** Matches a placeholder in braces, with an optional default after a vertical bar. */
const NAME = /\{(\w+)(?:\|([^}]*))?\}/g;

function names(part: string): string[] {
  return [...part.matchAll(NAME)].map((m) => m[1]!);
}

/** Returns the sentence template for event i. */
function template(trace: Trace, i: number): string {
  const kind = trace.kind(i);
  const note = trace.note(i);
  const seen = (kind === Kind.Crash || kind === Kind.Restart) && NOTE_SENTENCES[note];
  // A recording does not show why it ends, so the account with which it begins claims no crash.
  if (kind === Kind.Crash && !seen && trace.value(0) === "account-remark")
    return "The recording of {node} ends";
  if (kind !== Kind.Note) return seen || (SENTENCES[kind] ?? "");
  if (trace.node(i) === NO_NODE) return "{note}";
  return trace.fact(i)?.sentence ?? NOTE_SENTENCES[note] ?? NOTE_SENTENCES["*"] ?? "";
}

/** Corrects the grammar around a node that is named You, as the learner's node in a lesson is. */
function secondPerson(sentence: string): string {
  return sentence
    .replace(/^You (\w+?)(?:(?<=sh)e)?s\b/, "You $1")
    .replace(/^You .*/, (own) =>
      own.replaceAll(" its ", " your ").replace(" and has ", " and have "),
    )
    .replace(/\b(to|from|of) You\b/g, "$1 you");
}

/** Capitalizes a leading "node". A node's own name keeps its case. */
function capitalNode(text: string): string {
  return text.replace(/^node /, "Node ");
}

export function number(n: number): string {
  if (n === NO_NUMBER) return "";
  if (n > PARTS_FROM) return String(n);
  // The ballot of a production replica: its round, its disk's incarnation, and its node ID.
  return `${Math.floor(-n / 2 ** 24)}.${Math.floor(-n / 2 ** 8) % 2 ** 16}.${-n % 2 ** 8}`;
}

/** Formats a virtual time in microseconds, in the most readable unit. */
export function time(us: number): string {
  if (us < 1000) return `${us} µs`;
  if (us < 1_000_000) return `${trim(us / 1000)} ms`;
  return `${trim(us / 1_000_000)} s`;
}

function trim(n: number): string {
  return n.toFixed(3).replace(/\.?0+$/, "");
}

/** Appends a period, unless the sentence already ends in punctuation, as a user's note may. */
export function withFullStop(sentence: string): string {
  return /[.!?…]$/.test(sentence) ? sentence : `${sentence}.`;
}
