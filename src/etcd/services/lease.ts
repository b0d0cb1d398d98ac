import type { Random } from "../../platform/random.ts";
import type { Answers } from "../calls/answers.ts";
import type { Call, Inbox, Method } from "../calls/call.ts";
import { stored } from "./kv.ts";
import { type Answering, unary } from "./unary.ts";

export function leaseService(answering: Answering & { newLease(): bigint }): Record<string, Method> {
  return {
    LeaseGrant: unary(answering, "LeaseGrantRequest", "LeaseGrantResponse", async (request, { client }) => {
      // Members would draw different ids, so the request names one before it goes into the log.
      const ID = request.ID === 0n ? answering.newLease() : request.ID;
      return client.request("leasegrant", { TTL: request.TTL, ID });
    }),
    LeaseRevoke: stored("leaserevoke", "LeaseRevokeRequest", "HeaderOnly"),
    LeaseKeepAlive: {
      request: "LeaseKeepAliveRequest",
      response: "LeaseKeepAliveResponse",
      isMany: true,
      open: (call) => new KeepAlives(call, answering.answers),
    },
    LeaseTimeToLive: stored("leasetimetolive", "LeaseTimeToLiveRequest", "LeaseTimeToLiveResponse"),
    LeaseLeases: stored("leases", "Nothing", "LeaseLeasesResponse"),
  };
}

/** A random id of 63 bits, as etcd's clients expect them: positive, and not 0. */
export function newLease(random: Random): bigint {
  return (BigInt(random.uint32() >>> 1) << 32n) | BigInt(random.uint32() || 1);
}

/** Keeps leases alive: each message of the client names one, and each answer tells how long it lives from now on. */
class KeepAlives implements Inbox {
  readonly #call: Call;
  readonly #answers: Answers;
  #pending = 0;
  #hasEnded = false;

  constructor(call: Call, answers: Answers) {
    this.#call = call;
    this.#answers = answers;
  }

  message(bytes: Buffer, from: number, to: number): void {
    this.#pending++;
    this.#call.client.ask("leasekeepalive", bytes, from, to, this);
  }

  ended(): void {
    this.#hasEnded = true;
    if (this.#pending === 0) this.#call.end();
  }

  replied(revision: number, bytes: Buffer, from: number, to: number): void {
    const { buffer, length } = this.#answers.frame(revision, bytes, from, to);
    this.#call.send(buffer, 0, length, false);
    this.#pending--;
    if (this.#hasEnded) this.ended();
  }

  refused(error: Parameters<Call["refused"]>[0]): void {
    this.#call.refused(error);
  }
}
