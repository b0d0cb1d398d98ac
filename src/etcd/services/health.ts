import { ProtobufWriter } from "../../base/protobuf.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Call, Method } from "../calls/call.ts";
import { codes, EtcdError } from "../calls/status.ts";
import { decode, encode } from "../messages/codec.ts";

/** The values of the enum ServingStatus. */
const serving = 1;
const notServing = 2;
const serviceUnknown = 3;

/**
 * gRPC's standard health service. As in etcd, it knows only the server as a whole (the empty service name).
 * A member stays SERVING during an election, and becomes NOT_SERVING once it is stalled.
 */
export class HealthService {
  readonly methods: Readonly<Record<string, Method>> = {
    Check: {
      ...healthMethod,
      answer: (call, bytes, from, to) => {
        if (decode("HealthCheckRequest", bytes, from, to).service !== "") throw unknownService;
        sendStatus(call, this.#status);
        call.end();
      },
    },
    Watch: {
      ...healthMethod,
      streamsResponses: true,
      answer: (call, bytes, from, to) => {
        if (decode("HealthCheckRequest", bytes, from, to).service === "") this.#watch(call);
        else sendStatus(call, serviceUnknown);
      },
    },
  };
  readonly #replica: Pick<Replica, "availability" | "stall">;
  /** The open Watch calls, each with the status that it was last sent. */
  readonly #watchers = new Map<Call, number>();
  #isStopping = false;

  constructor(replica: Pick<Replica, "availability" | "stall">) {
    this.#replica = replica;
  }

  /** Sends a changed status to the watchers. Must be called periodically. */
  poll(): void {
    const status = this.#status;
    for (const [call, sent] of this.#watchers) {
      if (sent === status) continue;
      this.#watchers.set(call, status);
      sendStatus(call, status);
    }
  }

  /** Reports NOT_SERVING from now on. */
  stop(): void {
    this.#isStopping = true;
    this.poll();
  }

  get #status(): number {
    const { availability, stall } = this.#replica;
    return this.#isStopping || (availability.readError ?? stall) !== undefined ? notServing : serving;
  }

  #watch(call: Call): void {
    this.#watchers.set(call, this.#status);
    call.onOver = () => this.#watchers.delete(call);
    sendStatus(call, this.#status);
  }
}

/** Sends a response. Unlike those of etcd's own services, it has no header. */
function sendStatus(call: Call, status: number): void {
  const out = new ProtobufWriter(16);
  out.raw(Buffer.alloc(prefixBytes));
  encode("HealthCheckResponse", { status }, out);
  out.buffer.writeUInt32BE(out.length - prefixBytes, 1);
  call.send(out.buffer, 0, out.length, true);
}

const prefixBytes = 5;
const healthMethod = {
  request: "HealthCheckRequest",
  response: "HealthCheckResponse",
  isForAllUsers: true,
} as const;
const unknownService = new EtcdError(codes.notFound, "unknown service");
