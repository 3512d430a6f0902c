// What the package needs from the runtime, for use outside Workers. In the bundles for workerd, the
// build replaces this module with cloudflare:workers.

export class DurableObject {
  constructor(
    protected ctx: object,
    protected env: object,
  ) {}
}

/** Only in a Worker can a module import its bindings. */
export function withEnvAndExports<T>(_env: object, _exports: object, work: () => T): T {
  return work();
}
