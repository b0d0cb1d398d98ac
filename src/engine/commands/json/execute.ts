import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { Meter } from "../../../base/meter.ts";
import { Builder } from "../../../json/builder.ts";
import { Edit } from "../../../json/edit.ts";
import { IntList } from "../../../json/int-list.ts";
import { Selection } from "../../../json/path/selection.ts";
import { Printer } from "../../../json/print.ts";
import { stepsPerReplyElement, stepsPerThrow } from "../../costs.ts";
import { callWriter } from "../../executor/call-writer.ts";
import { refusesWork, workMaxOf } from "../../executor/command-work.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import { abortIfOutOfWork } from "../../executor/work.ts";
import { orMoreMemory } from "../../replicated-limits.ts";

/** What a JSON command works with. The one instance is reset before and after each command. */
export class Workspace {
  meter: Meter = idle;
  readonly selection: Selection = new Selection();
  /** The values in the command's arguments, and those that it computes. */
  readonly added: Builder = new Builder();
  readonly edit: Edit = new Edit(this.added);
  /** What a write returns for each match. */
  readonly results: IntList = new IntList();
  readonly text: Printer = new Printer();
  /** Whether the command deletes its key if the write is applied, because its expiry time has passed. */
  isExpiring = false;
  /** The size of the reply so far. The writer's own count depends on whether this member sends it. */
  #replyBytes = 0;

  reset(meter: Meter): void {
    this.meter = meter;
    this.selection.reset(meter);
    this.added.reset(meter);
    this.edit.open();
    this.results.clear();
    this.text.reset(meter);
    this.isExpiring = false;
    this.#replyBytes = 0;
  }

  /** Counts one element of the reply with `bytes` bytes. */
  countReply(bytes: number): void {
    this.#replyBytes += bytes + elementBytes;
    this.meter.checkOutput(this.#replyBytes);
    this.meter.spend(stepsPerReplyElement + bytes);
  }
}

const elementBytes = 16;
const idle = new Meter();
const workspace = new Workspace();

/**
 * Returns the handler of a JSON command. `run` rejects the command by throwing KvorumError, which replaces what it has
 * replied so far. It must therefore change keys last.
 */
export function jsonHandler(run: (x: Execution, w: Workspace) => void): Handler {
  return (x) => {
    const start = x.out.length;
    const meter = meterOf(x);
    workspace.reset(meter);
    try {
      run(x, workspace);
      x.work += meter.steps;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      x.work += meter.steps;
      x.extraWork += stepsPerThrow;
      x.out.truncate(start);
      if (!abortIfOutOfWork(x) && !refusesWork(x, 0)) x.out.error(`${error.code} ${error.message}`);
    } finally {
      workspace.reset(idle);
    }
  };
}

/** Returns a meter with the limits of the running command. The caller adds its steps to `x.work`. */
export function meterOf(
  x: Execution,
  steps: number = (x.maySlice ? workMaxOf(x) : Math.min(workMaxOf(x), x.workLeft)) - x.work,
): Meter {
  const current = x.state.limits;
  return new Meter({
    steps,
    matches: current.jsonMatchesMax,
    documentBytes: current.documentBytesMax,
    outputBytes: Math.min(
      current.listingBytesMax,
      x.out === callWriter ? limits.valueBytesMax : limits.listingBytesMax,
    ),
    advice: orMoreMemory(current, "jsonMatchesMax"),
  });
}
