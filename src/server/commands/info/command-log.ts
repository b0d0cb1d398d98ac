import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { wrongSubcommand } from "../../connection/request-errors.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import type { CommandLog, CommandLogEntry } from "../../stats/command-log.ts";

/** COMMANDLOG shows the latest slow commands, large requests or large replies. SLOWLOG shows the slow ones. */
export const commandLogHandlers: Readonly<Record<string, LocalHandler>> = {
  "commandlog|get": (client, args) => get(client.out, args.integer(2), logAt(client, args, 3)),
  "commandlog|len": (client, args) => length(client.out, logAt(client, args, 2)),
  "commandlog|reset": (client, args) => reset(client.out, logAt(client, args, 2)),
  "slowlog|get": ({ out, server }, args) => {
    if (args.count > 3) out.error(wrongSubcommand("slowlog", args));
    else get(out, args.count === 3 ? args.integer(2) : defaultCount, server.commandLogs.slow);
  },
  "slowlog|len": ({ out, server }) => length(out, server.commandLogs.slow),
  "slowlog|reset": ({ out, server }) => reset(out, server.commandLogs.slow),
};

/** Number of entries that SLOWLOG GET shows by default. */
const defaultCount = 10;
const unknownType = "ERR type should be one of the following: slow, large-request, large-reply";

/** Returns the log that an argument names, or undefined if there is no such type. */
function logAt({ server }: ClientContext, args: Arguments, index: number): CommandLog | undefined {
  return Object.entries(server.commandLogs).find(([type]) => args.is(index, type))?.[1];
}

function get(out: ReplyWriter, count: number | bigint | undefined, log: CommandLog | undefined): void {
  if (count === undefined || count < -1) out.error("ERR count should be greater than or equal to -1");
  else if (log === undefined) out.error(unknownType);
  else {
    const entries = log.latest(count === -1 ? log.length : Number(count));
    out.array(entries.length);
    for (const entry of entries) writeEntry(out, entry);
  }
}

function writeEntry(out: ReplyWriter, entry: CommandLogEntry): void {
  out.array(6);
  out.integer(entry.id);
  out.integer(Math.floor(entry.wallMs / 1000));
  out.integer(entry.value);
  out.array(entry.words.length);
  for (const word of entry.words) out.bulkText(word);
  out.bulkText(entry.remoteAddress);
  out.bulkText(entry.clientName);
}

function length(out: ReplyWriter, log: CommandLog | undefined): void {
  if (log === undefined) out.error(unknownType);
  else out.integer(log.length);
}

function reset(out: ReplyWriter, log: CommandLog | undefined): void {
  log?.reset();
  if (log === undefined) out.error(unknownType);
  else out.ok();
}
