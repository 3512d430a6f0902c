// The branches of a run: each deed and each edit makes another text of the one that it changed, so
// that all texts are a tree. It outlives a reload, and the visit of other runs.

/** One text of the tree. */
export interface Branch {
  id: number;
  /** The branch that it was made of; -1 for the original. */
  parent: number;
  text: string;
  /** The text as a link has it; "" as long as it has not run. */
  canonical: string;
  position: number;
  /** What was done to its parent: its name on the page. */
  said: string;
  /** The branch that was undone last, to which one more step leads; -1: none. */
  next: number;
}

export interface Branches {
  branches: Branch[];
  /** The id of the branch that is shown. */
  branch: number;
}

export const none: Branches = { branches: [], branch: 0 };

/** Adds a text, or finds the branch that has it already. */
export function grow(
  { branches, branch: parent }: Branches,
  text: string,
  said: string,
  position: number,
): Branches {
  const known = branches.find((b) => b.text === text);
  if (known) return { branches, branch: known.id };
  const id = branches.length;
  const made = { id, parent, text, canonical: "", position, said, next: -1 };
  return { branches: [...branches, made], branch: id };
}

/** The original: the first branch of a tree. */
export function root(text: string, position: number): Branches {
  const made = { id: 0, parent: -1, text, canonical: "", position, said: "original", next: -1 };
  return { branches: [made], branch: 0 };
}

/** The ids from the original to a branch. */
export function path(branches: Branch[], id: number): number[] {
  const ids: number[] = [];
  for (let b = branches[id]; b; b = branches[b.parent]) ids.unshift(b.id);
  return ids;
}

/** All branches, each behind the one that it was made of. */
export function ordered(branches: Branch[], parent = -1): Branch[] {
  const children = branches.filter((b) => b.parent === parent);
  return children.flatMap((b) => [b, ...ordered(branches, b.id)]);
}

/** How many runs are remembered, and how many characters their texts may have in all. */
const MOST_RUNS = 16;
const MOST_CHARACTERS = 1_000_000;
const KEY = "synod.branches";

/** The branches of the runs that this tab has shown, the most recent run at the end. */
export class RecentRuns {
  private runs: Branch[][];

  constructor(private storage: Pick<Storage, "getItem" | "setItem"> | undefined) {
    this.runs = read(storage);
  }

  /** Remembers the branches of the run before, and returns those that contain a text. */
  exchange(left: Branch[], text: string): Branches {
    this.remember(left);
    for (const branches of this.runs.toReversed()) {
      const found = branches.find((b) => b.text === text || b.canonical === text);
      if (!found) continue;
      this.runs.splice(this.runs.indexOf(branches), 1);
      return { branches, branch: found.id };
    }
    return none;
  }

  /** Writes all of them down, for the page after a reload. */
  save(shown: Branch[]): void {
    const all = shown.length ? [...this.runs, shown] : this.runs;
    const kept: Branch[][] = [];
    let size = 0;
    for (const run of all.toReversed()) {
      for (const b of run) size += b.text.length + b.canonical.length;
      if (size > MOST_CHARACTERS) break;
      kept.unshift(run);
    }
    try {
      this.storage?.setItem(KEY, JSON.stringify(kept));
    } catch {
      // A browser without room, or that keeps nothing: the branches last as long as the page.
    }
  }

  private remember(branches: Branch[]): void {
    if (branches.length) this.runs.push(branches);
    if (this.runs.length > MOST_RUNS) this.runs.shift();
  }
}

function read(storage: Pick<Storage, "getItem"> | undefined): Branch[][] {
  try {
    const saved: unknown = JSON.parse(storage?.getItem(KEY) ?? "[]");
    return Array.isArray(saved) ? saved.filter(isTree) : [];
  } catch {
    return [];
  }
}

/** Whether what another version of the page may have written is a tree of this one. */
function isTree(tree: unknown): tree is Branch[] {
  return Array.isArray(tree) && tree.length > 0 && tree.every(isBranch);
}

function isBranch(b: unknown, at: number): boolean {
  const branch = b as Partial<Branch> | null;
  const { id, parent, next, position } = branch ?? {};
  return (
    id === at &&
    Number.isInteger(parent) &&
    parent! >= -1 &&
    parent! < at &&
    Number.isInteger(next) &&
    Number.isInteger(position) &&
    ["text", "canonical", "said"].every((k) => typeof branch?.[k as keyof Branch] === "string")
  );
}
