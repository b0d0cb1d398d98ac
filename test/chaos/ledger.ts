import type { Prng } from "../../sim/prng.ts";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { ClientConnection } from "./client-connection.ts";
import { type Fleet, pause } from "./fleet.ts";

/** The number of writes that one bookkeeper has in flight. */
const burst = 16;
/** The number of keys per MGET in the final check. */
const countedAtOnce = 500;
/** The bookkeeper closes its connection after this long without a reply. */
const timeoutMs = 8_000;

/**
 * Writes each key once and records which writes were acknowledged. Whatever happens, all acknowledged keys
 * must exist at the end, and refused ones must not.
 */
export class Ledger {
  readonly #name: string;
  readonly #fleet: Fleet;
  readonly #random: Prng;
  readonly #acknowledged: number[] = [];
  readonly #refused: number[] = [];
  #last = 0;
  #isLeaving = false;

  constructor(name: string, fleet: Fleet, random: Prng) {
    this.#name = name;
    this.#fleet = fleet;
    this.#random = random;
  }

  get acknowledged(): number {
    return this.#acknowledged.length;
  }

  /** Resolves after `leave`. May be called again. */
  async run(): Promise<void> {
    this.#isLeaving = false;
    while (!this.#isLeaving) {
      const { alive } = this.#fleet;
      if (alive.length > 0) await this.#write(this.#random.pick(alive));
      await pause(20);
    }
  }

  leave(): void {
    this.#isLeaving = true;
  }

  /** Checks all keys on one node and returns the problems, by key. */
  async missing(node: string): Promise<string[]> {
    const connection = new ClientConnection(node, this.#fleet.addressOf(node));
    const wrong: string[] = [];
    const looks = async (numbers: readonly number[], isThere: boolean): Promise<void> => {
      for (let from = 0; from < numbers.length; from += countedAtOnce) {
        const some = numbers.slice(from, from + countedAtOnce);
        const found = await connection.call("MGET", ...some.map((number) => this.#key(number)));
        if (!Array.isArray(found))
          return void wrong.push(`${node} does not tell what is kept: ${textOf(found)}`);
        for (const [i, number] of some.entries())
          if (found[i] !== (isThere ? String(number) : null))
            wrong.push(`${this.#key(number)} is ${String(found[i])} at ${node}`);
      }
    };
    try {
      await looks(this.#acknowledged, true);
      await looks(this.#refused, false);
    } finally {
      connection.close();
    }
    return wrong;
  }

  /** Sends bursts of writes to one node until it is down or rejects them. */
  async #write(node: string): Promise<void> {
    const connection = new ClientConnection(node, this.#fleet.addressOf(node));
    for (let isTaken = true; isTaken && connection.isOpen && !this.#isLeaving;) {
      const timer = setTimeout(() => connection.close(), timeoutMs);
      const taken = await Promise.all(
        Array.from({ length: burst }, () => this.#add(connection, ++this.#last)),
      );
      clearTimeout(timer);
      isTaken = taken.every(Boolean);
      await pause(10 + this.#random.below(20));
    }
    connection.close();
  }

  async #add(connection: ClientConnection, number: number): Promise<boolean> {
    const reply = await connection.call("SET", this.#key(number), String(number));
    if (reply === "OK") this.#acknowledged.push(number);
    else if (reply instanceof ReplyError && isRefusal(reply)) this.#refused.push(number);
    return reply === "OK";
  }

  #key(number: number): string {
    return `ledger:${this.#name}:${number}`;
  }
}

/** This error guarantees that nothing was applied. */
function isRefusal({ code }: ReplyError): boolean {
  return ["CLUSTERDOWN", "NOREPLICAS", "LOADING", "MISCONF", "BUSY", "OOM"].includes(code);
}

function textOf(reply: Reply | undefined): string {
  return reply instanceof ReplyError ? reply.message : String(reply);
}
