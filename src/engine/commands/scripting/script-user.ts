import { Arguments } from "../../../protocol/arguments.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { client } from "../../scripts/redis-library.ts";
import { oneShardSuffix, runsScript } from "../../scripts/route.ts";
import { topicKinds } from "../../state/scripts/subscriber-counts.ts";

/**
 * Internal commands that run a script for a user with restricted permissions. The cluster member that the
 * client is connected to adds a prefix with the user's name:
 *
 *     KVORUM AS joe EVAL script 1 key
 *
 * Users are replicated state, so all members allow and deny the same commands in the script. A member that is
 * over maxmemory uses the prefix KVORUM FULL instead, which also makes all members reject the same commands
 * with OOM. As in Redis, a script can still add data after its first write, or with allow-oom. Far above the
 * default maxmemory of a container, the prefix is KVORUM EXHAUSTED, which rolls such a script back. While leases
 * have used up their share of maxmemory, it is KVORUM NOLEASE, which rejects only LEASE GRANT.
 */
export const scriptUserCommands: EngineCommands = {
  "kvorum|as": { run: runAs, since: 7, allocates: "script", event: "none", isTransaction: true },
  "kvorum|full": { run: runAs, since: 7, allocates: "script", event: "none", isTransaction: true },
  "kvorum|exhausted": { run: runAs, since: 9, allocates: "script", event: "none", isTransaction: true },
  "kvorum|nolease": { run: runAs, since: 9, allocates: "script", event: "none", isTransaction: true },
  "kvorum|scriptgrowth": { run: limitGrowth, since: 9, allocates: "none", event: "none" },
  "kvorum|dbgrowth": { run: limitDatabases, since: 13, allocates: "none", event: "none" },
  "kvorum|subscribers": { run: setSubscribers, since: 9, allocates: "elements", event: "none" },
};

/** KVORUM SUBSCRIBERS view [kind name count ...]: updates subscriber counts, and selects them for the rest of this log entry. */
function setSubscribers({ args, state, out }: Execution): void {
  const view = state.subscribers.view(Number(args.integer(2)) & 0xff);
  state.subscribers.selected = view;
  for (let i = 3; i + 2 < args.count; i += 3) {
    const kind = topicKinds[Number(args.integer(i))];
    if (kind !== undefined) view.set(kind, args.text(i + 1), Number(args.integer(i + 2)) >>> 0);
  }
  out.ok();
}

/** KVORUM SCRIPTGROWTH soft hard [layers]: covers the following scripts and copies of this log entry, in case memory fills up before they run. */
function limitGrowth({ args, state, out }: Execution): void {
  state.growthLimit.set(
    Number(args.text(2)),
    Number(args.text(3)),
    Number(args.text(args.count > 4 ? 4 : 2)),
  );
  out.ok();
}

/** KVORUM DBGROWTH number …: the same for the limits of single databases. See `DatabaseGrowth.encode`. */
function limitDatabases({ args, state, out }: Execution): void {
  state.growthLimit.databases.set(Array.from({ length: args.count - 2 }, (_, i) => Number(args.text(i + 2))));
  out.ok();
}

function runAs(x: Execution): void {
  const { args, db, state, out } = x;
  const { inner: command, innerAt } = x.command;
  if (!runsScript(command)) {
    out.error("ERR KVORUM AS runs scripts and functions only");
    return;
  }
  inner.takeRest(args, innerAt);
  const name = args.text(2);
  client.coversOneShard = state.rules.clusterClientPorts && name.endsWith(oneShardSuffix);
  const user = client.coversOneShard ? name.slice(0, -oneShardSuffix.length) : name;
  client.user = state.users.permissionsOf(user, state.version);
  client.hasTooManyLeases = args.is(1, "nolease");
  client.isMemoryFull = !args.is(1, "as") && !client.hasTooManyLeases;
  client.isMemoryExhausted = args.is(1, "exhausted");
  try {
    x.work += x.executor.executeInside(command, inner, db, out);
  } finally {
    client.user = undefined;
    client.coversOneShard = false;
    client.isMemoryFull = false;
    client.isMemoryExhausted = false;
    client.hasTooManyLeases = false;
    inner.clear();
  }
}

const inner: Arguments = new Arguments();
