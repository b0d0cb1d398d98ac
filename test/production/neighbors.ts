import assert from "node:assert/strict";
import { kvClient, type Use } from "./uses.ts";

export const tenantDatabase = 4;

const page = "x".repeat(20_000);

/** Applications that write without bounds, at every member. */
export const neighbors: Readonly<Record<string, Use>> = {
  burst: writerOf(0, (error) => assert.ifError(error)),
  tenant: writerOf(tenantDatabase, ({ message }) =>
    assert.match(message, /database 4 would exceed its limit/),
  ),
};

function writerOf(database: number, checkError: (error: Error) => void): Use {
  return {
    database,
    rules: "+@all -@dangerous ~*",
    async open(access) {
      const clients = [0, 1, 2].map((n) => kvClient(access, n));
      const workers = clients.map((client, n) => async (round: number) => {
        await Promise.all([0, 1, 2, 3].map((i) => client.set(`${n}:${round}:${i}`, page).catch(checkError)));
      });
      return { workers, close: () => clients.map((client) => client.destroy()) };
    },
  };
}
