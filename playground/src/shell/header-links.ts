// Keeps the links of the header from discarding the run on screen.

import { addressOf } from "../engine/site";
import { isGame } from "../learn/game";
import type { SettingsApp } from "../panels/settings-form";
import { afterActions, isActing } from "./moves";
import { offersSettings } from "./run-settings";

export function listenHeaderLinks(app: SettingsApp, header: HTMLElement): void {
  const { address, store } = app;
  address.keepsRunForBreak = () => store.state.reading && offersSettings(app);
  address.offersWayBack = () => {
    const { source, trace } = app.run.state;
    return source === "text" && trace.count > 0 && !app.lessons.here && !isGame(app);
  };
  header.addEventListener("click", (event) => {
    const link = (event.target as Element).closest("a");
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
    const hasWaitingChange = app.session.isTyping || isActing() || app.experiment.waiting > 0;
    const isBehind = app.run.state.branches.length > 0 && !address.isCurrent;
    if (!hasWaitingChange && !isBehind) return;
    // The browser's Back button returns to the address, which lacks the latest change.
    event.preventDefault();
    void writeAddress(app).finally(() => follow(link));
  });
}

async function writeAddress(app: SettingsApp): Promise<void> {
  await app.session.runTyped();
  await afterActions(app);
  await app.address.write();
}

function follow(link: HTMLAnchorElement): void {
  const target = link.getAttribute("href")!;
  location.assign(target.startsWith("#") ? addressOf(target) : link.href);
}
