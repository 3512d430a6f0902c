// The hibernatable WebSockets of a simulated object. They outlast an instance that hibernates, but
// not one that is reset, and the runtime answers one agreed message without waking the object.

import type { Keeper, Socket, SocketEvent } from "./network";
import type { SimulatedObject } from "./object";

interface AutoResponse {
  request: string;
  response: string;
}

export class Hibernation implements Keeper {
  #sockets = new Set<Socket>();
  #autoResponse: AutoResponse | undefined;

  constructor(private object: SimulatedObject) {}

  /** Returns the members of an instance's `ctx`. */
  methods(): object {
    const { instance } = this.object;
    return {
      acceptWebSocket: (socket: Socket) => {
        socket.acceptHibernatable(this);
        // The sockets of an instance that has been replaced do not pass to its successor.
        if (this.object.instance === instance) this.#sockets.add(socket);
      },
      getWebSockets: () =>
        this.object.instance === instance ? [...this.#sockets].filter((s) => s.isOpen) : [],
      setWebSocketAutoResponse: (pair: AutoResponse) => {
        this.#autoResponse = pair;
      },
    };
  }

  output(send: () => void): void {
    const { instance } = this.object;
    if (instance) instance.output(send);
    else send();
  }

  receive(socket: Socket, event: SocketEvent): void {
    if (!this.#sockets.has(socket)) return;
    if (event.type === "close") this.#sockets.delete(socket);
    else if (event.data === this.#autoResponse?.request) socket.send(this.#autoResponse.response);
  }

  /** Drops all sockets. If that happens silently, their other ends just get no answers. */
  end(silently: boolean): void {
    if (!silently) for (const socket of this.#sockets) socket.sever();
    this.#sockets.clear();
  }
}
