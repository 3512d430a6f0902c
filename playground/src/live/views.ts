// The views of a real cluster. They form a chunk that only a node's own page fetches.

export { drawOverview } from "./overview";
export { clusterPanel } from "./panel";
export { livePicture } from "./picture";
