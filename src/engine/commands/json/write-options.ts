import type { Arguments } from "../../../protocol/arguments.ts";
import type { EngineCommand } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { modifiedOf } from "../../storage/memory/record.ts";
import { introducedIn } from "../../version.ts";
import { findKey } from "../shared/lookup.ts";
import { hasPassed, setDeadline } from "../shared/ttl.ts";
import { revisionIs } from "../string/compare.ts";
import { deadlineFromOptions, IFREV, options, parseOptions } from "../string/options.ts";
import type { Workspace } from "./execute.ts";
import { jsonWrite } from "./registration.ts";
import { openDocument } from "./stored.ts";

/** A write to a document that accepts some of the options of SET. */
interface OptionWrite {
  /** The index of the first option. */
  readonly first: number;
  /** The bit mask of the accepted options. */
  readonly allowed: number;
  /**
   * Executes the write, and returns the number of changes or whether it was applied. `flags` has the parsed options. It
   * is undefined if the command has none that Redis lacks, so that this function must check the arguments itself.
   */
  readonly run: (x: Execution, w: Workspace, flags: number | undefined) => number | boolean;
  /** The result if IFREV does not hold. */
  readonly unchanged: 0 | false;
}

/** Registers a write that can depend on the key's revision and set its TTL. `name` is its keyspace event. */
export function jsonWriteWithOptions(name: string, write: OptionWrite): EngineCommand {
  const { first, run } = write;
  const areIn = (args: Arguments): boolean =>
    args.count > first + 1 || (args.count > first && args.is(first, "keepttl"));
  return {
    ...jsonWrite(name, (x, w) => {
      if (areIn(x.args) && x.state.rules.documentOptions) runWithOptions(x, w, write);
      else reply(x, run(x, w, undefined));
    }),
    newArguments: { since: introducedIn.documentOptions, areIn },
  };
}

function runWithOptions(x: Execution, w: Workspace, { first, allowed, run, unchanged }: OptionWrite): void {
  if (!parseOptions(x, first, allowed)) return;
  const { flags, time, comparison } = options;
  const deadline = time === 0 ? 0 : deadlineFromOptions(x);
  if (time !== 0 && deadline === 0) return;
  w.isExpiring = deadline !== 0 && hasPassed(x, deadline);
  const hasRevision = (flags & IFREV) !== 0;
  const result = hasRevision && !revisionIs(x, openDocument(x, w), comparison) ? unchanged : run(x, w, flags);
  if (result === true && deadline !== 0) {
    setEvent(x, "expire");
    setDeadline(x, findKey(x, 1), deadline);
  }
  if (result === true && hasRevision) {
    // The reply is revision 0 if an expiry time in the past has deleted the key.
    const handle = findKey(x, 1);
    x.out.integer(handle === 0 ? 0 : modifiedOf(x.keyspace.arena, handle));
  } else reply(x, result);
}

function reply({ out }: Execution, result: number | boolean): void {
  if (typeof result === "number") out.integer(result);
  else if (result) out.ok();
  else out.null();
}
