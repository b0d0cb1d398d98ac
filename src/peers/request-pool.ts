import { type Address, formatAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import type { Clock } from "../platform/clock.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";
import { JsonLines, type JsonObject } from "./json-lines.ts";
import {
  type AskParts,
  type PeerReply,
  type PeerRequest,
  type ReceivedReply,
  RequestConnection,
} from "./requests.ts";

/**
 * The sender closes a connection this long after its last request, so no reply is pending. The receiver
 * waits twice as long, so it closes only the connections of senders that have disappeared.
 */
export const idleMsMax = 20_000;
/** A connection on which a reply takes longer than this may be broken, so further requests use a new one. */
export const stalledMs = 1_000;

type Answer = (request: PeerRequest) => Promise<PeerReply>;

/** Keeps the connections for frequent requests open, in both directions, so that a request needs no handshake. */
export class RequestPool {
  readonly #clock: Clock;
  readonly #askParts: () => AskParts;
  /** The connections to each address. New requests use the last one. */
  readonly #outgoing = new Map<string, RequestConnection[]>();
  /** The accepted connections that stay open, with the time of their last request. */
  readonly #incoming = new Map<JsonLines, number>();
  #serial = 0;
  #isOpen = true;

  constructor(clock: Clock, askParts: () => AskParts) {
    this.#clock = clock;
    this.#askParts = askParts;
  }

  /** Sends a request on a shared connection. Replies may arrive in any order. See `RequestConnection.ask`. */
  ask(address: Address, request: PeerRequest): Promise<ReceivedReply> {
    if (!this.#isOpen) return new RequestConnection(address, this.#askParts()).ask(request);
    const name = formatAddress(address);
    const nowMs = this.#clock.monotonicMs();
    const connections = this.#outgoing.get(name) ?? [];
    const last = connections.at(-1);
    if (!last?.isOpen || nowMs - (last.waitingSinceMs ?? nowMs) > stalledMs)
      connections.push(new RequestConnection(address, this.#askParts()));
    this.#outgoing.set(name, connections);
    return connections.at(-1)!.ask({ ...request, serial: ++this.#serial });
  }

  /** Serves the requests on an accepted connection. If `answer` rejects, its message is sent as the reply. */
  serve(stream: Stream, answer: Answer): StreamHandler {
    const lines: JsonLines = new JsonLines(stream, {
      received: (request) => {
        const serial = request?.serial;
        if (serial !== undefined) this.#incoming.set(lines, this.#clock.monotonicMs());
        void replyTo(request, answer).then(({ reply, isDenied }) => {
          lines.send({ ...reply, serial });
          // A new handshake can prove the cluster key, which one side may have lacked at the first.
          if (serial === undefined || isDenied || !this.#isOpen) lines.end();
        });
      },
      closed: () => this.#incoming.delete(lines),
    });
    return lines;
  }

  /** Closes the idle connections. Must be called periodically. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [name, connections] of this.#outgoing) {
      for (const one of connections) if (nowMs - one.usedMs > idleMsMax) one.close("no answer in time");
      const open = connections.filter(({ isOpen }) => isOpen);
      if (open.length > 0) this.#outgoing.set(name, open);
      else this.#outgoing.delete(name);
    }
    for (const [lines, usedMs] of this.#incoming)
      if (nowMs - usedMs > 2 * idleMsMax) lines.destroy("it is idle");
  }

  /** Closes all shared connections, and rejects their requests with `reason`. Later requests open new ones. */
  disconnect(reason: string): void {
    for (const connections of this.#outgoing.values()) for (const one of connections) one.close(reason);
    for (const lines of this.#incoming.keys()) lines.destroy(reason);
  }

  /** Closes all shared connections, and keeps no further one open. */
  close(): void {
    this.#isOpen = false;
    this.disconnect("this node stops");
  }
}

interface Outcome {
  readonly reply: PeerReply;
  /** Whether the sender has failed to authenticate. */
  readonly isDenied?: boolean;
}

async function replyTo(request: JsonObject | undefined, answer: Answer): Promise<Outcome> {
  if (typeof request?.type !== "string")
    return { reply: { error: "invalid peer request: expected a JSON object with a type" } };
  try {
    return { reply: await answer(request as PeerRequest) };
  } catch (error) {
    const isDenied = error instanceof KvorumError && error.code === "NOAUTH";
    return { reply: { error: error instanceof Error ? error.message : String(error) }, isDenied };
  }
}
