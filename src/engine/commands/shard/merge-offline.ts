import { assert } from "../../../base/assert.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Executor } from "../../executor/executor.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { ShardExport } from "../../snapshot/merge/export.ts";
import { importBatch } from "../../snapshot/merge/import.ts";
import type { State } from "../../state/state.ts";
import { introducedIn } from "../../version.ts";
import { adoptImport, discardImport } from "./merge.ts";
import { sweepSome } from "./shard.ts";

/**
 * Adds the slots, keys, sessions and cached scripts of `source` to its lower neighbor `target`, without a log.
 * A split or merge that was in progress in the target is canceled. TTLs end at the same wall time as before.
 */
export function mergeOffline(target: State, source: State & { readonly executor: Executor }): void {
  const { shard } = target;
  const { first, last, shard: number } = source.shard.ownership;
  assert(first === shard.ownership.last + 1, "only neighbors are merged");
  dropWaiters(source.executor);
  target.raiseVersion(Math.max(source.version, introducedIn.shardMerges));
  discardImport(target, shard.ownership.importing?.ticket ?? 0);
  while (shard.ownership.sweepAt !== undefined) sweepSome(target);
  const ticket = Math.max(shard.ownership.lastTicket, source.shard.ownership.lastTicket);
  const importing = { ticket, shard: number, last, next: 0, keys: 0, status: "copying" } as const;
  shard.update({ lastTicket: ticket, split: undefined, exporting: undefined, importing });
  const data = new ShardExport(source, source.wallAheadMs - target.wallAheadMs);
  for (const batch of data.round(true))
    assert(importBatch(target, batch), "an unchanged shard can be imported");
  data.close();
  adoptImport(target, ticket);
  target.revision++;
}

/** Ends all blocked commands, which are not copied, so that the elements of held replies return to their keys. */
function dropWaiters(executor: Executor): void {
  if (executor.state.waiters.count === 0) return;
  // No member has an empty ID.
  const args = encodeArguments(["KVORUM", "PRESENT", ""].map((word) => Buffer.from(word)));
  executor.execute(commandOf(args), args, 0, new ReplyWriter());
}
