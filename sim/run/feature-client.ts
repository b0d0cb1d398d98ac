import type { DatabaseLimit } from "../../src/settings/database-limits.ts";
import { type Violation, Violations } from "../checkers/checker.ts";
import { SimProcess } from "../machine/process.ts";
import type { SimSockets } from "../network/sockets.ts";
import { Prng } from "../prng.ts";
import type { Scheduler } from "../world/scheduler.ts";

/** A client that uses one feature on keys of its own, and checks the results itself. */
export interface FeatureClient {
  /** The entries of `maxmemory-databases` that it needs on all nodes. */
  readonly databases?: readonly DatabaseLimit[];
  begin(): void;
  /** Tells the client to finish its work. */
  leave(): void;
  /** Whether it has finished and disconnected. */
  readonly isAtRest: boolean;
  finish(): readonly Violation[];
}

export interface ClientProcessParts {
  readonly scheduler: Scheduler;
  readonly sockets: SimSockets;
  readonly random: Prng;
  /** Returns the client address of a random node. */
  readonly pickAddress: () => string;
}

/** A feature client with a process of its own. */
export abstract class ClientProcess<Parts extends ClientProcessParts> implements FeatureClient {
  isAtRest = false;
  protected readonly parts: Parts;
  protected readonly random: Prng;
  protected readonly process: SimProcess;
  protected readonly violations: Violations;
  protected isLeaving = false;

  constructor(name: string, checker: string, parts: Parts) {
    this.parts = parts;
    this.random = parts.random;
    this.process = new SimProcess(name, parts.scheduler, new Prng(parts.random.uint32()));
    this.violations = new Violations(checker);
  }

  /** Works until `isLeaving` is set, and then disconnects. */
  protected abstract run(): Promise<void>;

  begin(): void {
    void this.run().then(() => {
      this.isAtRest = true;
    });
  }

  leave(): void {
    this.isLeaving = true;
  }

  finish(): readonly Violation[] {
    return this.violations.all;
  }

  protected pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.process.after(ms, resolve));
  }
}
