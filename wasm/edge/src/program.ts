// The Go program, and the bound on its memory.
//
// The worker.mjs of github.com/syumai/workers starts a program with a new memory for each request,
// and JavaScript frees those when it likes: two searches in a row are too much for an isolate.
// Here an isolate has one memory, which has a maximum, and one program at a time in it.
//
// Requests need no lock. From the question to the last byte of the answer nothing waits for I/O or
// a timer, only for microtasks, and the runtime lets no other request in between these.

import "./wasm_exec.js";
import compiled from "./app.wasm";
import { readUpTo, refusal } from "./body";

const PAGE_BYTES = 64 << 10;
/** Of the isolate's 128 MB; the rest is for the PNG renderer and JavaScript. See heap.go. */
const MEMORY_BYTES = 92 << 20;
const ANSWER_BYTES = 4 << 20;
/** The library never frees the 16 KB of an answer's stream, so a program is replaced in time. */
const LIFE_REQUESTS = 256;
/** So much is kept of what the Go runtime says as it dies. The cause comes first. */
const LAST_WORDS = 2000;

/** A request whose body has arrived. */
export interface Question {
  method: string;
  url: string;
  headers?: Headers;
  body?: Uint8Array;
}

class TooLarge extends Error {}

class Program {
  asked = 0;
  /** False during a request, and for ever after one that failed or that the platform ended. */
  idle = false;
  private go = new Go();
  private binding: { handleRequest?: (request: object) => Promise<Response> } = {};
  private said = "";

  constructor(
    private memory: WebAssembly.Memory,
    readonly playground: string,
  ) {
    const instance = new WebAssembly.Instance(compiled, {
      edge: { memory },
      workers: { ready: () => {} }, // it is, when `run` returns
      gojs: {
        ...this.go.importObject.gojs,
        // A timer would belong to one request and end with it. Only Go's collector sets any, and
        // the next request fires those that are due.
        "runtime.scheduleTimeoutEvent": () => {},
        "runtime.wasmWrite": (sp: number) => this.hear(sp),
      },
    });
    this.go.env = { PLAYGROUND_URL: playground };
    this.go.run(instance, { binding: this.binding }).catch(console.error);
  }

  /** Go's wasmWrite(fd, p, n), whose arguments lie on its stack. */
  private hear(sp: number): void {
    if (this.said.length > LAST_WORDS) return;
    const { buffer } = this.memory;
    const word = (at: number) => new DataView(buffer).getUint32(sp + at, true);
    this.said += new TextDecoder().decode(new Uint8Array(buffer, word(16), word(24)));
  }

  /** Makes sure that no callback runs this program in the memory of the next one. */
  end(): void {
    this.go.exited = true;
  }

  async ask(question: Question): Promise<Response> {
    this.asked++;
    this.idle = false;
    try {
      const response = await new Promise<Response>((resolve, reject) => {
        this.go.exit = (code) => {
          const error = new Error(`the Go program ended with ${code}`);
          reject(error);
          throw error; // or the loader resolves a promise of a request that is over
        };
        this.exchange(question).then(resolve, reject);
      });
      this.idle = true;
      return response;
    } catch (cause) {
      if (/out of memory|cannot allocate/.test(this.said)) throw new TooLarge();
      throw this.said ? new Error(this.said) : cause;
    }
  }

  private async exchange({ method, url, headers, body }: Question): Promise<Response> {
    // Not a Request: to read the body of one is I/O.
    const response = await this.binding.handleRequest!({
      method,
      url,
      headers: headers ?? new Headers(),
      body: new ReadableStream({
        start(stream) {
          if (body?.length) stream.enqueue(body);
          stream.close();
        },
      }),
    });
    const bytes = await readUpTo(response.body, ANSWER_BYTES + 1);
    if (bytes.length > ANSWER_BYTES) throw new TooLarge();
    return new Response(bytes, response);
  }
}

let memory: WebAssembly.Memory | undefined;
let program: Program | undefined;

/** The program that ran last if it can go on, else a new one. */
function running(playground: string): Program {
  if (program?.idle && program.asked < LIFE_REQUESTS && program.playground === playground)
    return program;
  program?.end();
  program = undefined;
  if (memory) new Uint8Array(memory.buffer).fill(0); // Go relies on it
  const maximum = MEMORY_BYTES / PAGE_BYTES;
  memory ??= new WebAssembly.Memory({ initial: INITIAL_PAGES, maximum });
  program = new Program(memory, playground);
  return program;
}

/** The answer of the Go program. */
export async function ask(question: Question, playground: string): Promise<Response> {
  const asked = running(playground);
  try {
    return await asked.ask(question);
  } catch (error) {
    if (!(error instanceof TooLarge)) throw error;
    // Earlier requests may have left the heap in pieces. Only a new program's refusal counts.
    if (asked.asked > 1) return await ask(question, playground);
    return refusal(422, "this needs more memory than a worker has; `synod run` has room for it");
  }
}
