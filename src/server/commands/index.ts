import { decodeRenames } from "../../protocol/commands/renames.ts";
import { topLevelCommands } from "../../protocol/commands/table.ts";
import { discard, multi, refuseExec, unwatch, watch } from "../connection/transactions.ts";
import type { LocalHandler } from "../context.ts";
import { aclHandlers } from "./acl.ts";
import { backupHandlers } from "./backup.ts";
import { changesHandlers } from "./changes.ts";
import { clientHandlers } from "./client/client.ts";
import { connectionHandlers, promptConnectionHandlers } from "./client/connection.ts";
import { consistencyHandlers } from "./client/consistency.ts";
import { helloHandlers } from "./client/hello.ts";
import { clusterHandlers } from "./cluster/cluster.ts";
import { kvorumHandlers } from "./cluster/kvorum.ts";
import { replicationHandlers } from "./cluster/replication.ts";
import { shardHandlers } from "./cluster/shard.ts";
import { configHandlers } from "./config/config.ts";
import { debugHandlers } from "./debug.ts";
import { writeHelp } from "./help.ts";
import { aboutHandlers } from "./info/about.ts";
import { commandHandlers } from "./info/command.ts";
import { commandLogHandlers } from "./info/command-log.ts";
import { hotKeyHandlers } from "./info/hot-keys.ts";
import { infoHandlers } from "./info/info.ts";
import { latencyHandlers } from "./info/latency.ts";
import { memoryHandlers } from "./info/memory.ts";
import { lockHandlers } from "./lock.ts";
import { migrateHandlers } from "./migrate.ts";
import { nodeHandlers } from "./node.ts";
import { persistenceHandlers } from "./persistence.ts";
import { pubsubHandlers } from "./pubsub.ts";
import { scriptHandlers } from "./scripts.ts";
import { syncHandlers } from "./sync.ts";

type LocalHandlers = Readonly<Record<string, LocalHandler>>;

/**
 * Handlers that depend only on their request and the connection's state, never on data or the node. They may
 * run while earlier replies are outstanding, so they do not stall a pipeline that mixes them with writes.
 */
export const promptHandlers: LocalHandlers = {
  multi,
  exec: refuseExec,
  discard,
  unwatch,
  ...promptConnectionHandlers,
};

/** The HELP handlers of all commands that have subcommands. */
const helpHandlers: LocalHandlers = Object.fromEntries(
  topLevelCommands
    .filter(({ children }) => children.length > 0)
    .map((command): [string, LocalHandler] => [`${command.name}|help`, ({ out }) => writeHelp(out, command)]),
);

/** The handlers of all commands that the server executes itself, by full name ("client|list"). */
export const localHandlers: LocalHandlers = {
  ...promptHandlers,
  ...helpHandlers,
  watch,
  ...connectionHandlers,
  ...aboutHandlers,
  ...aclHandlers,
  ...helloHandlers,
  ...clientHandlers,
  ...wrapped(commandHandlers),
  ...configHandlers,
  ...infoHandlers,
  ...persistenceHandlers,
  ...backupHandlers,
  ...syncHandlers,
  ...migrateHandlers,
  ...scriptHandlers,
  ...commandLogHandlers,
  ...latencyHandlers,
  ...hotKeyHandlers,
  ...memoryHandlers,
  ...debugHandlers,
  ...nodeHandlers,
  ...kvorumHandlers,
  ...replicationHandlers,
  ...clusterHandlers,
  ...shardHandlers,
  ...consistencyHandlers,
  ...changesHandlers,
  ...lockHandlers,
  ...pubsubHandlers,
};

/** Adapts the handlers of COMMAND, which need no client. */
function wrapped(handlers: typeof commandHandlers): LocalHandlers {
  return Object.fromEntries(
    Object.entries(handlers).map(([name, handler]): [string, LocalHandler] => [
      name,
      (
        {
          out,
          server: {
            settings: { renamedCommands },
          },
        },
        args,
      ) => handler(out, args, renamedCommands === "" ? undefined : decodeRenames(renamedCommands)),
    ]),
  );
}
