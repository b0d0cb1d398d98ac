import { limits } from "../../src/base/limits.ts";
import { keySlot } from "../../src/protocol/key-slot.ts";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { call } from "../../src/replica/caller.ts";
import { HealthChecker, recoveryMsMax } from "../checkers/health.ts";
import { SimProcess } from "../machine/process.ts";
import type { SimSockets } from "../network/sockets.ts";
import type { Prng } from "../prng.ts";
import { Connection } from "../shards/clients/connection.ts";
import type { Flags, ShardNode } from "../shards/node.ts";
import type { SimWorld } from "../world/world.ts";
import { type Stall, stalls } from "./stalls.ts";

export interface StallParts {
  readonly world: SimWorld;
  readonly sockets: SimSockets;
  readonly shards: readonly (readonly ShardNode[])[];
  readonly flags: Flags;
  readonly failed: (text: string) => void;
}

const sampleMs = 500;
/** The duration of a fault, and of the recovery after it. */
const periodMs = recoveryMsMax + 3_000;
/** Clients stop after this time, as they do when a load balancer removes the member. */
const trafficMs = 7_000;

/**
 * Injects long faults into a settled cluster, one at a time, with or without clients. It polls KVORUM STATUS of
 * every member, and compares the replies with the known effect of the fault.
 */
export class StallPhase {
  readonly checker: HealthChecker = new HealthChecker();
  readonly #parts: StallParts;
  readonly #nodes: readonly ShardNode[];
  readonly #random: Prng;
  readonly #process: SimProcess;

  constructor(parts: StallParts) {
    const { world } = parts;
    this.#parts = parts;
    this.#nodes = parts.shards.flat();
    this.#random = world.fork();
    this.#process = new SimProcess("load balancer", world.scheduler, world.fork());
  }

  /** Injects the fault with this number and waits for the recovery. Each kind comes with clients, then without. */
  async run(number: number): Promise<void> {
    const { world, sockets, shards, flags } = this.#parts;
    const random = this.#random;
    const members = random.pick(shards);
    const possible = stalls.filter(({ needsPeers }) => members.length > 1 || !needsPeers);
    const stall = possible[(number >> 1) % possible.length]!;
    const key = keyOf(members[0]!);
    await this.#expectWrites(members, key);
    // Later in the run, entries expire the members' sessions.
    if (number === 0) await this.#expectNoEntries(members[0]!);
    // A quorum read must see the end of each log that it consults, and so waits for the writes there.
    if (number === 0 && flags["read-mode"] !== "quorum") await this.#expectReadsWithoutDisks(members, key);
    // Vary the start relative to the members' periodic checks.
    await this.#pause(random.below(limits.progressCheckMs));
    const victims = this.#victimsOf(stall, members);
    const quorum = Number(flags["write-quorum"] ?? (members.length >> 1) + 1);
    const stuck = stall.affectsQuorum && members.length - victims.length < quorum ? members : victims;
    world.trace.note(`${stall.name} at ${victims.map(({ id }) => id).join(", ")}`);
    world.faults.count(stall.name);
    const othersOf = (node: ShardNode): ShardNode[] => this.#nodes.filter((other) => other !== node);
    const repairs = victims.map((node) => stall.begin(node, othersOf(node), sockets));
    const clients =
      number % 2 === 0 ? this.#nodes.map((node) => this.#sendTraffic(node, key, stall, stuck)) : [];
    await this.#observe(stuck);
    world.trace.note(`${stall.name} ends`);
    for (const repair of repairs) repair();
    await this.#observe([]);
    await Promise.all(clients);
    await this.#expectWrites(members, key);
  }

  #victimsOf({ affectsQuorum }: Stall, members: readonly ShardNode[]): ShardNode[] {
    const followers = members.filter(({ member }) => !member!.leads);
    if (followers.length === 0) return [...members];
    if (!affectsQuorum) return [this.#random.pick(followers)];
    const one = this.#random.pick(members);
    return this.#random.chance(0.5) ? [one] : members.filter((node) => node !== one);
  }

  async #observe(stuck: readonly ShardNode[]): Promise<void> {
    const startMs = this.#nowMs;
    while (this.#nowMs - startMs < periodMs) {
      await this.#pause(sampleMs);
      const elapsedMs = this.#nowMs - startMs;
      await Promise.all(this.#nodes.map((node) => this.#sample(node, stuck.includes(node), elapsedMs)));
    }
  }

  async #sample(node: ShardNode, isStuck: boolean, elapsedMs: number): Promise<void> {
    if (node.member === undefined) return;
    const status = fieldsOf(await this.#call(node, ["KVORUM", "STATUS"]));
    this.checker.sampled({
      id: node.id,
      unreadiness: String(status.not_ready ?? ""),
      alarms: (status.alarms as Reply[]).map((alarm) => String(fieldsOf(alarm).summary)),
      stuckMs: isStuck ? elapsedMs : 0,
      healthyMs: isStuck ? 0 : elapsedMs,
    });
    this.checker.reportedApplied(node.id, node.id, Number(status.applied), node.member.appliedIndex);
    // Until a restarted member has reconnected, the leader has the report of its previous process.
    if (elapsedMs < recoveryMsMax) return;
    for (const { id, lag_entries } of (status.members as Reply[]).map(fieldsOf)) {
      const { appliedIndex } = this.#nodes.find((other) => other.id === id)!.member!;
      if (lag_entries !== undefined)
        this.checker.reportedApplied(
          node.id,
          String(id),
          Number(status.last) - Number(lag_entries),
          appliedIndex,
        );
    }
  }

