import assert from "node:assert/strict";
import type { Address } from "../../src/base/address.ts";
import type { Correction } from "./corrections.ts";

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
  /** By commit. */
  readonly releases: ReadonlyMap<string, readonly Address[]>;
}

/** Checks that the working tree gives the results of each release, except where it corrects them to those of Redis. */
export class Comparison {
  /** How many results of each release equaled those of Redis and of the working tree. */
  readonly confirmed: Map<string, number> = new Map();
  /** The results in which the working tree and a release differ from Redis in the same way. */
  readonly uncorrected: string[] = [];
  readonly #corrections: readonly Correction[];
  readonly #unused: Set<Correction>;

  constructor(corrections: readonly Correction[]) {
    this.#corrections = corrections;
    this.#unused = new Set(corrections);
  }

  /** Runs a program on all servers in lockstep. A release drops out once its data may differ from that of Redis. */
  async run(servers: Servers, program: Program): Promise<void> {
    const [redis, current] = [program(servers.redis), program(servers.current)];
    const releases = new Map([...servers.releases].map(([commit, members]) => [commit, program(members)]));
    const runs = [redis, current, ...releases.values()];
    try {
      while (releases.size > 0) {
        const [expected, actual, ...old] = await Promise.all(
          [redis, current, ...releases.values()].map(next),
        );
        for (const [i, release] of [...releases.keys()].entries()) {
          const mayContinue = this.#check(release, old[i]!, expected!, actual!);
          if (!mayContinue || expected === end) releases.delete(release);
        }
      }
    } finally {
      await Promise.all(runs.map((run) => run.return()));
    }
  }

  assertAllCorrectionsUsed(): void {
    const unused = [...this.#unused].map(({ title }) => title);
    assert.deepEqual(unused, [], `no program needs these entries of corrections.ts: ${unused.join("; ")}`);
  }

  /** Returns whether the release still has the same data as Redis. */
  #check(release: string, old: Outcome, expected: Outcome, actual: Outcome): boolean {
    const fail = (problem: string): never => {
      const results = { Redis: expected, [release]: old, "working tree": actual };
      const lines = Object.entries(results).map(([name, { result }]) => `${name}: ${excerpt(result)}`);
      assert.fail([problem, excerpt(expected.action), ...lines].join("\n"));
    };
    if (matches(expected, old)) {
      if (!matches(expected, actual)) fail(`regression: ${release} gave the result of Redis`);
      this.confirmed.set(release, (this.confirmed.get(release) ?? 0) + 1);
      return true;
    }
    if (matches(expected, actual)) {
      const correction = this.#corrections.find(
        (each) => each.release === release && each.action.test(old.action) && each.result.test(old.result),
      );
      this.#unused.delete(
        correction ?? fail(`a result of ${release} was corrected: add it to corrections.ts`),
      );
    } else if (matches(old, actual)) this.uncorrected.push(excerpt(actual.result));
    else fail(`a result of ${release} has changed, but not to that of Redis`);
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
