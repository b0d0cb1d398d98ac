import assert from "node:assert/strict";
import { memoryRowPrefix } from "../../../src/engine/state/stored-settings.ts";
import { introducedIn } from "../../../src/engine/version.ts";
import { EngineClient } from "./harness.ts";

/** Stores the container and heap limits of the member `id`. */
export function report(client: EngineClient, id: string, row: string): void {
  assert.equal(client.run("KVORUM", "SETTINGS", "ALWAYS", 0, memoryRowPrefix + id, row), "OK");
}

/** Returns a client of an engine whose only member has a container of 256 MiB. */
export function smallClient(version: number = introducedIn.memoryBudgets): EngineClient {
  const client = new EngineClient();
  client.engine.raiseVersion(version);
  report(client, "n1", `${256 * 2 ** 20} Infinity`);
  return client;
}
