import { KvorumError } from "../../../base/errors.ts";
import { completeDocument, documentHeadBytes } from "../../../json/document.ts";
import { Edit } from "../../../json/edit.ts";
import { mergePatch } from "../../../json/merge.ts";
import { endOf, typeAt } from "../../../json/node.ts";
import { isStatic, type Path } from "../../../json/path/path.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import { Span } from "../../storage/trees/item.ts";
import { MemberTable } from "../set/member-table.ts";
import { readArgument } from "../shared/arguments.ts";
import { NX, optionsOfJsonMerge, optionsOfJsonSet, XX } from "../string/options.ts";
import { checkArity, readPath, readValue, wrongArgumentCount } from "./arguments.ts";
import { Draft } from "./draft.ts";
import type { Workspace } from "./execute.ts";
import { jsonWrite } from "./registration.ts";
import { commitEdit, openDocument, putDocument, select } from "./stored.ts";
import { forEachDistinct } from "./update.ts";
import { jsonWriteWithOptions } from "./write-options.ts";

/** The commands that create documents, and set or merge values in them. */
export const jsonSetCommands: EngineCommands = {
  "json.set": jsonWriteWithOptions("json.set", {
    first: 4,
    allowed: optionsOfJsonSet,
    run: set,
    unchanged: false,
  }),
  "json.merge": jsonWriteWithOptions("json.merge", {
    first: 4,
    allowed: optionsOfJsonMerge,
    run: merge,
    unchanged: false,
  }),
  "json.mset": jsonWrite("json.mset", mset),
};

function set(x: Execution, w: Workspace, flags: number = readCondition(x)): boolean {
  const isNx = (flags & NX) !== 0;
  const isXx = (flags & XX) !== 0;
  const handle = openDocument(x, w);
  const path = readPath(x, w, 2);
  const value = readRoot(x, w, 3);
  if (handle === 0) {
    if (!isXx) putDocument(x, 1, newDocument(w, path, value), 0);
  } else {
    if (!isNx) planSet(w, path, value, !isXx);
    else if (!isStatic(path) || select(w, path).length === 0) planNewMember(w, path, value);
    commitEdit(x, w, handle);
  }
  return x.changed;
}

/** Returns the flag of NX or XX, which are the only options of JSON.SET in Redis, or 0 if there is no option. */
function readCondition({ args }: Execution): number {
  if (args.count === 4) return 0;
  if (args.count === 5 && args.is(4, "nx")) return NX;
  if (args.count === 5 && args.is(4, "xx")) return XX;
  throw new KvorumError("ERR", "syntax error: the only options are NX and XX");
}

function merge(x: Execution, w: Workspace, flags: number | undefined): boolean {
  if (flags === undefined) checkArity(x, 4);
  const { edit, added } = w;
  const handle = openDocument(x, w);
  const path = readPath(x, w, 2);
  const patch = readRoot(x, w, 3);
  let isMatched = false;
  if (handle === 0) putDocument(x, 1, newDocument(w, path, patch), 0);
  else {
    forEachDistinct(w, select(w, path), (at) => {
      isMatched = true;
      // If the value contains other matches, merge into their result.
      const inner = edit.preview(at);
      if (inner === undefined) return mergePatch(edit, at, patch);
      const outer = new Edit(added).open(inner, 0);
      mergePatch(outer, 0, patch);
      edit.replace(at, added.node(outer.result(), 0));
    });
    if (!isMatched) planNewMember(w, path, patch);
    commitEdit(x, w, handle);
  }
  return x.changed || isMatched;
}

/** JSON.MSET key path value …: executes the updates in order, and stores their results only if all succeed. */
function mset(x: Execution, w: Workspace): void {
  const { args, keyspace, state } = x;
  if (args.count % 3 !== 1) throw wrongArgumentCount(x.command.name);
  const drafts: Draft[] = [];
  const bytesOf = (draft: Draft): number =>
    state.rules.documentDeltas ? draft.heldBytes : draft.documentBytes;
  let copiedBytes = 0;
  try {
    for (let index = 1; index < args.count; index += 3) {
      readArgument(x, index, key);
      const number = keys.addNew(key, keyspace.hashElement(args.bytes, key.from, key.to));
      drafts[number] ??= new Draft(index);
      const draft = drafts[number];
      w.added.length = 0;
      const path = readPath(x, w, index + 1);
      const value = readRoot(x, w, index + 2);
      copiedBytes -= bytesOf(draft);
      if (draft.open(x, w)) {
        planSet(w, path, value, true);
        if (!w.edit.isEmpty) draft.add(x, w);
      } else draft.create(newDocument(w, path, value));
      copiedBytes += bytesOf(draft);
      if (copiedBytes > state.limits.multipliedBytesMax)
        throw new KvorumError(
          "TOO_LARGE",
          `JSON.MSET may change documents of ${state.limits.multipliedBytesMax} bytes in total: use several commands${orMoreMemory(state.limits, "multipliedBytesMax")}`,
        );
    }
  } finally {
    keys.clear();
  }
  for (const draft of drafts) draft.store(x);
  x.out.ok();
}

const keys = new MemberTable();
const key = new Span();

/** Like `readValue`, but leaves space before the node, so that it can become a document without a copy. */
function readRoot(x: Execution, w: Workspace, index: number): number {
  w.added.extend(documentHeadBytes);
  return readValue(x, w, index);
}

/** Returns the document for a key that does not exist. `root` is the result of `readRoot`. */
function newDocument({ added, meter }: Workspace, path: Path, root: number): Buffer {
  if (path.segments.length > 0) throw new KvorumError("ERR", "new objects must be created at the root");
  return completeDocument(added.bytes, root, meter);
}

/** Plans to replace the matches of a path, or with `mayAdd` to add a member if there are none. */
function planSet(w: Workspace, path: Path, value: number, mayAdd: boolean): void {
  const matches = select(w, path);
  for (let i = 0; i < matches.length; i++) w.edit.replace(matches.at(i), value);
  if (matches.length === 0 && mayAdd) planNewMember(w, path, value);
}

/** Plans to add the member that the last segment of a path names. Does nothing if its object does not exist. */
function planNewMember(w: Workspace, path: Path, value: number): void {
  const { edit, added } = w;
  if (!isStatic(path))
    throw new KvorumError(
      "ERR",
      "wrong static path: only a path of single names and indexes can add a member",
    );
  const last = path.segments.at(-1)!.selectors[0]!;
  if (last.kind !== "name") throw new KvorumError("ERR", "array index out of range");
  const parents = select(w, { isLegacy: false, segments: path.segments.slice(0, -1) });
  if (parents.length === 0 || typeAt(edit.bytes, parents.at(0)) !== "object") return;
  const end = endOf(edit.bytes, parents.at(0));
  const name = added.string(last.name);
  edit.splice(parents.at(0), end, end, 1, name, added.length);
  edit.splice(parents.at(0), end, end, 0, value, endOf(added.bytes, value));
}
