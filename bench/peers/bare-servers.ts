import { join } from "node:path";
import type { StoreName } from "./bare/store.ts";
import type { ClusterKind } from "./cluster.ts";
import { kvorumVoters } from "./kvorum-cluster.ts";
import { type Server, startServer } from "./server.ts";

const program = join(import.meta.dirname, "bare/main.js");

/** Starts one bare server in memory. */
export function startBare(store: StoreName): Promise<Server> {
  return startServer("bare Node.js", [process.execPath, program, store, "PORT"], undefined);
}

/** Three bare servers. The first one leads. */
export function bareMembers(store: StoreName): ClusterKind {
  return {
    ...kvorumVoters,
    name: "bare Node.js",
    command: ({ port, etcdPort, folder, peerPort }, specs) =>
      [process.execPath, program, store, port, etcdPort, folder, peerPort, specs[0]!.peerPort].map(String),
  };
}
