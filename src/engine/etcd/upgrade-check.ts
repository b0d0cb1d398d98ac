import { limits } from "../../base/limits.ts";
import { ProtobufError, ProtobufReader } from "../../base/protobuf.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { type Spend, stepsPerLegacyOperation } from "../costs.ts";
import { withoutPauses } from "../executor/long/budget.ts";
import { forEachNested } from "../executor/nested-commands.ts";
import type { State } from "../state/state.ts";
import { holdsForKey, holdsForRange } from "./compare.ts";
import { EtcdFault } from "./fault.ts";
import { writeRange } from "./range.ts";
import { RangeReader, sliceBudget } from "./range-reader.ts";
import { checkKey, checkTransaction } from "./request-limits.ts";
import { type Compare, readPut, readTransaction, type TransactionRequest } from "./requests.ts";
import { ResponseWriter } from "./response.ts";
import { WorkFault, WorkMeter } from "./work-meter.ts";

/**
 * Returns the error for an etcd write that must not be proposed while the cluster may contain members of
 * release 0.1.0, or "" if it is safe. Those members apply requests without limits, so the proposer checks the
 * limits, and measures a transaction's reads against its local data.
 */
export function etcdRefusalWhileUpgrading(state: State, command: Command, args: Arguments): string {
  if (state.rules.boundedEtcdRequests) return "";
  try {
    forEachNested(command, args, ({ fullName }, { bytes, start, end }) => {
      if (fullName !== "etcd|put" && fullName !== "etcd|txn" && fullName !== "etcd|txndelete") return;
      const reader = new ProtobufReader().open(bytes, start[2]!, end[2]!);
      if (fullName === "etcd|put") checkKey(readPut(reader));
      else {
        const request = readTransaction(reader, limits.etcdOperationsMax, limits.etcdOperationsMax);
        checkTransaction(request);
        measure(state, request, true, new WorkMeter(limits.etcdWorkMin).spend);
      }
    });
    return "";
  } catch (error) {
    if (error instanceof EtcdFault) return error.reply;
    if (error instanceof ProtobufError) return "";
    throw error;
  }
}

/**
 * Measures the work of running the comparisons and ranges one by one, as release 0.1.0 does. `isTaken` is
 * whether `request` is in a branch that executes.
 */
function measure(state: State, request: TransactionRequest, isTaken: boolean, spend: Spend): void {
  const reader = new RangeReader(state, 0, spend, sliceBudget());
  const holds = (compare: Compare): boolean =>
    compare.rangeEnd === undefined
      ? holdsForKey(state, compare)
      : withoutPauses(holdsForRange(reader, compare));
  const succeeds = isTaken && request.compares.every(holds);
  for (const operations of [request.success, request.failure]) {
    const runs = isTaken && succeeds === (operations === request.success);
    for (const operation of operations) {
      spend(stepsPerLegacyOperation);
      if (operation.kind === "transaction") measure(state, operation.request, runs, spend);
      if (!runs || operation.kind !== "range" || operation.request.rangeEnd === undefined) continue;
      try {
        const writer = new ResponseWriter().open(state.limits.etcdResponseBytesMax, true);
        withoutPauses(writeRange(state, operation.request, state.revision, writer, { spend }));
      } catch (error) {
        // Ignore other etcd errors: they depend on the data at the time the entry is applied.
        if (error instanceof WorkFault || !(error instanceof EtcdFault)) throw error;
      }
    }
  }
}
