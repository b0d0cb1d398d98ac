import { KvorumError } from "../../../src/base/errors.ts";
import type { RunningNode } from "../../../src/node/node.ts";
import type { NodeConfig } from "../../../src/node/node-config.ts";
import { DiskError } from "../../../src/platform/disk/disk.ts";
import type { Logger } from "../../../src/platform/logger.ts";
import type { MemoryShare } from "../../../src/server/memory/container.ts";
import type { Child, ChildExit, Launch } from "../../../src/supervisor/launcher.ts";
import { memberConfig } from "../../../src/supervisor/member-config.ts";
import { NodeRunner } from "../../../src/supervisor/node-runner.ts";
import { RemovedError } from "../../../src/supervisor/removed-error.ts";
import type { HostProcess } from "./host-process.ts";

export interface ChildParts {
  readonly process: HostProcess;
  readonly parent: HostProcess;
  /** The settings of the machine. */
  readonly config: NodeConfig;
  readonly logger: Logger;
}

/** The process of a member, which runs what `kvorum start --shard-member` runs. */
export class SimChild implements Child {
  readonly pid = 0;
  readonly shard: number;
  readonly process: HostProcess;
  readonly ended: Promise<ChildExit>;
  isReady = false;
  readonly #parts: ChildParts;
  readonly #runner: NodeRunner;
  #isOrphan = false;
  #end: (exit: ChildExit) => void = () => {};

  constructor({ role, onReady }: Launch, parts: ChildParts) {
    const { process, config, logger } = parts;
    const { platform } = process;
    this.shard = role.shard;
    this.process = process;
    this.#parts = parts;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
    const member = { shard: role.shard, machineData: config.data };
    this.#runner = new NodeRunner({ config: memberConfig(config, role), platform, logger, member });
    process.after(platform.random.uint32() % loadMsMax, () =>
      this.#run(onReady).then(
        () => process.after(0, () => this.#exit({ problem: undefined, code: 0 })),
        (error: Error) => process.after(0, () => this.#fail(error)),
      ),
    );
  }

  /** The node, once it listens. */
  get running(): RunningNode | undefined {
    return this.process.isAlive ? this.#runner.node : undefined;
  }

  signal(name: "SIGTERM" | "SIGKILL"): void {
    this.process.scheduler.after(0, () => {
      // The handler for SIGTERM is installed once the node listens.
      if (name === "SIGKILL" || this.running === undefined) this.#exit({ problem: name });
      else this.process.reach(() => void this.#runner.stop());
    });
  }

  resize(share: MemoryShare): void {
    this.process.after(0, () => this.running?.resize(share));
  }

  /** Tells the process that its supervisor has died. */
  disconnect(): void {
    this.#isOrphan = true;
    if (this.running !== undefined) this.signal("SIGTERM");
  }

  async #run(onReady: () => void): Promise<void> {
    await this.#runner.start();
    if (this.#isOrphan) void this.#runner.stop();
    this.isReady = await this.#runner.node.ready;
    if (this.isReady) this.#parts.parent.after(0, onReady);
    await this.#runner.untilStopped();
  }

  #fail(error: Error): void {
    if (!(error instanceof KvorumError || error instanceof DiskError)) throw error;
    const code = error instanceof RemovedError ? error.exitCode : 1;
    this.#exit({ problem: `exit code ${code}`, code, error: error.message });
  }

  #exit(exit: ChildExit): void {
    if (!this.process.isAlive) return;
    this.#parts.logger.info(`exits: ${exit.problem ?? "cleanly"} ${exit.error ?? ""}`);
    this.process.kill();
    this.#parts.parent.after(0, () => this.#end(exit));
  }
}

/** The longest time that a process takes to load its code. */
const loadMsMax = 400;
