// Records the last seconds of the cluster view as a GIF. The frames are drawn off screen, so a clip
// has the same size and pace on any device.

import { render } from "lit-html";
import { arrange } from "../cluster/geometry";
import { clusterView } from "../cluster/view";
import { inks } from "../diagram/theme";
import type { Cluster } from "../engine/frame";
import { drawHeading, HEADING, type Heading } from "./heading";
import { CAPTION, type Caption, drawStill, imageOf, imageStyles, newCanvas } from "./still";

/** A run up to the moment that is shared. Times are in milliseconds of playback. */
export interface Footage extends Heading {
  /** The time from the beginning of the run to the shared moment. */
  length: number;
  /** Returns the cluster and its caption at a time before the shared moment. */
  before(time: number): Promise<{ cluster: Cluster; caption: Caption }>;
}

/** A clip has the shape of a slide. */
const SIZE = { width: 960, height: 540 };
const PICTURE = { width: SIZE.width, height: SIZE.height - HEADING - CAPTION };
/** A clip is long enough for a timeout, an election and a write. */
const LONGEST_MS = 12_000;
const FRAME_MS = 80;
/** The last frame stays long enough to be read before the clip repeats. */
const LAST_FRAME_MS = 2500;
/** The palette is made from this many frames. */
const SAMPLES = 6;

/** A still is legible on a phone at this size. */
const STILL = { width: 480, height: 440 };

const ignore = () => undefined;
const INERT = {
  reducedMotion: false,
  selected: undefined,
  verb: ignore,
  onNode: ignore,
  onMessage: ignore,
};

/** Draws one moment of a cluster as a PNG. */
export async function clusterStill(cluster: Cluster): Promise<Blob | undefined> {
  const box = document.createElement("div");
  render(clusterView(cluster, arrange(cluster, STILL), { ...INERT, resting: true }), box);
  const image = await imageOf(box.firstElementChild!, STILL, imageStyles());
  const c = newCanvas(STILL, 2);
  c.fillStyle = inks().paper;
  c.fillRect(0, 0, STILL.width, STILL.height);
  c.drawImage(image, 0, 0, STILL.width, STILL.height);
  return new Promise((done) => c.canvas.toBlob((png) => done(png ?? undefined)));
}

/** Records a clip. `progress` gets the fraction that is done, and may throw to cancel. */
export async function record(footage: Footage, progress: (done: number) => void): Promise<Blob> {
  const steps = Math.floor(Math.min(footage.length, LONGEST_MS) / FRAME_MS);
  if (steps < 1)
    throw new Error("nothing has happened yet. Play the run first, and then try again");
  const { Gif } = await import("./gif").catch(() => {
    throw new Error(
      "its encoder could not be loaded. Check your connection, and reload the page",
    );
  });
  const shoot = camera(footage);
  const samples = [swatches()];
  for (let i = 0; i < SAMPLES; i++) samples.push(await shoot((i * steps * FRAME_MS) / SAMPLES));
  const gif = new Gif(samples);
  for (let left = steps; left >= 0; left--) {
    gif.add(await shoot(left * FRAME_MS), left ? FRAME_MS : LAST_FRAME_MS);
    progress(1 - left / steps);
  }
  return gif.finish();
}

/** Returns a function that draws the frame at a time before the end. */
function camera(footage: Footage): (time: number) => Promise<ImageData> {
  const c = newCanvas(SIZE, 1);
  drawHeading(c, SIZE.width, footage);
  c.translate(0, HEADING);
  const styles = imageStyles();
  const box = document.createElement("div");
  return async (time) => {
    const { cluster, caption } = await footage.before(time);
    render(
      clusterView(cluster, arrange(cluster, PICTURE), { ...INERT, resting: time === 0 }),
      box,
    );
    drawStill(c, await imageOf(box.firstElementChild!, PICTURE, styles), PICTURE, caption);
    return c.getImageData(0, 0, SIZE.width, SIZE.height);
  };
}

/** Draws the theme's colors, so that the palette has them even if no sampled frame does. */
function swatches(): ImageData {
  const c = newCanvas(SIZE, 1);
  const { hues, bad, good, paper } = inks();
  for (const [y, colour] of [...hues, bad, good, paper].entries()) {
    c.fillStyle = colour;
    c.fillRect(0, y, SIZE.width, SIZE.height);
  }
  return c.getImageData(0, 0, SIZE.width, SIZE.height);
}
