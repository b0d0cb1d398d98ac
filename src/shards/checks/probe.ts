import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { ConflictQuery, ConflictReply, ShardMemory } from "../../peers/actions/operations.ts";
import { yieldToEventLoop } from "../../platform/clock.ts";
import { containerBytesOf } from "../../server/memory/container.ts";
import type { ShardParts } from "../parts.ts";

/** Answers the controller's questions about this member before a split. */
export class SplitProbe {
  readonly #parts: ShardParts;
  #servingSinceMs: number | undefined;

  constructor(parts: ShardParts) {
    this.#parts = parts;
    parts.requests.onAction("conflicts", (query) => this.#conflicts(query));
    parts.requests.onAction("memory", ({ cut }) => this.#memory(cut));
    this.tick();
  }

  tick(): void {
    const { own, server } = this.#parts;
    const { isCaughtUp } = server.replica.availability;
    own.state.usage.wallMs = server.clock.wallMs();
    own.state.usage.isCatchingUp = !isCaughtUp;
    if (isCaughtUp) this.#servingSinceMs ??= server.clock.monotonicMs();
  }

  #conflicts({ first, last, cuts }: ConflictQuery): ConflictReply {
    const { own, server } = this.#parts;
    const { isSharded, usage } = own.state;
    const [wallMs, nowMs] = [server.clock.wallMs(), server.clock.monotonicMs()];
    const redirects = server.settings.redirect === "moved";
    // With `redirect moved`, the first split restricts commands to one slot. Whatever spans shards already fails.
    const breaks = (min: number, max: number): boolean =>
      (redirects && !isSharded) ||
      (min >= first && max <= last && cuts.some((cut) => min < cut && cut <= max));
    const conflicts = usage
      .conflicts(wallMs - limits.splitLookBackMs, breaks)
      .filter(({ kind }) => kind === "keys" || !isSharded)
      .map(({ atMs, ...conflict }) => ({ ...conflict, ageMs: Math.max(0, wallMs - atMs) }));
    return { conflicts, observedMs: nowMs - (this.#servingSinceMs ?? nowMs) };
  }

  async #memory(cut: number | undefined): Promise<ShardMemory> {
    const { own, server } = this.#parts;
    const { settings, replica } = server;
    const { residentBytes, gapBytes } = replica.store;
    const bytes = Math.max(0, own.info.bytes - gapBytes);
    const containerBytes = containerBytesOf(settings, server.parts.process);
    const isContainer = Number.isFinite(containerBytes);
    const common = {
      machine: {
        bytes: isContainer ? containerBytes : server.parts.process.systemBytes,
        isContainer,
        shares: 1,
      },
      freeBytes: settings.maxmemoryBytes - server.budget.assess().countedBytes,
      residentBytes,
      database: {
        usedBytes: replica.store.bytesOf(0),
        limitBytes: server.memory.of(0)?.budget.limitBytes ?? 0,
      },
      excludesProcess:
        !settings.isMaxmemoryDefault && settings.maxmemoryBytes > 0 && settings.maxmemoryScope === "data",
      maxmemoryBytes: settings.isMaxmemoryDefault ? undefined : settings.maxmemoryBytes,
    };
    if (cut === undefined) return { ...common, keptBytes: bytes, movedBytes: 0 };
    for (const steps = own.state.measureCut(cut); own.isCurrent; await yieldToEventLoop(server.clock)) {
      const { done, value } = steps.next();
      if (!done) continue;
      // Each shard keeps all memory except that of the keys of the other. A new one has only database 0, without a history.
      let droppedBytes = value.keptBytes + replica.store.history.bytes;
      for (let db = 1; db < replica.store.settings.databases; db++) droppedBytes += replica.store.bytesOf(db);
      return {
        ...common,
        keptBytes: Math.max(0, bytes - value.movedBytes),
        movedBytes: Math.max(0, bytes - droppedBytes),
      };
    }
    throw new KvorumError("LOADING", `${own.id} is loading a snapshot`);
  }
}
