import type * as api from "@synodlab/synod/testing";

/** A source of random choices that depend only on a seed. */
export class Random implements api.Random {
  #state: number;

  constructor(seed: number) {
    this.#state = scramble(seed);
  }

  fraction(): number {
    this.#state = (this.#state + 0x9e3779b9) | 0;
    return scramble(this.#state) / 2 ** 32;
  }

  below(limit: number): number {
    return Math.floor(this.fraction() * limit);
  }

  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }
}

/** Mixes the bits of a 32-bit integer, with the constants of MurmurHash3's finalizer. */
function scramble(n: number): number {
  const once = Math.imul(n ^ (n >>> 16), 0x85ebca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35);
  return (twice ^ (twice >>> 16)) >>> 0;
}
