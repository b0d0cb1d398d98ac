import { limits } from "../base/limits.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/row.ts";
import type { ClientState } from "./connection/client-state.ts";
import type { ClientContext } from "./context.ts";
import { isSecret } from "./stats/slowlog.ts";

/** Clients that have sent MONITOR: they are shown each command that this node carries out for its clients. */
export class Monitors {
  readonly #clients = new Set<ClientContext>();

  /** Whether somebody watches. */
  get areThere(): boolean {
    return this.#clients.size > 0;
  }

  add(client: ClientContext): void {
    this.#clients.add(client);
    client.state.isMonitor = true;
  }

  remove(client: ClientContext): void {
    this.#clients.delete(client);
    client.state.isMonitor = false;
  }

  /** Shows a command of a client or of a script. Those of administrators stay hidden, as in Redis. */
  show(
    { flags, secret }: Command,
    args: Arguments,
    { db, remoteAddress }: Pick<ClientState, "db" | "remoteAddress">,
    wallMs: number,
  ): void {
    if (flags.includes("admin")) return;
    const line = `${(wallMs / 1000).toFixed(6)} [${db} ${remoteAddress}] ${wordsOf(args, secret)}`;
    for (const client of this.#clients) client.tell(line);
  }
}

/** The words of a command in quotes. Of a long command the end is missing, and the last word says how much. */
function wordsOf(args: Arguments, secret: Command["secret"]): string {
  const words: string[] = [];
  let room = limits.monitorLineBytes;
  for (let i = 0; i < args.count; i++) {
    if (room <= 0) {
      words.push(`"... (${args.count - i} more arguments)"`);
      break;
    }
    const length = args.lengthOf(i);
    const start = args.start[i]!;
    const shown = args.bytes.toString("latin1", start, start + Math.min(length, room));
    const more = length > room ? `... (${length - room} more bytes)` : "";
    words.push(isSecret(args, i, secret) ? '"(redacted)"' : quoted(shown + more));
    room -= length;
  }
  return words.join(" ");
}

/** Text of latin1 as Redis quotes it: with \n, \x00 and the like. */
function quoted(text: string): string {
  return `"${text.replace(/["\\]|[^ -~]/g, (sign) => escapes[sign] ?? hex(sign))}"`;
}

function hex(sign: string): string {
  return `\\x${sign.charCodeAt(0).toString(16).padStart(2, "0")}`;
}

const escapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\x07": "\\a",
  "\b": "\\b",
};
