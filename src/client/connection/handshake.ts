import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { ConnectionError } from "../errors.ts";

export interface Credentials {
  /** The ACL user name. Defaults to "default". */
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** Name of the connection in CLIENT LIST. */
  readonly name?: string | undefined;
  /** Setup commands, such as SELECT and CONSISTENCY. The handshake fails if the server rejects one. */
  readonly setup?: readonly (readonly RequestArgument[])[] | undefined;
}

type Ask = (args: readonly RequestArgument[]) => Promise<Reply>;

/**
 * Authenticates and configures a connection with HELLO 3, falling back to RESP2 commands if the server does
 * not support it. Resolves with the protocol version.
 */
export async function handshake(ask: Ask, who: Credentials): Promise<2 | 3> {
  const protocol = await introduce(ask, who);
  for (const reply of await Promise.all((who.setup ?? []).map((words) => configure(ask, words)))) {
    if (reply instanceof ReplyError) throw refused(reply);
  }
  return protocol;
}

/** Sends a setup command. A server that does not know read leases gives the same guarantee without them. */
async function configure(ask: Ask, words: readonly RequestArgument[]): Promise<Reply> {
  const reply = await ask(words);
  const lacksLeases = reply instanceof ReplyError && words.join(" ") === "CONSISTENCY READ lease";
  return lacksLeases ? ask(["CONSISTENCY", "READ", "linearizable"]) : reply;
}

/**
 * Resolves with an error if the user may not execute MULTI. A transaction must not be sent then, because the server
 * would execute its pipelined commands one by one, regardless of its conditions.
 */
export async function transactionRefusal(ask: Ask): Promise<ConnectionError | undefined> {
  const [multi, discard] = await Promise.all([ask(["MULTI"]), ask(["DISCARD"])]);
  if (multi instanceof ReplyError) return refused(multi);
  // A denied DISCARD leaves a failed transaction, which EXEC ends.
  if (discard instanceof ReplyError) await ask(["EXEC"]);
  return undefined;
}

async function introduce(ask: Ask, who: Credentials): Promise<2 | 3> {
  const reply = await ask(helloOf(who));
  if (!(reply instanceof ReplyError)) return 3;
  if (!knowsNoHello(reply)) throw refused(reply);
  await handshakeInResp2(ask, who);
  return 2;
}

function helloOf({ username, password, name }: Credentials): RequestArgument[] {
  const hello: RequestArgument[] = ["HELLO", 3];
  if (password !== undefined) hello.push("AUTH", username ?? "default", password);
  if (name !== undefined) hello.push("SETNAME", name);
  return hello;
}

async function handshakeInResp2(ask: Ask, { username, password, name }: Credentials): Promise<void> {
  if (password !== undefined) {
    const reply = await ask(username === undefined ? ["AUTH", password] : ["AUTH", username, password]);
    if (reply instanceof ReplyError) throw refused(reply);
  }
  // Ignore an error reply, since the name is only used in CLIENT LIST.
  if (name !== undefined) await ask(["CLIENT", "SETNAME", name]);
}

function knowsNoHello(reply: ReplyError): boolean {
  return reply.code === "NOPROTO" || /^ERR unknown command/i.test(reply.message);
}

function refused(reply: ReplyError): ConnectionError {
  return new ConnectionError("REFUSED", reply.message);
}
