import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { LATER } from "../../src/replica/contract.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

for (const steps of ["execute execute answer", "execute answer execute answer"])
  test(`a replica that does "${steps}" for one command closes only that connection`, async (context) => {
    await using live = await LiveServer.start();
    const { replica, logger } = live.server;
    const logged = context.mock.method(logger, "error");
    const submit = replica.submit.bind(replica);
    replica.submit = (request) => {
      if (request.command.name !== "get") return submit(request);
      const kept = { ...request, args: request.args.copy() };
      setImmediate(() => {
        for (const step of steps.split(" ")) step === "execute" ? submit(kept) : kept.origin.answered();
      });
      return LATER;
    };
    using client = await RawClient.connect(live.port);
    client.send(encodeRequest(["GET", "a"]));
    assert.deepEqual((await client.rest()).replies, []);
    assert.equal(logged.mock.callCount(), 1);
    assert.match(logged.mock.calls[0]!.arguments[0], /answered twice \(last command: get\)/);
    using other = await RawClient.connect(live.port);
    assert.equal(await other.call("INCR", "a"), 1);
  });
