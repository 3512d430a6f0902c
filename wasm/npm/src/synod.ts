// All that synod.js exports; synod.d.ts explains it.

import { defineElement } from "./element";

export { SynodError } from "./error";
export { svg } from "./picture";
export { init } from "./program";
export { Replica } from "./replica";
export { link, open } from "./source";
export { explore, run } from "./verdict";

defineElement();
