import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Cluster } from "../support/cluster.ts";
import { subnets } from "../support/subnet.ts";

const ids = ["n1", "n2", "n3"];
const counting = `#!lua name=shelf
  redis.register_function("count", function() return redis.call("incr", "n") end)`;
const looking = `#!lua name=shelf
  redis.register_function{ function_name = "count", callback = function() return 0 end, flags = { "no-writes" } }`;

test(
  "a function that is called right after its FUNCTION LOAD writes on all members, or on none",
  subnets,
  async () => {
    await using cluster = await Cluster.start(...ids);
    using client = await cluster.client("n2");
    const loadAndCall = async (): Promise<unknown> => {
      const load = encodeRequest(["FUNCTION", "LOAD", "REPLACE", counting]);
      client.send(Buffer.concat([load, encodeRequest(["FCALL", "count", "0"])]));
      return (await client.replies(2))[1];
    };
    assert.equal(await loadAndCall(), 1);
    await client.call("FUNCTION", "LOAD", "REPLACE", looking);
    assert.match(String(await loadAndCall()), /^-TRYAGAIN the function was just replaced/);
    assert.equal(await client.call("FCALL", "count", "0"), 2);
    for (const id of ids) assert.equal(await cluster.call(id, "GET", "n"), "2");
  },
);
