import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { isLedBySelf, type MemberInfo, redisTopologyOf, type Topology } from "../../cluster/topology.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { notAnInteger, timeoutProblem } from "../parsing.ts";

/** ROLE, WAIT and WAITAOF. Offsets are indexes of log entries; in Redis they count bytes of the replication stream. */
export const replicationHandlers: Readonly<Record<string, LocalHandler>> = { role, wait, waitaof: waitAof };

/** ROLE: the leader lists its followers; any other member reports the leader's address. */
function role({ out, server, state }: ClientContext): void {
  const topology = redisTopologyOf(server, state.port);
  if (isLedBySelf(topology)) writeLeader(out, topology);
  else writeFollower(out, topology);
}

function writeFollower(out: ReplyWriter, topology: Topology | undefined): void {
  const leader = topology?.leader;
  out.array(5);
  out.bulkText("slave");
  out.bulkText(leader?.client?.host ?? "");
  out.integer(leader?.client?.port ?? 0);
  out.bulkText(leader === undefined ? "connect" : "connected");
  out.integer(topology?.self.index ?? 0);
}

function writeLeader(out: ReplyWriter, topology: Topology): void {
  const followers = followersOf(topology);
  out.array(3);
  out.bulkText("master");
  out.integer(topology.self.index);
  out.array(followers.length);
  for (const { client, index } of followers) {
    out.array(3);
    out.bulkText(client!.host);
    out.bulkText(String(client!.port));
    out.bulkText(String(index));
  }
}

/** Returns the other members that are reachable from the leader and have a known client address. */
export function followersOf({ members, self }: Topology): readonly MemberInfo[] {
  return members.filter((one) => one !== self && one.client !== undefined && one.link !== "lost");
}

/**
 * WAIT numreplicas timeout: returns how many other members have all earlier writes of this connection on
 * disk.
 */
function wait(connection: ClientContext, args: Arguments): void {
  const { out } = connection;
  const wanted = args.integer(1);
  const problem = wanted === undefined ? notAnInteger : timeoutProblem(args, 2);
  if (wanted === undefined || problem !== "") {
    out.error(problem);
    return;
  }
  const held: DurableCopies = { here: 1, others: 0 };
  awaitCopies(connection, held, { here: 0, others: Number(wanted) }, Number(args.integer(2)), () =>
    out.integer(held.others),
  );
}

/**
 * WAITAOF numlocal numreplicas timeout, as in Redis 7.2. An acknowledged write is already on this node's disk
 * with `fsync always`, and after the next fsync with `fsync interval`.
 */
function waitAof(connection: ClientContext, args: Arguments): void {
  const { out, server } = connection;
  const { persistence } = server.replica;
  const problem = waitAofProblem(args, persistence !== undefined);
  if (problem !== "") {
    out.error(problem);
    return;
  }
  const held: DurableCopies = { here: persistence?.fsync === "always" ? 1 : 0, others: 0 };
  const wanted = { here: Number(args.integer(1)), others: Number(args.integer(2)) };
  awaitCopies(connection, held, wanted, Number(args.integer(3)), () => {
    out.array(2);
    out.integer(held.here);
    out.integer(held.others);
  });
}

/** The number of disks that have the writes: this node's (0 or 1), and those of other members. */
interface DurableCopies {
  here: number;
  others: number;
}

/**
 * Calls `answer` when the number of disks that have the writes (`held`) reaches `wanted`, or on timeout.
 * Inside EXEC, which cannot wait, calls it immediately.
 */
function awaitCopies(
  connection: ClientContext,
  held: DurableCopies,
  wanted: Readonly<DurableCopies>,
  timeoutMs: number,
  answer: () => void,
): void {
  const { late, server } = connection;
  const isEnough = (): boolean => held.here >= wanted.here && held.others >= wanted.others;
  const check = (): void => {
    if (isEnough()) late.unblockFrom(answer);
  };
  const count = server.replica.countHolders((others) => {
    held.others = others;
    check();
  });
  if (isEnough() || !connection.mayAnswerLater) {
    count.end();
    answer();
    return;
  }
  late.block(timeoutMs, answer, () => count.end());
  if (held.here >= wanted.here) return;
  server.replica.persistence?.sync().then(
    () => {
      held.here = 1;
      check();
    },
    // The disk has failed, so there is no point in waiting longer.
    () => late.unblockFrom(answer),
  );
}

function waitAofProblem(args: Arguments, hasDisk: boolean): string {
  const local = args.integer(1);
  if (local === undefined) return notAnInteger;
  if (local < 0 || local > 1) return "ERR value is out of range, value must between 0 and 1";
  const replicas = args.integer(2);
  if (replicas === undefined) return notAnInteger;
  if (replicas < 0) return "ERR value is out of range, must be positive";
  const problem = timeoutProblem(args, 3);
  if (problem !== "") return problem;
  return local > 0 && !hasDisk
    ? "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."
    : "";
}
