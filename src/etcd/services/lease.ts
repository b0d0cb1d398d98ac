import type { Random } from "../../platform/random.ts";
import type { LeaseHolders } from "../../server/lease-holders.ts";
import type { ResponseEncoder } from "../calls/answers.ts";
import type { Call, Method, RequestStream } from "../calls/call.ts";
import type { Client } from "../calls/client.ts";
import type { KeyPermissions } from "../calls/permissions.ts";
import { decode } from "../messages/codec.ts";
import { stored } from "./kv.ts";
import { denied } from "./permission-checks.ts";
import { type Answering, unary } from "./unary.ts";

export function leaseService(
  answering: Answering & { newLease(): bigint },
  holders: LeaseHolders,
): Record<string, Method> {
  return {
    LeaseGrant: unary(answering, "LeaseGrantRequest", "LeaseGrantResponse", async (request, { client }) => {
      // Members would generate different IDs, so the ID is chosen before the request enters the log.
      const ID = request.ID === 0n ? answering.newLease() : request.ID;
      const replied = await client.request("leasegrant", { TTL: request.TTL, ID });
      holders.record(ID, addressOf(client), "", "etcd|leasegrant");
      return replied;
    }),
    LeaseRevoke: stored("leaserevoke", "LeaseRevokeRequest", "HeaderOnly"),
    LeaseKeepAlive: {
      request: "LeaseKeepAliveRequest",
      response: "LeaseKeepAliveResponse",
      streamsResponses: true,
      open: (call) => new KeepAlives(call, answering.answers, holders),
    },
    LeaseTimeToLive: stored("leasetimetolive", "LeaseTimeToLiveRequest", "LeaseTimeToLiveResponse"),
    LeaseLeases: stored("leases", "Nothing", "LeaseLeasesResponse"),
  };
}

/** Returns a random positive 63-bit lease ID, as etcd clients expect. */
export function newLease(random: Random): bigint {
  return (BigInt(random.uint32() >>> 1) << 32n) | BigInt(random.uint32() || 1);
}

function addressOf({ stream }: Client): string {
  return stream?.remoteAddress ?? "";
}

/** A keep-alive stream. Each request contains a lease ID, and each response the lease's new TTL. */
class KeepAlives implements RequestStream {
  readonly pass: Call["pass"];
  readonly #call: Call;
  readonly #answers: ResponseEncoder;
  readonly #holders: LeaseHolders;
  #pending = 0;
  #hasEnded = false;

  constructor(call: Call, answers: ResponseEncoder, holders: LeaseHolders) {
    this.pass = call.pass;
    this.#call = call;
    this.#answers = answers;
    this.#holders = holders;
  }

  message(bytes: Buffer, from: number, to: number): void {
    const { permissions } = this.#call.pass;
    if (permissions?.isConfined) this.#renewIfAllowed(permissions, bytes, from, to);
    else this.#renew(bytes, from, to);
  }

  #renewIfAllowed(permissions: KeyPermissions, bytes: Buffer, from: number, to: number): void {
    const { ID } = decode("LeaseKeepAliveRequest", bytes, from, to);
    if (permissions.hasLease(ID)) this.#renew(bytes, from, to);
    else this.refused(denied);
  }

  #renew(bytes: Buffer, from: number, to: number): void {
    this.#pending++;
    this.#call.client.submit("leasekeepalive", bytes, from, to, this);
  }

  ended(): void {
    this.#hasEnded = true;
    if (this.#pending === 0) this.#call.end();
  }

  replied(revision: number, bytes: Buffer, from: number, to: number): void {
    const { ID } = decode("LeaseKeepAliveResponse", bytes, from, to);
    this.#holders.record(ID, addressOf(this.#call.client), "", "etcd|leasekeepalive");
    const { buffer, length } = this.#answers.frame(revision, bytes, from, to);
    this.#call.send(buffer, 0, length, false);
    this.#pending--;
    if (this.#hasEnded) this.ended();
  }

  refused(error: Parameters<Call["refused"]>[0]): void {
    this.#call.refused(error);
  }
}
