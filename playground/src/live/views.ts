// The connection to a real cluster, its views, and the heading of a trace in the Workbench. They
// form a chunk that no other page fetches.

export { Cluster } from "./cluster";
export { drawOverview } from "./overview";
export { clusterPanel } from "./panel";
export { livePicture } from "./picture";
export { traceHeader } from "./trace-header";
