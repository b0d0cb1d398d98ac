import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReceivedReply } from "../peers/requests.ts";
import { systemClock, yieldToEventLoop } from "../platform/clock.ts";
import { silentLogger } from "../platform/logger.ts";
import { systemRandom } from "../platform/random.ts";
import { bootstrap, ClusterExistsError } from "./bootstrap.ts";

test("a new member finds the cluster without waiting for a member that never answers", async () => {
  const listed = new Map(["n1", "n2", "n3", "n4"].map((id) => [id, { host: id, port: 16379 }]));
  const found = bootstrap({
    id: "n4",
    incarnation: "new",
    addresses: () => assert.fail("only the member with the lowest ID creates the list"),
    listed,
    async ask({ host }) {
      if (host === "n1") return new Promise(() => {});
      if (host === "n2") throw new Error("nothing listens there");
      await yieldToEventLoop(systemClock);
      return { from: { id: host, cluster: "c" }, answer: { founders: [] } } as unknown as ReceivedReply;
    },
    clock: systemClock,
    random: systemRandom,
    logger: silentLogger,
    isWanted: () => true,
  });
  await assert.rejects(found, (error) => error instanceof ClusterExistsError && error.address.host === "n3");
});
