import { endOf, formAt, isContainer, isNumber, payloadOf } from "../../../json/node.ts";
import { numberAt } from "../../../json/numbers.ts";
import type { Path } from "../../../json/path/path.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { removeRecord } from "../shared/values.ts";
import { IFREV } from "../string/options.ts";
import { readLastPath, readPath } from "./arguments.ts";
import { missingKey } from "./errors.ts";
import type { Workspace } from "./execute.ts";
import { jsonWrite } from "./registration.ts";
import { commitEdit, openDocument, select } from "./stored.ts";
import { jsonWriteWithOptions } from "./write-options.ts";

const deletion = jsonWriteWithOptions("json.del", { first: 3, allowed: IFREV, run: del, unchanged: 0 });

/** The commands that delete or empty values in a document. They do not count values within others that they remove. */
export const jsonRemoveCommands: EngineCommands = {
  "json.del": deletion,
  "json.forget": deletion,
  "json.clear": jsonWrite("json.clear", clear),
};

/** As in Redis, removing the last member or element of the root removes the key. */
function del(x: Execution, w: Workspace, flags: number | undefined): number {
  const { edit } = w;
  const path = flags === undefined ? readLastPath(x, w, 2) : readPath(x, w, 2);
  const handle = openDocument(x, w);
  const isRoot = path.segments.length === 0;
  const count = handle === 0 ? 0 : isRoot ? 1 : forEachOutermost(w, path, (at) => edit.remove(at));
  if (count > 0) {
    const size = edit.prepare();
    if (isRoot || size === emptyContainerBytes) removeRecord(x, handle);
    else commitEdit(x, w, handle, size);
  }
  return count;
}

const emptyContainerBytes = 2;

/** Empties arrays and objects, and sets numbers to 0. */
function clear(x: Execution, w: Workspace): void {
  const { edit, added, meter } = w;
  const path = readLastPath(x, w, 2);
  const handle = openDocument(x, w);
  if (handle === 0) throw missingKey();
  const { bytes } = edit;
  const zero = added.number("0", true);
  let count = 0;
  forEachOutermost(w, path, (at) => {
    if (isContainer(bytes, at) && payloadOf(bytes, at) < endOf(bytes, at))
      edit.replace(at, added.header(formAt(bytes, at), 0, 0));
    else if (isNumber(bytes, at) && numberAt(bytes, at, meter) !== 0) edit.replace(at, zero);
    else return;
    count++;
  });
  commitEdit(x, w, handle);
  x.out.integer(count);
}

/** Visits each value that a path selects once, unless it is within another one. Returns their number. */
function forEachOutermost(w: Workspace, path: Path, visit: (at: number) => void): number {
  const matches = select(w, path);
  const order = matches.sortedRows(1, w.meter);
  let count = 0;
  for (let rank = 0, end = 0; rank < matches.length; rank++) {
    const at = matches.at(order === undefined ? rank : order[rank]!);
    if (at < end) continue;
    end = endOf(w.edit.bytes, at);
    visit(at);
    count++;
  }
  return count;
}
