// The base class of Replicated outside Workers. In the bundles for workerd, the build replaces this
// module with cloudflare:workers.

export class DurableObject {
  constructor(
    protected ctx: object,
    protected env: object,
  ) {}
}
