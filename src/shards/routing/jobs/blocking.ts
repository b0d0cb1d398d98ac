import { streamsMoving } from "../../../engine/executor/slot-check.ts";
import { encodeArguments } from "../../../engine/executor/transaction.ts";
import type { Clock } from "../../../platform/clock.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import type { ShardInfo } from "../../../protocol/shard-map.ts";
import { encodeAll } from "../link-protocol.ts";
import type { Part } from "./job.ts";
import { SingleJob, type Slots } from "./single.ts";

/** A command that may block. If it is sent again, it waits only for the rest of its timeout. */
export class BlockingJob extends SingleJob {
  #args: Arguments;
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** When the command was first sent; undefined before that. */
  #sinceMs: number | undefined;

  /** `args` must be a copy. */
  constructor(slots: Slots, args: Arguments, clock: Pick<Clock, "monotonicMs">, sinceMs?: number) {
    super(slots, args.bytes);
    this.#args = args;
    this.#clock = clock;
    this.#sinceMs = sinceMs;
    this.mayBlock = true;
    this.isExclusive = true;
    for (let i = 1; i < args.count; i++) this.startsAtArrival ||= args.is(i, "$");
  }

  override plan(map: readonly ShardInfo[]): Part[] {
    const nowMs = this.#clock.monotonicMs();
    if (this.#sinceMs !== undefined) this.#shortenTimeout(nowMs - this.#sinceMs);
    this.#sinceMs ??= nowMs;
    return super.plan(map);
  }

  override retriesAfter(refusal: string): boolean {
    this.resumeAfter(refusal);
    return super.retriesAfter(refusal);
  }

  /** Makes an XREAD continue at the IDs that a refusal names, if it names any. */
  resumeAfter(refusal: string): void {
    if (refusal.startsWith(streamsMoving)) this.continueAfter(refusal.slice(streamsMoving.length));
  }

  override continueAfter(text: string): void {
    const ids = text.split(" ");
    const words = [
      ...this.#args.copiesOf(this.#args.count - ids.length),
      ...ids.map((id) => Buffer.from(id)),
    ];
    this.#args = encodeArguments(words);
    this.startsAtArrival = false;
    this.request = encodeAll(words);
  }

  #shortenTimeout(waitedMs: number): void {
    const args = this.#args;
    const [at, unitMs] = timeoutOf(args) ?? [0, 0];
    const timeoutMs = Number(args.text(at)) * unitMs;
    // 0 means no timeout, and an invalid one is left for the shard to refuse.
    if (!(timeoutMs > 0 && timeoutMs <= Number.MAX_SAFE_INTEGER)) return;
    this.blocksUntilMs = this.#sinceMs! + timeoutMs;
    const words = args.copiesOf();
    words[at] = Buffer.from(String(Math.max(1, Math.ceil(timeoutMs - waitedMs)) / unitMs));
    this.request = encodeAll(words);
  }
}

/** Returns the position and the unit of the timeout, if the command waits for a key. */
function timeoutOf(args: Arguments): [at: number, unitMs: number] | undefined {
  const { inner, innerAt: nameAt } = commandOf(args);
  const { waits, waitsWith, keyCount } = inner;
  if (!waits) return undefined;
  if (waitsWith === undefined) return [keyCount === undefined ? args.count - 1 : nameAt + 1, 1000];
  for (let at = nameAt + 1; at + 1 < args.count && !args.is(at, "streams"); at++) {
    if (args.is(at, waitsWith)) return [at + 1, 1];
    // A group or a consumer may be named "block".
    if (args.is(at, "group")) at += 2;
  }
  return undefined;
}
