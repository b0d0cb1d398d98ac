import { type Address, formatAddress } from "../base/address.ts";
import { type ErrorKind, KvorumError } from "../base/errors.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { Stream } from "../platform/net/net.ts";
import type { Dialer } from "../platform/net/net-connect.ts";
import { HandshakeConnection } from "./greeting.ts";
import type { Hello } from "./hello.ts";
import { JsonLines, type JsonObject } from "./json-lines.ts";
import type { ClusterSecrets } from "./secrets.ts";

/**
 * A low-priority request between nodes, such as a join request. The request and its reply are one line of JSON
 * each. The connection is closed after the reply, unless the request has a `serial`, which the reply repeats.
 */
export type PeerRequest = { readonly type: string; readonly [field: string]: unknown };
export type PeerReply = JsonObject;

export interface AskParts {
  readonly own: Hello;
  readonly secrets: ClusterSecrets;
  readonly dialer: Dialer;
  readonly clock: Clock;
}

/** A reply, together with the Hello message of the node that sent it. */
export interface ReceivedReply {
  readonly from: Hello;
  readonly answer: PeerReply;
  /** Whether that node has proven a secret other than the empty one. */
  readonly isProven?: boolean;
}

/**
 * Request timeout in ms. It is long because a membership change waits for a quorum and for the new member to
 * catch up.
 */
const requestTimeoutMs = 10_000;

/** Sends a request on a connection of its own. See `RequestConnection.ask`. */
export function ask(address: Address, request: PeerRequest, parts: AskParts): Promise<ReceivedReply> {
  return new RequestConnection(address, parts).ask(request);
}

interface Pending {
  readonly request: PeerRequest;
  readonly sinceMs: number;
  readonly timer: Timer;
  resolve(reply: ReceivedReply): void;
  reject(error: KvorumError): void;
}

/** The sending end of a connection for requests. */
export class RequestConnection {
  isOpen = true;
  /** When the last request was made. */
  usedMs = 0;
  readonly #address: Address;
  readonly #clock: Clock;
  readonly #handshake: HandshakeConnection;
  /** The requests that await their reply, by serial, oldest first. */
  readonly #pending = new Map<unknown, Pending>();
  /** Undefined until the handshake is done. */
  #lines: JsonLines | undefined;

  constructor(address: Address, parts: AskParts) {
    this.#address = address;
    this.#clock = parts.clock;
    this.#handshake = new HandshakeConnection("dialer", {
      ...parts,
      authorize: () => undefined,
      failed: ({ reason, isRefusal }) => this.#fail(reason, isRefusal ? "connectionRefused" : undefined),
      opened: (stream, from, secret) => this.#opened(stream, from, secret !== ""),
    });
    this.#handshake.use(parts.dialer.connect({ ...address, keepAliveMs: 0, handler: this.#handshake }));
  }

  /** When the oldest request without a reply was made; undefined if there is none. */
  get waitingSinceMs(): number | undefined {
    return this.#pending.values().next().value?.sinceMs;
  }

  /**
   * Sends a request and resolves with its reply. Rejects with KvorumError if the node is unreachable, has a
   * different cluster secret, or replies with an error.
   */
  ask(request: PeerRequest): Promise<ReceivedReply> {
    this.usedMs = this.#clock.monotonicMs();
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(requestTimeoutMs, () => this.close("no answer in time"));
      this.#pending.set(request.serial, { request, sinceMs: this.usedMs, timer, resolve, reject });
      this.#lines?.send(request);
    });
  }

  /** Closes the connection, and rejects the pending requests with `reason`. */
  close(reason: string): void {
    this.#fail(reason);
    this.#handshake.cancel();
  }

  #opened(stream: Stream, from: Hello, isProven: boolean): JsonLines {
    const lines = new JsonLines(stream, {
      received: (reply) => this.#received(reply, from, isProven),
      closed: (reason) => this.#fail(reason),
    });
    this.#lines = lines;
    for (const { request } of this.#pending.values()) lines.send(request);
    return lines;
  }

  #received(answer: PeerReply | undefined, from: Hello, isProven: boolean): void {
    // A reply without a serial is the only one on its connection.
    const serial = answer?.serial ?? this.#pending.keys().next().value;
    const pending = this.#pending.get(serial);
    if (answer === undefined || pending === undefined) {
      this.close("its answer is not valid");
      return;
    }
    this.#pending.delete(serial);
    pending.timer.cancel();
    const reason = typeof answer.error === "string" ? answer.error : undefined;
    const error = reason === undefined ? undefined : new KvorumError("ERR", this.#describe(reason));
    if (error !== undefined) pending.reject(error);
    else pending.resolve({ from, answer, isProven });
    if (answer.serial !== undefined) return;
    this.#lines!.end();
    this.#fail(reason ?? "it closed the connection");
  }

  #fail(reason: string, kind?: ErrorKind): void {
    this.isOpen = false;
    for (const { timer, reject } of this.#pending.values()) {
      timer.cancel();
      reject(new KvorumError("ERR", this.#describe(reason), { kind }));
    }
    this.#pending.clear();
  }

  #describe(reason: string): string {
    return `${formatAddress(this.#address)}: ${reason}`;
  }
}
