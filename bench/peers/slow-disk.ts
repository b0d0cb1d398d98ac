import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { isInstalled } from "../programs.ts";
import { ask } from "./ask.ts";
import type { Cluster, ClusterKind } from "./cluster.ts";

const source = join(import.meta.dirname, "../../../bench/peers/slow-disk.c");
/** The number of writes that `verify` times. */
const probes = 20;

/** Adds the same delay to every sync of any server, as a cloud volume does. */
export class SlowDisk {
  readonly #syncMs: number;
  readonly #library: string;

  /** Compiles the library that delays the system calls into `folder`. */
  constructor(syncMs: number, folder: string) {
    if (!isInstalled("cc")) throw new Error("a slow disk needs a C compiler. On Debian: apt-get install gcc");
    this.#syncMs = syncMs;
    this.#library = join(folder, "slow-disk.so");
    execFileSync("cc", ["-O2", "-shared", "-fPIC", "-o", this.#library, source]);
  }

  /** Returns `kind` with every member on this disk. */
  under(kind: ClusterKind): ClusterKind {
    const variables = [
      `LD_PRELOAD=${this.#library}`,
      `SYNC_DELAY_MICROS=${this.#syncMs * 1_000}`,
      // io_uring would bypass the library.
      "UV_USE_IO_URING=0",
    ];
    return { ...kind, command: (spec, specs) => ["env", ...variables, ...kind.command(spec, specs)] };
  }

  /** Rejects if a write is faster than a sync, which means that the server syncs in a way that is not delayed. */
  async verify(cluster: Cluster): Promise<void> {
    const { port } = await cluster.leader();
    for (let i = 0; i < probes; i++) {
      const startMs = performance.now();
      await ask(port, "INCR", "slow-disk");
      const ms = performance.now() - startMs;
      if (ms < this.#syncMs)
        throw new Error(`a write took ${ms.toFixed(1)} ms, although a sync takes ${this.#syncMs} ms`);
    }
  }
}
