import { allocatePooled } from "../../../base/memory/allocations.ts";
import { nameAt } from "../../../engine/scripts/programs.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { argumentsAfterKeys, maySpread } from "../../../protocol/commands/sharding.ts";
import { asRead, mayWait } from "../../../protocol/commands/table.ts";
import { addReadKeys } from "../../../pubsub/tracked-reads.ts";
import type { Connection } from "../../../server/connection/connection.ts";
import type { ShardParts } from "../../parts.ts";
import { settingsOf } from "../link-protocol.ts";
import { forEachCommand, type Placement } from "../placement.ts";
import { BlockingJob } from "./blocking.ts";
import { BroadcastJob } from "./broadcast.ts";
import type { Job } from "./job.ts";
import { migrateJob } from "./migrate.ts";
import type { RequestBlock } from "./request-block.ts";
import { ScanJob } from "./scan.ts";
import { isShareable } from "./shareable.ts";
import { SingleJob, type Slots } from "./single.ts";
import { SpreadJob } from "./spread.ts";
import { TransactionJob, WatchJob } from "./transaction.ts";

/**
 * Creates the job for a command. `args` includes SESSION ID, if the command has it. `slots` is undefined if the
 * command goes to all shards.
 */
export function createJob(
  parts: ShardParts & { readonly block: RequestBlock },
  client: Connection,
  place: Placement,
  args: Arguments,
  slots: Slots | undefined,
): Job {
  const { command, transaction } = place;
  let job: Job;
  if (slots === undefined)
    job =
      command.sharding.special === "cursor"
        ? new ScanJob(args)
        : new BroadcastJob(command, bytesOf(args), parts.random);
  else if (transaction !== undefined) job = new TransactionJob(slots, args, client, place, parts.random);
  else if (command.route === "transaction") job = new WatchJob(slots, args.copy(), client.state);
  else if (command.hasKeysOption) job = migrateJob(command, args, slots);
  else if (command.route === "local" || mayWait(command, place.args))
    job = new BlockingJob(slots, args.copy(), parts.server.clock);
  else if (slots.min < slots.max && maySpread(command)) job = spreadJob(place, args);
  else job = singleJob(parts.block, place, args, slots);
  return describe(job, client, place);
}

function spreadJob(place: Placement, args: Arguments): SpreadJob {
  const tailCount = argumentsAfterKeys(place.command);
  return new SpreadJob(place.command, args, place.args.count - 1 - tailCount, tailCount);
}

function singleJob(block: RequestBlock, place: Placement, args: Arguments, slots: Slots): SingleJob {
  const isShort = block.append(args);
  const job = new SingleJob(slots, isShort ? block.bytes : bytesOf(args));
  job.isShareable = !place.isNumbered && isShareable(place.command, args);
  if (isShort) {
    job.requestBytes = args.to - args.from;
    job.from = block.length - job.requestBytes;
    job.to = block.length;
  }
  return job;
}

/** Completes a job with what it needs to know about the client and the command. */
export function describe(job: Job, client: Connection, place: Placement): Job {
  const { command, args, transaction, isNumbered, isShardWide } = place;
  const { db, tracker } = client.state;
  job.settings = settingsOf(client, db);
  const variant = asRead(command, args);
  job.hasNoWrites =
    variant.isLogged && !isNumbered && client.server.replica.store.isReadOnlyScript(command, args);
  const isLogged = job.hasNoWrites ? command.script === "function" : variant.isLogged;
  if (isLogged && !isNumbered && command.script === "hash") job.digest = nameAt(args, 1);
  const readsKeys =
    variant.route === "read" &&
    command.script === undefined &&
    !job.mayBlock &&
    !isShardWide &&
    command.firstKey > 0;
  job.runsScript ||= command.script !== undefined;
  job.protocol = client.out.protocol;
  job.isWrite = isLogged || command.reaches === "joinsLockQueue" || command.hasKeysOption === true;
  job.canBeNumbered = !isNumbered && (isLogged || readsKeys);
  if (!tracker?.isOn) return job;
  const keys: string[] = [];
  if (transaction === undefined) addReadKeys(keys, command, args);
  else forEachCommand(transaction, (queued, queuedArgs) => addReadKeys(keys, queued, queuedArgs));
  if (keys.length > 0 && (tracker.tracksReads || tracker.isBroadcast)) job.trackedKeys = keys;
  return job;
}

/** Returns a copy of a command's RESP bytes. */
export function bytesOf({ bytes, from, to }: Arguments): Buffer {
  const copy = allocatePooled(to - from);
  bytes.copy(copy, 0, from, to);
  return copy;
}
