// The views of a real cluster. They form a chunk that only a node's own page fetches.

export { clusterPanel } from "./panel";
export { livePicture } from "./picture";
