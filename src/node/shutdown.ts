import { limits } from "../base/limits.ts";
import { stayAwake } from "../platform/awake.ts";
import { withTimeout } from "../platform/retry.ts";
import type { Server } from "../server/server.ts";
import type { ShardService } from "../shards/service.ts";
import type { LogArchiver } from "./backups/log-archiver.ts";
import type { ScheduledBackups } from "./backups/scheduled-backups.ts";
import type { HealthMonitor } from "./health/monitor.ts";
import type { NodePorts } from "./ports.ts";
import type { Ending, Storage } from "./storage.ts";
import type { NodeTls } from "./tls.ts";

/** Everything that a node must close. */
export interface NodeParts {
  readonly tls: NodeTls | undefined;
  readonly health: HealthMonitor;
  readonly storage: Storage;
  readonly backups: ScheduledBackups | undefined;
  readonly archiver: LogArchiver | undefined;
  readonly server: Server;
  readonly shards: ShardService | undefined;
  readonly ports: NodePorts;
}

/** Stops a running node. With `saves`, it writes a snapshot. `ending` is undefined for a requested shutdown. */
export async function shutDown(parts: NodeParts, saves: boolean, ending: Ending | undefined): Promise<void> {
  const { health, storage, archiver, server, shards, ports } = parts;
  // Keep the process alive: shutdown can wait for a timeout after all sockets have closed, and Node.js
  // would then exit with code 13 (unsettled top-level await).
  const awake = stayAwake();
  try {
    server.shutdown.begin();
    ports.beginShutdown();
    if (ending === undefined) {
      // The other members must know before the client port closes, because `kvorum status` then relies on them.
      const announced = withTimeout(server.clock, limits.shutdownNoticeMsMax, health.announceShutdown());
      await archiver?.beginShutdown();
      await storage.handOver();
      await shards?.requests.askOwn("depart", {});
      await announced;
    } else health.close();
    if (ending?.removal !== undefined) {
      // A removed member receives no more entries, so its pending commands could only time out.
      for (const client of server.clients.values()) if (client.mayWait) client.close("now");
      storage.abort();
    }
    await closeParts(parts, { saves, archives: ending === undefined || ending.removal !== undefined });
  } finally {
    awake.cancel();
  }
}

/** Closes a node, after a shutdown or a failed startup. With `archives`, it first archives the rest of its log. */
export async function closeParts(
  { tls, health, storage, backups, archiver, server, shards, ports }: NodeParts,
  { saves, archives }: { readonly saves: boolean; readonly archives: boolean },
): Promise<void> {
  server.pause.end();
  await Promise.all([
    ports.drain(),
    backups && withTimeout(server.clock, limits.shutdownMsMax, backups.close()),
  ]);
  await server.close();
  shards?.close();
  await archiver?.close(archives);
  health.close();
  await storage.close(saves);
  await ports.close();
  tls?.close();
}
