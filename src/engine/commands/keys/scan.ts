import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { readCursor, readScanOptions } from "../shared/scan-options.ts";
import { KeyWalk, patternTooCostly } from "./key-walk.ts";

export const scanCommands: EngineCommands = {
  scan: { run: scan, since: 1, allocates: "none", event: "none" },
};

function scan(x: Execution): void {
  const cursor = readCursor(x, 1);
  if (cursor === undefined) return;
  const wanted = readScanOptions(x, 2, "type");
  if (wanted === undefined) return;
  const walk = new KeyWalk(x.keyspace, cursor, wanted.glob, x.scratch);
  walk.kind = wanted.kind;
  walk.advance(wanted.count);
  x.work += walk.work;
  if (wanted.glob?.gaveUp) {
    x.out.error(patternTooCostly);
    return;
  }
  x.out.array(2);
  x.out.bulkText(String(walk.cursor));
  x.out.array(walk.count);
  walk.writeTo(x.out, Number.POSITIVE_INFINITY);
}
