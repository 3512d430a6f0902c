// Finds the variables that a file of the Worker's code reads. A name in a comment or in a string
// does not count, because it would hand the Worker an unrelated credential from your environment.

import { readFileSync } from "node:fs";
import { load } from "./packages.js";

/** Matches a call such as cloudflare.Getenv("NAME"), or a comment or literal that may hide one. */
const GO_TOKEN =
  /\b(\w+)\.Get(?:env|Binding)\(\s*["`](\w+)["`]|\/\/.*|\/\*[\s\S]*?\*\/|`[^`]*`|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/g;

/**
 * These match minified JavaScript, in which each property's name begins with $property$. If one
 * variable env shadows another, esbuild has also added a number to its name.
 */
const PROPERTY = /\$property\$(\w+)/g;
const JAVASCRIPT_READS = [
  // env.NAME, env?.NAME and env["NAME"]
  /\benv\d*(?:\??\.|(?:\?\.)?\[["'])(\$property\$\w+)/g,
  // const { NAME } = env
  /\{([^{}]*)\}=(?:[\w$]+\.)*env\d*\b(?![.?[])/g,
  // fetch(request, { NAME }), and the other handlers
  /\$property\$(?:fetch|scheduled|queue)(?::(?:async)? ?(?:function)?)?\(\w+,\{([^{}]*)\}(?:,\w+)?\)(?:\{|=>)/g,
];

/** @param {string} code */
function readsInGo(code) {
  // os.Getenv finds nothing in a Worker.
  return [...code.matchAll(GO_TOKEN)].flatMap(([, owner, name]) =>
    name && owner !== "os" ? [name] : [],
  );
}

/**
 * @param {string} code
 * @param {string} loader
 */
function readsInJavaScript(code, loader) {
  // esbuild marks the real properties by renaming them, so no text in a string can resemble one.
  const options = { loader, mangleProps: /^\w+$/, reserveProps: /^env$/, mangleQuoted: true };
  const { transformSync } = load("esbuild");
  const names = Object.keys(transformSync(code, { ...options, mangleCache: {} }).mangleCache);
  const mangleCache = Object.fromEntries(names.map((name) => [name, `$property$${name}`]));
  /** @type {string} */
  const marked = transformSync(code, { ...options, mangleCache, minifyWhitespace: true }).code;

  return JAVASCRIPT_READS.flatMap((pattern) => [...marked.matchAll(pattern)])
    .flatMap(([, properties = ""]) => [...properties.matchAll(PROPERTY)])
    .map(([, name = ""]) => name);
}

/**
 * Returns the names of the variables that a file reads.
 * @param {string} file
 */
export function variablesReadBy(file) {
  if (file.endsWith(".go")) return readsInGo(readFileSync(file, "utf8"));
  const [, loader] = /\.[cm]?([jt]sx?)$/.exec(file) ?? [];
  return loader ? readsInJavaScript(readFileSync(file, "utf8"), loader) : [];
}