  /** Sends commands on several connections, without waiting for replies. Resolves when all are answered. */
  async #sendTraffic(node: ShardNode, key: string, stall: Stall, stuck: readonly ShardNode[]): Promise<void> {
    const random = this.#random;
    const timeoutMs = Number(this.#parts.flags["write-timeout"]);
    while (node.member === undefined) await this.#pause(sampleMs);
    const connections = Array.from({ length: 4 }, () => this.#connect(node));
    const replies: Promise<void>[] = [];
    const send = (connection: Connection, words: readonly string[]): void => {
      const sentMs = this.#nowMs;
      const request = `With ${stall.name}, ${words[0]} of ${words.at(-1)!.length} bytes at ${node.id}`;
      const check = (reply: Reply | undefined): void => {
        this.checker.waited(request, this.#nowMs - sentMs, timeoutMs);
        const text = textOf(reply);
        const isOfWrite = /^(OK|UNKNOWN_OUTCOME|UNDER_REPLICATED)/.test(text);
        if (words[0] === "EXISTS" ? isOfWrite : typeof reply === "number")
          this.#parts.failed(`${request} got the reply of another command: ${text}.`);
      };
      replies.push(connection.send(words).then(check));
    };
    // Without a leader, the read fails long before the write that precedes it.
    send(connections[0]!, ["SET", key, "value"]);
    await this.#pause(10);
    send(connections[0]!, ["EXISTS", key]);
    if (node === stuck[0]) {
      // Clients of a restarted member wait for the current users, but its own writes reach the queue.
      const sentMs = this.#nowMs;
      const request = `With ${stall.name}, an internal write at ${node.id}`;
      const check = (): void => this.checker.waited(request, this.#nowMs - sentMs, timeoutMs);
      replies.push(call(node.member, ["SET", key, "value"]).then(check));
      // A pipeline of several batches, and a write that is logged in parts.
      for (let i = 0; i < 24; i++) send(connections[2]!, ["SET", key, "x".repeat(limits.batchBytesMax / 8)]);
      send(connections[3]!, ["SET", key, "x".repeat(limits.wholeArgumentBytesMax + 1)]);
    }
    for (const endMs = this.#nowMs + trafficMs; this.#nowMs < endMs; await this.#pause(random.below(1_000)))
      send(connections[random.below(2)]!, random.chance(0.5) ? ["SET", key, "value"] : ["EXISTS", key]);
    await Promise.all(replies);
    for (const connection of connections) connection.close();
  }

  async #expectWrites(members: readonly ShardNode[], key: string): Promise<void> {
    for (const node of members) {
      const reply = await this.#call(node, ["SET", key, "value"]);
      if (reply !== "OK") this.#parts.failed(`Without faults, ${node.id} answers SET with ${reply}.`);
    }
  }

  /** Checks that reads at all nodes, including forwarded ones, are answered while writes wait for the disks of their shard. */
  async #expectReadsWithoutDisks(members: readonly ShardNode[], key: string): Promise<void> {
    const callAll = (...words: string[]) => Promise.all(this.#nodes.map((node) => this.#call(node, words)));
    const repairs = members.map(({ machine }) => machine.pace.hang(() => true));
    const writes = callAll("SET", key, "later");
    await this.#pause(10);
    const replies = await callAll("GET", key);
    for (const [i, reply] of replies.entries())
      if (textOf(reply) !== "value")
        this.#parts.failed(
          `While writes wait for the disk, ${this.#nodes[i]!.id} answers GET with ${textOf(reply)}.`,
        );
    for (const repair of repairs) repair();
    await writes;
  }

  /** Checks that the members of an idle cluster need no log entries to prove their health. */
  async #expectNoEntries(node: ShardNode): Promise<void> {
    const { id, member } = node;
    // A leader logs the time while any key has a TTL, and a round of `ReturnedElementsClient` that gets an error leaves one.
    for (const key of (await this.#call(node, ["KEYS", "{*.queue.*"])) as string[])
      await this.#call(node, ["DEL", key]);
    await this.#pause(1_000);
    const { lastIndex } = member!.status;
    await this.#pause(2 * limits.progressCheckMs);
    if (member!.status.lastIndex > lastIndex) this.#parts.failed(`The log of ${id} grows without clients.`);
  }

  async #call(node: ShardNode, words: readonly string[]): Promise<Reply | undefined> {
    const connection = this.#connect(node);
    const reply = await connection.send(words);
    connection.close();
    return reply;
  }

  #connect({ client }: ShardNode): Connection {
    return new Connection(this.#parts.sockets.dialerOf(this.#process), client);
  }

  get #nowMs(): number {
    return this.#parts.world.scheduler.nowMs;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#parts.world.scheduler.after(ms, resolve));
  }
}

function textOf(reply: Reply | undefined): string {
  return reply instanceof ReplyError ? reply.message : String(reply);
}

/** Returns a key of the node's shard. */
function keyOf({ ownership }: ShardNode): string {
  for (let i = 0; ; i++) {
    const slot = keySlot(Buffer.from(`stall:${i}`));
    if (slot >= ownership!.first && slot <= ownership!.last) return `stall:${i}`;
  }
}

/** Converts a RESP2 map to an object. */
export function fieldsOf(reply: Reply | undefined): Record<string, Reply | undefined> {
  const items = reply as Reply[];
  return Object.fromEntries(items.flatMap((name, at) => (at % 2 === 0 ? [[name, items[at + 1]]] : [])));
}
