// The safeguards that a challenge takes away. Each changes only the simulated environment of the
// replica, through ordinary lines of the scenario.

import { edited, type Statement } from "../engine/statements";
import type { Script } from "./script";

export interface Safeguard {
  /** What happens without it. This is also the scenario's title, which identifies it in a link. */
  name: string;
  /** A part of the scenario, with the safeguard and without it. */
  text?: [safe: string, unsafe: string];
}

export const forgetfulDisks: Safeguard = {
  name: "Disks forget on restart",
  text: ["S1 leads", "disk S1..S7 lies\nS1 leads"],
};

export const localReads: Safeguard = {
  name: "Reads ask nobody",
  text: ["reads=index", "reads=local"],
};

export const hiddenDamage: Safeguard = {
  name: "Servers hide lost votes",
  text: ["damage=report", "damage=hide"],
};

/** This one is taken away by `clock` steps among the visitor's actions. */
export const slowClock: Safeguard = { name: "Slow clock under a lease" };

const safeguards = [forgetfulDisks, localReads, hiddenDamage, slowClock];

/** Returns the safeguard that a script lacks, if there is one. */
export const missingFrom = ({ title }: Pick<Script, "title">) =>
  safeguards.find((s) => s.name === title);

const restoredTitle = (name: string) => `${name} (safeguard restored)`;

/** Returns the safeguard that `restored` has put back into a script, if there is one. */
export const restoredIn = ({ title }: Script) =>
  safeguards.find((s) => restoredTitle(s.name) === title);

/** Returns a script with the same actions at the same times, and with the safeguard in place. */
export function restored({ name, text }: Safeguard, broken: Script): Script {
  const restore = (s: Statement) => {
    if (s.keyword === "title") return `title ${restoredTitle(name)}`;
    return s.keyword === "clock" && s.isOptional ? [] : undefined;
  };
  return broken.edited((old) => edited(text ? old.replace(text[1], text[0]) : old, restore));
}
