import type { Mutant } from "./mutant.ts";

const recounted = "Each memory counter equals a recount from the data (sim/checkers/memory).";
const limited =
  "A database without eviction loses no key, and each limit holds within its margin (sim/run/tenant-client.ts).";

/** Leaks, wrong memory counters and wrong limits. */
export const resources: readonly Mutant[] = [
  {
    name: "closed-client-stays-counted",
    bug: "The buffers of a closed connection still count toward maxmemory-clients, and keep the connection in memory.",
    rule: "Without clients and keys, every table and counter is at its initial size or bound (sim/checkers/resources.ts).",
    foundBy: ["simulator"],
    file: "server/server.js",
    right: "this.clientMemory.release(connection);",
    wrong: "",
  },
  {
    name: "tree-nodes-not-counted",
    bug: "The elements of large collections do not count toward maxmemory, so any amount of them fits.",
    rule: recounted,
    foundBy: ["simulator"],
    file: "engine/storage/keys/keyspace.js",
    right: "this.store.residentBytes + this.nodes.residentBytes +",
    wrong: "this.store.residentBytes +",
  },
  {
    name: "dropped-reply-stays-counted",
    bug: "The memory of a reply that a session has dropped still counts toward maxmemory.",
    rule: recounted,
    foundBy: ["simulator"],
    file: "engine/state/sessions/session.js",
    right: "this.#count(session, -bytes);",
    wrong: "",
  },
  {
    name: "sessions-follow-global-policy",
    bug: "maxmemory-policy also evicts the keys of a database whose own policy is noeviction.",
    rule: limited,
    foundBy: ["simulator"],
    file: "engine/state/eviction/eviction.js",
    right: "includes(keyspace.db) ? this.policyOf(keyspace.db) : undefined",
    wrong: "this.policyOf(0)",
  },
  {
    name: "script-exceeds-database-limit",
    bug: "A script or transaction is committed although it has taken a database beyond its margin.",
    rule: limited,
    foundBy: ["simulator"],
    file: "engine/state/scripts/database-growth.js",
    right: "bytes > 0 && !this.fits(db, 0)",
    wrong: "false",
  },
];
