// The options that the library presents as mistakes. The form's search is too small to expose many
// of them, so its answer leads to the library's counterexample instead of calling them safe.

import type { Options } from "./settings";

interface Mistake {
  /** Matches the option, such as adopt=lowest. */
  option: RegExp;
  /** The library scenario that shows it, and the index of its `case` section. */
  id: string;
  case?: number;
  /** What the failure needs beyond the form's search, if that is known. */
  needs?: string;
  /** Whether it only keeps a value from being chosen. */
  stalls?: boolean;
  /** Whether the other options make it a correct variant of Paxos. */
  unless?(options: Options): boolean;
}

/** A mistake, and the option that makes it. */
export type KnownMistake = Mistake & { text: string };

const THIRD_BALLOT = "a third ballot";
const FORGOTTEN_BALLOT = "a proposer that forgets its ballot in a restart";

/** Either rule keeps an older vote from replacing a newer one, as the variants of B-14 show. */
const protectsVotes = (o: Options) => o.keep === "highest" || o.accept === "equal";

const storesBallot = ({ disk = "all" }: Options) =>
  disk.split(",").some((field) => field === "all" || field === "n");

const MISTAKES: Mistake[] = [
  // An acceptor that insists on its promised ballot accepts nothing without a prepare.
  { option: /^phase1=skip/, id: "B-63", unless: (o) => o.accept === "equal" },
  {
    option: /^(raises=no|accept=literal)/,
    id: "B-14",
    needs: THIRD_BALLOT,
    unless: protectsVotes,
  },
  { option: /^accept=any/, id: "L-03" },
  { option: /^adopt=lowest/, id: "L-04", case: 2, needs: THIRD_BALLOT },
  { option: /^adopt=any/, id: "E-25", needs: THIRD_BALLOT },
  { option: /^adopt=none/, id: "T-05", case: 2 },
  { option: /^report=no/, id: "M-44" },
  { option: /^ballots=one/, id: "B-19", needs: "more ballots" },
  { option: /^count=across/, id: "B-20", needs: "separate learners" },
  { option: /^stale=counted/, id: "B-16", needs: "a proposer that tries a second ballot" },
  { option: /^believe=yes/, id: "B-25" },
  { option: /^tally=messages/, id: "B-17" },
  { option: /^count-nack=yes/, id: "X-07", case: 2, needs: "acceptors that send rejections" },
  { option: /^refused=failed/, id: "B-22", needs: "a client whose proposer is rejected" },
  { option: /^answers=early/, id: "B-01" },
  { option: /^recall=promise/, id: "B-06" },
  { option: /^wiped=votes/, id: "B-11", needs: "a wiped disk" },
  {
    option: /^answer=at-least/,
    id: "L-17",
    needs: FORGOTTEN_BALLOT,
    unless: storesBallot,
  },
  { option: /^echo=no/, id: "B-21", needs: FORGOTTEN_BALLOT },
  // The disk lacks the promise, or a part of the vote.
  { option: /^disk=(?!.*(all|n_h))/, id: "B-02" },
  { option: /^disk=(?!.*(all|n_a.*v_a|v_a.*n_a))/, id: "B-03" },
  { option: /^answer=at-least/, id: "B-18", case: 1, unless: (o) => o.numbers !== "counter" },
  { option: /^accept=above/, id: "B-18", stalls: true },
  { option: /^answer=once/, id: "B-18", case: 2, needs: "a lost promise", stalls: true },
];

/** Returns a known mistake among the options, and its text. Those that break safety come first. */
export function knownMistake(options: Options): KnownMistake | undefined {
  const texts = Object.entries(options).map((option) => option.join("="));
  for (const mistake of MISTAKES) {
    const text = texts.find((t) => mistake.option.test(t));
    if (text && !mistake.unless?.(options)) return { ...mistake, text };
  }
  return undefined;
}
