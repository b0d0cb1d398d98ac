import assert from "node:assert/strict";
import { test } from "node:test";
import { ReplyError } from "../../protocol/reply.ts";
import { readConsistency } from "../options/consistency.ts";
import { handshake } from "./handshake.ts";

test("leased reads become linearizable on a release without leases", async () => {
  const sent: string[] = [];
  await handshake(
    async (words) => {
      sent.push(words.join(" "));
      return words.includes("lease") ? new ReplyError("ERR syntax error") : "OK";
    },
    readConsistency({ consistency: "lease" }),
  );
  assert.deepEqual(sent, ["HELLO 3", "CONSISTENCY READ lease", "CONSISTENCY READ linearizable"]);
});
