import { stallTexts } from "../../server/cluster/readiness.ts";
import { topologyOf } from "../../server/cluster/topology.ts";
import type { ServerContext } from "../../server/context.ts";
import type { Method } from "../calls/call.ts";
import type { Client } from "../calls/client.ts";
import { codes, EtcdError } from "../calls/status.ts";
import { memberIdOf } from "../identity.ts";
import type { Draft } from "../messages/schema.ts";
import { etcdVersion } from "../version.ts";
import { type Changing, changesOf } from "./cluster.ts";
import { Hasher } from "./hash.ts";
import { BackupSender, sendSnapshot } from "./snapshot.ts";
import { forAllUsers, unary } from "./unary.ts";

/**
 * The Maintenance service: status, alarms, hashes and snapshots. Unlike in etcd, free space is reclaimed and
 * alarms are cleared automatically.
 */
export function maintenanceService(
  host: Changing & { readonly ownClient: Client },
  server: ServerContext,
): Readonly<Record<string, Method>> {
  const { replica, clock } = server;
  const hasher = new Hasher(host.ownClient, clock);
  const snapshots = new BackupSender(host.answers, clock);
  return {
    Alarm: unary(host, "AlarmRequest", "AlarmResponse", async ({ action }) => {
      if (action === activate) throw manualAlarmUnsupported;
      return { revision: host.revision, response: { alarms: alarmsOf(server) } };
    }),
    Status: forAllUsers(host, "Nothing", "StatusResponse", async () => ({
      revision: host.revision,
      response: statusOf(server),
    })),
    // Freed space is reused immediately, so there is nothing to do.
    Defragment: unary(host, "Nothing", "HeaderOnly", async () => ({ revision: host.revision, response: {} })),
    Hash: unary(host, "Nothing", "HashResponse", async () => {
      const { hash } = await hasher.hash(0);
      return { revision: host.revision, response: { hash } };
    }),
    HashKV: unary(host, "HashKVRequest", "HashKVResponse", async (request) => {
      if (Number(request.revision) > host.revision) throw future;
      const { hash, revision } = await hasher.hash(Number(request.revision));
      return { revision: host.revision, response: { hash, hash_revision: BigInt(revision) } };
    }),
    MoveLeader: unary(host, "MoveLeaderRequest", "HeaderOnly", async ({ targetID }) => {
      const target = topologyOf(server)?.members.find((each) => memberIdOf(each) === targetID);
      if (target?.isVoter !== true) throw badTransferee;
      await changesOf(host).transferLeadership(target.id);
      return { revision: host.revision, response: {} };
    }),
    Downgrade: unary(host, "DowngradeRequest", "DowngradeResponse", async () => {
      throw new EtcdError(
        codes.unimplemented,
        "etcdserver: kvorum has no downgrades: see docs/operations/cluster.md",
      );
    }),
    Snapshot: {
      request: "Nothing",
      response: "SnapshotResponse",
      streamsResponses: true,
      answer: (call) => sendSnapshot(snapshots, call, replica, etcdVersion),
    },
  };
}

function statusOf(server: ServerContext): Draft<"StatusResponse"> {
  const { store, status, availability, stall, appliedIndex } = server.replica;
  const { bytes, usedBytes } = server.budget.etcdSize;
  const topology = topologyOf(server);
  const applied = BigInt(appliedIndex ?? store.revision);
  const problem = availability.growthError ?? (stall && stallTexts[stall.cause].reason);
  return {
    version: etcdVersion,
    dbSize: BigInt(bytes),
    dbSizeInUse: BigInt(usedBytes),
    leader: topology?.leader === undefined ? 0n : memberIdOf(topology.leader),
    raftIndex: status === undefined ? applied : BigInt(status.commitIndex),
    raftTerm: BigInt(topology?.term ?? 0),
    raftAppliedIndex: applied,
    errors: problem === undefined ? [] : [problem],
    isLearner: topology?.self.isVoter === false,
  };
}

/**
 * Returns this member's alarms: NOSPACE for a full store, and CORRUPT if its data differs from other
 * members'. Each alarm clears automatically when its cause is gone.
 */
function alarmsOf(server: ServerContext): Draft<"AlarmMember">[] {
  const { unavailability, persistence, store } = server.replica;
  const self = topologyOf(server)?.self;
  if (self === undefined) return [];
  const alarms = store.isFull || isOverLimit(server) || unavailability?.growth !== undefined ? [noSpace] : [];
  if ((persistence?.stateCheck.alarm ?? "none") !== "none") alarms.push(corrupt);
  return alarms.map((alarm) => ({ memberID: memberIdOf(self), alarm }));
}

/** Whether a memory limit that applies to etcd clients has been reached. */
function isOverLimit({ replica, memory, budget }: ServerContext): boolean {
  const { etcdDatabase } = replica.store;
  if (memory.of(etcdDatabase)?.isReached()) return true;
  return etcdDatabase === 0 ? memory.total.isReached() : budget.refusesEtcdPuts();
}

const noSpace = 1;
const corrupt = 2;
const activate = 1;
const manualAlarmUnsupported = new EtcdError(
  codes.unimplemented,
  "etcdserver: kvorum raises alarms only by itself: see docs/guides/etcd.md",
);
const future = new EtcdError(codes.outOfRange, "etcdserver: mvcc: required revision is a future revision");
const badTransferee = new EtcdError(codes.failedPrecondition, "etcdserver: bad leader transferee");
