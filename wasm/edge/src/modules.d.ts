// What the runtime and the build give to these sources.

declare module "*.wasm" {
  const compiled: WebAssembly.Module;
  export default compiled;
}

declare module "*.ttf" {
  const bytes: ArrayBuffer;
  export default bytes;
}

declare module "*.txt" {
  const text: string;
  export default text;
}

declare module "*/wasm_exec.js";

/** Go's loader, as github.com/syumai/workers has it. */
declare class Go {
  env: Record<string, string>;
  exited: boolean;
  exit: (code: number) => void;
  importObject: { gojs: WebAssembly.ModuleImports };
  run(instance: WebAssembly.Instance, context: object): Promise<void>;
}

/** The pages of memory that the Go program needs to start. */
declare const INITIAL_PAGES: number;

interface CacheStorage {
  readonly default: Cache;
}
