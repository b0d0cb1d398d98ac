import type { Action, KeyAction } from "../../history/history.ts";
import type { Prng } from "../../prng.ts";

/** The number of hash tags. Each has a register and a counter. */
const tagCount = 16;
const tags: readonly string[] = Array.from({ length: tagCount }, (_, i) => `{${i}}`);

/** The lists on which clients block. Their slots are 3300 and 15495. */
export const queueKeys: readonly string[] = ["{b}queue", "{a}queue"];

/** The keys whose operations are in the history. */
export const workloadKeys: readonly string[] = tags.flatMap((tag) => [`${tag}register`, `${tag}counter`]);

/** Keys that are written once before the first split. They make the copy and the sweep take several steps. */
export const permanentKeys: readonly string[] = Array.from({ length: 120 }, (_, i) => `permanent${i}`);

/** Whether a key is only ever incremented, so that a lost or repeated write shows in all later replies. */
export function isCounter(key: string): boolean {
  return key.endsWith("counter");
}

/** Draws the actions of all clients. Values and increments are unique within a run. */
export class Workload {
  #last = 0;
  /** The last value that any client has tried to store in each register. */
  readonly #written: Map<string, string> = new Map();

  pickTag(random: Prng): string {
    return random.pick(tags);
  }

  /** Draws a few actions for one pipeline, often on the same keys. */
  pipeline(random: Prng): Action[] {
    const tag = random.pick(tags);
    const length = random.pick([1, 1, 2, 4]);
    return Array.from({ length }, () => this.action(random, random.chance(0.6) ? tag : random.pick(tags)));
  }

  action(random: Prng, tag: string = random.pick(tags)): Action {
    if (random.chance(0.8)) return this.single(random, tag);
    // The second key may be in another shard.
    const other = random.chance(0.5) ? tag : random.pick(tags);
    const argument = random.chance(0.5)
      ? [get(`${tag}register`), get(`${other}counter`)]
      : [this.#set(`${tag}register`), this.increment(random, other)];
    return { type: "exec", argument };
  }

  increment(random: Prng, tag: string = random.pick(tags)): KeyAction & { readonly type: "incr" } {
    return { type: "incr", key: `${tag}counter`, argument: ++this.#last };
  }

  /** Draws a command on one key. */
  single(random: Prng, tag: string = random.pick(tags)): KeyAction {
    const key = `${tag}register`;
    switch (random.pick(["incr", "incr", "count", "count", "get", "get", "set", "cas", "del"] as const)) {
      case "incr":
        return this.increment(random, tag);
      case "count":
        return get(`${tag}counter`);
      case "get":
        return get(key);
      case "set":
        return this.#set(key);
      case "cas":
        return { type: "cas", key, argument: [this.#written.get(key) ?? null, this.#set(key).argument] };
      case "del":
        return { type: "del", key };
    }
  }

  #set(key: string): KeyAction & { readonly type: "set" } {
    const argument = `v${++this.#last}`;
    this.#written.set(key, argument);
    return { type: "set", key, argument };
  }
}

function get(key: string): KeyAction {
  return { type: "get", key };
}
