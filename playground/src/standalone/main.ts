// The entry point of a standalone page. It replaces the preview with the usual page, which then
// reads its files from this document. playground/bundle/standalone.go describes the document.

import { unpackFile } from "../engine/packed-file";
import { addressOf, setStandalone, trusted } from "../engine/site";
import { adaptToFrame } from "./frame";

/** The bundled code of engine/worker.ts, which the hash of this script thereby covers too. */
declare const WORKER_SCRIPT: string;

const elements = document.querySelectorAll<HTMLScriptElement>("script[data-file]");
const files = new Map([...elements].map((element) => [element.dataset.file!, element.text]));

function startWorker(): Worker {
  const code = new Blob([WORKER_SCRIPT], { type: "text/javascript" });
  const worker = new Worker(trusted(URL.createObjectURL(code)));
  worker.postMessage(files.get("synod.wasm"));
  return worker;
}

setStandalone({ files, startWorker, open: (name) => unpackFile(files.get(name)!) });

// After a reload, the address holds the visitor's own changes.
const fragment = document.querySelector<HTMLMetaElement>("meta[name=fragment]")!.content;
if (!location.hash && fragment.startsWith("#"))
  history.replaceState(null, "", addressOf(fragment));

if (window.parent !== window) adaptToFrame();
document.body.replaceChildren(document.querySelector<HTMLTemplateElement>("#screen")!.content);
void import("../start");
