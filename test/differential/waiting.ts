import assert from "node:assert/strict";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import type { Address } from "./link.ts";
import { Subscribers } from "./subscribers.ts";
import { clients, generate, groups, lists, type Step, sets, streams } from "./waiting-steps.ts";

/** One server, or several that act as one, with the clients of a conversation. */
export class Side {
  readonly #clients: readonly RawClient[];
  /** Connections that ask each server how many clients are blocked. */
  readonly #observers: readonly RawClient[];
  readonly #ids: readonly string[];
  /** Replies that each client should have got in the end. */
  readonly #due: number[] = Array.from({ length: clients }, () => 0);

  private constructor(all: readonly RawClient[], observers: readonly RawClient[], ids: readonly string[]) {
    this.#clients = all;
    this.#observers = observers;
    this.#ids = ids;
  }

  /** Connects to an empty store. */
  static async open(addresses: readonly Address[]): Promise<Side> {
    const connect = (i: number): Promise<RawClient> => {
      const { host, port } = addresses[i % addresses.length]!;
      return RawClient.connect(port, host);
    };
    const observers = await Promise.all(addresses.map((_, i) => connect(i)));
    await observers[0]!.call("FLUSHALL");
    await observers[0]!.call("SET", "text", "no list");
    const all = await Promise.all(Array.from({ length: clients }, (_, i) => connect(i)));
    const ids: string[] = [];
    for (const [i, client] of all.entries()) {
      if (i % 2 === 1) await client.call("HELLO", "3");
      ids.push(String(await client.call("CLIENT", "ID")));
    }
    return new Side(all, observers, ids);
  }

  /**
   * Runs a step, and returns all resulting replies and the clients that are then blocked. A blocked client
   * sends nothing. The errors for a deleted stream have changed since Redis 7.0, and are not distinguished.
   */
  async take(step: Step): Promise<string> {
    let answer = "";
    if ("unblocks" in step) {
      // Only the server to which a client is connected knows its id.
      const observer = this.#observers[step.unblocks % this.#observers.length]!;
      answer = `${await observer.call("CLIENT", "UNBLOCK", this.#ids[step.unblocks]!, step.how)}\n`;
    } else {
      const { client, commands } = step;
      if (this.#isWaiting(client)) return "waits";
      this.#clients[client]!.send(
        Buffer.concat(commands.map((command) => encodeRequest(command.split(" ")))),
      );
      this.#due[client]! += commands.length;
    }
    await this.#rest();
    const shown = this.#clients
      .map((each, i) => {
        const isWaiting = this.#isWaiting(i);
        const replies = each.take();
        this.#due[i]! -= replies.length;
        return `${i}: ${JSON.stringify(replies)}${isWaiting ? " waits" : ""}`;
      })
      .join("\n");
    return answer + shown.replace(/"-(UNBLOCKED the stream|NOGROUP|WRONGTYPE)[^"]*"/g, "<unusable key>");
  }

  #isWaiting(client: number): boolean {
    return this.#clients[client]!.buffered < this.#due[client]!;
  }

  /** Resolves when every client without a reply is blocked on a key. */
  async #rest(): Promise<void> {
    const countWaiting = (): number => this.#clients.filter((_, i) => this.#isWaiting(i)).length;
    await until(async () => {
      // A write that is acknowledged during this round may unblock a client that was already counted.
      const waiting = countWaiting();
      let blocked = 0;
      for (const observer of this.#observers) {
        // A server replies to this only after it has applied everything that the other servers have
        // acknowledged.
        await observer.call("GET", "text");
        // A served client counts as blocked until its member has confirmed it. This write follows that confirmation.
        await observer.call("DEL", "absent");
        const info = String(await observer.call("INFO", "clients"));
        blocked += Number(/blocked_clients:(\d+)/.exec(info)![1]);
      }
      return waiting === blocked && countWaiting() === blocked;
    }, 0);
  }

  /** The contents of all keys. */
  async state(): Promise<string> {
    const client = this.#observers[0]!;
    const shown: unknown[] = [];
    for (const key of lists) shown.push(await client.call("LRANGE", key, "0", "-1"));
    for (const key of sets) shown.push(await client.call("ZRANGE", key, "0", "-1", "WITHSCORES"));
    for (const key of streams)
      for (const group of groups) shown.push(await client.call("XPENDING", key, group));
    return JSON.stringify(shown);
  }

  [Symbol.dispose](): void {
    for (const client of [...this.#clients, ...this.#observers]) client[Symbol.dispose]();
  }
}

/**
 * Runs the conversations of many seeds against the Redis at this port and against kvorum. Fails if a client
 * gets different replies.
 */
export async function compareSeeds(
  reference: number,
  subject: readonly Address[],
  first: number,
  count: number,
): Promise<void> {
  for (let seed = first; seed < first + count; seed++) {
    const difference = await compare([{ host: "127.0.0.1", port: reference }], subject, seed);
    if (difference !== undefined) assert.fail(`seed ${seed}\n${difference}`);
  }
}

/** Runs a conversation against both systems. Returns the difference, or undefined if there is none. */
async function compare(
  reference: readonly Address[],
  subject: readonly Address[],
  seed: number,
): Promise<string | undefined> {
  // Members may still count the subscribers of the conversation before.
  const channel = `news:${seed}`;
  const conversation = generate(seed, channel);
  using theirSubscribers = await Subscribers.open(reference, channel);
  using ourSubscribers = await Subscribers.open(subject, channel);
  using theirs = await Side.open(reference);
  using ours = await Side.open(subject);
  for (const [i, step] of conversation.entries()) {
    let [expected, found] = await Promise.all([theirs.take(step), ours.take(step)]);
    if (expected === found && (/PUBLISH/.test(JSON.stringify(step)) || i === conversation.length - 1)) {
      const messages = await theirSubscribers.received(0);
      expected = JSON.stringify(messages);
      found = JSON.stringify(await ourSubscribers.received(messages[0]!.length));
    }
    if (expected !== found) {
      const said = conversation.slice(0, i + 1).map((each) => JSON.stringify(each));
      return `${said.join("\n")}\nRedis\n${expected}\nkvorum\n${found}`;
    }
  }
  const [expected, found] = [await theirs.state(), await ours.state()];
  return expected === found ? undefined : `in the end\nRedis\n${expected}\nkvorum\n${found}`;
}
