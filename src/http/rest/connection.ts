import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { limits } from "../../base/limits.ts";
import { ByteCollector } from "../../base/memory/byte-collector.ts";
import { activity } from "../../platform/activity.ts";
import { Bridge } from "../../platform/net/bridge.ts";
import type { Stream } from "../../platform/net/net.ts";
import { encodeRequest } from "../../protocol/request-encoder.ts";
import type { ServerContext } from "../../server/context.ts";
import type { CountedClient } from "../../server/memory/client-memory.ts";
import type { StartupGate } from "../../server/startup-gate.ts";
import { HttpError } from "../http-error.ts";
import { InnerStream, type Receiver } from "../inner-stream.ts";
import { TokenLogin, tokenOf } from "./access.ts";
import { type Call, callOf, isAnsweredAtStart } from "./call.ts";
import { Responder, refusalOf, sendError, styleOf } from "./responder.ts";
import { type Target, targetOf } from "./target.ts";

/**
 * One HTTP connection to the REST port. It serves its requests one after another through an in-process client. The next
 * request uses the same client if it has the same token, and the last one cannot have left any state.
 */
export class RestConnection extends Bridge implements CountedClient {
  countedBytes = 0;
  isGone = false;
  /** Whether a request has been authenticated. */
  hasLoggedIn = false;
  /** Whether the current request has had to wait for the startup gate. */
  isDelayed = false;
  readonly #server: ServerContext;
  readonly #gate: StartupGate;
  readonly #stream: Stream;
  readonly #isInsecure: boolean;
  #client: InnerStream | undefined;
  /** The login that `#client` has completed. */
  #login: TokenLogin | undefined;
  /** The database that `#client` has selected. */
  #db = 0;
  /** Receives the replies of `#client`; undefined while it has no commands. */
  #receiver: Receiver | undefined;
  /** Fails the request whose body is being received. */
  #rejectBody: ((error: HttpError) => void) | undefined;
  /** The requests that have not been answered. */
  #requests = 0;
  /** The memory of the first unanswered request. */
  #requestBytes = 0;
  #lastActiveMs: number;
  #isClosing = false;

