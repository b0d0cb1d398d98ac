import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { ClientNode } from "../cluster/node.ts";
import type { ClientShards } from "../cluster/shards.ts";
import {
  byKeys,
  isDivisible,
  type PartReply,
  type Span,
  spanOfKeyless,
  withoutMap,
} from "../cluster/spanning.ts";
import { KvClientError } from "../errors.ts";
import { Operation, type Owner, TransactionOperation } from "./operation.ts";

interface CrossShardRunnerParts {
  readonly shards: ClientShards;
  readonly database: number;
  readonly random: () => number;
  readonly owner: Owner;
  /** Starts a part as an operation without a timeout. */
  readonly start: (part: Operation) => void;
  /** Sends an operation as a single command. */
  readonly sendWhole: (operation: Operation) => void;
}

/**
 * Executes operations that concern several shards. Each part is an operation of its own, with its own retries and
 * sequence number. The whole operation keeps the timeout and the signal, and ends its parts when it ends.
 */
export class CrossShardRunner {
  readonly #parts: CrossShardRunnerParts;

  constructor(parts: CrossShardRunnerParts) {
    this.#parts = parts;
  }

  /** Takes over an operation that may need several parts. Returns false if it must be sent as it is. */
  takes(operation: Operation): boolean {
    const { shards, database } = this.#parts;
    if (shards.isSharded && this.divides(operation)) return true;
    // With `redirect forward`, the server itself sends a command without keys to all shards.
    if ((shards.isKnown && !shards.redirects && shards.coverage === undefined) || !isWhole(operation))
      return false;
    const span = spanOfKeyless(operation.words, database);
    if (span === undefined) return false;
    if (shards.isKnown) this.#runKeyless(operation, span);
    else void this.#runWhenKnown(operation, span);
    return true;
  }

  /** Takes over an operation if its command can be divided by keys. */
  divides(operation: Operation): boolean {
    if (this.#parts.database !== 0 || !isWhole(operation) || !isDivisible(operation.words)) return false;
    this.#run(operation, byKeys);
    return true;
  }

  async #runWhenKnown(operation: Operation, span: Span): Promise<void> {
    const { shards } = this.#parts;
    for (let isFirst = true; !shards.isKnown && !operation.isOver; isFirst = false) {
      // A node that is connected and still has not reported will answer the command with its error.
      if (!isFirst && shards.home.cluster.healthy.length > 0) break;
      await shards.home.cluster.refresh();
    }
    if (!operation.isOver) this.#runKeyless(operation, span);
  }

  #runKeyless(operation: Operation, span: Span): void {
    const { shards, sendWhole } = this.#parts;
    if (shards.coverage !== undefined) this.#run(operation, withoutMap);
    else if (shards.redirects) this.#run(operation, span);
    else sendWhole(operation);
  }

  #run(operation: Operation, span: Span): void {
    const { shards, random } = this.#parts;
    operation.parts = new Set();
    span({
      command: operation,
      shards,
      random,
      run: (words, slot) => this.#runPart(operation, words, slot),
      verify: (node, slot) => this.#verify(operation, node, slot),
    }).then(
      (reply) => operation.succeed(reply),
      (error: KvClientError) => operation.fail(operation.mayBeApplied ? partlyApplied(error) : error),
    );
  }

  #runPart(whole: Operation, words: readonly RequestArgument[], slot: number): Promise<PartReply> {
    return new Promise((resolve, reject) => {
      if (whole.isOver) throw whole.error;
      const finish = (isUnapplied: boolean): void => {
        whole.parts!.delete(part);
        whole.isInDoubt ||= !isUnapplied;
        whole.node = part.node;
      };
      const succeeded = (reply: unknown): void => {
        finish(part.changesNothing);
        resolve({ reply: reply as Reply, node: part.node! });
      };
      const failed = (error: KvClientError): void => {
        finish(error.applied === "no");
        reject(error);
      };
      const command = { kind: whole.kind, words, bulkForm: whole.bulkForm, convert: (reply: Reply) => reply };
      const part: Operation = new Operation(this.#parts.owner, command, whole.consistency, succeeded, failed);
      part.isPart = true;
      part.isInternal = true;
      part.slot = slot;
      whole.parts!.add(part);
      this.#parts.start(part);
    });
  }

  /** Fetches the map from `node`, or from its shard's leader if that fails. */
  async #verify(operation: Operation, node: ClientNode, slot: number): Promise<void> {
    const { shards } = this.#parts;
    const { cluster } = shards.ownerOf(slot);
    // A cluster that a newer map has replaced may be closed, and would then fail every query immediately.
    const isNeeded = (): boolean => !operation.isOver && shards.ownerOf(slot).cluster === cluster;
    for (let asked = node; isNeeded() && !(await cluster.query(asked)); asked = cluster.leader ?? node)
      await cluster.refresh();
  }
}

function isWhole(operation: Operation): boolean {
  return !operation.isPart && !(operation instanceof TransactionOperation);
}

/** Returns the error for a write that has failed in one shard, and may have been applied in others. */
function partlyApplied(error: KvClientError): KvClientError {
  return error.applied === "maybe"
    ? error
    : new KvClientError(error.code, error.message, "maybe", { cause: error });
}
