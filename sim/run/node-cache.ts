import type { Engine } from "../../src/engine/engine.ts";
import type { Clock } from "../../src/platform/clock.ts";
import type { Command } from "../../src/protocol/commands/definition.ts";
import type { Replica, ScriptMemory } from "../../src/replica/contract.ts";
import { Evictor } from "../../src/server/memory/evictor.ts";

/** A node's memory limit and eviction policy. */
export interface CacheOptions {
  readonly bytes: number;
  readonly policy: string;
}

/** The eviction interval, which equals the server's own tick. */
const tickMs = 100;
export const outOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";

/** Keeps a node's data below a limit, as src/server does. */
export class NodeCache implements ScriptMemory {
  readonly isLimited = true;
  readonly limitsDeliveries = true;
  readonly #evictor: Evictor;

  constructor(replica: Replica, engine: Engine, clock: Clock, { bytes, policy }: CacheOptions) {
    const settings = {
      ...{ maxmemoryBytes: bytes, maxmemoryPolicy: policy, maxmemorySamples: 5 },
      ...{ lfuLogFactor: 10, lfuDecayMinutes: 1 },
    };
    // One page holds everything that a run writes, so count the bytes of the records rather than of the
    // pages.
    this.#evictor = new Evictor(replica, clock, settings, {
      get countedBytes() {
        const reservedBytes = engine.etcdDatabase === 0 ? 0 : engine.etcdKeyspace.usedBytes;
        return engine.recordBytes - reservedBytes + engine.eviction.looseBytes;
      },
      overdueBytes: 0,
      overdueChanges: () => [],
    });
    this.#evictor.leaderEvicts = true;
    clock.every(tickMs, () => this.#evictor.tick());
  }

  /** Rejects no script, but makes the members count their growth, which is part of the compared state. */
  allowance(): readonly [softBytes: number, hardBytes: number] {
    return [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  }

  /** Evicts keys for a command that may need memory. Returns false if the command must be rejected. */
  hasRoomFor({ denyOom }: Command): boolean {
    return !denyOom || this.#evictor.admits(0, false);
  }

  /** See `Evictor.endRequest`. */
  endRequest(isDelayed: boolean): void {
    this.#evictor.endRequest(isDelayed);
  }
}
