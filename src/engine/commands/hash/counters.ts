import { parseInt64 } from "../../../base/int64.ts";
import { type LongDouble, zeroLongDouble } from "../../../base/math/long-double.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { readArgument, readInteger } from "../shared/arguments.ts";
import { notAFloat, reject } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { replyInteger } from "../shared/reply.ts";
import { digits, readLongDouble, sumOfFloats, sumOfIntegers, writeInteger } from "../string/counters.ts";

/** Commands that increment a number in a hash field. The field keeps its TTL. */
export const hashCounterCommands: EngineCommands = {
  hincrby: { run: hincrby, since: 4, allocates: "elements", event: ["hash", "hincrby"] },
  hincrbyfloat: { run: hincrbyfloat, since: 4, allocates: "elements", event: ["hash", "hincrbyfloat"] },
};

const hash = new Hash();
const field = new Span();
const value = new Span();

function hincrby(x: Execution): void {
  const step = readInteger(x, 3);
  if (step === undefined || !openToWrite(x, hash)) return;
  const exists = findValue(x);
  const old = exists ? parseInt64(value.bytes, value.from, value.to) : 0;
  if (old === undefined) {
    x.out.error("ERR hash value is not an integer");
    return;
  }
  const sum = sumOfIntegers(x, old, step);
  if (sum === undefined) return;
  hash.set(field, value.set(digits, 0, writeInteger(sum)), exists ? hash.deadline : 0);
  replyInteger(x, sum);
}

function hincrbyfloat(x: Execution): void {
  const step = readStep(x);
  if (step === undefined || !openToWrite(x, hash)) return;
  const exists = findValue(x);
  const old = exists ? readLongDouble(x, value.bytes, value.from, value.to) : zeroLongDouble;
  if (old === undefined) {
    x.out.error("ERR hash value is not a float");
    return;
  }
  const text = sumOfFloats(x, old, step);
  if (text === undefined) return;
  hash.set(field, value.set(Buffer.from(text, "latin1"), 0, text.length), exists ? hash.deadline : 0);
  x.out.bulkText(text);
}

/**
 * Looks up the field in argument 2 and reads its value into `value`. Returns false if the field does not
 * exist.
 */
function findValue(x: Execution): boolean {
  if (!hash.find(readArgument(x, 2, field))) return false;
  hash.readValue(value);
  return true;
}

/** Reads the increment of HINCRBYFLOAT. Replies with an error and returns undefined on invalid input. */
function readStep(x: Execution): LongDouble | undefined {
  const { args } = x;
  const step = readLongDouble(x, args.bytes, args.start[3]!, args.end[3]!);
  if (step !== undefined && Number.isFinite(step.exponent)) return step;
  return reject(x, step === undefined ? notAFloat : "ERR value is NaN or Infinity");
}