  constructor(server: ServerContext, stream: Stream, gate: StartupGate, isInsecure: boolean) {
    super(stream);
    this.#server = server;
    this.#gate = gate;
    this.#stream = stream;
    this.#isInsecure = isInsecure;
    this.#lastActiveMs = server.coarseMs;
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (++this.#requests > limits.restPipelinedMax) this.#abort("it has too many unanswered requests");
    if (!this.admits(response)) return;
    let call: Call | undefined;
    try {
      // Node.js assigns the socket to a pipelined response once the previous one has been sent.
      if (response.socket === null) await once(response, "socket");
      if (!methods.includes(request.method!)) {
        response.setHeader("allow", methods.join(", "));
        throw new HttpError(405, `ERR unsupported method: use ${methods.join(", ")}`);
      }
      const target = targetOf(request.url!);
      const token = tokenOf(request, target.token);
      this.#gate.closeForLateLeader();
      const earlyBody = this.#gate.isOpen ? undefined : await this.#awaitStart(request, target);
      await this.#authenticate(request, token);
      const body = earlyBody ?? (await this.#readBody(request));
      // The password may have changed while the body arrived.
      await this.#authenticate(request, token);
      call = activity.during(() => callOf(this.#server, target, body));
      if (target.db !== this.#db) await this.#select(target.db);
      await this.#execute(call, request, response);
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      request.resume();
      if (!this.#isClosing) sendError(response, error);
    } finally {
      this.#requests--;
      this.isDelayed = false;
      this.#receiver = undefined;
      this.#lastActiveMs = this.#server.coarseMs;
      this.#count(0);
      if (call?.isStateless === false || this.#login === undefined) this.#closeClient();
      if (this.#isClosing) this.closeWhenIdle();
    }
  }

  /** Enforces the setting `timeout`, which the node applies only while there is an in-process client. */
  checkIdleTime(): void {
    const { settings, coarseMs } = this.#server;
    const isIdle = this.#requests === 0 && coarseMs - this.#lastActiveMs > settings.idleMsMax;
    if (isIdle && settings.idleMsMax > 0) this.closeWhenIdle();
  }

  /** Closes the in-process client if there is one and no request needs it. The next request logs in again. */
  releaseIdleClient(): boolean {
    if (this.#client === undefined || this.#requests > 0) return false;
    this.#client.disconnect();
    this.#closeClient();
    return true;
  }

  keepAlive(): void {
    if (this.#receiver instanceof Responder) this.#receiver.keepAlive();
  }

  /** Completes a request that is executing commands, even if they block or the client does not read. */
  override drain(elapsedMs: number): void {
    const responder = this.#receiver;
    if (responder instanceof Responder) {
      if (responder.isStream) this.#client?.closeWhenAnswered();
      else this.#client?.unblock();
      if (elapsedMs >= limits.drainReadMsMax && this.#stream.unsentBytes > 0) responder.discardUnread();
    }
    super.drain(elapsedMs);
    if (elapsedMs >= limits.drainRequestMsMax && !this.#isClosing) this.closeWhenIdle();
  }

  /** Closes the connection although it is executing commands. An error tells the client not to repeat them. */
  interrupt(): void {
    this.#isClosing = true;
    if (this.#receiver instanceof Responder) this.#client?.destroy();
    else this.duplex.destroy();
  }

  /** Closes the connection now, or after the response if it is executing commands. */
  closeWhenIdle(): void {
    this.#isClosing = true;
    if (this.#receiver instanceof Responder) return;
    this.#closeClient();
    this.duplex.end();
  }

  /** Closes the connection for a fault outside a request. `response` explains it, unless commands are being executed. */
  refuse(response: string): void {
    if (!(this.#receiver instanceof Responder) && this.duplex.writable) this.duplex.write(response);
    this.closeWhenIdle();
  }

  /** Rejects the request whose body is arriving, or else closes the connection. */
  destroy(reason: string): void {
    if (this.#rejectBody === undefined || this.#requests > 1) this.#abort(reason);
    else {
      this.#count(0);
      this.#rejectBody(overClientMemory);
    }
  }

  #abort(reason: string): void {
    if (!this.isGone)
      this.#server.parts.logger.info(`client ${this.#stream.remoteAddress} is cut off: ${reason}`);
    this.isGone = true;
    this.#server.clientMemory.release(this);
    this.#closeClient();
    this.duplex.destroy();
  }

  /** Keeps reading while pipelined requests wait, because a disconnect is noticed only after all earlier input. */
  override received(buffer: Buffer, length: number): boolean {
    const hasSpace = super.received(buffer, length);
    if (this.#requests <= 1) return hasSpace;
    this.#count(this.#requestBytes);
    return true;
  }

  /** Reports the memory of the first request, and of the pipelined ones, as client memory. */
  #count(requestBytes: number): void {
    const { clientMemory } = this.#server;
    const pipelinedBytes =
      this.#requests > 1 ? this.#requests * pipelinedRequestBytes + this.duplex.readableLength : 0;
    this.#requestBytes = requestBytes;
    if (!this.isGone && requestBytes + pipelinedBytes > 0)
      clientMemory.count(this, requestBytes + pipelinedBytes);
    else if (this.countedBytes > 0) clientMemory.release(this);
  }

  /** Node.js aborts the requests of a client that closes its side, so a blocked command must end before it is served. */
  override ended(): void {
    this.#leave();
    // The parser would not reach the end of the input while it waits to deliver a body.
    if (this.#requests > 0) this.duplex.destroy();
    else super.ended();
  }

  override closed(): void {
    this.#leave();
    super.closed();
  }

  #leave(): void {
    this.isGone = true;
    this.#server.clientMemory.release(this);
    this.#client?.disconnect();
  }

  /**
   * Delays a request until the member can serve it. That precedes the login, because the users may not be loaded.
   * A short body is read first and returned, because a health check such as INFO does not wait.
   */
  async #awaitStart(request: IncomingMessage, target: Target): Promise<Buffer | undefined> {
    const { "content-length": length = 0, "transfer-encoding": encoding } = request.headers;
    const isShort = encoding === undefined && Number(length) <= limits.unauthenticatedRequestBytesMax;
    const body = isShort ? await this.#readBody(request) : undefined;
    if (body !== undefined && isAnsweredAtStart(this.#server, target, body)) return body;
    this.isDelayed = true;
    this.#closeClient();
    this.#count(body?.length ?? 0);
    await this.#gate.outlastLoading(limits.restCatchUpMsMax, () => !this.isGone);
    return body;
  }

  /** Throws or rejects with HttpError unless a request may execute commands. `#client` then has its user. */
  #authenticate(request: IncomingMessage, token: string): Promise<void> | undefined {
    const login = this.#login?.covers(token) ? this.#login : new TokenLogin(this.#server, token);
    login.checkSender(request, this.#stream, this.#isInsecure);
    return login === this.#login ? undefined : this.#logIn(login);
  }

  async #logIn(login: TokenLogin): Promise<void> {
    this.#closeClient();
    const connection = this;
    let refusal = "";
    const receiver: Receiver = {
      get unsentBytes(): number {
        return connection.#receiver?.unsentBytes ?? 0;
      },
      write: (bytes) => {
        if (this.#client === undefined) refusal ||= bytes.toString().slice(1).trimEnd();
        return this.#receiver?.write(bytes) ?? true;
      },
      closed: (isAborted) => {
        if (this.#client !== undefined) this.#onClientClosed(isAborted);
      },
    };
    if (this.isGone || this.#isClosing) throw closed;
    const client = new InnerStream(this.#server, this.#stream, receiver, { ignoresRedirects: true });
    if (refusal !== "") throw new HttpError(503, refusal);
    this.#client = client;
    this.#db = 0;
    if (login.command !== undefined) await this.#expectOk(login.command);
    this.#login = login;
    this.hasLoggedIn = true;
  }

  async #select(db: number): Promise<void> {
    await this.#expectOk(encodeRequest(["SELECT", db]));
    this.#db = db;
  }

  /** The node has closed the client: for CLIENT KILL, a limit or its shutdown. That applies to the HTTP connection too. */
  #onClientClosed(isAborted: boolean): void {
    this.#client = undefined;
    this.#login = undefined;
    this.#receiver?.closed(isAborted);
    // The client seems idle while a body arrives. That request logs in again.
    if (this.#rejectBody === undefined) this.closeWhenIdle();
  }

  #closeClient(): void {
    this.#client?.close();
    this.#client = undefined;
    this.#login = undefined;
  }

  /** Executes a command whose reply is one line. Rejects with HttpError if that is an error. */
  #expectOk(command: Buffer): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#client === undefined) throw closed;
      const write = (bytes: Buffer): boolean => {
        const line = bytes.toString().trimEnd();
        this.#receiver = undefined;
        if (line === "+OK") resolve();
        else reject(refusalOf(line.slice(1)));
        return true;
      };
      this.#receiver = { write, unsentBytes: 0, closed: () => reject(closed) };
      this.#client.send(command);
    });
  }

  /** Throws or rejects with HttpError if the body is too large or compressed. */
  #readBody(request: IncomingMessage): Buffer | Promise<Buffer> {
    const { headers, readableLength } = request;
    const { settings } = this.#server;
    const bytesMax = Math.min(limits.restBodyBytesMax, Math.floor(settings.clientBytesMax / copiesOfBody));
    if (Number(headers["content-length"]) > bytesMax) throw tooLarge(bytesMax);
    if ((headers["content-encoding"] ?? "identity") !== "identity") throw compressed;
    // A small body usually arrives with its headers.
    if (request.complete && readableLength <= Math.min(bytesMax, limits.clientBytes)) {
      // Without a size, `read` returns only the first chunk. The second call ends the stream.
      const body: Buffer = request.read(readableLength) ?? Buffer.alloc(0);
      request.read();
      return body;
    }
    return new Promise((resolve, reject) => {
      const body = new ByteCollector();
      const fail = (error: HttpError): void => {
        this.#rejectBody = undefined;
        request.removeAllListeners("data").removeAllListeners("end");
        body.clear();
        reject(error);
      };
      this.#rejectBody = fail;
      request.on("data", (part: Buffer) => {
        if (body.length + part.length > bytesMax) return fail(tooLarge(bytesMax));
        body.add(part);
        if (body.length > limits.clientBytes) this.#count(copiesOfBody * body.length);
      });
      request.on("end", () => {
        this.#rejectBody = undefined;
        resolve(body.take());
      });
    });
  }

  async #execute(call: Call, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const style = styleOf(request, call);
    if (call.kind === "stream" && request.method === "HEAD")
      throw new HttpError(405, "ERR a subscription needs GET or POST");
    // If MULTI fails, the commands must not be executed one by one.
    if (call.kind === "transaction") await this.#expectOk(multi);
    const client = this.#client;
    if (client === undefined) throw closed;
    // Only the encoded commands are left of the body.
    if (this.#requestBytes > call.bytes.length) this.#count(call.bytes.length);
    const whenDelivered = call.mayPublish ? client.trackMessages() : undefined;
    await new Promise<void>((ended) => {
      const events = { ended, drained: () => client.drained(), whenDelivered };
      this.#receiver = new Responder(response, call, style, events);
      client.send(call.bytes);
    });
  }
}

function tooLarge(bytesMax: number): HttpError {
  return new HttpError(
    413,
    `TOO_LARGE request body exceeds the limit of ${bytesMax} bytes: use several requests`,
  );
}

const methods: readonly string[] = ["GET", "HEAD", "POST", "PUT"];
const multi = encodeRequest(["MULTI"]);
/** A body is held as received, as parsed, and as RESP. */
const copiesOfBody = 3;
/** The most memory that the URL, the headers and the objects of a request take. */
const pipelinedRequestBytes = 24_576;
const closed = new HttpError(
  503,
  "ERR the node has closed the connection, and no command was executed: try again",
);
const compressed = new HttpError(415, "ERR Content-Encoding is not supported: send the body uncompressed");
const overClientMemory = new HttpError(
  413,
  "TOO_LARGE the clients of this node exceed maxmemory-clients: try again, or send less at a time",
);
