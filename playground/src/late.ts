// What nobody sees before the first picture: the panels around it, and all that is done by hand. It
// is a chunk of its own, fetched as soon as that picture is there.

import { html, type TemplateResult } from "lit-html";
import type { App, Parts } from "./app";
import { Cluster } from "./cluster";
import { Comparison, compareButton } from "./compare";
import type { Cores } from "./cores";
import { Doubt, doubt } from "./doubt";
import { Game } from "./game";
import { partitionButton } from "./hands";
import { TextEditor } from "./scenario";
import type { Session } from "./session";
import type { Store } from "./store";

export { changedFrom } from "./changes";
export { comparison } from "./compare";
export { listenDrops } from "./drop";
export { events } from "./events";
export { Feed } from "./feed";
export { game } from "./game";
export { carryOut } from "./hands";
export { inspector } from "./inspector";
export { helpSheet, listenKeys, openHelp } from "./keys";
export { legend } from "./legend";
export { library } from "./library";
export { menu, openArrows, openMenu } from "./menu";
export { outside } from "./outside";
export { listen } from "./pointer";
export { revealLine, scenario } from "./scenario";
export { newSheet } from "./templates";
export { stateViews } from "./views";
export { whyButton } from "./why";

export function parts(store: Store, session: Session, cores: Cores): Parts {
  return {
    cluster: new Cluster(store, cores),
    comparison: new Comparison(store, cores),
    doubt: new Doubt(store, session, cores),
    editor: new TextEditor(store, session),
    game: new Game(store, session),
  };
}

/** What can be asked about the run that is shown. */
export function asks(app: App): TemplateResult {
  return html`${doubt(app)} ${compareButton(app)} ${partitionButton(app)}`;
}
