import { ProtobufReader } from "../../base/protobuf.ts";
import {
  type Operation,
  readDelete,
  readPut,
  readRange,
  readTransaction,
  type TransactionRequest,
} from "../../engine/etcd/requests.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { CommandObserver, type Slice } from "../../protocol/command-observer.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { ServerContext } from "../../server/context.ts";

/** Measures the execution of a lane's requests, for the statistics of users and for HOTKEYS. */
export class RequestMeter extends CommandObserver {
  readonly #server: Pick<ServerContext, "parts" | "stats">;
  #startMs = 0;
  /** Whether the request that is answered next has been executed, and for how long. */
  #isExecuted = false;
  #spentMs = 0;
  /** The keys and size of the request, while HOTKEYS is tracking. */
  #request: { readonly keys: readonly Buffer[]; readonly bytes: number } | undefined;

  constructor(server: Pick<ServerContext, "parts" | "stats">) {
    super();
    this.#server = server;
  }

  override onStart(): void {
    this.#startMs = this.#server.parts.clock.monotonicMs();
  }

  override onEnd(command: Command, args: Arguments): void {
    this.#addTime();
    this.#isExecuted = true;
    if (this.#server.stats.hotKeys?.isActive)
      this.#request = { keys: keysOf(command, args), bytes: args.lengthOf(2) };
  }

  override wrapSlices(command: Command, args: Arguments, slice: Slice): Slice {
    this.onEnd(command, args);
    return (isGone) => {
      this.onStart();
      const isDone = slice(isGone);
      this.#addTime();
      return isDone;
    };
  }

  /** Records the request that has been answered, if it was executed. `user` is undefined for the node's own requests. */
  answered(user: string | undefined, replyBytes: number): void {
    const { users, hotKeys } = this.#server.stats;
    if (this.#isExecuted && user !== undefined) {
      const usage = users.of(user);
      usage.calls++;
      usage.spentMs += this.#spentMs;
      const request = this.#request;
      if (request?.keys.length && hotKeys?.isActive)
        hotKeys.add(request.keys, { micros: this.#spentMs * 1000, bytes: request.bytes + replyBytes });
    }
    this.#isExecuted = false;
    this.#spentMs = 0;
    this.#request = undefined;
  }

  #addTime(): void {
    this.#spentMs += this.#server.parts.clock.monotonicMs() - this.#startMs;
  }
}

/** Returns copies of the keys of a request. A range counts as its first key. */
function keysOf({ name }: Command, { bytes, start, end }: Arguments): Buffer[] {
  try {
    const keys = keyReaders[name]?.(new ProtobufReader().open(bytes, start[2]!, end[2]!)) ?? [];
    return keys.map((key) => Buffer.from(key));
  } catch {
    // The engine has rejected the request too.
    return [];
  }
}

const keyReaders: Readonly<Record<string, (reader: ProtobufReader) => Buffer[]>> = {
  range: (reader) => [readRange(reader).key],
  put: (reader) => [readPut(reader).key],
  deleterange: (reader) => [readDelete(reader).key],
  txn: (reader) => keysOfTransaction(readTransaction(reader)),
  txndelete: (reader) => keysOfTransaction(readTransaction(reader)),
};

function keysOfTransaction({ compares, success, failure }: TransactionRequest): Buffer[] {
  const keysOfOperation = ({ kind, request }: Operation): Buffer[] =>
    kind === "transaction" ? keysOfTransaction(request) : [request.key];
  return [...compares.map(({ key }) => key), ...[...success, ...failure].flatMap(keysOfOperation)];
}
