import { limits } from "../base/limits.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import { redact } from "../settings/secret-arguments.ts";
import type { ClientState } from "./connection/client-state.ts";
import type { ClientContext } from "./context.ts";

/** The clients that have sent MONITOR. They receive the non-admin commands that this node's clients run. */
export class Monitors {
  readonly #clients = new Set<ClientContext>();

  /** Whether any client is monitoring. */
  get isActive(): boolean {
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

  /** Sends a command of a client or a script to all monitors. Admin commands are omitted, as in Redis. */
  show(
    { flags }: Command,
    args: Arguments,
    {
      db,
      remoteAddress,
      socketPath,
    }: Pick<ClientState, "db" | "remoteAddress"> & { readonly socketPath?: string | undefined },
    wallMs: number,
  ): void {
    if (flags.includes("admin")) return;
    const source = socketPath === undefined ? remoteAddress : `unix:${socketPath}`;
    const line = `${(wallMs / 1000).toFixed(6)} [${db} ${source}] ${formatArguments(args)}`;
    for (const client of this.#clients) client.sendMonitorLine(line);
  }
}

/** Formats the arguments in quotes. A long command is truncated, with a note on how much is missing. */
function formatArguments(args: Arguments): string {
  const words: string[] = [];
  let remainingBytes = limits.monitorLineBytes;
  for (let i = 0; i < args.count && remainingBytes > 0; i++) {
    const length = args.lengthOf(i);
    const start = args.start[i]!;
    const shown = args.bytes.toString("latin1", start, start + Math.min(length, remainingBytes));
    const more = length > remainingBytes ? `... (${length - remainingBytes} more bytes)` : "";
    words.push(shown + more);
    remainingBytes -= length;
  }
  const formatted = redact(words).map(quoted);
  if (words.length < args.count) formatted.push(`"... (${args.count - words.length} more arguments)"`);
  return formatted.join(" ");
}

/** Quotes latin1 text as Redis does, with escapes such as \n and \x00. */
function quoted(text: string): string {
  return `"${text.replace(/["\\]|[^ -~]/g, (character) => escapes[character] ?? hex(character))}"`;
}

function hex(character: string): string {
  return `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`;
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
