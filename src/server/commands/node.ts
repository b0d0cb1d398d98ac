import { testSketches } from "../../engine/structures/hyperloglog/self-test.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { syntaxError } from "./parsing.ts";

/** SHUTDOWN, TIME and PFSELFTEST. */
export const nodeHandlers: Readonly<Record<string, LocalHandler>> = {
  shutdown,
  time,
  pfselftest,
};

/** TIME: returns seconds and microseconds as in Redis, but with a resolution of 1 ms. */
function time({ out, server }: ClientContext): void {
  const now = server.clock.wallMs() + server.replica.store.settings.advancedMs;
  out.array(2);
  out.bulkText(String(Math.floor(now / 1000)));
  out.bulkText(String((now % 1000) * 1000));
}

function pfselftest({ out }: ClientContext): void {
  const problem = testSketches();
  if (problem === undefined) out.ok();
  else out.error(problem);
}

/**
 * SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT] [SAFE] [FAILOVER]: replies only if the node does not stop. A leader
 * transfers its leadership even without FAILOVER.
 */
function shutdown(connection: ClientContext, args: Arguments): void {
  const { out, server } = connection;
  const options = new Set<string>();
  for (let i = 1; i < args.count; i++) {
    options.add(shutdownOptions.find((word) => args.is(i, word)) ?? "unknown");
  }
  const { status, store, leads } = server.replica;
  const isInCluster = (status?.configuration.members.length ?? 1) > 1 || store.shard.isSharded;
  const isContradiction = options.has("abort")
    ? options.size > 1
    : options.has("save") && options.has("nosave");
  if (options.has("unknown") || isContradiction) {
    out.error(syntaxError);
  } else if (options.has("abort")) {
    out.error("ERR No shutdown in progress.");
  } else if (options.has("failover") && !isInCluster) {
    out.error("ERR SHUTDOWN FAILOVER is only supported in cluster mode.");
  } else if (options.has("safe") && !options.has("force") && isInCluster && leads) {
    out.error("ERR SHUTDOWN SAFE does not stop a leader: run `kvorum transfer` first, or omit SAFE");
  } else if (options.has("save") && !options.has("force") && server.replica.persistence === undefined) {
    out.error("ERR there is no disk to save to: SHUTDOWN NOSAVE stops without saving");
  } else {
    connection.close("whenSent");
    server.parts.requestShutdown({ saves: !options.has("nosave") });
  }
}

const shutdownOptions: readonly string[] = ["nosave", "save", "now", "force", "abort", "safe", "failover"];
