// The chart of a step: the confirmed writes over time, in which a pause appears as a gap.

import { html, nothing, svg, type TemplateResult } from "lit-html";
import type { StepReport } from "./report";
import type { Step } from "./steps";
import { formatCount, formatDuration } from "./text";

const BAR_MS = 100;
/** A running step has room for this many bars, so that its chart grows from the left. */
const MIN_BARS = 50;
const [WIDTH, HEIGHT, TALLEST] = [340, 84, 50];

export function chart(step: Step, report: StepReport): TemplateResult {
  const bars = report.chart;
  const pitch = WIDTH / Math.max(bars.length, report.result ? 1 : MIN_BARS);
  const scale = TALLEST / Math.max(1, ...bars);
  const path = bars.map((n, i) => `M${(i + 0.5) * pitch} ${HEIGHT}v${-n * scale}`).join("");
  const mark = (at: number | undefined, kind: string, label: string, top: number) => {
    if (!at) return nothing;
    const x = Math.min((at / BAR_MS) * pitch, WIDTH);
    const flips = x > WIDTH - 80;
    return svg`<g class=${kind}><path d="M${x} ${top}V${HEIGHT}" />
      <text x=${x + (flips ? -5 : 5)} y=${top + 10} text-anchor=${flips ? "end" : "start"}
        .textContent=${label}></text></g>`;
  };
  const span = formatDuration(bars.length * BAR_MS);
  const checked = report.result ? ", and read back" : "";
  const caption = `${formatCount(report.confirmed)} writes confirmed in ${span}${checked}`;
  return html`<figure class="writes">
    <svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="Confirmed writes over time">
      <path class="rate" d=${path} stroke-width=${pitch * 0.76} />
      ${mark(report.fault_at, "harmed", `node ${report.node} ${step.marks[0]}`, 0)}
      ${mark(report.revived_at, "revived", step.marks[1], 16)}
    </svg>
    <figcaption .textContent=${caption}></figcaption>
  </figure>`;
}
