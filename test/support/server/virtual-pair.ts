import { ClusterRun, patientRaft } from "../replica/cluster-run.ts";
import { VirtualNode, voter } from "./virtual-node.ts";

/** A cluster of three members on virtual time, with servers at the leader and at one follower. */
export interface VirtualPair extends AsyncDisposable {
  readonly cluster: ClusterRun;
  readonly leader: VirtualNode;
  readonly follower: VirtualNode;
  /** Runs `work` while the follower receives nothing. It catches up once time passes. */
  lagDuring(work: () => Promise<unknown>): Promise<void>;
}

export async function startPair(): Promise<VirtualPair> {
  const ids = ["n1", "n2", "n3"];
  const cluster = new ClusterRun(ids, {}, patientRaft);
  for (const id of ids) await cluster.startNode(id, { members: ids.map(voter) });
  const leaderId = await cluster.leader();
  const followerId = ids.find((id) => id !== leaderId)!;
  await cluster.settled();
  const serve = (id: string) => VirtualNode.start(cluster.time, {}, cluster.nodes.get(id)!.durable.member);
  const [leader, follower] = [await serve(leaderId), await serve(followerId)];
  return {
    cluster,
    leader,
    follower,
    async lagDuring(work) {
      await cluster.settled();
      cluster.loses = ({ to }) => to === followerId;
      await work();
      cluster.loses = () => false;
    },
    async [Symbol.asyncDispose]() {
      for (const node of [leader, follower]) await node[Symbol.asyncDispose]();
      await cluster.close();
    },
  };
}
