import type { SimProcess } from "../../machine/process.ts";
import type { SimSockets } from "../../network/sockets.ts";
import type { Prng } from "../../prng.ts";
import { Connection } from "../../shards/clients/connection.ts";
import { type Violation, Violations } from "../checker.ts";

export interface ReturnedElementsParts {
  readonly process: SimProcess;
  readonly random: Prng;
  readonly sockets: SimSockets;
  /** Returns the client address of a random node. */
  readonly pickAddress: () => string;
  /** The database of the keys. Unless it is 0, no other client may use it, since it is flushed. */
  readonly database: number;
}

/** The commands for one kind of queue, with `Q` in place of its key. `read` lists a, b, c and d in this order, and `clear` removes them. */
const queues = [
  {
    waits: ["BLPOP Q 0", "BLMPOP 0 1 Q LEFT COUNT 2", "BLMOVE Q Q:to LEFT LEFT 0"],
    push: "RPUSH Q a b c d",
    read: "LRANGE Q 0 -1",
    clear: ["LTRIM Q 1 0"],
  },
  {
    waits: ["BRPOP Q 0", "BLMPOP 0 1 Q RIGHT COUNT 2", "BLPOP Q 0"],
    push: "LPUSH Q d c b a",
    read: "LRANGE Q 0 -1",
    clear: [..."abcd"].map((element) => `LREM Q 1 ${element}`),
  },
  {
    waits: ["BZPOPMIN Q 0", "BZPOPMAX Q 0", "BZMPOP 0 1 Q MIN COUNT 2"],
    push: "ZADD Q 1 a 2 b 3 c 4 d",
    read: "ZRANGE Q 0 -1",
    clear: ["ZREM Q a d", "ZREM Q b c"],
  },
];

/** Writes after which the key must stay gone. */
const deletions = [
  ["DEL Q"],
  ["UNLINK Q"],
  ["PEXPIRE Q 0"],
  ["RENAME Q Q:new", "DEL Q"],
  ["RENAME Q Q:new", "DEL Q", "DEL Q:new"],
  ["RENAME Q Q:new", "DEL Q:new", "UNLINK Q"],
  ["RENAME Q Q:new", "ZUNIONSTORE Q 1 Q:none", "DEL Q:new"],
  ["RENAME Q Q:new", "SET Q text", "GETDEL Q", "DEL Q:new"],
  ["RENAME Q Q:new", "LTRIM Q 1 0", "DEL Q:new"],
  ["SET Q text", "GETDEL Q"],
  ["ZUNIONSTORE Q 1 Q:none"],
];

/** Writes after which the key must have a TTL if it exists. Elements return to it if it is renamed and then deleted. */
const expiries = [
  ["PEXPIRE Q 3600000"],
  ["PEXPIRE Q 3600000"],
  ["PEXPIRE Q 3600000", "RENAME Q Q:new", "PERSIST Q:new", "DEL Q:new"],
];

/** The time after which a round ends without a result. */
const roundMsMax = 3_000;

/**
 * Disconnects workers while a producer pushes to their queue, and then deletes it or sets its TTL. Elements that are put
 * back must keep their order and that TTL, and must not revive the key. The key may always be missing or lack elements,
 * so other clients may flush or evict it, and clocks may jump.
 */
export class ReturnedElementsClient {
  isAtRest = true;
  readonly #parts: ReturnedElementsParts;
  readonly #violations = new Violations("returned-elements");
  #isLeaving = false;
  #rounds = 0;

  constructor(parts: ReturnedElementsParts) {
    this.#parts = parts;
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }

  begin(): void {
    this.isAtRest = false;
    void this.#run();
  }

  /** Starts no further round. */
  leave(): void {
    this.#isLeaving = true;
  }

  async #run(): Promise<void> {
    const { random } = this.#parts;
    while (!this.#isLeaving) {
      await this.#pause(random.below(1_500));
      if (!this.#isLeaving) await this.round();
    }
    this.isAtRest = true;
  }

  /** Performs one round with a new key. */
  async round(): Promise<void> {
    const { process, random, sockets, pickAddress, database } = this.#parts;
    // Workers at the producer's member or at the leader are served without a confirmation.
    const usual = pickAddress();
    const connections = Array.from(
      { length: 3 + random.below(3) },
      () => new Connection(sockets.dialerOf(process), random.chance(0.6) ? usual : pickAddress()),
    );
    const close = (): void => {
      for (const connection of connections) connection.close();
    };
    const timeout = process.after(roundMsMax, close);
    const selected = connections.map(
      async (each) => (await each.opened) && (await each.send(["SELECT", String(database)])) === "OK",
    );
    if ((await Promise.all(selected)).every(Boolean))
      await this.#check(connections[0]!, connections.slice(1));
    timeout.isCancelled = true;
    close();
  }

  async #check(producer: Connection, workers: readonly Connection[]): Promise<void> {
    const { process, random, database } = this.#parts;
    const key = `{${process.id}.queue.${++this.#rounds}}`;
    const wordsOf = (line: string): string[] => line.split(" ").map((word) => word.replace(/^Q/, key));
    const { waits, push, read, clear } = random.pick(queues);
    for (const worker of workers) void worker.send(wordsOf(random.pick(waits)));
    await this.#pause(random.pick([0, 10, 50, 50]));

    const pushed = producer.send(wordsOf(push));
    const spreadMs = random.pick([0.5, 2, 10]);
    for (const worker of workers) process.after((spreadMs * random.below(100)) / 100, () => worker.close());
    if (random.chance(0.5)) await this.#pause(random.below(2 * spreadMs + 1));
    const isDeleted = random.chance(0.4);
    const writes = isDeleted
      ? random.pick([...deletions, clear, clear, ...(database === 0 ? [] : [["FLUSHDB"]])])
      : random.pick(expiries);
    const replies = await Promise.all([pushed, ...writes.map((line) => producer.send(wordsOf(line)))]);
    // After an error, a write may be applied later, or never.
    if (!replies.every((reply) => typeof reply === "number" || typeof reply === "string")) return;

    await this.#pause(random.pick([20, 100]));
    const transaction = await producer.pipeline(
      ["MULTI", "PTTL Q", read, "DEL Q Q:to Q:new", "EXEC"].map(wordsOf),
    );
    const results = transaction.at(-1);
    const [ttl, left] = Array.isArray(results) ? results : [];
    const history = `After ${[push, ...writes].join(", ").replaceAll("Q", key)} and the disconnects of its workers, the key`;
    if (!Array.isArray(left) || left.length === 0) return;
    if (isDeleted) this.#violations.add(`${history} exists again, with ${left}.`);
    else if (ttl === -1) this.#violations.add(`${history} has no TTL.`);
    if (!/^a?b?c?d?$/.test(left.join(""))) this.#violations.add(`${history} has the order ${left}.`);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#parts.process.after(ms, resolve));
  }
}
