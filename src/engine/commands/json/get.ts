import { KvorumError } from "../../../base/errors.ts";
import { isLegacyPath, type Path } from "../../../json/path/path.ts";
import type { Layout } from "../../../json/print.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { modifiedOf } from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import { introducedIn } from "../../version.ts";
import { MemberTable } from "../set/member-table.ts";
import { readArgument } from "../shared/arguments.ts";
import { readKey } from "../shared/lookup.ts";
import { legacyRoot, readLastPath, readPath, wrongArgumentCount } from "./arguments.ts";
import { missingPath } from "./errors.ts";
import type { Workspace } from "./execute.ts";
import { jsonRead } from "./registration.ts";
import { replyText } from "./reply.ts";
import { openDocument, openRecord, select } from "./stored.ts";

/** The commands that return documents or parts of them as JSON text. */
export const jsonGetCommands: EngineCommands = {
  "json.get": jsonRead(get),
  "json.getrev": { ...jsonRead(getrev), since: introducedIn.documentOptions },
  "json.mget": jsonRead(mget),
};

function get(x: Execution, w: Workspace): void {
  const paths = readOptions(x, w);
  const path = paths.length === 1 ? readPath(x, w, paths[0]!) : legacyRoot;
  if (openDocument(x, w) === 0) {
    x.out.null();
    return;
  }
  if (paths.length > 1) printByPath(x, w, paths);
  else if (!print(w, path, path.isLegacy)) throw missingPath();
  replyText(x, w);
}

/** JSON.GETREV key [path]: replies like JSON.GET, and with the revision of the last write to the key. */
function getrev(x: Execution, w: Workspace): void {
  const path = readLastPath(x, w, 2);
  const handle = openDocument(x, w);
  if (handle === 0) {
    x.out.nullArray();
    return;
  }
  if (!print(w, path, path.isLegacy)) throw missingPath();
  x.out.array(2);
  replyText(x, w);
  x.out.integer(modifiedOf(x.keyspace.arena, handle));
}

function mget(x: Execution, w: Workspace): void {
  const keys = x.args.count - 2;
  const path = readPath(x, w, keys + 1);
  x.out.array(keys);
  for (let key = 1; key <= keys; key++) {
    const handle = readKey(x, key);
    if (handle !== 0 && openRecord(x, w, handle) && print(w, path, path.isLegacy)) replyText(x, w);
    else x.out.null();
  }
}

/** Prints the array of all matches, or with `isLegacy` the first match. Returns false if that does not exist. */
function print(w: Workspace, path: Path, isLegacy: boolean): boolean {
  const { text, edit } = w;
  const matches = select(w, path);
  if (isLegacy) {
    if (matches.length > 0) text.value(edit.bytes, matches.at(0));
    return matches.length > 0;
  }
  text.begin("array");
  for (let i = 0; i < matches.length; i++) {
    text.next();
    text.value(edit.bytes, matches.at(i));
  }
  text.end("array");
  return true;
}

/** Prints an object with one member for each distinct path. One `$` path makes all values arrays. */
function printByPath(x: Execution, w: Workspace, paths: readonly number[]): void {
  const { args, keyspace } = x;
  const { text, added } = w;
  const isLegacy = paths.every((i) => isLegacyPath(args.bytes, args.start[i]!, args.end[i]!));
  text.begin("object");
  try {
    for (const i of paths) {
      const path = readPath(x, w, i);
      const { count } = seen;
      readArgument(x, i, pathText);
      if (seen.addNew(pathText, keyspace.hashElement(args.bytes, pathText.from, pathText.to)) < count)
        continue;
      added.length = 0;
      added.string(args.text(i));
      text.next();
      text.name(added.bytes, 0);
      if (!print(w, path, isLegacy)) throw missingPath();
    }
  } finally {
    seen.clear();
  }
  text.end("object");
}

const seen = new MemberTable();
const pathText = new Span();

/** Sets the layout of `w.text`, and returns the argument indexes of the paths. Options and paths may be in any order. */
function readOptions({ args, command }: Execution, w: Workspace): number[] {
  const paths: number[] = [];
  for (let i = 2; i < args.count; i++) {
    const option =
      args.bytes[args.start[i]!]! < 0x41 ? undefined : layoutOptions.find((name) => args.is(i, name));
    if (option !== undefined) {
      if (++i === args.count) throw wrongArgumentCount(command.name);
      w.text.layout = {
        ...(w.text.layout ?? compact),
        [option]: args.bytes.subarray(args.start[i]!, args.end[i]!),
      };
    } else if (args.is(i, "format"))
      throw new KvorumError(
        "ERR",
        "FORMAT is not supported: omit it, or write $.format for a member of that name",
      );
    else if (!args.is(i, "noescape")) paths.push(i);
  }
  return paths;
}

const layoutOptions: readonly (keyof Layout)[] = ["indent", "newline", "space"];
const empty: Buffer = Buffer.alloc(0);
const compact: Layout = { indent: empty, newline: empty, space: empty };
