import { KvorumError } from "../../../base/errors.ts";
import { Meter } from "../../../base/meter.ts";
import { endOf, formAt, forms, isNumber, payloadOf, tags, typeAt } from "../../../json/node.ts";
import { writeResult } from "../../../json/numbers.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { checkArity, legacyRoot, readPath, readValue } from "./arguments.ts";
import { wrongValueType } from "./errors.ts";
import type { Workspace } from "./execute.ts";
import { jsonWrite } from "./registration.ts";
import { replyNumber } from "./reply.ts";
import { commitEdit } from "./stored.ts";
import { lastResult, planUpdate, update } from "./update.ts";

/** The commands that change numbers, booleans and strings in a document. */
export const jsonScalarCommands: EngineCommands = {
  "json.numincrby": jsonWrite("json.numincrby", (x, w) => calculate(x, w, "+")),
  "json.nummultby": jsonWrite("json.nummultby", (x, w) => calculate(x, w, "*")),
  "json.toggle": jsonWrite("json.toggle", toggle),
  "json.strappend": jsonWrite("json.strappend", strappend),
};

function calculate(x: Execution, w: Workspace, operator: "+" | "*"): void {
  const { added, edit } = w;
  const path = readPath(x, w, 2);
  const operand = readValue(x, w, 3);
  if (!isNumber(added.bytes, operand)) throw new KvorumError("ERR", "bad input number: pass a JSON number");
  const handle = planUpdate(x, w, path, {
    types: numberTypes,
    plan(at, times, report) {
      let result = writeResult(added, edit.bytes, at, operator, operand);
      report(result);
      for (let left = times - 1; left > 0; left--) {
        result = writeResult(added, added.bytes, result, operator, operand);
        report(result);
      }
      edit.replace(at, result);
    },
  });
  // Only one member knows the client's protocol, so the steps and limits must not depend on it.
  for (let i = 0; i < w.results.length; i++) w.countReply(numberBytesMax);
  if (x.out.protocol === 3) replyNumbers(x, w);
  else replyNumbersAsText(x, w, path.isLegacy);
  commitEdit(x, w, handle);
}

const numberTypes = ["integer", "number"] as const;
const numberBytesMax = 24;

/** The reply in RESP3 is an array even for a legacy path. */
function replyNumbers(x: Execution, { results, added }: Workspace): void {
  x.out.array(results.length);
  for (let i = 0; i < results.length; i++) {
    if (results.at(i) < 0) x.out.null();
    else replyNumber(x, added.bytes, results.at(i), uncounted);
  }
}

const uncounted = new Meter();

function replyNumbersAsText({ out }: Execution, w: Workspace, isLegacy: boolean): void {
  const { results, text } = w;
  const { bytes } = w.added;
  if (isLegacy) {
    const result = lastResult(w);
    if (result === undefined) out.error("ERR Path does not exist or does not contains a number");
    else out.bulk(bytes, payloadOf(bytes, result), endOf(bytes, result));
    return;
  }
  text.latin1("[");
  for (let i = 0; i < results.length; i++) {
    const result = results.at(i);
    if (i > 0) text.latin1(",");
    if (result < 0) text.latin1("null");
    else text.copy(bytes, payloadOf(bytes, result), endOf(bytes, result));
  }
  text.latin1("]");
  out.bulk(text.bytes, 0, text.length);
}

function toggle(x: Execution, w: Workspace): void {
  const path = readPath(x, w, 2);
  update(x, w, path, {
    types: ["boolean"],
    otherwise: "not a bool",
    plan(at, times, report) {
      let value = w.edit.bytes[at] === tags.true;
      for (let left = times; left > 0; left--) {
        value = !value;
        report(Number(value));
      }
      w.edit.replace(at, w.added.literal(value));
    },
    reply: (result) => (path.isLegacy ? x.out.bulkText(String(result === 1)) : x.out.integer(result)),
  });
}

/** JSON.STRAPPEND key [path] value */
function strappend(x: Execution, w: Workspace): void {
  checkArity(x, 4);
  const { added, edit, meter } = w;
  const path = x.args.count === 4 ? readPath(x, w, 2) : legacyRoot;
  const suffix = readValue(x, w, x.args.count - 1);
  const source = added.bytes;
  const from = payloadOf(source, suffix);
  const to = endOf(source, suffix);
  update(x, w, path, {
    types: ["string"],
    otherwise: "not a string",
    plan(at, times, report) {
      if (typeAt(source, suffix) !== "string") throw wrongValueType("string");
      const { bytes } = edit;
      let size = endOf(bytes, at) - payloadOf(bytes, at);
      const finalSize = size + times * (to - from);
      const isPlain = formAt(bytes, at) === forms.plainString && formAt(source, suffix) === forms.plainString;
      meter.spend(finalSize);
      const joined = added.header(isPlain ? forms.plainString : forms.escapedString, finalSize, 0);
      added.copy(bytes, payloadOf(bytes, at), endOf(bytes, at));
      for (let left = times; left > 0; left--) {
        added.copy(source, from, to);
        size += to - from;
        report(size);
      }
      edit.replace(at, joined);
    },
  });
}
