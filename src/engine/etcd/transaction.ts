import type { ProtobufWriter } from "../../base/protobuf.ts";
import { stepsPerCommand } from "../costs.ts";
import { countRecords } from "../state/history/key-range.ts";
import type { State } from "../state/state.ts";
import { holds } from "./compare.ts";
import { checkLength, checkRevision, keyRangeOf } from "./range.ts";
import { evaluateRanges } from "./range-compares.ts";
import type { Compare, Operation, TransactionRequest } from "./requests.ts";
import { InexactReply, TransactionRanges } from "./transaction-ranges.ts";
import type { EtcdWrites } from "./writes.ts";

/** Executes a TxnRequest: evaluates all comparisons, checks the chosen operations, then applies all of them or none. */
export class EtcdTransaction {
  readonly #state: State;
  readonly #writer: ProtobufWriter;
  readonly #writes: EtcdWrites;
  readonly #root: TransactionRequest;
  /** Maps the transaction, and each nested one in a taken branch, to whether its comparisons hold. */
  readonly #branches = new Map<TransactionRequest, boolean>();
  /**
   * Results of all range comparisons, computed in one pass once evaluating them one by one gets too
   * expensive.
   */
  #rangeResults: Map<Compare, boolean> | undefined;
  /** Steps (units of CPU cost, see ../costs.ts) spent so far on evaluating range comparisons one by one. */
  #comparedSteps = 0;

  constructor(state: State, writer: ProtobufWriter, writes: EtcdWrites, request: TransactionRequest) {
    this.#state = state;
    this.#writer = writer;
    this.#writes = writes;
    this.#root = request;
  }

  /** Writes the fields of TxnResponse, which may be incomplete if `isMuted`. Throws EtcdFault and changes nothing on failure. */
  execute(isMuted: boolean): void {
    const state = this.#state;
    this.#decide(this.#root);
    // Puts are checked before ranges, as in etcd, so that a client gets the same error.
    for (const taken of this.#branches.keys())
      for (const { kind, request } of this.#operationsOf(taken)) {
        if (kind !== "range") continue;
        checkRevision(state, request.revision, state.revision);
        // Counting the range builds the ordered key index. Do it before the first write, since a rollback
        // would discard the index.
        if (request.rangeEnd !== undefined)
          countRecords(state.etcdKeyspace, keyRangeOf(request.key, request.rangeEnd));
      }
    const start = this.#writer.length;
    try {
      this.#applyAll(isMuted && !this.#writes.meter.isLimited);
    } catch (error) {
      if (!(error instanceof InexactReply)) throw error;
      this.#writer.length = start;
      this.#writes.changed = false;
      this.#applyAll(false);
    }
  }

  /** Chooses the branch of a transaction and of those nested in it, and checks the writes there. */
  #decide(request: TransactionRequest): void {
    this.#branches.set(
      request,
      request.compares.every((compare) => this.#holds(compare)),
    );
    for (const operation of this.#operationsOf(request)) {
      if (operation.kind === "put") this.#writes.checkPut(operation.request, true);
      else if (operation.kind === "delete") this.#writes.checkDelete(operation.request);
      else if (operation.kind === "transaction") this.#decide(operation.request);
    }
  }

  #holds(compare: Compare): boolean {
    const { meter } = this.#writes;
    meter.spend(stepsPerCommand);
    if (compare.rangeEnd === undefined) return holds(this.#state, compare, meter.spend);
    if (this.#comparedSteps > separateStepsMax) {
      this.#rangeResults ??= evaluateRanges(this.#state, this.#root, meter.spend);
      return this.#rangeResults.get(compare)!;
    }
    const before = meter.steps;
    const result = holds(this.#state, compare, meter.spend);
    this.#comparedSteps += meter.steps - before;
    return result;
  }

  #applyAll(maySkip: boolean): void {
    const ranges = new TransactionRanges(this.#state, this.#writer, this.#writes.meter, maySkip);
    this.#state.atomically(() => this.#apply(this.#root, ranges));
  }

  #apply(request: TransactionRequest, ranges: TransactionRanges): void {
    const writer = this.#writer;
    writer.boolean(2, this.#branches.get(request)!);
    for (const operation of this.#operationsOf(request)) {
      const response = writer.begin(3);
      const inner = writer.begin(fieldOf[operation.kind]);
      this.#applyOne(operation, ranges);
      checkLength(writer);
      ranges.checkSkipped();
      // Charge for the response's bytes: closing a protobuf message moves them, once per nesting level.
      this.#writes.meter.spend(stepsPerCommand + ((writer.length - response) >>> 1));
      const header = writer.begin(1);
      // etcd omits the revision from the header of a nested transaction.
      if (operation.kind !== "transaction") writer.number(3, this.#writes.revision);
      writer.end(header);
      writer.end(inner);
      writer.end(response);
    }
  }

  #applyOne(operation: Operation, ranges: TransactionRanges): void {
    if (operation.kind === "put") ranges.changed(this.#writes.put(operation.request));
    else if (operation.kind === "range") ranges.answer(operation.request, this.#writes.revision);
    else if (operation.kind === "transaction") this.#apply(operation.request, ranges);
    else if (this.#writes.delete(operation.request) > 0) ranges.changed();
  }

  #operationsOf(request: TransactionRequest): readonly Operation[] {
    return this.#branches.get(request) ? request.success : request.failure;
  }
}

/** Protobuf field numbers in RequestOp and ResponseOp. */
const fieldOf = { range: 1, put: 2, delete: 3, transaction: 4 } as const;
/**
 * Maximum steps (about 20 ms) spent on evaluating range comparisons one by one, which avoids reading the
 * ranges of branches that are not taken. Beyond this, all are evaluated in one pass.
 */
const separateStepsMax = 20_000_000;
