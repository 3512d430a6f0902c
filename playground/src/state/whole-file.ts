// The page shows one run of a scenario, whereas `synod run` judges all of its cases, repetitions
// and controls. This runs them all too, so that the page can report a failure in any of them.

import { Cores, startWorker } from "../engine/cores";
import { type Failure, failuresIn } from "../model/file-failures";

export class WholeFile {
  private text = "";
  private failures: Failure[] | undefined;
  private worker: Worker | undefined;

  /** Returns the failures of a text, or undefined until they are known and `onDone` is called. */
  failuresOf(text: string, onDone: () => void): Failure[] | undefined {
    if (text !== this.text) {
      this.stop();
      this.text = text;
      void this.run(text).then(onDone);
    }
    return this.failures;
  }

  stop(): void {
    this.worker?.terminate();
    this.worker = undefined;
    this.failures = undefined;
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
        { place: "", text: "", detail: `The other runs could not be checked: ${error.message}` },
      ]);
    worker.terminate();
    if (worker === this.worker) this.failures = failures;
  }
}
