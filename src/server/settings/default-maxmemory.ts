import type { Logger } from "../../platform/logger.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Settings } from "../../settings/settings.ts";
import type { MemoryBudget } from "../memory/budget.ts";
import { defaultMaxmemoryFor } from "../memory/container.ts";
import type { Evictor } from "../memory/evictor.ts";
import type { SettingsWriter } from "./settings-writer.ts";

export interface DefaultMaxmemoryParts {
  readonly settings: Settings;
  readonly replica: Replica;
  readonly budget: Pick<MemoryBudget, "assess">;
  readonly evictor: Pick<Evictor, "wasWithinDefault" | "reconfigure">;
  readonly logger: Logger;
  readonly nodeId: string;
  /** The memory limit of this node's container, or Infinity. */
  readonly containerBytes: number;
}

/** The row in which the leader records the last default limit that the data has been within. */
const withinRow = "maxmemory within";

/**
 * Determines `maxmemory` while it is not set explicitly. Every member holds all data, so the default is that
 * of the smallest container among the voters and this node. Each member stores its own in the log.
 */
export class DefaultMaxmemory {
  readonly #parts: DefaultMaxmemoryParts;
  readonly #writer: SettingsWriter;
  /** The default for this node's container; 0 if there is no limit, or if `maxmemory` is configured. */
  #ownBytes: number;
  #hasLoggedExcess = false;
  /** Whether a split or move has reduced the share of this member. */
  #hasShrunk = false;

  constructor(parts: DefaultMaxmemoryParts, writer: SettingsWriter) {
    this.#parts = parts;
    this.#writer = writer;
    this.#ownBytes = parts.settings.isMaxmemoryDefault ? defaultMaxmemoryFor(parts.containerBytes) : 0;
    parts.evictor.wasWithinDefault = parts.replica.persistence === undefined;
    this.#use(this.#ownBytes, parts.nodeId);
  }

  /** Sets the memory limit of this node, which takes effect with the next `refresh`. */
  resize(containerBytes: number): void {
    this.#hasShrunk ||= defaultMaxmemoryFor(containerBytes) < this.#ownBytes;
    if (this.#ownBytes > 0) this.#ownBytes = defaultMaxmemoryFor(containerBytes);
  }

  /** Returns to the default, because a value from CONFIG SET no longer applies to this node. */
  restore(): void {
    const { settings, evictor } = this.#parts;
    if (settings.isMaxmemoryDefault) return;
    evictor.wasWithinDefault = false;
    settings.useDefaultMaxmemory(this.#ownBytes);
  }

  /** Updates the limit from the stored rows, unless it is set explicitly. */
  refresh(): void {
    const { settings, replica, evictor, nodeId } = this.#parts;
    if (!settings.isMaxmemoryDefault) return;
    let [lowest, owner] = [this.#ownBytes, nodeId];
    for (const { id, isVoter } of replica.status?.configuration.members ?? []) {
      const bytes = isVoter && id !== nodeId ? this.#stored(rowOf(id)) : 0;
      if (bytes > 0 && (lowest === 0 || bytes < lowest)) [lowest, owner] = [bytes, id];
    }
    const wasWithin = evictor.wasWithinDefault;
    evictor.wasWithinDefault = lowest > 0 && (this.#stored(withinRow) === lowest || this.#keepsEvicting);
    this.#use(lowest, owner);
    if (evictor.wasWithinDefault !== wasWithin) evictor.reconfigure();
  }

  /** Queues the rows that are missing or outdated. Call this only after catching up with the leader. */
  record(): void {
    const { settings, replica, budget, evictor, logger, nodeId } = this.#parts;
    this.#store(rowOf(nodeId), this.#ownBytes);
    if (!settings.hasDefaultLimit) {
      // With a configured limit, the data can grow beyond the recorded default, so clear that record.
      if (replica.leads) this.#store(withinRow, 0);
    } else if (budget.assess().countedBytes <= settings.maxmemoryBytes || this.#keepsEvicting) {
      if (replica.leads) this.#store(withinRow, settings.maxmemoryBytes);
      if (this.#stored(withinRow) <= this.#ownBytes) this.#hasShrunk = false;
    } else if (!evictor.wasWithinDefault && !this.#hasLoggedExcess) {
      this.#hasLoggedExcess = true;
      logger.error(
        "the data exceeds the default maxmemory: all keys are kept, but writes that need memory are rejected; raise the container's memory limit, set maxmemory, or delete keys",
      );
    }
  }

  /** Whether the data was within the default until a split or move lowered it. Unlike in a smaller container, a cache then evicts. */
  get #keepsEvicting(): boolean {
    const { split, sweepAt } = this.#parts.replica.store.shard.ownership;
    const isSplitting = split !== undefined || sweepAt !== undefined;
    return (this.#hasShrunk || isSplitting) && this.#stored(withinRow) > 0;
  }

  #use(bytes: number, owner: string): void {
    const { settings, logger } = this.#parts;
    if (!settings.isMaxmemoryDefault || bytes === settings.maxmemoryBytes) return;
    settings.useDefaultMaxmemory(bytes);
    logger.info(
      bytes === 0
        ? "maxmemory defaults to no limit, because no voter has a container with a memory limit"
        : `maxmemory defaults to ${Math.round(bytes / 2 ** 20)} MiB, because of the memory limit of ${owner}'s container`,
    );
  }

  #stored(name: string): number {
    return Number(this.#parts.replica.store.settings.get(name)?.value ?? 0);
  }

  #store(name: string, bytes: number): void {
    if (this.#stored(name) !== bytes && !this.#writer.isPending(name))
      this.#writer.defer({ [name]: String(bytes) }, this.#writer.changedAtMs(name) + 1);
  }
}

function rowOf(id: string): string {
  return `maxmemory default ${id}`;
}
