import { KvorumError } from "../../../base/errors.ts";
import { countOf, endOf, payloadOf, skip } from "../../../json/node.ts";
import { clamp } from "../../../json/path/selection.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { checkArity, readIndex, readPath, readValue } from "./arguments.ts";
import type { Workspace } from "./execute.ts";
import { jsonWrite } from "./registration.ts";
import { replyJson } from "./reply.ts";
import { noResult, update } from "./update.ts";

/** The commands that add and remove elements of arrays in a document. */
export const jsonArrayCommands: EngineCommands = {
  "json.arrappend": jsonWrite("json.arrappend", (x, w) => insert(x, w, undefined, 3)),
  "json.arrinsert": jsonWrite("json.arrinsert", (x, w) => insert(x, w, readIndex(x, 3), 4)),
  "json.arrpop": jsonWrite("json.arrpop", arrpop),
  "json.arrtrim": jsonWrite("json.arrtrim", arrtrim),
};

const ofArrays = { types: ["array"], otherwise: "not an array" } as const;

/** Inserts the values from argument `first` on before the element at `index`, or at the end. */
function insert(x: Execution, w: Workspace, index: number | undefined, first: number): void {
  const { added, edit, meter } = w;
  const path = readPath(x, w, 2);
  const values = x.args.count - first;
  for (let i = first; i < x.args.count; i++) readValue(x, w, i);
  const valuesEnd = added.length;
  update(x, w, path, {
    ...ofArrays,
    plan(at, times, report) {
      const count = countOf(edit.bytes, at, meter);
      if (index !== undefined && Math.abs(index) > count) throw new KvorumError("ERR", "index out of bounds");
      const position = index === undefined ? endOf(edit.bytes, at) : elementAt(w, at, clamp(index, count));
      for (let i = 1; i <= times; i++) {
        edit.splice(at, position, position, values, 0, valuesEnd);
        report(count + i * values);
      }
    },
  });
}

/** JSON.ARRPOP key [path [index]]: an index beyond an end selects the element at that end. */
function arrpop(x: Execution, w: Workspace): void {
  checkArity(x, 4);
  const { added, edit, meter } = w;
  const path = readPath(x, w, 2);
  const index = readIndex(x, 3, -1);
  update(x, w, path, {
    ...ofArrays,
    plan(at, times, report) {
      const count = countOf(edit.bytes, at, meter);
      // Repeated pops remove neighbors, so the removed elements are the `popped` ones from `first` on.
      let first = count;
      let popped = 0;
      let from = endOf(edit.bytes, at);
      for (; popped < Math.min(times, count); popped++) {
        const rank = Math.min(clamp(index, count - popped), count - popped - 1);
        const element = elementAt(w, at, rank < first ? rank : rank + popped);
        first = Math.min(first, rank);
        from = Math.min(from, element);
        const changed = edit.preview(element);
        report(changed === undefined ? added.node(edit.bytes, element) : added.node(changed, 0));
      }
      for (let i = popped; i < times; i++) report(noResult);
      if (popped > 0) edit.splice(at, from, skip(edit.bytes, from, popped, meter), -popped);
    },
    reply: (result) => replyJson(x, w, added.bytes, result),
  });
}

/** JSON.ARRTRIM key path start stop: keeps the elements from `start` to `stop`, inclusive. */
function arrtrim(x: Execution, w: Workspace): void {
  const { edit, meter } = w;
  const path = readPath(x, w, 2);
  const start = readIndex(x, 3);
  const stop = readIndex(x, 4);
  update(x, w, path, {
    ...ofArrays,
    plan(at, times, report) {
      const count = countOf(edit.bytes, at, meter);
      let first = 0;
      let kept = count;
      for (let left = times; left > 0; left--) {
        const skipped = clamp(start, kept);
        first += skipped;
        kept = Math.max(0, Math.min(clamp(stop, kept) + 1, kept) - skipped);
        report(kept);
      }
      const from = elementAt(w, at, first);
      edit.splice(at, payloadOf(edit.bytes, at), from, -first);
      edit.splice(at, skip(edit.bytes, from, kept, meter), endOf(edit.bytes, at), first + kept - count);
    },
  });
}

function elementAt({ edit: { bytes }, meter }: Workspace, array: number, index: number): number {
  return skip(bytes, payloadOf(bytes, array), index, meter);
}
