// The page shows one run of a scenario, whereas `synod run` judges all of its cases, repetitions
// and controls. This runs them all too, so that the page can report a failure in any of them.

import { Cores, startWorker } from "../engine/cores";
import { type Failure, failuresIn } from "../model/file-failures";

export class WholeFile {
  private text = "";
  private failures: Failure[] | undefined;
  private worker: Worker | undefined;

  /** Returns the failures of a text, or undefined unless its check has finished. */
  failuresOf(text: string): Failure[] | undefined {
    return text === this.text ? this.failures : undefined;
  }

  /** Starts to check a text, unless that has begun already, and calls `onDone` afterwards. */
  check(text: string, onDone: () => void): void {
    if (text === this.text) return;
    this.stop();
    this.text = text;
    this.failures = undefined;
    void this.run(text).then(onDone);
  }

  /** Abandons an unfinished check of any other text. A finished check keeps its result. */
  stopUnless(text: string): void {
    if (text !== this.text) this.stop();
  }

  private stop(): void {
    if (!this.worker) return;
    this.worker.terminate();
    this.worker = undefined;
    this.text = "";
  }

  private async run(text: string): Promise<void> {
    // This call cannot be interrupted, so it must not occupy the worker that serves the page.
    const worker = startWorker();
    this.worker = worker;
    const failures = await new Cores(worker)
      .create(() => undefined)
      .runFile(text)
      .then(failuresIn, (error: Error) => [
        {
          place: "",
          line: 0,
          text: "",
          detail: `The other runs could not be checked: ${error.message}`,
        },
      ]);
    worker.terminate();
    if (worker !== this.worker) return;
    this.worker = undefined;
    this.failures = failures;
  }
}
