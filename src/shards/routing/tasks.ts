import type { ShardParts, ShardTask } from "../parts.ts";
import { ClientRouter } from "./client-router.ts";
import { Gate } from "./gate.ts";
import { Guests } from "./guests.ts";
import { serveLinks } from "./link-port.ts";
import { Links } from "./links.ts";

/** Creates the components that route commands to shards. */
export function routingTasks(parts: ShardParts): ShardTask[] {
  const gate = new Gate(parts);
  const guests = new Guests(parts);
  const links = new Links(parts, serveLinks(parts, gate, guests));
  const shared = { ...parts, gate, guests, links };
  parts.server.createRouting = (connection) => new ClientRouter(shared, connection);
  return [gate, guests, links];
}
