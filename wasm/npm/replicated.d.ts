// The part of the package that replicates Durable Objects. A Worker that imports only this part
// uploads a much smaller program.

export {
  Group,
  GroupClient,
  GroupError,
  GroupOptions,
  GroupStatus,
  group,
  ReplicaStatus,
  Replicated,
  UnavailableError,
} from "./synod.js";
