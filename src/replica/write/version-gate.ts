import { newestWithin } from "../../engine/commands/versions.ts";
import type { Engine } from "../../engine/engine.ts";
import { previousRelease } from "../../engine/version.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Requirement } from "../../protocol/command-observer.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { heldByMember, olderMember, releaseUnknown, versionNotRaised } from "../errors.ts";

export interface VersionGateParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly consensus: Consensus;
  /**
   * Maximum time that a command waits for the cluster to confirm and adopt the engine version that it needs.
   */
  readonly writeTimeoutMs: number;
}

/**
 * Keeps commands out of the log that a member of the previous release could not apply. The engine version is the
 * cluster-wide version of the rules for applying entries. A command that needs a higher one:
 *
 * - is rejected if a member has reported an older version, or holds the cluster at one;
 * - waits if a member has not reported its version yet;
 * - otherwise waits until the leader has raised the engine version (apply/leader-entries.ts).
 */
export class VersionGate {
  readonly #parts: VersionGateParts;
  /** Whether commands are waiting at this gate. The caller clears it when it lets them retry. */
  isAwaited = false;
  /**
   * The ID of the member whose unreported version has blocked commands since `#sinceMs`, or "" if they wait
   * only for the leader to raise the engine version.
   */
  #missing: string | undefined;
  #sinceMs = 0;

  constructor(parts: VersionGateParts) {
    this.#parts = parts;
  }

  /**
   * Returns the error with which to reject a command, "" if it may be proposed, or undefined if it has to
   * wait.
   */
  refusalOf(command: Command, args: Arguments): string | undefined {
    const { since, what } = newestWithin(command, args);
    const version = Math.max(since, this.#versionMin());
    if (version <= this.#parts.engine.version) return "";
    const obstacle = this.obstacleTo({ since: version, what });
    if (obstacle !== undefined) return obstacle;
    const { roster, configuration } = this.#parts.consensus;
    // Every member supports the engine version of the previous release.
    const unreported = configuration.members.find(
      ({ id }) => version > previousRelease.engineVersion && roster.engineVersionOf(id) === undefined,
    );
    if (this.#mayWaitFor(unreported?.id ?? "")) return undefined;
    return unreported === undefined ? versionNotRaised(what) : releaseUnknown(what, unreported.id);
  }

  /** See `Replica.obstacleTo`. */
  obstacleTo({ since, what }: Requirement): string | undefined {
    const { roster, configuration } = this.#parts.consensus;
    const { members } = configuration;
    const older = members.find(({ id }) => (roster.engineVersionOf(id) ?? since) < since);
    if (older !== undefined) return olderMember(what, older.id);
    const holder = members.find(({ id }) => roster.engineVersionHoldOf(id) < since);
    return holder && heldByMember(what, holder.id);
  }

  /**
   * The engine version that every write needs. A leader of this release raises older data before it appends a write,
   * but one of the previous release does so only after it has heard from all members.
   */
  #versionMin(): number {
    const { engine, consensus } = this.#parts;
    const { engineVersion } = previousRelease;
    if (engine.version >= engineVersion) return engineVersion;
    const { roster, configuration } = consensus;
    return configuration.members.some(({ id }) => roster.engineVersionOf(id) === engineVersion)
      ? engineVersion
      : 1;
  }

  #mayWaitFor(missing: string): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    if (this.#missing !== missing) {
      this.#missing = missing;
      this.#sinceMs = nowMs;
    }
    const mayWait = nowMs - this.#sinceMs < this.#parts.writeTimeoutMs;
    // Commands that are already waiting retry at the next tick, even if this one is rejected.
    if (mayWait) this.isAwaited = true;
    return mayWait;
  }
}
