// A Worker that uses Replicated in the ways that a plain Durable Object allows: through
// ctx.exports, with an RPC method, and behind a proxy like those of monitoring libraries.

import { type GroupClient, group, Replicated } from "@synodlab/synod";

interface Context {
  exports: { Locks: { getByName(name: string): Record<string, (input?: unknown) => unknown> } };
}

class Counter extends Replicated<string> {
  static version = 1;
  total = 0;

  apply(command: string, time: number): unknown {
    if (command === "draw") {
      this.total = Math.random() + Number.parseInt(crypto.randomUUID(), 16);
      this.total +=
        crypto.getRandomValues(new Uint32Array(1))[0]! + Date.now() + performance.now();
      return Date.parse(new Date().toJSON()) === time && this.total;
    }
    // The group is asleep by then, so only an alarm can run the command.
    if (command === "later") this.proposeAt(time + 4500, "now");
    return ++this.total;
  }

  override query(): number {
    return this.total;
  }

  save(): number {
    return this.total;
  }

  restore(total: number): void {
    this.total = total;
  }

  peek(): number {
    return this.total;
  }
}

/** The class gets no bindings, so it must find its namespace in ctx.exports. */
export const Locks = new Proxy(Counter, {
  construct: (Class, [ctx]) => new Proxy(new Class(ctx, {}), {}),
});

export default {
  async fetch(request: Request, _env: object, { exports }: Context): Promise<Response> {
    const method = new URL(request.url).pathname.slice(1);
    const stub = exports.Locks.getByName("g/1");
    if (method === "peek") return Response.json(await stub.peek!());
    if (method === "stub") {
      const [name] = await request.json();
      return Response.json(await Promise.resolve(stub[name]!(7)).then(() => "called", String));
    }
    const client = group(exports.Locks, "g");
    const result = Reflect.apply(
      client[method as keyof GroupClient],
      client,
      await request.json(),
    );
    return Response.json((await result) ?? null);
  },
};
