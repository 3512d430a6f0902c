// Generates the situations of the ballot exercise. A situation says only which messages arrive. The
// core works out the promises and votes, so each state is one that Paxos can reach.

export const ACCEPTORS = ["Oslo", "Rome", "Lima", "Cairo", "Delhi"];
export const PROPOSERS = ["Ann", "Ben", "You"];
/** The value that each proposer wants. */
export const VALUES = ["deposit", "bonus", "fee"];

/** One thing that happens while the learner waits for replies. */
export interface Turn {
  acceptor: string;
  /** "overtaken" means that a rival's higher ballot reaches the acceptor first. */
  outcome: "answered" | "duplicated" | "lost" | "overtaken";
}

export interface Situation {
  seed: number;
  /** The scenario up to the learner's ballot. */
  history: string[];
  /** The highest ballot of that history. */
  latest: number;
  prepare: Turn[];
  accept: Turn[];
}

/** A seeded generator, so that a link reproduces its situation. */
class Random {
  constructor(private state: number) {}

  below(limit: number): number {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * limit);
  }

  shuffled<T>(items: T[]): T[] {
    const rest = [...items];
    return items.flatMap(() => rest.splice(this.below(rest.length), 1));
  }
}

/** The proposer whose series contains a ballot number. */
export function ownerOf(ballot: number): string {
  return PROPOSERS[(ballot - 1) % PROPOSERS.length]!;
}

/** The statement with which a ballot's owner starts it. */
export function start(ballot: number): string {
  const owner = ownerOf(ballot);
  return `${owner} proposes ${VALUES[PROPOSERS.indexOf(owner)]} with ${ballot}`;
}

export function generate(seed: number): Situation {
  const random = new Random(seed);
  const history = [
    "protocol paxos refuse=nack",
    "proposers Ann You Ben",
    `acceptors ${ACCEPTORS.join(" ")}`,
    `seed ${seed}`,
    "schedule by-hand",
  ];
  let latest = 0;
  let voters: string[] = [];
  // Ann and Ben take turns, and sometimes skip one of their numbers.
  const first = random.below(2);
  const ballots = 2 + random.below(2);
  for (let i = 0; i < ballots; i++) {
    const rival = PROPOSERS[(first + i) % 2]!;
    latest += 1 + random.below(3);
    while (ownerOf(latest) !== rival) latest++;
    // Avoid the previous ballot's voters, or nearly all ballots would carry the same value.
    const others = ACCEPTORS.filter((name) => !voters.includes(name));
    const asked = [...random.shuffled(others), ...voters].slice(0, 3);
    voters = asked.slice(0, random.shuffled([0, 1, 1, 2, 2, i === 0 ? 2 : 3])[0]);
    history.push(
      start(latest),
      `deliver prepare ${rival} -> ${asked.join(" ")}`,
      "lose all prepare",
      "deliver all promise",
      ...voters.flatMap((name) => [`deliver accept ${rival} -> ${name}`, "lose all accepted"]),
      "lose all accept",
    );
  }
  const prepare = turns(random, ["lost", "duplicated"]);
  const accept = turns(random, ["lost", "duplicated", "overtaken"]);
  return { seed, history, latest, prepare, accept };
}

/** Returns the turns of one phase. Some of the mishaps occur, so counting turns is not enough. */
function turns(random: Random, mishaps: Turn["outcome"][]): Turn[] {
  const order = random.shuffled(ACCEPTORS);
  const unlucky = random.shuffled(mishaps).slice(0, random.below(3));
  const extra = unlucky.map((outcome) => ({
    acceptor: outcome === "duplicated" ? order[0]! : order.pop()!,
    outcome,
  }));
  const all = order.map((acceptor): Turn => ({ acceptor, outcome: "answered" }));
  for (const turn of extra) all.splice(1 + random.below(2), 0, turn);
  return all;
}

/** The statements that make a turn happen. They leave the acceptor's reply in flight. */
export function statements(turn: Turn, request: "prepare" | "accept", ballot: number): string[] {
  const message = `${request} You -> ${turn.acceptor}`;
  switch (turn.outcome) {
    case "answered":
      return [`deliver ${message}`];
    case "lost":
      return [`lose ${message}`];
    case "duplicated":
      return [
        `duplicate ${request === "prepare" ? "promise" : "accepted"} ${turn.acceptor} -> You`,
      ];
    case "overtaken":
      return [
        start(ballot + 1),
        `deliver prepare ${ownerOf(ballot + 1)} -> ${turn.acceptor}`,
        "lose all prepare",
        "lose all promise",
        `deliver ${message}`,
      ];
  }
}
