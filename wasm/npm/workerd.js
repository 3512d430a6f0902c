// A Worker may compile no WebAssembly: it imports the compiled module.
import { init } from "./synod.js";
import program from "./synod.wasm";

init(program);

export * from "./synod.js";
