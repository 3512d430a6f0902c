// The guarantees that Play watches. A run stops when one of them fails.

export interface Guarantee {
  text: string;
  failure: string;
  /** The core's checks that verify it. */
  checks: string[];
}

export const guarantees: Guarantee[] = [
  {
    text: "All servers agree on every slot",
    failure: "The logs disagree.",
    checks: ["agree", "chosen-once", "order"],
  },
  {
    text: "No confirmed write is lost",
    failure: "A confirmed write is lost.",
    checks: ["reply-durable", "prefix"],
  },
  {
    text: "No read returns stale data",
    failure: "A read returned stale data.",
    checks: ["linearizable"],
  },
];

export const guaranteeOf = (check: string) => guarantees.find((g) => g.checks.includes(check));
