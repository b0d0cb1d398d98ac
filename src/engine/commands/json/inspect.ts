import { isEqual } from "../../../json/compare.ts";
import { countOf, endOf, type NodeType, payloadOf, skip, typeAt } from "../../../json/node.ts";
import type { Path } from "../../../json/path/path.ts";
import { clamp } from "../../../json/path/selection.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { checkArity, readIndex, readLastPath, readPath, readValue } from "./arguments.ts";
import { missingKey, missingPath, wrongValueType } from "./errors.ts";
import type { Workspace } from "./execute.ts";
import { jsonRead } from "./registration.ts";
import { replyResp, replyString } from "./reply.ts";
import { openDocument, select } from "./stored.ts";

/** The reads that describe each value that a path selects. Their replies for missing keys and values vary as in Redis. */
export const jsonInspectCommands: EngineCommands = {
  "json.type": jsonRead(type),
  "json.resp": jsonRead(resp),
  "json.strlen": jsonRead(strlen),
  "json.arrlen": jsonRead(arrlen),
  "json.arrindex": jsonRead(arrindex),
  "json.objlen": jsonRead(objlen),
  "json.objkeys": jsonRead(objkeys),
  "json.debug|memory": jsonRead(memory),
};

interface Inspection {
  /** The type that the command applies to, and the error if a legacy path selects another. */
  readonly only?: readonly [NodeType, () => Error];
  /** Set if a legacy path without a match gets null instead of an error. */
  readonly isOptional?: true;
  reply(bytes: Buffer, at: number): void;
}

/** Replies for the first match of a legacy path, or with an array that has null for each match of another type. */
function inspect(x: Execution, w: Workspace, path: Path, { only, isOptional, reply }: Inspection): void {
  const { bytes } = w.edit;
  const matches = select(w, path);
  const count = path.isLegacy ? Math.min(1, matches.length) : matches.length;
  if (!path.isLegacy) x.out.array(count);
  else if (count === 0) {
    if (!isOptional) throw missingPath();
    x.out.null();
  }
  for (let i = 0; i < count; i++) {
    const at = matches.at(i);
    w.countReply(0);
    if (only === undefined || typeAt(bytes, at) === only[0]) reply(bytes, at);
    else if (path.isLegacy) throw only[1]();
    else x.out.null();
  }
}

/** Like `inspect` for the path in argument 2. A missing key gets null, but `error` with a `$` path if that is given. */
function inspectKey(
  x: Execution,
  w: Workspace,
  error: (() => Error) | undefined,
  inspection: Inspection,
): void {
  const path = readLastPath(x, w, 2);
  if (openDocument(x, w) !== 0) inspect(x, w, path, inspection);
  else if (path.isLegacy || error === undefined) x.out.null();
  else throw error();
}

function type(x: Execution, w: Workspace): void {
  if (x.out.protocol === 3) x.out.array(1);
  inspectKey(x, w, undefined, { isOptional: true, reply: (bytes, at) => x.out.bulkText(typeAt(bytes, at)) });
}

function resp(x: Execution, w: Workspace): void {
  inspectKey(x, w, undefined, { reply: (bytes, at) => replyResp(x, w, bytes, at) });
}

function strlen(x: Execution, w: Workspace): void {
  inspectKey(x, w, missingKey, {
    only: ["string", () => wrongValueType("string")],
    reply: (bytes, at) => x.out.integer(endOf(bytes, at) - payloadOf(bytes, at)),
  });
}

function arrlen(x: Execution, w: Workspace): void {
  inspectKey(x, w, missingKey, {
    only: ["array", () => missingPath("not an array")],
    reply: (bytes, at) => x.out.integer(countOf(bytes, at, w.meter)),
  });
}

function objlen(x: Execution, w: Workspace): void {
  inspectKey(x, w, () => missingPath("not an object"), {
    only: ["object", () => wrongValueType("object")],
    isOptional: true,
    reply: (bytes, at) => x.out.integer(countOf(bytes, at, w.meter)),
  });
}

function objkeys(x: Execution, w: Workspace): void {
  inspectKey(x, w, missingKey, {
    only: ["object", () => missingPath("not an object")],
    isOptional: true,
    reply(bytes, at) {
      x.out.array(countOf(bytes, at, w.meter));
      for (let name = payloadOf(bytes, at); name < endOf(bytes, at); name = endOf(bytes, endOf(bytes, name)))
        replyString(x, w, bytes, name);
    },
  });
}

/** JSON.ARRINDEX key path value [start [stop]]: `stop` is exclusive, and 0 means the end. */
function arrindex(x: Execution, w: Workspace): void {
  checkArity(x, 6);
  const path = readPath(x, w, 2);
  const start = readIndex(x, 4);
  const stop = readIndex(x, 5);
  const wanted = readValue(x, w, 3);
  if (openDocument(x, w) === 0) throw missingPath();
  inspect(x, w, path, {
    only: ["array", () => wrongValueType("array")],
    reply(bytes, at) {
      const count = countOf(bytes, at, w.meter);
      const end = stop === 0 ? count : clamp(stop, count);
      let index = Math.max(0, Math.min(clamp(start, count), count - 1));
      let element = skip(bytes, payloadOf(bytes, at), index, w.meter);
      for (; index < end && !isEqual(bytes, element, w.added.bytes, wanted, true, w.meter); index++)
        element = endOf(bytes, element);
      x.out.integer(index < end ? index : -1);
    },
  });
}

function memory(x: Execution, w: Workspace): void {
  const path = readLastPath(x, w, 3);
  if (openDocument(x, w, 2) !== 0)
    inspect(x, w, path, { reply: (bytes, at) => x.out.integer(endOf(bytes, at) - at) });
  else if (path.isLegacy) x.out.integer(0);
  else x.out.array(0);
}
