// A map whose keys can be walked in the order of their UTF-8 bytes, as in a plain object's storage.

/** Keys are kept in runs of at most this length, so that an insertion moves little memory. */
const MAX_RUN = 512;

/** A lone surrogate, which sorts after any text that a valid key can continue with. */
export const HIGHEST = "\udfff";

/** Moves surrogates above all other UTF-16 code units, which is where UTF-8 has them. */
function rank(unit: number): number {
  return unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit;
}

export function precedes(a: string, b: string): boolean {
  for (let i = 0; i < a.length && i < b.length; i++) {
    const ours = a.charCodeAt(i);
    const theirs = b.charCodeAt(i);
    if (ours !== theirs) return rank(ours) < rank(theirs);
  }
  return a.length < b.length;
}

/** Returns the first index below `length` for which `isBefore` is false, or else `length`. */
function search(length: number, isBefore: (index: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class SortedMap<T> {
  private values = new Map<string, T>();
  /** Only the last run can be empty. */
  private runs: string[][] = [[]];

  keys(): string[] {
    return this.runs.flat();
  }

  get(key: string): T | undefined {
    return this.values.get(key);
  }

  /** Deletes the key if the value is undefined. */
  set(key: string, value: T | undefined): void {
    const existed = this.values.has(key);
    if (value === undefined) this.values.delete(key);
    else this.values.set(key, value);
    if (existed === (value !== undefined)) return;

    const [number, run, index] = this.locate(key);
    if (existed) run.splice(index, 1);
    else run.splice(index, 0, key);
    if (run.length > MAX_RUN) this.runs.splice(number + 1, 0, run.splice(MAX_RUN / 2));
    if (!run.length && number < this.runs.length - 1) this.runs.splice(number, 1);
  }

  firstFrom(start: string): string | undefined {
    const [, run, index] = this.locate(start);
    return run[index];
  }

  lastBefore(end: string): string | undefined {
    const [number, run, index] = this.locate(end);
    return run[index - 1] ?? this.runs[number - 1]?.at(-1);
  }

  /** Returns the place at which a key is, or would be inserted. */
  private locate(key: string): [number: number, run: string[], index: number] {
    const { runs } = this;
    const lastRun = runs.at(-1)!;
    // A snapshot's keys are restored in order, so none of them needs a search.
    if (lastRun.length && precedes(lastRun.at(-1)!, key))
      return [runs.length - 1, lastRun, lastRun.length];

    const number = search(runs.length - 1, (i) => precedes(runs[i]!.at(-1)!, key));
    const run = runs[number]!;
    return [number, run, search(run.length, (i) => precedes(run[i]!, key))];
  }
}
