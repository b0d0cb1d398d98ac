import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { stayAwake } from "../awake.ts";
import type { Clock } from "../clock.ts";
import type { Body } from "./body.ts";
import type { S3Access } from "./location.ts";
import { signedHeaders } from "./signature.ts";
import { valuesOf } from "./xml.ts";

export interface S3Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The object key. If absent, the request addresses the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Body;
}

/** An error that a retry may fix, such as a connection failure or an overloaded server. */
class TransientError extends KvorumError {}

/** Sends signed requests to one bucket. Uses node:http, since `fetch` copies each body and adds tens of MB of resident memory. */
export class S3Requests {
  readonly #bucket: string;
  readonly #access: S3Access;
  readonly #clock: Clock;
  readonly #root: URL;
  readonly #closing = new AbortController();

  constructor(bucket: string, access: S3Access, clock: Clock) {
    this.#bucket = bucket;
    this.#access = access;
    this.#clock = clock;
    const { endpoint, region } = access;
    // Use path-style URLs for a bucket name with dots, which the AWS wildcard certificate does not cover.
    const isInHost = endpoint === "" && !bucket.includes(".");
    const at = endpoint || `https://${isInHost ? `${bucket}.` : ""}s3.${region}.amazonaws.com`;
    if (!/^https?:/.test(at) || !URL.canParse(at))
      throw new KvorumError("ERR", `AWS_ENDPOINT_URL: expected http://… or https://…, got ${endpoint}`);
    this.#root = new URL(isInHost ? `${at}/` : `${at}/${bucket}/`);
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
        const error = thrown instanceof KvorumError ? thrown : this.#unreachable(thrown as Error);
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
    const { request } = await (root.protocol === "https:" ? import("node:https") : import("node:http"));
    const outgoing = request(root, {
      method,
      path: search.length === 0 ? path : `${path}?${search.join("&")}`,
      headers: await signedHeaders(unsigned, this.#access, this.#clock.wallMs()),
      signal: this.#closing.signal,
      timeout: limits.s3IdleMsMax,
    });
    const response = await exchange(outgoing, body);
    const status = response.statusCode!;
    if (status >= 200 && status <= 299) return response;
    throw this.#refusal(status, await text(response).finally(() => outgoing.destroy()));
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

  #unreachable(error: Error): KvorumError {
    const { message } = error instanceof AggregateError ? (error.errors[0] as Error) : error;
    return new TransientError("ERR", `${this.#root.origin} does not answer: ${message}`, { cause: error });
  }

  #refusal(status: number, xml: string): KvorumError {
    const [[code = `status ${status}`], [message = ""]] = [valuesOf(xml, "Code"), valuesOf(xml, "Message")];
    const messageParts = [code, message.replace(/\.$/, ""), advice[code] ?? ""].filter((part) => part !== "");
    const isTransient = status >= 500 || status === 429 || transientCodes.includes(code);
    const Failure = isTransient ? TransientError : KvorumError;
    return new Failure(
      "ERR",
      `${this.#root.origin} refuses s3://${this.#bucket}: ${messageParts.join(": ")}`,
    );
  }
}

/** Writes the body and resolves with the response. A server may refuse a request before it has read the body. */
async function exchange(outgoing: ClientRequest, body: Body | undefined): Promise<IncomingMessage> {
  let response: IncomingMessage | undefined;
  outgoing.on("timeout", () => (response ?? outgoing).destroy(new Error("the request timed out")));
  let isStopped = false;
  let wake = (): void => {};
  const answered = new Promise<IncomingMessage>((resolve, reject) => {
    outgoing.on("error", reject).on("response", (incoming) => {
      response = incoming;
      resolve(incoming);
    });
  });
  const stop = (): void => {
    isStopped = true;
    wake();
  };
  answered.then(({ statusCode }) => statusCode! > 299 && stop(), stop);
  outgoing.on("close", stop);
  try {
    for await (const piece of body?.pieces() ?? []) {
      if (isStopped) return answered;
      // The chunk's buffer is reused, so wait until the socket has written all of it.
      await new Promise<void>((resolve) => {
        wake = resolve;
        outgoing.write(piece, () => resolve());
      });
    }
  } catch (error) {
    outgoing.destroy();
    throw new KvorumError("ERR", (error as Error).message, { cause: error });
  }
  outgoing.end();
  return answered;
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
  PermanentRedirect: "set AWS_REGION to the bucket's region",
  AuthorizationHeaderMalformed: "set AWS_REGION to the bucket's region",
};

/** S3 error codes that are retried even if the HTTP status is below 500. */
const transientCodes: readonly string[] = ["BadDigest", "InternalError", "RequestTimeout", "SlowDown"];

/** Delay in ms before each retry. The length of the list is the maximum number of retries. */
const pausesMs: readonly number[] = [1_000, 4_000];
