import { limits } from "../../base/limits.ts";
import type { BufferPool } from "../../base/memory/buffer-pool.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import type { Stream } from "../../platform/net/net.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import type { Settings } from "../../settings/settings.ts";
import { decode, encode } from "../messages/codec.ts";
import type { Draft, Message } from "../messages/schema.ts";
import { ConnectionMemory } from "./connection-memory.ts";
import { type ReplyReceiver, RequestLane, type Store } from "./lane.ts";
import type { EtcdError } from "./status.ts";

/**
 * Maps each subcommand of ETCD, the internal command that executes etcd requests, to its protobuf request and
 * response types.
 */
const commandsOfEtcd = {
  range: ["RangeRequest", "RangeResponse"],
  put: ["PutRequest", "PutResponse"],
  deleterange: ["DeleteRangeRequest", "DeleteRangeResponse"],
  txn: ["TxnRequest", "TxnResponse"],
  txndelete: ["TxnRequest", "TxnResponse"],
  keep: ["Nothing", "HeaderOnly"],
  compact: ["CompactionRequest", "HeaderOnly"],
  leasegrant: ["LeaseGrantRequest", "LeaseGrantResponse"],
  leaserevoke: ["LeaseRevokeRequest", "HeaderOnly"],
  leasekeepalive: ["LeaseKeepAliveRequest", "LeaseKeepAliveResponse"],
  leasetimetolive: ["LeaseTimeToLiveRequest", "LeaseTimeToLiveResponse"],
  leases: ["Nothing", "LeaseLeasesResponse"],
} as const;

export type Subcommand = keyof typeof commandsOfEtcd;
type RequestOf<W extends Subcommand> = Draft<(typeof commandsOfEtcd)[W][0]>;
type ResponseOf<W extends Subcommand> = Message<(typeof commandsOfEtcd)[W][1]>;

/** A response of the store, with its revision. */
export interface Replied<W extends Subcommand> {
  readonly revision: number;
  readonly response: ResponseOf<W>;
}

/**
 * Submits the requests of one etcd connection. Writes, keep-alives, linearizable reads and stale reads have
 * separate queues, so that one kind never waits for another.
 */
export class Client {
  /** The client's socket; undefined for the node's own requests. */
  readonly stream: Stream | undefined;
  /** True until a call on this connection has authenticated. */
  isUnauthenticated = true;
  /** Whether the connection uses the HTTP/1.1 JSON gateway. */
  usesGateway = false;
  /** The number of pending logins. `lastLogin` settles when the last one ends. */
  loginsWaiting = 0;
  lastLogin: Promise<unknown> = Promise.resolve();
  /**
   * Caches the last token that was verified for an unrestricted user, to skip that check on later calls. The
   * value of `requirepass` is appended, so a password change invalidates it.
   */
  verifiedToken = "";
  /** The user table against which the cached token was verified. */
  verifiedUsers: unknown;
  /** The owner of the cached token. */
  verifiedUser = "";
  /** The user of the latest call, who is charged for `request`. */
  user: string | undefined = undefined;
  /** Bytes of partially received requests. */
  partBytes = 0;
  /** The number of gRPC calls that have not ended. */
  openCalls = 0;
  readonly settings: Store["settings"];
  readonly memory: ConnectionMemory;
  readonly #writes: RequestLane;
  /** The queue for lease keep-alives, which must not wait behind writes delayed by CLIENT PAUSE. */
  readonly #keepAlives: RequestLane;
  readonly #reads: RequestLane;
  readonly #staleReads: RequestLane;

  constructor(store: Store, pool: BufferPool, stream?: Stream) {
    this.stream = stream;
    this.settings = store.settings;
    this.memory = new ConnectionMemory(store, stream);
    this.#writes = new RequestLane(store, "linearizable", pool, this.memory);
    this.#keepAlives = new RequestLane(store, "linearizable", pool, this.memory);
    this.#reads = new RequestLane(store, "linearizable", pool, this.memory);
    this.#staleReads = new RequestLane(store, "stale", pool, this.memory);
  }

  /**
   * Submits the encoded request in bytes[from, to) to the store. With `isStale`, a read may use this member's
   * local state.
   */
  submit(
    subcommand: Subcommand,
    bytes: Buffer,
    from: number,
    to: number,
    receiver: ReplyReceiver,
    isStale: boolean = false,
  ): void {
    const command = commandOf(subcommand);
    const writes = command.ignoresPause ? this.#keepAlives : this.#writes;
    const lane = command.isWrite ? writes : isStale ? this.#staleReads : this.#reads;
    lane.submit(command, bytes, from, to, receiver);
  }

  /** Encodes a request, submits it and decodes the response. Rejects with EtcdError. */
  request<W extends Subcommand>(
    subcommand: W,
    request: RequestOf<W>,
    isStale: boolean = false,
  ): Promise<Replied<W>> {
    const [requestName, responseName] = commandsOfEtcd[subcommand];
    encode(requestName, request as Draft<typeof requestName>, drafts);
    const bytes = drafts.take();
    return new Promise((resolve, reject) => {
      const receiver: ReplyReceiver = {
        pass: { user: this.user },
        replied: (revision, reply, from, to) =>
          resolve({ revision, response: decode(responseName, reply, from, to) as ResponseOf<W> }),
        refused: (error: EtcdError) => reject(error),
      };
      this.submit(subcommand, bytes, 0, bytes.length, receiver, isStale);
    });
  }

  /** Stops or resumes the execution of reads, depending on whether the client has too much unread output. */
  setCongested(isCongested: boolean): void {
    this.#reads.setPaused(isCongested);
    this.#staleReads.setPaused(isCongested);
  }

  /** Called when the client has disconnected. */
  close(): void {
    this.memory.close();
    for (const lane of [this.#writes, this.#keepAlives, this.#reads, this.#staleReads]) lane.close();
  }
}

const drafts = new ProtobufWriter();

const found = new Map<Subcommand, Command>();

function commandOf(subcommand: Subcommand): Command {
  let command = found.get(subcommand);
  if (command === undefined) {
    command = commandNamed(`etcd|${subcommand}`)!;
    found.set(subcommand, command);
  }
  return command;
}

/** Returns `etcd-max-request-bytes`, or a lower limit if this member lacks the memory for such requests. */
export function requestBytesMaxOf({ etcdRequestBytesMax, memoryBytes }: Settings): number {
  const fitting = Math.floor(memoryBytes / limits.etcdRequestMemoryDivisor);
  return Math.min(etcdRequestBytesMax, Math.max(fitting, limits.etcdRequestBytesMax));
}
