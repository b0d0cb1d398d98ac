import type { RoutedShards } from "../../server/server.ts";
import type { ShardParts, ShardTask } from "../parts.ts";
import { ClientRouter } from "./client-router.ts";
import { addDeparture } from "./departure.ts";
import { ForeignSessions } from "./foreign-sessions.ts";
import { Gate } from "./gate.ts";
import { RequestBlock } from "./jobs/request-block.ts";
import { LinkNumbering } from "./link-numbering.ts";
import { serveLinks } from "./link-port.ts";
import { Links } from "./links.ts";
import { serveMessageBarriers } from "./message-barrier.ts";
import { PublishingScripts } from "./publishing-scripts.ts";
import { Sharing } from "./sharing.ts";

/** Creates the components that route commands to shards. */
export function startRouting(
  parts: ShardParts,
): Pick<RoutedShards, "createRouting"> & { readonly tasks: ShardTask[] } {
  const gate = new Gate(parts);
  const foreignSessions = new ForeignSessions(parts);
  const numbering = new LinkNumbering(parts, gate);
  const links = new Links(parts, serveLinks(parts, { gate, foreignSessions, numbering }));
  const shared = {
    ...parts,
    gate,
    foreignSessions,
    links,
    block: new RequestBlock(),
    publishingScripts: new PublishingScripts(parts),
    sharing: new Sharing(parts, links),
  };
  addDeparture(parts, gate);
  serveMessageBarriers(parts);
  return {
    tasks: [gate, numbering, links],
    createRouting: (connection) => new ClientRouter(shared, connection),
  };
}
