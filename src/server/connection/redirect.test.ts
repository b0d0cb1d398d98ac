import assert from "node:assert/strict";
import { test } from "node:test";
import type { ServerContext } from "../context.ts";
import type { ClientState } from "./client-state.ts";
import { isSentToLeader } from "./redirect.ts";

test("a follower redirects on the port for cluster clients, and elsewhere only if it is configured to", () => {
  const isSent = (facts: string): boolean => {
    const is = (fact: string): boolean => facts.split(" ").includes(fact);
    const server = {
      settings: { redirect: is("moved") ? "moved" : "forward" },
      replica: { leads: is("leads") },
      clusterClients: { redirectsAll: is("redirectsAll") },
    };
    const port = { isForClusterClients: is("clusterPort"), neverRedirects: is("plainPort") };
    const state = { port, watched: { size: Number(is("watches")) }, ignoresRedirects: is("ignores") };
    return isSentToLeader(server as ServerContext, state as ClientState);
  };
  const sent = ["clusterPort", "clusterPort ignores", "moved", "redirectsAll"];
  const served = ["", "clusterPort leads", "clusterPort watches", "moved plainPort", "moved ignores"];
  assert.deepEqual([...sent, ...served].filter(isSent), sent);
});
