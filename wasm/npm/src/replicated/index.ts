// The exports of @synodlab/synod/replicated.

export { group } from "./client";
export { GroupError, UnavailableError } from "./errors";
export { Replicated } from "./object";
