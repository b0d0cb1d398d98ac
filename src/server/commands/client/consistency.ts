import type { Int64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { majorityOf } from "../../../raft/quorum.ts";
import { redisTopologyOf, topologyOf } from "../../cluster/topology.ts";
import type { ClientContext, LocalHandler, ServerContext } from "../../context.ts";
import { requiringCluster } from "../cluster/cluster.ts";
import { notAnInteger, syntaxError, timeoutProblem } from "../parsing.ts";

/** CONSISTENCY, READONLY and READWRITE: set how consistent the reads and writes of a connection are. */
export const consistencyHandlers: Readonly<Record<string, LocalHandler>> = {
  readonly: unlessStandalone(({ out, request, state }) => {
    state.isReadonly = true;
    state.hasOwnReadMode = true;
    request.readMode = "stale";
    request.readLagMs = 0;
    out.ok();
  }),
  readwrite: unlessStandalone((connection) => {
    resetReads(connection);
    connection.out.ok();
  }),
  "consistency|await": awaitRevision,
  "consistency|read": read,
  "consistency|write": write,
  "consistency|show": show,
};

/** Like `requiringCluster`, but also executes the handler while the node is starting and does not know its members. */
function unlessStandalone(handler: LocalHandler): LocalHandler {
  const checked = requiringCluster((client, _topology, args, command) => handler(client, args, command));
  return (client, args, command) =>
    (redisTopologyOf(client.server) === undefined ? handler : checked)(client, args, command);
}

/** Sets read mode and quorums to those of a new connection. */
export function resetConsistency(connection: ClientContext): void {
  resetReads(connection);
  connection.request.writeQuorum = 0;
}

function resetReads({ request, server, state }: ClientContext): void {
  state.isReadonly = false;
  state.hasOwnReadMode = false;
  request.readMode = server.settings.readMode;
  request.readQuorum = server.settings.readQuorum;
  request.readLagMs = 0;
}

/** CONSISTENCY READ LINEARIZABLE | LEASE | QUORUM [R voters] | STALE [MAXLAG ms] */
function read({ out, request, server, state }: ClientContext, args: Arguments): void {
  const mode = modes.find((one) => args.is(2, one));
  const hasQuorum = mode === "quorum" && args.count === 5 && args.is(3, "r");
  const hasLag = mode === "stale" && args.count === 5 && args.is(3, "maxlag");
  if (mode === undefined || (args.count > 3 && !hasQuorum && !hasLag)) {
    out.error(syntaxError);
    return;
  }
  const quorum = hasQuorum ? args.integer(4) : 0;
  const lagMs = hasLag ? args.integer(4) : 0;
  const problem = hasLag ? lagProblem(lagMs) : quorumProblem("R", quorum, server);
  if (problem !== "") {
    out.error(problem);
    return;
  }
  state.hasOwnReadMode = true;
  request.readMode = mode;
  request.readQuorum = Number(quorum);
  request.readLagMs = Number(lagMs);
  out.ok();
}

function lagProblem(lagMs: Int64 | undefined): string {
  if (lagMs === undefined) return notAnInteger;
  return lagMs >= 1 ? "" : "ERR MAXLAG must be at least 1 ms: for no lag use CONSISTENCY READ LINEARIZABLE";
}

/**
 * CONSISTENCY AWAIT revision timeout-ms: waits until this node has applied the revision, and returns its
 * revision at that time.
 */
function awaitRevision(connection: ClientContext, args: Arguments): void {
  const { late, out, server } = connection;
  const wanted = args.integer(2);
  const problem = wanted === undefined ? notAnInteger : timeoutProblem(args, 3);
  if (wanted === undefined || problem !== "") {
    out.error(problem);
    return;
  }
  const { store } = server.replica;
  const answer = (): void => out.integer(store.revision);
  if (store.revision >= wanted || !connection.mayAnswerLater) {
    answer();
    return;
  }
  const poll = server.clock.every(pollMs, () => {
    if (store.revision >= wanted) late.unblockFrom(answer);
  });
  late.block(Number(args.integer(3)), answer, () => poll.cancel());
}

/**
 * The interval at which CONSISTENCY AWAIT polls the revision. A shorter one would not help, because followers
 * learn of a commit only with the next entry or heartbeat, a few ms later.
 */
const pollMs = 5;

const modes = ["linearizable", "lease", "quorum", "stale"] as const;

/**
 * CONSISTENCY WRITE voters: sets how many voters must have a write before it is acknowledged; 0 means as
 * configured.
 */
function write({ out, request, server }: ClientContext, args: Arguments): void {
  const quorum = args.integer(2);
  const problem = quorumProblem("W", quorum, server);
  if (problem !== "") {
    out.error(problem);
    return;
  }
  request.writeQuorum = Number(quorum);
  out.ok();
}

/**
 * CONSISTENCY SHOW: returns the connection's read mode and its effective quorums for the current number of
 * voters.
 */
function show({ out, request, server }: ClientContext): void {
  const voters = votersOf(server);
  const majority = majorityOf(voters);
  const votersByMode = {
    linearizable: majority,
    lease: majority,
    quorum: Math.max(request.readQuorum, majority),
    stale: 1,
  };
  out.map(4);
  out.bulkText("voters");
  out.integer(voters);
  out.bulkText("write");
  out.integer(Math.max(request.writeQuorum || server.parts.writeQuorum, majority));
  out.bulkText("read");
  out.integer(votersByMode[request.readMode]);
  out.bulkText("read-mode");
  out.bulkText(request.readMode);
}

/** Checks a quorum: it must be 0, or between a majority and all voters. Returns an error, or "". */
function quorumProblem(name: "R" | "W", quorum: Int64 | undefined, server: ServerContext): string {
  if (quorum === undefined) return notAnInteger;
  const voters = votersOf(server);
  const majority = majorityOf(voters);
  // A node that is starting or joining does not know the voters yet.
  if (voters === 0 && quorum >= 0 && quorum <= limits.intendedVotersMax) return "";
  if (quorum === 0 || (quorum >= majority && quorum <= voters)) return "";
  if (quorum > voters)
    return `ERR ${name} ${quorum} is more than there are: this cluster has ${voters} voters`;
  const why = name === "W" ? "holds every write in any case" : "is needed to see every acknowledged write";
  return `ERR ${name} ${quorum} is too little: a majority, ${majority} of ${voters} voters, ${why}`;
}

function votersOf(server: ServerContext): number {
  return topologyOf(server)?.members.filter(({ isVoter }) => isVoter).length ?? 0;
}
