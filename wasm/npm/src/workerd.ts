// The entry point for Cloudflare Workers. A Worker may not compile WebAssembly at run time, so this
// file imports the compiled module.
import { init } from "./program";
import program from "./synod.wasm";

init(program);

export * from "./synod";
