import type { Mutant } from "./mutant.ts";

const recounted = "Each memory counter equals a recount from the data (sim/checkers/memory).";

/** Leaks and wrong memory counters, which change no reply. */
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
];
