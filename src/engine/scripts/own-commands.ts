import { spend } from "../../lua/budget.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keySlot } from "../../protocol/key-slot.ts";
import { requestWork } from "../executor/work.ts";
import { redisVersion, rulesAt } from "../version.ts";
import { publish, pubsubQueries } from "./pubsub-commands.ts";
import type { ScriptClient } from "./script-client.ts";

/**
 * Handlers by full command name for connection-level commands, which the engine executes when a script calls
 * them. Their replies depend only on the log, so they are the same on every member.
 */
const handlers: ReadonlyMap<string, (client: ScriptClient) => void> = new Map<
  string,
  (client: ScriptClient) => void
>([
  ["ping", ping],
  ["echo", ({ out, args }) => out.bulk(args.bytes, args.start[1]!, args.end[1]!)],
  ["select", select],
  ["time", time],
  ["info", info],
  ["wait", (client) => wait(client, 1)],
  ["waitaof", (client) => wait(client, 2)],
  ...pubsubQueries,
  ["cluster|keyslot", ({ out, args }) => out.integer(keySlot(args.bytes, args.start[2]!, args.end[2]!))],
]);

export function isOwn({ fullName, publishes, route }: Command, engineVersion: number): boolean {
  if (route !== "local") return false;
  if (fullName === "info") return rulesAt(engineVersion).infoInScripts;
  if (fullName === "wait" || fullName === "waitaof") return rulesAt(engineVersion).redis8Replies;
  if (pubsubQueries.has(fullName)) return rulesAt(engineVersion).subscribersInScripts;
  return publishes !== undefined || handlers.has(fullName);
}

export function answerOwn(client: ScriptClient, command: Command): void {
  spend(requestWork(command, client.args));
  if (command.publishes === undefined) handlers.get(command.fullName)!(client);
  else publish(client, command.publishes);
}

function ping({ out, args }: ScriptClient): void {
  if (args.count === 1) out.simple("PONG");
  else out.bulk(args.bytes, args.start[1]!, args.end[1]!);
}

/**
 * Implements WAIT and WAITAOF, which do not block in a script. Their `counts` numbers are 0, because members know of
 * different acknowledgements.
 */
function wait({ out, args }: ScriptClient, counts: 1 | 2): void {
  const timeout = args.integer(counts + 1);
  if (args.integer(1) === undefined || args.integer(counts) === undefined)
    out.error("ERR value is not an integer or out of range");
  else if (timeout === undefined) out.error("ERR timeout is not an integer or out of range");
  else if (timeout < 0) out.error("ERR timeout is negative");
  else {
    if (counts > 1) out.array(counts);
    for (let i = 0; i < counts; i++) out.integer(0);
  }
}

/** Implements SELECT for the rest of the script. The calling client's database is not affected. */
function select(client: ScriptClient): void {
  const { args, out } = client;
  const db = args.integer(1);
  if (db === undefined) out.error("ERR value is not an integer or out of range");
  else if (db < 0 || db >= client.state.settings.databases) out.error("ERR DB index is out of range");
  else {
    client.db = Number(db);
    out.ok();
  }
}

/** Implements TIME. The clock is frozen while a script runs. */
function time({ state, out }: ScriptClient): void {
  const now = Math.floor((state.estimate + state.wallAheadMs) * 1_000);
  out.array(2);
  out.bulkText(String(Math.floor(now / 1_000_000)));
  out.bulkText(String(now % 1_000_000));
}

/** Implements INFO with the fields of the Server section that are the same on every member. */
function info({ out, args }: ScriptClient): void {
  const hasServer = (index: number): boolean => sectionsWithServer.some((name) => args.is(index, name));
  let isWanted = args.count === 1;
  for (let i = 1; i < args.count && !isWanted; i++) isWanted = hasServer(i);
  if (isWanted) out.verbatim("txt", `# Server\r\nredis_version:${redisVersion}\r\narch_bits:64\r\n`);
  else out.error("ERR scripts can read only the server section of INFO: the others differ between members");
}

const sectionsWithServer: readonly string[] = ["server", "default", "all", "everything"];
