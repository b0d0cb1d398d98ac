import type { Engine } from "../../engine/engine.ts";
import { forEachWithin } from "../../engine/executor/within.ts";
import { noOrigin } from "../apply/applier.ts";
import { encodeCall } from "../caller.ts";
import { LATER, type Request } from "../contract.ts";
import type { WriteQueue } from "./write-queue.ts";

/**
 * Must be called directly before a write is queued. If it runs a script while page numbers are scarce, puts the
 * limit that `Executor.hasRoomFor` has assumed into the same log entry. A queue that has no capacity for the
 * limit has none for the write either.
 */
export function limitScriptPages(
  { executor }: Engine,
  queue: WriteQueue,
  { command, args }: Pick<Request, "command" | "args">,
  quorum: number,
): void {
  const pages = executor.scriptPagesMax;
  if (pages === Number.POSITIVE_INFINITY || queue.open.limitsScripts) return;
  let hasScript = false;
  forEachWithin(command, args, ({ id }) => {
    hasScript ||= executor.table.commandsById[id]?.allocates === "script";
  });
  if (
    hasScript &&
    queue.addWrite(encodeCall(["KVORUM", "SCRIPTPAGES", pages]), 0, noOrigin, quorum, pages) === LATER
  )
    queue.open.limitsScripts = true;
}
