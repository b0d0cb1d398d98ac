import { setMaxListeners } from "node:events";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import type { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { stayAwake } from "../awake.ts";
import type { Clock } from "../clock.ts";
import { exchange } from "../net/http-exchange.ts";
import type { Body } from "./body.ts";
import { type Credentials, credentialsOf } from "./credentials.ts";
import { bucketUrl } from "./endpoints.ts";
import { connectionError, isS3Code, parseError, S3Error, TransientError } from "./errors.ts";
import type { S3Access } from "./location.ts";
import { signedHeaders } from "./signature.ts";

export interface S3Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The object key. If absent, the request addresses the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Body;
}

/** Sends signed requests to one bucket. */
export class S3Requests {
  readonly #bucket: string;
  readonly #region: string;
  readonly #credentials: Credentials;
  readonly #clock: Clock;
  readonly #root: URL;
  readonly #closing = new AbortController();

  constructor(bucket: string, access: S3Access, clock: Clock) {
    this.#bucket = bucket;
    this.#region = access.region;
    this.#clock = clock;
    // Each concurrent request adds a listener.
    setMaxListeners(0, this.#closing.signal);
    this.#root = bucketUrl(bucket, access.endpoint, access.region);
    this.#credentials = credentialsOf(access, clock, this.#closing.signal);
  }

  /** Aborts all running requests. */
  close(): void {
    this.#closing.abort();
  }

  /** Sends a request, with retries, and reads the whole response. */
  call(request: S3Request): Promise<{ readonly headers: IncomingHttpHeaders; readonly xml: string }> {
    return this.retrying(async () => {
      const response = await this.send(request);
      const xml = await text(response);
      // S3 can report a failure in the body of a response with status 200.
      if (xml.includes("<Error>")) throw this.#refusal(response.statusCode!, xml);
      return { headers: response.headers, xml };
    });
  }

  /**
   * Runs `attempt`, and retries with backoff if the server is overloaded or the connection fails. Rejects
   * with KvorumError.
   */
  async retrying<T>(attempt: () => Promise<T>): Promise<T> {
    for (let retries = 0; ; retries++) {
      try {
        return await attempt();
      } catch (thrown) {
        const error = connectionError(this.#root, thrown);
        const pauseMs = pausesMs[retries];
        if (!(error instanceof TransientError) || pauseMs === undefined || this.#closing.signal.aborted)
          throw error;
        await this.#pause(pauseMs);
      }
    }
  }

  /** Sends a request once, and resolves with a successful response whose body is not read yet. Redirects are not followed. */
  async send({ method, key = "", query = {}, headers, body }: S3Request): Promise<IncomingMessage> {
    const root = this.#root;
    const path = `${root.pathname}${key.split("/").map(encoded).join("/")}`;
    const search = Object.entries(query).map(([name, value]) => `${encoded(name)}=${encoded(value)}`);
    const unsigned = { method, path, query, headers: { host: root.host, ...headers, ...body?.headers } };
    const keys = await this.#credentials.keys();
    const options = {
      method,
      path: search.length === 0 ? path : `${path}?${search.join("&")}`,
      headers: await signedHeaders(unsigned, keys, this.#region, this.#clock.wallMs()),
      signal: this.#closing.signal,
      timeout: limits.s3IdleMsMax,
    };
    const response = await exchange(root, options, body);
    const status = response.statusCode!;
    if (status >= 200 && status <= 299) return response;
    const error = this.#refusal(status, await text(response));
    const canRefresh = isS3Code(error, ...expiredCodes) && this.#credentials.discard(keys);
    throw canRefresh ? new TransientError("ERR", error.message) : error;
  }

  /**
   * Waits `ms` milliseconds, or until `close`. Keeps the process alive meanwhile, since no socket is open to
   * do so.
   */
  async #pause(ms: number): Promise<void> {
    const awake = stayAwake();
    const { signal } = this.#closing;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        signal.removeEventListener("abort", end);
        resolve();
      };
      this.#clock.after(ms, end);
      signal.addEventListener("abort", end);
    });
    awake.cancel();
  }

  #refusal(status: number, xml: string): KvorumError {
    const { code, text, isTransient } = parseError(status, xml, advice);
    const message = `${this.#root.origin} refuses s3://${this.#bucket}: ${text}`;
    return isTransient ? new TransientError("ERR", message) : new S3Error(code, message);
  }
}

/** URI-encodes everything but letters, digits and "-._~", as S3 does before it checks a signature. */
function encoded(part: string): string {
  return encodeURIComponent(part).replace(
    /[!'()*]/g,
    (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

/** Hints appended to S3 error messages, by error code. */
const advice: Readonly<Record<string, string>> = {
  InvalidAccessKeyId: "check AWS_ACCESS_KEY_ID",
  SignatureDoesNotMatch: "check AWS_SECRET_ACCESS_KEY",
  NoSuchBucket: "create the bucket first",
  NoSuchKey: "check the name of the folder or file",
  PermanentRedirect: "set AWS_REGION to the bucket's region",
  AuthorizationHeaderMalformed: "set AWS_REGION to the bucket's region",
};

/** The error codes with which AWS and MinIO reject expired or revoked temporary keys. */
const expiredCodes: readonly string[] = [
  "ExpiredToken",
  "InvalidAccessKeyId",
  "InvalidToken",
  "InvalidTokenId",
  "TokenRefreshRequired",
];

/** Delay in ms before each retry. The length of the list is the maximum number of retries. */
const pausesMs: readonly number[] = [1_000, 4_000];
