import { SimDisk } from "../../../sim/disk/disk.ts";
import { Engine } from "../../../src/engine/engine.ts";
import type { Clock } from "../../../src/platform/clock.ts";
import type { Random } from "../../../src/platform/random.ts";
import type { Replica } from "../../../src/replica/contract.ts";
import type { Member } from "../../../src/replica/member.ts";
import { MemoryReplica } from "../../../src/replica/memory.ts";
import type { Server } from "../../../src/server/server.ts";
import type { ServerSettings } from "../../../src/settings/settings.ts";
import { Chance } from "../chance.ts";
import { newPagePool } from "../engine/page-pool.ts";
import { LateReplica } from "../late-replica.ts";
import { DurableRun } from "../replica/durable-run.ts";
import { makeServer } from "./make-server.ts";
import { type ClientTwin, NetTwin } from "./net-twin.ts";
import { TurnClock } from "./turn-clock.ts";

/** One action of a client, or the passing of time. The server becomes idle between two steps. */
export type Step =
  | { readonly client: number; readonly sends: Buffer }
  | { readonly client: number; readonly does: "end" | "stop reading" | "read again" }
  | { readonly passesMs: number };

/** What one client has received, and whether its connection was closed. */
export interface Seen {
  readonly received: string;
  readonly isClosed: boolean;
}

/** A constant random source, so that two servers that are compared use the same hash seeds. */
const sameEveryTime: Random = { uint32: () => 7, bytes: (count) => Buffer.alloc(count, 7) };

/** Chooses the replica behind the server: the local one itself, or a wrapper such as `LateReplica`. */
export type MakeReplica = (local: Replica, clock: Clock) => Replica;

export const local: MakeReplica = (replica) => replica;

export function late(seed: number): MakeReplica {
  const chance = new Chance(seed);
  const lateness = { fullPercent: chance.below(2) * 30, donePercent: chance.below(3) * 30 };
  return (replica, clock) => new LateReplica(replica, clock, chance, lateness);
}

/** A server and its clients on an in-memory network. The same seeds give the same run. */
export class Conversation {
  readonly server: Server;
  readonly clients: ClientTwin[] = [];
  readonly clock: TurnClock;
  readonly #net: NetTwin;

  constructor(
    makeReplica: MakeReplica,
    netSeed: number | "calm",
    changes: Partial<ServerSettings> = {},
    clock: TurnClock = new TurnClock(),
  ) {
    this.clock = clock;
    this.#net = new NetTwin(netSeed === "calm" ? undefined : new Chance(netSeed));
    const replica = makeReplica(new MemoryReplica(new Engine([7, 7], newPagePool()), clock), clock);
    this.server = makeServer({ replica, clock, net: this.#net }, changes);
  }

  /** The number of event loop iterations so far. */
  get turns(): number {
    return this.clock.turns;
  }

  /** Starts listening and connects `count` clients. */
  async open(count: number): Promise<void> {
    await this.server.listen("server", 1);
    for (let i = 0; i < count; i++) this.clients.push(this.#net.connect());
    this.rest();
  }

  take(step: Step): void {
    if ("passesMs" in step) {
      this.clock.advance(step.passesMs);
    } else {
      const client = this.clients[step.client]!;
      if ("sends" in step) client.send(step.sends);
      else if (step.does === "end") client.end();
      else client.isReading = step.does === "read again";
    }
    this.rest();
  }

  /** Runs the event loop until it is idle. */
  rest(): void {
    this.clock.run(() => this.#net.turn());
  }

  /** Runs the event loop until `promise` settles. */
  settle(promise: Promise<void>): Promise<void> {
    return settled(promise, () => this.rest());
  }

  seen(): Seen[] {
    return this.clients.map((c) => ({ received: c.received.toString("latin1"), isClosed: c.isClosed }));
  }
}

/** Calls `rest` repeatedly until `promise` settles. */
async function settled<T>(promise: Promise<T>, rest: () => void): Promise<T> {
  let isKept = false;
  const kept = promise.finally(() => {
    isKept = true;
  });
  while (!isKept) {
    await new Promise((resolve) => setImmediate(resolve));
    rest();
  }
  return kept;
}

/**
 * Opens a conversation with a durable cluster member, whose simulated disk completes writes asynchronously.
 */
export async function openDurably(
  clients: number,
  netSeed: number,
  changes: Partial<ServerSettings> = {},
): Promise<{ readonly conversation: Conversation; readonly member: Member }> {
  const clock = new TurnClock();
  const disk = new SimDisk({ seed: netSeed, turns: clock });
  const run = await settled(DurableRun.start(disk, { clock, random: sameEveryTime }), () =>
    clock.run(() => false),
  );
  const { member } = run.durable;
  const conversation = new Conversation(() => member, netSeed, changes, clock);
  await conversation.open(clients);
  return { conversation, member };
}

/** Runs the steps against a durable cluster member, and returns what each client received. */
export async function holdDurably(steps: readonly Step[], clients: number, netSeed: number): Promise<Seen[]> {
  const { conversation } = await openDurably(clients, netSeed);
  for (const step of steps) {
    conversation.take(step);
    // EXEC after WATCH waits for a promise, which the simulated event loop does not settle.
    for (let turns = -1; turns + 1 < conversation.turns; conversation.rest()) {
      turns = conversation.turns;
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
  return conversation.seen();
}

/** Runs the steps, and returns what each client received. */
export async function hold(
  steps: readonly Step[],
  clients: number,
  makeReplica: MakeReplica,
  netSeed: number,
): Promise<Seen[]> {
  const conversation = new Conversation(makeReplica, netSeed);
  await conversation.open(clients);
  for (const step of steps) conversation.take(step);
  return conversation.seen();
}
