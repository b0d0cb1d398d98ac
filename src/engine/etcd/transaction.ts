import { stepsPerCommand } from "../costs.ts";
import type { Steps } from "../executor/long/budget.ts";
import { buildOrder } from "../state/history/key-range.ts";
import type { State } from "../state/state.ts";
import { holdsForKey, holdsForRange } from "./compare.ts";
import { checkRevision } from "./range.ts";
import { evaluateRanges } from "./range-compares.ts";
import { RangeReader } from "./range-reader.ts";
import type { Compare, Operation, TransactionRequest } from "./requests.ts";
import type { ResponseWriter } from "./response.ts";
import { InexactReply, TransactionRanges } from "./transaction-ranges.ts";
import type { EtcdWrites } from "./writes.ts";

/** Executes a TxnRequest: evaluates all comparisons, checks the chosen operations, then applies all of them or none. */
export class EtcdTransaction {
  readonly #state: State;
  readonly #writer: ResponseWriter;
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
  /** Whether a taken branch has a put or a delete. */
  #hasWrites = false;

  constructor(state: State, writer: ResponseWriter, writes: EtcdWrites, request: TransactionRequest) {
    this.#state = state;
    this.#writer = writer;
    this.#writes = writes;
    this.#root = request;
  }

  /** Writes the fields of TxnResponse, which may be incomplete if `isMuted`. Throws EtcdFault and changes nothing on failure. */
  *execute(isMuted: boolean): Steps {
    const state = this.#state;
    yield* this.#decide(this.#root);
    // Puts are checked before ranges, as in etcd, so that a client gets the same error.
    for (const taken of this.#branches.keys())
      for (const { kind, request } of this.#operationsOf(taken))
        if (kind === "range") checkRevision(state, request.revision, state.revision);
    try {
      yield* this.#applyAll(isMuted && !this.#writes.meter.isLimited);
    } catch (error) {
      if (!(error instanceof InexactReply)) throw error;
      this.#writer.restart();
      this.#writes.changed = false;
      yield* this.#applyAll(false);
    }
  }

  /** Chooses the branch of a transaction and of those nested in it, and checks the writes there. */
  *#decide(request: TransactionRequest): Steps {
    const state = this.#state;
    let holds = true;
    for (const compare of request.compares) {
      this.#writes.meter.spend(stepsPerCommand);
      holds =
        compare.rangeEnd === undefined ? holdsForKey(state, compare) : yield* this.#holdsForRange(compare);
      if (!holds) break;
    }
    this.#branches.set(request, holds);
    for (const operation of this.#operationsOf(request)) {
      if (operation.kind === "transaction") yield* this.#decide(operation.request);
      else if (operation.kind === "put") this.#writes.checkPut(operation.request, true);
      // Build the ordered key index before the first write, since a rollback would discard it.
      else if (operation.request.rangeEnd !== undefined) yield* buildOrder(state.etcdKeyspace);
      if (operation.kind === "delete") this.#writes.checkDelete(operation.request);
      if (operation.kind === "put" || operation.kind === "delete") this.#hasWrites = true;
    }
  }

  *#holdsForRange(compare: Compare): Steps<boolean> {
    const { meter } = this.#writes;
    yield* buildOrder(this.#state.etcdKeyspace);
    const reader = new RangeReader(this.#state, 0, meter.spend, meter.budget);
    if (this.#comparedSteps > separateStepsMax) {
      this.#rangeResults ??= yield* evaluateRanges(reader, this.#root);
      return this.#rangeResults.get(compare)!;
    }
    const before = meter.steps;
    const result = yield* holdsForRange(reader, compare);
    this.#comparedSteps += meter.steps - before;
    return result;
  }

  #applyAll(maySkip: boolean): Steps {
    const ranges = new TransactionRanges(this.#state, this.#writer, this.#writes, maySkip);
    const steps = this.#apply(this.#root, ranges);
    return this.#hasWrites ? this.#writes.execute(steps) : steps;
  }

  *#apply(request: TransactionRequest, ranges: TransactionRanges): Steps {
    const writer = this.#writer;
    const writes = this.#writes;
    const { meter } = writes;
    writer.boolean(2, this.#branches.get(request)!);
    for (const operation of this.#operationsOf(request)) {
      const response = writer.begin(3);
      const inner = writer.begin(fieldOf[operation.kind]);
      if (operation.kind === "put") ranges.changed(writes.put(operation.request));
      else if (operation.kind === "transaction") yield* this.#apply(operation.request, ranges);
      else if (operation.kind === "range") yield* ranges.answer(operation.request, writes.revision);
      else if ((yield* writes.delete(operation.request)) > 0) ranges.changed();
      writer.checkSize();
      ranges.checkSkipped();
      // Charge for the response's bytes: closing a protobuf message moves them, once per nesting level.
      meter.spend(stepsPerCommand + ((writer.size - response) >>> 1));
      const header = writer.begin(1);
      // etcd omits the revision from the header of a nested transaction.
      if (operation.kind !== "transaction") writer.number(3, writes.revision);
      writer.end(header);
      writer.end(inner);
      writer.end(response);
      // An operation on a single key does not yield by itself, but its value may be large.
      if (meter.budget.spend(stepsPerCommand + ((writer.size - response) >>> 1))) yield;
    }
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
