import { addInt64, type Int64 } from "../../../base/int64.ts";
import { stepsPerOrderedDelivery } from "../../costs.ts";
import { refusesWork } from "../../executor/command-work.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { isOutOfWork } from "../../executor/work.ts";
import { Span } from "../../storage/trees/item.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Group } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { readInteger } from "../shared/arguments.ts";
import { reject } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { readIds } from "./arguments.ts";
import { findGroup } from "./group-lookup.ts";

/** XNACK, which takes pending entries from their consumers, so that any consumer can claim them immediately. */
export const streamReleaseCommands: EngineCommands = {
  xnack: { run: xnack, since: 8, allocates: "result", event: ["silent", "xnack"] },
};

const stream = new Stream();
const group = new Group();
const pending = new Pending();
const walk = new EntryWalk();
const groupName = new Span();

/** How each mode changes the delivery count. */
const modes: Readonly<Record<string, (deliveries: Int64) => Int64>> = {
  silent: (deliveries) => (deliveries > 0 ? addInt64(deliveries, -1)! : deliveries),
  fail: (deliveries) => deliveries,
  fatal: () => 2n ** 63n - 1n,
};

interface Release {
  /** The IDs are the arguments [firstId, endId). */
  firstId: number;
  endId: number;
  /** Returns an entry's new delivery count. */
  recount: (deliveries: Int64) => Int64;
  /** FORCE: also releases entries of the stream that are not pending. */
  isForced: boolean;
}

function xnack(x: Execution): void {
  const { out } = x;
  if (!openToWrite(x, stream)) return;
  if (!findGroup(x, stream, group, groupName)) return;
  const release = readRelease(x);
  const ids = release && readIds(x, release.firstId, release.endId);
  if (release === undefined || ids === undefined) return;
  if (refusesWork(x, ids.length * stepsPerOrderedDelivery)) return;
  let count = 0;
  for (const id of ids) {
    if (isOutOfWork(x)) break;
    x.work += stepsPerOrderedDelivery;
    if (!pending.find(stream, group.number, id) && !(release.isForced && walk.find(stream, id))) continue;
    count++;
    stream.touch();
    stream.metadata.hasDeliveryOrder = true;
    const before = pending.find(stream, group.number, id) ? pending.consumer : 0;
    pending.deliveries = release.recount(before === 0 ? 0 : pending.deliveries);
    pending.release();
    pending.write(stream, before);
  }
  if (count > 0) stream.save();
  out.integer(count);
}

/** Reads the mode and the options. Replies with an error and returns undefined on invalid input. */
function readRelease(x: Execution): Release | undefined {
  const { args } = x;
  const recount = Object.entries(modes).find(([name]) => args.is(3, name))?.[1];
  if (recount === undefined) return reject(x, "ERR mode must be SILENT, FAIL, or FATAL");
  const release: Release = { firstId: 0, endId: 0, recount, isForced: false };
  for (let i = 4; i < args.count; i++) {
    const hasNext = i + 1 < args.count;
    if (args.is(i, "force")) release.isForced = true;
    else if (hasNext && args.is(i, "ids")) {
      const count = args.integer(++i) ?? 0;
      if (count < 1) return reject(x, "ERR numids must be a positive integer");
      if (count >= args.count - i) return reject(x, "ERR number of IDs doesn't match numids");
      release.firstId = i + 1;
      i += Number(count);
      release.endId = i + 1;
    } else if (hasNext && args.is(i, "retrycount")) {
      const count = readInteger(x, ++i);
      if (count === undefined) return undefined;
      if (count < 0) return reject(x, "ERR Invalid RETRYCOUNT value, must be >= 0");
      release.recount = () => count;
    } else return reject(x, `ERR Unrecognized XNACK option '${args.quoted(i)}'`);
  }
  return release.firstId === 0 ? reject(x, "ERR syntax error, expected IDS keyword") : release;
}
