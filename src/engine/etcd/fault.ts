/** An etcd error, with the gRPC status code and the message that etcd clients match on. */
export class EtcdFault extends Error {
  override readonly name = "EtcdFault";
  readonly code: number;

  constructor(code: keyof typeof codes, text: string) {
    super(`etcdserver: ${text}`);
    this.code = codes[code];
  }

  /** The error reply of an ETCD command. */
  get reply(): string {
    return `ETCD ${this.code} ${this.message}`;
  }
}

/** The gRPC status codes that the engine returns. */
const codes = {
  invalidArgument: 3,
  notFound: 5,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unavailable: 14,
} as const;

/** A response, or the data that must be sorted for it, has exceeded `bytesMax`. */
export class ResponseTooLarge extends EtcdFault {
  constructor(bytesMax: number) {
    const mib = Math.round(bytesMax / 2 ** 20);
    super(
      "resourceExhausted",
      `the response is larger than ${mib} MiB: set a limit and read the range in pages`,
    );
  }
}

export const compacted = (): EtcdFault =>
  new EtcdFault("outOfRange", "mvcc: required revision has been compacted");
export const futureRevision = (): EtcdFault =>
  new EtcdFault("outOfRange", "mvcc: required revision is a future revision");
export const noKey = (): EtcdFault => new EtcdFault("invalidArgument", "key is not provided");
export const tooManyOperations = (): EtcdFault =>
  new EtcdFault("invalidArgument", "too many operations in txn request");
export const noLease = (): EtcdFault => new EtcdFault("notFound", "requested lease not found");
