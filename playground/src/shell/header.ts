// The bar at the top of the page. It has the menus that choose among a
// scenario's runs and notations, and the buttons for sharing.

import { html, nothing, type TemplateResult } from "lit-html";
import type { App } from "../app";
import { isGame } from "../learn/game";
import type { SettingsApp } from "../panels/settings-form";
import type { Screen } from "../state/screens";
import { focusDrawer, overlaid } from "../ui/drawer";
import { iconButton, pageHeader } from "../ui/navigation";
import { openHelp } from "./keyboard";
import { isNewRun } from "./moves";
import { narrow, pickers } from "./pickers";
import { share } from "./share";
import { enterStage } from "./stage";

export function header(app: SettingsApp): TemplateResult {
  const { source } = app.run.state;
  // A file can be too large for a link, and a live cluster shares its last minute instead.
  const hasLink = source === "text" || (source === "file" && app.store.state.link);
  return pageHeader({
    screen: screenOf(app),
    library: source === "cluster" ? undefined : library(app),
    left: html`${narrow.matches ? nothing : pickers(app)}`,
    right: html`${iconButton("stage", "Present", () => enterStage(app), "P")}
      ${iconButton("help", "Keyboard and mouse", () => openHelp(app), "?")}`,
    toggleTheme: app.toggleTheme,
    copyLink: hasLink ? app.copyLink : undefined,
    share: (button) => share(app, button),
  });
}

function screenOf(app: App): Screen | undefined {
  const { reading, showsSettings, writing } = app.store.state;
  if (reading && isNewRun(app)) return showsSettings ? "break" : "new";
  if (app.run.state.source === "cluster") return "cluster";
  return app.lessons.here || writing || isGame(app) ? "learn" : undefined;
}

function library(app: App): { isOpen: boolean; toggle(): void } {
  const { drawer, docked } = app.store.state;
  return {
    isOpen: overlaid() ? drawer : docked,
    toggle() {
      if (overlaid()) return app.openDrawer(!drawer);
      app.store.set({ docked: !docked });
      focusDrawer(!docked);
    },
  };
}
