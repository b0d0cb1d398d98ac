import type { Engine } from "../../src/engine/engine.ts";
import type { Clock } from "../../src/platform/clock.ts";
import type { Command } from "../../src/protocol/commands/row.ts";
import type { Replica } from "../../src/replica/contract.ts";
import { Evictor } from "../../src/server/memory/evictor.ts";

/** How much data a node may have, and which keys make room. */
export interface CacheOptions {
  readonly bytes: number;
  readonly policy: string;
}

/** How often this looks: as often as the server's own tick. */
const tickMs = 100;
export const outOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";

/** Keeps a node's data below a limit, as src/server does. */
export class NodeCache {
  readonly #evictor: Evictor;

  constructor(replica: Replica, engine: Engine, clock: Clock, { bytes, policy }: CacheOptions) {
    const settings = {
      ...{ maxmemoryBytes: bytes, maxmemoryPolicy: policy, maxmemorySamples: 5 },
      ...{ lfuLogFactor: 10, lfuDecayMinutes: 1 },
    };
    // A page has room for all that a run writes, so what counts is what is in the pages.
    this.#evictor = new Evictor(replica, clock, settings, {
      get countedBytes() {
        return engine.recordBytes + engine.eviction.looseBytes;
      },
      overdueBytes: 0,
      overdueChanges: () => [],
    });
    this.#evictor.leaderEvicts = true;
    clock.every(tickMs, () => this.#evictor.tick());
  }

  /** Makes room for a command that may take memory. False: there is none, and the command is refused. */
  hasRoomFor({ denyOom }: Command): boolean {
    return !denyOom || this.#evictor.admits(0, false);
  }
}
