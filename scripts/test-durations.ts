import { existsSync, readFileSync, writeFileSync } from "node:fs";

/** What a test process needs on a machine with two cores. */
export interface Usage {
  readonly seconds: number;
  /** The average number of cores that it and its child processes keep busy. */
  readonly cores: number;
}

/** The assumption for a new file. Three such files run at once on two cores. */
const unrecorded: Usage = { seconds: 20, cores: 0.66 };

/** The recorded usage of each test process. */
export class TestDurations {
  readonly #path: string;
  readonly #rows: Map<string, Usage>;

  /** Reads the table, and drops the rows of processes other than `names`. */
  constructor(path: string, names: readonly string[]) {
    const rows = Object.entries<Usage>(existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : {});
    this.#path = path;
    this.#rows = new Map(rows.filter(([row]) => names.includes(row)));
  }

  has(name: string): boolean {
    return this.#rows.has(name);
  }

  of(name: string): Usage {
    return this.#rows.get(name) ?? unrecorded;
  }

  /** Saves a row immediately, so that an interrupted run keeps what it has measured. */
  record(name: string, usage: Usage): void {
    this.#rows.set(name, { seconds: Math.ceil(usage.seconds), cores: Number(usage.cores.toFixed(2)) });
    const lines = [...this.#rows].map(
      ([row, { seconds, cores }]) => `  "${row}": { "seconds": ${seconds}, "cores": ${cores} }`,
    );
    writeFileSync(this.#path, `{\n${lines.sort().join(",\n")}\n}\n`);
  }
}
