import { randomUUID } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Stream } from "../platform/net/net.ts";
import { Arguments } from "../protocol/arguments.ts";
import { commands } from "../protocol/commands/table.ts";
import { InlineSplitter } from "../protocol/inline.ts";
import type { ServerContext } from "../server/context.ts";
import type { CommandHelp, ConsoleLine, ConsoleState } from "./api.ts";
import { logIn, readJson, writeJsonLine } from "./commands.ts";
import { HttpError } from "./http-error.ts";
import { InnerClient } from "./inner-client.ts";
import { consoleJsonOf, isObject } from "./json.ts";

interface OpenConsole {
  readonly client: InnerClient;
  /** The Authorization header that opened the console. Every input must have the same one. */
  readonly authorization: string | undefined;
}

/**
 * The dashboard's consoles. Each is one client connection that lasts as long as its streamed HTTP response, so
 * transactions, blocking commands and subscriptions behave as in redis-cli.
 */
export class Consoles {
  readonly #server: ServerContext;
  readonly #open = new Map<string, OpenConsole>();

  constructor(server: ServerContext) {
    this.#server = server;
  }

  /** Opens a console and streams its output to `response`. Rejects with `HttpError`. */
  async open(request: IncomingMessage, response: ServerResponse, stream: Stream): Promise<void> {
    const server = this.#server;
    const body = await readJson(server, request, stream);
    const db = isObject(body) ? (body.db ?? 0) : undefined;
    if (typeof db !== "number" || !Number.isSafeInteger(db))
      throw new HttpError(400, 'expected {"db": NUMBER}');
    if (response.destroyed) return;
    let id = -1;
    const write = (line: ConsoleLine): void =>
      writeJsonLine(response, { ...line, state: this.#stateOf(id) }, client);
    const client = new InnerClient(server, stream, (message) => write({ push: message.map(consoleJsonOf) }));
    response.once("close", () => client.close());
    id = await logIn(server, client, request, stream, db);
    const token = randomUUID();
    this.#open.set(token, { client, authorization: request.headers.authorization });
    write({ opened: token, member: server.parts.nodeId, commands: commandHelp() });
    client.onReply = (reply) => write({ reply: consoleJsonOf(reply) });
    client.whenClosed(({ message }) => {
      this.#open.delete(token);
      write({ closed: message });
      response.end();
    });
  }

  /** Sends one command to an open console. Rejects with `HttpError`. */
  async input(request: IncomingMessage, stream: Stream): Promise<void> {
    const body = await readJson(this.#server, request, stream);
    if (!isObject(body) || typeof body.connection !== "string" || typeof body.line !== "string")
      throw new HttpError(400, 'expected {"connection": TOKEN, "line": COMMAND}');
    const found = this.#open.get(body.connection);
    if (found === undefined || found.authorization !== request.headers.authorization)
      throw new HttpError(410, "this console is closed: open another one");
    if (found.client.hasBacklog)
      throw new HttpError(409, "earlier commands have not finished: wait for their replies");
    const line = Buffer.from(body.line);
    const args = new Arguments();
    if (!new InlineSplitter().split(line, 0, line.length, args))
      throw new HttpError(400, "unbalanced quotes: close each quote, and put a space after it");
    const refusal = args.count === 0 ? "the line is empty: enter a command" : refusalOf(args);
    if (refusal !== undefined) throw new HttpError(400, refusal);
    found.client.send([Array.from({ length: args.count }, (_, i) => args.copyOf(i))]);
  }

  #stateOf(id: number): ConsoleState | undefined {
    const state = this.#server.clients.get(id)?.state;
    if (state === undefined) return undefined;
    const { db, transaction, isMonitor, isSubscribed, keyWatches } = state;
    if (transaction !== undefined) return { db, mode: "transaction" };
    if (isMonitor) return { db, mode: "monitor" };
    return { db, mode: isSubscribed || (keyWatches?.size ?? 0) > 0 ? "subscribed" : "normal" };
  }
}

/** Explains why a command cannot be used in a console: it would change the user or suppress replies. */
function refusalOf(args: Arguments): string | undefined {
  if (args.is(0, "auth")) return "the console runs as the dashboard's user: use Log in to change it";
  if (args.is(0, "reset")) return "RESET would log the console out: use Reconnect to reset the connection";
  if (args.is(0, "hello") && args.count > 1)
    return "the console always uses RESP3 and the dashboard's user: send HELLO without arguments";
  if (args.is(0, "client") && args.count > 2 && args.is(1, "reply") && !args.is(2, "on"))
    return "the console needs a reply to every command: use redis-cli to turn replies off";
  return undefined;
}

function commandHelp(): CommandHelp[] {
  return commands
    .filter(({ isInternal, children, arity }) => !isInternal && (children.length === 0 || arity === -1))
    .map(({ fullName, syntax, summary }) => ({
      name: fullName.replace("|", " ").toUpperCase(),
      syntax,
      summary,
    }));
}
