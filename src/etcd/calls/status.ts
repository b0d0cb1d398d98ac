import { KvorumError } from "../../base/errors.ts";
import { ProtobufError } from "../../base/protobuf.ts";
import { notStarted } from "../../replica/errors.ts";

/** The gRPC status codes that etcd uses. */
export const codes = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** An error for an etcd client. Clients compare the text, so it must match etcd's exactly. */
export class EtcdError extends Error {
  override readonly name = "EtcdError";
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }
}

export const noLeader: EtcdError = new EtcdError(codes.unavailable, "etcdserver: no leader");
export const stopped: EtcdError = new EtcdError(codes.unavailable, "etcdserver: server stopped");
export const tooManyRequests: EtcdError = new EtcdError(
  codes.resourceExhausted,
  "etcdserver: too many requests",
);
const noSpace = new EtcdError(codes.resourceExhausted, "etcdserver: mvcc: database space exceeded");
/** The error for a call that has timed out. A write may or may not have been applied. */
export const timedOut: EtcdError = new EtcdError(codes.unavailable, "etcdserver: request timed out");

/** Maps each kvorum error code (the first word of an error reply) to the equivalent etcd error. */
const errors: Readonly<Record<string, EtcdError>> = {
  CLUSTERDOWN: noLeader,
  NOT_LEADER: noLeader,
  UNKNOWN_OUTCOME: timedOut,
  UNDER_REPLICATED: timedOut,
  NOREPLICAS: new EtcdError(codes.unavailable, "etcdserver: unhealthy cluster"),
  BUSY: tooManyRequests,
  OOM: noSpace,
  MISCONF: noSpace,
  TOO_LARGE: new EtcdError(codes.invalidArgument, "etcdserver: request is too large"),
};

/**
 * Converts an error reply of the store. ETCD commands reply "ETCD CODE TEXT"; all other errors concern the
 * node rather than the request.
 */
export function etcdError(text: string): EtcdError {
  const own = /^ETCD (\d+) (.*)$/s.exec(text);
  if (own !== null) return new EtcdError(Number(own[1]), own[2]!);
  if (text === notStarted) return timedOut;
  const word = text.split(" ", 1)[0]!;
  if (word === "LOADING") return new EtcdError(codes.unavailable, `etcdserver: ${text}`);
  if (/^\w+ too many (?:leases|sessions)/.test(text))
    return new EtcdError(codes.resourceExhausted, `etcdserver:${text.slice(word.length)}`);
  // Clients retry an unknown error, or count it as a failure of the member.
  if (text.includes(" of a sharded cluster"))
    return new EtcdError(codes.failedPrecondition, `etcdserver: ${text}`);
  return errors[word] ?? new EtcdError(codes.unknown, `etcdserver: ${text}`);
}

/** Converts any exception thrown by a service into an error for the client. */
export function errorOf(error: unknown): EtcdError {
  if (error instanceof EtcdError) return error;
  if (error instanceof KvorumError) return etcdError(`${error.code} ${error.message}`);
  if (error instanceof ProtobufError) return new EtcdError(codes.internal, `grpc: ${error.message}`);
  return new EtcdError(
    codes.internal,
    `etcdserver: ${error instanceof Error ? error.message : String(error)}`,
  );
}
