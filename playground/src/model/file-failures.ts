// Reads why a scenario fails from the verdict on all of its runs.

import type { Check, Expectation, FileVerdict } from "../engine/abi";

/** A reason for which a scenario fails. `place` names the case or control, if there are several. */
export interface Failure {
  place: string;
  /** The line of the scenario, or 0 if the failure belongs to none. */
  line: number;
  text: string;
  detail: string;
}

export function failuresIn({ errors = [], cases = [] }: FileVerdict): Failure[] {
  const failures = errors.map(({ line, text }) => ({
    place: `line ${line}`,
    line,
    text: "",
    detail: text,
  }));
  const add = (place: string, expectations: Expectation[], checks: Check[]): void => {
    for (const { line, text, met, detail } of expectations)
      if (!met) failures.push({ place, line, text, detail });
    for (const { name, status, detail } of checks)
      if (status === "breaks")
        failures.push({ place, line: 0, text: name, detail: `violated: ${detail}` });
  };
  for (const { name, expectations, violations, controls } of cases) {
    const place = cases.length > 1 ? `case ${name}` : "";
    add(place, expectations, violations);
    for (const control of controls.filter(({ passed }) => !passed)) {
      // A control that expects a violation fails only by its expectations.
      const checks = control.expectations.every(({ met }) => met) ? control.checks : [];
      add(`${place} control ${control.protocol}`.trim(), control.expectations, checks);
    }
  }
  return failures;
}
