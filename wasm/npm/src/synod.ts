// All that synod.js exports; synod.d.ts explains it.

import { defineElement } from "./element";

export { SynodError } from "./error";
export { svg } from "./picture";
export { init } from "./program";
export { Replica } from "./replica";
export { group, UnavailableError } from "./replicated/client";
export { Replicated } from "./replicated/object";
export { link, open } from "./source";
export { explore, run } from "./verdict";

defineElement();
