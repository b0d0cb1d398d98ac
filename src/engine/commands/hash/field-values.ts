import { stepsPerDeadline } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { readArgument } from "../shared/arguments.ts";
import { refuseLength } from "../shared/element-reply.ts";
import { openToWrite } from "../shared/lookup.ts";
import { replySpan } from "../shared/reply.ts";
import { hasPassed } from "../shared/ttl.ts";
import { readFields } from "./field-arguments.ts";
import { reportDeletion } from "./field-expiry.ts";
import {
  type FieldOptions,
  getSyntax,
  hasKeyCondition,
  readFieldOptions,
  setSyntax,
} from "./field-options.ts";

/** HGETDEL, HGETEX and HSETEX, which read or write hash fields and also delete them or change their TTLs. */
export const fieldValueCommands: EngineCommands = {
  hgetdel: { run: hgetdel, since: 4, allocates: "elements", event: ["hash", "hdel"] },
  hgetex: { run: hgetex, since: 4, allocates: "elements", event: ["hash", "hexpire"] },
  hsetex: {
    run: hsetex,
    since: 4,
    newArguments: { since: 9, areIn: hasKeyCondition },
    allocates: "elements",
    event: ["hash", "hset"],
  },
};

const hash = new Hash();
const field = new Span();
const value = new Span();

function hgetdel(x: Execution): void {
  if (!openToWrite(x, hash)) return;
  const first = readFields(x, 2);
  const end = x.args.count;
  if (first !== 0 && !areTooLong(x, first, end)) replyAndChange(x, first, end, () => hash.remove(field));
}

function hgetex(x: Execution): void {
  if (!openToWrite(x, hash)) return;
  const options = readFieldOptions(x, getSyntax);
  if (options === undefined) return;
  const { first, end, deadline, hasDeadlineWord: persists } = options;
  if (areTooLong(x, first, end)) return;
  const isExpired = deadline !== 0 && hasPassed(x, deadline);
  if (isExpired) reportDeletion(x);
  else if (persists) setEvent(x, "hpersist");
  replyAndChange(x, first, end, () => {
    if (isExpired) hash.remove(field);
    else if (deadline !== 0 || (persists && hash.deadline !== 0)) hash.expire(field, deadline);
  });
}

/**
 * Checks whether the values of the fields in arguments [first, end) are too long for one reply. If so,
 * replies with an error and returns true. Call it before changing anything.
 */
function areTooLong(x: Execution, first: number, end: number): boolean {
  if (!hash.elements.isTree) return false;
  let bytes = 0;
  for (let i = first; i < end; i++) {
    if (!hash.find(readArgument(x, i, field))) continue;
    hash.readValue(value);
    bytes += value.length;
  }
  if (bytes <= x.state.limits.listingBytesMax) return false;
  refuseLength(x, "ask for fewer fields");
  return true;
}

/** Replies with the values of fields, and calls `change` for each existing field after writing its value. */
function replyAndChange(x: Execution, first: number, end: number, change: () => void): void {
  x.out.array(end - first);
  x.work += (end - first) * stepsPerDeadline;
  hash.beginBatch();
  for (let i = first; i < end; i++) {
    if (!hash.find(readArgument(x, i, field))) {
      x.out.null();
      continue;
    }
    hash.readValue(value);
    x.work += value.length;
    replySpan(x, value);
    change();
  }
  hash.release();
}

function hsetex(x: Execution): void {
  const options = readFieldOptions(x, setSyntax);
  if (options === undefined || !openToWrite(x, hash)) return;
  const { first, end, deadline } = options;
  const allowed = isConditionMet(x, options);
  if (allowed) {
    hash.expect(x, first, end);
    const isExpired = deadline !== 0 && hasPassed(x, deadline);
    x.work += (end - first) * stepsPerDeadline;
    hash.beginBatch();
    setFields(x, isExpired ? { ...options, deadline: 0 } : options);
    if (deadline !== 0 && x.state.changes.hasListeners) x.state.changes.also(isExpired ? "hdel" : "hexpire");
    if (isExpired) for (let i = first; i < end; i += 2) hash.remove(readArgument(x, i, field));
    hash.release();
  }
  x.out.integer(allowed ? 1 : 0);
}

function isConditionMet(x: Execution, { existence, keyExistence, first, end }: FieldOptions): boolean {
  if (keyExistence === (hash.count === 0 ? "xx" : "nx")) return false;
  if (existence === undefined) return true;
  for (let i = first; i < end; i += 2)
    if (hash.find(readArgument(x, i, field)) !== (existence === "fxx")) return false;
  return true;
}

function setFields(
  x: Execution,
  { first, end, deadline, hasDeadlineWord: keepsDeadlines }: FieldOptions,
): void {
  for (let i = first; i < end; i += 2) {
    const kept = keepsDeadlines && hash.find(readArgument(x, i, field)) ? hash.deadline : 0;
    hash.set(readArgument(x, i, field), readArgument(x, i + 1, value), keepsDeadlines ? kept : deadline);
  }
}
