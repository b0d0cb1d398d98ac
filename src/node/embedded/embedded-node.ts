import { sleep } from "../../platform/clock.ts";
import type { Replica } from "../../replica/contract.ts";
import { ConfigError } from "../../settings/config-error.ts";
import type { Node } from "../node.ts";
import type { NodeConfig } from "../node-config.ts";
import type { Ending } from "../storage.ts";
import { advanceTime, applySentCommands } from "./advance-time.ts";
import { Endpoints } from "./endpoints.ts";
import { embeddedLogger } from "./logger.ts";
import { dataDiskFor, NodeRun, pollMs } from "./node-run.ts";
import type { NodeOptions } from "./options.ts";
import { checkIsObject, readOptions } from "./read-options.ts";

/** A node that runs in this process. */
export class EmbeddedNode extends Endpoints implements Node, AsyncDisposable {
  /**
   * Resolves with true once the node serves reads and writes, or with false if it is stopped first. Only a
   * member of a cluster can be unready after `startNode`, because it needs the other members.
   */
  readonly ready: Promise<boolean>;
  /** Resolves once the node has stopped: with undefined after a requested shutdown, otherwise with the reason. */
  readonly stopped: Promise<Ending | undefined>;
  /** Finishes the accepted commands, closes all connections, and releases every handle. Can be called again. */
  readonly stop: () => Promise<void> = () => this.#run.stop();
  /** Ends the node like SIGKILL: connections close, and pending commands get no reply. */
  readonly kill: () => Promise<void> = () => this.#run.kill();
  /** Moves the clock of the store forward, so that TTLs, leases and blocking timeouts expire without waiting. */
  readonly advanceTime: (ms: number) => Promise<void> = async (ms) => {
    await applySentCommands([this.#run]);
    await advanceTime(this.#run, ms);
  };
  readonly #run: NodeRun;

  private constructor(config: NodeConfig, run: NodeRun) {
    super(config, run.node.ports);
    this.#run = run;
    this.stopped = run.stopped;
    this.ready = untilCurrent(run);
    // The caller may await it only later, or never.
    this.ready.catch(() => {});
  }

  static async start(options: NodeOptions): Promise<EmbeddedNode> {
    checkIsObject(options);
    const { config, refusals, warnings } = readOptions(options);
    if (refusals.length > 0) throw new ConfigError(refusals);
    const logger = embeddedLogger(config, options.logger);
    for (const warning of warnings) logger.error(warning);
    const run = await NodeRun.start({ config, logger, dataDisk: dataDiskFor(config) });
    // The caller may start the other members only after this one.
    const needsOthers = config.place.listed.size > 1 || config.place.join !== undefined;
    if (!needsOthers) await run.loaded();
    return new EmbeddedNode(config, run);
  }

  get replica(): Replica {
    return this.#run.node.replica;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

async function untilCurrent(run: NodeRun): Promise<boolean> {
  const poll = async (): Promise<boolean> => {
    while (run.isRunning && !(await run.isCurrent())) await sleep(run.resources.platform.clock, pollMs);
    return run.isRunning;
  };
  await run.loaded();
  // The release of the resources cancels the timer of `pause`.
  return Promise.race([poll(), run.stopped.then(() => false)]);
}
