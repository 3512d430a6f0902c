// The page's entry point, which is bundled as main.js. It fetches only the code of the screen that
// the address asks for.

import { applyTheme, otherTheme, savedTheme } from "./diagram/theme";
import { pageCores } from "./engine/cores";
import { cacheSite } from "./engine/site";
import { fetchOpening, opensNewCluster } from "./play/opening";
import { followPlay, opensPlay } from "./state/screens";
import { listedNodes } from "./state/served-by";
import { allowTranslation } from "./ui/translation";

let theme = savedTheme();

function toggleTheme(): void {
  theme = otherTheme(theme);
  applyTheme(theme);
}

async function start(): Promise<void> {
  applyTheme(theme);
  allowTranslation();
  // Only the list of nodes decides the screen, but the address almost always predicts it.
  const play = opensPlay(false) ? fetchPlay() : undefined;
  void (play ?? import("./workbench")).catch(() => undefined);
  // A new cluster has a recorded first frame, with which the core must not compete for bandwidth.
  if (!play || !opensNewCluster()) pageCores();
  const nodes = await listedNodes();
  if (opensPlay(nodes.length > 0)) return await showPlay(play ?? fetchPlay());
  pageCores();
  const { startWorkbench } = await import("./workbench");
  // The address may have changed while the code was being fetched.
  if (!followPlay()) await startWorkbench(nodes);
}

function fetchPlay() {
  const opening = opensNewCluster() ? fetchOpening() : undefined;
  return Promise.all([import("./play/screen"), opening]);
}

async function showPlay(files: ReturnType<typeof fetchPlay>): Promise<void> {
  addEventListener("hashchange", followPlay);
  const [{ startPlay }, opening] = await files;
  const core = pageCores().create(() => undefined);
  await startPlay(core, toggleTheme, opensNewCluster() ? opening : undefined);
  setTimeout(() => void cacheSite().catch(() => undefined), 3000);
}

start().catch(() => {
  document.getElementById("toast")!.textContent =
    "Part of the page did not load. Please reload it.";
});
