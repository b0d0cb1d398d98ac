import assert from "node:assert/strict";
import { test } from "node:test";
import { ConnectionError } from "../client/errors.ts";
import { noServer } from "./connection-errors.ts";

test("the advice for an unreachable server depends on the reason", () => {
  for (const [reason, advice] of [
    ["self-signed certificate", /; specify the CA certificate/],
    ["certificate has expired", /; replace the expired certificate/],
    ["the host name of db:1 was not found", /; specify another address/],
    ["nothing listens on 127.0.0.1:1", /; if the node has stopped/],
  ] as const)
    assert.match(noServer([new ConnectionError("UNREACHABLE", reason)]).message, advice);
});
