import type { StallParts } from "../../health/stall-phase.ts";
import { SimProcess } from "../../machine/process.ts";
import type { Prng } from "../../prng.ts";
import { Connection } from "../clients/connection.ts";
import type { ShardNode } from "../node.ts";
import { failovers } from "./failovers.ts";

/** A command, and the only correct reply as text. */
type Step = readonly [line: string, expected: string | number];

/** A hash tag for slot 16383, which is in the shard with the highest slots. */
const tag = "{6ZJ}";

/**
 * Injects faults into one shard of a settled cluster, one at a time, while clients of shard 0 use its keys. Each client
 * has its own keys, so it knows every reply in advance. An error, or a lost, repeated or reordered command changes one.
 */
export class FailoverPhase {
  readonly #parts: StallParts;
  readonly #random: Prng;
  readonly #process: SimProcess;
  #fault = "";
  #isOver = false;
  /** Clients are fast around the start of a fault, so that it hits outstanding commands. */
  #thinkMs = 0;

  constructor(parts: StallParts) {
    const { world } = parts;
    this.#parts = parts;
    this.#random = world.fork();
    this.#process = new SimProcess("application", world.scheduler, world.fork());
  }

  async run(number: number): Promise<void> {
    const { world, shards, sockets } = this.#parts;
    const random = this.#random;
    const senders = shards[0]!;
    const members = shards.find(([node]) => node!.ownership!.last === 16_383)!;
    const failover = failovers[number % failovers.length]!;
    const victim = random.pick(members);
    this.#fault = `${failover.name} (${victim.id})`;
    this.#isOver = false;
    this.#thinkMs = 4;
    const clients = senders.flatMap((node) => {
      const key = `${tag}${number}.${node.id}`;
      return [this.#count(node, `${key}.a`), this.#count(node, `${key}.b`), this.#pop(node, `${key}.list`)];
    });
    clients.push(this.#countTogether(random.pick(senders), `${tag}${number}.together`));
    const readers = senders.map((node) => this.#startReading(node, `${tag}${number}.${node.id}.stream`));
    const addEntries = await Promise.all(readers);
    await this.#pause(random.below(50));
    world.trace.note(this.#fault);
    world.faults.count(failover.name);
    const end = await failover.begin({ victim, members, senders, sockets, random });
    this.#thinkMs = 500;
    clients.push(...addEntries.map((addEntry) => addEntry()));
    await this.#pause(failover.msMax - random.below(failover.msMax * 0.7));
    end();
    await this.#pause(1_000);
    this.#isOver = true;
    await Promise.all(clients);
    // Senders avoid a member that has failed for one write timeout.
    await this.#pause(5_000);
  }

  /** Sends pipelines of reads, writes, scripts and transactions on one counter. */
  async #count(node: ShardNode, key: string): Promise<void> {
    const connection = this.#connect(node);
    let value = 0;
    const kinds: readonly (() => Step[])[] = [
      () => [[`INCR ${key}`, ++value]],
      () => [[`GET ${key}`, value]],
      () => [[`MGET ${key} ${key}`, `${value},${value}`]],
      () => [[`EVAL return(redis.call('INCR',KEYS[1])) 1 ${key}`, ++value]],
      () => [
        ["MULTI", "OK"],
        [`INCR ${key}`, "QUEUED"],
        ["PING", "QUEUED"],
        ["EXEC", `${++value},PONG`],
      ],
    ];
    await connection.send(["HELLO", this.#random.pick(["2", "3"])]);
    await this.#expect(connection, [`SET ${key} 0`, "OK"]);
    for (; !this.#isOver; await this.#pause(this.#random.below(this.#thinkMs))) {
      const steps = Array.from({ length: 1 + this.#random.below(6) }, () =>
        this.#random.pick(kinds)(),
      ).flat();
      await Promise.all(steps.map((step) => this.#expect(connection, step)));
    }
    await this.#expect(connection, [`GET ${key}`, value]);
    connection.close();
  }

  /** Sends the commands of several clients at the same time, so that some share a link. A read follows while they are outstanding. */
  async #countTogether(node: ShardNode, prefix: string): Promise<void> {
    const connections = Array.from({ length: 12 }, () => this.#connect(node));
    for (let value = 1; !this.#isOver; value++) {
      const rounds = connections.map(async (connection, at) => {
        const written = this.#expect(connection, [`INCR ${prefix}${at}`, value]);
        await (at < 4 ? this.#pause(1) : written);
        await Promise.all([written, this.#expect(connection, [`GET ${prefix}${at}`, value])]);
      });
      await Promise.all(rounds);
      await this.#pause(this.#random.below(this.#thinkMs));
    }
    for (const connection of connections) connection.close();
  }

  /** Blocks for each element before another member's client pushes it. */
  async #pop(node: ShardNode, key: string): Promise<void> {
    const [worker, producer] = [
      this.#connect(node),
      this.#connect(this.#random.pick(this.#parts.shards[0]!)),
    ];
    await worker.send(["HELLO", this.#random.pick(["2", "3"])]);
    for (let element = 1; !this.#isOver; element++) {
      const popped = this.#expect(worker, [`BLPOP ${key} 0`, `${key},${element}`]);
      await this.#pause(this.#random.below(this.#thinkMs));
      await Promise.all([popped, this.#expect(producer, [`RPUSH ${key} ${element}`, 1])]);
    }
    await this.#expect(worker, [`LLEN ${key}`, 0]);
    for (const connection of [worker, producer]) connection.close();
  }

  /** Blocks an XREAD with the ID `$`. Resolves with a function that adds an entry, and waits until it is read. */
  async #startReading(node: ShardNode, key: string): Promise<() => Promise<void>> {
    const [reader, producer] = [
      this.#connect(node),
      this.#connect(this.#random.pick(this.#parts.shards[0]!)),
    ];
    await this.#expect(reader, [`XADD ${key} 1-1 f old`, "1-1"]);
    const read = this.#expect(reader, [`XREAD BLOCK 20000 STREAMS ${key} $`, `${key},2-1,f,new`]);
    await this.#pause(150);
    return async () => {
      await Promise.all([read, this.#expect(producer, [`XADD ${key} 2-1 f new`, "2-1"])]);
      for (const connection of [reader, producer]) connection.close();
    };
  }

  async #expect(connection: Connection, [line, expected]: Step): Promise<void> {
    const reply = await connection.send(line.split(" "));
    if (String(reply) === String(expected)) return;
    this.#isOver = true;
    this.#parts.failed(
      `With ${this.#fault}, ${connection.address} answers ${line} with ${JSON.stringify(reply)}, not ${expected}.`,
    );
  }

  #connect({ client }: ShardNode): Connection {
    return new Connection(this.#parts.sockets.dialerOf(this.#process), client);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#parts.world.scheduler.after(ms, resolve));
  }
}
