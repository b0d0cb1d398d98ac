import assert from "node:assert/strict";
import type { Address } from "../../src/base/address.ts";

/** The result of one action of a program, usually the reply to a command. */
export interface Outcome {
  readonly action: string;
  readonly result: string;
  /** Whether the action has certainly changed nothing, so that a wrong result does not affect later ones. */
  readonly isReadOnly?: boolean;
  /** Whether another result is equivalent, such as the same set in another order. */
  readonly accepts?: (result: string) => boolean;
}

/** Executes the same actions on any server. The addresses are those of its members, the leader first. */
export type Program = (addresses: readonly Address[]) => AsyncGenerator<Outcome, void>;

/** The addresses of the servers to compare. */
export interface Servers {
  readonly redis: readonly Address[];
  readonly current: readonly Address[];
  readonly previous: readonly Address[];
}

/** Checks that the working tree gives the results of the previous release, or corrects them to those of Redis. */
export class Comparison {
  /** How many results were the same on all three servers. */
  confirmed = 0;
  /** The results in which the working tree and the previous release differ from Redis in the same way. */
  readonly uncorrected: string[] = [];

  /** Runs a program on all servers in lockstep, until their data may differ. */
  async run({ redis, previous, current }: Servers, program: Program): Promise<void> {
    const runs = [redis, previous, current].map(program);
    try {
      for (;;) {
        const [expected, old, actual] = await Promise.all(runs.map(next));
        if (!this.#check(expected!, old!, actual!) || expected === end) return;
      }
    } finally {
      await Promise.all(runs.map((run) => run.return()));
    }
  }

  /** Returns whether all servers still have the same data. */
  #check(expected: Outcome, old: Outcome, actual: Outcome): boolean {
    const fail = (problem: string): never => {
      const results = { Redis: expected, "previous release": old, "working tree": actual };
      const lines = Object.entries(results).map(([name, { result }]) => `${name}: ${excerpt(result)}`);
      assert.fail([problem, excerpt(expected.action), ...lines].join("\n"));
    };
    if (matches(expected, old)) {
      if (!matches(expected, actual)) fail("regression: the previous release gave the result of Redis");
      this.confirmed++;
      return true;
    }
    if (!matches(expected, actual)) {
      if (!matches(old, actual)) fail("a result has changed, but not to that of Redis");
      this.uncorrected.push(excerpt(actual.result));
    }
    return [old, expected, actual].every(({ isReadOnly }) => isReadOnly);
  }
}

const end: Outcome = { action: "the end of the program", result: "no more results" };
const excerptLength = 600;

async function next(run: ReturnType<Program>): Promise<Outcome> {
  return (await run.next()).value ?? end;
}

function matches(reference: Outcome, { result }: Outcome): boolean {
  return reference.result === result || reference.accepts?.(result) === true;
}

function excerpt(text: string): string {
  return JSON.stringify(text.slice(0, excerptLength));
}
