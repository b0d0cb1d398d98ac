import { ClientCore } from "../../../src/client/api/core.ts";
import { KvClientError } from "../../../src/client/errors.ts";
import { settingsOf } from "../../../src/client/options/options.ts";
import { sleep } from "../../../src/platform/clock.ts";
import { SimClock } from "../../machine/clock.ts";
import { epochMs } from "../../machine/machine.ts";
import { MachineTime } from "../../machine/machine-time.ts";
import { SimProcess } from "../../machine/process.ts";
import type { SimSockets } from "../../network/sockets.ts";
import { Prng } from "../../prng.ts";
import type { Scheduler } from "../../world/scheduler.ts";
import { clientPort } from "../node-server.ts";

export interface ProgramParts {
  readonly name: string;
  readonly scheduler: Scheduler;
  readonly random: Prng;
  readonly sockets: SimSockets;
  /** The hosts of all nodes. */
  readonly hosts: readonly string[];
  /** Reports an unexpected error in the client library itself. */
  readonly failed: (text: string) => void;
}

/** How long a program waits before it retries after a failure. */
const retryMs = 100;

/**
 * A program that uses the production client in its own simulated process. It repeats its work until it is
 * told to leave. Its process is occasionally paused for longer than the TTLs of its locks and leases.
 */
export abstract class Program {
  readonly name: string;
  isDone = false;
  protected isLeaving = false;
  protected readonly random: Prng;
  protected readonly process: SimProcess;
  protected readonly clock: SimClock;
  protected client!: ClientCore;
  /** Aborted when the program is to leave. */
  protected readonly end: AbortController = new AbortController();
  readonly #parts: ProgramParts;

  constructor(parts: ProgramParts) {
    const { name, scheduler, random } = parts;
    this.name = name;
    this.random = random;
    this.#parts = parts;
    this.process = new SimProcess(name, scheduler, new Prng(random.uint32()));
    const time = new MachineTime(scheduler, { wallMs: epochMs, rate: 1 });
    const options = { turnMs: 0.01, latenessMs: 1 };
    this.clock = new SimClock(this.process, time, new Prng(random.uint32()), options);
  }

  /** Performs one round of the program's work. */
  protected abstract work(): Promise<void>;

  begin(): void {
    this.process.after(this.random.below(1_000), () => {
      this.connect();
      void this.#run();
    });
    this.#standStillLater();
  }

  /** Tells the program to start no new work. */
  leave(): void {
    this.isLeaving = true;
    this.process.resume();
    this.end.abort();
  }

  /** Destroys the client, aborting anything in flight. */
  close(): void {
    this.client?.destroy("the run is over");
  }

  /** Creates a new client, as a restarted program would. */
  protected connect(): void {
    const chance = this.random;
    const settings = settingsOf(
      this.#parts.hosts.map((host) => `${host}:${clientPort}`),
      {
        ...{ timeout: 3_000, connectTimeout: 500, silence: 500, heartbeat: 1_000 },
        refreshInterval: 5_000,
      },
    );
    const outside = { dialer: this.#parts.sockets.dialerOf(this.process), clock: this.clock };
    this.client = new ClientCore(settings, outside, () => chance.uint32() / 2 ** 32);
  }

  /** The current simulator time. */
  protected get nowMs(): number {
    return this.#parts.scheduler.nowMs;
  }

  protected pause(ms: number): Promise<void> {
    return sleep(this.clock, ms);
  }

  /** Whether the program's process is not paused. */
  protected get isAwake(): boolean {
    return !this.process.isPaused;
  }

  async #run(): Promise<void> {
    while (!this.isLeaving) {
      try {
        await this.work();
      } catch (error) {
        // Operations may fail. The checkers verify their outcome.
        if (!(error instanceof KvClientError))
          this.#parts.failed(`${this.name}: ${(error as Error).stack ?? error}`);
        await this.pause(retryMs);
      }
    }
    await this.client.close();
    this.isDone = true;
  }

  #standStillLater(): void {
    const { scheduler } = this.#parts;
    scheduler.after(this.random.below(2 * betweenPausesMs), () => {
      if (this.isLeaving) return;
      this.process.pause();
      scheduler.after(this.random.pick([50, 1_000, 5_000]), () => {
        this.process.resume();
        this.#standStillLater();
      });
    });
  }
}

const betweenPausesMs = 10_000;
