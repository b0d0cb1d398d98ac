import { limits } from "../../base/limits.ts";
import { isQuick } from "../../engine/commands/index.ts";
import { forEachNested } from "../../engine/executor/nested-commands.ts";
import type { Clock } from "../../platform/clock.ts";
import type { HostProcess } from "../../platform/process.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import { keySlot } from "../../protocol/key-slot.ts";
import { shownBytes } from "./shown-bytes.ts";
import { TopKeys } from "./top-keys.ts";

/** The options of HOTKEYS START. */
export interface HotKeyOptions {
  readonly metrics: ReadonlySet<"cpu" | "net">;
  count: number;
  /** 0 tracks until HOTKEYS STOP. */
  durationMs: number;
  sampleRatio: number;
  /** Undefined selects all slots. */
  slots: ReadonlySet<number> | undefined;
}

/** The execution time of commands, and the size of their requests and replies. */
interface Cost {
  micros: number;
  bytes: number;
}

/** The time and the CPU usage of the process. */
interface Reading {
  readonly ms: number;
  readonly user: number;
  readonly system: number;
}

interface Parts {
  readonly clock: Clock;
  readonly process: HostProcess;
}

/** One run of hot key tracking, from HOTKEYS START on. It covers the commands of this member's clients. */
export class HotKeys {
  readonly options: Readonly<HotKeyOptions>;
  readonly startedWallMs: number;
  readonly byMicros: TopKeys | undefined;
  readonly byBytes: TopKeys | undefined;
  /** The cost of all commands that have keys, of those in the selected slots, and of the sampled ones among these. */
  readonly all: Cost = { micros: 0, bytes: 0 };
  readonly selected: Cost = { micros: 0, bytes: 0 };
  readonly sampled: Cost = { micros: 0, bytes: 0 };
  /** The time spent on counting keys. */
  overheadMs = 0;
  isActive = true;
  readonly #parts: Parts;
  readonly #start: Reading;
  #end: Reading | undefined;

  constructor(parts: Parts, options: HotKeyOptions) {
    this.#parts = parts;
    this.options = options;
    this.startedWallMs = parts.clock.wallMs();
    this.#start = this.#read();
    if (options.metrics.has("cpu")) this.byMicros = new TopKeys(limits.hotKeyCounters);
    if (options.metrics.has("net")) this.byBytes = new TopKeys(limits.hotKeyCounters);
  }

  /** The duration of the tracking, and the CPU seconds that the process has used meanwhile. */
  get elapsed(): Reading {
    const { ms, user, system } = this.#end ?? this.#read();
    return { ms: ms - this.#start.ms, user: user - this.#start.user, system: system - this.#start.system };
  }

  stop(): void {
    this.isActive = false;
    this.#end = this.#read();
  }

  /** Stops the tracking if its duration has passed. */
  tick(nowMs: number): void {
    const { durationMs } = this.options;
    if (this.isActive && durationMs > 0 && nowMs - this.#start.ms >= durationMs) this.stop();
  }

  /**
   * Records an executed command. A script counts for the keys that it declares. The commands of a transaction in
   * SESSION ID are not observed one by one, so they share its time and its reply.
   */
  addCommand(command: Command, args: Arguments, ms: number, replyBytes: number): void {
    const parts: { readonly keys: Buffer[]; readonly bytes: number }[] = [];
    const addPart = (each: Command, eachArgs: Arguments): void => {
      const keys = keysOf(each, eachArgs);
      if (keys.length > 0) parts.push({ keys, bytes: requestBytesOf(each, eachArgs) });
    };
    if (command.numbered === undefined) addPart(command, args);
    else forEachNested(command, args, addPart);
    // A fast command that seems slow was interrupted, as by garbage collection. That must not make its key hot.
    const microsMax = isQuick(command.inner) ? 100 + (args.to - args.from + replyBytes) / 10 : Infinity;
    const micros = Math.min(ms * 1000, microsMax);
    for (const { keys, bytes } of parts)
      this.add(keys, { micros: micros / parts.length, bytes: bytes + Math.floor(replyBytes / parts.length) });
  }

  /** Records the cost of a request, which its keys share equally. It must have at least one. */
  add(keys: readonly Buffer[], cost: Readonly<Cost>): void {
    const { slots, sampleRatio } = this.options;
    addTo(this.all, cost);
    const isSelected = (key: Buffer): boolean => slots!.has(keySlot(key, 0, key.length));
    const selected = slots === undefined ? keys : keys.filter(isSelected);
    if (selected.length === 0) return;
    addTo(this.selected, cost);
    if (sampleRatio > 1 && Math.random() * sampleRatio >= 1) return;
    addTo(this.sampled, cost);
    const { clock } = this.#parts;
    const startMs = clock.monotonicMs();
    for (const key of selected) {
      const name = shownBytes(key, limits.hotKeyBytesMax);
      this.byMicros?.add(name, cost.micros / keys.length);
      this.byBytes?.add(name, Math.floor(cost.bytes / keys.length));
    }
    this.overheadMs += clock.monotonicMs() - startMs;
  }

  #read(): Reading {
    return { ms: this.#parts.clock.monotonicMs(), ...this.#parts.process.cpuSeconds() };
  }
}

function addTo(total: Cost, { micros, bytes }: Cost): void {
  total.micros += micros;
  total.bytes += bytes;
}

/** The size of a command in RESP, without prefixes such as those that a member adds for the log. */
function requestBytesOf({ innerAt }: Command, args: Arguments): number {
  const header = `*${args.count - innerAt}\r\n$${args.lengthOf(innerAt)}\r\n`;
  return header.length + args.to - args.start[innerAt]!;
}

function keysOf({ inner, innerAt }: Command, args: Arguments): Buffer[] {
  const keys: Buffer[] = [];
  for (const spec of keySpecsOf(inner)) {
    if (spec.use === "not_key") continue;
    for (const at of keyPositions(spec, args, innerAt) ?? [])
      keys.push(args.bytes.subarray(args.start[innerAt + at], args.end[innerAt + at]));
  }
  return keys;
}
