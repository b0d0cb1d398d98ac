import type { IncomingMessage } from "node:http";
import type { Stream } from "../../platform/net/net.ts";
import { encodeRequest } from "../../protocol/request-encoder.ts";
import { loginOfToken } from "../../server/access/rest-token.ts";
import type { ServerContext } from "../../server/context.ts";
import { HttpError } from "../http-error.ts";
import { isLocalRequest } from "../origin.ts";

/** Returns the bearer token of a request, or else `fromQuery`, or "". */
export function tokenOf(
  { headers: { authorization } }: IncomingMessage,
  fromQuery: string | undefined,
): string {
  if (authorization === undefined) return fromQuery ?? "";
  if (!/^bearer(?: |$)/i.test(authorization)) throw noToken;
  return authorization.slice("bearer".length).trimStart();
}

/** A token, with the state of the users against which it is checked. A request must not use it after they change. */
export class TokenLogin {
  /** The command that logs in; undefined without a token. */
  readonly command: Buffer | undefined;
  /** Whether logging in proves that the sender knows a secret. */
  readonly #isSecret: boolean;
  readonly #server: ServerContext;
  readonly #token: string;
  readonly #users: unknown;
  readonly #requirepass: string;
  readonly #storedHash: string | undefined;

  constructor(server: ServerContext, token: string) {
    const { access, settings } = server;
    const { user, password } = loginOfToken(token);
    this.#server = server;
    this.#token = token;
    this.#users = access.users;
    this.#requirepass = settings.requirepass;
    this.#storedHash = access.requirepass.hash;
    this.#isSecret = token !== "" && access.isSecured(user);
    this.command = token === "" ? undefined : encodeRequest(["AUTH", Buffer.from(user, "latin1"), password]);
  }

  /** Whether a request with this token may use the connection that has logged in. */
  covers(token: string): boolean {
    const { access, settings } = this.#server;
    // A proxy can send the requests of several clients on one connection, so compare in constant time.
    let difference = token.length ^ this.#token.length;
    for (let i = 0; i < token.length; i++) difference |= token.charCodeAt(i) ^ this.#token.charCodeAt(i);
    return (
      difference === 0 &&
      access.users === this.#users &&
      settings.requirepass === this.#requirepass &&
      access.requirepass.hash === this.#storedHash
    );
  }

  /**
   * Throws HttpError if a request needs a secret and has none. A web page can make a browser send requests to any port,
   * with its client certificate. `isInsecure` is the setting that allows other machines without a password.
   */
  checkSender(request: IncomingMessage, stream: Stream, isInsecure: boolean): void {
    if (this.#isSecret) return;
    const { access } = this.#server;
    const isAnonymous =
      this.command === undefined && access.userWithoutLogin(stream.certifiedName) === undefined;
    const isKnownSender = stream.certifiedName !== undefined || isLocalRequest(request, stream);
    if (access.early.lacksUsers && (isAnonymous || !isKnownSender))
      throw new HttpError(503, access.early.error);
    if (isAnonymous) throw noToken;
    if (isFromBrowser(request)) throw fromBrowser;
    if (isKnownSender) return;
    if (!isInsecure && !access.needsPassword) throw notLocal;
    // After DNS rebinding, a browser sends a GET that nothing distinguishes from that of a program.
    if (request.method === "GET" || request.method === "HEAD") throw remoteGet;
  }
}

/** Browsers send Origin with each POST and PUT. An older one marks a GET only by its user agent. */
function isFromBrowser({ headers }: IncomingMessage): boolean {
  if (headers.origin !== undefined || headers["sec-fetch-site"] !== undefined) return true;
  return headers.authorization === undefined && headers["user-agent"]?.startsWith("Mozilla/") === true;
}

const noToken = new HttpError(
  401,
  "NOAUTH send the password or an ACL RESTTOKEN in the header Authorization: Bearer TOKEN",
);
const fromBrowser = new HttpError(
  403,
  "DENIED a browser cannot execute commands without a password: set requirepass, and send it as the token",
);
const notLocal = new HttpError(
  403,
  "DENIED no password is set, so only requests from this machine to a loopback address are served: set requirepass, or add --insecure",
);
const remoteGet = new HttpError(
  403,
  "DENIED without a password, a request from another machine must use POST or PUT",
);
