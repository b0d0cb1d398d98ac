import { Prng } from "../../sim/prng.ts";
import { Fleet } from "./fleet.ts";
import { Ledger } from "./ledger.ts";
import { Namespaces } from "./namespaces.ts";
import { Round } from "./round.ts";
import type { StrikeName } from "./strikes.ts";
import { Sum } from "./sum.ts";

export interface ClusterOptions {
  readonly nodes: number;
  /** Whether each node runs in a network namespace, as the `unplug` fault requires. */
  readonly hasNamespaces: boolean;
  /** For data, logs and histories. */
  readonly directory: string;
}

export interface ChaosOptions {
  readonly seed: number;
  /** New rounds start until this much time has passed. At least one round runs. */
  readonly seconds: number;
  readonly roundSeconds: number;
  readonly strikes: readonly StrikeName[];
  readonly print: (line: string) => void;
}

const bookkeepers = 2;

/** A cluster of real processes for one or more chaos runs. Dispose of it to kill them. */
export class ChaosCluster {
  readonly #directory: string;
  readonly #ids: readonly string[];
  readonly #namespaces: Namespaces | undefined;
  readonly #fleet: Fleet;
  /** The number of rounds in all runs so far. Each round has its own keys. */
  #rounds = 0;

  constructor({ nodes, hasNamespaces, directory }: ClusterOptions) {
    this.#directory = directory;
    this.#ids = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
    this.#namespaces = hasNamespaces ? new Namespaces() : undefined;
    this.#fleet = new Fleet(directory, this.#ids, this.#namespaces);
  }

  /** Starts the nodes, and waits until they serve clients. */
  async start(): Promise<void> {
    for (const id of this.#ids) await this.#fleet.start(id);
    for (const id of this.#ids) await this.#fleet.serving(id);
  }

  /** Runs rounds of faults under client load. Stops after the first round that fails. */
  async run({ seed, seconds, roundSeconds, strikes, print }: ChaosOptions): Promise<Sum> {
    const [fleet, directory] = [this.#fleet, this.#directory];
    const random = new Prng(seed);
    const until = performance.now() + seconds * 1000;
    const ledgers = Array.from(
      { length: bookkeepers },
      (_, i) => new Ledger(`${this.#rounds}.${i}`, fleet, new Prng(random.uint32())),
    );
    const sum = new Sum(ledgers);
    do {
      const number = ++this.#rounds;
      const round = new Round(fleet, random, { number, seconds: roundSeconds, strikes, directory });
      sum.add(await round.run(ledgers));
      print(`… round ${number}: ${sum.inShort}`);
    } while (sum.wrong.length === 0 && performance.now() < until);
    for (const ledger of ledgers) for (const id of fleet.awake) sum.wrong.push(...(await ledger.missing(id)));
    return sum;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _namespaces = this.#namespaces;
    await this.#fleet[Symbol.asyncDispose]();
  }
}
