import assert from "node:assert/strict";
import { test } from "node:test";
import { makeServer } from "../../../test/support/server/make-server.ts";
import { TurnClock } from "../../../test/support/server/turn-clock.ts";
import { Engine } from "../../engine/engine.ts";
import { silentLogger } from "../../platform/logger.ts";
import type { Net } from "../../platform/net/net.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { call, encodeCall } from "../../replica/caller.ts";
import { LATER, type Request } from "../../replica/contract.ts";
import { HOLD, Hold } from "../../replica/hold.ts";
import { MemoryReplica } from "../../replica/memory.ts";
import { ADMIT, type Decision } from "../admission.ts";
import { EtcdDatabase } from "./etcd-database.ts";

/** A member with `--etcd-database 15`, whose proposals wait until the test ends them. */
function startMember() {
  const clock = new TurnClock();
  const engine = new Engine([1, 2]);
  const replica = new MemoryReplica(engine, clock);
  const apply = replica.submit.bind(replica);
  const proposals: Request[] = [];
  replica.submit = (request) => {
    proposals.push(request);
    return LATER;
  };
  const { admission, etcdDatabase } = makeServer({ replica, clock, net: {} as Net }, { etcdDatabase: 15 });
  /** Returns the decisions about a command: the first one, and one for each time that it is released. */
  const send = (...words: readonly string[]): Decision[] => {
    const args = encodeCall(words);
    const decisions: Decision[] = [];
    const decide = (): void => void decisions.push(admission.decide(client, commandOf(args), args));
    const client = { hold: new Hold(decide), isGone: false, isWaiting: false };
    decide();
    return decisions;
  };
  const endProposal = (error?: string): void => {
    const proposal = proposals.shift()!;
    if (error === undefined) apply(proposal);
    else proposal.origin.out.error(error);
    proposal.origin.answered();
    clock.run(() => false);
    etcdDatabase.tick();
  };
  return { engine, etcdDatabase, proposals, send, endProposal };
}

test("etcd requests wait until the cluster has selected its database, or fail with the proposal", () => {
  const { engine, proposals, send, endProposal } = startMember();
  assert.deepEqual(send("SET", "k", "v"), [ADMIT]);
  const failed = send("ETCD", "PUT", "");
  endProposal("CLUSTERDOWN no majority");
  assert.deepEqual(failed, [HOLD, "CLUSTERDOWN no majority"]);
  const admitted = send("ETCD", "PUT", "");
  endProposal();
  assert.deepEqual([admitted, engine.etcdDatabase, proposals.length], [[HOLD, ADMIT], 15, 0]);
});

test("the member whose flag reserves a database with keys logs their number", async () => {
  const clock = new TurnClock();
  const replica = new MemoryReplica(new Engine([1, 2]), clock);
  await call(replica, ["MSET", "a", 1, "b", 2], { db: 15 });
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
  for (let start = 0; start < 2; start++) new EtcdDatabase({ replica, clock, logger, configured: 15 }).tick();
  assert.equal(errors.length, 1);
  assert.match(errors[0]!, /reserved database 15, which already has keys \(2\)/);
});
