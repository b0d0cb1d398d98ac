import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerMessage } from "../../peers/message.ts";
import type { Ready } from "../../raft/ready.ts";
import { noRound } from "../members/replica-acks.ts";
import { isReplication, isRoutine, needsTicks } from "./message-kinds.ts";

const raft = (type: string) => ({ type: "consensus", message: { type } }) as PeerMessage;
const peer = (type: string, round?: number) => ({ type, round }) as PeerMessage;

test("Raft output is routine only if it has nothing but heartbeats", () => {
  const idle = { messages: [{ type: "heartbeat" }], loads: [], reads: [], failedReads: [] };
  const isRoutineWith = (more: object) => isRoutine({ ...idle, ...more } as unknown as Ready);
  assert.equal(isRoutineWith({}), true);
  for (const work of [
    { write: {} },
    { status: {} },
    { loads: [{}] },
    { failedReads: [1] },
    { loads: [{}], reads: [{}] },
    { messages: [{ type: "heartbeat" }, { type: "appendEntries" }] },
  ])
    assert.equal(isRoutineWith(work), false, JSON.stringify(work));
});

test("the messages of reads and writes need no ticks", () => {
  for (const message of [raft("appendEntries"), raft("readIndex"), peer("forward"), peer("logEnd", noRound)])
    assert.equal(needsTicks(message), false, JSON.stringify(message));
  for (const message of [raft("installSnapshot"), peer("snapshotPiece"), peer("logEnd", noRound + 1)])
    assert.equal(needsTicks(message), true, JSON.stringify(message));
});

test("entries, their acknowledgments and forwarded writes are replication", () => {
  const replication = [raft("appendEntries"), raft("appendReply"), peer("forward")];
  const others = [raft("heartbeat"), raft("readIndex"), peer("applied")];
  assert.deepEqual([...replication, ...others].filter(isReplication), replication);
});
