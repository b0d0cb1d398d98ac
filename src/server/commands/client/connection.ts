import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { databaseAt } from "../parsing.ts";
import { resetConsistency } from "./consistency.ts";
import { endTracking } from "./tracking.ts";

/** QUIT, RESET and MONITOR, which wait until the commands before them are answered. */
export const connectionHandlers: Readonly<Record<string, LocalHandler>> = { quit, reset, monitor };

/** PING, ECHO and SELECT, which may run while replies to earlier commands are outstanding. */
export const promptConnectionHandlers: Readonly<Record<string, LocalHandler>> = { ping, echo, select };

function ping({ out, state }: ClientContext, args: Arguments): void {
  if (args.count <= 2 && out.protocol === 2 && state.isSubscribed) {
    // Subscribed RESP2 clients expect only arrays.
    out.array(2);
    out.bulkText("pong");
    out.bulkText(args.count === 1 ? "" : args.text(1));
  } else if (args.count === 1) out.simple("PONG");
  else if (args.count === 2) out.bulk(args.bytes, args.start[1]!, args.end[1]!);
  else out.error("ERR wrong number of arguments for 'ping' command");
}

function echo({ out }: ClientContext, args: Arguments): void {
  out.bulk(args.bytes, args.start[1]!, args.end[1]!);
}

function select({ out, state, server }: ClientContext, args: Arguments): void {
  const database = databaseAt(args, 1, server.engineSettings.databases);
  if (typeof database === "string") {
    out.error(database);
    return;
  }
  state.db = database;
  out.ok();
}

function quit(connection: ClientContext): void {
  connection.out.ok();
  connection.close("whenSent");
}

/** MONITOR: streams the commands that this node executes. */
function monitor(connection: ClientContext): void {
  const { out, server, mayAnswerLater } = connection;
  if (!mayAnswerLater) out.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  else {
    server.monitors.add(connection);
    out.ok();
  }
}

/** RESET: restores the state of a new connection. The library name and NO-EVICT are kept, as in Redis. */
function reset(connection: ClientContext): void {
  const { out, state, server } = connection;
  resetConsistency(connection);
  state.transaction = undefined;
  state.watched.clear();
  state.subscriptions?.clear();
  state.endKeyWatches();
  endTracking(connection);
  server.monitors.remove(connection);
  state.db = 0;
  state.noTouch = false;
  state.isClusterAware = false;
  state.followsTopology = false;
  state.name = "";
  server.access.assignInitialUser(state);
  // A CLIENT REPLY SKIP right before RESET still suppresses the reply to RESET.
  if (state.replyMode !== "skipping") {
    state.replyMode = "on";
    out.muted = false;
  }
  out.protocol = 2;
  out.simple("RESET");
}
