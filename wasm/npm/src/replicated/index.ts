// The exports of @synodlab/synod/replicated.

export { group, UnavailableError } from "./client";
export { Replicated } from "./object";
