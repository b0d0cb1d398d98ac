import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { keysOptionAt } from "../../../protocol/commands/keys.ts";
import { errorOf, isError } from "../reply-frames.ts";
import type { Job, Part } from "./job.ts";
import { SingleJob, type Slots } from "./single.ts";
import { SpreadJob } from "./spread.ts";

/** Creates the job for MIGRATE. Each shard sends its own keys to the target. */
export function migrateJob(command: Command, args: Arguments, slots: Slots): Job {
  const job =
    slots.min < slots.max
      ? new SpreadMigrateJob(command, args, args.count - keysOptionAt(args, 0) - 1)
      : new SingleJob(slots, Buffer.from(args.bytes.subarray(args.from, args.to)));
  job.isExclusive = true;
  return job;
}

class SpreadMigrateJob extends SpreadJob {
  /** MIGRATE's own errors already mean that some keys may have moved, so they reach the client unchanged. */
  override take(part: Part, reply: Buffer, last: number): void {
    if (isError(reply) && /^(IO)?ERR /.test(errorOf(reply))) part.accept(reply, last);
    else super.take(part, reply, last);
  }

  /** An error takes precedence over OK, and OK over NOKEY. */
  protected override merge(parts: readonly { readonly reply: Buffer }[]): Buffer {
    const replies = parts.map(({ reply }) => reply);
    return (
      replies.find((reply) => isError(reply)) ??
      replies.find((reply) => String(reply) === "+OK\r\n") ??
      replies[0]!
    );
  }
}
