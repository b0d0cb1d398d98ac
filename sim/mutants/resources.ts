import type { Mutant } from "./mutant.ts";

/** Leaks, which change no reply. */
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
];
