import { isServed } from "../../../src/engine/state/waiters/waiter.ts";
import type { Waiters } from "../../../src/engine/state/waiters/waiters.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import type { SimProcess } from "../../machine/process.ts";
import type { SimSockets } from "../../network/sockets.ts";
import type { Prng } from "../../prng.ts";
import { Connection } from "../../shards/clients/connection.ts";

export interface AbsentWorkerParts {
  readonly process: SimProcess;
  readonly random: Prng;
  readonly sockets: SimSockets;
  /** Returns the client address of a random node. */
  readonly pickAddress: () => string;
  /** Whether a node receives nothing from any other. */
  readonly isCutOff: (node: string) => boolean;
  /** Returns the blocked commands of each running node. */
  readonly waiters: () => readonly Waiters[];
  readonly failed: (text: string) => void;
}

/** The commands for one kind of queue, with `Q` in place of its key. */
interface Queue {
  readonly create?: string;
  readonly waits: readonly string[];
  readonly push: string;
  /** Takes the element without blocking, or replies with null. */
  readonly take: string;
}

const queues: readonly Queue[] = [
  {
    waits: [
      "BLPOP Q 0",
      "BRPOP Q 0",
      "BLMPOP 0 1 Q LEFT",
      "BLMOVE Q Q:to LEFT LEFT 0",
      "BRPOPLPUSH Q Q:to 0",
    ],
    push: "RPUSH Q job",
    take: "LPOP Q",
  },
  {
    waits: ["BZPOPMIN Q 0", "BZPOPMAX Q 0", "BZMPOP 0 1 Q MIN"],
    push: "ZADD Q 1 job",
    take: "ZMPOP 1 Q MIN",
  },
  {
    create: "XGROUP CREATE Q g 0 MKSTREAM",
    waits: ["XREADGROUP GROUP g c BLOCK 0 STREAMS Q >", "XREADGROUP GROUP g c NOACK BLOCK 0 STREAMS Q >"],
    push: "XADD Q 1-1 job 1",
    take: "XREADGROUP GROUP g d STREAMS Q >",
  },
];

/** The time after which a round ends without a result. */
const roundMsMax = 3_000;

/**
 * Checks that an element stays in its queue, or returns to it, if it is pushed after the only worker has disconnected,
 * or while that worker's node is dead, paused or cut off. Each round has its own queue.
 */
export class AbsentWorker {
  readonly #parts: AbsentWorkerParts;
  #rounds = 0;

  constructor(parts: AbsentWorkerParts) {
    this.#parts = parts;
  }

  async round(): Promise<void> {
    const { process, sockets, pickAddress } = this.#parts;
    const connect = (): Connection => new Connection(sockets.dialerOf(process), pickAddress());
    const [worker, producer] = [connect(), connect()];
    const close = (): void => {
      worker.close();
      producer.close();
    };
    const timeout = process.after(roundMsMax, close);
    if ((await worker.opened) && (await producer.opened)) await this.#check(worker, producer);
    timeout.isCancelled = true;
    close();
  }

  async #check(worker: Connection, producer: Connection): Promise<void> {
    const { process, random, sockets, isCutOff, failed } = this.#parts;
    const key = `{${process.id}.${++this.#rounds}}`;
    const wordsOf = (line: string): string[] => line.replaceAll("Q", key).split(" ");
    const { create, waits, push, take } = random.pick(queues);
    const wait = random.pick(waits);
    if (create !== undefined && (await producer.send(wordsOf(create))) !== "OK") return;
    const node = sockets.otherEndOf(worker.stream);
    const leaves = worker.address === producer.address || random.chance(0.6);
    const isAbsent = (): boolean =>
      node.hasEnded ||
      !node.process.isAlive ||
      (!leaves && (node.process.isPaused || isCutOff(node.process.id)));
    void worker.send(wordsOf(wait));
    if (leaves) {
      // The shorter times end while the command is in flight.
      await this.#pause(random.pick([0, 1, 5, 100]));
      worker.close();
    }
    for (let polls = 0; producer.isOpen && !isAbsent(); polls++) await this.#pause(polls < 20 ? 0.1 : 10);

    const attempt = async (): Promise<Reply | undefined> => {
      const pushed = await this.#push(producer, wordsOf(push), key);
      if (pushed !== 1 && pushed !== "1-1") return undefined;
      await this.#pause(random.pick([0, 20]));
      return this.#take(producer, wordsOf(take), key);
    };
    const taken = attempt();
    if ((await this.#holdsUntil(isAbsent, taken)) && (await taken) === null) {
      const cause = leaves ? "had disconnected from" : "was blocked at the unreachable";
      failed(
        `${wordsOf(wait).join(" ")} has consumed an element, although its client ${cause} ${worker.address}.`,
      );
    }
    await producer.send(["DEL", key, `${key}:to`]);
  }

  /**
   * Sends a push, sometimes as the second call of a new script in one pipeline. The node delays that call until it has
   * measured the first, so the push is then retried while the worker's disconnect is being logged.
   */
  async #push(producer: Connection, words: string[], key: string): Promise<Reply | undefined> {
    if (this.#parts.random.chance(0.8)) return producer.send(words);
    const script = `return redis.call(unpack(cjson.decode(ARGV[1]))) -- ${key}`;
    const calls = [["EXISTS", key], words].map((call) => ["EVAL", script, "1", key, JSON.stringify(call)]);
    return (await producer.pipeline(calls))[1];
  }

  /**
   * Repeats a pop while a node holds a reply for its key. A null counts only the second time, because the only node
   * that had applied the push may have crashed.
   */
  async #take(producer: Connection, words: string[], key: string): Promise<Reply | undefined> {
    for (let misses = 0; producer.isOpen;) {
      const mayReturn = this.#parts
        .waiters()
        .some((each) =>
          each.all().some((waiter) => isServed(waiter) && waiter.args.text(waiter.firstKey) === key),
        );
      const reply = await producer.send(words);
      misses = mayReturn ? 0 : misses + 1;
      if (reply !== null || misses === 2) return reply;
      if (mayReturn) await this.#pause(50);
    }
    return undefined;
  }

  /** Waits for `end`, and resolves with whether `condition` was true throughout. */
  async #holdsUntil(condition: () => boolean, end: Promise<unknown>): Promise<boolean> {
    let [holds, hasEnded] = [true, false];
    void end.then(() => {
      hasEnded = true;
    });
    for (; !hasEnded; await this.#pause(1)) holds &&= condition();
    return holds && condition();
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#parts.process.after(ms, resolve));
  }
}
