import { newestWithin, sinceOf } from "../../engine/commands/versions.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { olderMember, releaseUnknown, versionNotRaised } from "../trouble.ts";

export interface VersionGateParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly consensus: Consensus;
  /** For so long a command waits until all members are known to have its engine version. */
  readonly writeTimeoutMs: number;
}

/**
 * Keeps commands out of the log that a member of an older release could not apply (EngineCommand.since):
 *
 *     a member has told that it is older       the command is refused
 *     a member has not told its version yet    the command waits
 *     all members know the command             it waits until the leader has raised the engine version (own-entries.ts)
 */
export class VersionGate {
  readonly #parts: VersionGateParts;
  /** Commands wait until the release of each member is known. Cleared by the caller, who lets them try again. */
  isAwaited = false;
  /** The member whose version is missing, or "" for the leader's entry; and since when commands wait for it. */
  #missing: string | undefined;
  #sinceMs = 0;

  constructor(parts: VersionGateParts) {
    this.#parts = parts;
  }

  /** Why a command may not be proposed. "": it may. Undefined: it has to wait. */
  refusalOf(command: Command, args: Arguments): string | undefined {
    const newest = newestWithin(command, args);
    return this.refusalUntil(sinceOf(newest), newest.fullName);
  }

  /** Answers as `refusalOf` does for anything that needs an engine version. The error calls it `what`. */
  refusalUntil(version: number, what: string): string | undefined {
    if (version <= this.#parts.engine.version) return "";
    const { roster, configuration } = this.#parts.consensus;
    const { members } = configuration;
    const older = members.find(({ id }) => (roster.engineVersionOf(id) ?? version) < version);
    if (older !== undefined) return olderMember(what, older.id);
    const silent = members.find(({ id }) => roster.engineVersionOf(id) === undefined);
    if (this.#mayWaitFor(silent?.id ?? "")) return undefined;
    return silent === undefined ? versionNotRaised(what) : releaseUnknown(what, silent.id);
  }

  #mayWaitFor(missing: string): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    if (this.#missing !== missing) {
      this.#missing = missing;
      this.#sinceMs = nowMs;
    }
    const mayWait = nowMs - this.#sinceMs < this.#parts.writeTimeoutMs;
    // Commands that wait already look again at the next tick, also if this one is refused.
    if (mayWait) this.isAwaited = true;
    return mayWait;
  }
}
