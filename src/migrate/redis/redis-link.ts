import type { Connection } from "../../client/connection/connection.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Commands } from "../cluster-keys.ts";
import type { SlotOwners } from "./slot-owners.ts";

/** The maximum number of MOVED or ASK redirects to follow. More than a few mean that no node has the key. */
const hopsMax = 5;

/** Connections to one Redis database: one for a standalone server, or one per node for a Redis Cluster. */
export class RedisLink {
  readonly #owners: SlotOwners;
  readonly #dial: (address: string) => Promise<Connection>;
  readonly #connections = new Map<string, Promise<Connection>>();

  constructor(owners: SlotOwners, dial: (address: string) => Promise<Connection>) {
    this.#owners = owners;
    this.#dial = dial;
  }

  /** Sends a command to the node that owns its key, which is the first Buffer argument. */
  async ask(words: readonly RequestArgument[]): Promise<Reply> {
    let to = this.#ownerOf(words);
    let isAsking = false;
    for (let hops = 0; ; hops++) {
      const reply = await this.askNode(to, words, isAsking);
      const redirection = reply instanceof ReplyError ? this.#owners.redirect(reply.message) : undefined;
      if (redirection === undefined || hops === hopsMax) return reply;
      ({ to, isAsking } = redirection);
    }
  }

  /** Sends commands like `ask`, with one request for each run of commands that go to the same node. */
  async pipeline(commands: Commands): Promise<Reply[]> {
    const runs: Promise<Reply[]>[] = [];
    for (let from = 0, to = 0; from < commands.length; from = to) {
      const address = this.#ownerOf(commands[from]!);
      do to++;
      while (to < commands.length && this.#ownerOf(commands[to]!) === address);
      const run = commands.slice(from, to);
      runs.push(this.#connectionTo(address).then((open) => callEach(open, run)));
    }
    const replies = ([] as Reply[]).concat(...(await Promise.all(runs)));
    for (let i = 0; i < replies.length; i++) {
      const reply = replies[i];
      if (reply instanceof ReplyError && this.#owners.redirect(reply.message) !== undefined)
        replies[i] = await this.ask(commands[i]!);
    }
    return replies;
  }

  async askNode(address: string, words: readonly RequestArgument[], isAsking = false): Promise<Reply> {
    const open = await this.#connectionTo(address);
    if (!isAsking) return open.call(words);
    const [, reply] = await Promise.all([open.call(["ASKING"]), open.call(words)]);
    return reply;
  }

  #ownerOf(words: readonly RequestArgument[]): string {
    const key = this.#owners.isCluster ? words.find((word) => Buffer.isBuffer(word)) : undefined;
    return key === undefined ? this.#owners.home : this.#owners.of(key as Buffer);
  }

  #connectionTo(address: string): Promise<Connection> {
    return this.#connections.getOrInsertComputed(address, this.#dial);
  }
}

/** Sends commands as one request, and resolves with their replies. */
function callEach(connection: Connection, commands: Commands): Promise<Reply[]> {
  return new Promise((resolve, reject) => {
    const replies: Reply[] = [];
    const refusal = connection.send({
      bulkForm: "bytes",
      isOver: false,
      encode(writer) {
        for (const words of commands) writer.command(words);
        return commands.length;
      },
      answered(reply) {
        if (replies.push(reply) === commands.length) resolve(replies);
      },
      failed: reject,
    });
    if (refusal !== undefined) reject(refusal);
  });
}
